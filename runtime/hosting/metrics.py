"""Export a node's metrics for Prometheus.

Only this module needs prometheus-client, and the runtime imports it only to serve `/metrics`. An application with its
own registry can register a `NodeCollector` there.
"""

from collections.abc import Iterable, Iterator, Mapping

import msgspec
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily
from prometheus_client.exposition import generate_latest
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector, CollectorRegistry

from oneleader.runtime.node.api import Node
from oneleader.runtime.replica.counters import Durations

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"
"""The content type that every scraper accepts.

Scrapers written in Go reject the newer version that prometheus-client declares by default. That version differs only in
allowing names that no metric here uses.
"""


def metrics_of(node: Node) -> bytes:
    """Return all metrics in the Prometheus text format. Counters start at zero when the node starts."""
    registry = CollectorRegistry(auto_describe=False)
    registry.register(NodeCollector(node))
    return generate_latest(registry)


class NodeCollector(Collector):
    """A Prometheus collector for a node's current metrics. Collect it only from the node's event loop."""

    def __init__(self, node: Node) -> None:
        self._node = node

    def describe(self) -> Iterable[Metric]:
        return ()

    def collect(self) -> Iterator[Metric]:
        yield from _collect_leadership(self._node)
        yield from _collect_steps(self._node)
        yield from _collect_peers(self._node)


def _collect_leadership(node: Node) -> Iterator[Metric]:
    replica = node.replica
    elections = replica.counts.elections
    help_text = "Always 1. The label has the setting `cluster`, by which alerts group the nodes."
    yield _gauges("cluster_info", help_text, "oneleader_cluster", {node.settings.config.cluster: 1})
    yield _gauge("leader", "1 if this node is the leader, otherwise 0.", node.token() is not None)
    yield _gauge(
        "token",
        "The fencing token if this node has won an election, even before a quorum confirms it; otherwise 0.",
        replica.token or 0,
    )
    leaders = node.announcer.leaders
    yield _gauge(
        "leader_known", "1 if this node knows which node is the leader, otherwise 0.", leaders.get_leader() is not None
    )
    if leaders.changed_at is not None:
        help_text = "Unix time at which this node last saw the leader change or disappear."
        yield _gauge("leader_changed_timestamp_seconds", help_text, leaders.changed_at)
    yield _counter("leading_seconds", "Total time for which this node has been the leader.", node.led_seconds())
    yield _counters(
        "elections",
        "Elections by outcome for this node: won, lost (it acknowledged another leader after its election "
        "timeout), or again (it timed out again before either).",
        "outcome",
        elections.ended,
    )
    if replica.process.confirmation is not None:
        yield _histogram(
            "election_seconds",
            "Time from this node's first election timeout to its confirmed leadership, for the elections that it won.",
            elections.took,
        )
    help_text = "Leadership blocks that kept running long after they were cancelled."
    yield _counter("overdue_bodies", help_text, node.overdue_block_count)
    help_text = "Cancelled leadership blocks that are overdue and still running."
    yield _gauge("overdue_blocks", help_text, len(node.terms.overdue))
    help_text = "Leadership blocks that took longer to end than the setting `cleanup` allows."
    yield _counter("cleanup_overruns", help_text, node.blocks.overruns)
    help_text = "Times that the event loop was blocked for at least half of the shortest election timeout."
    yield _counter("loop_stalls", help_text, node.stalls.count)
    if (exclusivity := node.describe_exclusivity()) is not None:
        yield _gauge("exclusive", "1 if one leader at a time is guaranteed, otherwise 0.", exclusivity.in_force)
    if node.admission is not None:
        help_text = "1 while this node rejoins after the loss of its state, or waits to found the cluster, otherwise 0."
        yield _gauge("rejoining", help_text, node.describe_rejoining() is not None)
    if node.rejoiner is not None:
        yield _counter("rejoins", "Times that this node has rejoined.", node.rejoiner.completed)
    help_text = "1 if this node has failed or stays out of leadership, otherwise 0."
    yield _gauge("failed", help_text, node.explain_failure() is not None)


