"""Run the encoding check of a setting once."""

from dataclasses import fields

from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import parse_order
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip, compare_once
from oneleader.spec.traversal import renumber_locals

THOROUGH, BRIEF = 3, 1
"""The number of states for each outcome of a condition. A proof's settings have similar formulas, so only one of them
is compared thoroughly."""


def check_encoding(setting: Setting, repeats: int = BRIEF) -> set[Skip]:
    """Compare the formulas of a setting with the reference semantics, unless this build has done that before.

    For any number of processes, the encoding of quorums is exact only if the obligations about them are true. Call this
    once they are proved. It returns the subjects for which it has skipped states.

    Raises:
        SourceMismatchError: A formula means something else.
        UnprovableError: The encoder does not support the spec.
    """

    def compare() -> set[Skip]:
        from oneleader.modelcheck.proof.trusted.encoding_check.compare import compare_with_reference

        return compare_with_reference(setting, repeats)

    return compare_once(f"encoding {identify_setting(setting)} {repeats}", compare)


def check_sorted_steps(setting: Setting, entry: str) -> set[Skip]:
    """Do the same for the steps of the runs that an entry of an invariant sorts. Raises like `check_encoding`."""

    def compare() -> set[Skip]:
        from oneleader.modelcheck.proof.trusted.encoding_check.compare import compare_sorted_steps

        return compare_sorted_steps(setting, parse_order(entry))

    return compare_once(f"encoding {identify_setting(setting)} {entry}", compare)


def identify_setting(setting: Setting) -> str:
    """Return a hash of everything on which the formulas of a setting depend."""
    others = tuple(getattr(setting, item.name) for item in fields(setting) if item.name not in ("protocol", "goals"))
    return digest((renumber_locals(setting.protocol), others), ignores_layout=True)
