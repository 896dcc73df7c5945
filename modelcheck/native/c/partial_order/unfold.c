/* Expand a trace of stored states into single steps. This file follows the model's code. */
#include <stdlib.h>

#define API __attribute__((visibility("default")))

/* Record the steps by which an explored process reached local state `number`. */
static void way_to_local(const struct graph *g, uint32_t number, uint64_t *rows, struct way *way)
{
    if (g->locals[number].came_from == number)
        return;
    way_to_local(g, g->locals[number].came_from, rows, way);
    const struct local_state *local = &g->locals[number];
    copy_words(rows + ROW_OF(local->process), local->row, WORDS_OF(local->process));
    copy_words(rows + WORLD_AT, local->world, WORLD_WORDS);
    way_add(way, rows);
}

/* Record the steps of a subsuming path, and return its last local state. The path leaves each SCC only after it has
 * sent all messages of that SCC. */
static uint32_t way_of_path(const struct ahead *a, const struct subsuming_path *path, uint64_t *rows, struct way *way)
{
    const struct graph *g = &a->cycle_graph;
    const struct subsuming_paths *d = &a->paths;
    uint32_t at = 0;
    if (path->by != UNNUMBERED) {
        const struct move *by = &g->moves[path->by];
        at = way_by(g, way_of_path(a, &d->to[d->scc_of[by->from]], rows, way), by, rows, way);
    }
    for (const struct move *m = g->moves; m < g->moves + g->move_count; m++)
        if (&d->to[d->scc_of[m->from]] == path && &d->to[d->scc_of[m->to]] == path && sends_news(g, m, rows))
            at = way_by(g, at, m, rows, way);
    return at;
}

/* Record the steps of a process from an explored stored state to one of its ends. */
static void way_to_end(struct worker *w, const uint64_t *stored, uint32_t p, const struct end *end, struct way *way)
{
    struct ahead *a = &w->ahead;
    uint64_t rows[ROW_WORDS];
    memcpy(rows, stored, sizeof rows);
    paths_find(w, p, stored);
    for (uint32_t i = a->first_local[p]; i < a->first_local[p + 1]; i++) {
        const struct local_state *local = &a->followed.locals[i];
        if (!local->is_visible)
            continue;
        const struct subsuming_path *path = path_for(a, local);
        const struct end found = end_of(a, local, path);
        if (memcmp(&found, end, sizeof found))
            continue;
        if (path)
            way_between(&a->cycle_graph, way_of_path(a, path, rows, way), path->first, rows, way);
        else
            way_to_local(&a->followed, i, rows, way);
        return;
    }
}

static void way_to_next(struct worker *w, const uint64_t *state, const uint64_t *next, struct way *way)
{
    uint64_t stored[ROW_WORDS], found[MODEL_WORDS];
    unpack(state, stored);
    follow_each(w, stored);
    for (uint32_t p = 0; p < PROCESSES; p++) {
        paths_select(&w->ahead, p);
        for (const struct end *end = w->ahead.ends, *last = end + ends_find(w, p, stored); end < last; end++) {
            successor(w, stored, p, end, found, NULL);
            if (same_words(found, next, MODEL_WORDS)) {
                way_to_end(w, stored, p, end, way);
                successor(w, stored, p, end, found, way);
                return;
            }
        }
    }
}

/* Write the canonical states of a run through the `count` stored states of `path` to the hit of `property`.
 * Consecutive states are equal or one step apart. Returns their number, which may exceed `room`, or 0 if memory runs
 * out. */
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
        way_to_local(&w->ahead.followed, w->ahead.shown[k], rows, &way);
    free(w);
    return way.count;
}
