"""Sample states for the source and encoding checks only in the tests that are about those checks or about verdicts.

Elsewhere, the source check compares only the declarations. These checks can only withhold a verdict, so no wrong
verdict passes because they are brief. `--exhaustive` and new interpreters always run them in full.
"""

import pytest

from oneleader.modelcheck.proof.trusted.encoding_check import compare as encoding
from oneleader.modelcheck.source_check import background
from oneleader.modelcheck.source_check.compare import compare_with_text

CHECKED_IN_FULL = (
    "tests/bench/",
    "tests/modelcheck/compilation_check/",
    "tests/modelcheck/proof/negative_controls/",
    "tests/modelcheck/proof/trusted/encoding_check/",
    "tests/modelcheck/proof/trusted/rewrites/",
    "tests/modelcheck/proof/trusted/test_accounting.py",
    "tests/modelcheck/source_check/",
    "tests/properties/",
    "tests/released/test_errata.py",
    "tests/spec/",
    "tests/test_four_jobs.py",
)

# A brief check must not count as passed in a module that needs the full one.
_brief_results = {}


def shorten_self_checks(patch: pytest.MonkeyPatch) -> None:
    name_entry = background._name_entry
    patch.setattr(background, "_import_comparison", lambda: _compare_declarations)
    patch.setattr(background, "_passed", _brief_results)
    patch.setattr(background, "_name_entry", lambda key: f"brief {name_entry(key)}")
    patch.setattr(encoding, "compare_with_reference", lambda *_: set())


def _compare_declarations(protocol, form_name, _lines):
    return compare_with_text(protocol, form_name, frozenset())
