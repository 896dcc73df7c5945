"""Trace validation: check that the steps recorded by running nodes are a behaviour of their spec.

A recorded call of an input may have any argument. The result says nothing about calls that the nodes did not make.
"""
