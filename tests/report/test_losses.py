"""A report, `generate` and the API name the same lost guarantees."""

import re

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.report.losses import list_losses
from oneleader.report.model import Baseline
from oneleader.report.wording import load_wording
from tests.recipes.recipes_support import edit_production

pytestmark = pytest.mark.slow

PRODUCTION = Baseline(name="production", text=edit_production(), is_built_in=True)


def test_unchanged_spec_has_lost_nothing():
    assert not list(list_losses(api.load("production"), PRODUCTION))


def test_votes_that_depend_on_data_lose_automatic_rejoining(tmp_path):
    protocol = api.parse(edit_production("up_to_date"))
    ((guarantee, loss),) = list_losses(protocol, None)
    assert (guarantee, loss.kind) == (Guarantee.REJOIN, "loss.rejoin_after_confirmation")
    ((_, compared),) = list_losses(protocol, PRODUCTION)
    assert (compared.kind, compared.values) == ("loss.baseline_kept", {"loss": loss})
    assert load_wording().format(loss) in load_wording().format(compared)
    generated = api.generate(
        protocol, tmp_path / "elector", runtime_from="oneleader.runtime", allow_unsafe=True
    ).to_json()
    assert generated["guarantees"] == {"one-leader-at-a-time": "kept", "rejoin": "after confirmation"}
    (warning,) = generated["warnings"]
    assert "confirm-restored" in warning


def test_spec_without_confirmations_loses_exclusivity_only_relative_to_its_baseline():
    protocol = api.parse(re.sub(r",\s+confirmed by .*", "", PRODUCTION.text))
    assert not list(list_losses(protocol, None))
    assert list(dict(list_losses(protocol, PRODUCTION))) == [Guarantee.EXCLUSIVE]


def test_register_that_restores_itself_has_lost_nothing_except_in_earlier_reports() -> None:
    register = api.load("production_register")
    assert not list(list_losses(register, PRODUCTION))
    assert list(dict(list_losses(register, None, knows_register=False))) == [Guarantee.REJOIN]
