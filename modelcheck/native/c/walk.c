/* Coverage-guided random walks over packed states, for models that are too large for an exhaustive search. This file
 * is compiled after swarm_weights.c, and without a model. See walk_model.h.
 *
 * A walk starts from a state with a rare feature. Of the known ones, it is the cheapest, and then the shallowest.
 *
 * Walks run in rounds. The walks of a round see only the results of earlier rounds, and are merged in order when the
 * round ends. The results therefore depend only on the seed and not on the number of threads, unless a limit ends a
 * round early. */
#define ROUND 64       /* walks per round */
#define LONGEST 64     /* maximum steps per walk */
#define DEEPEST 100000 /* maximum steps from the initial state */
#define FURTHER 2048 /* additional walks after a violation, to find a shorter trace */
#define ROOT 1
#define PAIRS (MODEL_PROCESSES * (MODEL_PROCESSES + 1) / 2)
#define MODEL_FEATURES (MODEL_VIEWS * PAIRS)
#define WALKED 6 /* extends enum status: the requested number of walks is complete */
#define USUAL_BYTES (UINT64_C(1) << 28)

struct walk_options {
    uint64_t seed;
    uint64_t walks;        /* 0: no limit */
    uint64_t steps;        /* a budget of listed successors, which is spent only while states are new; 0: none */
    uint64_t memory_bytes; /* 0: USUAL_BYTES */
    double seconds;        /* 0: no limit */
    uint32_t threads;
    uint32_t max_depth;
};

struct walk_figures {
    uint64_t walks, steps, states, depth, bytes, bounds;
    uint32_t property, in_step, length; /* the violation; `length` counts the states of its trace, or is 0 */
};

/* A state in the tree of known paths. */
struct node {
    uint32_t parent, depth;
    uint64_t state[];
};
#define NODE_BYTES (sizeof(struct node) + STATE_BYTES)

/* A feature value: how often it was seen, how many walks started from it, and the best node that has it. */
struct place {
    uint32_t seen, begun, node;
    uint16_t cost, pair; /* the cost of that node, and which of its pairs has the feature */
};

struct walked {
    uint32_t begin, place, length; /* the start node, the start feature and the number of steps taken */
    uint32_t violated, property, in_step;
    uint64_t steps;
    uint16_t costs[LONGEST + 1];
    uint64_t hashes[LONGEST + 1];
    uint64_t *states, *features; /* those of each of the LONGEST + 1 positions */
};

struct walker {
    struct worker *worker;
    struct walks *all;
    struct listing listing;
    uint64_t *sums; /* one per listed successor */
    uint64_t padding[LINE_WORDS]; /* keeps `listing` out of the next thread's cache line */
};

struct walks {
    struct walk_options options;
    char *nodes;
    uint64_t node_count, node_room;
    struct place *places;
    uint32_t *known; /* for each view, the indices of the places that have a node */
    uint64_t place_mask, *known_count;
    uint64_t *met, met_mask; /* bit set of the hashes of visited states */
    uint64_t *levels;
    struct walked *round;
    uint64_t *round_words; /* the states and features of `round` */
    struct walker walkers[ROUND];
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    uint32_t waiting, in_round;
    uint64_t turn, walks_at_new_state;
    _Atomic uint32_t taken;
    _Atomic int stop, cancel;
    int done, status;
    double started, finished;
    struct walk_figures figures;
    uint64_t *covered;
    uint8_t *witnessed;
    uint64_t *way; /* the trace of the violation */
};

static inline struct node *node_at(struct walks *s, uint64_t at) { return (struct node *)(s->nodes + at * NODE_BYTES); }

static inline struct place *place_of(struct walks *s, uint64_t feature) { return s->places + (feature & s->place_mask); }

static inline uint32_t *known_in(struct walks *s, uint64_t view) { return s->known + view * (s->place_mask + 1); }

static uint64_t processes_of_pair(uint32_t pair)
{
    uint32_t first = 0;
    for (; pair >= MODEL_PROCESSES - first; first++)
        pair -= MODEL_PROCESSES - first;
    return UINT64_C(1) << first % NO_PROCESS | UINT64_C(1) << (first + pair) % NO_PROCESS;
}

