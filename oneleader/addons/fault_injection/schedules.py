"""The default fault scenarios for the mock Lease API and for connections to the user's own server."""

from collections.abc import Mapping
from dataclasses import replace

from oneleader.addons.fault_injection.faults import (
    FaultKind,
    FaultTarget,
    Reason,
    Schedule,
    ScheduledFault,
    build_scenario,
)

REPLY_DELAY_LEASES = 2.0
"""The delay of the Lease API's late replies, in lease durations."""
API_TIMEOUT_SECONDS = 60.0
"""The API server's default request timeout, in seconds."""

CRASHED = Reason(
    "the Linux kernel out-of-memory subsystem activates and, typically, intervenes by stopping one of the processes in "
    "the container",
    "kubernetes.io/docs/concepts/configuration/manage-resources-containers",
)
PAUSED = Reason(
    "the kernel waits before allowing that cgroup to resume execution",
    "kubernetes.io/docs/concepts/configuration/manage-resources-containers",
)
TERMINATED = Reason(
    "The kubelet triggers the container runtime to send a TERM signal to process 1 inside each container",
    "kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle",
)
OF_PROCESSES = {FaultKind.TERMINATE: TERMINATED, FaultKind.CRASH: CRASHED, FaultKind.PAUSE: PAUSED}

OF_LEASES: Mapping[FaultKind, Reason] = {
    FaultKind.LATE: Reason(
        "--request-timeout: the duration a handler must keep a request open before timing it out. Default: 1m0s",
        "kubernetes.io/docs/reference/command-line-tools-reference/kube-apiserver",
    ),
    FaultKind.LOST: Reason(
        "a communication failure occurs before the client is able to read the server's response", "RFC 9110, 9.2.2"
    ),
    FaultKind.BUSY: Reason(
        "the server experienced too many requests within a given window and [...] the client must wait to perform "
        "the action again",
        "k8s.io/apimachinery/pkg/apis/meta/v1, StatusReasonTooManyRequests",
    ),
    FaultKind.ERROR: Reason(
        "an internal error occurred, it is unexpected and the outcome of the call is unknown",
        "k8s.io/apimachinery/pkg/apis/meta/v1, StatusReasonInternalError",
    ),
    FaultKind.DOWN: Reason(
        "API server VM shutdown or apiserver crashing", "kubernetes.io/docs/tasks/debug/debug-cluster"
    ),
    FaultKind.DELETE: Reason(
        "delete: delete a Lease", "kubernetes.io/docs/reference/kubernetes-api/cluster-resources/lease-v1"
    ),
    FaultKind.SILENT: Reason(
        "Network partition: partition A thinks the nodes in partition B are down; partition B thinks the apiserver is "
        "down",
        "kubernetes.io/docs/tasks/debug/debug-cluster",
    ),
    **OF_PROCESSES,
}
"""The faults of the Lease API, each with the documentation that shows it can occur."""

SILENCE = Reason(
    "Excessive retransmission of the same segment by a TCP endpoint indicates some failure of the remote host or the "
    "internetwork path. This failure may be of short or long duration.",
    "RFC 9293, 3.8.3",
)
OF_CONNECTIONS: Mapping[FaultKind, Reason] = {
    FaultKind.LATE: SILENCE,
    FaultKind.MUTE: SILENCE,
    FaultKind.RESET: Reason(
        "one of the TCP peers has closed or aborted the connection at its end without the knowledge of the other [...] "
        "Such connections will automatically become reset if an attempt is made to send data in either direction.",
        "RFC 9293, 3.5.1",
    ),
    FaultKind.DOWN: Reason(
        "If the connection does not exist (CLOSED), then a reset is sent in response to any incoming segment except "
        "another reset.",
        "RFC 9293, 3.5.2",
    ),
    FaultKind.SILENT: SILENCE,
    **OF_PROCESSES,
}
"""The faults of a TCP connection, each with the documentation that shows it can occur."""


def _build_scenarios(
    reasons: Mapping[FaultKind, Reason], *schedules: tuple[str, str, ScheduledFault]
) -> Mapping[str, Schedule]:
    whole = [Schedule("calm", "no faults")]
    whole += [Schedule(name, about, (fault,), (reasons[fault.kind],)) for name, about, fault in schedules]
    return {schedule.name: schedule for schedule in whole}


