"""That each step of a full spec is a step of a small core, or none: so what is proved of the core holds of both.

A process is looked at by itself, in any state and with any message. As the core sees it (`pair`), it has to do what a
process of the core can do in one step, and send nothing that the core knows and that one does not send. As the core's
network keeps whatever was sent, a run of the full spec is then a run of the core, by induction.

`moves` says steps in formulas and `solved` asks a solver; `by_reference` says the same of single states, with the
reference semantics, which takes each step again before it is shown."""