/* Choose the start of a walk by tournament: among 16 random features of one view, prefer one that was rarely seen and
 * rarely used as a start. The coarsest view gets most walks, and one walk in 16 starts from the initial state. */
static void begin_somewhere(struct walks *s, struct walked *l, uint64_t *seed)
{
    l->begin = ROOT;
    l->place = UINT32_MAX;
    const uint64_t view = below(seed, 2) ? 0 : below(seed, MODEL_VIEWS);
    if (s->known_count[view] == 0 || below(seed, 16) == 0)
        return;
    double least = 0;
    for (int i = 0; i < 16; i++) {
        const uint32_t at = known_in(s, view)[below(seed, s->known_count[view])];
        const struct place *p = s->places + at;
        const double score = (double)p->seen * (1.0 + p->begun);
        if (node_at(s, p->node)->depth < s->options.max_depth && (l->place == UINT32_MAX || score < least)) {
            least = score;
            l->place = at;
            l->begin = p->node;
        }
    }
}

/* Return the number of successors of a state, which are then listed, or UINT64_MAX if memory runs out. */
static uint64_t list(struct walker *walker, const uint64_t *state)
{
    struct listing *const all = &walker->listing;
    for (;;) {
        linked_model.list(walker->worker, state, all);
        if (all->count <= all->room)
            return all->count;
        const uint64_t room = 2 * all->count;
        uint64_t *rows = realloc(all->rows, room * ROW_WORDS * sizeof *rows);
        if (rows)
            all->rows = rows;
        uint32_t *moves = realloc(all->moves, room * sizeof *moves);
        if (moves)
            all->moves = moves;
        uint64_t *sums = realloc(walker->sums, room * sizeof *sums);
        if (sums)
            walker->sums = sums;
        if (!rows || !moves || !sums)
            return UINT64_MAX;
        all->room = room;
    }
}

/* Choose one of the listed successors, and pack it into `next`. */
static void take_move(struct walker *walker, struct bias *bias, uint64_t *seed, uint64_t *next)
{
    const struct listing *const all = &walker->listing;
    linked_model.pack(all->rows + choose_move(bias, all->moves, walker->sums, all->count, seed) * ROW_WORDS, next);
}

static void walker_free(struct walker *walker)
{
    free(walker->worker);
    free(walker->listing.rows);
    free(walker->listing.moves);
    free(walker->sums);
}

/* Return whether the last checks found a violation. */
static int is_violated(struct worker *w, struct walked *l)
{
    const int property = linked_model.take_violation(w);
    if (property < 0)
        return 0;
    l->violated = 1;
    l->property = (uint32_t)property;
    l->in_step = linked_model.property_kinds[property] == VIOLATED_STEP;
    return 1;
}

static void walk(struct walker *walker, struct walked *l, uint64_t number)
{
    struct walks *s = walker->all;
    uint64_t seed = s->options.seed * UINT64_C(0xd1342543de82ef95) + number;
    chance(&seed);
    l->length = l->violated = 0;
    l->steps = 0;
    begin_somewhere(s, l, &seed);
    const struct node *from = node_at(s, l->begin);
    copy_state(l->states, from->state);
    const uint32_t longest = 8u << below(&seed, 4);
    struct bias bias = draw_bias(l->place == UINT32_MAX ? 0 : processes_of_pair(s->places[l->place].pair), &seed);
    struct worker *w = walker->worker;
    while (l->length < longest && from->depth + l->length < s->options.max_depth && !atomic_load(&s->stop)) {
        if (atomic_load_explicit(&s->cancel, memory_order_relaxed))
            atomic_store(&s->stop, CANCELLED);
        else if (s->options.seconds > 0 && now() - s->started > s->options.seconds)
            atomic_store(&s->stop, NO_TIME);
        uint64_t *const state = l->states + (uint64_t)l->length * MODEL_WORDS, *const next = state + MODEL_WORDS;
        const uint64_t count = list(walker, state);
        if (count == UINT64_MAX)
            atomic_store(&s->stop, NO_MEMORY);
        if (count == UINT64_MAX)
            return;
        l->steps += count;
        if (is_violated(w, l) || count == 0)
            return;
        take_move(walker, &bias, &seed, next);
        l->hashes[++l->length] = hash_state(next);
        linked_model.check(w, next);
        if (is_violated(w, l))
            return;
        l->costs[l->length] = (uint16_t)linked_model.features(next, l->features + (uint64_t)l->length * MODEL_FEATURES);
    }
}

