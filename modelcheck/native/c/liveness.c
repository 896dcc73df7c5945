/* State graphs for liveness checking: reachability of goals, and the edges for cycle detection. This file is
 * compiled after search.c if MODEL_LIVENESS is defined; see modelcheck/liveness.
 *
 * The model's code must also define:
 *   MODEL_SUBJECTS                            number of processes that the goals range over; 1 if there are none
 *   model_holds(state, which, me)             whether goal `which` holds for process `me`
 *   model_silenced(state, gone, phase, out)   the state with the processes in the mask `gone` permanently down
 *                                             and all others connected
 *   model_without_messages(state, out)        the state with an empty monotonic message set; not canonical
 *   model_is_not_asked(state, gone)           whether the state is exempt from the check, because another process
 *                                             is down or the survivors are not a minimal quorum;
 *                                             0 if that does not matter
 *
 * A graph is built by one thread and numbers its states in order of discovery. */

#define GOOD 1   /* a goal state can be reached */
#define CUT 2    /* some step exceeds a bound */
#define LEFTOVER 4
#define STOPPED 128 /* a relevant bound blocks a step */
#define NOBODY UINT32_MAX
#define WAITS (UINT32_MAX - 1) /* the target of a step that is enabled but must wait for deliveries */
#define ACTION(label) ((label) & ((UINT32_C(1) << SORT_BITS) - 1))
#define SORT(label) ((label) >> SORT_BITS & ((UINT32_C(1) << (SHIFT_BITS - SORT_BITS)) - 1))
#define SHIFTS(label) ((label) >> SHIFT_BITS)

struct edges {
    uint32_t *from, *to;
    uint32_t *label; /* may be null */
    uint64_t count, room;
};

struct graph {
    struct options options;
    int symmetric, rebasing, leaving, levelling;
    int loses_messages; /* whether seeds start with an empty message set */
    uint8_t *is_withheld; /* by action: whether its steps are left out; may be null */
    int needs_only_deliveries; /* whether the next expansion may leave out other steps; not for a graph with a tape */
    struct search *lister; /* expands one state at a time */
    _Atomic int cancel;
    double started;
    int status;
    uint64_t *states, count, room;
    uint8_t *flags;
    uint32_t *parents; /* by state: its first predecessor; NOBODY for the initial state and for seeds */
    uint32_t *slots;   /* a state's number plus 1; 0 is free */
    uint64_t size;     /* number of slots, a power of two */
    uint64_t steps, expanded, held_bytes;
    uint64_t next; /* the next state whose edges are to be stored */
    uint64_t reached; /* the next state that graph_reach() expands */
    uint64_t bounds; /* mask of the bounds that blocked a step */
    uint64_t own_bounds; /* the same, but only in states where they blocked more than faults and recoveries */
    int has_failed; /* whether a step that is not withheld had a runtime error */
    int has_fixed_bounds, is_raised; /* unless the bounds are fixed, they are raised after the first phase */
    uint64_t harmless; /* mask of the bounds to ignore */
    struct edges edges;
    struct edges hidden; /* the steps that only send dead messages; `to` holds their actions */
    struct tape *tape; /* may be null */
    uint64_t model;    /* distinguishes this model from others on the tape */
    /* These fields describe the most recently expanded state. */
    uint32_t *cuts, cut_count; /* labels of the steps that exceed a bound */
    uint64_t cut_bounds;       /* their bounds; with fixed bounds, those of withheld actions do not count */
    uint64_t fails;            /* whether a step that is not withheld has a runtime error */
    uint8_t *is_cut;           /* indexed by action */
    uint64_t *hashes, hash_room; /* by successor */
};

static void step_cut(struct worker *w)
{
    struct graph *g = w->search->graph;
    const uint32_t action = ACTION(model_label);
    if (g->has_fixed_bounds && g->is_withheld && g->is_withheld[action])
        w->bounds = g->cut_bounds;
    g->cut_bounds = w->bounds;
    if (!g->is_cut[action])
        g->cuts[g->cut_count++] = model_label;
    g->is_cut[action] = 1;
}

static void step_failed(struct worker *w)
{
    struct graph *g = w->search->graph;
    g->fails |= !(g->is_withheld && g->is_withheld[ACTION(model_label)]);
}

/* ---- memory ---- */

static int graph_stop(struct graph *g, int status)
{
    if (!g->status)
        g->status = status;
    return 0;
}

static _Atomic uint64_t held_by_all; /* all graphs of one check share its memory limit */

API int graph_affords(const struct graph *g, uint64_t bytes)
{
    return !g->options.memory_bytes || held_by_all + bytes <= g->options.memory_bytes;
}

/* Grow an array to hold at least `wanted` elements. If memory runs out, stop the graph and return 0. */
static int reserve(struct graph *g, void *pointer, uint64_t *room, uint64_t wanted, size_t element)
{
    if (wanted <= *room)
        return 1;
    uint64_t more = *room ? *room + *room / 2 : 1024;
    if (more < wanted)
        more = wanted;
    const uint64_t added = (more - *room) * element;
    if (!graph_affords(g, added))
        return graph_stop(g, NO_MEMORY);
    void *moved = realloc(*(void **)pointer, more * element);
    if (!moved)
        return graph_stop(g, NO_MEMORY);
    *(void **)pointer = moved;
    *room = more;
    g->held_bytes += added;
    held_by_all += added;
    return 1;
}

