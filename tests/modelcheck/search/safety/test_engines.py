"""What an engine makes of the properties that are looked for."""

import pytest

from oneleader.modelcheck.analysis.dead_messages import observes_network
from oneleader.modelcheck.analysis.reductions import DEAD_MESSAGES
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.safety.engines import prepare_engine
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.compiler import needs_compiler

pytestmark = [needs_compiler, pytest.mark.usefixtures("quickly_compiled")]


def test_only_selected_properties_disable_dead_message_reduction() -> None:
    protocol, _ = load(list_builtin_specs()["paxos"])
    looking = next(one.name for one in protocol.properties if observes_network((one,)))
    for name, are_forgotten in (("one_leader_per_token", True), (looking, False)):
        (model,) = build_models(protocol, protocol.checks[0], Options(only=frozenset({name})))
        assert (DEAD_MESSAGES in prepare_engine(model, Options()).reductions) == are_forgotten
