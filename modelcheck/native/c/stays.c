/* The graphs that over-approximate `stays ... with a quorum`. This file follows liveness.c.
 * modelcheck/liveness/models/stays_abstraction.py defines them, and has the argument. */

#define HAS_SUBJECT 1 /* the condition is true of some process */
#define HAS_UNKNOWN 2 /* some clock is unknown */
#define HAS_MESSAGES 4
#define IS_STALLED 8 /* messages are in flight, but time may pass all the same */
#define IS_EXPANDED 16
#define HAS_NO_INPUT 32

/* A part of a packed state. Its position does not count the top bit of the first word, which is always set. */
struct field {
    uint64_t position, width;
};

struct clock_field {
    struct field field; /* 0 if the timer is not armed */
    uint64_t unknown;   /* the highest code */
};

struct fields {
    const struct clock_field *clocks;
    const struct field *cells; /* `capacity` for each link */
    const uint64_t *message_mask;
    uint64_t clock_count, link_count, capacity;
};

/* The messages that were ever sent on lossy links. An entry is `code * link_count + link`. */
struct message_pool {
    uint64_t *entries, *contains;
    uint64_t count;
};

/* The projection of states onto a group of processes. */
struct projection {
    const uint64_t *kept_mask, *background; /* the bits of the group, and fixed values for all others */
    const uint64_t *sent_mask;              /* the lossy links from the group */
    const uint64_t *is_incoming;            /* by link: whether it is a lossy one to the group */
    int64_t is_timed, phase, has_edges;
    int64_t subject;   /* the process of which the condition must be true, or -1 */
    int64_t is_false;  /* set if it is not */
    int64_t delivered; /* the number of pooled messages that each expanded state has received */
};

static uint64_t field_get(const uint64_t *state, struct field f)
{
    const uint64_t first = f.position + (f.position >= 63);
    if (first % 64 + f.width < 64)
        return state[first / 64] >> first % 64 & ((UINT64_C(1) << f.width) - 1);
    uint64_t value = 0;
    for (uint64_t i = 0; i < f.width; i++) {
        const uint64_t bit = f.position + i + (f.position + i >= 63);
        value |= (state[bit / 64] >> bit % 64 & 1) << i;
    }
    return value;
}

static void field_put(uint64_t *state, struct field f, uint64_t value)
{
    for (uint64_t changed = field_get(state, f) ^ value; changed; changed &= changed - 1) {
        const uint64_t position = f.position + (uint64_t)__builtin_ctzll(changed), bit = position + (position >= 63);
        state[bit / 64] ^= UINT64_C(1) << bit % 64;
    }
}

static int overlaps_mask(const uint64_t *state, const uint64_t *mask)
{
    uint64_t common = 0;
    for (int i = 0; i < MODEL_WORDS; i++)
        common |= state[i] & mask[i];
    return common != 0;
}

static void clocks_forget(const struct fields *f, uint64_t *state)
{
    for (const struct clock_field *c = f->clocks; c < f->clocks + f->clock_count; c++)
        if (field_get(state, c->field))
            field_put(state, c->field, c->unknown);
}

/* ---- the settling graph ---- */

static const struct clock_field *clocks_find_unknown(const struct fields *f, const uint64_t *state)
{
    for (const struct clock_field *c = f->clocks; c < f->clocks + f->clock_count; c++)
        if (field_get(state, c->field) == c->unknown)
            return c;
    return NULL;
}

static int has_subject(const uint64_t *state)
{
    for (int64_t me = 0; me < MODEL_SUBJECTS; me++)
        if (model_holds(state, 0, me))
            return 1;
    return 0;
}

/* Return whether one of the listed deliveries is a step for all values of the clocks. */
static int is_surely_busy(const struct graph *g, const struct fields *f, const uint64_t *state)
{
    uint64_t before[MODEL_WORDS], after[MODEL_WORDS];
    copy_state(before, state);
    clocks_forget(f, before);
    for (uint64_t i = 0; i < g->lister->listed_count; i++)
        if (SORT(g->lister->listed_steps[i]) == SORT_DELIVER) {
            copy_state(after, listed_at(g, i));
            clocks_forget(f, after);
            if (!same_state(before, after))
                return 1;
        }
    for (uint32_t i = 0; i < g->cut_count; i++)
        if (SORT(g->cuts[i]) == SORT_DELIVER)
            return 1;
    return 0;
}

