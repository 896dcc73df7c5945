"""Verify the reports of earlier releases with today's methods.

`scope` reads from a report what it covers, and `conversion` turns the report that is computed for that scope into the
stored one's format. No other package knows an earlier format.
"""
