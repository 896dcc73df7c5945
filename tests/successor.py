"""A spec that takes the place of `production_members`, with a message and a durable variable of its own."""

from pathlib import Path

from oneleader.spec.builtin import list_builtin_specs

SPEC = list_builtin_specs()["production_members"]
CHANGES = {
    "protocol production_members": "protocol successor",
    "    timer election:": "    durable has_led: bool = false\n    timer election:",
    "        role := leader\n": "        role := leader\n        has_led := true\n",
    "message take_over(": "message behind(term: nat)\nmessage take_over(",
    "\non yes(": ("\non behind(t) from peer if t > term:\n    become_follower(t)\n\non yes("),
    "\non ask(t, c, v) from pre_candidate if t <= term:": (
        "\non ask(t, c, v) from pre_candidate if t <= term and has_led:\n    send behind(term) to pre_candidate\n"
        "\non ask(t, c, v) from pre_candidate if t <= term:"
    ),
}
"""Who has led tells a node that asks for a term that is over."""


def successor(folder: Path) -> Path:
    """Writes it into a folder."""
    text = SPEC.read_text(encoding="utf-8")
    for before, after in CHANGES.items():
        assert text.count(before) == 1, before
        text = text.replace(before, after)
    path = folder / "successor.elect"
    path.write_text(text, encoding="utf-8")
    return path