/* ---- between rounds ---- */

static void forget_all(struct walks *s)
{
    s->node_count = ROOT + 1;
    memset(s->known_count, 0, MODEL_VIEWS * sizeof *s->known_count);
    memset(s->places, 0, (s->place_mask + 1) * sizeof *s->places);
}

static void meet_state(struct walks *s, uint64_t hash, uint32_t depth)
{
    const uint64_t bit = hash & s->met_mask, mask = UINT64_C(1) << (bit & 63);
    if (s->met[bit >> 6] & mask)
        return;
    s->met[bit >> 6] |= mask;
    s->figures.states++;
    s->levels[depth]++;
    if (depth > s->figures.depth)
        s->figures.depth = depth;
}

/* Store the trace to the end of a walk, unless a counterexample that is at most as long is already known. */
static void keep_way(struct walks *s, const struct walked *l)
{
    const uint32_t depth = node_at(s, l->begin)->depth, length = depth + l->length + 1;
    if (s->way && length + l->in_step >= s->figures.length + s->figures.in_step)
        return;
    uint64_t *way = malloc(length * STATE_BYTES);
    if (!way)
        return;
    for (uint32_t at = l->begin, i = depth + 1; i-- > 0; at = node_at(s, at)->parent)
        copy_state(way + (uint64_t)i * MODEL_WORDS, node_at(s, at)->state);
    memcpy(way + (uint64_t)(depth + 1) * MODEL_WORDS, l->states + MODEL_WORDS, l->length * STATE_BYTES);
    free(s->way);
    s->way = way;
    s->figures.length = length;
    s->figures.property = l->property;
    s->figures.in_step = l->in_step;
    s->options.max_depth = length - 2 + l->in_step; /* from now on, look only for shorter traces */
}

static void learn(struct walks *s, struct walked *l)
{
    const uint32_t depth = node_at(s, l->begin)->depth;
    uint32_t at = l->begin, kept = 0; /* the last node on the walk, and its position in the walk */
    if (l->place != UINT32_MAX)
        s->places[l->place].begun++;
    for (uint32_t k = 1; k <= l->length; k++)
        __builtin_prefetch(s->met + ((l->hashes[k] & s->met_mask) >> 6), 1);
    for (uint32_t k = 1; k <= l->length; k++) {
        meet_state(s, l->hashes[k], depth + k);
        if (l->violated && k == l->length && !l->in_step)
            break; /* the violating state's features were not computed */
        for (int i = 0; i < MODEL_FEATURES; i++) {
            struct place *p = place_of(s, l->features[(uint64_t)k * MODEL_FEATURES + i]);
            p->seen += p->seen < UINT32_MAX;
            if (p->node && (p->cost == l->costs[k] ? node_at(s, p->node)->depth <= depth + k : p->cost < l->costs[k]))
                continue;
            for (; kept < k; kept++) {
                struct node *n = node_at(s, s->node_count);
                n->parent = at;
                n->depth = depth + kept + 1;
                copy_state(n->state, l->states + (uint64_t)(kept + 1) * MODEL_WORDS);
                at = (uint32_t)s->node_count++;
            }
            if (!p->node)
                known_in(s, i / PAIRS)[s->known_count[i / PAIRS]++] = (uint32_t)(p - s->places);
            if (l->costs[k] < p->cost) /* more can follow from a cheaper state, so the feature counts as new */
                *p = (struct place){.seen = 1};
            p->node = at;
            p->cost = l->costs[k];
            p->pair = (uint16_t)(i % PAIRS);
        }
    }
}

