/* Explore each process separately through its invisible steps, up to and including the first visible step. */

/* Return the slot of a local state of the current process, or the free slot where it belongs. */
static inline uint32_t local_slot(const struct graph *g, const uint64_t *row, const uint64_t *world)
{
    const uint32_t p = g->process;
    uint64_t hash = WORLD_WORDS ? world[0] + p : p;
    for (int i = 0; i < WORDS_OF(p); i++)
        hash = multiply_mix(hash ^ row[i], UINT64_C(0xa0761d6478bd642f));
    uint32_t slot = (uint32_t)(hash % LOCAL_SLOTS);
    for (; g->slots[slot]; slot = (slot + 1) % LOCAL_SLOTS) {
        const struct local_state *local = &g->locals[g->slots[slot] - 1];
        if (local->process == p && same_words(local->row, row, WORDS_OF(p)) &&
            same_words(local->world, world, WORLD_WORDS))
            break;
    }
    return slot;
}

/* Return the index of a local state of the current process, adding it if it is new. If the graph is full, set
 * `is_full` and return a meaningless index. */
static inline uint32_t local_number(struct graph *g, const uint64_t *row, const uint64_t *world, int is_visible)
{
    const uint32_t p = g->process, slot = local_slot(g, row, world);
    if (g->slots[slot])
        return g->slots[slot] - 1u;
    if (g->local_count == MOST_LOCALS) {
        g->is_full = 1;
        return 0;
    }
    struct local_state *local = &g->locals[g->local_count];
    copy_words(local->row, row, WORDS_OF(p));
    copy_words(local->world, world, WORLD_WORDS);
    local->process = (uint16_t)p;
    local->came_from = (uint16_t)g->at;
    local->slot = (uint16_t)slot;
    local->is_visible = (uint16_t)is_visible;
    g->slots[slot] = (uint16_t)++g->local_count;
    return g->local_count - 1;
}

static inline void move_add(struct graph *g, uint32_t to, uint32_t sending)
{
    g->is_full |= g->move_count == MOST_MOVES;
    if (!g->is_full)
        g->moves[g->move_count++] = (struct move){(uint16_t)g->at, (uint16_t)to, (uint16_t)sending};
}

static inline void graph_clear(struct graph *g)
{
    for (uint32_t i = 0; i < g->local_count; i++)
        g->slots[g->locals[i].slot] = 0;
    g->local_count = g->move_count = 0;
    g->is_full = 0;
}

/* Expand every local state that a process reaches by invisible steps, until the graph is full. */
static void graph_add(struct worker *w, struct graph *g, uint32_t p, const uint64_t *from)
{
    uint64_t rows[ROW_WORDS];
    memcpy(rows, from, sizeof rows);
    g->process = p;
    g->first = g->at = g->local_count;
    local_number(g, rows + ROW_OF(p), rows + WORLD_AT, 0);
    for (; g->at < g->local_count && !g->is_full; g->at++)
        if (!g->locals[g->at].is_visible) {
            copy_words(rows + ROW_OF(p), g->locals[g->at].row, WORDS_OF(p));
            steps_of(w, rows, p, p + 1);
        }
}

static inline void step_followed(struct ahead *a, const uint64_t *rows)
{
    struct graph *g = &a->followed;
    const uint32_t p = g->process;
    const struct local_state *first = &g->locals[g->first];
    uint64_t row[LOCAL_WORDS], effects = !same_words(rows + WORLD_AT, first->world, WORLD_WORDS);
    for (int i = 0; i < WORDS_OF(p); i++) {
        row[i] = rows[ROW_OF(p) + i] & a->kept[ROW_OF(p) + i];
        effects |= (row[i] ^ first->row[i]) & (sent_bits[KIND_OF(p)][i] | led_bits[KIND_OF(p)][i]);
    }
    if (same_words(row, g->locals[g->at].row, WORDS_OF(p)))
        return; /* a fault that changes only dead data can be treated as not having happened, so it is not counted */
    const uint32_t to = local_number(g, row, rows + WORLD_AT, effects != 0);
    if (LOOKS_AT_STEPS)
        move_add(g, to, to);
}

/* Return whether to report a runtime error. One that occurs on a cycle is found again when the state is expanded. */
static int failure_counts(struct worker *w)
{
    struct ahead *a = &w->ahead;
    a->has_failed = 1;
    if (a->doing == FOLLOWING && !w->decided[0]) {
        a->shown[0] = (uint16_t)a->followed.at;
        a->shown_count = 1;
    }
    return a->doing == FOLLOWING;
}

/* Compute the inputs of a process. `given` has the bits of the messages that it needs, and is overwritten. */
static inline void inputs_set(struct ahead *a, uint32_t p, const uint64_t *stored, uint64_t *given)
{
    struct inputs *in = &a->inputs[p];
    for (int i = 0, at = ROW_OF(p); i < WORDS_OF(p); i++, at++) {
        in->wanted[i] = (sent_bits[KIND_OF(p)][i] | led_bits[KIND_OF(p)][i]) & a->kept[at] & ~stored[at];
        given[at] |= ~sent_bits[KIND_OF(p)][i];
    }
    for (int i = 0; i < ROW_WORDS; i++)
        given[i] = i < WORLD_AT ? given[i] & stored[i] : stored[i];
    pack(given, in->given);
    in->hash = hash_state(in->given) + hash_words(in->wanted, WORDS_OF(p)) + p * UINT64_C(0x9e3779b97f4a7c15);
}

