"""The one way to ask for a verdict: a request, a plan of methods, and a ledger that later commands share."""
