"""Which calls of a job count as the same call, across deployments that change the job's signature."""

import functools
import hashlib
import inspect
import logging
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal
from enum import Enum
from http import HTTPStatus
from typing import NamedTuple
from zoneinfo import ZoneInfo

import msgspec
import psycopg
import pytest

from oneleader import Claim, Once
from oneleader.locks.claim_names import CallNamer, ClaimNames
from tests.locks.stores_support import STORES, Store

NOON = datetime(2020, 1, 1, 12, tzinfo=UTC)


def create_once(url: str, name: str = "a", **options: object) -> Once:
    return Once(url, name, **{"per": "1h", "at": NOON, "by_arguments": True, **options})


def name_call(function: Callable[..., object], *args: object, **kwargs: object) -> ClaimNames:
    signature = inspect.signature(function)
    bound = signature.bind(*args, **kwargs)
    bound.apply_defaults()
    return CallNamer("job", print, signature, True, None).name_call(bound.arguments, args, kwargs)


@pytest.mark.parametrize("guarantee", ["at-most-once", "at-least-once"])
def test_call_runs_once_across_signatures(store: Store, name: str, guarantee: str) -> None:
    once = create_once(store.url, name, guarantee=guarantee)
    releases = [
        once(lambda customer: True),
        once(lambda customer, dry_run=False: True),
        once(lambda customer_id: True),
        once(lambda customer, *, log=logging.root: True),
    ]
    for customer, first in enumerate(releases):
        assert first(customer) and not any(release(customer) for release in releases)
    assert releases[1](0, dry_run=True)
    assert once(lambda *, client: True)(client=0) is None


def define(full_name: str, function: Callable[..., object]) -> Callable[..., object]:
    function.__module__, function.__qualname__ = full_name.split(".")
    return function


@pytest.mark.parametrize("other_name", ["users.bill_org", "orgs.bill"])
@pytest.mark.parametrize("other", [lambda org_id: True, lambda user_id, yearly=True: True])
def test_two_functions_of_one_job_both_run(file_url: str, other_name: str, other: Callable[..., object]) -> None:
    first = create_once(file_url)(define("users.bill", lambda user_id: True))
    second = create_once(file_url)(define(other_name, other))
    assert [first(7), second(7), first(7), second(7)] == [True, True, None, None]


def test_partial_functions_are_named_after_their_functions(file_url: str) -> None:
    functions = define("app.bill_user", lambda user_id: True), define("app.bill_org", lambda org_id: True)
    assert all(create_once(file_url)(functools.partial(function))(7) for function in functions)


def test_renamed_function_is_skipped(file_url: str) -> None:
    once = create_once(file_url)
    assert [once(define(name, lambda user_id: True))(7) for name in ("app.bill", "billing.charge")] == [True, None]


def test_skip_for_other_parameters_is_a_warning(file_url: str, caplog: pytest.LogCaptureFixture) -> None:
    once = create_once(file_url)
    first, second = once(lambda user_id: True), once(lambda org_id: True)
    with caplog.at_level(logging.WARNING, "oneleader"):
        assert [first(7), first(7), caplog.records] == [True, None, []]
        assert second(7) is None
    assert [record.levelno for record in caplog.records] == [logging.WARNING]


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (Decimal("10"), Decimal("10.00")),
        (Decimal("1E+1"), 10.0),
        (0, -0.0),
        (True, 1),
        (NOON, NOON.astimezone(ZoneInfo("Europe/Berlin"))),
        ({"a": [1, {2.0, 3}], "b": 0}, {"b": 0.0, "a": (1.0, frozenset({3, 2}))}),
    ],
)
def test_equal_values_have_one_name(first: object, second: object) -> None:
    assert name_call(lambda value: None, first).claimed[-1] == name_call(lambda value: None, second).claimed[-1]


def test_different_calls_have_different_names() -> None:
    def job(first=None, second=None, *rest, flag=False, **options):
        pass

    values = [1, 10, "1", "1e0", {"number": "1e0"}, [1], 0.1, Decimal("0.1"), 10**40, 10**40 + 1, NOON, -1]
    calls = [name_call(job, value) for value in (*values, NOON.replace(tzinfo=None), None)]
    calls += [
        name_call(job, second=1),
        name_call(job, None, None, 1),
        name_call(job, flag=1),
        name_call(job, **{"0": 1}),
    ]
    assert len({call.claimed[-1] for call in calls}) == len(calls)


def test_stored_names_do_not_change() -> None:
    names = name_call(lambda customer, details, currency="EUR": None, 7, {"é": [Decimal("1.50"), None], "due": NOON})
    released = ["job:cb2f20ab6a0c92965fc210b7af029271", "job:2:ea904d6dbba74254f7b837eb68b1aa2c"]
    assert names[:2] == (
        [*released, *(f"{name}:576ebdfe968df256" for name in released)],
        ["job:bbb2b2cac0fad0f8d985257043d9f78a"],
    )


def test_key_identifies_a_call_whatever_the_signature(file_url: str) -> None:
    first = create_once(file_url, by_arguments=None, key=lambda customer: customer["id"])(lambda customer: True)
    second = create_once(file_url, by_arguments=None, key=lambda _, number: number)(lambda session, number: True)
    assert [first({"id": 1}), first({"id": 1, "name": "Ada"}), second(object(), 1)] == [True, None, None]
    assert second(object(), 2)
    for value in (object(), None):
        with pytest.raises(TypeError, match=r"^key: "):
            second(1, value)


