/* The interface between a model and an engine that was compiled without knowing it.
 *
 * The model's unit exports a table of its dimensions, functions and variables (model_exports.c), and the engine's unit
 * reaches the model only through such a table (model_imports.h). All builds of one program have the same data layout.
 * A running search can therefore switch to the table of another library, which was compiled with more optimization. */
#include <stdint.h>

#define API __attribute__((visibility("default")))

struct worker;

struct model_code {
    int words, properties, covers, bounds;
    uint64_t worker_bytes, scratch_bytes; /* the size of a worker, and of the part that only the model uses */
    const uint8_t *property_kinds;
    int **overflow_pointer;
    int *symmetric;
    void (*initial)(struct worker *w);
    void (*expand)(struct worker *w, const uint64_t *state);
    void (*check)(struct worker *w, const uint64_t *state);
    void (*canonical)(const uint64_t *in, uint64_t *out);
    /* The remaining entries are zero in a build that runs only safety searches. */
    uint32_t actions, tick;
    int subjects;
    int *phase, *raised, *rebasing, *leaving, *levelling, *only_delivers;
    uint32_t *label, *shifts;
    int (*holds)(const uint64_t *state, uint32_t which, int64_t me);
    void (*silenced)(const uint64_t *state, uint64_t gone, int phase, uint64_t *out);
    void (*without_messages)(const uint64_t *state, uint64_t *out);
    int (*is_not_asked)(const uint64_t *state, uint64_t gone);
};

extern struct model_code linked_model __attribute__((visibility("hidden")));

/* The engine's `worker_flush`, `step_cut` and `step_failed`, for the model's unit. */
void engine_flush(struct worker *w);
void engine_step_cut(struct worker *w);
void engine_step_failed(struct worker *w);
