/* `model_initial` and `model_expand` with partial order reduction. All that is found is found when a state is expanded,
 * and told as of a step from it. */

static void first_state(struct worker *w, uint64_t *state, struct way *way)
{
    uint64_t rows[ROW_WORDS];
    model_canonical(model_start, state);
    unpack(state, rows);
    if (way)
        way_add(way, rows);
    circles_round(w, NULL, rows, way);
    state_of(rows, state);
}

static void model_initial(struct worker *w)
{
    uint64_t state[MODEL_WORDS];
    first_state(w, state, NULL);
    emit(w, state, STEP, 0);
}

static inline void held_put(const struct held *h, uint64_t *rows)
{
    copy_words(rows + ROW_OF(h->process), h->row, WORDS_OF(h->process));
    copy_words(rows + WORLD_AT, h->world, WORLD_WORDS);
}

static void successor(struct worker *w, const uint64_t *stored, const struct held *h, uint64_t *state, struct way *way)
{
    uint64_t rows[ROW_WORDS];
    memcpy(rows, stored, sizeof rows);
    held_put(h, rows);
    circles_round(w, stored, rows, way);
    state_of(rows, state);
}

static void model_expand(struct worker *w, const uint64_t *state)
{
    const struct graph *g = &w->ahead.followed;
    uint64_t stored[ROW_WORDS], next[MODEL_WORDS];
    unpack(state, stored);
    if (!follow_each(w, stored) || !look_for_all(w, stored)) {
        found_in_step(w, TOO_MUCH);
        return;
    }
    for (const struct held *h = g->held; h < g->held + g->held_count; h++)
        if (h->is_heard) {
            successor(w, stored, h, next, NULL);
            emit(w, next, STEP, 0);
        }
}
