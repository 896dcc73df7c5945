/* Run each process through its local cycles eagerly. The process sends all messages on those cycles and
 * stops in the smallest local state on them. The resulting state is reachable and covers the original one. */

/* Add a step to the local graph. For subsuming paths, `wanted` selects the messages that count, because the size of
 * the graph must not depend on the others. */
static inline void step_in_cycle_graph(struct graph *g, const uint64_t *rows, const uint64_t *wanted)
{
    const uint32_t p = g->process;
    const struct local_state *first = &g->locals[0];
    const uint64_t *const after = rows + ROW_OF(p), *const sent = sent_bits[KIND_OF(p)];
    uint64_t row[LOCAL_WORDS], sending[LOCAL_WORDS], leaves = !same_words(rows + WORLD_AT, first->world, WORLD_WORDS);
    for (int i = 0; i < WORDS_OF(p); i++) {
        row[i] = (after[i] & ~sent[i]) | (first->row[i] & sent[i]);
        sending[i] = wanted ? row[i] | (after[i] & wanted[i]) : after[i];
        leaves |= wanted ? 0 : (row[i] ^ first->row[i]) & (lasting_bits[KIND_OF(p)][i] | led_bits[KIND_OF(p)][i]);
    }
    /* Most flooded messages only cause a reply that is dead or in flight. Such a loop adds nothing to any path. */
    if (leaves || (IS_FLOODED && same_words(sending, g->locals[g->at].row, WORDS_OF(p))))
        return;
    const uint32_t to = local_number(g, row, first->world, 0);
    move_add(g, to, same_words(row, sending, WORDS_OF(p)) ? to : local_number(g, sending, first->world, 1));
}

static inline void step_ahead(struct worker *w, const uint64_t *rows)
{
    if (w->ahead.doing != FOLLOWING)
        step_in_cycle_graph(&w->ahead.cycle_graph, rows,
                            w->ahead.doing == SUBSUMING_PATHS ? w->ahead.paths.wanted : NULL);
    else
        step_followed(&w->ahead, rows);
}

/* For each local state, set `by` to 1 + the index of the first edge of a path to `goal`, or to 0 if there is none. */
static void ways_to(const struct graph *g, uint32_t goal, uint32_t *by)
{
    memset(by, 0, g->local_count * sizeof *by);
    by[goal] = UINT32_MAX;
    for (int more = 1; more;) {
        more = 0;
        for (uint32_t i = g->move_count; i--;) /* most edges lead to later states */
            if (by[g->moves[i].to] && !by[g->moves[i].from]) {
                by[g->moves[i].from] = i + 1;
                more = 1;
            }
    }
}

/* Set the variables of process `p` from `row`, and add the messages that `row` has sent. */
static inline void row_take(uint64_t *rows, uint32_t p, const uint64_t *row)
{
    for (int i = 0; i < WORDS_OF(p); i++)
        rows[ROW_OF(p) + i] = (rows[ROW_OF(p) + i] & sent_bits[KIND_OF(p)][i]) | row[i];
}

static void way_between(const struct graph *g, uint32_t from, uint32_t to, uint64_t *rows, struct way *way)
{
    uint32_t by[MOST_LOCALS];
    if (from != to)
        ways_to(g, to, by);
    for (; from != to; from = g->moves[by[from] - 1].to) {
        row_take(rows, g->process, g->locals[g->moves[by[from] - 1].sending].row);
        way_add(way, rows);
    }
}

static inline int sends_news(const struct graph *g, const struct move *m, const uint64_t *rows)
{
    const uint32_t p = g->process;
    uint64_t news = 0;
    for (int i = 0; i < WORDS_OF(p); i++)
        news |= g->locals[m->sending].row[i] & ~rows[ROW_OF(p) + i] & sent_bits[KIND_OF(p)][i];
    return news != 0;
}

/* Take the edge `m` and return its target. If `way` is not null, record the path from `at` to the edge, and the
 * edge. */
static inline uint32_t way_by(const struct graph *g, uint32_t at, const struct move *m, uint64_t *rows, struct way *way)
{
    if (way)
        way_between(g, at, m->from, rows, way);
    row_take(rows, g->process, g->locals[m->sending].row);
    if (way)
        way_add(way, rows);
    return m->to;
}