/* Merge the walks of a round in order. All walkers must be waiting. Returns whether there is another round. */
static int round_finish(struct walks *s)
{
    const uint64_t states_before = s->figures.states;
    for (uint32_t i = 0; i < s->in_round; i++) {
        struct walked *l = s->round + i;
        s->figures.steps += l->steps;
        if (l->violated)
            keep_way(s, l);
        learn(s, l);
    }
    s->figures.walks += s->in_round;
    if (s->node_count + (uint64_t)ROUND * LONGEST > s->node_room)
        forget_all(s);
    if (s->way && (!s->options.walks || s->options.walks > s->figures.walks + FURTHER))
        s->options.walks = s->figures.walks + FURTHER;
    if (s->figures.states > states_before)
        s->walks_at_new_state = s->figures.walks;
    const int has_stalled = s->figures.walks > 2 * s->walks_at_new_state + FURTHER;
    if (s->options.steps && (s->figures.steps >= s->options.steps || has_stalled))
        s->options.walks = s->figures.walks;
    const uint64_t left = s->options.walks > s->figures.walks ? s->options.walks - s->figures.walks
                                                              : s->options.walks ? 0 : ROUND;
    s->in_round = left < ROUND ? (uint32_t)left : ROUND;
    atomic_store(&s->taken, 0);
    const int ended = atomic_load(&s->stop) ? atomic_load(&s->stop) : left && s->options.max_depth ? 0 : WALKED;
    s->status = ended && s->way ? VIOLATION : ended;
    return ended == 0;
}

static void *walker_run(void *argument)
{
    struct walker *walker = argument;
    struct walks *s = walker->all;
    for (int more = 1; more;) {
        for (uint32_t i; (i = atomic_fetch_add(&s->taken, 1)) < s->in_round;)
            walk(walker, s->round + i, s->figures.walks + i);
        pthread_mutex_lock(&s->mutex);
        const uint64_t turn = s->turn;
        if (++s->waiting == s->options.threads) {
            s->done = !round_finish(s);
            s->waiting = 0;
            s->turn++;
            pthread_cond_broadcast(&s->wake);
        }
        while (s->turn == turn)
            pthread_cond_wait(&s->wake, &s->mutex);
        more = !s->done;
        pthread_mutex_unlock(&s->mutex);
    }
    return NULL;
}

/* ---- interface ---- */

API void walks_free(struct walks *s)
{
    if (!s)
        return;
    for (int i = 0; i < ROUND; i++)
        walker_free(s->walkers + i);
    free(s->round_words);
    free(s->known_count);
    free(s->covered);
    free(s->witnessed);
    free(s->nodes);
    free(s->places);
    free(s->known);
    free(s->met);
    free(s->levels);
    free(s->round);
    free(s->way);
    pthread_mutex_destroy(&s->mutex);
    pthread_cond_destroy(&s->wake);
    free(s);
}

static uint64_t power_within(uint64_t count)
{
    uint64_t power = 64;
    while (2 * power <= count)
        power *= 2;
    return power;
}

