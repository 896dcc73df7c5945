"""Check the `network`, `faults`, `fairness` and `check` declarations.

They define the assumptions and bounds under which a protocol is explored. `spec.typechecking.overrides` reuses these
functions for command-line options.
"""

from itertools import product

from oneleader.spec import syntax, types
from oneleader.spec.analysis.founders import FOUNDERS
from oneleader.spec.compound import part_name
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.environment import (
    KNOWN_FAULTS,
    ProcessStep,
    StateLoss,
    list_faults_losing,
    step_of,
)
from oneleader.spec.fairness import ActionClass, Fairness, FairnessAssumption, Strength
from oneleader.spec.protocol import Bound, Check, Fault, FaultKind, Handler, Network, OnAction, OnInput, Row
from oneleader.spec.typechecking.names import AlreadyReportedError, Names
from oneleader.spec.types import kind_of

WORST_NETWORK = Network(loss=True, duplication=True, reordering=True)
"""The default network, for a spec that declares none."""
NETWORK_WORDS = ("loss", "duplication", "reordering", "reliable")
MAX_CHANNEL = 16
MAX_SIZE = 15


def check_network(file: syntax.File, names: Names) -> Network:
    items = [item for item in file.items if isinstance(item, syntax.NetworkItem)]
    for duplicate in items[1:]:
        names.report("E0209", "`network` is declared twice", duplicate.span, "remove this duplicate")
    if not items:
        return WORST_NETWORK
    try:
        return read_network(items[0].words, names)
    except AlreadyReportedError:
        return WORST_NETWORK


def read_network(words: tuple[syntax.Word, ...], names: Names) -> Network:
    """Convert the words of a `network` declaration into a `Network`.

    Raise `AlreadyReportedError` if they are invalid.
    """
    for word in words:
        if word.text not in NETWORK_WORDS:
            raise names.report_undeclared("E0503", "network behavior", word, NETWORK_WORDS)
    behaviours = {word.text for word in words}
    if "reliable" in behaviours and len(behaviours) > 1:
        raise names.report(
            "E0503",
            "`reliable` cannot be combined with other network behaviors",
            words[0].span,
            "use `reliable` alone, or remove it",
        )
    return Network("loss" in behaviours, "duplication" in behaviours, "reordering" in behaviours)


def check_faults(file: syntax.File, names: Names) -> tuple[Fault, ...]:
    items = [item for item in file.items if isinstance(item, syntax.FaultsItem)]
    for duplicate in items[1:]:
        names.report("E0209", "`faults` is declared twice", duplicate.span, "remove this duplicate")
    try:
        return read_faults(items[0].faults, names) if items else ()
    except AlreadyReportedError:
        return ()


def read_faults(trees: tuple[syntax.FaultPart, ...], names: Names) -> tuple[Fault, ...]:
    """Convert the entries of a `faults` declaration into faults. Raise `AlreadyReportedError` if one is invalid."""
    faults: list[Fault] = []
    known = {kind.value: kind for kind in FaultKind if kind in KNOWN_FAULTS}
    for part in trees:
        text = " ".join(word.text for word in part.words)
        if text == "reliable":
            advice = "did you mean `none`? `reliable` describes a network"
            raise names.report("E0504", "there is no fault `reliable`", part.span, "not declared", advice)
        if text not in known:
            raise names.report_undeclared("E0504", "fault", syntax.Word(text, part.span), known)
        if any(fault.kind.value == text for fault in faults):
            raise names.report("E0209", f"`{text}` is listed twice", part.span, "remove this duplicate")
        process_type = names.resolve_kind(part.kind) if part.kind is not None else None
        if process_type is not None and not isinstance(step_of(known[text], timed=True), ProcessStep):
            raise names.report(
                "E0504", f"`{text}` cannot be limited to one process type", part.span, "it applies to all processes"
            )
        founders_variable = next(
            (variable for kind in names.kinds.values() for variable in kind.variables if variable.founders), None
        )
        if known[text] in list_faults_losing(StateLoss.DISK) and founders_variable is not None:
            problem, hint = (
                f"`{text}` would reset `{founders_variable.name}` to the founders and start a second cluster",
                "a node that loses its disk must rejoin as a new process",
            )
            raise names.report("E0320", problem, part.span, "remove this fault", hint)
        if known[text] is FaultKind.DRIFT and part.up_to is not None:
            raise names.report("E0504", "`drift` is continuous and cannot be counted", part.span, "remove `up to`")
        if known[text] is FaultKind.CUT and part.up_to is not None:
            raise names.report(
                "E0504", "`cut` can happen at any time and cannot be counted", part.span, "remove `up to`"
            )
        faults.append(Fault(known[text], part.up_to, part.span, process_type))
    return tuple(faults)