static inline int row_less(uint32_t p, const uint64_t *one, const uint64_t *other)
{
    for (int i = 0; i < WORDS_OF(p); i++)
        if (one[i] != other[i])
            return one[i] < other[i];
    return 0;
}

/* Run a process through its local cycles. `given` contains only the bits that its steps depend on. A partial graph
 * suffices: a missed cycle costs extra states but does not affect soundness. */
static void cycles_run(struct worker *w, uint32_t p, const uint64_t *given, uint64_t *rows, struct way *way)
{
    struct graph *g = &w->ahead.cycle_graph;
    uint32_t back[MOST_LOCALS], least = 0, at = 0;
    graph_clear(g);
    w->ahead.doing = CYCLES;
    graph_add(w, g, p, given);
    w->ahead.doing = FOLLOWING;
    ways_to(g, 0, back);
    for (const struct move *m = g->moves; m < g->moves + g->move_count; m++) {
        if (!back[m->to])
            continue;
        if (row_less(p, g->locals[m->to].row, g->locals[least].row))
            least = m->to;
        if (sends_news(g, m, rows))
            at = way_by(g, at, m, rows, way);
    }
    if (way)
        way_between(g, at, least, rows, way);
    row_take(rows, p, g->locals[least].row);
}

/* A cached version of cycles_run(). Most lookups hit. */
static inline void cycles_run_cached(struct worker *w, uint32_t p, const uint64_t *given, uint64_t *rows)
{
    uint64_t packed[MODEL_WORDS];
    pack(given, packed);
    const uint64_t hash = hash_state(packed) + p * UINT64_C(0x9e3779b97f4a7c15);
    struct known_cycles *c = &w->ahead.known_cycles[home_slot(hash, CYCLES_KNOWN)];
    if (c->process != p || !same_words(c->given, packed, MODEL_WORDS)) {
        uint64_t after[ROW_WORDS];
        memcpy(after, given, sizeof after);
        cycles_run(w, p, given, after, NULL);
        copy_words(c->given, packed, MODEL_WORDS);
        copy_words(c->row, after + ROW_OF(p), WORDS_OF(p));
        c->process = p;
    }
    row_take(rows, p, c->row);
}

/* Run the cycles of every process whose inputs differ from `before` (of all processes if it is null), until no new
 * message is sent. If `way` is not null, record each step in it. */
static void cycles_run_all(struct worker *w, const uint64_t *before, uint64_t *rows, struct way *way)
{
    if (LOOKS_AT_MESSAGES)
        return;
    uint64_t last[ROW_WORDS], begun[ROW_WORDS];
    for (int i = 0; i < ROW_WORDS; i++)
        last[i] = before ? before[i] : ~rows[i];
    for (int is_first = 1, more = 1; more; is_first = 0) {
        memcpy(begun, rows, sizeof begun);
        more = 0;
        for (uint32_t p = 0; p < PROCESSES; p++) {
            uint64_t given[ROW_WORDS] = {0}, different = 0;
            needed_by(p, rows, given);
            for (int i = 0; i < ROW_WORDS; i++)
                different |= given[i] & (begun[i] ^ last[i]);
            for (int i = 0; i < WORDS_OF(p); i++) {
                given[ROW_OF(p) + i] |= ~sent_bits[KIND_OF(p)][i];
                different |= is_first ? (begun[ROW_OF(p) + i] ^ last[ROW_OF(p) + i]) & ~sent_bits[KIND_OF(p)][i] : 0;
            }
            if (!different)
                continue;
            for (int i = 0; i < ROW_WORDS; i++)
                given[i] = i < WORLD_AT ? given[i] & rows[i] : rows[i];
            if (way)
                cycles_run(w, p, given, rows, way);
            else
                cycles_run_cached(w, p, given, rows);
            for (int i = 0; i < WORDS_OF(p); i++)
                more |= ((begun[ROW_OF(p) + i] ^ rows[ROW_OF(p) + i]) & sent_bits[KIND_OF(p)][i]) != 0;
        }
        memcpy(last, begun, sizeof last);
    }
}