/* Add a state, and an edge to it unless `from` is NOBODY. */
API void settling_add(struct graph *g, const struct fields *f, const uint64_t *state, uint32_t from, uint32_t label)
{
    uint64_t abstract[MODEL_WORDS], canonical[MODEL_WORDS];
    modes_of(g);
    copy_state(abstract, state);
    const int is_timed = has_subject(state);
    if (!is_timed)
        clocks_forget(f, abstract);
    model_canonical(abstract, canonical);
    const uint32_t to = state_add(g, canonical, from);
    if (to == NOBODY)
        return;
    g->flags[to] |= is_timed * HAS_SUBJECT;
    if (from != NOBODY)
        edge_add(g, from, to, label, 1);
}

static int is_input(const struct graph *g, uint32_t label) { return g->is_withheld && g->is_withheld[ACTION(label)]; }

static int is_timely(const struct graph *g, uint32_t label, int busy)
{
    return !is_input(g, label) && !(busy && waits_for_messages(label, PROMPT));
}

/* List all steps of a state without symmetry, because a successor is renamed only after its clocks are forgotten. */
static int settling_list(struct graph *g, const uint64_t *state)
{
    const int symmetric = g->symmetric;
    uint8_t *const is_withheld = g->is_withheld;
    g->symmetric = 0, g->is_withheld = NULL;
    const int is_listed = expand_state(g, state, CALM);
    g->symmetric = symmetric, g->is_withheld = is_withheld;
    return is_listed;
}

static void settling_expand(struct graph *g, const struct fields *f, uint32_t number)
{
    uint64_t source[MODEL_WORDS];
    copy_state(source, state_at(g, number));
    const struct clock_field *unknown = clocks_find_unknown(f, source);
    const int busy = overlaps_mask(source, f->message_mask);
    g->flags[number] |= IS_EXPANDED | (unknown != NULL) * HAS_UNKNOWN | busy * HAS_MESSAGES;
    if (g->flags[number] == (IS_EXPANDED | HAS_SUBJECT | HAS_UNKNOWN)) {
        for (uint64_t code = 1; code < unknown->unknown && keep_going(g); code++) {
            field_put(source, unknown->field, code);
            settling_add(g, f, source, number, MODEL_TICK);
        }
        return;
    }
    if (!settling_list(g, source))
        return;
    if (busy && !is_surely_busy(g, f, source))
        g->flags[number] |= IS_STALLED;
    int has_input = 0;
    for (uint64_t i = 0; i < g->lister->listed_count && !g->status; i++) {
        const uint32_t label = g->lister->listed_steps[i];
        has_input |= is_input(g, label);
        if (is_timely(g, label, busy))
            settling_add(g, f, listed_at(g, i), number, label);
    }
    g->flags[number] |= !has_input * HAS_NO_INPUT;
    for (uint32_t i = 0; i < g->cut_count && !g->status; i++)
        if (is_timely(g, g->cuts[i], busy))
            edge_add(g, number, NOBODY, g->cuts[i], 1);
}

/* Expand the states before number `pause`. Returns a status. */
API int settling_explore(struct graph *g, const struct fields *f, uint64_t pause)
{
    for (; g->next < g->count && g->next < pause && !g->status; g->next++)
        settling_expand(g, f, (uint32_t)g->next);
    return keep_going(g) ? EXHAUSTED : g->status;
}

/* Call the withheld inputs in the expanded states from `first` to before `end`, until there are more than `pause`. Each
 * call is followed to its steady states before the next one. Inputs get no edges. Returns a status. */
API int settling_call_inputs(struct graph *g, const struct fields *f, uint64_t first, uint64_t end, uint64_t pause)
{
    for (uint64_t number = first; number < end && number < g->next && !g->status; number++) {
        if (g->flags[number] & HAS_NO_INPUT)
            continue;
        uint64_t source[MODEL_WORDS];
        copy_state(source, state_at(g, number));
        settling_list(g, source);
        for (uint64_t i = 0; i < g->lister->listed_count && !g->status; i++)
            if (is_input(g, g->lister->listed_steps[i]))
                settling_add(g, f, listed_at(g, i), NOBODY, 0);
        settling_explore(g, f, pause);
        if (g->count > pause)
            break;
    }
    return keep_going(g) ? EXHAUSTED : g->status;
}