/* Stop the graph and return 0 if it has been cancelled. This is cheap enough for every iteration of a loop. */
static inline int not_cancelled(struct graph *g)
{
    return !atomic_load_explicit(&g->cancel, memory_order_relaxed) || graph_stop(g, CANCELLED);
}

static int keep_going(struct graph *g)
{
    if (!not_cancelled(g))
        return 0;
    if (g->options.max_states && (g->count > g->options.max_states || g->expanded > g->options.max_states))
        return graph_stop(g, DEPTH_REACHED);
    const struct tape *t = g->tape;
    if (t && t->is_read)
        return g->status == 0;
    const int goes_on = t && t->has_been_read;
    const double seconds = goes_on ? t->seconds : g->options.seconds;
    if (seconds > 0 && now() - (goes_on ? t->ended : g->started) > seconds)
        return graph_stop(g, NO_TIME);
    return g->status == 0;
}

/* ---- states ---- */

static inline const uint64_t *state_at(const struct graph *g, uint64_t number)
{
    return g->states + number * MODEL_WORDS;
}

static uint32_t state_find(const struct graph *g, const uint64_t *state)
{
    for (uint64_t i = hash_state(state) & (g->size - 1);; i = (i + 1) & (g->size - 1)) {
        if (!g->slots[i])
            return NOBODY;
        if (same_state(state_at(g, g->slots[i] - 1), state))
            return g->slots[i] - 1;
    }
}

static int slots_grow(struct graph *g)
{
    const uint64_t size = g->size ? 2 * g->size : 4096;
    const uint64_t bytes = size * sizeof *g->slots;
    if (!graph_affords(g, bytes))
        return graph_stop(g, NO_MEMORY);
    uint32_t *slots = calloc(size, sizeof *slots);
    if (!slots)
        return graph_stop(g, NO_MEMORY);
    for (uint64_t number = 0; number < g->count; number++) {
        if (!not_cancelled(g)) {
            free(slots);
            return 0;
        }
        uint64_t i = hash_state(state_at(g, number)) & (size - 1);
        while (slots[i])
            i = (i + 1) & (size - 1);
        slots[i] = (uint32_t)number + 1;
    }
    free(g->slots);
    g->held_bytes += bytes - g->size * sizeof *g->slots;
    held_by_all += bytes - g->size * sizeof *g->slots;
    g->slots = slots;
    g->size = size;
    return 1;
}

/* Return the number of a state, adding it if it is new. Returns NOBODY if that stops the graph. */
static uint32_t state_add_hashed(struct graph *g, const uint64_t *state, uint64_t hash, uint32_t parent)
{
    if (3 * (g->count + 1) > 2 * g->size && !slots_grow(g))
        return NOBODY;
    uint64_t i = hash & (g->size - 1);
    for (; g->slots[i]; i = (i + 1) & (g->size - 1))
        if (same_state(state_at(g, g->slots[i] - 1), state))
            return g->slots[i] - 1;
    uint64_t flags = g->room, parents = g->room;
    if (g->count + 1 >= NOBODY) {
        graph_stop(g, NO_MEMORY);
        return NOBODY;
    }
    if (g->count == g->room && (!reserve(g, &g->flags, &flags, g->count + 1, 1) ||
                                !reserve(g, &g->parents, &parents, g->count + 1, sizeof *g->parents) ||
                                !reserve(g, &g->states, &g->room, g->count + 1, STATE_BYTES)))
        return NOBODY;
    copy_state(g->states + g->count * MODEL_WORDS, state);
    g->flags[g->count] = 0;
    g->parents[g->count] = parent;
    g->slots[i] = (uint32_t)g->count + 1;
    return (uint32_t)g->count++;
}

static uint32_t state_add(struct graph *g, const uint64_t *state, uint32_t parent)
{
    return state_add_hashed(g, state, hash_state(state), parent);
}

static int holds(const uint64_t *state, uint32_t which)
{
    for (int64_t me = 0; me < MODEL_SUBJECTS; me++)
        if (!model_holds(state, which, me))
            return 0;
    return 1;
}

/* ---- steps ---- */

static int list_has_room(struct graph *g, uint64_t wanted)
{
    struct search *s = g->lister;
    uint64_t steps = s->listed_room;
    return reserve(g, &g->hashes, &g->hash_room, wanted, sizeof *g->hashes) &&
           reserve(g, &s->listed_steps, &steps, wanted, sizeof *s->listed_steps) &&
           reserve(g, &s->listed, &s->listed_room, wanted, STATE_BYTES);
}

static void modes_of(const struct graph *g)
{
    switch_model_code();
    model_symmetric = g->symmetric;
    model_rebasing = g->rebasing;
    model_leaving = g->leaving;
    model_levelling = g->levelling;
}

static void cuts_clear(struct graph *g)
{
    while (g->cut_count)
        g->is_cut[ACTION(g->cuts[--g->cut_count])] = 0;
}

