/* Checkpoints of a search: the visited states and the next level to expand. This file is compiled after search.c.
 *
 * A search that stops early may have expanded part of a level. Those results are omitted, so a resumed search
 * restarts that level and reports the same counts as an uninterrupted one. */
#include <stdio.h>
#include <unistd.h>

#define KEPT_MAGIC UINT64_C(0x6b65707473656172)

struct kept_file {
    FILE *file;
    uint64_t sum;
    int ok;
};

static void kept_put(struct kept_file *f, const void *from, uint64_t words)
{
    const uint64_t *w = from;
    for (uint64_t i = 0; i < words; i++)
        f->sum = multiply_mix(f->sum ^ w[i], UINT64_C(0xe7037ed1a0b428db)) + 1;
    f->ok = f->ok && fwrite(from, sizeof *w, words, f->file) == words;
}

static void kept_get(struct kept_file *f, void *to, uint64_t words)
{
    uint64_t *w = to;
    f->ok = f->ok && fread(to, sizeof *w, words, f->file) == words;
    for (uint64_t i = 0; f->ok && i < words; i++)
        f->sum = multiply_mix(f->sum ^ w[i], UINT64_C(0xe7037ed1a0b428db)) + 1;
}

/* Return the slot of a state, which must be in the table. */
static uint64_t slot_of(const struct search *s, const uint64_t *state)
{
    struct pending p;
    pending_set(&p, state);
    uint64_t slot = home_slot(p.hash, s->size);
    while (!same_words(s->slots + slot * SLOT_WORDS, ENTRY_OF(&p), SLOT_WORDS))
        slot++;
    return slot;
}

/* Atomically replace the checkpoint file. The search must be between two levels or have stopped early. `left_out`
 * holds the successors of the partly expanded level, which are not saved. */
static int kept_write(struct search *s)
{
    const char *path = s->kept_path, *header = s->kept_header;
    char new_path[4096];
    if (s->failed || s->torn || !s->at_level.is_known ||
        snprintf(new_path, sizeof new_path, "%s.new", path) >= (int)sizeof new_path)
        return 0;
    const struct level *frontier = &s->levels[s->at_level.frontier];
    const struct level *left_out = s->at_level.frontier + 1 < s->level_count ? frontier + 1 : NULL;
    const uint64_t slots = s->size + SLACK, states = atomic_load(&s->states) - (left_out ? left_out->states : 0);
    uint8_t *skipped = calloc(slots / 8 + 1, 1);
    struct kept_file f = {.file = fopen(new_path, "wb"), .ok = 1};
    if (!skipped || !f.file) {
        free(skipped);
        if (f.file)
            fclose(f.file);
        return 0;
    }
    for (uint64_t b = 0; left_out && b < left_out->block_count; b++)
        for (uint32_t i = 0; i < left_out->blocks[b]->count; i++) {
            const uint64_t slot = slot_of(s, left_out->blocks[b]->states + (uint64_t)i * MODEL_WORDS);
            skipped[slot / 8] |= (uint8_t)(1 << slot % 8);
        }
    const uint64_t length = strlen(header);
    f.ok = fwrite(header, 1, length, f.file) == length && fputc('\n', f.file) != EOF;
    const uint64_t first[] = {KEPT_MAGIC, sizeof s->at_level, states, s->at_level.frontier + 1, frontier->states};
    kept_put(&f, first, 5);
    kept_put(&f, &s->at_level, sizeof s->at_level / sizeof(uint64_t));
    for (uint32_t i = 0; i <= s->at_level.frontier; i++)
        kept_put(&f, &s->levels[i].states, 1);
    for (uint64_t b = 0; b < frontier->block_count; b++)
        kept_put(&f, frontier->blocks[b]->states, (uint64_t)frontier->blocks[b]->count * MODEL_WORDS);
    uint64_t written = 0;
    for (uint64_t i = 0; i < slots && f.ok; i++)
        if (s->slots[i * SLOT_WORDS] && !(skipped[i / 8] >> i % 8 & 1)) {
            kept_put(&f, s->slots + i * SLOT_WORDS, SLOT_WORDS);
            written++;
        }
    const uint64_t sum = f.sum;
    kept_put(&f, &sum, 1);
    free(skipped);
    int ok = f.ok && written == states && fflush(f.file) == 0 && fsync(fileno(f.file)) == 0;
    ok = fclose(f.file) == 0 && ok && rename(new_path, path) == 0;
    if (!ok)
        unlink(new_path);
    return ok;
}

