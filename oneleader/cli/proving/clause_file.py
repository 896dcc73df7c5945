"""Save the clauses that `prove` has found, in a file that it reads back with `--clauses`."""

import hashlib
import shlex
import sys
from contextlib import suppress
from pathlib import Path

from oneleader.api.proving import ProofPlan, ProofResult
from oneleader.cli.options.proving import ProveOptions
from oneleader.cli.output.atomic_write import write_whole
from oneleader.cli.output.console import overwrite, print_prose, write
from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.proof.trusted.clauses import USER_CLAUSES_HEADING, format_clause_prefix
from oneleader.outputs import kinds
from oneleader.outputs.guard import is_replaceable, mark_as_own
from oneleader.outputs.seal import is_intact, remove_seal
from oneleader.spec.cache import cache_directory, list_oldest
from oneleader.spec.source import TextDecodeError, read_text

DIRECTORY = "clauses"
MAX_FILES = 200


class ClauseFile:
    """The destination of the clauses: the file that `--invariant` names, or else a new one in the cache directory."""

    def __init__(self, request: ProveOptions, plan: ProofPlan) -> None:
        self._request = request
        self._plan = plan
        prefix = format_clause_prefix(plan.protocol, USER_CLAUSES_HEADING)
        self._given = "" if request.clauses is None else plan.extended.source.text.removeprefix(prefix)

    def save(self, result: ProofResult) -> None:
        """Save the clauses of a final result, or say why `--invariant` gets none."""
        file = self._request.invariant
        if file is None:
            self.save_interim(result)
        elif result.proof.counters is not None:
            reason = "the invariant does not fit the spec, because the proof replaces its vote counters"
            print_prose(f"  {reason}, so {file} was not written; use --out", file=sys.stderr)
        elif not result.invariant:
            print_prose(f"  no invariant was found, so {file} was not written", file=sys.stderr)
        elif self._is_given_file(file) and self._was_edited(file):
            print_prose(f"  {file} has changed since the proof began, so it was not written", file=sys.stderr)
            self._save_in_cache(result)
        else:
            is_whole = self._is_given_file(file) or not result.proof.proved
            text = self._join(result) if is_whole else result.invariant
            if self._is_given_file(file) and not is_replaceable(file, kinds.CLAUSES):
                overwrite(file, text.encode())  # The user's text stays, and without a seal the file stays theirs.
            else:
                write(file, text, kinds.CLAUSES)
            if not result.proof.is_sufficient or self._list_network(result):
                self._print_command(result, file)

    def save_interim(self, result: ProofResult) -> None:
        """Save the clauses in the cache directory, if further clauses could complete the proof."""
        is_open = any(not (size.proved or size.is_unsupported) for part in result.proof.parts for size in part.sizes)
        if is_open and result.found_count and not result.proof.is_sufficient:
            self._save_in_cache(result)

    def _save_in_cache(self, result: ProofResult) -> None:
        """Name the file after its content, and never replace it, because the user may be editing it by now."""
        content = self._join(result).encode()
        digest = hashlib.sha256(self._plan.protocol.source.sha256.encode() + content).hexdigest()[:8]
        directory = cache_directory() / DIRECTORY
        file = directory / f"{self._plan.protocol.name}-{digest}.invariant"
        try:
            directory.mkdir(parents=True, exist_ok=True)
            if not file.exists():
                write_whole(file, mark_as_own(file, content, kinds.CLAUSES))
        except OSError as error:
            print_prose(
                f"  cannot save the clauses in {directory} ({error.strerror}); use --invariant", file=sys.stderr
            )
            return
        with suppress(OSError):
            file.touch()
            for old in list_oldest(directory.glob("*.invariant"), keep=MAX_FILES):
                if is_intact(old.read_bytes()):
                    old.unlink()
        self._print_command(result, file)

    def _join(self, result: ProofResult) -> str:
        given = remove_seal(self._given.encode()).decode().rstrip()
        return (f"{given}\n\n" if given else "") + result.invariant

    def _is_given_file(self, file: Path) -> bool:
        return self._request.clauses is not None and self._request.clauses.resolve() == file.resolve()

    def _was_edited(self, file: Path) -> bool:
        with suppress(OSError, TextDecodeError):
            return read_text(file).split() != self._given.split()
        return False

    def _list_network(self, result: ProofResult) -> list[str]:
        """Return the option for the network of the clauses. On the spec's own, a clause about messages may be false."""
        network = result.found.network
        if network == (self._plan.options.network or self._plan.protocol.network):
            return [] if self._request.network is None else ["--network", self._request.network]
        return ["--network", ", ".join(network.faults)]

    def _print_command(self, result: ProofResult, file: Path) -> None:
        request = self._request
        words = ["oneleader", "prove", str(request.spec), "--clauses", str(file)]
        words += ["--no-search"] if result.proof.open_step is None else []
        words += [] if request.sizes is None else ["--sizes", request.sizes]
        words += [*self._list_network(result), *([] if request.faults is None else ["--faults", request.faults])]
        purpose = (
            "to use them, run" if result.proof.is_sufficient else "to continue from them, add yours to the file and run"
        )
        saved = count(result.found_count, "clause")
        print_prose(f"  saved {saved}; {purpose}: {shlex.join(words)}", file=sys.stderr)
