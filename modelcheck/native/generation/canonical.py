"""Emit the C function that replaces a state with the representative of its orbit under symmetry.

Processes of unordered types are sorted by a signature that is invariant under renaming. Ties are refined using the
references between processes. For any remaining ties, all orders are tried and the smallest state is chosen, so a weak
signature only costs time. Two processes whose swap leaves the state unchanged are tried in one order only. The fixed
parts of the code are templates in the `canonical*.c` files.
"""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.native.generation.rows import emit_row_address
from oneleader.modelcheck.native.generation.symmetry import emit_exchanges, emit_signatures, symmetric_kinds
from oneleader.modelcheck.native.generation.values import kind_name
from oneleader.modelcheck.native.source import read_c_source
from oneleader.modelcheck.native.states.state_layout import Layout


def emit_canonical(layout: Layout) -> str:
    """Return the C function `canonical(rows)` and the functions that it calls."""
    kinds = symmetric_kinds(layout)
    normalize = "    normalise_sides(rows);\n" if layout.has_sides else ""
    if not kinds:
        return f"static inline void canonical(uint64_t *rows)\n{{\n{normalize}    (void)rows;\n}}"
    sizes = layout.model.sizes
    sort_functions, exchanges, sorts, refined_sorts, last_tests = [], [], [], [], []
    for kind in kinds:
        name = _get_name(layout, kind)
        first = _get_first_process(layout, kind)
        words = {"$KIND": name, "$SIZE": sizes[kind], "$FIRST": first, "$END": first + sizes[kind]}
        sort_functions.append(read_c_source("canonical_sort.c", words).rstrip())
        exchanges.append(read_c_source("canonical_exchanges.c", words).rstrip())
        sorts.append(f"    tied |= sort_{name}(rows, sign + {first}, 0);")
        refined_sorts.append(f"        tied |= sort_{name}(rows, refined + {first}, sign + {first});")
        last_tests.append(f"i == {first + sizes[kind] - 1}")
    signatures = [_emit_signature_loop(layout, kind) for kind in range(len(sizes))]
    refinements = [line for kind in kinds for line in _emit_refinement_loop(layout, kind, kinds)]
    flags = ", ".join(str(int(kind in kinds)) for kind, size in enumerate(sizes) for _ in range(size))
    canonical = read_c_source(
        "canonical.c",
        {
            "$PROCESS_COUNT": sum(sizes),
            "$IS_LAST_OF_TYPE": " || ".join(last_tests),
            "$NORMALIZE_ROWS": normalize,
            "$NORMALIZE_WHOLE": normalize.replace("rows", "whole"),
            "$TRY_EXCHANGES": "\n".join(exchanges),
            "$SORT_BY_SIGNATURE": "\n".join([*signatures, *sorts]),
            "$SORT_BY_REFINED_SIGNATURE": "\n".join([*refinements, *refined_sorts]),
        },
    )
    is_symmetric = f"static const uint8_t is_symmetric[] = {{{flags}}};"
    parts = [*emit_exchanges(layout), *emit_signatures(layout), *sort_functions, is_symmetric, canonical.rstrip()]
    return "\n".join(parts)


def _get_name(layout: Layout, kind: int) -> str:
    return kind_name(layout.model.protocol.kinds[kind].name)


def _get_first_process(layout: Layout, kind: int) -> int:
    """Return the index, among all processes, of the first process of a type."""
    return sum(layout.model.sizes[:kind])


def _emit_row(layout: Layout, kind: int, process: str) -> str:
    return emit_row_address(layout, kind, process, "rows")


def _emit_signature_loop(layout: Layout, kind: int) -> str:
    """Return a C loop that computes the signature of each process of a type from its own row."""
    name = _get_name(layout, kind)
    row = _emit_row(layout, kind, "i")
    side = f" + side_signature(rows, {name}___side({row}))" if layout.has_sides else ""
    return (
        f"    for (uint64_t i = 0; i < {layout.model.sizes[kind]}; i++) "
        f"sign[{_get_first_process(layout, kind)} + i] = own_signature_{name}({row}, i){side};"
    )


def _emit_refinement_loop(layout: Layout, kind: int, symmetric: Sequence[int]) -> Iterator[str]:
    """Yield a C loop that hashes the relations of each tied process of a type to all other processes.

    The processes are already sorted by signature, so tied ones are adjacent.
    """
    sizes = layout.model.sizes
    name = _get_name(layout, kind)
    row = _emit_row(layout, kind, "i")
    yield f"    for (uint64_t i = 0; i < {sizes[kind]}; i++) {{"
    yield f"        const uint64_t *const own = sign + {_get_first_process(layout, kind)} + i;"
    yield f"        if (!(i > 0 && own[-1] == *own) && !(i + 1 < {sizes[kind]} && own[1] == *own)) continue;"
    yield "        uint64_t sum = 0;"
    for other in range(len(sizes)):
        other_name = _get_name(layout, other)
        other_row = _emit_row(layout, other, "j")
        skip = "if (j != i) " if other == kind else ""
        signature = f"sign[{_get_first_process(layout, other)} + j]"
        incoming = f"about_{other_name}___{name}({other_row}, i)"
        outgoing = f"about_{name}___{other_name}({row}, j)" if other in symmetric else "0"
        same_side = f" + ({other_name}___side({other_row}) == {name}___side({row}))" if layout.has_sides else ""
        yield (
            f"        for (uint64_t j = 0; j < {sizes[other]}; j++) {skip}"
            f"sum += multiply_mix({signature} + {incoming} * UINT64_C(0xa0761d6478bd642f), "
            f"UINT64_C(0x589965cc75374cc3) ^ ({outgoing}{same_side}));"
        )
    yield f"        refined[{_get_first_process(layout, kind)} + i] = sum;"
    yield "    }"