/* ---- interface ---- */

/* Enable checkpoints; call this before search_run(). A checkpoint is written at the end of a level if `every`
 * seconds have passed since the last one. Its first line is `header`. Both strings must outlive the search. */
API void search_kept_in(struct search *s, const char *path, const char *header, double every)
{
    s->kept_path = path;
    s->kept_header = header;
    s->kept_every = every;
    s->keep = kept_write;
}

/* Write a checkpoint of a search that has stopped early. */
API int search_keep(struct search *s) { return s->keep(s); }

enum read_result { READ = 0, DAMAGED = 1, TOO_LARGE = 2 };

/* Load a checkpoint into a new search. `offset` is the position after the header. Returns an enum read_result. */
API int search_read(struct search *s, const char *path, uint64_t offset)
{
    struct kept_file f = {.file = fopen(path, "rb"), .ok = 1};
    if (!f.file)
        return DAMAGED;
    uint64_t first[5] = {0}, state[MODEL_WORDS];
    int result = DAMAGED;
    f.ok = fseeko(f.file, (off_t)offset, SEEK_SET) == 0;
    kept_get(&f, first, 5);
    if (!f.ok || first[0] != KEPT_MAGIC || first[1] != sizeof s->at_level || first[3] == 0 || first[3] > UINT32_MAX)
        goto end;
    kept_get(&f, &s->at_level, sizeof s->at_level / sizeof(uint64_t));
    const uint64_t size = (uint64_t)((double)first[2] / MAX_LOAD * 1.2) + FIRST_SIZE;
    if (table_bytes(size) > s->reserved_bytes) {
        result = TOO_LARGE;
        goto end;
    }
    s->size = size;
    s->limit = (uint64_t)((double)size * MAX_LOAD);
    for (uint32_t k = 0; k < s->options.threads; k++)
        s->workers[k]->size = size;
    for (uint64_t i = 0; f.ok && i < first[3]; i++) {
        struct level *l = level_add(s);
        if (!l)
            goto end;
        kept_get(&f, &l->states, 1);
    }
    struct worker *w = s->workers[0];
    for (uint64_t i = 0; f.ok && i < first[4]; i++) {
        kept_get(&f, state, MODEL_WORDS);
        frontier_add(w, state);
    }
    if (w->out && w->out->count)
        worker_keep_full(w);
    struct level *l = &s->levels[s->level_count - 1];
    l->blocks = w->full;
    l->block_count = w->full_count;
    w->full = NULL;
    w->full_count = w->full_room = 0;
    for (uint64_t i = 0; f.ok && i < first[2]; i++) {
        kept_get(&f, state, SLOT_WORDS);
        if (f.ok && insert_alone(s, state, hash_entry(state)) != 1)
            goto end;
    }
    const uint64_t sum = f.sum;
    uint64_t said = 0;
    kept_get(&f, &said, 1);
    if (!f.ok || said != sum || l->states != first[4] || atomic_load(&s->stop))
        goto end;
    atomic_store(&s->states, first[2]);
    s->steps = s->at_level.steps;
    s->bounds = s->at_level.bounds;
    memcpy(s->covered, s->at_level.covered, sizeof s->covered);
    memcpy(s->hits, s->at_level.hits, sizeof s->hits);
    for (uint32_t k = 0; k < s->options.threads; k++) {
        s->workers[k]->depth = s->level_count - 1;
        for (int i = 0; i < MODEL_PROPERTIES; i++)
            s->workers[k]->decided[i] = (uint8_t)s->hits[i].seen;
    }
    s->resumed = 1;
    result = READ;
end:
    fclose(f.file);
    return result;
}
