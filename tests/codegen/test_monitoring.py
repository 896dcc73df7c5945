"""Alert rules and dashboard name metrics and labels that nodes have."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

import pytest

from oneleader.runtime.node import Node
from oneleader.runtime.transport.tcp import TcpTransport
from tests.codegen.deployment_support import RAFT, documents
from tests.runtime.http_support import alone

METRIC = re.compile(r"oneleader_[a-z_]+")
GROUPED = re.compile(r"by \(([a-z, ]+)\)")
ALERTS, DASHBOARD = RAFT["prometheus-alerts.yaml"], RAFT["grafana-dashboard.json"]


@pytest.fixture
def told(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, set[str]]:
    """The labels of each series of a node."""
    from prometheus_client.parser import text_string_to_metric_families

    from oneleader.runtime.metrics import metrics_of

    found: dict[str, set[str]] = {}
    monkeypatch.setattr(TcpTransport, "certificate_ends", 1.0)

    async def look(node: Node) -> None:
        node.announcer.leaders.record_own_leadership(1)
        node.replica.counts.sent["vote"] += 1
        for family in text_string_to_metric_families(metrics_of(node).decode()):
            found.update({one.name: set(one.labels) for one in family.samples})

    alone(tmp_path, look)
    return found


def queries() -> list[str]:
    rules = [rule["expr"] for group in documents(ALERTS)[0]["groups"] for rule in group["rules"]]
    return rules + [panel["targets"][0]["expr"] for panel in json.loads(DASHBOARD)["panels"]]


def test_queries_use_only_exported_metrics_and_labels(told: dict[str, set[str]]) -> None:
    assert len(queries()) > 10
    for query in queries():
        names = METRIC.findall(query)
        assert names
        labels = set().union(*(told[name] for name in names)) | {"instance", "job", "namespace", "cluster"}
        for grouped in GROUPED.findall(query):
            assert set(grouped.split(", ")) <= labels


def test_queries_filter_by_job() -> None:
    for query in queries():
        assert re.findall(r"(?:oneleader_[a-z_]+|\bup)\b(?!\{job=\"raft-election\"\})", query) == []


def test_alerts_have_unique_names_and_annotations() -> None:
    rules = [rule for group in documents(ALERTS)[0]["groups"] for rule in group["rules"]]
    assert len({rule["alert"] for rule in rules}) == len(rules)
    for rule in rules:
        assert set(rule["annotations"]) == {"summary", "description"}


def test_alerts_cover_a_falling_token_and_a_guarantee_that_is_not_in_force() -> None:
    rules = {rule["alert"]: rule["expr"] for group in documents(ALERTS)[0]["groups"] for rule in group["rules"]}
    assert METRIC.findall(rules["TokenFell"]) == ["oneleader_token"] * 2
    assert METRIC.findall(rules["GuaranteeNotInForce"]) == ["oneleader_exclusive"]


HEALTHY = {"up": ("1x20", "1x20"), "oneleader_leader": ("1x20", "0x20"), "oneleader_token": ("3x20", "0x20")}
INCIDENTS = (
    ({"oneleader_token": ("900x20", "0x20")}, ()),
    ({"oneleader_leader": ("0x20", "0x20")}, ("NoLeader",)),
    ({"oneleader_leader": ("1x20", "1x20")}, ("TwoLeaders",)),
    ({"oneleader_token": ("9x5 0x14", "0x5 4x14")}, ("TokenFell",)),
    ({"oneleader_leader_changed_timestamp_seconds": ("1+1x20",)}, ("LeaderChangesOften",)),
    ({"up": ("0x20", "0x20"), "oneleader_leader": (), "oneleader_token": ()}, ("NoLeader", "NodeFailed")),
    (
        {
            f'oneleader_store_seconds_bucket le="{le}",': (f"0+{step}x20",)
            for le, step in (("0.1", 0), ("1", 9), ("+Inf", 9))
        },
        ("SlowStores",),
    ),
)
"""The series of each node of a cluster that differ from healthy ones, and the alerts that they raise."""


@pytest.mark.external("promtool")
@pytest.mark.parametrize("label", ["namespace", "cluster"])
def test_alerts_tell_two_clusters_of_one_job_apart(label: str, tmp_path: Path) -> None:
    def list_series(cluster, metrics):
        for key, nodes in metrics.items():
            name, _, more = key.partition(" ")
            for number, values in enumerate(nodes):
                labels = f'{more}job="raft-election",{label}="{cluster}",instance="{number}",zone="{number}"'
                yield {"series": f"{name}{{{labels}}}", "values": values}

    def describe_test(changes, alerts):
        samples = [{"labels": f'{{alertname="{alert}",{label}="us"}}', "value": 1} for alert in alerts]
        firing = f'group by (alertname, {label}) (ALERTS{{alertstate="firing"}})'
        return {
            "interval": "1m",
            "input_series": [*list_series("eu", HEALTHY), *list_series("us", HEALTHY | changes)],
            "promql_expr_test": [{"expr": firing, "eval_time": "18m", "exp_samples": samples}],
        }

    (tmp_path / "alerts.yaml").write_text(ALERTS)
    tests = [describe_test(*incident) for incident in INCIDENTS]
    (tmp_path / "tests.yaml").write_text(json.dumps({"rule_files": ["alerts.yaml"], "tests": tests}))
    subprocess.run(["promtool", "test", "rules", "tests.yaml"], cwd=tmp_path, check=True)
