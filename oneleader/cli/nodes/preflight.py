"""Refuse to build a node from a spec that is violated or undecided, and warn about its other problems."""

import sys
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from click.exceptions import Exit

from oneleader.api.errors import InputError, UndecidedSpecError, UnsafeSpecError
from oneleader.api.scoping import Candidates, establish_scope
from oneleader.api.vetting import Vetting, vet
from oneleader.cli.output.console import exit_on_error, print_prose
from oneleader.modelcheck.base.run import RunContext, make_plain_run
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.runtime.protocol.scope import PackageScope
from oneleader.spec.protocol import Check, Protocol

HEARTBEATS = 'add heartbeats and confirm leadership by their replies (see "Heartbeats" in docs/reference/language.md)'
LEASE = "use `until` to end leadership when the lease expires (see docs/explanation/leases.md)"


def print_warnings(warnings: Iterable[str]) -> None:
    """Print warnings after everything that was printed so far."""
    sys.stdout.flush()
    for warning in warnings:
        print_prose(f"oneleader: warning: {warning}", file=sys.stderr)


def vet_or_exit(
    protocol: Protocol,
    spec: Path | str,
    *,
    refuse_unsafe: bool = True,
    deployed: Sequence[tuple[int, ...]] = (),
    jobs: int | None = None,
) -> Vetting:
    """Exit if the spec has a known violation. Without `refuse_unsafe`, that is only the last of the warnings."""
    with exit_on_error():
        try:
            vetting = vet(protocol, str(spec), make_plain_run(jobs), deployed, is_quick=not refuse_unsafe)
        except InputError as error:
            if refuse_unsafe:
                raise
            vetting = Vetting(warnings=(error.message,))
    if refuse_unsafe and vetting.violations:
        print_prose(f"oneleader: no node was built, because {vetting.problem}", file=sys.stderr)
        raise Exit(EXIT_STATUS[Answer.VIOLATED])
    warnings = (*_warn_about_leadership(protocol, spec), *vetting.warnings, *filter(None, [vetting.problem]))
    return replace(vetting, warnings=warnings)


def establish_scope_or_exit(
    protocol: Protocol, spec: Path | str, vetting: Vetting, candidates: Candidates, run: RunContext
) -> PackageScope:
    """Return the scope of a package. Exit with status 1 if the spec is violated, and with 3 if it is undecided."""
    with exit_on_error():
        try:
            return establish_scope(protocol, str(spec), vetting, candidates, run)
        except (UnsafeSpecError, UndecidedSpecError) as error:
            print_prose(f"oneleader: no node was built, because {error}", file=sys.stderr)
            raise Exit(EXIT_STATUS[Answer.VIOLATED if isinstance(error, UnsafeSpecError) else Answer.UNKNOWN]) from None


def _warn_about_leadership(protocol: Protocol, spec: Path | str) -> Iterator[str]:
    leader = protocol.leader
    if leader is not None and leader.confirmed_by is None and leader.until is None:
        yield (
            f"a partitioned leader of {spec} may keep acting as leader, because the `leader` "
            "declaration has neither `confirmed by` nor `until`; "
            f"{LEASE if len(protocol.kinds) > 1 else HEARTBEATS}"
        )


def shrink_check(check: Check) -> Check:
    """Return a check of only the smallest cluster in the first row of `check`."""
    row = check.rows[0]
    return replace(check, rows=(replace(row, sizes=(min(row.sizes, key=sum),)),))
