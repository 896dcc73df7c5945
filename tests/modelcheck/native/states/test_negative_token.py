"""A definition can make a token negative, which the packed history of leaders cannot hold."""

from oneleader import api

TEXT = """protocol negative_token
process node:
    term: nat = 0
    leads: bool = false
define same(n: nat): n
action stand: leads := true
leader if leads with token same(term - 1)
check small: 2 nodes
"""


def test_two_leaders_with_one_negative_token_are_a_violation():
    assert api.check(api.parse(TEXT)).answer == "violated"
