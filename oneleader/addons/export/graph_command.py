"""`oneleader graph`: export the state graph of a small model."""

from oneleader.addons.export.exporting import build_model, has_several_sizes
from oneleader.addons.export.options import GraphOptions
from oneleader.cli.output.console import exit_on_error, fail, print_note, read_checked, write
from oneleader.cli.output.formats import GRAPHS
from oneleader.cli.shared.nodes_option import resolve_sizes
from oneleader.modelcheck.render.state_graph import TooManyStatesError, build_state_graph
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.outputs import kinds
from oneleader.spec.analysis.founders import find_founder_variables


def run(request: GraphOptions) -> None:
    """Write or print the graph of all reachable states."""
    if request.limit < 1:
        fail("--limit: expected 1 or more")
    protocol = read_checked(request.spec)
    with exit_on_error():
        model = build_model(protocol, resolve_sizes(protocol, request.nodes, request.within))
    try:
        graph = build_state_graph(model, request.limit)
    except (TooManyStatesError, ValueError) as error:
        fail(str(error))
    if model.given or find_founder_variables(protocol) or has_several_sizes(protocol, request.within):
        print_note(f"the graph shows only {describe_sizes(model)}")
    text = GRAPHS[request.to](graph)
    if request.out is None:
        print(text, end="")
    else:
        write(request.out, text, kinds.GRAPH)
        print(f"{request.out}: {graph.number_of_nodes()} states, {graph.number_of_edges()} edges")
