"""Arrange a model's C code and the engine into translation units.

A single unit is the fastest, because the compiler specializes the engine for the model. Two units are much quicker to
build, because the engine's library is the same for nearly all models and is compiled only once.
"""

from dataclasses import replace
from functools import cached_property

from oneleader.modelcheck.native.c_syntax import emit_table
from oneleader.modelcheck.native.source import read_c_source
from oneleader.modelcheck.native.states.labels import SHIFT_BITS, SORT_BITS, ActionKind
from oneleader.spec.immutable import immutable

MIN_STATE_CAPACITY, MIN_PROPERTY_CAPACITY, MIN_COVER_CAPACITY = 16, 32, 4
"""Array lengths in the separately compiled engine. A model that needs more gets an engine with the next power of 2."""
WALKS_MACRO = "#define MODEL_WALKS"
LOADED_START = """static const uint64_t *model_start;
__attribute__((visibility("default"))) void model_configure(const uint64_t *start) { model_start = start; }"""


@immutable
class Dimensions:
    """The number of 64-bit words in a state, and the numbers of properties, coverage points and bounds."""

    words: int
    properties: int
    covers: int
    bounds: int


SMALL_MODEL = Dimensions(1, 1, 1, 1)


@immutable
class Program:
    """A model's C code, and the choice of engine code that goes with it.

    Attributes:
        macros: Definitions that describe the model.
        model: The functions that were emitted for the model.
        start: The packed initial state, which contains the values of the constants.
        has_constants: Whether other models probably differ only in the values of their constants.
        loads_start: Whether `start` is passed to `model_configure` at run time, instead of being part of the code.
        engine_macros: Definitions that select a variant of the engine, such as hash compaction.
        extensions: Code that follows the engine and uses its internals.
    """

    dimensions: Dimensions
    macros: str
    model: str
    start: tuple[int, ...]
    has_liveness: bool = False
    engine_macros: tuple[str, ...] = ()
    extensions: tuple[str, ...] = ()
    has_partial_order: bool = False
    has_constants: bool = False
    loads_start: bool = False

    def specialize(self, macros: str) -> Program:
        return replace(self, engine_macros=(*self.engine_macros, macros))

    def extend(self, *sources: str) -> Program:
        return replace(self, extensions=(*self.extensions, *sources))

    @property
    def is_separable(self) -> bool:
        """Whether the program uses the standard engine, which can be compiled separately."""
        return not self.engine_macros and not self.extensions

    @property
    def text(self) -> str:
        """The program as one translation unit."""
        return _join(self._model, _engine(has_liveness=self.has_liveness), *self.extensions)

    @property
    def walker_unit(self) -> str:
        """The translation unit of a model with its features, whose library is attached to `emit_walk_engine_unit`."""
        return _join(read_c_source("walk_model.h"), self._model, *self.extensions, read_c_source("walk_exports.c"))

    @property
    def model_unit(self) -> str:
        """The translation unit of the model, whose library is attached to that of `engine_unit`."""
        headers = "#define SEPARATE_ENGINE", _capacities(self.dimensions), read_c_source("model_code.h")
        return _join(*headers, self._model, read_c_source("model_exports.c"))

    @property
    def engine_unit(self) -> str:
        """The translation unit of the engine, which reads the model's dimensions at run time."""
        return emit_engine_unit(self.dimensions)

    @property
    def combined_unit(self) -> str:
        """As `text`, with the data layout of the separate units, so that it can take over a search from them."""
        headers = _capacities(self.dimensions), read_c_source("model_code.h")
        return _join(*headers, self.text, read_c_source("model_exports.c"))

    @cached_property
    def _model(self) -> str:
        sizes = self.dimensions
        dimensions = (
            f"#define MODEL_WORDS {sizes.words}\n"
            f"#define MODEL_PROPERTIES {sizes.properties}\n"
            f"#define MODEL_COVERS {sizes.covers}\n#define MODEL_BOUNDS {sizes.bounds}"
        )
        macros = _liveness_macros() if self.has_liveness else "", dimensions, self.macros, *self.engine_macros
        start = LOADED_START if self.loads_start else f"#define model_start {emit_table(self.start)}"
        return _join(*macros, read_c_source("search.h"), read_c_source("model.h"), start, self.model)


def emit_engine_unit(dimensions: Dimensions = SMALL_MODEL) -> str:
    """Return the translation unit of the engine. The default serves all but the largest models."""
    headers = map(read_c_source, ("model_code.h", "model_imports.h", "search.h"))
    engine = _engine(has_liveness=True), read_c_source("engine_exports.c")
    return _join(_capacities(dimensions), _liveness_macros(), *headers, *engine)


def emit_walk_engine_unit() -> str:
    """Return the translation unit of the random walks. It serves every model, because it uses no capacity."""
    sources = "walk_model.h", "walk_imports.h", "search.h", "engine.h", "random.c", "swarm_weights.c", "walk.c"
    return _join(_capacities(SMALL_MODEL), WALKS_MACRO, *map(read_c_source, sources))


def _capacities(sizes: Dimensions) -> str:
    return _define(
        {
            "STATE_CAPACITY": _round_up(sizes.words, MIN_STATE_CAPACITY),
            "PROPERTY_CAPACITY": _round_up(sizes.properties, MIN_PROPERTY_CAPACITY),
            "COVER_CAPACITY": _round_up(-(-sizes.covers // 64), MIN_COVER_CAPACITY),
        }
    )


def _round_up(length: int, minimum: int) -> int:
    """Return the smallest power of 2 that is at least `length`, or `minimum` if that is larger."""
    return max(minimum, 1 << (length - 1).bit_length())


def _engine(*, has_liveness: bool) -> str:
    liveness = ("liveness_checkpoint.c", "liveness.c", "bounded_response.c", "random.c", "samples.c", "stays.c")
    return _join(*map(read_c_source, ("engine.h", "search.c", "probe.c", *(liveness if has_liveness else ()))))


def _liveness_macros() -> str:
    values = {"MODEL_LIVENESS": 1, "SORT_BITS": SORT_BITS, "SHIFT_BITS": SHIFT_BITS}
    return _define(values | {f"SORT_{sort.name}": int(sort) for sort in ActionKind})


def _define(values: dict[str, int]) -> str:
    return "\n".join(f"#define {name} {value}" for name, value in values.items())


def _join(*parts: str) -> str:
    return "\n\n".join(parts)
