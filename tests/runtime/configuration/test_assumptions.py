"""Generated nodes read the constants of their peers, and enforce the spec's assumptions."""

import tomllib

import pytest

from oneleader.cli.nodes.deployment import plan_deployment
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.module import map_python_names
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import UNCHECKED
from oneleader.codegen.python.wheel import Wheel
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.translation_validation.validate import find_differences
from oneleader.modelcheck.translation_validation.wiring import Names
from oneleader.runtime.configuration.given import bind_given
from oneleader.runtime.configuration.reading import ConfigError, load_settings
from oneleader.runtime.transport.handshake import Handshake, Terms, advance_handshake, opening
from oneleader.runtime.transport.stats import Reason
from oneleader.spec.builtin import list_builtin_specs
from tests.constants_support import WEIGHTS, parse

TEXT = WEIGHTS + 'assume one_heavy "one node is \\heavy": size({n in node if n.is_heavy()}) == 1\n'
SPEC = parse(TEXT)


def generate(spec):
    return {module.name: module.text for module in generate_package(spec)}


@pytest.fixture(scope="module")
def process():
    with load_modules(SPEC, generate(SPEC)) as modules:
        yield modules["node"].PROCESS


def configure(process, node, *weights):
    given = {"weight": dict(zip("abc", weights, strict=True))}
    config = {"cluster": "c", "node": node, "state": "state", "members": ["a:1", "b:1", "c:1"], "given": given}
    return load_settings(config | {"actions": [], "exclusive": False}, {"node": process})


@pytest.mark.parametrize(("voter", "token"), [(1, None), (2, 1)])
def test_votes_count_with_the_configured_weights(process, voter, token):
    settings = configure(process, "a", 1, 1, 3)
    state = bind_given(process, settings.given, settings.me).initial(settings.everyone)
    after = process.receive(0, settings.everyone, state, voter, process.message_types["vote"]()).state
    assert process.leader(0, settings.everyone, after) == token


def test_configuration_that_violates_an_assumption_is_refused(process):
    with pytest.raises(ConfigError, match="one_heavy"):
        configure(process, "a", 3, 1, 3)


@pytest.mark.parametrize(("name", "settings"), [("raft", {}), ("production_members", {"founders": ["a", "b"]})])
def test_excluded_size_is_refused(name, settings):
    spec = parse(list_builtin_specs()[name].read_text(encoding="utf-8") + "assume cluster_size: size(node) in {3, 5}\n")
    config = {"cluster": "c", "node": "a", "state": "state", "exclusive": False, **settings}
    with load_modules(spec, generate(spec)) as modules:
        kinds = {"node": modules["node"].PROCESS}
        assert len(load_settings({**config, "members": ["a:1", "b:1", "c:1"]}, kinds).everyone["node"]) == 3
        with pytest.raises(ConfigError, match="cluster_size"):
            load_settings({**config, "members": ["a:1", "b:1", "c:1", "d:1"]}, kinds)


def test_nodes_with_different_weights_refuse_each_other(process):
    def make_terms(settings):
        return Terms(settings.cluster, process.protocol, process.spec, settings.me, frozenset(settings.peers))

    first, second = make_terms(configure(process, "a", 1, 1, 3)), make_terms(configure(process, "b", 1, 3, 1))
    refusal = advance_handshake(Handshake(second, None, None), opening(Handshake(first, second.me, None))).then
    assert refusal.reason is Reason.CLUSTER
    assert all(part in refusal.detail for part in ("[given]", "weight 1 1 3", "weight 1 3 1"))


def test_example_configuration_satisfies_the_assumptions(process, tmp_path):
    text = plan_deployment(tmp_path, SPEC, Wheel("p", "1.0"), UNCHECKED)[tmp_path / "node.example.toml"]
    text = text.replace("#given.", "given.").replace("#exclusive = false", "exclusive = false")
    assert load_settings(tomllib.loads(text), {"node": process}, "node1").given


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("", ""),
        ('"weight", n) >= 2', '"weight", now.me) >= 2'),
        ('"weight", n) >= 2', '"leads", n) >= 2'),
        ("== 1\n", "<= 1\n"),
        ("    meets_assumption=meets_assumption,\n", ""),
    ],
)
def test_validation_accepts_only_the_generated_code(old, new):
    texts = generate(SPEC)
    before, found, after = texts["node.py"].rpartition(old) if old else (texts["node.py"], "", "")
    assert found == old
    texts["node.py"] = before + new + after
    names = {kind: Names(**python) for kind, python in map_python_names(SPEC).items()}
    assert bool(find_differences(SPEC, texts, names, {2: make_untimed_setting(SPEC, 2)})) == (old != new)