OF_ANY = (
    (
        "terminated",
        "the leader receives SIGTERM, and SIGKILL two lease durations later if it is still running",
        ScheduledFault(FaultKind.TERMINATE, 2),
    ),
    ("crashed", "the leader is killed", ScheduledFault(FaultKind.CRASH)),
    ("paused", "the leader's process is paused for two lease durations", ScheduledFault(FaultKind.PAUSE, 2)),
)
COUNTEREXAMPLE = Schedule(
    "counterexample",
    "a split-brain run that the model checker finds in the client-go spec, with the program's lease settings",
    reasons=(OF_LEASES[FaultKind.LATE],),
    is_computed=True,
)
WITH_LEASES = _build_scenarios(
    OF_LEASES,
    (
        "late-answers",
        "for one lease duration, every reply to the leader is delayed by two lease durations",
        ScheduledFault(FaultKind.LATE, 1),
    ),
    (
        "lost-answers",
        "for two lease durations, the leader's writes succeed, but the connection closes before the reply",
        ScheduledFault(FaultKind.LOST, 2),
    ),
    (
        "busy",
        "for two lease durations, the leader receives status 429 with Retry-After",
        ScheduledFault(FaultKind.BUSY, 2),
    ),
    ("errors", "for two lease durations, the leader receives status 500", ScheduledFault(FaultKind.ERROR, 2)),
    (
        "restart",
        "the server is down for a quarter of a lease duration",
        ScheduledFault(FaultKind.DOWN, 0.25, FaultTarget.ALL),
    ),
    ("outage", "the server is down for two lease durations", ScheduledFault(FaultKind.DOWN, 2, FaultTarget.ALL)),
    ("deleted", "the Lease is deleted", ScheduledFault(FaultKind.DELETE, target=FaultTarget.ALL)),
    (
        "cut-off",
        "for four lease durations, the leader's requests are dropped without a reply",
        ScheduledFault(FaultKind.SILENT, 4),
    ),
    *OF_ANY,
)
LEASES = {**WITH_LEASES, COUNTEREXAMPLE.name: COUNTEREXAMPLE}
WITH_CONNECTIONS = _build_scenarios(
    OF_CONNECTIONS,
    (
        "late-answers",
        "traffic from the server to the leader is held for two lease durations and then delivered",
        ScheduledFault(FaultKind.LATE, 2),
    ),
    (
        "late-requests",
        "traffic from the leader to the server is held for two lease durations and then delivered",
        ScheduledFault(FaultKind.MUTE, 2),
    ),
    ("reset", "the leader's connections are reset, and it can reconnect immediately", ScheduledFault(FaultKind.RESET)),
    (
        "refused",
        "the leader's connections are reset, and new ones are refused for two lease durations",
        ScheduledFault(FaultKind.DOWN, 2),
    ),
    (
        "restart",
        "all connections are reset, and new ones are refused for a quarter of a lease duration",
        ScheduledFault(FaultKind.DOWN, 0.25, FaultTarget.ALL),
    ),
    (
        "outage",
        "all connections are reset, and new ones are refused for two lease durations",
        ScheduledFault(FaultKind.DOWN, 2, FaultTarget.ALL),
    ),
    (
        "cut-off",
        "the leader is partitioned from the server for four lease durations",
        ScheduledFault(FaultKind.SILENT, 4),
    ),
    *OF_ANY,
)
UNANSWERED = build_scenario(
    (ScheduledFault(FaultKind.LATE, 0.5), ScheduledFault(FaultKind.MUTE, 2)), OF_CONNECTIONS, asked=True
)
CONNECTIONS = {
    **WITH_CONNECTIONS,
    "unanswered": replace(
        UNANSWERED,
        name="unanswered",
        about="a reply to the leader is delayed by half a lease duration, and its next requests by two lease durations",
    ),
    COUNTEREXAMPLE.name: replace(
        COUNTEREXAMPLE,
        about="the run with the longest split brain in the election library's spec, with the program's lease duration",
        reasons=(SILENCE,),
    ),
}
