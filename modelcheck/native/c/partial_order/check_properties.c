/* Evaluate the properties on all states that a stored state represents, after follow.c has explored each process. */

#ifndef MOST_VIEWS
#define MOST_VIEWS 65536 /* maximum number of combinations per evaluation of a property */
#endif

/* The moves of one process that a property can distinguish. A process that takes no step is represented by a
 * self-loop. */
struct views {
    struct move *moves;
    uint32_t count;
};

static inline int look_alike(const struct ahead *a, uint32_t p, uint32_t one, uint32_t other, const uint64_t *seen)
{
    uint64_t different = 0;
    for (int i = 0; i < WORDS_OF(p); i++)
        different |= (a->followed.locals[one].row[i] ^ a->followed.locals[other].row[i]) & seen[i];
    return different == 0;
}

static inline void view_add(const struct ahead *a, uint32_t p, struct views *v, struct move m, const uint64_t *seen)
{
    for (uint32_t i = 0; i < v->count; i++)
        if (look_alike(a, p, v->moves[i].to, m.to, seen) && look_alike(a, p, v->moves[i].from, m.from, seen))
            return;
    v->moves[v->count++] = m;
}

static inline struct views views_at_rest(const struct ahead *a, uint32_t p, const uint64_t *seen, struct move *room)
{
    const uint16_t first = (uint16_t)a->first_local[p];
    struct views v = {room, 1};
    uint64_t varies = 0;
    room[0] = (struct move){first, first, first};
    for (int i = 0; i < WORDS_OF(p); i++)
        varies |= a->varies[ROW_OF(p) + i] & seen[i];
    for (uint32_t i = first + 1u; varies && i < a->first_local[p + 1]; i++)
        if (!a->followed.locals[i].is_visible)
            view_add(a, p, &v, (struct move){(uint16_t)i, (uint16_t)i, (uint16_t)i}, seen);
    return v;
}

static inline struct views views_moving(const struct ahead *a, uint32_t p, const uint64_t *seen,
                                        const uint64_t *judged, struct move *room)
{
    struct views v = {room, 0};
    for (uint32_t i = a->first_move[p]; i < a->first_move[p + 1]; i++)
        if (!look_alike(a, p, a->followed.moves[i].from, a->followed.moves[i].to, judged))
            view_add(a, p, &v, a->followed.moves[i], seen);
    return v;
}

/* Evaluate a property on all combinations of the views of the processes in `some`. The other processes keep their
 * values in `from` and `rows`. Both arrays are restored before returning. */
static inline int is_found_in_some(struct ahead *a, uint32_t property, int64_t me, const uint32_t *some,
                                   const struct views *views, uint32_t count, uint64_t *from, uint64_t *rows)
{
    uint32_t at[PROCESSES], changed = count;
    int found = 0;
    for (uint32_t k = 0; k < count; k++)
        at[k] = 0;
    for (;;) {
        for (uint32_t k = 0; k < changed; k++) {
            const struct move m = views[k].moves[at[k]];
            copy_words(from + ROW_OF(some[k]), a->followed.locals[m.from].row, WORDS_OF(some[k]));
            copy_words(rows + ROW_OF(some[k]), a->followed.locals[m.to].row, WORDS_OF(some[k]));
        }
        if ((found = is_found(property, from, rows, me))) {
            for (a->shown_count = 0; a->shown_count < count; a->shown_count++)
                a->shown[a->shown_count] = views[a->shown_count].moves[at[a->shown_count]].from;
            break;
        }
        for (changed = 0; changed < count && ++at[changed] == views[changed].count; changed++)
            at[changed] = 0;
        if (changed++ == count)
            break;
    }
    for (uint32_t k = 0; k < count; k++) {
        copy_words(from + ROW_OF(some[k]), a->followed.locals[a->first_local[some[k]]].row, WORDS_OF(some[k]));
        copy_words(rows + ROW_OF(some[k]), a->followed.locals[a->first_local[some[k]]].row, WORDS_OF(some[k]));
    }
    return found;
}

/* Evaluate a property that reads only the variables of its subject process, so that no combinations are needed. A state
 * property can still read the messages and the leadership history in other rows, so those must not show a visible step. */
static int is_found_alone(struct ahead *a, uint32_t property, uint64_t *from, uint64_t *rows)
{
    const struct graph *g = &a->followed;
    const struct read_set *s = &read_sets[property];
    const struct move *first = NULL, *last = NULL; /* the first and last moves that the property applies to */
    for (const struct move *m = g->moves; s->in_step && m < g->moves + g->move_count; m++) {
        const uint32_t p = g->locals[m->from].process;
        if (look_alike(a, p, m->from, m->to, s->own[KIND_OF(p)]))
            continue;
        first = first ? first : m;
        last = m;
        if (p < s->first || p >= s->last)
            continue;
        copy_words(from + ROW_OF(p), g->locals[m->from].row, WORDS_OF(p));
        copy_words(rows + ROW_OF(p), g->locals[m->to].row, WORDS_OF(p));
        if (is_found(property, from, rows, p - s->first)) {
            a->shown[0] = m->from;
            a->shown_count = 1;
            return 1;
        }
    }
    for (uint32_t p = s->first; p < s->last; p++) {
        /* A step property is evaluated for every process, including those that do not take the step. */
        const struct move *others = first && g->locals[first->from].process == p ? last : first;
        if (s->in_step && (!others || g->locals[others->from].process == p))
            continue;
        for (uint32_t i = a->first_local[p]; i < a->first_local[p + 1]; i++) {
            if (g->locals[i].is_visible)
                continue;
            copy_words(rows + ROW_OF(p), g->locals[i].row, WORDS_OF(p));
            if (is_found(property, rows, rows, p - s->first)) {
                a->shown[0] = (uint16_t)i;
                a->shown_count = 1;
                if (others)
                    a->shown[a->shown_count++] = others->from;
                return 1;
            }
        }
    }
    return 0;
}