def _collect_steps(node: Node) -> Iterator[Metric]:
    replica, counts, writes = node.replica, node.replica.counts, node.disk.monitor
    numbers = {
        field.encode_name: getattr(replica.state, field.name)
        for field in msgspec.structs.fields(replica.state)
        if field.type is int and field.name not in replica.process.names
    }
    if numbers:
        help_text = "The spec's numeric variables, such as the current term."
        yield _gauges("variable", help_text, "variable", numbers)
    yield _counters("steps", "Protocol steps, by event.", "event", counts.steps)
    yield _counters("timeouts", "Expired timers, by name.", "timer", counts.timeouts)
    yield _counters("messages_sent", "Messages sent, by type.", "message", counts.sent)
    yield _counters("messages_received", "Messages received, by type.", "message", counts.received)
    yield _counter("messages_unreadable", "Messages from members that could not be decoded.", counts.unreadable)
    yield _histogram("input_wait_seconds", "Time from the call of an input to its step.", counts.input_waits)
    yield _gauge("inputs_waiting", "Inputs whose steps have not been taken yet.", len(node.exchange.queue))
    yield _histogram("store_seconds", "Latency of writing the durable state to disk.", writes.durations)
    help_text = "Disk writes that took at least a third of the shortest election timeout, or one second."
    yield _counter("slow_writes", help_text, writes.slow_count)
    yield _counter(
        "hints", "Timers that were shortened because a peer's process died (fast failover).", counts.shortened_timers
    )


def _collect_peers(node: Node) -> Iterator[Metric]:
    stats = node.transport.stats
    expires_at = node.transport.certificate_ends
    if expires_at is not None:
        help_text = "Unix time at which the node's certificate or its CA expires, whichever is earlier."
        yield _gauge("certificate_ends_timestamp_seconds", help_text, expires_at)
    peers = {str(name): node.transport.connected(name) for name in node.settings.peers}
    yield _gauges("peer_connected", "1 if the connection to the peer is open, otherwise 0.", "peer", peers)
    yield _counter("connects", "Connections to peers that this node opened.", stats.connects)
    yield _counter("reconnects", "Connections that this node opened to a peer after the first.", stats.reconnects)
    yield _counter("failed_dials", "Failed attempts to connect to a peer.", stats.failed_dials)
    yield _counters("payloads_dropped", "Dropped messages, by reason.", "reason", stats.dropped)
    yield _counters("handshakes_refused", "Handshakes that this node rejected, by reason.", "reason", stats.refused)
    help_text = "Handshakes that a peer rejected, by the reason that it gave."
    yield _counters("handshakes_refused_by_peer", help_text, "reason", stats.refused_by_peer)


def _gauge(name: str, help_text: str, value: float) -> Metric:
    return GaugeMetricFamily(f"oneleader_{name}", help_text, value=value)


def _gauges(name: str, help_text: str, label: str, values: Mapping[str, float]) -> Metric:
    family = GaugeMetricFamily(f"oneleader_{name}", help_text, labels=[label])
    for key, value in values.items():
        family.add_metric([key], value)
    return family


def _counter(name: str, help_text: str, value: float) -> Metric:
    return CounterMetricFamily(f"oneleader_{name}", help_text, value=value)


def _counters(name: str, help_text: str, label: str, values: Mapping[str, int]) -> Metric:
    family = CounterMetricFamily(f"oneleader_{name}", help_text, labels=[label])
    for key, value in values.items():
        family.add_metric([key], value)
    return family


def _histogram(name: str, help_text: str, durations: Durations) -> Metric:
    buckets, total = [], 0
    for bound, count in zip((*map(str, durations.bounds), "+Inf"), durations.counts, strict=True):
        total += count
        buckets.append((bound, float(total)))
    return HistogramMetricFamily(f"oneleader_{name}", help_text, buckets=buckets, sum_value=durations.total)