static int steps_made(struct graph *g, const uint64_t *state)
{
    struct search *s = g->lister;
    struct worker *w = s->workers[0];
    for (;;) {
        s->listed_count = 0;
        cuts_clear(g);
        model_shifts = 0;
        w->source = state;
        w->bounds = g->cut_bounds = g->fails = 0;
        model_only_delivers = g->needs_only_deliveries;
        if (state)
            model_expand(w, state);
        else
            model_initial(w);
        model_only_delivers = 0; /* other searches share the library */
        worker_flush(w);
        if (s->listed_count <= s->listed_room)
            return 1;
        if (!list_has_room(g, s->listed_count))
            return 0;
    }
}

/* Return a checksum of the listed steps and of their inputs: the model, the modes and the source state. */
static uint64_t steps_sum(const struct graph *g, const uint64_t *state)
{
    const struct search *s = g->lister;
    const uint64_t modes = g->symmetric | (g->rebasing & 1) << 1 | g->leaving << 2 | g->levelling << 3 |
                           model_phase << 4 | g->rebasing >> 1 << 6 | model_raised << 7 | g->fails << 8;
    const uint64_t first[] = {g->model, modes, state ? hash_state(state) : 0, s->workers[0]->bounds, s->listed_count};
    uint64_t sum = hash_words(first, 5);
    for (uint64_t i = 0; i < s->listed_count; i++)
        sum = hash_words((const uint64_t[]){sum, s->listed_steps[i], hash_state(s->listed + i * MODEL_WORDS)}, 3);
    for (uint32_t i = 0; i < g->cut_count; i++)
        sum = hash_words((const uint64_t[]){sum, g->cuts[i]}, 2);
    return sum;
}

#define MOST_TAPED 65536 /* maximum steps per state; the tape ends before a state with more */

static void steps_written(const struct graph *g, const uint64_t *state)
{
    const struct search *s = g->lister;
    if (s->listed_count > MOST_TAPED || *overflow_flag) {
        tape_fails(g->tape, EOVERFLOW);
        return;
    }
    const struct entry e = {steps_sum(g, state), s->workers[0]->bounds, g->fails, (uint32_t)s->listed_count,
                            g->cut_count};
    uint32_t numbers[e.count + 1];
    for (uint32_t i = 0; i < e.count; i++)
        numbers[i] = state_find(g, s->listed + (uint64_t)i * MODEL_WORDS);
    tape_put(g->tape, &e, sizeof e, 1);
    tape_put(g->tape, s->listed_steps, sizeof *s->listed_steps, e.count);
    tape_put(g->tape, g->cuts, sizeof *g->cuts, e.cut_count);
    tape_put(g->tape, numbers, sizeof *numbers, e.count);
    for (uint32_t i = 0; i < e.count; i++)
        if (numbers[i] == NOBODY)
            tape_put(g->tape, s->listed + (uint64_t)i * MODEL_WORDS, STATE_BYTES, 1);
}

/* Read the steps of a state from the tape. Returns 0 unless the next entry is valid and belongs to this state. */
static int steps_read(struct graph *g, const uint64_t *state)
{
    struct search *s = g->lister;
    struct tape *t = g->tape;
    struct entry e;
    cuts_clear(g);
    if (!tape_get(t, &e, sizeof e, 1) || e.count > MOST_TAPED || e.cut_count > MODEL_ACTIONS)
        return 0;
    uint32_t numbers[e.count + 1];
    uint64_t whole = 0;
    if (!list_has_room(g, e.count) || !tape_get(t, s->listed_steps, sizeof *s->listed_steps, e.count) ||
        !tape_get(t, g->cuts, sizeof *g->cuts, e.cut_count) || !tape_get(t, numbers, sizeof *numbers, e.count))
        return 0;
    for (uint32_t i = 0; i < e.count; i++) {
        uint64_t *const listed = s->listed + (uint64_t)i * MODEL_WORDS;
        if (numbers[i] < g->count)
            copy_state(listed, state_at(g, numbers[i]));
        else if (whole++, !tape_get(t, listed, STATE_BYTES, 1))
            return 0;
    }
    s->listed_count = e.count;
    s->workers[0]->bounds = e.bounds;
    g->fails = e.fails;
    g->cut_count = e.cut_count;
    if (e.sum != steps_sum(g, state)) {
        g->cut_count = 0;
        return 0;
    }
    for (uint32_t i = 0; i < g->cut_count; i++)
        g->is_cut[ACTION(g->cuts[i])] = 1;
    t->good += (off_t)(sizeof e + (2 * e.count + e.cut_count) * sizeof(uint32_t) + whole * STATE_BYTES);
    return 1;
}

/* Hash the successors, and prefetch their slots and then the states in those slots, so that the misses overlap. */
static void successors_prefetch(struct graph *g)
{
    const struct search *s = g->lister;
    for (uint64_t i = 0; i < s->listed_count; i++) {
        g->hashes[i] = hash_state(s->listed + i * MODEL_WORDS);
        __builtin_prefetch(&g->slots[g->hashes[i] & (g->size - 1)]);
    }
    for (uint64_t i = 0; i < s->listed_count; i++) {
        const uint32_t slot = g->slots[g->hashes[i] & (g->size - 1)];
        __builtin_prefetch(state_at(g, slot - (slot != 0)));
    }
}

