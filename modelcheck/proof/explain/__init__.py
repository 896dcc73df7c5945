"""Find out what was proved, or why it was not.

A failed proof gets a counterexample, advice or suggested clauses. A successful one can be written as a certificate.
"""
