"""Read the JSON schemas and the output that `record_outputs.py` has recorded."""

import json
import lzma
from functools import cache

from tests.released.places import RELEASES


@cache
def read_outputs(release):
    """Return a release's `schema` and its `outputs`, by the name of the schema."""
    return json.loads(lzma.decompress((release / "outputs.json.xz").read_bytes()))


def list_released_schemas(name):
    return [recording[name]["schema"] for recording in map(read_outputs, RELEASES) if name in recording]
