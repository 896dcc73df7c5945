"""A durable record keeps its values when it gains fields, or when `--begin` moves them into other variables."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from oneleader import api
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.render.upgrade.as_text import describe_discarded
from oneleader.modelcheck.upgrades.mixed_cluster import World, build_mixed_cluster
from oneleader.modelcheck.upgrades.transitions import UpgradeMode
from oneleader.spec.analysis.upgrade import IncompatibleSpecsError, compare_for_upgrade, parse_initializers
from oneleader.tools.simulate.runs import load_processes
from tests.runtime.node.application.register_support import SPEC, add_second_number
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

TEMPLATE = """protocol sample
{types}
process node:
    durable term: nat = 0
{variables}
message ping()
faults: restart
action campaign if term < 1:
    term := term + 1
    broadcast ping()
on ping() from peer:
    pass
leader if term > 1 with token term
check quick: 2 nodes, term <= 1
"""
LEAVES = {"int 0..9": ("7", 7), "bool": ("true", True), "node?": ("none", None), "set of node": ("{}", frozenset())}
"""The source and the value of a literal of each type."""
leaves = st.sampled_from(list(LEAVES))
records = st.lists(leaves, min_size=2, max_size=4).map(tuple)
shapes = leaves | records
EVERYONE = {"node": frozenset({0, 1})}


def declare(name, shape, types):
    if isinstance(shape, str):
        return shape
    fields = ", ".join(f"f{place}: {part}" for place, part in enumerate(shape))
    types.append(f"type t{name} = ({fields})")
    return f"t{name}"


def format_initial(shape):
    return LEAVES[shape][0] if isinstance(shape, str) else f"({', '.join(map(format_initial, shape))})"


def build_spec(**variables):
    types = []
    lines = [
        f"    durable {name}: {declare(name, shape, types)} = {format_initial(shape)}"
        for name, shape in variables.items()
    ]
    return api.parse(TEMPLATE.format(types="\n".join(types), variables="\n".join(lines)))


def iter_parts(name, shape):
    """Yield the expression and the shape of a variable and of everything inside it."""
    yield name, shape
    for place, part in enumerate(() if isinstance(shape, str) else shape):
        yield from iter_parts(f"{name}.f{place}", part)


def list_leaves(name, shape):
    return [(path.replace(".", "_"), part) for path, part in iter_parts(name, shape) if isinstance(part, str)]


def invent_state(shape):
    others = {"bool": False, "node?": 1, "set of node": frozenset({0})}
    return {name: others.get(leaf, place % 10) for place, (name, leaf) in enumerate(list_leaves("a", shape))}


def migrate(change, state):
    modules = generate_package(change.new, follows=(change, False))
    with load_processes(change.new, {module.name: module.text for module in modules}) as processes:
        before = processes["node"].predecessor
        return before.taken(before.kept_type(me=0, everyone=EVERYONE, term=0, **state))


def draw_value(data, old, shape):
    """Return an expression of the given shape over the old variable, and the values of its leaves."""
    sources = [path for path, part in iter_parts("a", old) if part == shape]
    way = data.draw(st.sampled_from([*sources, *sources, "literal", "literal", "literal", "conditional"]))
    if way == "conditional":
        (yes, values), no = draw_value(data, old, shape), format_initial(shape)
        return f"(if term == 0 then {yes} else {no})", values
    if way != "literal":
        return way, [invent_state(old)[name] for name, _ in list_leaves(way, shape)]
    if isinstance(shape, str):
        return LEAVES[shape][0], [LEAVES[shape][1]]
    parts = [draw_value(data, old, part) for part in shape]
    return f"({', '.join(text for text, _ in parts)})", [value for _, values in parts for value in values]


@given(shapes, shapes, st.booleans(), st.data())
def test_begin_carries_values_between_any_records(old, extra, is_renamed, data):
    new = old if is_renamed else extra
    text, values = draw_value(data, old, new)
    specs = build_spec(a=old), build_spec(b=new)
    taken = migrate(compare_for_upgrade(*specs, parse_initializers([f"b = {text}"], *specs)), invent_state(old))
    assert [taken[name] for name, _ in list_leaves("b", new)] == values


@given(shapes, shapes, shapes, st.data())
def test_begin_of_another_shape_is_refused_without_a_crash(old, new, other, data):
    specs = build_spec(a=old), build_spec(b=new)
    begun = parse_initializers([f"b = {draw_value(data, old, other)[0]}"], *specs)
    try:
        generate_package(specs[1], follows=(compare_for_upgrade(*specs, begun), False))
        build_mixed_cluster(*specs, World(begun=begun), UpgradeMode.STOPPED)
    except UnsupportedConstructError, IncompatibleSpecsError:
        return
    assert len(list_leaves("b", new)) == len(list_leaves("b", other))


@given(records, leaves, st.sampled_from(list(UpgradeMode)[1:]))
@example(("int 0..9", "bool"), "node?", UpgradeMode.FREELY)
def test_record_that_gains_a_field_keeps_the_others(old, extra, mode):
    specs = build_spec(a=old), build_spec(a=(*old, extra))
    assert migrate(compare_for_upgrade(*specs), invent_state(old)) == {"term": 0, **invent_state(old)}
    text = build_mixed_cluster(*specs, World(), mode).protocol.source.text
    assert all(f" {name} := old_{name}\n" in text for name in invent_state(old))
    assert "discards the stored `a_f" in describe_discarded(compare_for_upgrade(*specs[::-1]), has_rollback=False)


def test_renamed_field_is_refused():
    old = build_spec(a=("bool", "bool"))
    with pytest.raises(IncompatibleSpecsError, match="--begin"):
        compare_for_upgrade(old, api.parse(old.source.text.replace("f1", "g1")))


def test_register_takes_a_second_number(tmp_path):
    (edit := tmp_path / "my.elect").write_text(add_second_number())
    bounds = "1 node, term <= 2, stored.version <= 1, stored.value <= 1, stored.owner <= 0"
    result = run_cli("upgrade", SPEC, edit, "--stop", "--nodes", "1", "--within", bounds)
    assert result.returncode == 0 and "discards" not in result.stdout
