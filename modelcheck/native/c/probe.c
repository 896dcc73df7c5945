/* Observe the model's code in single states, for modelcheck/compilation_check. This file follows search.c. */

#define HIT_HERE 1   /* the state hits the property */
#define HIT_STEP 2   /* expanding the state hits it */
#define HIT_NEXT 4   /* its value differs in some successor */
#define HIT_UNSEEN 8 /* its value differs in a successor in which a search would not evaluate it */

static _Thread_local uint8_t *probed_hits;

static int hit_take(struct worker *w, int property)
{
    const int is_hit = w->hits[property].seen != 0;
    w->hits[property].seen = 0;
    return is_hit;
}

static void probe_pending(struct worker *w)
{
    for (int k = 0; k < MODEL_PROPERTIES; k++)
        probed_hits[k] |= hit_take(w, k) * HIT_STEP;
    for (uint32_t i = 0; i < w->count; i++) {
        model_check(w, w->pending[i].state);
        for (int k = 0; k < MODEL_PROPERTIES; k++)
            if (hit_take(w, k) != (probed_hits[k] & HIT_HERE))
                probed_hits[k] |= w->pending[i].seen ? HIT_NEXT : HIT_UNSEEN;
    }
    worker_list_pending(w);
}

/* Expand a state with a search that never runs. Write the HIT_ flags of each property and up to `room` successors, and
 * return the number of successors. Afterwards, search_covered() and search_bounds() describe these steps alone. */
API uint64_t probe_state(struct search *s, const uint64_t *state, uint8_t *hits, uint64_t *out, uint32_t *steps, uint64_t room)
{
    struct worker *w = s->workers[0];
    s->mode = PASS;
    s->pass = probe_pending;
    s->listed = out;
    s->listed_steps = steps;
    s->listed_room = room;
    s->listed_count = 0;
    probed_hits = hits;
    w->source = state;
    w->bounds = 0;
    memset(w->covered, 0, sizeof w->covered);
    model_check(w, state);
    for (int k = 0; k < MODEL_PROPERTIES; k++)
        hits[k] = hit_take(w, k) * HIT_HERE;
    model_expand(w, state);
    worker_flush(w);
    s->bounds = w->bounds;
    copy_words(s->covered, w->covered, COVER_WORDS);
    return s->listed_count;
}

API void probe_set_symmetric(int is_on) { model_symmetric = is_on; }

/* Set the flag that reports an overflow, and return its previous value. */
API int probe_swap_overflow(int value) { return __atomic_exchange_n(overflow_flag, value, __ATOMIC_RELAXED); }
