"""Answer the `questions` of a check.

The `plan` orders the `stages`, the `runner` tries them, and the `record` keeps their `evidence`, from which
`conclusions` derives the verdicts. The other modules are the engines and analyses that the stages use.
"""
