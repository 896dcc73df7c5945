"""Determine which crashes and partitions a cluster of a given size tolerates.

Before the failure, the application may have called any input. A search has bounds on the arguments, which its verdict
names. If the election after the failure needs an input, the verdict names that too.
"""
