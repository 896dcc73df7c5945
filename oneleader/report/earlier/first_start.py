"""Restore what earlier reports said about the start of a cluster. Before 0.10.0, a quorum could found it."""

import dataclasses

from msgspec.structs import replace

from oneleader.report.earlier.wordings import map_statements
from oneleader.report.model import (
    Coverage,
    DeploymentSection,
    Fact,
    NodeSettings,
    SettingRow,
    Statement,
    get_kind,
    state,
)
from oneleader.report.node_settings import Deployment

SOME_STATE = "assumption.some_state"
ASSUMPTIONS = {"quorum": "first_start", "all": "founding", "command": "founding_by_command"}


def restore_defaults(deployment: Deployment) -> Deployment:
    """Return the deployment as 0.10.0 started it, when fewer specs used the clock and any could do without `init`."""
    settings, floor = deployment.settings, deployment.tokens_above
    if settings.tokens_above is None and (settings.grants_locks or not deployment.shifts_terms):
        floor = 0
    bootstrap = "all" if settings.bootstrap == "all" else deployment.bootstrap
    if bootstrap == "all" and settings.bootstrap != "all" and floor != "clock":
        bootstrap = "command"
    return dataclasses.replace(deployment, bootstrap=bootstrap, tokens_above=floor)


def restore_first_start(
    assumptions: tuple[Fact, ...], section: DeploymentSection | None, *, has_command: bool
) -> tuple[tuple[Fact, ...], DeploymentSection | None]:
    """Return both with the statements that the value of `bootstrap` selected. `command` once counted as `all`."""
    bootstrap = (section and section.settings.bootstrap) or "quorum"
    assumption = state(f"assumption.{ASSUMPTIONS['all' if bootstrap == 'command' and not has_command else bootstrap]}")

    def restore(statement: Statement) -> Statement:
        return assumption if statement.kind == SOME_STATE else statement

    facts = tuple(fact for fact in assumptions if get_kind(fact.text) != "assumption.clock_tokens")
    if section is not None:
        section = replace(section, rows=tuple(_restore_row(row, section.settings) for row in section.rows))
    return map_statements(facts, restore), section


def _restore_row(row: SettingRow, settings: NodeSettings) -> SettingRow:
    reason = get_kind(row.reason)
    if row.name == state("setting.key", key="bootstrap"):
        row = replace(row, value=settings.bootstrap or "quorum")
    if reason in ("covered.bootstrap_all", "covered.bootstrap_command"):
        return replace(row, reason=state(f"covered.bootstrap_{settings.bootstrap}"))
    if reason == "covered.clock_tokens":
        return replace(row, coverage=Coverage.PARTIAL, reason=state("covered.tokens_above"))
    return row
