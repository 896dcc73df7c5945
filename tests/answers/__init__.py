"""Keep the answers of Z3 and cvc5 between test runs. Everything else in a proof is computed every time."""
