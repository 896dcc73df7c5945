/* Subsuming paths. If a process can reach the same local state by a longer path that sends more messages, it takes
 * that path. For example, a node that joins term 3 has then also campaigned in terms 1 and 2. The resulting state is
 * reachable and covers the one that it replaces.
 *
 * The steps that the process can take on its own form a graph. For each strongly connected component (SCC), the
 * path that sends the most messages among those tried is chosen. A partial graph suffices: a missed path costs extra
 * states but does not affect soundness. */

#define UNNUMBERED UINT16_MAX

/* Number the SCCs with Tarjan's algorithm, so that no edge leads to a higher number. Returns the lowlink of `at`. */
static uint32_t sccs_number(const struct graph *g, struct subsuming_paths *d, uint32_t at)
{
    const uint32_t visit = d->open_count;
    uint32_t earliest = visit;
    d->visit_of[at] = (uint16_t)visit;
    d->open[d->open_count++] = (uint16_t)at;
    for (uint32_t i = d->first_move[at]; i < d->first_move[at + 1]; i++) {
        const uint32_t to = g->moves[i].to;
        if (d->scc_of[to] == UNNUMBERED) {
            const uint32_t reached = d->visit_of[to] == UNNUMBERED ? sccs_number(g, d, to) : d->visit_of[to];
            earliest = reached < earliest ? reached : earliest;
        }
    }
    if (earliest == visit) {
        while (d->open_count > visit)
            d->scc_of[d->sorted[d->sorted_count++] = d->open[--d->open_count]] = (uint16_t)d->scc_count;
        d->to[d->scc_count++] = (struct subsuming_path){.by = UNNUMBERED, .first = (uint16_t)at};
    }
    return earliest;
}

static inline int bits_in(uint32_t p, const uint64_t *row)
{
    int count = 0;
    for (int i = 0; i < WORDS_OF(p); i++)
        count += __builtin_popcountll(row[i]);
    return count;
}

/* Extend the best path to the source of an edge by that edge, and keep the result if it is the best for the target. */
static inline void path_try(const struct graph *g, struct subsuming_paths *d, uint32_t number)
{
    const uint32_t p = g->process;
    const struct move m = g->moves[number];
    const struct subsuming_path *before = &d->to[d->scc_of[m.from]];
    struct subsuming_path *best = &d->to[d->scc_of[m.to]];
    uint64_t effects[LOCAL_WORDS];
    for (int i = 0; i < WORDS_OF(p); i++)
        effects[i] = before->effects[i] | (g->locals[m.sending].row[i] & d->wanted[i]) | best->inside[i];
    const uint16_t last_visible =
        same_words(effects, before->effects, WORDS_OF(p)) ? before->last_visible : d->scc_of[m.to];
    const int more = best->by == UNNUMBERED ? 1 : bits_in(p, effects) - bits_in(p, best->effects);
    if (more > 0 || (more == 0 && last_visible > best->last_visible)) {
        copy_words(best->effects, effects, WORDS_OF(p));
        best->by = (uint16_t)number;
        best->last_visible = last_visible;
    }
}

/* Select the `wanted` bits of process `p`. follow_each() must have explored the stored state. */
static inline void paths_select(struct ahead *a, uint32_t p)
{
    copy_words(a->paths.wanted, a->inputs[p].wanted, WORDS_OF(p));
}

/* Find the best path to each SCC of process `p`. Call paths_select() first. */
static void paths_find(struct worker *w, uint32_t p, const uint64_t *stored)
{
    if (LOOKS_AT_MESSAGES)
        return;
    struct ahead *a = &w->ahead;
    struct graph *g = &a->cycle_graph;
    struct subsuming_paths *d = &a->paths;
    graph_clear(g);
    a->doing = SUBSUMING_PATHS;
    graph_add(w, g, p, stored);
    a->doing = FOLLOWING;
    for (uint32_t at = 0, i = 0; at <= g->local_count; at++) {
        while (i < g->move_count && g->moves[i].from < at)
            i++;
        d->first_move[at] = (uint16_t)i;
    }
    memset(d->scc_of, 0xff, g->local_count * sizeof *d->scc_of);
    memset(d->visit_of, 0xff, g->local_count * sizeof *d->visit_of);
    d->open_count = d->sorted_count = d->scc_count = 0;
    sccs_number(g, d, 0);
    for (const struct move *m = g->moves; m < g->moves + g->move_count; m++)
        if (d->scc_of[m->from] == d->scc_of[m->to])
            for (int i = 0; i < WORDS_OF(p); i++)
                d->to[d->scc_of[m->to]].inside[i] |= g->locals[m->sending].row[i] & d->wanted[i];
    struct subsuming_path *here = &d->to[d->scc_of[0]];
    here->last_visible = d->scc_of[0];
    copy_words(here->effects, here->inside, WORDS_OF(p));
    for (uint32_t k = d->sorted_count; k--;)
        for (uint32_t from = d->sorted[k], i = d->first_move[from]; i < d->first_move[from + 1]; i++)
            if (d->scc_of[g->moves[i].to] != d->scc_of[from])
                path_try(g, d, i);
}

