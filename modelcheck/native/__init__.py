"""The native engine, which translates a model to C, compiles it, and searches it in-process.

`states` defines the packed form of a state. `generation` writes the C code of one model, and the folder `c` holds the
hand-written C code that all models share, such as the search. `compilation` builds both, and `bindings` calls the
result from Python. `partial_order` explains that reduction, and turns its results back into single steps and states.
"""
