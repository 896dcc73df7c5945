"""Play a run that the user has written down as steps and conditions."""