/* Return the path that subsumes a visible step, truncated after its last visible step, or null if there is none. */
static const struct subsuming_path *path_for(struct ahead *a, const struct local_state *local)
{
    if (LOOKS_AT_MESSAGES)
        return NULL;
    const struct graph *g = &a->cycle_graph;
    const struct subsuming_paths *d = &a->paths;
    const uint32_t p = local->process;
    uint64_t row[LOCAL_WORDS], missed = 0;
    for (int i = 0; i < WORDS_OF(p); i++)
        row[i] = (local->row[i] & ~sent_bits[KIND_OF(p)][i]) | (g->locals[0].row[i] & sent_bits[KIND_OF(p)][i]);
    const uint32_t known = g->slots[local_slot(g, row, local->world)];
    if (!known || d->scc_of[known - 1] == UNNUMBERED)
        return NULL;
    const struct subsuming_path *best = &d->to[d->scc_of[known - 1]];
    for (int i = 0; i < WORDS_OF(p); i++)
        missed |= local->row[i] & d->wanted[i] & ~best->effects[i];
    return missed ? NULL : &d->to[best->last_visible];
}

/* Return the end of a visible step or of its subsuming path. Call paths_find() for its process first. */
static inline struct end end_of(struct ahead *a, const struct local_state *local, const struct subsuming_path *path)
{
    struct end end = {0};
    for (int i = 0; i < WORDS_OF(local->process); i++) {
        end.row[i] = path ? a->cycle_graph.locals[path->first].row[i] | path->effects[i] : local->row[i];
        end.row[i] &= ~sent_bits[KIND_OF(local->process)][i] | a->paths.wanted[i];
    }
    copy_words(end.world, local->world, WORLD_WORDS);
    return end;
}

/* Write the distinct ends of the visible steps of a process to the thread's `ends`, and return their number. */
static uint32_t ends_find(struct worker *w, uint32_t p, const uint64_t *stored)
{
    struct ahead *a = &w->ahead;
    uint32_t count = 0;
    paths_find(w, p, stored);
    for (const struct local_state *local = a->followed.locals + a->first_local[p];
         local < a->followed.locals + a->first_local[p + 1]; local++)
        if (local->is_visible) {
            a->ends[count] = end_of(a, local, path_for(a, local));
            uint32_t same = 0;
            while (memcmp(&a->ends[same], &a->ends[count], sizeof *a->ends))
                same++;
            count += same == count;
        }
    return count;
}

/* A cached version of ends_find(). Most lookups hit. */
static inline uint32_t ends_known(struct worker *w, uint32_t p, const uint64_t *stored)
{
    struct ahead *a = &w->ahead;
    uint32_t at = a->first_local[p];
    while (at < a->first_local[p + 1] && !a->followed.locals[at].is_visible)
        at++;
    if (at == a->first_local[p + 1])
        return 0;
    const uint64_t *const packed = a->inputs[p].given, *const wanted = a->inputs[p].wanted;
    paths_select(a, p);
    struct ends *known = &a->ends_known[home_slot(a->inputs[p].hash, ENDS_KNOWN)];
    if (known->process == p && same_words(known->given, packed, MODEL_WORDS) &&
        same_words(known->wanted, wanted, WORDS_OF(p))) {
        memcpy(a->ends, known->of, sizeof known->of);
        return known->count;
    }
    const uint32_t count = ends_find(w, p, stored);
    if (count <= FEW_ENDS) {
        copy_words(known->given, packed, MODEL_WORDS);
        copy_words(known->wanted, wanted, WORDS_OF(p));
        memcpy(known->of, a->ends, sizeof known->of);
        known->process = p;
        known->count = count;
    }
    return count;
}