/* Remove the listed steps of withheld actions, including those that exceed a bound. The tape keeps all steps. */
static void steps_withhold(struct graph *g)
{
    struct search *s = g->lister;
    uint64_t count = 0;
    for (uint64_t i = 0; i < s->listed_count; i++) {
        if (g->is_withheld[ACTION(s->listed_steps[i])])
            continue;
        if (count < i)
            copy_state(s->listed + count * MODEL_WORDS, s->listed + i * MODEL_WORDS);
        s->listed_steps[count++] = s->listed_steps[i];
    }
    s->listed_count = count;
    uint32_t cut_count = 0;
    for (uint32_t i = 0; i < g->cut_count; i++)
        if (g->is_withheld[ACTION(g->cuts[i])])
            g->is_cut[ACTION(g->cuts[i])] = 0;
        else
            g->cuts[cut_count++] = g->cuts[i];
    g->cut_count = cut_count;
}

/* List the steps of a state in `lister`, or the initial states if `state` is null. */
static int expand_state(struct graph *g, const uint64_t *state, int phase)
{
    struct tape *t = g->tape;
    modes_of(g);
    model_phase = phase;
    model_raised = g->has_fixed_bounds ? g->is_raised : phase != FAULTY;
    if (t && t->is_read && !steps_read(g, state)) {
        if (g->status)
            return 0; /* out of memory; the rest of the tape is still valid */
        tape_ends(t);
    }
    if (!t || !t->is_read) {
        if (!steps_made(g, state))
            return 0;
        if (t && t->file)
            steps_written(g, state);
    }
    if (g->is_withheld)
        steps_withhold(g);
    successors_prefetch(g);
    g->has_failed |= g->fails != 0;
    g->bounds |= g->lister->workers[0]->bounds;
    for (uint32_t i = 0; i < g->cut_count; i++)
        if (SORT(g->cuts[i]) != SORT_FAULT && SORT(g->cuts[i]) != SORT_RETURN)
            g->own_bounds |= g->lister->workers[0]->bounds;
    g->steps += g->lister->listed_count;
    g->expanded++;
    return (g->expanded & 1023) || keep_going(g);
}

static inline const uint64_t *listed_at(const struct graph *g, uint64_t i)
{
    return g->lister->listed + i * MODEL_WORDS;
}

static uint32_t successor_add(struct graph *g, uint64_t i, uint32_t parent)
{
    return state_add_hashed(g, listed_at(g, i), g->hashes[i], parent);
}

/* Return whether a listed step seems to change nothing. If links to crashed processes are kept empty, every such step
 * makes one of them longer, and can be repeated forever. It is then an ordinary self-loop. */
static int is_hidden(const struct graph *g, uint64_t i, const uint64_t *state)
{
    const uint32_t label = g->lister->listed_steps[i];
    return !g->leaving && !SHIFTS(label) && ACTION(label) != MODEL_TICK && same_state(listed_at(g, i), state);
}

/* Return whether a timer that fired now would overtake an in-flight message. With `apart`, timers wait in that case. */
static int is_busy(const struct graph *g, const uint64_t *state)
{
    const struct search *s = g->lister;
    for (uint64_t i = 0; i < s->listed_count; i++)
        if (SORT(s->listed_steps[i]) == SORT_DELIVER && !is_hidden(g, i, state))
            return 1;
    for (uint32_t i = 0; i < g->cut_count; i++)
        if (SORT(g->cuts[i]) == SORT_DELIVER)
            return 1;
    return 0;
}

/* Like `is_busy`, for any graph. With symmetry, a delivery that leads to a renaming of the state seems to change
 * nothing, so the steps are then listed without symmetry, and once more with it. */
static int is_busy_before_renaming(struct graph *g, const uint64_t *state, int phase)
{
    const int seems_busy = is_busy(g, state);
    int has_delivery = 0;
    for (uint64_t i = 0; i < g->lister->listed_count; i++)
        has_delivery |= SORT(g->lister->listed_steps[i]) == SORT_DELIVER;
    if (seems_busy || !has_delivery || !g->symmetric)
        return seems_busy;
    struct tape *const tape = g->tape;
    const int symmetric = g->symmetric;
    g->tape = NULL, g->symmetric = 0;
    const int busy = expand_state(g, state, phase) && is_busy(g, state);
    g->symmetric = symmetric;
    expand_state(g, state, phase);
    g->tape = tape;
    return busy;
}

/* Modes in which steps wait until no message is in flight. With APART, timeouts wait. With PROMPT, so do clock
 * ticks, which are the only steps of the fault sort after stabilization. */
#define APART 1
#define PROMPT 2
static int waits_for_messages(uint32_t label, int apart)
{
    return SORT(label) == SORT_TIMEOUT || (apart == PROMPT && SORT(label) == SORT_FAULT);
}

/* ---- interface ---- */

API void graph_free(struct graph *g)
{
    if (!g)
        return;
    if (g->lister) {
        free(g->lister->listed);
        free(g->lister->listed_steps);
        search_free(g->lister);
    }
    free(g->hashes);
    free(g->cuts);
    free(g->is_cut);
    free(g->is_withheld);
    free(g->states);
    free(g->flags);
    free(g->parents);
    free(g->slots);
    free(g->edges.from);
    free(g->edges.to);
    free(g->edges.label);
    free(g->hidden.from);
    free(g->hidden.to);
    held_by_all -= g->held_bytes;
    free(g);
}