def resolve_fault(word: syntax.Word, names: Names) -> FaultKind:
    """Return the fault kind that `word` names. Raise `AlreadyReportedError` if there is none."""
    known = {kind.value: kind for kind in FaultKind if kind in KNOWN_FAULTS}
    if word.text not in known:
        raise names.report_undeclared("E0504", "fault", word, known)
    return known[word.text]


def check_fairness(file: syntax.File, names: Names, handlers: tuple[Handler, ...]) -> Fairness | None:
    items = [item for item in file.items if isinstance(item, syntax.FairnessItem)]
    for duplicate in items[1:]:
        names.report("E0209", "`fairness` is declared twice", duplicate.span, "remove this duplicate")
    try:
        return read_fairness(items[0], names, handlers) if items else None
    except AlreadyReportedError:
        return None


CALM, APART = "eventually calm", "timers apart"


def read_fairness(item: syntax.FairnessItem, names: Names, handlers: tuple[Handler, ...]) -> Fairness:
    """Convert a `fairness` declaration into a `Fairness`. Raise `AlreadyReportedError` if it is invalid."""
    seen: set[str] = set()
    promises: list[FairnessAssumption] = []
    for part in item.assumptions:
        text = " ".join(word.text for word in part.words)
        if text in seen:
            raise names.report("E0209", f"`{text}` is listed twice", part.span, "remove this duplicate")
        seen.add(text)
        if text not in (CALM, APART):
            promises.append(_read_assumption(part, names, handlers))
    if APART in seen and CALM not in seen:
        raise names.report(
            "E0507",
            "`timers apart` requires `eventually calm`",
            next(part.span for part in item.assumptions if part.words[0].text == "timers"),
            f"expected `{CALM}` as well",
            "until faults stop, any message can be delayed beyond the next timeout",
        )
    return Fairness(CALM in seen, APART in seen, tuple(promises), item.span)


def _read_assumption(part: syntax.AssumptionPart, names: Names, handlers: tuple[Handler, ...]) -> FairnessAssumption:
    words = [word.text for word in part.words]
    strengths = {strength.value: strength for strength in Strength}
    kinds = {action_class.value: action_class for action_class in ActionClass}
    known = [CALM, APART, *(f"{strength} {target}" for strength in strengths for target in kinds)]
    if len(words) < 2 or words[0] not in strengths or words[1] not in kinds:
        raise names.report_undeclared("E0507", "fairness assumption", syntax.Word(" ".join(words), part.span), known)
    strength, target = strengths[words[0]], kinds[words[1]]
    rest = part.words[2:]
    if target is ActionClass.DELIVERY and rest:
        if rest[0].text != "of" or len(rest) == 1:
            raise names.report(
                "E0507", "invalid message filter after `delivery`", rest[0].span, "expected `of MESSAGE`"
            )
        rest = rest[1:]
    elif len(rest) > 1 and rest[0].text == "of":
        hint = f"use `{words[0]} {words[1]} {rest[1]}`"
        raise names.report("E0507", "`of` is only used after `delivery`", rest[0].span, "", hint)
    if len(rest) > 1 or (rest and target is ActionClass.RECOVERY):
        raise names.report("E0507", f"too many words in `{' '.join(words)}`", rest[-1].span, "expected a comma")
    if not rest:
        return FairnessAssumption(strength, target, "", part.span)
    valid_names = {
        ActionClass.DELIVERY: list(names.messages),
        ActionClass.TIMEOUT: [timer.name for kind in names.kinds.values() for timer in kind.timers],
        ActionClass.ACTION: [handler.event.name for handler in handlers if isinstance(handler.event, OnAction)],
        ActionClass.INPUT: [handler.event.name for handler in handlers if isinstance(handler.event, OnInput)],
    }[target]
    if rest[0].text not in valid_names:
        word = {ActionClass.DELIVERY: "message", ActionClass.TIMEOUT: "timer"}.get(target, target.value)
        raise names.report_undeclared("E0507", word, rest[0], valid_names)
    return FairnessAssumption(strength, target, rest[0].text, part.span)


def collect_checks(file: syntax.File, names: Names) -> tuple[Check, ...]:
    checks: dict[str, Check] = {}
    for item in file.items:
        if not isinstance(item, syntax.CheckItem):
            continue
        if item.name.text in checks:
            names.report("E0209", f"the check `{item.name}` is declared twice", item.name.span, "duplicate declaration")
        rows = []
        for row in item.rows:
            try:
                rows.append(read_row(row, names))
            except AlreadyReportedError:
                continue
        checks.setdefault(item.name.text, Check(item.name.text, tuple(rows), item.name.span))
    return tuple(checks.values())


