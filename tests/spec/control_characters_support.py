"""Specs and helpers that `test_control_characters.py` shares with other test modules."""

CONTROLS = "\x1b\x07\x08\x0b\x0c\x7f\x85\x9b\u2028\u202e\u2066\uffff"
ORDINARY = "déjà 第 می\u200cخواهم 👩\u200d💻"  # noqa: RUF001
HOSTILE = f"before\x1b[2J{CONTROLS} <b>&amp; %%{{init}}%% $$x$$ (* -/ [a](b) {ORDINARY} after"
TEMPLATE = """# TEXT
protocol odd
"TEXT"
process node:  # TEXT
    term: nat = 0  # TEXT
network: reliable
action begin if term == 0:  # TEXT
    term := 1
    assert term == ASSERTED  # TEXT
safety small "TEXT": term <= ALLOWED
recovers begins "TEXT": exists n in node: n.term == 1
check quick: 1 node, term <= 2, channel <= 1
"""
OUTCOMES = {"holds": ("1", "1"), "violated": ("1", "0"), "fails": ("2", "1")}


def write_spec(outcome: str = "holds", text: str = HOSTILE) -> str:
    asserted, allowed = OUTCOMES[outcome]
    return TEMPLATE.replace("ASSERTED", asserted).replace("ALLOWED", allowed).replace("TEXT", text)