API struct graph *graph_new(const struct options *options, int symmetric, int rebasing)
{
    const struct options one = {.threads = 1, .memory_bytes = 1};
    struct graph *g = calloc(1, sizeof *g);
    if (!g)
        return NULL;
    g->options = *options;
    g->symmetric = symmetric;
    g->rebasing = rebasing;
    g->lister = search_new(&one);
    g->cuts = calloc(MODEL_ACTIONS, sizeof *g->cuts);
    g->is_cut = calloc(MODEL_ACTIONS, sizeof *g->is_cut);
    if (!g->lister || !g->cuts || !g->is_cut || !slots_grow(g) || !list_has_room(g, 256)) {
        graph_free(g);
        return NULL;
    }
    g->lister->mode = LIST;
    g->lister->graph = g;
    g->started = now();
    return g;
}

API void graph_taped(struct graph *g, struct tape *t, uint64_t model) { g->tape = t, g->model = model; }
API void graph_cancel(struct graph *g) { atomic_store(&g->cancel, 1); }
API uint64_t graph_count(const struct graph *g) { return g->count; }
API uint64_t graph_steps(const struct graph *g) { return g->steps; }
API uint64_t graph_bounds(const struct graph *g) { return g->bounds; }
API uint64_t graph_own_bounds(const struct graph *g) { return g->own_bounds; }
API int graph_has_failed(const struct graph *g) { return g->has_failed; }
API void graph_ignore(struct graph *g, uint64_t bounds) { g->harmless = bounds; }
API void graph_leave(struct graph *g, int levelling) { g->leaving = 1, g->levelling = levelling; }
API void graph_lose_messages(struct graph *g) { g->loses_messages = 1; }
API uint64_t graph_bytes(const struct graph *g) { return g->held_bytes; }
API uint32_t graph_parent(const struct graph *g, uint32_t number) { return g->parents[number]; }
API const uint8_t *graph_flags(const struct graph *g) { return g->flags; }
API void graph_state(const struct graph *g, uint32_t number, uint64_t *out) { copy_state(out, state_at(g, number)); }
API uint32_t graph_find(const struct graph *g, const uint64_t *state) { return state_find(g, state); }
API void graph_canonical(const struct graph *g, const uint64_t *in, uint64_t *out)
{
    modes_of(g);
    model_canonical(in, out);
}

/* Use the lower or the raised bounds in all phases. The graph keeps its states, but they count as not expanded. */
API void graph_fix_bounds(struct graph *g, int is_raised)
{
    g->has_fixed_bounds = 1;
    g->is_raised = is_raised;
    g->next = g->reached = g->edges.count = g->hidden.count = g->bounds = g->own_bounds = 0;
}

/* Leave out the steps of an action from now on. Returns 0 if memory runs out. */
API int graph_withhold(struct graph *g, uint32_t action)
{
    if (!g->is_withheld && !(g->is_withheld = calloc(MODEL_ACTIONS, sizeof *g->is_withheld)))
        return 0;
    g->is_withheld[action] = 1;
    return 1;
}

/* Add the states that are reachable with faults enabled, from the initial state if the graph is empty. The function
 * returns before it expands state number `pause`, and the next call resumes there. Returns a status. */
API int graph_reach(struct graph *g, uint64_t pause)
{
    if (!g->count) {
        if (!expand_state(g, NULL, FAULTY))
            return g->status;
        g->steps = 0;
        for (uint64_t i = 0; i < g->lister->listed_count; i++)
            if (successor_add(g, i, NOBODY) == NOBODY)
                return g->status;
    }
    for (; g->reached < g->count && g->reached < pause; g->reached++) {
        const uint64_t number = g->reached;
        uint64_t source[MODEL_WORDS];
        copy_state(source, state_at(g, number));
        if (!expand_state(g, source, FAULTY))
            return g->status;
        for (uint64_t i = 0; i < g->lister->listed_count; i++)
            if (successor_add(g, i, (uint32_t)number) == NOBODY)
                return g->status;
    }
    return keep_going(g) ? EXHAUSTED : g->status;
}

static void make_seed(const struct graph *g, const uint64_t *source, uint64_t mask, int phase, uint64_t *out)
{
    uint64_t emptied[MODEL_WORDS];
    if (g->loses_messages) {
        model_without_messages(source, emptied);
        source = emptied;
    }
    if (phase >= LEFT)
        model_silenced(source, mask, phase, out);
    else
        model_canonical(source, out);
}

/* Write the seed that state `i` of `from` becomes when the processes in `mask` are down. Returns 0 if it is exempt. */
API int graph_seed_of(struct graph *g, const struct graph *from, uint32_t i, uint64_t mask, int phase, uint64_t *out)
{
    modes_of(g);
    if (phase >= LEFT && model_is_not_asked(state_at(from, i), mask))
        return 0;
    make_seed(g, state_at(from, i), mask, phase, out);
    return 1;
}

/* Seed the graph with each state of `from`, once for each mask of permanently crashed processes (an empty mask
 * leaves the state as it is). Exempt states are skipped. A seed's parent is the first state of `from` that yields
 * it. */
