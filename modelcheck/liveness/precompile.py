"""Start compiling the libraries for a model's liveness properties before the first of them is checked."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

from oneleader.modelcheck.analysis.reductions import SYMMETRY
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.liveness.model_preparation import LEADS_TO_REDUCTIONS, prepare_leads_to_model
from oneleader.modelcheck.liveness.packed_graph import precompile_checks, prepare_liveness_check
from oneleader.modelcheck.liveness.recovers import build_recovers_model, list_bound_increments
from oneleader.modelcheck.native.build import CompilerNotFoundError
from oneleader.modelcheck.native.emit_context import LivenessCheck
from oneleader.modelcheck.native.precompile import can_start_build
from oneleader.modelcheck.native.state_layout import UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Property, PropertyKind


class _Request(NamedTuple):
    model: Model
    claim: Property
    wanted_reductions: frozenset[str]


def precompile_liveness(model: Model, reductions: frozenset[str], *, expect_long_search: bool) -> None:
    """Start the first build of each `leads_to` and each `recovers` without a deadline.

    Properties that are checked in the same model share one library. The other kinds of property spend most of their
    time searching, so they are compiled when they are checked."""
    for checks in _group_checks(model, reductions):
        with suppress(CompilerNotFoundError, UnsupportedModelError):  # the check itself falls back to the Python engine
            precompile_checks(checks, expect_long_search=expect_long_search)


def _group_checks(model: Model, reductions: frozenset[str]) -> Iterator[list[LivenessCheck]]:
    """Yield the checks that can share a program, for as long as another compiler may be started.

    The checks of a group are analyzed just before it is yielded, so that the previous group compiles meanwhile."""
    requests = list(_iter_requests(model, reductions))
    while requests and can_start_build():
        steps = requests[0].model.without_properties()
        checks = [prepare_liveness_check(*item) for item in requests if item.model.without_properties() == steps]
        requests = [item for item in requests if item.model.without_properties() != steps]
        while checks:
            first = checks[0]
            yield [check for check in checks if first.can_share_program(check)]
            checks = [check for check in checks if not first.can_share_program(check)]


def _iter_requests(model: Model, reductions: frozenset[str]) -> Iterator[_Request]:
    for claim in liveness_properties(model):
        if claim.kind is PropertyKind.LEADS_TO:
            yield _Request(prepare_leads_to_model(model, claim), claim, LEADS_TO_REDUCTIONS | {SYMMETRY})
        elif claim.kind is PropertyKind.RECOVERS and claim.within is None:
            yield _Request(build_recovers_model(model, claim, list_bound_increments(model)[0]), claim, reductions)
