"""Solve a growing quantifier-free query with Z3. Numbers are integers here, even for any number of processes."""

import re

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.instances import list_values
from oneleader.modelcheck.proof.trusted.encode.logic import Term
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solver_packages import import_solver
from oneleader.modelcheck.proof.trusted.solvers import Z3_NO_TIMEOUT
from oneleader.modelcheck.proof.trusted.z3_parameters import borrow_z3_parameters

RESOURCE_LIMIT = 3_000_000
"""Z3's steps for one answer, which take about a second. Ctrl-C has to wait for them."""
VALUE = re.compile(r"\(t\d+\s+(?:U!val!)?(\(- \d+|\w+)")


class UndecidedError(Exception):
    """Z3 has not decided a quantifier-free query."""


class GroundSolver:
    """Numbered assertions, of which any subset can be solved. `constants` numbers the values of the finite sorts."""

    def __init__(self, setting: Setting) -> None:
        self._z3 = import_solver("z3-solver")
        with borrow_z3_parameters(ctrl_c=False, timeout=Z3_NO_TIMEOUT):
            self._context = self._z3.Context()
        self._setting = setting
        self._commands = ["(set-option :produce-unsat-cores true)(declare-sort U 0)"]
        self._names: dict[Term, str] = {}
        self._symbols: set[str] = set()
        self._applications: list[Term] = []
        self.count = 0
        sorts = (*setting.enumerations.values(), *setting.processes.values())
        self.constants = {value: number for values in sorts for number, value in enumerate(values)}

    def add(self, formula: Term) -> None:
        name = self.name_term(formula)
        self._commands.append(f"(declare-const a{self.count} Bool)(assert (=> a{self.count} {name}))")
        self.count += 1

    def find_core(self, numbers: list[int]) -> list[int] | None:
        """Return some of these assertions that contradict each other, or None if they have a model."""
        answer = self._run(f"(check-sat-assuming ({' '.join(f'a{number}' for number in numbers)}))").strip()
        if answer not in ("sat", "unsat"):
            raise UndecidedError(answer)
        return None if answer == "sat" else sorted(map(int, re.findall(r"\d+", self._run("(get-unsat-core)"))))

    def read_model(self) -> dict[Term, int]:
        """Return the value of each application, with the arguments before it."""
        texts = VALUE.findall(self._run(f"(get-value ({' '.join(map(self.name_term, self._applications))}))"))
        values = (text == "true" if text.isalpha() else int(text.replace("(- ", "-")) for text in texts)
        return dict(zip(self._applications, values, strict=True))

    def name_term(self, term: Term) -> str:
        """Return the name of a term, whose applications are part of every later model."""
        if term not in self._names:
            text, name = self._format_term(term), f"t{len(self._names)}"
            self._names[term] = name
            self._commands.append(f"(define-fun {name} () {self._format_sort(term.sort)} {text})")
            if term.operator == "apply" and term.sort != logic.BOOL:
                if values := list_values(self._setting, term.sort):
                    self._commands.append(f"(assert (<= 0 {name} {len(values) - 1}))")
                elif term.sort in (logic.NUMBER, logic.POSITION):
                    self._commands.append(f"(assert (<= 0 {name}))")
        return self._names[term]

    def _format_term(self, term: Term) -> str:
        head, arguments = term.operator, " ".join(map(self.name_term, term.arguments))
        if head in ("number", "constant"):
            return str(self.constants.get(term, term.value))
        if head == "apply":
            head = f"|s/{term.name}|"
            self._applications.append(term)
            if head not in self._symbols:
                self._symbols.add(head)
                sorts = " ".join(self._format_sort(part.sort) for part in term.arguments)
                self._commands.append(f"(declare-fun {head} ({sorts}) {self._format_sort(term.sort)})")
        return f"({head} {arguments})" if arguments else head

    def _format_sort(self, sort: str) -> str:
        if sort == logic.BOOL:
            return sort
        return "Int" if sort in logic.NUMERIC or list_values(self._setting, sort) else "U"

    def _run(self, command: str) -> str:
        limit = "(set-option :reproducible-resource-limit {})".format
        script, self._commands = "\n".join((*self._commands, limit(RESOURCE_LIMIT), command, limit(0))), []
        try:
            with borrow_z3_parameters(ctrl_c=False, timeout=Z3_NO_TIMEOUT):
                return str(self._z3.Z3_eval_smtlib2_string(self._context.ref(), script))
        except self._z3.Z3Exception as error:
            raise UndecidedError(str(error)) from error
