/* Step probabilities for random walks, as in swarm testing. Each walk draws its own bias ("taste"): one lets time
 * pass and delays messages, while another crashes many processes. This file is compiled between random.c and walk.c.
 *
 * The model must also define:
 *   MODEL_AMOUNTS               number of quantities that can rise or fall: variables, clocks, messages
 *   model_amounts(state, out)   the value of each quantity */
#define SORTS 256  /* number of step classes that are distinguished in a state */
#define KEENEST 12 /* maximum absolute log2 of a step's bias */

/* An enabled step: its class (a hash of the quantities that it raises and lowers) and its cumulative weight. */
struct offer {
    uint64_t sort, up_to;
};

/* A walk's log2 bias for steps that lower (index 0) or raise (index 1) each quantity. */
struct taste {
    int8_t of[ARRAY(MODEL_AMOUNTS)][2];
};

/* Draw a bias. Negative biases dominate, because a uniform walk rarely leaves something unchanged for long. */
static struct taste taste_drawn(uint64_t *seed)
{
    struct taste taste;
    for (int i = 0; i < MODEL_AMOUNTS; i++)
        for (int rises = 0; rises < 2; rises++) {
            const uint64_t lot = below(seed, 8);
            taste.of[i][rises] = lot < 3 ? -5 : lot < 5 ? 3 : 0;
        }
    return taste;
}

/* Compute the cumulative weights. Steps of one class share a weight, so an action that many processes can take is no
 * likelier than one that only a single process can take. */
static void weigh(const struct taste *taste, const uint64_t *state, const uint64_t *listed, struct offer *offers,
                  uint64_t count)
{
    uint64_t before[ARRAY(MODEL_AMOUNTS)], after[ARRAY(MODEL_AMOUNTS)], sum = 0;
    uint32_t alike[SORTS] = {0};
    model_amounts(state, before);
    for (uint64_t k = 0; k < count; k++) {
        uint64_t sort = 0;
        int liked = 0;
        model_amounts(listed + k * MODEL_WORDS, after);
        for (int i = 0; i < MODEL_AMOUNTS; i++)
            if (after[i] != before[i]) {
                const int rises = after[i] > before[i];
                sort = (sort + 2 * (uint64_t)i + (uint64_t)rises + 1) * UINT64_C(0x9e3779b97f4a7c15);
                liked += taste->of[i][rises];
            }
        liked = liked < -KEENEST ? -KEENEST : liked > KEENEST ? KEENEST : liked;
        offers[k] = (struct offer){home_slot(sort, SORTS), UINT64_C(1) << (24 + liked)};
        alike[offers[k].sort]++;
    }
    for (struct offer *offer = offers; offer < offers + count; offer++)
        offer->up_to = sum += offer->up_to / alike[offer->sort] + 1;
}

static uint64_t offer_drawn(const struct offer *offers, uint64_t count, uint64_t *seed)
{
    const uint64_t lot = below(seed, offers[count - 1].up_to);
    uint64_t k = 0;
    while (offers[k].up_to <= lot)
        k++;
    return k;
}