API int graph_seed(struct graph *g, const struct graph *from, const uint64_t *masks, uint32_t mask_count, int phase)
{
    for (uint64_t number = 0; number < from->count; number++)
        for (uint32_t i = 0; i < mask_count; i++) {
            uint64_t state[MODEL_WORDS];
            if (!(number & 1023) && !keep_going(g))
                return g->status;
            if (graph_seed_of(g, from, (uint32_t)number, masks[i], phase, state) &&
                state_add(g, state, (uint32_t)number) == NOBODY)
                return g->status;
        }
    return keep_going(g) ? EXHAUSTED : g->status;
}

/* Add `count` consecutive states. Returns a status. */
API int graph_add(struct graph *g, const uint64_t *states, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        uint64_t canonical[MODEL_WORDS];
        modes_of(g);
        model_canonical(states + i * MODEL_WORDS, canonical);
        if (!not_cancelled(g) || state_add(g, canonical, NOBODY) == NOBODY)
            return g->status;
    }
    return EXHAUSTED;
}

/* For each state of `from`, write the number of the seed that it becomes when the processes in `mask` are down.
 * Returns a status. */
API int graph_seeds_of(struct graph *g, const struct graph *from, uint64_t mask, int phase, uint32_t *out)
{
    modes_of(g);
    for (uint64_t number = 0; number < from->count && not_cancelled(g); number++) {
        uint64_t state[MODEL_WORDS];
        make_seed(g, state_at(from, number), mask, phase, state);
        out[number] = state_find(g, state);
    }
    return g->status;
}

/* ---- recovery ---- */

#define DIVE 20000            /* maximum states per depth-first search (dive) */
#define DIVES (UINT64_C(1) << 22) /* maximum states in all unsuccessful dives together */

struct frame {
    uint32_t number;
    uint64_t begin; /* arena index where its untried successors start; the most promising is last */
};

struct dive {
    struct frame *frames;
    uint64_t depth, frame_room;
    uint64_t *arena, arena_count, arena_room;
    uint32_t *marks; /* by state: the last dive that visited it */
    uint64_t mark_room;
    uint32_t turn;
    uint64_t visited;
    int is_cut; /* whether a bound has blocked a step of this dive */
};

static int dive_mark(struct graph *g, struct dive *d, uint32_t number)
{
    const uint64_t before = d->mark_room;
    if (!reserve(g, &d->marks, &d->mark_room, (uint64_t)number + 1, sizeof *d->marks))
        return 0;
    memset(d->marks + before, 0, (d->mark_room - before) * sizeof *d->marks);
    if (d->marks[number] == d->turn)
        return 0;
    d->marks[number] = d->turn;
    return 1;
}

/* Push a state onto the stack. Returns 1 if a successor is a goal or is known to reach one, and 0 otherwise. */
static int dive_enter(struct graph *g, struct dive *d, uint32_t number, int phase)
{
    uint64_t source[MODEL_WORDS];
    copy_state(source, state_at(g, number));
    if (!expand_state(g, source, phase))
        return 0;
    const uint64_t count = g->lister->listed_count;
    if (!reserve(g, &d->frames, &d->frame_room, d->depth + 1, sizeof *d->frames) ||
        !reserve(g, &d->arena, &d->arena_room, d->arena_count + count, STATE_BYTES))
        return 0;
    d->frames[d->depth++] = (struct frame){number, d->arena_count};
    d->visited++;
    d->is_cut |= g->cut_count != 0;
    for (int sort = SORT_FAULT; sort >= 0; sort--)
        for (uint64_t i = count; i-- > 0;) {
            if (SORT(g->lister->listed_steps[i]) != (uint32_t)sort)
                continue;
            const uint32_t known = state_find(g, listed_at(g, i));
            if (known != NOBODY && g->flags[known] & GOOD)
                return 1;
            if (known == NOBODY && holds(listed_at(g, i), 0))
                return 1;
            copy_state(d->arena + d->arena_count++ * MODEL_WORDS, listed_at(g, i));
        }
    return 0;
}

/* Search depth-first for a goal, trying deliveries before timeouts. Mark all states on the path to the goal as GOOD,
 * and return whether a goal was reached from `root` within `limit` states. */
static int dive_from(struct graph *g, struct dive *d, uint32_t root, int phase, uint64_t limit)
{
    d->turn++;
    d->depth = d->arena_count = d->visited = 0;
    d->is_cut = 0;
    dive_mark(g, d, root);
    int found = dive_enter(g, d, root, phase);
    while (!found && d->depth && !g->status && d->visited < limit) {
        const struct frame *top = &d->frames[d->depth - 1];
        if (d->arena_count == top->begin) {
            d->depth--;
            continue;
        }
        uint64_t state[MODEL_WORDS];
        copy_state(state, d->arena + --d->arena_count * MODEL_WORDS);
        const uint32_t number = state_add(g, state, NOBODY);
        if (number == NOBODY)
            break;
        if (g->flags[number] & GOOD)
            found = 1;
        else if (dive_mark(g, d, number))
            found = dive_enter(g, d, number, phase);
    }
    for (uint64_t i = 0; found && i < d->depth; i++)
        g->flags[d->frames[i].number] |= GOOD;
    return found;
}

