"""Every random spec is valid, and its meaning does not depend on its layout or on how often it is parsed."""

from dataclasses import replace

from hypothesis import HealthCheck, given, settings

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.spec.formatting.format import format_source
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.properties.protocols import texts
from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large)
drawn = settings(max_examples=examples(60), deadline=None, suppress_health_check=SLOW)


def loaded(text: str) -> Protocol:
    return check(Source("drawn.elect", text))[0]


def meaning(text: str) -> Protocol:
    """The protocol without its text."""
    protocol = loaded(text)
    points = tuple(replace(point, label="".join(point.label.split())) for point in protocol.points)
    return replace(protocol, source=Source("", ""), points=points)


@drawn
@given(texts())
def test_random_specs_type_check(text: str) -> None:
    protocol = loaded(text)
    row = protocol.checks[0].rows[0]
    assert len(row.sizes) == 1
    compute_caps(protocol, row.sizes[0], row.bounds)


@drawn
@given(texts())
def test_formatting_keeps_the_protocol(text: str) -> None:
    formatted = format_source(Source("drawn.elect", text))
    assert meaning(formatted) == meaning(text)
    assert format_source(Source("drawn.elect", formatted)) == formatted


@drawn
@given(texts())
def test_parsing_and_checking_are_deterministic(text: str) -> None:
    assert loaded(text) == loaded(text)
    assert check(Source("drawn.elect", text))[1] == check(Source("drawn.elect", text))[1]
    assert parse(Source("drawn.elect", text)) == parse(Source("drawn.elect", text))
