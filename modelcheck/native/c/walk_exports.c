/* The model's side of walk_model.h. It follows the model's code and its features. */

static void list_move(struct worker *w, const uint64_t *rows)
{
    struct listing *const out = w->listing;
    if (out->count < out->room) {
        memcpy(out->rows + out->count * ROW_WORDS, rows, ROW_BYTES);
        out->moves[out->count] = w->move;
    }
    out->count++;
}

/* The model's code refers to this function, although a walk queues no state. */
static void worker_flush(struct worker *w) { w->count = 0; }

static void list_moves(struct worker *w, const uint64_t *state, struct listing *out)
{
    w->source = state;
    w->listing = out;
    out->count = 0;
    model_expand(w, state);
}

/* Witnessed properties are marked as decided. */
static int take_violation(struct worker *w)
{
    for (int i = 0; i < MODEL_PROPERTIES; i++) {
        if (!w->hits[i].seen || w->decided[i])
            continue;
        if (model_property_kinds[i] == WITNESS) {
            w->decided[i] = 1;
            continue;
        }
        for (int k = 0; k < MODEL_PROPERTIES; k++)
            w->hits[k].seen = w->decided[k];
        return i;
    }
    return -1;
}

static void summarize_worker(const struct worker *w, uint64_t *bounds, uint64_t *covered, uint8_t *witnessed)
{
    *bounds |= w->bounds;
    for (int i = 0; i < COVER_WORDS; i++)
        covered[i] |= w->covered[i];
    for (int i = 0; i < MODEL_PROPERTIES; i++)
        witnessed[i] |= w->decided[i];
}

/* Call this after `model_configure`, if the library has that function. */
API const struct walk_model *walk_model_init(void)
{
    static struct walk_model table;
    table = (struct walk_model){
        .words = MODEL_WORDS,
        .row_words = ROW_WORDS,
        .properties = MODEL_PROPERTIES,
        .covers = MODEL_COVERS,
        .processes = MODEL_PROCESSES,
        .views = MODEL_VIEWS,
        .worker_bytes = sizeof(struct worker),
        .start = model_start,
        .property_kinds = model_property_kinds,
        .overflow = overflow_flag,
        .list = list_moves,
        .pack = pack_successor,
        .check = model_check,
        .canonical = model_canonical,
        .features = model_features,
        .take_violation = take_violation,
        .summarize = summarize_worker,
    };
    return &table;
}