static int edges_append(struct graph *g, struct edges *e, uint32_t from, uint32_t to, uint32_t label, int labelled)
{
    uint64_t targets = e->room, labels = e->room;
    if (e->count == e->room && (!reserve(g, &e->to, &targets, e->count + 1, sizeof *e->to) ||
                                (labelled && !reserve(g, &e->label, &labels, e->count + 1, sizeof *e->label)) ||
                                !reserve(g, &e->from, &e->room, e->count + 1, sizeof *e->from)))
        return 0;
    e->from[e->count] = from;
    e->to[e->count] = to;
    if (labelled)
        e->label[e->count] = label;
    e->count++;
    return 1;
}

static int edge_add(struct graph *g, uint32_t from, uint32_t to, uint32_t label, int labelled)
{
    return edges_append(g, &g->edges, from, to, label, labelled);
}

/* Propagate a flag backward along the edges, to every state that can reach a flagged state. */
static int flag_backwards(struct graph *g, uint8_t flag)
{
    const struct edges *e = &g->edges;
    if (!graph_affords(g, g->count * (sizeof(uint64_t) + sizeof(uint32_t)) + e->count * sizeof(uint32_t)))
        return graph_stop(g, NO_MEMORY);
    uint64_t *first = calloc(g->count + 2, sizeof *first);
    uint32_t *sources = malloc(ARRAY(e->count) * sizeof *sources), *waiting = malloc(ARRAY(g->count) * sizeof *waiting);
    if (!first || !sources || !waiting) {
        free(first), free(sources), free(waiting);
        return graph_stop(g, NO_MEMORY);
    }
    for (uint64_t i = 0; i < e->count && not_cancelled(g); i++)
        first[e->to[i] + 2]++;
    for (uint64_t i = 2; i < g->count + 2; i++)
        first[i] += first[i - 1];
    for (uint64_t i = 0; i < e->count && not_cancelled(g); i++)
        sources[first[e->to[i] + 1]++] = e->from[i];
    uint64_t count = 0;
    for (uint64_t i = 0; i < g->count; i++)
        if (g->flags[i] & flag)
            waiting[count++] = (uint32_t)i;
    while (count && not_cancelled(g)) {
        const uint32_t number = waiting[--count];
        for (uint64_t i = first[number]; i < first[number + 1]; i++)
            if (!(g->flags[sources[i]] & flag)) {
                g->flags[sources[i]] |= flag;
                waiting[count++] = sources[i];
            }
    }
    free(first), free(sources), free(waiting);
    return !g->status;
}

/* Decide the seeds that the dives left open. Explore everything reachable from them, stopping at GOOD states. Then
 * mark the states that reach a goal as GOOD, and those that reach a step that exceeds a bound as CUT. */
static int settle_rest(struct graph *g, uint64_t seeds, int phase)
{
    uint32_t *waiting = NULL;
    uint64_t count = 0, room = 0;
    for (uint64_t i = 0; i < seeds; i++)
        if (!(g->flags[i] & GOOD)) {
            if (!reserve(g, &waiting, &room, count + 1, sizeof *waiting))
                break;
            g->flags[i] |= LEFTOVER;
            waiting[count++] = (uint32_t)i;
        }
    for (uint64_t done = 0; done < count && !g->status && not_cancelled(g); done++) {
        const uint32_t number = waiting[done];
        uint64_t source[MODEL_WORDS];
        copy_state(source, state_at(g, number));
        if (holds(source, 0)) {
            g->flags[number] |= GOOD;
            continue;
        }
        if (!expand_state(g, source, phase))
            break;
        if (g->cut_count)
            g->flags[number] |= CUT;
        for (uint64_t i = 0; i < g->lister->listed_count && !g->status; i++) {
            const uint32_t to = successor_add(g, i, NOBODY);
            if (to == NOBODY || !edge_add(g, number, to, 0, 0))
                break;
            if (g->flags[to] & (GOOD | LEFTOVER))
                continue;
            if (!reserve(g, &waiting, &room, count + 1, sizeof *waiting))
                break;
            g->flags[to] |= LEFTOVER;
            waiting[count++] = to;
        }
    }
    free(waiting);
    return !g->status && flag_backwards(g, GOOD) && flag_backwards(g, CUT);
}

struct recovery {
    uint64_t good, lost, cut;     /* seeds that reach a goal; that cannot; that cannot within the bounds */
    uint32_t first_lost, first_cut; /* the first seed of each class, or NOBODY */
};

/* Determine which of the graph's current states can reach a goal. Returns a status.
 *
 * With `one_is_enough`, stop if a dive exhausts the future of a seed, and report only that dead end. */