/* ---- the graphs of groups ---- */

struct group {
    struct graph *graph;
    const struct fields *fields;
    struct projection *projection;
    struct message_pool *pool;
};

static void pool_collect(const struct group *group, const uint64_t *state)
{
    const struct fields *f = group->fields;
    struct message_pool *pool = group->pool;
    uint64_t sent[MODEL_WORDS];
    for (int i = 0; i < MODEL_WORDS; i++)
        sent[i] = state[i] & group->projection->sent_mask[i];
    for (uint64_t link = 0; link < f->link_count; link++)
        for (uint64_t i = 0, code; i < f->capacity && (code = field_get(sent, f->cells[link * f->capacity + i])); i++) {
            const uint64_t entry = code * f->link_count + link;
            if (!pool->contains[entry])
                pool->entries[pool->count++] = entry;
            pool->contains[entry] = 1;
        }
}

/* Add the projection of a state, and pool what the group has sent. A step of another process becomes a self-loop. */
API void group_add(const struct group *group, const uint64_t *state, uint32_t from, uint32_t label)
{
    const struct projection *p = group->projection;
    uint64_t projected[MODEL_WORDS];
    if (overlaps_mask(state, p->sent_mask))
        pool_collect(group, state);
    for (int i = 0; i < MODEL_WORDS; i++)
        projected[i] = (state[i] & p->kept_mask[i]) | p->background[i];
    if (!p->is_timed)
        clocks_forget(group->fields, projected);
    const uint32_t to = state_add(group->graph, projected, from);
    if (p->has_edges && from != NOBODY && to != NOBODY && to != from)
        edge_add(group->graph, from, to, label, 1);
}

/* Deliver a pooled message. It is alone on the lossy links, so it cannot cause one of them to overflow. */
static void group_deliver(const struct group *group, uint32_t number, uint64_t entry)
{
    struct graph *g = group->graph;
    const struct fields *f = group->fields;
    const uint64_t link = entry % f->link_count;
    if (!group->projection->is_incoming[link])
        return;
    uint64_t source[MODEL_WORDS];
    copy_state(source, state_at(g, number));
    field_put(source, f->cells[link * f->capacity], entry / f->link_count);
    g->needs_only_deliveries = 1; /* `group_expand` takes the other steps */
    expand_state(g, source, CALM);
    g->needs_only_deliveries = 0;
    for (uint64_t i = 0; i < g->lister->listed_count && !g->status; i++)
        if (SORT(g->lister->listed_steps[i]) == SORT_DELIVER)
            group_add(group, listed_at(g, i), number, g->lister->listed_steps[i]);
}

static void group_expand(const struct group *group, uint32_t number)
{
    struct graph *g = group->graph;
    struct projection *p = group->projection;
    uint64_t source[MODEL_WORDS];
    copy_state(source, state_at(g, number));
    expand_state(g, source, (int)p->phase);
    p->is_false |= p->subject >= 0 && !model_holds(source, 0, p->subject);
    for (uint64_t i = 0; i < g->lister->listed_count && !g->status; i++)
        group_add(group, listed_at(g, i), number, g->lister->listed_steps[i]);
    for (int64_t i = 0; i < p->delivered && !g->status; i++)
        group_deliver(group, number, group->pool->entries[i]);
}

/* Expand the states before number `pause` with the whole pool, until the condition is false. Returns a status. */
API int group_explore(const struct group *group, uint64_t pause)
{
    struct graph *g = group->graph;
    struct projection *p = group->projection;
    while (!g->status && !p->is_false) {
        if ((uint64_t)p->delivered < group->pool->count) {
            for (uint32_t number = 0; number < g->next && !g->status; number++)
                group_deliver(group, number, group->pool->entries[p->delivered]);
            p->delivered++;
        } else if (g->next < g->count && g->next < pause) {
            group_expand(group, (uint32_t)g->next++);
        } else {
            break;
        }
    }
    return keep_going(g) ? EXHAUSTED : g->status;
}
