/* List the local states that a stored state represents. This file follows the model's code. */

static void local_state_add(uint32_t owner, const uint64_t *rows, uint64_t *out, uint64_t count)
{
    out[count * (1 + MODEL_WORDS)] = owner;
    pack(rows, out + count * (1 + MODEL_WORDS) + 1);
}

API void *search_scratch_new(void)
{
    struct worker *w = calloc(1, sizeof *w);
    if (w)
        memset(w->decided, 1, sizeof w->decided);
    return w;
}

API void search_scratch_free(void *scratch) { free(scratch); }

API uint64_t search_most_local_states(void) { return MOST_LOCALS + 1; }

/* Write a record for each local state, and one for the fault counters, whose owner is PROCESSES. A record is the
 * owner, followed by a packed state without messages in which all other rows are zero. Returns the number of
 * records, or 0 if there are too many. */
API uint64_t search_local_states(void *scratch, const uint64_t *state, uint64_t *out)
{
    struct worker *w = scratch;
    const struct graph *g = &w->ahead.followed;
    uint64_t stored[ROW_WORDS], rows[ROW_WORDS], count = 0;
    unpack(state, stored);
    if (!follow_each(w, stored))
        return 0;
    for (const struct local_state *local = g->locals; local < g->locals + g->local_count; local++) {
        if (local->is_visible)
            continue;
        memset(rows, 0, sizeof rows);
        for (int i = 0; i < WORDS_OF(local->process); i++)
            rows[ROW_OF(local->process) + i] = local->row[i] & ~sent_bits[KIND_OF(local->process)][i];
        local_state_add(local->process, rows, out, count++);
    }
    memset(rows, 0, sizeof rows);
    copy_words(rows + WORLD_AT, stored + WORLD_AT, WORLD_WORDS);
    local_state_add(PROCESSES, rows, out, count++);
    return count;
}
