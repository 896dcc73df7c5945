/* `model_initial` and `model_expand` with partial-order reduction. All properties are checked when a state is
 * expanded, and every hit is reported as a hit in a step from that state. */

static void first_state(struct worker *w, uint64_t *state, struct way *way)
{
    uint64_t rows[ROW_WORDS];
    model_canonical(model_start, state);
    unpack(state, rows);
    if (way)
        way_add(way, rows);
    cycles_run_all(w, NULL, rows, way);
    state_of(rows, state);
}

static void model_initial(struct worker *w)
{
    uint64_t state[MODEL_WORDS];
    first_state(w, state, NULL);
    emit(w, state, STEP, 0);
}

static void successor(struct worker *w, const uint64_t *stored, uint32_t p, const struct end *end, uint64_t *state,
                      struct way *way)
{
    uint64_t rows[ROW_WORDS];
    memcpy(rows, stored, sizeof rows);
    row_take(rows, p, end->row);
    copy_words(rows + WORLD_AT, end->world, WORLD_WORDS);
    cycles_run_all(w, stored, rows, way);
    state_of(rows, state);
}

static void model_expand(struct worker *w, const uint64_t *state)
{
    uint64_t stored[ROW_WORDS], next[MODEL_WORDS];
    unpack(state, stored);
    if (!follow_each(w, stored) || !look_for_all(w, stored)) {
        found_in_step(w, TOO_MUCH);
        return;
    }
    for (uint32_t p = 0; p < PROCESSES; p++)
        for (uint32_t k = 0, count = ends_known(w, p, stored); k < count; k++) {
            successor(w, stored, p, &w->ahead.ends[k], next, NULL);
            emit(w, next, STEP, 0);
        }
}
