"""Rewrite the text of an election in ways that users do and that preserve its safety.

The rewrites rely on the canonical format, and on `Election` to name the parts of a spec. A rewrite that does not apply
returns the text unchanged.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from random import Random

HANDLER = re.compile(r"^(on (\w+)(?:\((.*?)\) from (\w+)| (\w+))?)(?: if (.*))?:\n((?:    .*\n)+)", re.MULTILINE)
MESSAGE = re.compile(r"^message (\w+)\((.*)\)$", re.MULTILINE)


@dataclass(frozen=True)
class Election:
    """The path of a spec, and its names for the parts that most elections have.

    `grants` holds the arguments that follow the term in a granted vote, or None if a vote has no term.
    `voted_for` is empty if no vote is stored.
    """

    path: str
    term: str = "term"
    voted_for: str = "voted_for"
    votes: str = "votes"
    request: str = "request_vote"
    vote: str = "vote"
    grants: str | None = ""


@dataclass(frozen=True)
class Handler:
    """The text of a handler. `trigger` is a message or a timeout, and `head` is the first line without the guard."""

    text: str
    head: str
    trigger: str
    parameters: tuple[str, ...]
    sender: str
    guard: str
    body: str

    def format(self) -> str:
        return f"{self.head}{f' if {self.guard}' if self.guard else ''}:\n{self.body}"

    def restrict(self, condition: str) -> Handler:
        return replace(self, guard=f"{condition} and ({self.guard})" if self.guard else condition)


Rewrite = Callable[[str, Election, Random], str]


def list_handlers(text: str) -> list[Handler]:
    return [
        Handler(
            match[0],
            match[1],
            f"timeout {match[5]}" if match[5] else match[2],
            tuple(filter(None, (match[3] or "").split(", "))),
            match[4] or "",
            match[6] or "",
            match[7],
        )
        for match in HANDLER.finditer(text)
        if match[2] != "start"
    ]


def _indent(block: str) -> str:
    return "".join(f"    {line}\n" for line in block.splitlines())


def _declare_variable(text: str, declaration: str) -> str:
    return re.sub(r"^process .*:\n", lambda match: f"{match[0]}    {declaration}\n", text, count=1, flags=re.MULTILINE)


def _declare(text: str, declarations: str) -> str:
    return re.sub(r"^leader if", lambda match: f"{declarations}\n{match[0]}", text, count=1, flags=re.MULTILINE)


def _append_field(text: str, message: str, name: str, of: str, value: str) -> str:
    """Add a last field to a message. Every send passes `value`, and every handler binds it as `name`."""

    def append(pattern: str, item: str, whole: str) -> str:
        return re.sub(pattern, lambda match: f"{match[1]}{', '.join(filter(None, (match[2], item)))}{match[3]}", whole)

    text = append(rf"(message {message}\()(.*)(\)\n)", f"{name}: {of}", text)
    text = append(rf"((?:send|broadcast) {message}\()(.*?)(\)(?: to |\n))", value, text)
    return append(rf"(on {message}\()(.*?)(\) from)", name, text)


def _restrict_handlers(text: str, message: str, condition: str) -> str:
    for handler in list_handlers(text):
        if handler.trigger == message:
            text = text.replace(handler.text, handler.restrict(condition).format())
    return text


def _find_counting_handler(text: str, election: Election) -> Handler | None:
    """Return the last handler that adds the sender of a vote to the set of votes."""
    handlers = [item for item in list_handlers(text) if item.trigger == election.vote]
    return next((item for item in reversed(handlers) if f"{election.votes} + {{{item.sender}}}" in item.body), None)


def split_handler(text: str, election: Election, rng: Random) -> str:
    """Handle some of a handler's messages in a copy of it."""
    handler = rng.choice([item for item in list_handlers(text) if item.sender])
    condition = rng.choice([f"{election.term} > 1", f"{handler.sender} not in {election.votes}"])
    return text.replace(handler.text, f"{handler.restrict(condition).format()}\n{handler.text}")


