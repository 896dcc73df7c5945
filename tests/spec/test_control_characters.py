"""Control characters in a spec's descriptions, comments and file name stay inert in every output format."""

import ast
import html
import io
import re
import unicodedata
import zipfile
from functools import cache
from xml.dom.minidom import parseString

import pytest
from hypothesis import given
from hypothesis import strategies as st

from oneleader import api
from oneleader.cli.output.formats import GRAPHS, TRACES
from oneleader.codegen.python.wheel import Wheel, build_wheel
from oneleader.modelcheck.render.state_graph import build_state_graph
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.identity import identity
from oneleader.spec.control_characters import replace_controls, to_single_line
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.codegen.python.emitted import found_in, texts_of
from tests.compiler import needs_compiler
from tests.spec.control_characters_support import CONTROLS, HOSTILE, ORDINARY, write_spec
from tests.support.rumur import run_rumur
from tests.support.tlc import run_tlc

HOSTILE_NAME = 'odd\x1b[1m\nINJECTED `"""\udcff.elect'


@cache
def load_spec(outcome: str = "holds", text: str = HOSTILE, name: str = HOSTILE_NAME) -> Protocol:
    return check(Source(name, write_spec(outcome, text)))[0]


def build_model(outcome: str = "holds") -> Model:
    protocol = load_spec(outcome)
    return build_models(protocol, protocol.checks[0], Options())[0]


@cache
def find_trace(outcome: str) -> Trace:
    protocol = load_spec(outcome)
    (exploration,) = run_check(protocol, protocol.checks[0], Options()).explorations
    assert exploration.trace is not None
    return exploration.trace


def assert_inert(text: str) -> None:
    """Assert that the text is valid Unicode, has no control characters, and has no line begun by the file name."""
    text.encode()
    assert not set(text) & set(CONTROLS)
    assert "\nINJECTED" not in text


@given(st.text(st.characters(codec=None)))
def test_replace_controls_yields_valid_xml_of_the_same_length(text: str) -> None:
    replaced = replace_controls(text)
    assert len(replaced) == len(text)
    assert {character for character in replaced if unicodedata.category(character) == "Cc"} <= {"\t", "\n"}
    parseString(f"<text>{html.escape(replaced)}</text>")
    assert len(to_single_line(text).splitlines()) <= 1


def test_replace_controls_keeps_ordinary_text() -> None:
    assert replace_controls(f"{ORDINARY}\t\n") == f"{ORDINARY}\t\n"
    assert replace_controls("\x1b\x7f\x9b") == "\u241b\u2421\ufffd"


def test_spec_keeps_its_text_and_identity() -> None:
    assert load_spec().description == HOSTILE
    assert identity(load_spec()) == identity(load_spec(text="plain", name="plain.elect"))


@needs_compiler
@pytest.mark.parametrize("outcome", ["violated", "fails"])
def test_trace_svg_is_well_formed(outcome: str) -> None:
    svg = TRACES["svg"](find_trace(outcome))
    assert not set(svg) & set(CONTROLS)
    assert "before\u241b[2J" in svg
    assert not parseString(svg).getElementsByTagName("b")


@needs_compiler
def test_mermaid_quotes_a_source_line_as_text() -> None:
    diagram = TRACES["mermaid"](find_trace("fails"))
    assert_inert(diagram)
    assert ORDINARY in diagram
    assert not re.search(r"%%|\$\$|<b>", diagram)


@pytest.mark.parametrize("form", GRAPHS)
def test_state_graph_has_no_control_characters(form: str) -> None:
    text = GRAPHS[form](build_state_graph(build_model("fails")))
    assert_inert(text)
    if form != "dot":
        parseString(text)


@pytest.mark.parametrize("target", ["tla", "murphi"])
def test_export_keeps_spec_text_in_comments(target: str) -> None:
    text = "".join(api.export(load_spec(), target).files.values())
    assert_inert(text)
    quoting = [line for line in text.splitlines() if "before" in line or "INJECTED" in line]
    assert any(ORDINARY in line for line in quoting)
    assert all(line.lstrip().startswith(("\\*", "--")) for line in quoting)


@pytest.mark.external("tlc")
def test_tlc_accepts_the_export() -> None:
    assert run_tlc(*api.export(load_spec(), "tla").files.values()).states == 2


@pytest.mark.external("rumur")
def test_rumur_accepts_the_export() -> None:
    assert run_rumur(*api.export(load_spec(), "murphi").files.values()).states == 2


@pytest.mark.parametrize("text", [HOSTILE, *("a" * shift + "\\x" * 100 for shift in range(3))], ids=range(4))
def test_generated_python_is_valid(text: str) -> None:
    protocol = load_spec(text=text)
    modules = texts_of(protocol)
    for module in modules.values():
        assert_inert(module)
        ast.parse(module)
    assert not found_in(protocol, modules, (1,))


def test_wheel_metadata_quotes_the_description_as_text() -> None:
    protocol = load_spec()
    with zipfile.ZipFile(io.BytesIO(build_wheel(Wheel("odd", "1"), protocol, {}))) as wheel:
        metadata = wheel.read("odd-1.dist-info/METADATA").decode()
        assert wheel.read("odd/odd.elect").decode() == protocol.source.text
    assert_inert(metadata)
    assert not re.search(r"<b>|\[a\]", metadata.partition("\n\n")[2])