/* The views of each process: of[0] as a bystander, and of[1] as a process of which the property sees all that it
 * reads. */
struct views_of_all {
    struct views of[2][PROCESSES];
};

/* Evaluate a property for the subject `me`, with `one` and `other` as the processes that it names. Returns 0 if
 * there are too many combinations. */
static inline int look_at(struct worker *w, uint32_t property, const struct views_of_all *all, uint32_t actor,
                          uint32_t me, uint32_t one, uint32_t other, int *is_wanted, uint64_t *from, uint64_t *rows)
{
    struct views views[PROCESSES];
    uint32_t some[PROCESSES], count = 0;
    uint64_t combinations = 1;
    for (uint32_t p = 0; p < PROCESSES; p++) {
        views[count] = all->of[p == me || p == one || p == other][p];
        if ((combinations *= views[count].count) > MOST_VIEWS)
            return 0;
        some[count] = p;
        count += p == actor || views[count].count > 1;
    }
    if (*is_wanted &&
        is_found_in_some(&w->ahead, property, me - read_sets[property].first, some, views, count, from, rows)) {
        found_in_step(w, property);
        *is_wanted = 0;
    }
    return 1;
}

/* Call look_at() for each subject and each choice of named processes. Most processes have no additional views when
 * they are named, and those choices are skipped. */
static inline int look_at_each(struct worker *w, uint32_t property, const struct views_of_all *all, uint32_t actor,
                               int *is_wanted, uint64_t *from, uint64_t *rows)
{
    const struct read_set *s = &read_sets[property];
    for (uint32_t me = s->first; me < s->last; me++) {
        uint32_t more[PROCESSES + 2], count = 0;
        for (uint32_t p = 0; s->named && p < PROCESSES; p++)
            if (p != me && all->of[1][p].count > all->of[0][p].count)
                more[count++] = p;
        while (count < s->named || !count)
            more[count++] = PROCESSES;
        for (uint32_t i = 0; i < count; i++)
            for (uint32_t j = s->named < 2 ? i : i + 1; j < (s->named < 2 ? i + 1 : count); j++)
                if (!look_at(w, property, all, actor, me, more[i], more[j], is_wanted, from, rows))
                    return 0;
    }
    return 1;
}

/* Evaluate a property on all states that the stored state represents. Returns 0 if there are too many combinations. */
static int look_for(struct worker *w, uint32_t property, uint64_t *from, uint64_t *rows)
{
    struct ahead *a = &w->ahead;
    const struct read_set *s = &read_sets[property];
    struct views_of_all all;
    struct move *room = a->views;
    int is_wanted = !w->decided[property];
    for (uint32_t p = 0; p < PROCESSES; p++) {
        room += (all.of[0][p] = views_at_rest(a, p, s->others[KIND_OF(p)], room)).count;
        room += (all.of[1][p] = views_at_rest(a, p, s->own[KIND_OF(p)], room)).count;
    }
    if (!s->in_step)
        return look_at_each(w, property, &all, PROCESSES, &is_wanted, from, rows);
    for (uint32_t p = 0; p < PROCESSES; p++) {
        const struct views as_other = all.of[0][p], as_own = all.of[1][p];
        const uint64_t *const own = s->own[KIND_OF(p)];
        all.of[0][p] = views_moving(a, p, s->others[KIND_OF(p)], own, room);
        all.of[1][p] = views_moving(a, p, own, own, room + all.of[0][p].count);
        if (all.of[0][p].count && !look_at_each(w, property, &all, p, &is_wanted, from, rows))
            return 0;
        all.of[0][p] = as_other;
        all.of[1][p] = as_own;
    }
    return 1;
}

/* Compute `varies`, and return the number of states that the stored state represents. */
static double states_at_rest(struct ahead *a)
{
    double states = 1;
    memset(a->varies, 0, sizeof a->varies);
    for (uint32_t p = 0; p < PROCESSES; p++) {
        const struct local_state *first = &a->followed.locals[a->first_local[p]];
        uint32_t silent = 0;
        for (const struct local_state *local = first; local < a->followed.locals + a->first_local[p + 1]; local++) {
            silent += !local->is_visible;
            for (int i = 0; i < WORDS_OF(p); i++)
                a->varies[ROW_OF(p) + i] |= local->is_visible ? 0 : local->row[i] ^ first->row[i];
        }
        states *= silent;
    }
    return states;
}

/* Evaluate all properties. Returns 0 if there are too many combinations. That result must not depend on earlier
 * hits: not every engine shares them with its threads, so the engines would otherwise stop at different points. */
static int look_for_all(struct worker *w, const uint64_t *stored)
{
    const int are_few = states_at_rest(&w->ahead) <= MOST_VIEWS;
    for (uint32_t property = 1; property < TOO_MUCH; property++) {
        uint64_t from[ROW_WORDS], rows[ROW_WORDS];
        if (w->decided[property] && (read_sets[property].is_alone || (are_few && !read_sets[property].in_step)))
            continue;
        memcpy(from, stored, sizeof from);
        memcpy(rows, stored, sizeof rows);
        if (read_sets[property].is_alone) {
            if (is_found_alone(&w->ahead, property, from, rows))
                found_in_step(w, property);
        } else if (!look_for(w, property, from, rows)) {
            return 0;
        }
    }
    return 1;
}
