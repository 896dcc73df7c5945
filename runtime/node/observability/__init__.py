"""What a node reports about itself and the leader: its status, its readiness and its warnings.

`Node.status` fills in a `Status`. `runtime.hosting.http` and `runtime.hosting.metrics` serve these reports.
"""
