/* The loops of `bench.checker.search_floor`. This file follows a model and search.c in one translation unit. */

struct floor_result {
    uint64_t states, steps, inserted;
    double search, generate, insert; /* CPU seconds */
};

static uint64_t *recorded;
static uint64_t recorded_count;
static volatile uint64_t checksum; /* keeps the compiler from removing the work */

static double cpu_seconds(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

static void discard_pending(struct worker *w) { checksum = w->pending[0].hash; }

static void record_pending(struct worker *w)
{
    for (uint32_t i = 0; i < w->count; i++)
        copy_state(recorded + recorded_count++ * MODEL_WORDS, w->pending[i].state);
}

/* Check and expand every state of a level, and hand the successors to `pass` instead of the table. */
static void generate_level(struct search *s, const struct level *l, void (*pass)(struct worker *))
{
    struct worker *w = s->workers[0];
    s->mode = PASS;
    s->pass = pass;
    for (uint64_t b = 0; b < l->block_count; b++)
        for (uint32_t i = 0; i < l->blocks[b]->count; i++) {
            w->source = l->blocks[b]->states + (uint64_t)i * MODEL_WORDS;
            model_check(w, w->source);
            model_expand(w, w->source);
        }
    worker_flush(w);
}

/* Insert the recorded states, whose slots are prefetched a batch ahead. Returns how many were new. */
static uint64_t insert_recorded(struct search *s)
{
    uint64_t fresh = 0;
    for (uint64_t i = 0; i < recorded_count; i++) {
        const uint64_t *state = recorded + i * MODEL_WORDS;
        if (i + BATCH / 2 < recorded_count) {
            const uint64_t *slot = s->slots + home_slot(hash_state(state + BATCH / 2 * MODEL_WORDS), s->size) * SLOT_WORDS;
            __builtin_prefetch(slot, 1);
            __builtin_prefetch(slot + LINE_WORDS, 1);
        }
        fresh += insert_alone(s, state, hash_state(state)) == 1;
    }
    return fresh;
}

/* Time the whole search and its two parts. Returns 0 if memory runs out. */
API int floor_measure(struct floor_result *result)
{
    struct options options = {.threads = 1, .max_depth = UINT32_MAX};
    double began = cpu_seconds();
    struct search *whole = search_new(&options);
    if (!whole || search_run(whole) != EXHAUSTED)
        return 0;
    const uint64_t final_size = whole->size;
    *result = (struct floor_result){.states = whole->states, .steps = whole->steps};
    search_free(whole);
    result->search = cpu_seconds() - began;

    /* The table of `generator` stays small, so the prefetches of `emit` do not miss the cache. */
    struct search *generator = search_new(&options), *table = search_new(&options);
    options.keep_levels = 1;
    struct search *levels = search_new(&options);
    recorded = malloc((result->steps + BATCH) * STATE_BYTES); /* only the part for the widest level is touched */
    if (!generator || !table || !levels || !recorded || search_run(levels) != EXHAUSTED)
        return 0;
    table->size = final_size;
    for (uint32_t i = 0; i < levels->level_count; i++) {
        began = cpu_seconds();
        generate_level(generator, &levels->levels[i], discard_pending);
        result->generate += cpu_seconds() - began;
        recorded_count = 0;
        generate_level(generator, &levels->levels[i], record_pending);
        began = cpu_seconds();
        result->inserted += insert_recorded(table);
        result->insert += cpu_seconds() - began;
    }
    free(recorded);
    search_free(levels);
    search_free(table);
    search_free(generator);
    return 1;
}
