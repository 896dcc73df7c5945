"""Alert rules and dashboard name metrics and labels that nodes have."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from oneleader.runtime.node.api import Node
from oneleader.runtime.transport.tcp import TcpTransport
from tests.codegen.deployment_support import RAFT, documents
from tests.runtime.hosting.http_support import alone

METRIC = re.compile(r"oneleader_[a-z_]+(?=\{)")
GROUPED = re.compile(r"by \(([a-z_, ]+)\)")
ALERTS, DASHBOARD = RAFT["prometheus-alerts.yaml"], RAFT["grafana-dashboard.json"]


@pytest.fixture
def told(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, set[str]]:
    """The labels of each series of a node."""
    from prometheus_client.parser import text_string_to_metric_families

    from oneleader.runtime.hosting.metrics import metrics_of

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
        assert re.findall(r"(?:oneleader_(?!cluster\b)[a-z_]+|\bup)\b(?!\{job=\"raft-election\"[,}])", query) == []


def test_alerts_have_unique_names_and_annotations() -> None:
    rules = [rule for group in documents(ALERTS)[0]["groups"] for rule in group["rules"]]
    assert len({rule["alert"] for rule in rules}) == len(rules)
    for rule in rules:
        assert set(rule["annotations"]) == {"summary", "description"}


def test_alert_reports_an_overdue_block() -> None:
    rules = {rule["alert"]: rule["expr"] for group in documents(ALERTS)[0]["groups"] for rule in group["rules"]}
    assert METRIC.findall(rules["WorkIsStuck"]) == ["oneleader_overdue_blocks"]


def test_alerts_cover_a_falling_token_and_a_guarantee_that_is_not_in_force() -> None:
    rules = {rule["alert"]: rule["expr"] for group in documents(ALERTS)[0]["groups"] for rule in group["rules"]}
    assert set(METRIC.findall(rules["TokenFell"])) == {"oneleader_token", "oneleader_cluster_info"}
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


LAYOUTS = {
    "one job": ("oneleader_cluster", 'instance="{name}{number}"', 'oneleader_cluster="{name}"'),
    "several Kubernetes clusters": (
        "oneleader_cluster",
        'namespace="shop",cluster="zone{number}",instance="{name}"',
        'oneleader_cluster="{name}"',
    ),
    "namespaces": ("namespace", 'namespace="{name}",instance="{number}"', 'oneleader_cluster="same"'),
    "no reported names": ("namespace", 'namespace="{name}",cluster="zone{number}",instance="{number}"', None),
    "labelled targets": (
        "oneleader_cluster",
        'oneleader_cluster="{name}",instance="{name}{number}"',
        'exported_oneleader_cluster="same"',
    ),
}
"""The label that names a cluster in an alert, the labels of a target, and the label of `oneleader_cluster_info`."""


def list_series(layout, cluster, metrics):
    _, target, info = LAYOUTS[layout]
    reported = ["1x20" if up == "1x20" else "1 stale" for up in metrics["up"]]
    metrics = {f"oneleader_cluster_info {info},": reported, **metrics} if info else metrics
    for key, nodes in metrics.items():
        name, _, more = key.partition(" ")
        for number, values in enumerate(nodes):
            labels = f'{more}job="raft-election",{target}'.format(name=cluster, number=number)
            yield {"series": f"{name}{{{labels}}}", "values": values}


def describe_test(layout, changes, alerts):
    label = LAYOUTS[layout][0]
    expected = {
        'group by (alertname) (ALERTS{alertstate="firing"})': [f'{{alertname="{alert}"}}' for alert in alerts],
        f'group by ({label}) (ALERTS{{alertstate="firing",alertname!~"NodeFailed|SlowStores"}})': (
            [f'{{{label}="us"}}'] if set(alerts) - {"NodeFailed", "SlowStores"} else []
        ),
    }
    return {
        "interval": "1m",
        "input_series": [*list_series(layout, "eu", HEALTHY), *list_series(layout, "us", HEALTHY | changes)],
        "promql_expr_test": [
            {"expr": query, "eval_time": "18m", "exp_samples": [{"labels": labels, "value": 1} for labels in samples]}
            for query, samples in expected.items()
        ],
    }


def run_promtool(tests, directory):
    (directory / "alerts.yaml").write_text(ALERTS)
    (directory / "tests.yaml").write_text(json.dumps({"rule_files": ["alerts.yaml"], "tests": tests}))
    subprocess.run(["promtool", "test", "rules", "tests.yaml"], cwd=directory, check=True)


@pytest.mark.external("promtool")
@pytest.mark.parametrize("layout", LAYOUTS)
def test_alerts_tell_two_clusters_of_one_job_apart(layout: str, tmp_path: Path) -> None:
    run_promtool([describe_test(layout, *incident) for incident in INCIDENTS], tmp_path)


@pytest.mark.external("promtool")
def test_target_that_changes_its_cluster_raises_no_alert(tmp_path: Path) -> None:
    changes = {
        'oneleader_cluster_info oneleader_cluster="former",': ("_x20", "1x5 stale"),
        'oneleader_cluster_info oneleader_cluster="{name}",': ("1x20", "_x6 1x14"),
        "oneleader_leader": ("1x20", "1x5 0x14"),
        "oneleader_token": ("3x20", "900x5 0x14"),
    }
    run_promtool([describe_test("one job", changes, ())], tmp_path)
