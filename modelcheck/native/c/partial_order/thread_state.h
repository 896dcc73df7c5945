/* Per-thread state for expanding a state with partial-order reduction. For the soundness argument, see __init__.py
 * in this directory and docs/how-to/large-models.md#partial-order-reduction.
 *
 * A step is *visible* if it sends a new message that is not dead, makes a process lead with a new token, or uses up
 * a counted fault. All other steps are *invisible*. A stored state represents all states that invisible steps reach
 * from it. These states are never built. Instead, each process is explored separately (follow.c), and properties are
 * evaluated on the combinations of local states that they can distinguish (check_properties.c).
 *
 * A successor results from any invisible steps of one process, followed by one visible step (expand.c). It also
 * contains the messages that the process can send on a longer path to the same local state (subsuming_paths.c), and
 * those that any process can send on a local cycle (cycles.c).
 *
 * The model defines:
 *   PROCESSES, KIND_OF(p), ROW_OF(p), WORDS_OF(p)    processes are numbered across all process types
 *   WORLD_AT, WORLD_WORDS                            the row of the fault counters
 *   sent_bits[kind], led_bits[kind]                  the bits of a row that other processes depend on
 *   lasting_bits[kind]                               the bits that rarely return to an earlier value
 *   needed_by(p, rows, bits)                         the messages to a process that are not dead
 *   steps_of(worker, from, first, last)              tries the steps of some processes; each calls step_ahead()
 *   read_sets[property]                              the bits that the property reads
 *   is_found(property, from, rows, me)               whether the property is violated or witnessed */
#include <stdint.h>

#ifndef MOST_LOCALS
#define MOST_LOCALS 4096
#endif
#define TOO_MUCH (MODEL_PROPERTIES - 1) /* pseudo-property: a state represents too many; stops the search */
#define MOST_MOVES (8 * MOST_LOCALS)
#define LOCAL_SLOTS (2 * MOST_LOCALS)
#ifndef IS_FLOODED
#define IS_FLOODED 0
#endif
/* Flooding makes the local graphs larger and fewer, so it pays to keep them. */
#define CACHE_FACTOR (IS_FLOODED ? 8 : 1)
#define FEW_ENDS (IS_FLOODED ? 24 : 6)
#define ENDS_KNOWN ((CACHE_FACTOR << 21) / sizeof(struct ends) + 1)
#define GRAPHS_KNOWN ((CACHE_FACTOR << 21) / sizeof(struct known_graph) + 1)
#define KNOWN_LOCALS (IS_FLOODED ? (1 << 24) / sizeof(struct local_state) + MOST_LOCALS : 1 << 16)
#define KNOWN_MOVES (CACHE_FACTOR << 18)
#define CYCLES_KNOWN ((CACHE_FACTOR << 21) / sizeof(struct known_cycles) + 1)

/* A local state of a process. It is reached by invisible steps, followed by one visible step if `is_visible` is set. */
struct local_state {
    uint64_t row[LOCAL_WORDS], world[WORLD_WORDS ? WORLD_WORDS : 1];
    uint16_t process, came_from, slot, is_visible;
};

/* An edge between local states, as indices into `locals`. In `cycle_graph`, `to` omits the messages that the
 * step sent and `sending` includes them. */
struct move {
    uint16_t from, to, sending;
};

struct graph {
    uint32_t process, first, at; /* the process being explored, its first local state and its current one */
    uint32_t local_count, move_count;
    int is_full;
    uint16_t slots[LOCAL_SLOTS]; /* hash table: 1 + an index into `locals`, or 0 if free */
    struct move moves[MOST_MOVES];
    struct local_state locals[MOST_LOCALS];
};

/* A cache entry: the row of a process after its local cycles, keyed by its local state and deliverable messages. */
struct known_cycles {
    uint64_t given[MODEL_WORDS], process, row[LOCAL_WORDS];
};

/* The consecutive states of a run. `count` may exceed `room`, in which case the excess states are not stored. */
struct way {
    uint64_t *states, count, room;
};

/* The chosen path to a strongly connected component (SCC) of a process's local graph. */
struct subsuming_path {
    uint64_t inside[LOCAL_WORDS];  /* messages sent within the SCC */
    uint64_t effects[LOCAL_WORDS]; /* `inside`, plus the messages sent and tokens led with on the path */
    uint16_t first;                /* a local state in the SCC */
    uint16_t by;                   /* the edge by which the path enters the SCC */
    uint16_t last_visible;         /* the SCC on the path after which all steps are invisible */
};

struct subsuming_paths {
    uint64_t wanted[LOCAL_WORDS]; /* the bits of a row that only a visible step can set */
    uint32_t open_count, sorted_count, scc_count;
    uint16_t first_move[MOST_LOCALS + 1], visit_of[MOST_LOCALS], scc_of[MOST_LOCALS]; /* by local state */
    uint16_t open[MOST_LOCALS], sorted[MOST_LOCALS]; /* Tarjan's stack, and the local states sorted by SCC */
    struct subsuming_path to[MOST_LOCALS];
};

/* The local state after a visible step or its subsuming path. Of the messages, it contains only the new ones. */
struct end {
    uint64_t row[LOCAL_WORDS], world[WORLD_WORDS ? WORLD_WORDS : 1];
};

/* A cache entry: all ends of a process, keyed by its local state, its deliverable messages and `wanted`. */
struct ends {
    uint64_t given[MODEL_WORDS], wanted[LOCAL_WORDS];
    uint32_t process, count;
    struct end of[FEW_ENDS];
};

/* A cache entry: the explored graph of a process, with the same key as `struct ends`. Its local states and edges are
 * ranges of two pools. They are numbered from 0, and the local states contain only the new messages. */
struct known_graph {
    uint64_t given[MODEL_WORDS], wanted[LOCAL_WORDS];
    uint32_t process, generation, first_local, first_move;
    uint16_t local_count, move_count;
};

struct known_graphs {
    uint32_t generation, local_count, move_count; /* emptying the pools starts a new generation */
    struct known_graph entries[GRAPHS_KNOWN];
    struct local_state locals[KNOWN_LOCALS];
    struct move moves[KNOWN_MOVES];
};

/* Everything that the steps of a process depend on, in the state that is being expanded. */
struct inputs {
    uint64_t given[MODEL_WORDS]; /* its local state, its deliverable messages and the fault counters */
    uint64_t wanted[LOCAL_WORDS]; /* the bits of its row that only a visible step can set */
    uint64_t hash;
};

struct ahead {
    enum { FOLLOWING, CYCLES, SUBSUMING_PATHS } doing;
    uint32_t first_local[PROCESSES + 1], first_move[PROCESSES + 1];
    uint64_t kept[ROW_WORDS];  /* mask of all bits except those of dead messages */
    uint64_t varies[ROW_WORDS]; /* mask of the bits that invisible steps change */
    uint16_t shown[PROCESSES]; /* local states that processes must reach to produce the hit */
    uint32_t shown_count;
    int has_failed; /* whether a step of the process being explored has failed */
    struct inputs inputs[PROCESSES];
    struct graph followed, cycle_graph;
    struct subsuming_paths paths;
    struct end ends[MOST_LOCALS];
    struct ends ends_known[ENDS_KNOWN];
    struct move views[2 * (MOST_LOCALS + MOST_MOVES)];
    struct known_cycles known_cycles[CYCLES_KNOWN];
    struct known_graphs graphs;
};

struct worker;
static inline void step_ahead(struct worker *w, const uint64_t *rows);
static int failure_counts(struct worker *w);
