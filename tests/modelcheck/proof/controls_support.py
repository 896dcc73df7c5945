"""Assertions for negative controls. A timeout also leaves a claim unproved, so each of them requires a reason."""

from contextlib import contextmanager
from functools import cache
from itertools import chain
from unittest.mock import patch

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof import induction, prove_counters
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.search.searches import plan_searches
from oneleader.modelcheck.proof.trusted import solvers
from oneleader.modelcheck.proof.trusted.clauses import append_clauses
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.solving.size_problem import render_obligation_files
from tests.modelcheck.proof.questions import instance_of

SECONDS = 120.0
"""The limit of a query that has an answer. Only a broken test reaches it."""
BUDGETS_SECONDS = (0.3, 1.0, 5.0, 20.0)


def list_refuted_goals(result):
    """Return the goals of a `Proof` or a `SizeProof` that have the answer `sat`."""
    return {
        goal
        for size in _list_sizes(result)
        for obligation in size.answers
        for goal, answer in zip(obligation.file.goals, obligation.answers, strict=True)
        if answer == "sat"
    }


def _list_sizes(result):
    return [size for part in result.parts for size in part.sizes] if isinstance(result, Proof) else [result]


def assert_refuted(result, goal=None, *, refusal=None):
    """Assert that a `Proof` or a `SizeProof` has a `sat` answer, for `goal` if that is given.

    With `refusal`, every size must instead have been refused with those words.
    """
    assert not result.proved, "a false claim was proved"
    refuted, refusals = list_refuted_goals(result), [size.refused for size in _list_sizes(result)]
    if refusal is None:
        assert refuted and goal in (None, *refuted), f"not refuted: {refuted or refusals}"
    else:
        assert refusals and all(refusal in text for text in refusals), f"not refuted: {refusals}"


def prove_as_written(protocol, size, seconds=SECONDS):
    """Prove one size from the spec's own clauses."""
    return prove(protocol, ProofOptions((size,), search=False, seconds=seconds))


def prove_with_first_search(protocol, size, is_wanted=lambda _: True):
    """Let the first wanted search for an invariant run to its end, and skip those that only a time limit would stop.

    This is a control only if the same search proves the correct spec.
    """
    with patch.object(induction, "plan_searches", lambda *given: [*filter(is_wanted, plan_searches(*given))][:1]):
        proof = prove(protocol, ProofOptions((size,), search_seconds=3600.0, learns_clauses=False))
    assert not proof.was_out_of_time
    return proof


def assert_rewriting_refuted(broken, size):
    """Assert that each rewriting of the vote counters that the prover accepts is refuted at `size`.

    The spec as it is written gets no search, which would take long and fail even for a correct spec.
    """
    proofs = []

    def refute(rewritten, *_):
        proofs.append(prove_with_first_search(rewritten, size))
        assert_refuted(proofs[-1])
        return proofs[-1]

    options = ProofOptions((None,), search_seconds=3600.0).start_clock()
    with patch.object(prove_counters, "_is_violated", lambda *_: False):  # A counterexample would hide a false lemma.
        assert prove_counters.prove_with_counters(broken, options, RunContext(), refute, lambda _: None) is None
    assert proofs, "not refuted"


def find_budget(is_proved):
    """Return the first limit in seconds for which `is_proved(seconds)` is true, so that a slow machine gets more."""
    seconds = next(filter(is_proved, BUDGETS_SECONDS), None)
    assert seconds is not None, "the true twin was not proved"
    return seconds


@cache
def _find_proof_budget(twin):
    return find_budget(lambda seconds: prove_as_written(twin, None, seconds).proved)


def assert_refuted_for_any_size(broken, twin, goal=None, *, size=2):
    """Assert that a spec is refuted at `size`, and not proved for any number with a budget that proves its true twin.

    For any number of nodes, Z3 rarely answers `sat`. That size gets its own attempt, because the prover would skip a
    goal that another size has refuted.
    """
    assert_refuted(prove_as_written(broken, size), goal)
    proof = prove_as_written(broken, None, _find_proof_budget(twin))
    assert not proof.sizes[0].refused, proof.sizes[0].refused
    assert not proof.proved and goal in (None, *proof.unproved), "a false claim was proved"


def has_refuted_instance(proof, size, budgets=BUDGETS_SECONDS[:3]):
    """Return whether a query for any number of nodes is `sat`, at least with concrete sorts for `size` nodes."""
    instances = (
        instance_of(solvers.extract_query(obligation.file.text, index), size)
        for result in _list_sizes(proof)
        for obligation in result.answers
        for index, answer in enumerate(obligation.answers)
        if answer != solvers.UNSAT and solvers.BEGIN in obligation.file.text
    )
    return bool(list_refuted_goals(proof)) or is_any_refuted(list(instances), budgets)


def is_any_refuted(scripts, budgets=BUDGETS_SECONDS[1:]):
    """Return whether a script has a `sat` answer. The limit rises in rounds, so that a hard script delays no other."""
    responses = (solvers.z3_answers(script, seconds) for seconds in budgets for script in scripts)
    return any(answer == "sat" for answer, _ in chain.from_iterable(responses))


def assert_invariant_refuted(broken, proof):
    """Assert that a correct spec's `proof` gets a `sat` answer when its first size is repeated for the broken spec.

    Each goal keeps the hypotheses that it had, because Z3 can take minutes to find a model of a whole invariant.
    """
    assert proof.proved, "the true twin was not proved"
    extended = append_clauses(broken, tuple(clause for part in proof.parts for clause in part.inferred))
    scripts = []
    for part in proof.parts:
        size = part.sizes[0]
        proved = {obligation.file.text for obligation in size.answers}
        files = render_obligation_files(make_setting(extended, size.size, part.assumptions), part.clauses, size.uses)
        scripts += [file.text for file in files if file.text not in proved]
    assert is_any_refuted(scripts) or is_any_refuted(list(chain(*map(_split_queries, scripts)))), "not refuted"


def _split_queries(script):
    """Return each query of a script on its own and without E-matching, because Z3 then finds more models."""
    queries = (solvers.extract_query(script, index) for index in range(script.count(solvers.BEGIN)))
    return [query.replace("(check-sat)", "(check-sat-using (using-params smt :ematching false))") for query in queries]


@contextmanager
def expect_refutation():
    """Assert that every query in the block is decided, and one is refuted. Use this if the result hides the answers.

    A query that Z3 leaves open in its script must have a model on its own.
    """
    solve, answers, undecided = solvers._solve, set(), []

    def record(text, seconds, *others):
        output = solve(text, max(seconds, SECONDS), *others)
        for index, answer in enumerate(line for line in output.splitlines() if line in solvers.ANSWERS):
            if answer == "unknown" and solvers.BEGIN in text:
                undecided.append(_split_queries(text)[index])
            else:
                answers.add(answer)
        return output

    with patch.object(solvers, "_solve", record):
        yield
    answers.update(solvers.z3_answer(query, SECONDS) for query in undecided)
    assert answers - {solvers.UNSAT} == {"sat"}, f"not refuted: {answers}"