def read_row(row: syntax.CheckRow, names: Names) -> Row:
    """Convert one line of a `check` into a `Row`. Raise `AlreadyReportedError` if it is invalid."""
    counts: dict[str, tuple[int, ...]] = {}
    bounds: list[Bound] = []
    channel: int | None = None
    without: set[FaultKind] = set()
    disabled_network_faults: set[str] = set()
    founders: syntax.SizePart | None = None
    for part in row.parts:
        if isinstance(part, syntax.SizePart) and _is_founder_count(part, names):
            if founders is not None:
                raise names.report("E0209", "`founders` is set twice", part.span, "use one line for each number")
            founders = part
        elif isinstance(part, syntax.SizePart):
            kind = _resolve_counted_kind(part, names)
            for count in part.counts:
                if not 1 <= count <= MAX_SIZE:
                    raise names.report(
                        "E0505", f"invalid number of processes: {count}", part.span, f"expected 1 to {MAX_SIZE}"
                    )
            counts[kind] = tuple(dict.fromkeys((*counts.get(kind, ()), *part.counts)))
        elif isinstance(part, syntax.ExcludedFaultPart) and part.fault.text in NETWORK_WORDS[:3]:
            disabled_network_faults.add(part.fault.text)
        elif isinstance(part, syntax.ExcludedFaultPart):
            without.add(resolve_fault(part.fault, names))
        elif part.variable.text == "channel" and part.kind is None:
            if channel is not None:
                raise names.report("E0209", "`channel` is bounded twice", part.span, "remove this duplicate")
            if not 1 <= part.limit <= MAX_CHANNEL:
                raise names.report(
                    "E0505", f"invalid channel capacity: {part.limit}", part.span, f"expected 1 to {MAX_CHANNEL}"
                )
            channel = part.limit
        else:
            for bound in _read_bounds(part, names):
                if any((bound.kind, bound.variable) == (other.kind, other.variable) for other in bounds):
                    raise names.report(
                        "E0209", f"`{part.variable}` is bounded twice", part.span, "remove this duplicate"
                    )
                bounds.append(bound)
    missing = [kind for kind in names.ordered if kind not in counts]
    if missing:
        what, label = f"the number of `{missing[0]}` processes", f"expected a number, as in `3 {missing[0]}s`"
        raise names.report_omission(what, Diagnostic("E0502", f"{what} is missing", row.span, label))
    sizes = tuple(product(*(counts[kind] for kind in names.ordered)))
    founder_count = None if founders is None else _read_founder_count(founders, counts, names)
    return Row(
        sizes, tuple(bounds), channel, row.span, frozenset(without), frozenset(disabled_network_faults), founder_count
    )


def _is_founder_count(part: syntax.SizePart, names: Names) -> bool:
    spellings = {FOUNDERS, FOUNDERS.removesuffix("s")}
    return part.kind is not None and part.kind.text in spellings and spellings.isdisjoint(names.ordered)


def _read_founder_count(part: syntax.SizePart, counts: dict[str, tuple[int, ...]], names: Names) -> int:
    """Return the number of initial cluster members.

    Raise `AlreadyReportedError` if it is invalid or no variable uses it.
    """
    founders_variables = [variable for kind in names.kinds.values() for variable in kind.variables if variable.founders]
    if not founders_variables:
        if names.broken:
            raise AlreadyReportedError
        example = f"durable members: set of {next(iter(names.ordered))} = {FOUNDERS}"
        raise names.report(
            "E0320",
            "the check sets `founders`, but no variable starts as `founders`",
            part.span,
            "not used by this spec",
            f"declare `{example}`",
        )
    maximum = min(min(counts[kind_of(variable.type)]) for variable in founders_variables)
    if len(part.counts) > 1 or not 1 <= part.counts[0] <= maximum:
        raise names.report(
            "E0505", f"invalid number of founders: {part.counts[-1]}", part.span, f"expected one number, 1 to {maximum}"
        )
    # The checker chooses one set of positions for all process types.
    sizes = {kind_of(variable.type): counts[kind_of(variable.type)] for variable in founders_variables}
    choosing = [kind for kind, size in sizes.items() if names.ordered[kind] and max(size) > part.counts[0]]
    others = [min(size) for kind, size in sizes.items() if kind not in choosing]
    if len(choosing) > 1 or any(size < max(sizes[kind]) for kind in choosing for size in others):
        raise names.report(
            "E0320",
            "the checker cannot try every choice of founders for several process types",
            part.span,
            f"`{choosing[0]}` is `ordered`",
            "let the variables of only one type start as `founders`, or remove this number",
        )
    return part.counts[0]


