"""The sections in which `--help` lists the options of a command."""

COMMON, OTHER = "Common options", "Other options"
COMMON_FLAGS = {
    "check": "--check --nodes --within --property --find --verbose",
    "prove": "--nodes --out --invariant --verbose",
    "generate": "--out --with-deployment --with-tests",
    "bundle": "--out --version --with-deployment",
    "compare": "--nodes --zones --given --verbose",
    "report": "--out --config --baseline --check",
    "simulate": "--nodes --runs --seconds --seed",
    "tune": "--nodes --delay --round-trips --store",
    "upgrade": "--nodes --prove --stop --begin",
}
"""The flags that most users of a command need. The help of any other command is short enough for one list."""
SECTIONS = {
    "What is covered": "--check --property --nodes --within --bounds --network --faults --fairness --timed --given",
    "The simulated environment": (
        "--zones --delay --round-trips --store --loss --duplication --late --drift --pauses --timer --availability "
        "--zone-availability --zone-round-trips"
    ),
    "Search": (
        "--engine --without --reduce-after --hash-compaction --depth --for --sample --walks --seed --search --fresh "
        "--strict --prove --trials --samples"
    ),
    "Upgrades": "--upgrades --begin --back",
    "Time, memory and cores": (
        "--time --total-time --search-time --recovery-time --memory --disk --jobs --on --workers --resume"
    ),
    "Output": "--json --csv --plot --format --trace --save --clauses --keep-cnf --verbose --quiet --progress",
}
TITLES = (COMMON, *SECTIONS, OTHER)


def choose_section(command: str, flag: str) -> str:
    """Return the title of the section that lists an option."""
    if command not in COMMON_FLAGS or flag in COMMON_FLAGS[command].split():
        return COMMON
    return next((title for title, flags in SECTIONS.items() if flag in flags.split()), OTHER)
