"""A lease in a database row, whose owner works for 10 s and whose standby takes over after 15 s."""

TAKEOVER = """protocol takeover

process db:
    durable owner: worker? = none
    durable epoch: nat = 0
    durable free: bool = true
    timer age: 15 s

process worker:
    active: bool = false
    epoch: nat = 0
    timer poll: 5 s
    timer giveup: 10 s

message claim()
message granted(epoch: nat)

on start: reset poll

on timeout poll:
    if not active:
        broadcast claim()
    reset poll

on claim() from w if free:
    owner := w
    epoch := epoch + 1
    free := false
    reset age
    send granted(epoch) to w

on timeout age: free := true

on granted(e) from d:
    active := true
    epoch := e
    reset giveup

on timeout giveup: active := false

leader if active with token epoch

network: loss

check small: 2 workers, 1 db, db.epoch <= 2
"""
EXCLUSION = "safety one_at_a_time: forall a, b in worker: a.active and b.active implies a == b"
