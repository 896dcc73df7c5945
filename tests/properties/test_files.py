"""Whatever stands in a file that people edit or move, its reader takes it or says what is wrong with it; and says the
same, whatever system and editor saved the file."""

import codecs
import re
from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader.generated.raft.node import PROCESS
from oneleader.modelcheck.proof.trusted.certificate.layout import MANIFEST
from oneleader.modelcheck.proof.trusted.certificate.manifest import InvalidCertificateError, read_manifest
from oneleader.modelcheck.replay.run import ReplayError, replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError, write_trace
from oneleader.modelcheck.trace_validation.trace_file import InvalidTraceError, read_traces
from oneleader.modelcheck.trace_validation.validate import validate
from oneleader.runtime.configuration.reading import ConfigError, read_config, settings_of
from oneleader.sizing.trials.distributions import DistributionError, read_round_trips
from oneleader.spec.source import TextDecodeError, read_text
from tests.modelcheck.behaviours import forgetful_trace
from tests.modelcheck.trace_validation.runs import RAFT, simulated
from tests.paths import ROOT
from tests.support.profiles import examples

SAVED = forgetful_trace()
SAMPLES = {
    "configuration": (ROOT / "tests/codegen/golden/deployment/node.example.toml").read_text(encoding="utf-8"),
    "round trips": "0.42\n420 us\n# a comment\n64 bytes from 10.0.0.2: icmp_seq=1 ttl=64 time=1.50 ms\n",
    "saved run": write_trace(SAVED),
    "recorded run": next(iter(simulated(2, nodes=1, times=0).values())).decode(),
    "certificate": (ROOT / "tests/released/ab86a01/certificate" / MANIFEST).read_text(encoding="utf-8"),
}
READERS: dict[str, Callable[[Path], object]] = {
    "configuration": lambda path: settings_of(read_config(path), {"node": PROCESS}),
    "round trips": lambda path: read_round_trips(path, "--round-trips"),
    "saved run": lambda path: replay(read_trace(read_text(path), SAVED.model.protocol)),
    "recorded run": lambda path: validate(RAFT, read_traces([("a", path.read_bytes())], RAFT)),
    "certificate": lambda path: read_manifest(path.parent),
}
REFUSALS = (
    ConfigError,
    DistributionError,
    InvalidTraceError,
    InvalidCertificateError,
    TextDecodeError,
    ReplayError,
    TraceError,
)
FORMS = [("utf-8", b""), ("utf-8", codecs.BOM_UTF8)]
ODD = [
    "",
    "0",
    "-1",
    "1e999",
    "9" * 30,
    "9" * 5000,
    "[" * 2000,
    "null",
    "true",
    '"',
    "'",
    "\n",
    "é",
    "\u00a0",
    "٣",
    "²",
]


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("files") / MANIFEST


def said(kind: str, file: Path, content: bytes) -> object:
    """Return a file's contents or the reason why it is rejected. Any other exception fails the test."""
    file.write_bytes(content)
    try:
        return READERS[kind](file)
    except REFUSALS as problem:
        return str(problem)


@pytest.mark.parametrize("kind", SAMPLES)
def test_sample_files_are_valid(kind: str, file: Path) -> None:
    assert not isinstance(said(kind, file, SAMPLES[kind].encode()), str)


@pytest.mark.parametrize("kind", SAMPLES)
@settings(max_examples=examples(40))
@given(st.data())
def test_mutated_file_gives_same_result_in_every_encoding(kind: str, file: Path, data: st.DataObject) -> None:
    words = re.findall(r"\w+|\W", SAMPLES[kind])
    for at in data.draw(st.lists(st.integers(0, len(words) - 1), min_size=1, max_size=3)):
        words[at] = data.draw(st.sampled_from(ODD) | st.sampled_from(words))
    text = "".join(words)
    expected = said(kind, file, text.encode())
    encoding, mark = data.draw(st.sampled_from(FORMS))
    line_end = data.draw(st.sampled_from(["\n", "\r\n"]))
    assert said(kind, file, mark + text.replace("\n", line_end).encode(encoding)) == expected