API int graph_recover(struct graph *g, int phase, int one_is_enough, struct recovery *out)
{
    const uint64_t seeds = g->count;
    struct dive d = {0};
    uint64_t vain = 0;
    for (uint64_t i = 0; i < seeds && not_cancelled(g); i++)
        if (holds(state_at(g, i), 0))
            g->flags[i] |= GOOD;
    uint32_t dead_end = NOBODY;
    for (uint64_t i = 0; i < seeds && !g->status && vain < DIVES && dead_end == NOBODY; i++)
        if (!(g->flags[i] & GOOD) && !dive_from(g, &d, (uint32_t)i, phase, DIVE)) {
            vain += d.visited;
            if (one_is_enough && !g->status && !d.depth && !d.is_cut)
                dead_end = (uint32_t)i;
        }
    free(d.frames), free(d.arena), free(d.marks);
    if (dead_end != NOBODY) {
        *out = (struct recovery){0, 1, 0, dead_end, NOBODY};
        return EXHAUSTED;
    }
    g->bounds = 0; /* bounds that the dives hit do not affect the result */
    int left = 0;
    for (uint64_t i = 0; i < seeds; i++)
        left |= !(g->flags[i] & GOOD);
    if (left && !g->status)
        settle_rest(g, seeds, phase);
    *out = (struct recovery){0, 0, 0, NOBODY, NOBODY};
    for (uint64_t i = 0; i < seeds && !g->status; i++) {
        if (g->flags[i] & GOOD) {
            out->good++;
        } else if (g->flags[i] & CUT) {
            if (!out->cut++)
                out->first_cut = (uint32_t)i;
        } else if (!out->lost++) {
            out->first_lost = (uint32_t)i;
        }
    }
    return keep_going(g) ? EXHAUSTED : g->status;
}

/* Count the states of the graph that are reachable from `from`, including itself. settle_rest() has already expanded
 * them within the time limit and the verdict is known, so this ignores the time limit and bypasses the tape. */
API int graph_future(struct graph *g, uint32_t from, int phase, uint64_t *out)
{
    g->tape = NULL;
    g->options.seconds = 0;
    uint8_t *seen = calloc(g->count, 1);
    uint32_t *waiting = malloc(ARRAY(g->count) * sizeof *waiting);
    uint64_t count = 0;
    if (seen && waiting) {
        seen[from] = 1;
        waiting[count++] = from;
    } else {
        graph_stop(g, NO_MEMORY);
    }
    for (uint64_t done = 0; done < count; done++) {
        uint64_t source[MODEL_WORDS];
        copy_state(source, state_at(g, waiting[done]));
        if (!expand_state(g, source, phase))
            break;
        for (uint64_t i = 0; i < g->lister->listed_count; i++) {
            const uint32_t to = state_find(g, listed_at(g, i));
            if (to != NOBODY && !seen[to]) {
                seen[to] = 1;
                waiting[count++] = to;
            }
        }
    }
    free(seen), free(waiting);
    *out = count;
    return g->status;
}

/* ---- edges for cycle detection ---- */

/* Expand all states and their descendants in the given phase, and store every step as a labelled edge. A step that
 * exceeds a bound leads to NOBODY. A clock tick is a step even if it does not change the state. Hidden steps are
 * stored separately.
 *
 * With `apart`, timeouts (and with PROMPT, ticks) lead to WAITS while a message that would have an effect is in
 * flight. With `until`, states that satisfy the second goal are not expanded. The function returns before it expands
 * state number `pause`, and the next call resumes there. */
API int graph_steps_of_all(struct graph *g, int phase, int apart, int until, uint64_t pause)
{
    for (; g->next < g->count && g->next < pause; g->next++) {
        const uint64_t number = g->next;
        uint64_t source[MODEL_WORDS];
        copy_state(source, state_at(g, number));
        if (until && holds(source, 1))
            continue;
        if (!expand_state(g, source, phase))
            return g->status;
        if (g->lister->workers[0]->bounds & ~g->harmless)
            g->flags[number] |= STOPPED;
        const int busy = apart && is_busy_before_renaming(g, source, phase);
        if (g->status)
            return g->status;
        for (uint64_t i = 0; i < g->lister->listed_count; i++) {
            const uint32_t label = g->lister->listed_steps[i];
            const int waits = busy && waits_for_messages(label, apart);
            if (is_hidden(g, i, source)) {
                if (!waits && !edges_append(g, &g->hidden, (uint32_t)number, ACTION(label), 0, 0))
                    return g->status;
                continue;
            }
            const uint32_t to = waits ? WAITS : successor_add(g, i, (uint32_t)number);
            if (to == NOBODY || !edge_add(g, (uint32_t)number, to, label, 1))
                return g->status;
        }
        for (uint32_t i = 0; i < g->cut_count; i++)
            if (!edge_add(g, (uint32_t)number, busy && waits_for_messages(g->cuts[i], apart) ? WAITS : NOBODY, g->cuts[i], 1))
                return g->status;
    }
    return keep_going(g) ? EXHAUSTED : g->status;
}

API uint64_t graph_edges(const struct graph *g, const uint32_t **from, const uint32_t **to, const uint32_t **label)
{
    *from = g->edges.from;
    *to = g->edges.to;
    *label = g->edges.label;
    return g->edges.count;
}

API uint64_t graph_hidden_steps(const struct graph *g, const uint32_t **from, const uint32_t **action)
{
    *from = g->hidden.from;
    *action = g->hidden.to;
    return g->hidden.count;
}

/* Return whether goal `which` holds in a state for all processes. */
API int graph_holds(const struct graph *g, uint32_t number, uint32_t which) { return holds(state_at(g, number), which); }

/* Write for each state whether goal `which` holds for process `me`. */
API void graph_all_holding(const struct graph *g, uint32_t which, int64_t me, uint8_t *out)
{
    modes_of(g);
    for (uint64_t i = 0; i < g->count; i++)
        out[i] = (uint8_t)model_holds(state_at(g, i), which, me);
}
