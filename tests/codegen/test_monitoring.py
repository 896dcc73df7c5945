"""Alert rules and dashboard name metrics and labels that nodes have."""

from __future__ import annotations

import json
import re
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
        labels = set().union(*(told[name] for name in names)) | {"instance", "job"}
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