def _resolve_counted_kind(part: syntax.SizePart, names: Names) -> str:
    if part.kind is None:
        sole = names.sole_kind()
        label = f"expected `{part.counts[-1]} {sole or 'PROCESS_TYPE'}s`"
        raise names.report("E0502", "the process type is missing after this number", part.span, label)
    for kind in names.ordered:
        if part.kind.text in (kind, f"{kind}s", f"{kind}es"):
            return kind
    raise names.report_undeclared("E0202", "process type", part.kind, [f"{kind}s" for kind in names.ordered])


def _read_bounds(part: syntax.BoundPart, names: Names) -> list[Bound]:
    """Return the bound on a variable, or one bound for each `nat` part of a compound variable."""
    if bounds := _read_input_bounds(part, names):
        return bounds
    kinds = [part.kind.text] if part.kind is not None else list(names.kinds)
    parts = [
        Bound(kind, variable.name, part.limit)
        for kind in kinds
        if kind in names.kinds
        for variable in names.kinds[kind].variables
        if variable.whole == part.variable.text and types.is_nat(variable.type)
    ]
    others = (variable for kind in kinds if kind in names.kinds for variable in names.kinds[kind].variables)
    is_also_simple = any(variable.name == part.variable.text and types.is_nat(variable.type) for variable in others)
    return [*parts, _read_bound(part, names)] if is_also_simple or not parts else parts


def _read_input_bounds(part: syntax.BoundPart, names: Names) -> list[Bound]:
    """Return the bounds for `input.parameter`, or nothing if the text names a variable or no input."""
    owner, name = str(part.kind), part.variable.text
    inputs = [(kind, event) for kind, event in names.inputs if part.kind is not None and event.name == owner]
    variables = ((kind.name, variable) for kind in names.kinds.values() for variable in kind.variables)
    if not inputs or any(
        types.is_nat(item.type)
        and (item.name == part_name(owner, name) or (kind == owner and name in (item.name, item.whole)))
        for kind, item in variables
    ):
        return []
    known = [(kind, event, item) for kind, event in inputs for item in event.parameters if types.is_nat(item.type)]
    bounds = [
        Bound(kind, event.qualify(item), part.limit) for kind, event, item in known if name in (item.name, item.part_of)
    ]
    if not bounds:
        raise names.report_undeclared("E0201", "`nat` parameter", part.variable, [item.name for _, _, item in known])
    return bounds


def _read_bound(part: syntax.BoundPart, names: Names) -> Bound:
    if part.kind is not None and part.kind.text not in names.ordered:
        # The qualifier may name a record instead of a process type, as in `promised.round <= 2`.
        word = syntax.Word(part_name(part.kind.text, part.variable.text), part.variable.span)
        if any(variable.name == word.text for kind in names.kinds.values() for variable in kind.variables):
            return _read_bound(syntax.BoundPart(None, word, part.limit, part.span), names)
    kinds = [names.resolve_kind(part.kind)] if part.kind else list(names.kinds)
    owners = [k for k in kinds if any(v.name == part.variable.text for v in names.kinds[k].variables)]
    if not owners:
        for event, parameter in ((owner, item) for _, owner in names.inputs for item in owner.parameters):
            if parameter.name == part.variable.text and types.is_nat(parameter.type):
                hint = f"to bound the parameter of the input, write `{event.qualify(parameter)} <= {part.limit}`"
                raise names.report("E0201", f"there is no variable `{part.variable}`", part.span, "not declared", hint)
        known = [v.name for k in kinds for v in names.kinds[k].variables if types.is_nat(v.type)]
        raise names.report_undeclared("E0201", "variable", part.variable, [*known, "channel"])
    if len(owners) > 1:
        raise names.report(
            "E0203",
            "several process types have a variable with this name",
            part.variable.span,
            "",
            f"qualify it, as in `{owners[0]}.{part.variable}`",
        )
    type_ = names.kinds[owners[0]].variable(part.variable.text).type
    if not types.is_nat(type_):
        raise names.report(
            "E0506",
            f"`{part.variable}` has type `{type_}`, which needs no bound",
            part.span,
            "expected a variable of type `nat`",
        )
    return Bound(owners[0], part.variable.text, part.limit)
