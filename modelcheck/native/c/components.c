/* Strongly connected components by Tarjan's algorithm (1972), without recursion. This file does not depend on a model. */
#include <stdint.h>
#include <stdlib.h>

#define UNASSIGNED (-1)

struct frame {
    uint64_t next_edge;
    uint32_t vertex, lowlink;
};

/* Adjacency lists: the successors of vertex v are successors[first[v]] up to successors[first[v + 1]]. */
struct adjacency {
    uint64_t *first;
    uint32_t *successors;
};

struct subgraph {
    uint64_t vertex_count, edge_count;
    const uint32_t *origin, *target;
    const uint8_t *included;
};

static int has_edge(const struct subgraph *g, uint64_t edge)
{
    return g->target[edge] < g->vertex_count && g->included[g->origin[edge]] && g->included[g->target[edge]];
}

/* A counting sort of the edges by origin. `first` must be zeroed and have room for two more entries than vertices. */
static void sort_edges(const struct subgraph *g, struct adjacency out)
{
    for (uint64_t i = 0; i < g->edge_count; i++)
        out.first[(uint64_t)g->origin[i] + 2] += has_edge(g, i);
    for (uint64_t i = 2; i < g->vertex_count + 2; i++)
        out.first[i] += out.first[i - 1];
    for (uint64_t i = 0; i < g->edge_count; i++)
        if (has_edge(g, i))
            out.successors[out.first[(uint64_t)g->origin[i] + 1]++] = g->target[i];
}

/* `order` must be zeroed. It receives the position of each vertex in depth-first order, counted from 1. */
static int64_t tarjan(const struct subgraph *g, struct adjacency edges, uint32_t *order, uint32_t *stack,
                      struct frame *frames, int32_t *component)
{
    int32_t count = 0;
    uint32_t visited = 0, height = 0, depth = 0;
    for (uint32_t root = 0; root < g->vertex_count; root++) {
        if (!g->included[root] || order[root])
            continue;
        frames[depth++] = (struct frame){edges.first[root], root, order[root] = ++visited};
        stack[height++] = root;
        while (depth) {
            struct frame *top = &frames[depth - 1];
            if (top->next_edge < edges.first[top->vertex + 1]) {
                const uint32_t next = edges.successors[top->next_edge++];
                if (!order[next]) {
                    frames[depth++] = (struct frame){edges.first[next], next, order[next] = ++visited};
                    stack[height++] = next;
                } else if (component[next] == UNASSIGNED && order[next] < top->lowlink) {
                    top->lowlink = order[next];
                }
                continue;
            }
            depth--;
            if (top->lowlink == order[top->vertex]) {
                while (component[top->vertex] == UNASSIGNED)
                    component[stack[--height]] = count;
                count++;
            } else if (top->lowlink < frames[depth - 1].lowlink) {
                frames[depth - 1].lowlink = top->lowlink;
            }
        }
    }
    return count;
}

/* Number the components of the subgraph of the included vertices, and give all other vertices -1. Edges whose target is
 * not a vertex are ignored. Returns the number of components, or -1 if memory runs out. */
__attribute__((visibility("default"))) int64_t find_components(uint64_t vertex_count, uint64_t edge_count,
                                                               const uint32_t *origin, const uint32_t *target,
                                                               const uint8_t *included, int32_t *component)
{
    const struct subgraph g = {vertex_count, edge_count, origin, target, included};
    const struct adjacency edges = {calloc(vertex_count + 2, sizeof(uint64_t)), calloc(edge_count + 1, sizeof(uint32_t))};
    uint32_t *order = calloc(vertex_count + 1, sizeof *order), *stack = calloc(vertex_count + 1, sizeof *stack);
    struct frame *frames = calloc(vertex_count + 1, sizeof *frames);
    int64_t count = -1;
    if (vertex_count <= INT32_MAX && edges.first && edges.successors && order && stack && frames) {
        for (uint64_t i = 0; i < vertex_count; i++)
            component[i] = UNASSIGNED;
        sort_edges(&g, edges);
        count = tarjan(&g, edges, order, stack, frames, component);
    }
    free(edges.first), free(edges.successors), free(order), free(stack), free(frames);
    return count;
}
