"""A node destroys no file of the user's that happens to be at one of its paths."""

from contextlib import ExitStack

import pytest

from oneleader.runtime.hosting.services.control_socket import ControlEndpoint
from oneleader.runtime.replica.trace import _require_trace, record_trace


@pytest.mark.parametrize("content", [b'cluster = "orders"\n', b"SQLite format 3\0", b'{\n "name": 1}', b"\nnotes"])
def test_trace_is_not_appended_to_another_file(content, tmp_path):
    (file := tmp_path / "mine").write_bytes(content)
    with pytest.raises(OSError, match="is not a trace"), record_trace(file, None, None):
        pass
    assert file.read_bytes() == content


@pytest.mark.parametrize("content", [b"", b'{"clu', b'{"cluster":"orders"}\n', b'{"event":"start"}\n'])
def test_trace_continues_an_empty_torn_or_rotated_file(content, tmp_path):
    (file := tmp_path / "trace").write_bytes(content)
    _require_trace(file)


@pytest.mark.parametrize("name", ["node.control", "node.control.spare"])
def test_file_with_the_name_of_a_control_file_is_kept(name, tmp_path):
    (tmp_path / name).write_text("mine")
    with ExitStack() as stack:
        ControlEndpoint(tmp_path / "node", stack).publish()
    assert [path.read_text() for path in tmp_path.glob(f"{name}.replaced-*")] == ["mine"]
