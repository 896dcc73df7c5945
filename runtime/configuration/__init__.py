"""The keys of a node's configuration, their sources, and their validation for a protocol.

Add a key to `schema`, check it in `validation`, and put any value that is derived from it into `settings`.
`reading` combines these steps.
"""
