/* The interface between a model and the engine of the random walks, which is compiled once for all models.
 *
 * The model fills in this table (walk_exports.c). Only the model knows the layout of a `struct worker`. */
#include <stdint.h>

#define API __attribute__((visibility("default")))

struct worker;

/* The successors of a state, as rows, and the move to each. If `count` exceeds `room`, some did not fit. */
struct listing {
    uint64_t *rows;
    uint32_t *moves;
    uint64_t count, room;
};

struct walk_model {
    int words, row_words, properties, covers, processes, views;
    uint64_t worker_bytes;
    const uint64_t *start;
    const uint8_t *property_kinds;
    int *overflow;
    /* List the successors of a state, and check the steps to them. */
    void (*list)(struct worker *w, const uint64_t *state, struct listing *out);
    void (*pack)(uint64_t *rows, uint64_t *state);
    void (*check)(struct worker *w, const uint64_t *state);
    void (*canonical)(const uint64_t *in, uint64_t *out);
    /* For each view, of which the first is the coarsest, store a hash of each pair of processes i <= j. Return the
     * state's cost, which says how much of the bounds it has used up. */
    uint64_t (*features)(const uint64_t *state, uint64_t *out);
    /* Return the property that the last checks found violated, or -1. */
    int (*take_violation)(struct worker *w);
    /* Add the bounds, the coverage points and the witnesses that a worker has met. */
    void (*summarize)(const struct worker *w, uint64_t *bounds, uint64_t *covered, uint8_t *witnessed);
};
