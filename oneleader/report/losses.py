"""Name the guarantees of the runtime that a spec has lost, which are the cost of a change that a reviewer must see."""

from collections.abc import Iterator
from contextlib import suppress

from oneleader.api.generability import find_generation_obstacle
from oneleader.api.guarantees import Standing, check_spec_obligations, describe_losses, rate_guarantees
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.report.model import Baseline, Statement, state
from oneleader.runtime.protocol.register.layout import BUILT_IN_IDENTITY
from oneleader.spec.analysis.identity import identity
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check


def list_losses(
    protocol: Protocol, baseline: Baseline | None, jobs: int | None = None, *, knows_register: bool = True
) -> Iterator[tuple[Guarantee, Statement]]:
    """Yield each guarantee about which `generate` warns, or which the baseline's nodes have to a greater extent.

    A node of the built-in register restores itself. Without `knows_register`, that is a loss, as before 0.10.0.
    """
    results = check_spec_obligations(protocol, jobs=jobs)
    weaker = {name: standing for name, standing in rate_guarantees(results).items() if standing is not Standing.KEPT}
    if knows_register and identity(protocol) == BUILT_IN_IDENTITY:
        weaker = {name: standing for name, standing in weaker.items() if standing is not Standing.AFTER_CONFIRMATION}
    earlier = _rate_baseline(baseline, jobs) if weaker and baseline and baseline.text != protocol.source.text else {}
    for guarantee, standing in weaker.items():
        loss = state(f"loss.{guarantee.name.lower()}_{standing.name.lower()}")
        if (before := earlier.get(guarantee, Standing.LOST)) not in (standing, Standing.LOST):
            yield guarantee, state(f"loss.baseline_{before.name.lower()}", loss=loss)
        elif describe_losses(protocol, [result for result in results if result.guarantee is guarantee]):
            yield guarantee, loss


def _rate_baseline(baseline: Baseline, jobs: int | None) -> dict[Guarantee, Standing]:
    with suppress(SpecError):  # The text of a baseline is compared even if this version rejects it.
        protocol = check(Source(baseline.name, baseline.text))[0]
        if find_generation_obstacle(protocol) is None:
            return rate_guarantees(check_spec_obligations(protocol, jobs=jobs))
    return {}
