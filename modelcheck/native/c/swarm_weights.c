/* Step probabilities for random walks, as in swarm testing. Each walk draws its own bias: one lets time pass and delays
 * messages, while another crashes many processes. This file is compiled between random.c and walk.c.
 *
 * An election takes many steps, and a uniform walk nearly always disturbs it with a timeout or a duplicate. Most walks
 * therefore prefer the deliveries that they have enabled themselves, and avoid repeating a move. See LABEL_EVENT in
 * search.h. All weights are binary logarithms. */
#define MOVES 1024 /* size of the hash table of moves; a collision only changes a weight */
#define AVOIDED 32
#define USUAL 40
#define FAVOURED 43
#define PAUSE_PENALTY 16

enum familiarity { UNSEEN, OLD, FRESH, REPEATED };

struct bias {
    uint64_t paused;            /* the processes that hardly take any steps */
    int orderliness;            /* how strongly the walk prefers fresh deliveries, from 0 to 3 */
    int has_moved;
    uint8_t weights[EVENTS];    /* 0: not drawn yet */
    uint8_t familiarity[MOVES];
};

/* Draw a bias. Most walks pause some processes, so that a bare majority, or as few as two, go on without them. Those
 * are often `notable`, the processes for whose rare states the start of the walk was chosen. */
static struct bias draw_bias(uint64_t notable, uint64_t *seed)
{
    const int processes = MODEL_PROCESSES < NO_PROCESS ? MODEL_PROCESSES : NO_PROCESS, minority = (processes - 1) / 2;
    struct bias bias = {.orderliness = below(seed, 8) ? 1 + (int)below(seed, 3) : 0};
    if (notable && __builtin_popcountll(notable) <= minority && below(seed, 3) == 0) {
        bias.paused = notable;
        return bias;
    }
    const int wanted = processes < 3 || below(seed, 2) ? minority : (int)below(seed, (uint64_t)processes - 1);
    while (__builtin_popcountll(bias.paused) < wanted)
        bias.paused |= UINT64_C(1) << below(seed, (uint64_t)processes);
    return bias;
}

static inline uint8_t *find_familiarity(struct bias *bias, uint32_t move)
{
    return bias->familiarity + home_slot(move * UINT64_C(0x9e3779b97f4a7c15), MOVES);
}

static int weigh_move(struct bias *bias, uint32_t move, uint64_t *seed)
{
    const uint32_t event = move % EVENTS, process = move / EVENTS % (NO_PROCESS + 1);
    const int is_delivery = event % 2;
    if (!bias->weights[event]) {
        const uint64_t lot = below(seed, 16);
        bias->weights[event] = lot < (is_delivery && bias->orderliness ? 1u : 6u) ? AVOIDED : lot < 13 ? USUAL : FAVOURED;
    }
    int weight = bias->weights[event];
    if (process == NO_PROCESS)
        return weight;
    uint8_t *familiarity = find_familiarity(bias, move);
    if (*familiarity == UNSEEN)
        *familiarity = bias->has_moved ? FRESH : OLD;
    if (*familiarity == REPEATED)
        weight -= (is_delivery ? 3 : 1) * bias->orderliness;
    else if (*familiarity == FRESH && is_delivery)
        weight += 2 * bias->orderliness;
    return bias->paused >> process & 1 ? weight - PAUSE_PENALTY : weight;
}

/* Return the index of the next move. The moves of one event share its weight, so an event that many processes can handle
 * is no likelier than one that only a single process can. `sums` is scratch space. */
static uint64_t choose_move(struct bias *bias, const uint32_t *moves, uint64_t *sums, uint64_t count, uint64_t *seed)
{
    uint32_t alike[EVENTS] = {0};
    uint64_t sum = 0, chosen = 0;
    for (uint64_t k = 0; k < count; k++)
        alike[moves[k] % EVENTS]++;
    for (uint64_t k = 0; k < count; k++)
        sums[k] = sum += (UINT64_C(1) << weigh_move(bias, moves[k], seed)) / alike[moves[k] % EVENTS] + 1;
    for (const uint64_t lot = below(seed, sum); sums[chosen] <= lot;)
        chosen++;
    *find_familiarity(bias, moves[chosen]) = REPEATED;
    bias->has_moved = 1;
    return chosen;
}