def merge_handlers(text: str, _: Election, rng: Random) -> str:
    """Merge the handlers of one message or timer into one `if` statement."""
    handlers = list_handlers(text)
    groups = [[item for item in handlers if item.trigger == handler.trigger] for handler in handlers]
    mergeable = [group for group in groups if len(group) > 1 and len({item.head for item in group}) == 1]
    if not mergeable:
        return text
    group, body = rng.choice(mergeable), ""
    for handler in group:
        body += f"{'elif' if body else 'if'} {handler.guard}:\n" if handler.guard else "else:\n"
        body += handler.body
    for handler in group[1:]:
        text = text.replace(handler.text, "")
    return text.replace(group[0].text, replace(group[0], guard="", body=_indent(body)).format())


def move_guard_into_if(text: str, _: Election, rng: Random) -> str:
    """Move the guard of a message's last handler into its body."""
    last = {item.trigger: item for item in list_handlers(text) if item.sender}
    guarded = [item for item in last.values() if item.guard]
    if not guarded:
        return text
    handler = rng.choice(guarded)
    body = _indent(f"if {handler.guard}:\n{handler.body}")
    return text.replace(handler.text, replace(handler, guard="", body=body).format())


def add_number_field(text: str, election: Election, rng: Random) -> str:
    """Add a number to a message, and let the receiver store the highest that it has seen."""
    message = rng.choice([election.request, election.vote, rng.choice(MESSAGE.findall(text))[0]])
    text = _declare_variable(text, "last_seen: nat = 0")
    text = _append_field(text, message, "seen", "nat", rng.choice(["last_seen", election.term]))
    for handler in list_handlers(text):
        if handler.trigger == message:
            body = f"    last_seen := max(last_seen, seen)\n{handler.body}"
            text = text.replace(handler.text, replace(handler, body=body).format())
    return text


def add_flag_field(text: str, election: Election, rng: Random) -> str:
    """Add a flag that the receiver ignores."""
    message = rng.choice([election.request, election.vote, rng.choice(MESSAGE.findall(text))[0]])
    return _append_field(text, message, "hint", "bool", rng.choice(["true", f"{election.term} > 1"]))


def add_refusal(text: str, election: Election, _: Random) -> str:
    """Answer a request that is not granted with a refusal."""
    fields = dict(MESSAGE.findall(text))[election.vote].split(", ")
    values = ", ".join(election.term if field.endswith("nat") else "false" for field in fields)
    if not all(field.endswith(("nat", "bool")) for field in fields):
        return text
    text = _restrict_handlers(_append_field(text, election.vote, "agreed", "bool", "true"), election.vote, "agreed")
    handlers = [item for item in list_handlers(text) if item.trigger == election.request]
    last = handlers[-1]
    refusal = f"    send {election.vote}({values}, false) to {last.sender}\n"
    if last.guard:
        return text.replace(last.text, f"{last.text}\n{replace(last, guard='', body=refusal).format()}")
    body = _indent(f"if {last.parameters[0]} < {election.term}:\n{refusal}") + last.body
    return text.replace(last.text, replace(last, body=body).format())


def merge_messages(text: str, election: Election, rng: Random) -> str:
    """Send the vote and another message as one type, with a flag that tells them apart."""
    fields = {name: re.findall(r": (\w+)", declared) for name, declared in MESSAGE.findall(text)}
    others = [name for name in fields if name not in (election.vote, election.request)]
    alike = [name for name in others if fields[name] == fields[election.vote]]
    if not alike:
        return text
    other = rng.choice(alike)
    for message, value, condition in ((election.vote, "true", "is_vote"), (other, "false", "not is_vote")):
        text = _restrict_handlers(_append_field(text, message, "is_vote", "bool", value), message, condition)
    text = re.sub(rf"message {other}\(.*\n", "", text)
    return re.sub(rf"\b(on|send|broadcast) {other}\(", rf"\1 {election.vote}(", text)


def toggle_own_vote(text: str, election: Election, _: Random) -> str:
    """Count a candidate's own vote by message instead of implicitly, or the other way round."""
    own_message = re.compile(rf" +send {election.vote}\(.*\) to self\n")
    if own_message.search(text):
        return own_message.sub("", text)
    arguments = ", ".join(filter(None, (election.term, election.grants)))
    request = re.compile(rf"( +){election.votes} := \{{self\}}\n((?:\1.*\n){{0,1}}\1broadcast {election.request}\()")
    matches = list(request.finditer(text))
    if not matches or election.grants is None:
        return text
    match = matches[-1]
    own_vote = f"{match[1]}{election.votes} := {{}}\n{match[1]}send {election.vote}({arguments}) to self\n"
    return text[: match.start()] + own_vote + match[2] + text[match.end() :]


