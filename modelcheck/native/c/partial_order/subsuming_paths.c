/* Subsuming paths ("detours"). If a process can reach the same local state by a longer path that sends more
 * messages, it takes that path. For example, a node that joins term 3 has then also campaigned in terms 1 and 2. The
 * resulting state is reachable and covers the one that it replaces.
 *
 * The steps that the process can take on its own form a graph. For each strongly connected component (SCC,
 * "circle"), the path that sends the most messages among those tried is chosen. A partial graph suffices: a missed
 * path costs extra states but does not affect soundness. */

#define UNNUMBERED UINT16_MAX

/* Number the SCCs with Tarjan's algorithm, so that no edge leads to a higher number. Returns the lowlink of `at`. */
static uint32_t circles_number(const struct graph *g, struct detours *d, uint32_t at)
{
    const uint32_t visit = d->open_count;
    uint32_t earliest = visit;
    d->visit_of[at] = (uint16_t)visit;
    d->open[d->open_count++] = (uint16_t)at;
    for (uint32_t i = d->first_move[at]; i < d->first_move[at + 1]; i++) {
        const uint32_t to = g->moves[i].to;
        if (d->circle_of[to] == UNNUMBERED) {
            const uint32_t reached = d->visit_of[to] == UNNUMBERED ? circles_number(g, d, to) : d->visit_of[to];
            earliest = reached < earliest ? reached : earliest;
        }
    }
    if (earliest == visit) {
        while (d->open_count > visit)
            d->circle_of[d->sorted[d->sorted_count++] = d->open[--d->open_count]] = (uint16_t)d->circle_count;
        d->to[d->circle_count++] = (struct detour){.by = UNNUMBERED, .first = (uint16_t)at};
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
static inline void detour_try(const struct graph *g, struct detours *d, uint32_t number)
{
    const uint32_t p = g->process;
    const struct move m = g->moves[number];
    const struct detour *before = &d->to[d->circle_of[m.from]];
    struct detour *best = &d->to[d->circle_of[m.to]];
    uint64_t heard[LOCAL_WORDS];
    for (int i = 0; i < WORDS_OF(p); i++)
        heard[i] = before->heard[i] | (g->held[m.sending].row[i] & d->wanted[i]) | best->inside[i];
    const uint16_t last_heard = same_words(heard, before->heard, WORDS_OF(p)) ? before->last_heard : d->circle_of[m.to];
    const int more = best->by == UNNUMBERED ? 1 : bits_in(p, heard) - bits_in(p, best->heard);
    if (more > 0 || (more == 0 && last_heard > best->last_heard)) {
        copy_words(best->heard, heard, WORDS_OF(p));
        best->by = (uint16_t)number;
        best->last_heard = last_heard;
    }
}

/* Select the `wanted` bits of process `p`. follow_each() must have explored the stored state. */
static inline void detours_of(struct ahead *a, uint32_t p)
{
    copy_words(a->detours.wanted, a->inputs[p].wanted, WORDS_OF(p));
}

/* Find the best path to each SCC of process `p`. Call detours_of() first. */
static void detours_find(struct worker *w, uint32_t p, const uint64_t *stored)
{
    if (LOOKS_AT_MESSAGES)
        return;
    struct ahead *a = &w->ahead;
    struct graph *g = &a->circled;
    struct detours *d = &a->detours;
    graph_clear(g);
    a->doing = DETOURS;
    graph_add(w, g, p, stored);
    a->doing = FOLLOWING;
    for (uint32_t at = 0, i = 0; at <= g->held_count; at++) {
        while (i < g->move_count && g->moves[i].from < at)
            i++;
        d->first_move[at] = (uint16_t)i;
    }
    memset(d->circle_of, 0xff, g->held_count * sizeof *d->circle_of);
    memset(d->visit_of, 0xff, g->held_count * sizeof *d->visit_of);
    d->open_count = d->sorted_count = d->circle_count = 0;
    circles_number(g, d, 0);
    for (const struct move *m = g->moves; m < g->moves + g->move_count; m++)
        if (d->circle_of[m->from] == d->circle_of[m->to])
            for (int i = 0; i < WORDS_OF(p); i++)
                d->to[d->circle_of[m->to]].inside[i] |= g->held[m->sending].row[i] & d->wanted[i];
    struct detour *here = &d->to[d->circle_of[0]];
    here->last_heard = d->circle_of[0];
    copy_words(here->heard, here->inside, WORDS_OF(p));
    for (uint32_t k = d->sorted_count; k--;)
        for (uint32_t from = d->sorted[k], i = d->first_move[from]; i < d->first_move[from + 1]; i++)
            if (d->circle_of[g->moves[i].to] != d->circle_of[from])
                detour_try(g, d, i);
}

/* Return the path that subsumes a visible step, truncated after its last visible step, or null if there is none. */
static const struct detour *detour_for(struct ahead *a, const struct held *h)
{
    if (LOOKS_AT_MESSAGES)
        return NULL;
    const struct graph *g = &a->circled;
    const struct detours *d = &a->detours;
    const uint32_t p = h->process;
    uint64_t row[LOCAL_WORDS], missed = 0;
    for (int i = 0; i < WORDS_OF(p); i++)
        row[i] = (h->row[i] & ~sent_bits[KIND_OF(p)][i]) | (g->held[0].row[i] & sent_bits[KIND_OF(p)][i]);
    const uint32_t known = g->slots[held_slot(g, row, h->world)];
    if (!known || d->circle_of[known - 1] == UNNUMBERED)
        return NULL;
    const struct detour *best = &d->to[d->circle_of[known - 1]];
    for (int i = 0; i < WORDS_OF(p); i++)
        missed |= h->row[i] & d->wanted[i] & ~best->heard[i];
    return missed ? NULL : &d->to[best->last_heard];
}

/* Return the end of a visible step or of its subsuming path. Call detours_find() for its process first. */
static inline struct end end_of(struct ahead *a, const struct held *h, const struct detour *detour)
{
    struct end end = {0};
    for (int i = 0; i < WORDS_OF(h->process); i++) {
        end.row[i] = detour ? a->circled.held[detour->first].row[i] | detour->heard[i] : h->row[i];
        end.row[i] &= ~sent_bits[KIND_OF(h->process)][i] | a->detours.wanted[i];
    }
    copy_words(end.world, h->world, WORLD_WORDS);
    return end;
}

/* Write the distinct ends of the visible steps of a process to the thread's `ends`, and return their number. */
static uint32_t ends_find(struct worker *w, uint32_t p, const uint64_t *stored)
{
    struct ahead *a = &w->ahead;
    uint32_t count = 0;
    detours_find(w, p, stored);
    for (const struct held *h = a->followed.held + a->first_held[p]; h < a->followed.held + a->first_held[p + 1]; h++)
        if (h->is_heard) {
            a->ends[count] = end_of(a, h, detour_for(a, h));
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
    uint32_t at = a->first_held[p];
    while (at < a->first_held[p + 1] && !a->followed.held[at].is_heard)
        at++;
    if (at == a->first_held[p + 1])
        return 0;
    const uint64_t *const packed = a->inputs[p].given, *const wanted = a->inputs[p].wanted;
    detours_of(a, p);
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
