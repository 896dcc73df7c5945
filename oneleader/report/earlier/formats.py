"""The formats that changed the content of a report."""

FIRST_FORMAT_WITH_WORDING = 3
"""Earlier formats hold finished sentences, and their pages do not embed a wording."""
FIRST_FORMAT_WITH_DESIGN = 4
"""Earlier formats lack the sections that describe the design."""
FIRST_FORMAT_WITH_SUBJECT = 5
"""In earlier formats, each section chose its own cluster, and a claim did not quote the spec's assumptions."""
FIRST_FORMAT_WITH_LOSSES = 6
"""Earlier formats lack the prover's counterexample and the lost guarantees."""
FIRST_FORMAT_WITH_EDIT = 7
"""Earlier formats lack the author's own claims and comments, and their chart shows only the election."""
FIRST_FORMAT_WITH_TABLE = 8
"""In earlier formats, a property has its best result for any size, and only the searches that were run decide."""
FIRST_FORMAT_WITH_ENVIRONMENT = 9
"""In earlier formats, the outages have the spec's timers and quick messages, and the failover is only calculated."""
FIRST_FORMAT_WITH_FINDINGS = 10
"""In earlier formats, the first check is searched although it is proved, and every size counts for every property."""
