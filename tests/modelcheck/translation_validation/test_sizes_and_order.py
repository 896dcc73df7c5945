"""Validation of generated code at small sizes, and of the order in which a step sends."""

import pytest

from oneleader.api import CodeValidationError, generating
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.module import Module
from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.semantics.explore import explore_reachable
from oneleader.spec.protocol import Protocol
from tests.codegen.python.emitted import Beside, found_in, protocol_of, texts_of
from tests.properties.protocols import model_of

SPEC = """protocol sends
process node:
    count: int 0..1 = 0
message ping()
message pong()
message ack()
network: reliable
action begin if count == 0 and size(node) > 0:
    count := 1
    broadcast ping()
on ping() from other:
    send pong() to other
    send ack() to RECEIVER
check small: 2 nodes, channel <= 2
"""


def swap_sends(protocol: Protocol) -> dict[str, str]:
    """Return the generated files with the sends of `pong` and `ack` in the opposite order."""
    texts = texts_of(protocol)
    lines = texts["node.py"].split("\n")
    first, second = (number for number, line in enumerate(lines) if "now.send(" in line)
    lines[first], lines[second] = lines[second], lines[first]
    return {**texts, "node.py": "\n".join(lines)}


def matches_reference(protocol: Protocol, texts: dict[str, str]) -> bool:
    model = model_of(protocol)
    with load_modules(protocol, texts) as modules:
        both = Beside(model, modules, order_per_receiver=True)
        try:
            for state in explore_reachable(model).successors:
                both.look(state)
        except AssertionError:
            return False
    return True


def test_swapped_sends_to_one_receiver_are_rejected() -> None:
    protocol = protocol_of(SPEC.replace("RECEIVER", "other"))
    assert found_in(protocol, swap_sends(protocol), (2,))
    assert not matches_reference(protocol, swap_sends(protocol))


def test_swapped_sends_to_different_receivers_are_equivalent() -> None:
    protocol = protocol_of(SPEC.replace("RECEIVER", "self").replace("from other:", "from other if other != self:"))
    assert not found_in(protocol, swap_sends(protocol), (2,))
    assert matches_reference(protocol, swap_sends(protocol))

    sends = "    send pong() to other\n", "    send ack() to self\n"
    swapped = protocol_of(protocol.source.text.replace("".join(sends), "".join(reversed(sends))))
    assert swapped.source.text != protocol.source.text
    assert set(explore_reachable(model_of(swapped)).successors) == set(explore_reachable(model_of(protocol)).successors)


@pytest.mark.parametrize("size", [1, 2])
def test_generate_rejects_code_that_is_wrong_at_one_small_size(size: int, monkeypatch: pytest.MonkeyPatch) -> None:
    protocol = protocol_of(SPEC.replace("RECEIVER", "other"))
    texts = {module.name: module.text for module in generate_package(protocol, ".runtime")}
    condition = 'len(now.everyone["node"]) > 0'
    assert condition in texts["node.py"]
    texts["node.py"] = texts["node.py"].replace(condition, f'len(now.everyone["node"]) != {size}')
    monkeypatch.setattr(generating, "generate_package", lambda *_: [Module(name, text) for name, text in texts.items()])
    with pytest.raises(CodeValidationError) as refused:
        generating.generate_and_validate(protocol)
    assert all(f" at {size}: " in difference for difference in refused.value.differences)
    assert refused.value.differences
