"""Show for each search for an invariant a spec that is not proved without it.

python -m bench.prover.ablation --document
"""

import argparse
import sys
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from bench.support.measure import describe_machine, run_process
from bench.support.tables import markdown_table, replace_block
from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof import induction, side_search
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.searches import SearchKind, plan_searches
from oneleader.modelcheck.proof.trusted.scope import format_size

COMMAND = "python -m bench.prover.ablation"
ROOT = Path(__file__).parents[2]
PAGE = ROOT / "bench/results/custom_properties.md"


class Search(NamedTuple):
    """A search, a spec and the sizes for which that needs it, and the way to switch it off."""

    spec: str
    sizes: tuple[int | None, ...]
    disable: Callable[[], AbstractContextManager[object]]


def _omit_searches(*kinds: SearchKind) -> AbstractContextManager[object]:
    return patch.object(
        induction,
        "plan_searches",
        lambda *subject: [item for item in plan_searches(*subject) if item.kind not in kinds],
    )


SEARCHES = {
    "sorted runs": Search(
        "bench/specs/application_data/wal_position.elect",
        (3, 4, 5),
        partial(patch.object, induction, "suits_data_search", return_value=False),
    ),
    "IC3": Search(
        "bench/specs/custom_properties/held_out/rotating_leader.elect",
        (3, 4, 5),
        partial(patch.object, side_search, "find_unsupported", return_value="this benchmark"),
    ),
    "frames": Search("spec/protocols/object_lease.elect", (3, None), partial(_omit_searches, SearchKind.FRAMES)),
    "templates": Search(
        "bench/specs/ported/sharded_kv.elect",
        (3, None),
        partial(_omit_searches, SearchKind.SHORT_TEMPLATES, SearchKind.LONG_TEMPLATES),
    ),
}


def prove(search: Search, seconds: float, *, is_disabled: bool) -> str:
    """Return the sizes that are proved on one core, without stored invariants."""
    with search.disable() if is_disabled else nullcontext():
        options = ProofOptions.within_cpu(seconds, search.sizes)
        proof = induction.prove(api.load(ROOT / search.spec), options, RunContext(jobs=1))
    return ", ".join(format_size(size.size) for size in proof.sizes if size.proved) or "none"


def measure(name: str, seconds: float, *, is_disabled: bool) -> str:
    command = [sys.executable, "-m", "bench.prover.ablation", name, "--seconds", str(seconds)]
    done = run_process([*command, "--single", "without" if is_disabled else "with"])
    if done.exit_status:
        raise RuntimeError(done.output)
    return f"{done.output.strip()} ({done.cpu_seconds:.0f})"


def main(arguments: Sequence[str] | None = None, notify: Callable[[str], None] = print) -> int:
    """Run the benchmark, and print the table."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("names", nargs="*", choices=SEARCHES, help="the searches to measure; default: all")
    parser.add_argument("--seconds", type=float, default=60.0, help="CPU time of all searches; default: %(default)s")
    parser.add_argument("--single", choices=("with", "without"), help="prove one cell in this process")
    parser.add_argument("--document", action="store_true", help=f"write the table to {PAGE.relative_to(ROOT)}")
    options = parser.parse_args(arguments)
    names = options.names or list(SEARCHES)
    if options.single:
        notify(prove(SEARCHES[names[0]], options.seconds, is_disabled=options.single == "without"))
        return 0
    rows = [
        (
            name,
            f"`{Path(SEARCHES[name].spec).stem}`",
            *(measure(name, options.seconds, is_disabled=is_disabled) for is_disabled in (False, True)),
        )
        for name in names
    ]
    table = markdown_table(("Search", "Spec", "Proved with all searches", "Proved without this one"), rows)
    text = f"{table}\nEach proof had {options.seconds:g} CPU seconds for its searches, on {describe_machine()}."
    if options.document:
        replace_block(PAGE, COMMAND, text)
    notify(text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
