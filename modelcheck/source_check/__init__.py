"""Check that the typed form of a spec means what its text says.

Every engine starts from the typed form, so comparing engines cannot reveal a fault in the type checker. This package
runs before each verdict, on the user's own spec. `text` interprets the syntax tree directly, and the reference
semantics evaluates the typed form. If they differ in any state, there is no verdict.

- `declarations` compares everything that is not code: variables, messages, process types, assumptions and bounds.
- `type_claims` checks that each typed expression stays within its type, on which the back ends rely.
- `derived` checks what the front end concludes from the code, such as which definitions are local.
- `lowerings` checks the variables of clocks, the initial founders and the expansion of `beside`.
- `subjects` evaluates an event, a property or the leader's clauses in both ways.
- `sampling` draws states, and `search` changes them until each condition has been both true and false.
- `compare` puts these together, and `background` runs and caches them.

This is a test and not a proof. It can miss a fault that shows only in a rare state, and it trusts the parser.
"""
