"""What is known about a spec: the facts that the engines return, the ledger that keeps them, and its table."""
