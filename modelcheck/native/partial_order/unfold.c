/* From stored states to the single steps between them. Follows search.c. */

/* The steps by which a process that was followed came to hold something. */
static void way_to_held(const struct graph *g, uint32_t number, uint64_t *rows, struct way *way)
{
    if (g->held[number].came_from == number)
        return;
    way_to_held(g, g->held[number].came_from, rows, way);
    held_put(&g->held[number], rows);
    way_add(way, rows);
}

static void way_to_next(struct worker *w, const uint64_t *state, const uint64_t *next, struct way *way)
{
    const struct graph *g = &w->ahead.followed;
    uint64_t stored[ROW_WORDS], rows[ROW_WORDS], found[MODEL_WORDS];
    unpack(state, stored);
    follow_each(w, stored);
    for (uint32_t i = 0; i < g->held_count; i++) {
        if (!g->held[i].is_heard)
            continue;
        successor(w, stored, &g->held[i], found, NULL);
        if (same_state(found, next)) {
            memcpy(rows, stored, sizeof rows);
            way_to_held(g, i, rows, way);
            successor(w, stored, &g->held[i], found, way);
            return;
        }
    }
}

/* Writes the canonical states of a run, one step from each to the next or none, through so many stored states to where
 * the property was found. Returns their number, which may exceed the room; 0 where there is no memory. */
API uint64_t search_unfolded(const uint64_t *path, uint64_t count, uint32_t property, uint64_t *out, uint64_t room)
{
    struct worker *w = calloc(1, sizeof *w);
    if (!w)
        return 0;
    struct way way = {out, 0, room};
    uint64_t rows[ROW_WORDS], first[MODEL_WORDS];
    memset(w->decided, 1, sizeof w->decided);
    first_state(w, first, &way);
    for (; count > 1; count--, path += MODEL_WORDS)
        way_to_next(w, path, path + MODEL_WORDS, &way);
    w->decided[property] = 0;
    unpack(path, rows);
    if (follow_each(w, rows))
        look_for_all(w, rows);
    for (uint32_t k = 0; k < w->ahead.shown_count; k++)
        way_to_held(&w->ahead.followed, w->ahead.shown[k], rows, &way);
    free(w);
    return way.count;
}
