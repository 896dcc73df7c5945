"""`oneleader refines`: check that a spec refines an abstract spec."""

import json
from dataclasses import replace
from itertools import product

from click.exceptions import Exit

from oneleader.addons.refines.as_json import refinement_to_json
from oneleader.addons.refines.as_text import report
from oneleader.addons.refines.options import RefinesOptions
from oneleader.addons.refines.pair import RefinementMappingError, build_refinement_mapping
from oneleader.addons.refines.recovery import prove_recovery
from oneleader.addons.refines.verdict import check_refinement
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    find_abstract_spec,
    handle_output_errors,
    print_note,
    read_checked,
    show_report,
)
from oneleader.cli.shared.resume import open_run
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.modelcheck.proof.search.default_sizes import choose_sizes
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.semantics.initial_states import require_allowed_size
from oneleader.spec.protocol import Protocol

MAX_SIZE = 15
DEFAULT_SIZES = (3, 4, 5)


def run(request: RefinesOptions) -> None:
    """Check refinement. Exit with status 1 if the abstract spec disallows a step, and with 3 if that is unknown."""
    if not request.seconds > 0:
        fail("--time: expected more than 0 seconds")
    asked = None if request.sizes is None else _parse_sizes(request.sizes)
    full = read_checked(request.spec)
    core_path = request.core or find_abstract_spec(request.spec, full)
    if core_path is None:
        fail(f"{request.spec} names no abstract spec; add `refines NAME` to it, or pass --core SPEC")
    core = read_checked(core_path)
    sizes = asked or list(choose_sizes(full, DEFAULT_SIZES) or DEFAULT_SIZES)
    # The abstract spec promises nothing for a size that it excludes, so no property could be inherited there.
    with exit_on_error():
        for protocol, size in product((full, core), sizes):
            require_allowed_size(protocol, (size,) * len(protocol.kinds))
    with open_run(request, "refines", full.source.sha256, core.source.sha256) as context:
        _check_refinement(full, core, sizes, request, context)


def _parse_sizes(text: str) -> list[int]:
    words = text.replace(",", " ").split()
    if not words or not all(word in map(str, range(1, MAX_SIZE + 1)) for word in words):
        fail(f"--nodes/--sizes: expected numbers from 1 to {MAX_SIZE}, such as 3,4,5")
    return sorted(set(map(int, words)))


def _check_refinement(
    full: Protocol, core: Protocol, sizes: list[int], request: RefinesOptions, context: RunContext
) -> None:
    try:
        result = check_refinement(build_refinement_mapping(full, core), sizes, request.seconds, context)
        if request.recovery and result.answer is Answer.HOLDS:
            result = replace(result, recovery=prove_recovery(result.pair, sizes, request.seconds, context))
    except RefinementMappingError as error:
        fail(f"{full.title} cannot be mapped to {core.title}: " + "\n  and ".join(error.reasons))
    except UnprovableError as error:
        print_note(f"proofs do not support {error.reason}")
        raise Exit(EXIT_STATUS[Answer.UNKNOWN]) from None
    with handle_output_errors():
        if request.as_json:
            print(json.dumps(refinement_to_json(result), indent=2))
        else:
            show_report(report(result))
    raise Exit(EXIT_STATUS[result.answer])