/* Save the graph of the process that was explored last. */
static void graph_save(struct ahead *a, struct known_graph *known, const uint64_t *stored)
{
    const struct graph *g = &a->followed;
    struct known_graphs *all = &a->graphs;
    const uint32_t p = g->process, first_move = a->first_move[p];
    const uint32_t local_count = g->local_count - g->first, move_count = g->move_count - first_move;
    if (all->local_count + local_count > KNOWN_LOCALS || all->move_count + move_count > KNOWN_MOVES) {
        all->generation++;
        all->local_count = all->move_count = 0;
    }
    *known = (struct known_graph){.process = p, .generation = all->generation, .first_local = all->local_count,
                                  .first_move = all->move_count, .local_count = (uint16_t)local_count,
                                  .move_count = (uint16_t)move_count};
    copy_words(known->given, a->inputs[p].given, MODEL_WORDS);
    copy_words(known->wanted, a->inputs[p].wanted, WORDS_OF(p));
    for (uint32_t k = g->first; k < g->local_count; k++) {
        struct local_state *local = &all->locals[all->local_count++];
        *local = g->locals[k];
        local->came_from -= g->first;
        for (int i = 0; i < WORDS_OF(p); i++)
            local->row[i] &= ~(stored[ROW_OF(p) + i] & sent_bits[KIND_OF(p)][i]);
    }
    for (const struct move *m = g->moves + first_move; m < g->moves + g->move_count; m++)
        all->moves[all->move_count++] = (struct move){m->from - g->first, m->to - g->first, m->to - g->first};
}

/* Append a saved graph. Its local states get no slots, because no step of their process follows. */
static inline void graph_load(struct ahead *a, const struct known_graph *known, const uint64_t *stored)
{
    struct graph *g = &a->followed;
    const uint32_t p = known->process, first = g->local_count;
    if (first + known->local_count > MOST_LOCALS || g->move_count + known->move_count > MOST_MOVES) {
        g->is_full = 1;
        return;
    }
    const struct local_state *saved = a->graphs.locals + known->first_local;
    const struct move *m = a->graphs.moves + known->first_move;
    for (struct local_state *local = g->locals + first, *end = local + known->local_count;
         local < end; local++, saved++) {
        *local = *saved;
        local->came_from += first;
        for (int i = 0; i < WORDS_OF(p); i++)
            local->row[i] |= stored[ROW_OF(p) + i] & sent_bits[KIND_OF(p)][i];
    }
    for (struct move *to = g->moves + g->move_count, *end = to + known->move_count; to < end; to++, m++)
        *to = (struct move){m->from + first, m->to + first, m->to + first};
    g->local_count += known->local_count;
    g->move_count += known->move_count;
}

/* A cached version of graph_add(). This thread has already recorded the coverage and the bounds of a saved graph. */
static inline void follow_known(struct worker *w, uint32_t p, const uint64_t *stored)
{
    struct ahead *a = &w->ahead;
    const struct inputs *in = &a->inputs[p];
    struct known_graph *known = &a->graphs.entries[home_slot(in->hash, GRAPHS_KNOWN)];
    if (known->process == p && known->generation == a->graphs.generation &&
        same_words(known->given, in->given, MODEL_WORDS) && same_words(known->wanted, in->wanted, WORDS_OF(p))) {
        graph_load(a, known, stored);
        return;
    }
    a->has_failed = 0;
    graph_add(w, &a->followed, p, stored);
    if (!a->has_failed && !a->followed.is_full)
        graph_save(a, known, stored);
}

/* Explore all processes from a stored state. Returns 0 if the graph is full. */
static int follow_each(struct worker *w, const uint64_t *stored)
{
    struct ahead *a = &w->ahead;
    struct graph *g = &a->followed;
    uint64_t needed[PROCESSES][ROW_WORDS] = {{0}};
    memcpy(a->kept, stored, sizeof a->kept);
    for (uint32_t p = 0; p < PROCESSES; p++) {
        needed_by(p, stored, needed[p]);
        for (int i = 0; i < ROW_WORDS; i++)
            a->kept[i] |= needed[p][i];
        for (int i = 0; i < WORDS_OF(p); i++)
            a->kept[ROW_OF(p) + i] |= ~sent_bits[KIND_OF(p)][i];
    }
    for (uint32_t p = 0; p < PROCESSES; p++)
        inputs_set(a, p, stored, needed[p]);
    graph_clear(g);
    for (uint32_t p = 0; p < PROCESSES && !g->is_full; p++) {
        follow_known(w, p, stored);
        a->first_local[p + 1] = g->local_count;
        a->first_move[p + 1] = g->move_count;
    }
    return !g->is_full;
}

/* Compute the packed, canonical state of `rows`. This overwrites `rows`. */
static inline void state_of(uint64_t *rows, uint64_t *state)
{
    forget(rows);
    canonical(rows);
    pack(rows, state);
}

static void way_add(struct way *way, const uint64_t *from)
{
    uint64_t rows[ROW_WORDS];
    memcpy(rows, from, sizeof rows);
    if (way->count < way->room)
        state_of(rows, way->states + way->count * MODEL_WORDS);
    way->count++;
}
