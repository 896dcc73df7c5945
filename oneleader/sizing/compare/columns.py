"""The alternatives between which the user of a comparison chooses."""

from dataclasses import replace

from oneleader.sizing.compare.number_format import format_size
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.sizing.compare.tolerance import Availability
from oneleader.sizing.compare.trials import Elections
from oneleader.sizing.compare.unaided import withhold_inputs
from oneleader.sizing.compare.zones import Placement, Zone
from oneleader.spec.immutable import immutable


@immutable
class Column:
    """A placement, or a cluster size whose nodes are all in one place. `unaided` has its figures without inputs."""

    title: str
    size: SizeResult
    placement: Placement | None
    unaided: Column | None = None

    @property
    def availability(self) -> Availability:
        return (self.placement or self.size).availability

    @property
    def elections(self) -> Elections | None:
        return (self.placement or self.size).elections

    @property
    def zones(self) -> tuple[Zone, ...]:
        return () if self.placement is None else self.placement.zones

    @property
    def has_failed_trials(self) -> bool:
        return (self.placement or self.size).is_unstable or (self.elections is not None and self.elections.limited > 0)

    @property
    def tolerated(self) -> int:
        """The number of processes of the leader's type that can fail."""
        leader = self.size.model.protocol.leader
        assert leader is not None
        return self.size.tolerance.largest_of(leader.kind)[0] or 0


def list_columns(comparison: Comparison) -> list[Column]:
    """Return a column for each size that has no placement, and one for each placement."""
    placed = [Column(f"zones {each.layout}", comparison.get_size(each), each) for each in comparison.placements]
    unplaced = [size for size in comparison.of_sizes if all(column.size is not size for column in placed)]
    columns = [*(Column(format_size(comparison.protocol, size), size, None) for size in unplaced), *placed]
    if (unaided := withhold_inputs(comparison)) is None:
        return columns
    return [replace(column, unaided=other) for column, other in zip(columns, list_columns(unaided), strict=True)]
