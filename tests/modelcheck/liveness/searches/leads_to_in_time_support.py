"""Specs and helpers that `test_leads_to_in_time.py` shares with other test modules."""

BEATS = """\
protocol beats
process node:
    leads: bool = false
    noted: bool = false
    timer lost: 2 s .. 4 s
    timer beat: 1 s
message heartbeat()
timed: tick 1 s, delay 1 s
network: loss
on start: reset lost
on timeout lost:
    leads := true
    broadcast heartbeat()
    reset beat
on timeout beat if leads:
    broadcast heartbeat()
    reset beat
on heartbeat() from other:
    leads := false
    stop beat
    reset lost
action note: noted := not noted
leads_to one: true ~> exists n in node: n.leads and (forall m in node: m == n or not m.leads)
leads_to turns: leads ~> not leads
"""
