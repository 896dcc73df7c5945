"""Specs that `test_emit.py` shares with other test modules."""

from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Fault, FaultKind, Network
from tests.modelcheck.native import models

CASES: dict[str, Model] = {
    "voting": models.model(models.VOTING, (3,), {"term": 1}),
    "voting, two terms": models.model(models.VOTING, (2,), {"term": 2}),
    "maps": models.model(models.MAPS, (2,)),
    "maps of three": models.model(models.MAPS, (3,)),
    "conditions": models.model(models.CONDITIONS, (2,)),
    "conditions of three": models.model(models.CONDITIONS, (3,)),
    "ring": models.model(models.RING, (3,)),
    "lock": models.model(models.LOCK, (2, 1), {"counter": 2, "token": 2}, channel=2),
    "lock, two services": models.model(models.LOCK, (2, 2), {"counter": 1, "token": 2}, channel=1),
    "failing": models.model(models.FAILING, (2,), {"credit": 2}, channel=2),
    "failing, three": models.model(models.FAILING, (3,), {"credit": 2}, channel=1),
    "ordered link": models.model(models.ORDERED_LINK, (2,), {"next_one": 2}, channel=2),
    "ordered link of three": models.model(models.ORDERED_LINK, (3,), {"next_one": 2}, channel=1),
}
CASES["negative numbers"] = models.model(models.NEGATIVE, (2,), {"term": 1})
CASES["sets in flight, in several words"] = models.model(models.FOUNDERS, (1, 5))
CASES["voting over bags, with crashes"] = models.with_network(
    CASES["voting"],
    Network(True, False, True),
    (Fault(FaultKind.CRASH, 1), Fault(FaultKind.RESTART, None), Fault(FaultKind.PARTITION, 1)),
)
CASES["voting over queues"] = models.with_network(CASES["voting"], Network(False, False, False), channel=2)
CASES["voting, partitions"] = models.with_network(
    CASES["voting"], Network(True, True, True), (Fault(FaultKind.PARTITION, None), Fault(FaultKind.CRASH, None))
)
