/* Bounded response: compute the maximum number of ticks after stabilization before a goal holds. This file is
 * compiled after liveness.c.
 *
 * The states in which the goal does not hold form a graph in which a tick has weight 1 and any other step has weight
 * 0. Tarjan's algorithm (1972) finds its strongly connected components ("parts") in reverse topological order, so a
 * state's longest path is known as soon as its component is complete. A component that contains a tick can delay the
 * goal forever. One without a tick cannot, because Zeno runs, in which time stops, do not count. However, time must
 * be able to advance without optional steps: mandatory steps that trigger each other endlessly are a timelock. */

#define TICKS (UINT32_C(1) << 31) /* edge flag: the step is a tick */
#define OWED (UINT32_C(1) << 30)  /* edge flag: the step is mandatory (a delivery or a timeout) */
#define TARGET (OWED - 1)
#define NEVER UINT32_MAX
#define MOVES 8   /* state flag: mandatory steps lead to a tick, the goal or a bound */
#define ROUND 16  /* state flag: the state's component contains a tick */
#define COMES 32  /* state flag: the goal is reachable */
#define BEYOND 64 /* state flag: a reachable step exceeds a relevant bound */
#define HELD 128  /* state flag: a timelock is reachable */

struct late {
    struct graph *graph;
    uint64_t *first; /* by state: the index of its first edge in `to` */
    uint32_t *to;
    uint64_t count, first_room, to_room;
    uint32_t *ticks, *part; /* by state; a component is identified by its first visited state */
    uint64_t asked; /* number of start states */
    int64_t subject; /* for a `leads_to`, the process whose two conditions count; -1 for a `recovers` */
};

struct lateness {
    uint64_t open, never, cut; /* start states where the goal is false; may never hold; is undecided */
    uint64_t held; /* start states that can reach a timelock */
    uint64_t asked; /* start states that satisfy the left side of a `leads_to`; otherwise all */
    uint64_t bounds; /* mask of the bounds that blocked a step */
    uint32_t worst, ticks, first_cut;
};

API void late_free(struct late *l)
{
    if (!l)
        return;
    free(l->first), free(l->to), free(l->ticks), free(l->part);
    free(l);
}

API struct late *late_new(struct graph *g)
{
    struct late *l = calloc(1, sizeof *l);
    if (l)
        l->graph = g;
    return l;
}

API uint64_t late_steps(const struct late *l) { return l->count; }
API const uint64_t *late_first(const struct late *l) { return l->first; }
API const uint32_t *late_to(const struct late *l) { return l->to; }
API const uint32_t *late_ticks(const struct late *l) { return l->ticks; }
API const uint32_t *late_part(const struct late *l) { return l->part; }

/* Build the graph of all states that are reachable before the goal holds. The bounds in `harmless` are recorded,
 * but leave no state undecided. */
static int late_expand(struct late *l, int phase, uint64_t harmless, uint64_t *bounds)
{
    struct graph *g = l->graph;
    for (uint64_t number = 0; number < g->count; number++) {
        uint64_t source[MODEL_WORDS];
        copy_state(source, state_at(g, number));
        if (!reserve(g, &l->first, &l->first_room, number + 2, sizeof *l->first))
            return 0;
        l->first[number] = l->first[number + 1] = l->count;
        if (l->subject < 0 ? holds(source, 0) : model_holds(source, 1, l->subject)) {
            g->flags[number] |= GOOD | COMES;
            continue;
        }
        if (!expand_state(g, source, phase) ||
            !reserve(g, &l->to, &l->to_room, l->count + g->lister->listed_count, sizeof *l->to))
            return 0;
        const uint64_t passed = g->lister->workers[0]->bounds;
        if (passed & ~harmless)
            g->flags[number] |= BEYOND;
        *bounds |= passed;
        for (uint64_t i = 0; i < g->lister->listed_count; i++) {
            const uint32_t label = g->lister->listed_steps[i], tick = ACTION(label) == MODEL_TICK ? TICKS : 0;
            const uint32_t owed = SORT(label) == SORT_DELIVER || SORT(label) == SORT_TIMEOUT ? OWED : 0;
            if (!tick && same_state(listed_at(g, i), source))
                continue;
            const uint32_t to = successor_add(g, i, (uint32_t)number);
            if (to >= OWED)
                return to == NOBODY ? 0 : graph_stop(g, NO_MEMORY);
            l->to[l->count++] = to | tick | owed;
        }
        l->first[number + 1] = l->count;
    }
    return 1;
}

/* Set HELD on the states from which mandatory steps lead to no tick, goal or bound. Most edges lead to states with
 * higher numbers, so the backward iteration reaches its fixed point in a few rounds. */
static void late_hold(struct late *l)
{
    struct graph *g = l->graph;
    for (int changed = 1; changed && keep_going(g);) {
        changed = 0;
        for (uint64_t i = g->count; i-- > 0;) {
            if (g->flags[i] & MOVES)
                continue;
            int moves = g->flags[i] & (GOOD | BEYOND);
            for (uint64_t at = l->first[i]; at < l->first[i + 1] && !moves; at++)
                moves = l->to[at] & TICKS || (l->to[at] & OWED && g->flags[l->to[at] & TARGET] & MOVES);
            if (moves)
                g->flags[i] |= MOVES, changed = 1;
        }
    }
    for (uint64_t i = 0; i < g->count; i++)
        if (!(g->flags[i] & MOVES))
            g->flags[i] |= HELD;
}

