"""Find the schedules and the lemmas of a recovery proof. `trusted.recovery` explains the method.

Unlike the other searches, this one reads the solver's answers itself. `recheck` confirms the recovery claims of a
certificate, but `check`, `upgrade` and `refines` rely on `goals`, `lemmas`, `synthesis` and `bounded` being correct.
"""
