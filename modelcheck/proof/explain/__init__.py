"""Tell the user what was proved, or why it was not.

A failed proof gets a counterexample, advice or suggested clauses. Every result gets its text and its JSON, and a
successful one can be written as a certificate. The modules that format the result of `recheck` import no search.
"""