/* Compute the ticks and flags of a component. All other components that it reaches must be complete. */
static void late_close(struct late *l, const uint32_t *members, uint64_t count, uint32_t name)
{
    struct graph *g = l->graph;
    uint32_t most = 0;
    uint8_t found = 0;
    for (uint64_t i = 0; i < count; i++)
        l->part[members[i]] = name;
    for (uint64_t i = 0; i < count; i++)
        for (uint64_t at = l->first[members[i]]; at < l->first[members[i] + 1]; at++) {
            const uint32_t to = l->to[at] & TARGET, tick = !!(l->to[at] & TICKS);
            uint32_t ticks = l->ticks[to];
            if (l->part[to] == name) {
                ticks = tick ? NEVER : 0;
                found |= tick ? ROUND : 0;
            } else if (ticks != NEVER) {
                ticks += tick;
            }
            found |= g->flags[to] & (COMES | BEYOND | HELD);
            if (ticks > most)
                most = ticks;
        }
    for (uint64_t i = 0; i < count; i++) {
        l->ticks[members[i]] = most;
        g->flags[members[i]] |= found;
    }
}

struct visit {
    uint32_t state;
    uint64_t at; /* index of the next edge to visit */
};

static int late_count(struct late *l)
{
    struct graph *g = l->graph;
    if (!graph_affords(g, g->count * (5 * sizeof(uint32_t) + sizeof(struct visit))))
        return graph_stop(g, NO_MEMORY);
    uint32_t *order = calloc(ARRAY(g->count), sizeof *order), *least = malloc(ARRAY(g->count) * sizeof *least);
    uint32_t *open = malloc(ARRAY(g->count) * sizeof *open);
    struct visit *visits = malloc(ARRAY(g->count) * sizeof *visits);
    l->ticks = calloc(ARRAY(g->count), sizeof *l->ticks);
    l->part = malloc(ARRAY(g->count) * sizeof *l->part);
    if (!order || !least || !open || !visits || !l->ticks || !l->part) {
        free(order), free(least), free(open), free(visits);
        return graph_stop(g, NO_MEMORY);
    }
    memset(l->part, 0xff, ARRAY(g->count) * sizeof *l->part); /* no component assigned yet */
    uint32_t next = 0;
    uint64_t open_count = 0;
    for (uint64_t root = 0; root < g->count; root++) {
        uint64_t depth = 0;
        if (!order[root])
            visits[depth++] = (struct visit){(uint32_t)root, l->first[root]};
        while (depth) {
            struct visit *v = &visits[depth - 1];
            const uint32_t state = v->state;
            if (!order[state]) {
                order[state] = least[state] = ++next;
                open[open_count++] = state;
                if (!(next & 0xfffff) && !keep_going(g))
                    break;
            }
            if (v->at < l->first[state + 1]) {
                const uint32_t to = l->to[v->at++] & TARGET;
                if (!order[to])
                    visits[depth++] = (struct visit){to, l->first[to]};
                else if (l->part[to] == NOBODY && order[to] < least[state])
                    least[state] = order[to];
                continue;
            }
            depth--;
            if (depth && least[state] < least[visits[depth - 1].state])
                least[visits[depth - 1].state] = least[state];
            if (least[state] == order[state]) {
                uint64_t begin = open_count;
                while (open[--begin] != state)
                    ;
                late_close(l, open + begin, open_count - begin, state);
                open_count = begin;
            }
        }
        if (g->status)
            break;
    }
    free(order), free(least), free(open), free(visits);
    return !g->status;
}

/* Compute the worst-case delay of the goal from the graph's current states. Returns a status. */
API int late_find(struct late *l, int phase, uint64_t harmless, int64_t subject, struct lateness *out)
{
    struct graph *g = l->graph;
    l->asked = g->count;
    l->subject = subject;
    g->bounds = 0;
    *out = (struct lateness){.worst = NOBODY, .first_cut = NOBODY};
    if (!late_expand(l, phase, harmless, &out->bounds))
        return g->status;
    late_hold(l);
    if (!late_count(l))
        return g->status;
    for (uint64_t i = 0; i < l->asked; i++) {
        if (subject >= 0 && !model_holds(state_at(g, i), 0, subject))
            continue;
        out->asked++;
        out->open += !(g->flags[i] & GOOD);
        out->never += l->ticks[i] == NEVER;
        out->held += l->ticks[i] != NEVER && (g->flags[i] & HELD) != 0;
        if (l->ticks[i] > out->ticks || (out->worst == NOBODY && !(g->flags[i] & GOOD))) {
            out->worst = (uint32_t)i;
            out->ticks = l->ticks[i];
        }
        if ((!(g->flags[i] & COMES) || g->flags[i] & BEYOND) && l->ticks[i] != NEVER && !out->cut++)
            out->first_cut = (uint32_t)i;
    }
    return keep_going(g) ? EXHAUSTED : g->status;
}