@dataclass(frozen=True)
class User:
    id: int


class Team(msgspec.Struct):
    id: int


class Point(NamedTuple):
    id: int


class Size(NamedTuple):
    id: int


@pytest.mark.parametrize("guarantee", ["at-most-once", "at-least-once"])
@pytest.mark.parametrize(
    ("first", "second"),
    [
        (User(7), Team(7)),
        (User(7), {"id": 7}),
        ([{"id": 7}], [User(7)]),
        (Point(7), Size(7)),
        (Enum("Plan", "FREE").FREE, Enum("Region", "EU").EU),
        ({"from": User(7), "to": Team(7)}, {"from": Team(7), "to": User(7)}),
        (User([Team(7)]), User([User(7)])),
    ],
)
def test_arguments_of_different_classes_both_run(file_url: str, guarantee: str, first: object, second: object) -> None:
    once = create_once(file_url, guarantee=guarantee)
    bill = once(define("app.bill", lambda who: True))
    assert [bill(first), bill(second), bill(first), bill(second)] == [True, True, None, None]
    for edited in (define("app.charge", lambda who: True), define("app.bill", lambda client, at=Point(0): True)):
        assert [once(edited)(first), once(edited)(second)] == [None, None]


def test_argument_is_not_mistaken_for_a_default_of_another_class(file_url: str) -> None:
    bill = create_once(file_url)(lambda plan, who=User(7): True)
    assert [bill(Point(1)), bill(Point(1), Team(7)), bill(Point(1), User(7))] == [True, True, None]


def test_claims_without_classes_exclude_those_with_classes(file_url: str) -> None:
    """A tuple has the names that earlier releases gave to a named tuple."""
    bill = create_once(file_url)(lambda who: True)
    assert [bill((7,)), bill(Point(7)), bill(Point(8)), bill((8,))] == [True, None, True, None]


def test_class_may_move_but_two_of_one_name_are_rejected(file_url: str) -> None:
    moved = msgspec.defstruct("User", ["id"], module="accounts")
    before, after = (create_once(file_url)(lambda who: True) for _ in range(2))
    assert [before(User(7)), after(moved(7))] == [True, None]
    with pytest.raises(TypeError, match=r"accounts\.User"):
        before(moved(8))


@pytest.mark.parametrize("key", [User(7), Team(7), Enum("Plan", "FREE").FREE, ("eu", [{"who": {User(7)}}])])
def test_key_that_depends_on_its_class_is_rejected(file_url: str, key: object) -> None:
    bill = create_once(file_url, by_arguments=None, key=lambda who: who)(lambda who: True)
    with pytest.raises(TypeError, match=r"^key: an instance of (User|Team|Plan) "):
        bill(key)
    assert [bill(("user", 7)), bill(("team", 7)), bill(HTTPStatus.OK), bill(200)] == [True, True, True, None]


def test_key_beside_by_arguments_honours_the_earlier_claims(file_url: str) -> None:
    def job(customer: int, region: str) -> bool:
        return True

    def key(customer: int, region: str) -> str:
        return f"{region}/{customer}"

    before, during = create_once(file_url)(job), create_once(file_url, key=key)(job)
    after = create_once(file_url, by_arguments=None, key=key)(job)
    assert [before(1, "eu"), during(1, "eu")] == [True, None]
    assert [during(2, "eu"), before(2, "eu"), after(2, "eu")] == [True, None, None]


def test_key_is_not_mistaken_for_the_argument_of_another_call(file_url: str) -> None:
    customers = {1: 2, 2: 3, 3: 3}
    bill = create_once(file_url, key=customers.get)(lambda subscription: True)
    assert [bill(1), bill(2), bill(3)] == [True, True, None]


def test_stored_name_of_a_key_does_not_change() -> None:
    digest = hashlib.sha256(b'{"0":"eu","1":{"number":"7e0"}}').hexdigest()[:32]
    namer = CallNamer("job", print, inspect.Signature(), None, lambda: ("eu", 7))
    assert namer.name_call({}, (), {}) == ClaimNames([f"job:key:{digest}"], [], [])


def test_failed_call_is_retried_under_another_signature_with_a_higher_token(file_url: str) -> None:
    tokens = []

    def fail(customer: int, claim: Claim) -> None:
        tokens.append(claim.token)
        raise KeyError

    define("app.bill", fail)
    once = create_once(file_url, guarantee="at-least-once", ttl="1h")
    for _ in range(2):
        with pytest.raises(KeyError):
            once(fail)(1)
    once(define("app.bill", lambda client, claim: tokens.append(claim.token)))(1)
    assert (once(fail)(1), len(tokens), tokens) == (None, 3, sorted(set(tokens)))


@pytest.mark.parametrize("store", [STORES["postgresql"]], indirect=True)
@pytest.mark.parametrize("level", ["READ COMMITTED", "SERIALIZABLE"])
def test_transaction_completes_every_name(store: Store, name: str, level: str) -> None:
    @create_once(store.url, name, guarantee="exactly-once")
    def job(customer: int, claim: Claim) -> bool:
        claim.connection.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
        return True

    assert [job(1), job(1)] == [True, None]
    with psycopg.connect(store.url) as connection:
        query = "SELECT claims LIKE '%%true]%%' FROM oneleader_jobs WHERE starts_with(name, %s)"
        assert connection.execute(query, [name]).fetchall() == [(True,), (True,)]
