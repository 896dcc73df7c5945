"""The state of a long proof is shown again only if the user would see a difference."""

from types import SimpleNamespace

from oneleader.cli.output import proof_progress


def test_interim_result_is_repeated_only_with_other_text_or_clauses(monkeypatch):
    monkeypatch.setattr(proof_progress, "describe_interim", lambda proof, _failure: [proof])
    states = [("open", None, ""), ("open", "step", ""), ("open", "step", "clause"), ("partly proved", "step", "clause")]
    results = [SimpleNamespace(proof=proof, failure=failure, invariant=clauses) for proof, failure, clauses in states]
    shown = []
    show = proof_progress.skip_repeats(shown.append)
    for result in results:
        show(result)
    assert shown == [results[0], *results[2:]]
