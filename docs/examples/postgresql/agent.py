"""Make one PostgreSQL server do what its node has decided. Usage: agent.py DIRECTORY NODE

The agent asks with an input before its server may write or receive WAL, and only its own input `detached` takes that
permission back. Each request names its term, so acting on a stale snapshot is harmless.
"""

import contextlib
import json
import logging
import subprocess
import sys
from pathlib import Path

from elector import Election, NodeFailedError, NotParticipatingError, Outputs, Snapshot
from server import Server

STEP_DOWN_SECONDS = 5
"""How long a failed primary waits for a successor. It has the most WAL, so it could otherwise win and fail forever."""


def reconcile(election: Election, server: Server, now: Snapshot[Outputs]) -> None:
    """Take the next step towards the state that the snapshot asks for."""
    term, epoch, primary = now.outputs.term, now.outputs.data_epoch, now.outputs.primary

    def is_same_term() -> bool:
        return election.wait_for().outputs.term == term

    if now.outputs.attached:
        if not server.is_running:
            election.inputs.server_died()
            if primary == server.name:
                with contextlib.suppress(TimeoutError):
                    election.wait_for(lambda later: later.outputs.term > term, timeout=STEP_DOWN_SECONDS)
        elif primary is not None and epoch == term:
            return
        lsn = server.detach(epoch)
        election.inputs.server_started()
        if not election.inputs.detached(lsn):
            raise SystemExit(f"{server.name} has lost WAL that it had reported, so it must not vote")
    elif primary == server.name:
        server.link(term, server.locate(epoch))
        if election.inputs.promote(term):
            server.promote(term, is_same_term)
    elif primary is not None:
        has_data = epoch == term or server.copy(primary, term, is_same_term)
        if has_data and election.inputs.follow(term):
            server.follow(primary, term)


def main(directory: Path, me: str) -> None:
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    server = Server(me, directory / me, json.loads((directory / "ports.json").read_text()))
    if not any(server.home.glob("epoch.*")):
        server.initialize()
    with Election(directory / "node.toml", node=me) as election, contextlib.ExitStack() as stack:
        stack.callback(server.stop)
        while True:
            now = election.wait_for()
            try:
                reconcile(election, server, now)
            except (subprocess.SubprocessError, NotParticipatingError, NodeFailedError) as error:
                logging.warning("%s", getattr(error, "stderr", None) or error)
                server.stop()  # The next round starts from a known state.
            with contextlib.suppress(TimeoutError):  # The server can exit without a new snapshot.
                election.wait_for(now.__ne__, timeout=0.1)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), sys.argv[2])