def store_vote_with_term(text: str, election: Election, _: Random) -> str:
    """Store the term of the last vote, instead of clearing the vote when the term changes."""
    name = election.voted_for
    if not name:
        return text
    text = re.sub(rf"( +)if .*:\n +{name} := none\n(?!\1 )| +{name} := none\n", "", text)
    text = re.sub(rf"(?<!durable )\b{name}\b(?! :=|\()", "current_vote()", text)
    text = re.sub(rf"( +){name} := .*\n", rf"\g<0>\1voted_in := {election.term}\n", text)
    text = _declare_variable(text, "durable voted_in: nat = 0")
    return _declare(text, f"define current_vote(): if voted_in == {election.term} then {name} else none\n")


def use_pair_token(text: str, election: Election, _: Random) -> str:
    """Use the term and the leader's identity together as the fencing token."""
    text = re.sub(r"^(process \w+):", r"\1 ordered:", text, flags=re.MULTILINE)
    return text.replace(f"with token {election.term}", f"with token ({election.term}, self)")


def broadcast_votes(text: str, election: Election, _: Random) -> str:
    """Send each vote to every process, with the candidate as a field."""
    if f"broadcast {election.vote}(" in text:
        return text
    (kind,) = re.findall(r"^process (\w+)", text, flags=re.MULTILINE)
    is_optional = re.search(rf"send {election.vote}\(.*\) to \w+\(", text)
    text = _append_field(text, election.vote, "addressee", f"{kind}?" if is_optional else kind, "RECEIVER")
    text = _restrict_handlers(text, election.vote, "addressee == self")
    send = re.compile(rf"( +)send ({election.vote}\(.*)RECEIVER\) to (.*)\n")
    return send.sub(rf"\1for anyone in {kind}:\n\1    send \2\3) to anyone\n", text)


def add_phase(text: str, election: Election, rng: Random) -> str:
    """Take office in a later step than the one that completes the quorum."""
    handler = _find_counting_handler(text, election)
    pattern = re.compile(rf"^    if (quorum\({election.votes}\).*):\n((?:        .*\n)+)", re.MULTILINE)
    if handler is None or (won := pattern.search(handler.body)) is None:
        return text
    local_names = {*handler.parameters, handler.sender}
    conjuncts = handler.guard.replace("(", "").replace(")", "").split(" and ")
    modes = [item for item in conjuncts if item and local_names.isdisjoint(re.findall(r"\w+", item))]
    body = "".join(f"{line[4:]}\n" for line in won[2].splitlines())
    if not local_names.isdisjoint(re.findall(r"\w+", body)):
        return text
    if rng.random() < 0.5:
        deferred, later = "", f"action take_office if {' and '.join([*modes, won[1]])}:\n{body}"
    else:
        deferred = f"    if {won[1]}:\n        send elected_in({election.term}) to self\n"
        guard = " and ".join([*modes, f"won_in == {election.term}"])
        later = f"message elected_in(term: nat)\n\non elected_in(won_in) from winner if {guard}:\n{body}"
    return _declare(text.replace(handler.text, handler.text.replace(won[0], deferred)), later)


def add_role(text: str, _: Election, rng: Random) -> str:
    """Let a follower enter a maintenance role, which it leaves by itself or like any other follower."""
    match = re.search(r"^    (\w+): (follower \| .*) = follower$", text, re.MULTILINE)
    if match is None:
        return text
    role = match[1]
    text = text.replace(match[2], f"{match[2]} | draining")
    actions = f"action drain if {role} == follower:\n    {role} := draining\n"
    if rng.random() < 0.5:
        actions += f"\naction resume if {role} == draining:\n    {role} := follower\n"
    return _declare(text, actions)


REWRITES: tuple[Rewrite, ...] = (
    toggle_own_vote,
    store_vote_with_term,
    add_phase,
    add_role,
    merge_messages,
    add_refusal,
    add_number_field,
    add_flag_field,
    broadcast_votes,
    use_pair_token,
    merge_handlers,
    split_handler,
    move_guard_into_if,
)
"""The rewrites, in the order in which they are applied. Those that need a spec's original shape come first."""