API struct walks *walks_new(const struct walk_options *options)
{
    struct walks *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    s->options = *options;
    if (s->options.threads < 1)
        s->options.threads = 1;
    if (s->options.threads > ROUND)
        s->options.threads = ROUND;
    if (s->options.max_depth > DEEPEST)
        s->options.max_depth = DEEPEST;
    const uint64_t wanted = s->options.memory_bytes, bytes = wanted && wanted < USUAL_BYTES ? wanted : USUAL_BYTES;
    const uint64_t places = power_within(bytes / 4 / (sizeof *s->places + MODEL_VIEWS * sizeof *s->known));
    const uint64_t bits = power_within(bytes);
    s->place_mask = places - 1;
    s->met_mask = bits - 1;
    s->node_room = bytes / 2 / NODE_BYTES + 2 * ROUND * LONGEST;
    s->figures.bytes = places * (sizeof *s->places + MODEL_VIEWS * sizeof *s->known) + bits / 8
        + s->node_room * NODE_BYTES;
    pthread_mutex_init(&s->mutex, NULL);
    pthread_cond_init(&s->wake, NULL);
    s->nodes = calloc(s->node_room, NODE_BYTES);
    s->places = calloc(places, sizeof *s->places);
    s->known = calloc(MODEL_VIEWS * places, sizeof *s->known);
    s->met = calloc(bits / 64, sizeof *s->met);
    s->levels = calloc(DEEPEST + 1, sizeof *s->levels);
    s->round = calloc(ROUND, sizeof *s->round);
    const uint64_t walk_words = (uint64_t)(LONGEST + 1) * (MODEL_WORDS + MODEL_FEATURES);
    s->round_words = calloc(ROUND * walk_words, sizeof *s->round_words);
    s->known_count = calloc(MODEL_VIEWS, sizeof *s->known_count);
    s->covered = calloc(COVER_WORDS, sizeof *s->covered);
    s->witnessed = calloc(ARRAY(MODEL_PROPERTIES), sizeof *s->witnessed);
    int is_complete = s->nodes && s->places && s->known && s->met && s->levels && s->round && s->round_words
        && s->known_count && s->covered && s->witnessed;
    for (uint32_t i = 0; is_complete && i < s->options.threads; i++) {
        s->walkers[i] = (struct walker){.worker = calloc(1, linked_model.worker_bytes), .all = s};
        is_complete = s->walkers[i].worker != NULL;
    }
    if (!is_complete) {
        walks_free(s);
        return NULL;
    }
    for (int i = 0; i < ROUND; i++) {
        s->round[i].states = s->round_words + i * walk_words;
        s->round[i].features = s->round[i].states + (LONGEST + 1) * MODEL_WORDS;
    }
    return s;
}

API int walks_run(struct walks *s)
{
    pthread_t threads[ROUND];
    s->started = now();
    /* Generate and check the initial state. */
    struct walker *first = &s->walkers[0];
    struct worker *w = first->worker;
    model_canonical(linked_model.start, node_at(s, ROOT)->state);
    linked_model.check(w, node_at(s, ROOT)->state);
    forget_all(s);
    meet_state(s, hash_state(node_at(s, ROOT)->state), 0);
    struct walked *l = s->round;
    l->begin = ROOT;
    if (is_violated(w, l)) {
        keep_way(s, l);
        s->status = VIOLATION;
    } else {
        s->in_round = s->options.walks && s->options.walks < ROUND ? (uint32_t)s->options.walks : ROUND;
        uint32_t started = 1;
        pthread_mutex_lock(&s->mutex); /* no thread may finish a round until the thread count is final */
        for (; started < s->options.threads; started++)
            if (pthread_create(&threads[started], NULL, walker_run, &s->walkers[started]))
                break;
        s->options.threads = started;
        pthread_mutex_unlock(&s->mutex);
        walker_run(first);
        for (uint32_t i = 1; i < started; i++)
            pthread_join(threads[i], NULL);
    }
    for (uint32_t k = 0; k < s->options.threads; k++)
        linked_model.summarize(s->walkers[k].worker, &s->figures.bounds, s->covered, s->witnessed);
    s->finished = now();
    return s->status;
}

API void walks_cancel(struct walks *s) { atomic_store(&s->cancel, 1); }

/* Report statistics. This may be called while the walks run, but the bounds are set only at the end. */
API void walks_figures(struct walks *s, struct walk_figures *out)
{
    pthread_mutex_lock(&s->mutex);
    *out = s->figures;
    pthread_mutex_unlock(&s->mutex);
}

API double walks_seconds(struct walks *s) { return s->finished - s->started; }
API int walks_covered(struct walks *s, uint32_t point) { return s->covered[point / 64] >> point % 64 & 1; }
API int walks_witnessed(struct walks *s, uint32_t property) { return s->witnessed[property]; }
API void walks_levels(struct walks *s, uint64_t *out)
{
    memcpy(out, s->levels, (s->figures.depth + 1) * sizeof *out);
}
API void walks_way(struct walks *s, uint64_t *out) { memcpy(out, s->way, s->figures.length * STATE_BYTES); }
