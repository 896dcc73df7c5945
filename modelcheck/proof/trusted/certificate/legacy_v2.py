"""The frozen wording of version 2 certificates.

`recheck` compares the text in a certificate with the text that it computes, so that a certificate cannot describe more
than it proves. This module computes that text for old certificates. Use it only to verify them. Never edit it."""

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT, MINORITY_TEXT
from oneleader.modelcheck.proof.trusted.solvers import UNSAT
from oneleader.modelcheck.proof.trusted.statements import STEP_SUFFIX
from oneleader.modelcheck.semantics.properties import STANDARD_TEXTS
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.protocol import Clocks, Fault, FaultKind

VERSION = 2
PROPERTY_TEXTS = {
    "one_leader_per_token": "over the whole history, no two processes have led with one token",
    "token_never_goes_backwards": "no process leads with a token lower than one it has led with before",
    "leader_holds_quorum": "whoever leads is backed by a quorum of durable votes",
    "quorums_intersect": "any two quorums have a process in common",
    "minority_cannot_elect": (
        "processes among whom there is no quorum cannot elect a leader by themselves: a partition of them elects none"
    ),
    "failure": "no value leaves its type's range, no assertion fails, nothing unreachable is reached",
}


def reword_property(statement: str) -> str:
    """Translate one line of `statement_of` into the wording of version 2."""
    name, _, text = statement.partition(": ")
    if text == {**STANDARD_TEXTS, MINORITY_CANNOT_ELECT: MINORITY_TEXT}.get(name):
        return f"{name}: {PROPERTY_TEXTS[name]}"
    if statement.endswith(STEP_SUFFIX):
        return f"{statement.removesuffix(STEP_SUFFIX)}, at every step that changes something of it"
    return statement


def describe_time(clocks: Clocks | None, faults: Iterable[Fault]) -> list[str]:
    """Return the timing assumptions in the wording of version 2."""
    drifts = any(fault.kind is FaultKind.DRIFT for fault in faults)
    return [] if clocks is None else [" ".join(line.split()) for line in _time_lines(clocks, drifts=drifts)]


def _time_lines(clocks: Clocks, *, drifts: bool) -> Iterator[str]:
    """What is assumed of clocks, pauses and delays; how long each timer takes by true time."""
    timing, tick = clocks.timing, clocks.timing.tick
    limits = []
    if drifts:
        much, whole = timing.drift or (0, 1)
        limits.append(f"clocks run up to {much} in {whole} too fast or too slow" if much else "clocks keep their rate")
        if timing.offset:
            limits.append(f"and may be set by up to {show_duration(timing.offset)} while a timer runs")
    else:
        limits.append("clocks are true")
    if clocks.pauses:
        limits.append(f"a pause lasts {_at_most(clocks.pauses[0].longest * tick, timing.pause)}")
    limits.append(f"a message takes {_at_most((clocks.delay or 0) * tick, timing.delay)}")
    yield f"time: ticks of {show_duration(tick)}; {', '.join(limits)}"
    names = Counter(clock.timer for clock in clocks.timers)
    timers = (
        f"{clock.kind + '.' if names[clock.timer] > 1 else ''}{clock.timer} "
        f"{_between(clock.shortest * tick, clock.longest * tick)}"
        for clock in clocks.timers
        if clock.timer not in timing.free
    )
    free = f"; {', '.join(timing.free)}: any time" if timing.free else ""
    yield f"      by true time, timers take: {', '.join(timers) or 'there are none'}{free}"


def _at_most(limit: int, said: int | None) -> str:
    """A limit, which is in whole ticks; and what was said, where that is another one."""
    if said is None:
        return "any time"
    if limit == 0:
        return "no time"
    return f"at most {show_duration(limit)}" + (f" ({show_duration(said)} in whole ticks)" if limit != said else "")


def _between(shortest: int, longest: int) -> str:
    return show_duration(longest) if shortest == longest else f"{show_duration(shortest)} to {show_duration(longest)}"


def report_of(manifest: dict[str, Any]) -> str:
    """What a manifest says, in words."""
    network = ", ".join(name for name, has in manifest["network"].items() if has) or "reliable"
    faults = ", ".join(map(_fault, manifest["faults"]))
    beside = manifest.get("stated_without", [])
    proved = _proved(manifest)
    missing = manifest.get("left_open", [])
    some = "some properties " if missing else ""
    named = "; ".join(dict.fromkeys(size for part in (manifest, *beside) for size in _proved(part)))
    lines = [
        f"# {manifest['protocol']}: {some}proved for {named}",
        "",
        f"- Spec: sha256 {manifest['spec_sha256']}",
        f"- Network: {network}. Faults: {faults or 'none'}. No bound on numbers, steps or messages.",
        *(f"- {line[:1].upper()}{line[1:]}." for line in manifest.get("time", [])),
        f"- Proved for: {named}. Nothing is said of other sizes.",
        f"- Solver: {manifest['solver']}. Made by {manifest['made_by']}.",
        *(f"- NOT proved: {line}." for line in missing),
        "",
    ]
    if proved:
        lines += _told(manifest, f"What holds in every reachable state of the model with {' or '.join(proved)}")
    for part in beside:
        without = ", ".join(part["without"])
        sizes = " or ".join(_proved(part))
        lines += _told(part, f"What holds where there is no {without}, in every reachable state with {sizes}")
        lines += [f"Supposed there, beside what is said above: no {without} ever happens.", ""]
        if part.get("time", []) != manifest.get("time", []):
            lines += [*(f"- {line[:1].upper()}{line[1:]}." for line in part.get("time", [])), ""]
    lines += [
        "To check it again, with another solver: `oneleader recheck` and the name of this folder.",
        "",
        "It is about the model: the spec under this network and these faults. It says nothing of a machine, a disk, a",
        "compiler or a program; and nothing of what happens at last, for it is about safety alone.",
    ]
    return "\n".join(lines) + "\n"


def _fault(fault: dict[str, Any]) -> str:
    of = f" of {fault['of']}" if "of" in fault else ""
    return f"{fault['kind']}{of}" + ("" if fault["up_to"] is None else f" up to {fault['up_to']}")


def _proved(part: dict[str, Any]) -> list[str]:
    return [size["description"] for size in part["sizes"] if size["size"] in part["proved"]]


def _told(part: dict[str, Any], heading: str) -> list[str]:
    """The properties, the invariant and the obligations of a part."""
    also = "and of " if part["invariant"] else ""
    measured = all("seconds" in one for size in part["sizes"] for one in size["obligations"])
    lines = [
        f"## {heading}",
        "",
        *(f"- {line}" for line in part["properties"]),
        "",
        "## The invariant",
        "",
        f"`proof.elect` holds it. It consists of {''.join(f'`{one}`, ' for one in part['invariant'])}{also}what",
        "the encoding takes for granted of a state (types, positions in queues), which is proved with it.",
        "",
        "## Obligations",
        "",
        f"| size | obligations | goals | shown | refuted propositionally, too |{' seconds |' if measured else ''}",
        f"|---|---|---|---|---|{'---|' if measured else ''}",
    ]
    for size in part["sizes"]:
        answers = [goal["answer"] for one in size["obligations"] for goal in one["goals"]]
        cells: list[int | str] = [len(answers), answers.count(UNSAT), len(size["refuted_propositionally"])]
        if measured:
            cells.append(f"{sum(one['seconds'] for one in size['obligations']):.2f}")
        lines.append(f"| {size['description']} | {len(size['obligations'])} | {' | '.join(map(str, cells))} |")
    return [*lines, ""]
