/* One shard ("part") of a disk-based or distributed breadth-first search. This file is compiled after search.c, and
 * a coordinator in Python drives it through shard.py.
 *
 * A state's hash determines its shard and its bucket in that shard. Each bucket appends its states to a log in order
 * of discovery, so a level is a contiguous range of each log. While memory lasts, a bucket also has a hash table and
 * detects duplicates immediately. After that it uses delayed duplicate detection: successors wait in a second file
 * and are later compared with the log in one pass. Both modes compare full states.
 *
 * While all buckets have tables, the new states of a level are also written to one file in order of generation, and
 * are expanded from that file. Consecutive states are then similar, which improves branch prediction.
 *
 * While a state is in transit to its bucket, its OCCUPIED bit holds the `seen` argument of emit(). */
#include <errno.h>
#include <unistd.h>

#define BUCKET_BITS 6
#define BUCKETS (1 << BUCKET_BITS)
#define BUFFERED (4096 / STATE_BYTES > 16 ? 4096 / STATE_BYTES : 16) /* states sent to a bucket at a time */
#define EXPANDED (4 * BUFFERED)                                      /* states that a thread takes at a time */
#define PIECE (16 * BUFFERED)                                        /* states read at a time */
#define AHEAD 16                                                     /* prefetch distance, in states */
#define LEAST_SLOTS 8
#define HUGE_PAGE (UINT64_C(1) << 21)

struct table {
    uint64_t *slots;
    uint64_t size, count;
};

struct bucket {
    pthread_mutex_t mutex;
    int log, waiting; /* file descriptors */
    uint64_t logged, waits; /* number of states in each file */
    uint64_t most_waited;   /* peak of `waits`; the file is overwritten and never shrinks */
    struct table table;
    int on_disk;
    uint64_t tail_count, *tail; /* the end of the log, not yet written */
};

/* A file with the states of one level in order of arrival. It is overwritten two levels later. */
struct order {
    int file;
    _Atomic uint64_t count;
    _Atomic int has_gaps; /* whether a write failed; the logs are then used instead */
    uint64_t most;
};

struct outbox {
    uint64_t *states;
    uint64_t count, room;
};

struct hand {
    struct worker worker; /* must be first: the model sees only this field */
    struct outbox *outboxes;
    uint64_t sent;
    uint32_t first_bucket; /* differs between threads, to reduce lock contention */
    uint32_t arrived, counts[BUCKETS];
    uint16_t arrivals[BUCKETS * BUFFERED]; /* buffer positions in the order in which they were filled */
    uint8_t is_new[BUCKETS * BUFFERED];
    uint64_t buffers[BUCKETS * BUFFERED * MODEL_WORDS];
    uint64_t gathered[EXPANDED * MODEL_WORDS];
    uint64_t piece[PIECE * MODEL_WORDS];
};

struct part_options {
    uint64_t memory_bytes; /* 0: no limit */
    uint32_t threads, number, parts;
};

struct part {
    struct search search; /* must be first; only `mode`, `pass` and `mutex` are used */
    struct part_options options;
    uint64_t room; /* bytes available for tables */
    uint64_t tail_room; /* capacity of each log's write buffer, in states */
    _Atomic uint64_t held, most_held, fresh;
    _Atomic int error; /* an errno */
    struct bucket buckets[BUCKETS];
    struct hand *hands[MAX_THREADS];
    struct order orders[2], *making;
    int on_disk; /* whether all buckets are on disk */
    /* These fields describe the threads' current task. */
    uint64_t from[BUCKETS], to[BUCKETS];
    struct order *in_order; /* a file with the same states as these log ranges, or null */
    uint64_t expanded;      /* number of states taken from `in_order` */
    _Atomic uint64_t next;
    const uint64_t *given;
    uint64_t given_count, quota;
    double until;
    int all, has_least;
    uint64_t least[MODEL_WORDS];
    uint64_t tails[];
};

static inline struct part *part_of(struct hand *h) { return (struct part *)h->worker.search; }
static inline uint32_t owner_of(uint64_t hash, uint32_t parts) { return (uint32_t)((hash & UINT32_MAX) * parts >> 32); }
static inline uint32_t bucket_of(uint64_t hash) { return (uint32_t)(hash >> (64 - BUCKET_BITS)); }
static inline uint64_t lesser(uint64_t a, uint64_t b) { return a < b ? a : b; }
static inline int goes_on(struct part *p) { return !atomic_load_explicit(&p->error, memory_order_relaxed); }

static inline uint64_t part_bytes(uint64_t tail_room) { return sizeof(struct part) + BUCKETS * tail_room * STATE_BYTES; }

static void part_fails(struct part *p, int error)
{
    int none = 0;
    atomic_compare_exchange_strong(&p->error, &none, error);
}

/* ---- files ---- */

/* Read or write `count` states, starting at index `first` of a file. Returns an errno, or 0. */
static int try_transfer(int writes, int file, uint64_t *states, uint64_t first, uint64_t count)
{
    char *bytes = (char *)states;
    for (uint64_t at = first * STATE_BYTES, left = count * STATE_BYTES; left;) {
        const ssize_t done = writes ? pwrite(file, bytes, left, (off_t)at) : pread(file, bytes, left, (off_t)at);
        if (done < 0 && errno == EINTR)
            continue;
        if (done <= 0)
            return done < 0 ? errno : EIO;
        bytes += done;
        at += (uint64_t)done;
        left -= (uint64_t)done;
    }
    return 0;
}

static int transfer(struct part *p, int writes, int file, uint64_t *states, uint64_t first, uint64_t count)
{
    const int error = try_transfer(writes, file, states, first, count);
    if (error)
        part_fails(p, error);
    return !error;
}

/* Read up to PIECE states from the range first .. end of a file. Returns their number: 0 at the end or after an
 * error. */
static uint64_t piece_read(struct hand *h, int file, uint64_t first, uint64_t end)
{
    const uint64_t count = lesser(end - first, PIECE);
    return goes_on(part_of(h)) && transfer(part_of(h), 0, file, h->piece, first, count) ? count : 0;
}

static void log_flush(struct part *p, struct bucket *b)
{
    if (transfer(p, 1, b->log, b->tail, b->logged, b->tail_count))
        b->logged += b->tail_count;
    b->tail_count = 0;
}

static inline void log_add(struct part *p, struct bucket *b, const uint64_t *state)
{
    copy_state(b->tail + b->tail_count * MODEL_WORDS, state);
    if (++b->tail_count == p->tail_room)
        log_flush(p, b);
}

/* ---- tables ---- */

/* Allocate zeroed memory with mmap, so that freeing returns it to the system. Returns null if the total would exceed
 * `within`. */
static void *memory_take(struct part *p, uint64_t bytes, uint64_t within)
{
    const uint64_t held = atomic_fetch_add(&p->held, bytes) + bytes;
    void *got = held > within ? MAP_FAILED : mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (got == MAP_FAILED) {
        atomic_fetch_sub(&p->held, bytes);
        return NULL;
    }
#ifdef MADV_HUGEPAGE
    madvise(got, bytes, MADV_HUGEPAGE);
#endif
#ifdef MADV_POPULATE_WRITE
    madvise(got, bytes, MADV_POPULATE_WRITE); /* avoids two faults per page: a read, then a write */
#endif
    for (uint64_t most = atomic_load(&p->most_held); most < held;)
        if (atomic_compare_exchange_weak(&p->most_held, &most, held))
            break;
    return got;
}

static void memory_give(struct part *p, void *memory, uint64_t bytes)
{
    if (memory) {
        munmap(memory, bytes);
        atomic_fetch_sub(&p->held, bytes);
    }
}

static inline uint64_t table_home(const struct table *t, uint64_t hash) { return home_slot(hash << BUCKET_BITS, t->size); }

/* Return the slot that holds a state, or the free slot where it belongs. */
static inline uint64_t table_slot(const struct table *t, const uint64_t *state, uint64_t slot)
{
    while (t->slots[slot * MODEL_WORDS] && !same_state(t->slots + slot * MODEL_WORDS, state))
        slot = slot + 1 == t->size ? 0 : slot + 1;
    return slot;
}

/* Insert a state and return whether it is new. */
static inline int table_add(struct table *t, const uint64_t *state, uint64_t home)
{
    uint64_t *const entry = t->slots + table_slot(t, state, home) * MODEL_WORDS;
    if (entry[0])
        return 0;
    copy_state(entry, state);
    t->count++;
    return 1;
}

static inline uint64_t table_limit(uint64_t size) { return size - size / 4; }

static void bucket_spill(struct part *p, struct bucket *b)
{
    memory_give(p, b->table.slots, b->table.size * STATE_BYTES);
    b->table = (struct table){0};
    b->on_disk = 1;
}

/* Choose the table size for `count` states. Using spare memory is cheaper than frequent resizes and small pages. */
static uint64_t slots_for(const struct part *p, uint64_t count)
{
    const uint64_t spare = p->room / 8 / BUCKETS, bytes = 3 * count * STATE_BYTES;
    if (count * STATE_BYTES >= spare)
        return 2 * count + LEAST_SLOTS;
    if (bytes < HUGE_PAGE / 8 || spare < HUGE_PAGE)
        return 3 * count + LEAST_SLOTS;
    return (bytes < HUGE_PAGE ? HUGE_PAGE : bytes - bytes % HUGE_PAGE) / STATE_BYTES;
}

/* Make room for `more` states in a bucket's table. If memory runs out, switch the bucket to disk permanently. */
static void bucket_reserve(struct part *p, struct bucket *b, uint64_t more)
{
    const struct table old = b->table;
    if (b->on_disk || old.count + more <= table_limit(old.size))
        return;
    struct table t = {.size = slots_for(p, old.count + more)};
    if (!(t.slots = memory_take(p, t.size * STATE_BYTES, p->room))) {
        bucket_spill(p, b);
        return;
    }
    for (const uint64_t *entry = old.slots; entry < old.slots + old.size * MODEL_WORDS; entry += MODEL_WORDS)
        if (entry[0])
            table_add(&t, entry, table_home(&t, hash_state(entry)));
    memory_give(p, old.slots, old.size * STATE_BYTES);
    b->table = t;
}

/* Insert at most BUFFERED in-transit states, and write to `is_new` whether each was new. */
static void table_add_all(struct table *t, const uint64_t *states, uint64_t count, uint8_t *is_new)
{
    uint64_t homes[BUFFERED], state[MODEL_WORDS];
    for (uint64_t i = 0; i < count + AHEAD; i++) {
        if (i < count) {
            copy_state(state, states + i * MODEL_WORDS);
            state[0] |= OCCUPIED;
            homes[i] = table_home(t, hash_state(state));
            __builtin_prefetch(t->slots + homes[i] * MODEL_WORDS, 1);
            __builtin_prefetch(t->slots + homes[i] * MODEL_WORDS + LINE_WORDS, 1);
        }
        if (i >= AHEAD) {
            copy_state(state, states + (i - AHEAD) * MODEL_WORDS);
            state[0] |= OCCUPIED;
            is_new[i - AHEAD] = (uint8_t)table_add(t, state, homes[i - AHEAD]);
        }
    }
}

/* ---- routing and duplicate detection ---- */

static void buffer_flush(struct hand *h, uint32_t number)
{
    struct part *p = part_of(h);
    struct bucket *b = &p->buckets[number];
    uint64_t *const states = h->buffers + number * BUFFERED * MODEL_WORDS, state[MODEL_WORDS], fresh = 0;
    uint8_t *const is_new = h->is_new + number * BUFFERED;
    uint16_t places[BUFFERED];
    const uint64_t count = h->counts[number];
    h->counts[number] = 0;
    pthread_mutex_lock(&b->mutex);
    bucket_reserve(p, b, count);
    if (b->on_disk) {
        memset(is_new, 0, count);
        if (transfer(p, 1, b->waiting, states, b->waits, count))
            b->waits += count;
    } else {
        table_add_all(&b->table, states, count, is_new);
        for (uint64_t i = 0; i < count; i++) {
            places[fresh] = (uint16_t)i;
            fresh += is_new[i];
        }
    }
    for (uint64_t i = 0; i < fresh; i++) {
        copy_state(state, states + places[i] * MODEL_WORDS);
        state[0] |= OCCUPIED;
        log_add(p, b, state);
    }
    pthread_mutex_unlock(&b->mutex);
}

/* Flush all buffers of a thread, and check the new states in order of arrival. */
static void hand_empty(struct hand *h)
{
    struct part *p = part_of(h);
    for (uint32_t i = 0; i < BUCKETS; i++)
        if (h->counts[(h->first_bucket + i) % BUCKETS])
            buffer_flush(h, (h->first_bucket + i) % BUCKETS);
    uint64_t fresh = 0;
    for (uint32_t i = 0; i < h->arrived; i++) {
        const uint16_t place = h->arrivals[fresh] = h->arrivals[i];
        fresh += h->is_new[place];
    }
    h->arrived = 0;
    atomic_fetch_add_explicit(&p->fresh, fresh, memory_order_relaxed);
    const uint64_t at = atomic_fetch_add_explicit(&p->making->count, fresh, memory_order_relaxed);
    for (uint64_t first = 0; first < fresh; first += EXPANDED) {
        const uint64_t count = lesser(fresh - first, EXPANDED);
        for (uint64_t i = 0; i < count; i++)
            copy_state(h->gathered + i * MODEL_WORDS, h->buffers + h->arrivals[first + i] * MODEL_WORDS);
        for (uint64_t *state = h->gathered; state < h->gathered + count * MODEL_WORDS; state += MODEL_WORDS) {
            if (state[0] & OCCUPIED)
                model_check(&h->worker, state);
            state[0] |= OCCUPIED;
        }
        if (!p->making->has_gaps && try_transfer(1, p->making->file, h->gathered, at + first, count))
            p->making->has_gaps = 1;
    }
}

static inline void put(uint64_t *to, const uint64_t *state, uint64_t seen)
{
    copy_state(to, state);
    to[0] = (state[0] & ~OCCUPIED) | (seen ? OCCUPIED : 0);
}

static inline void to_bucket(struct hand *h, const uint64_t *state, uint64_t hash, uint64_t seen)
{
    const uint32_t number = bucket_of(hash), place = number * BUFFERED + h->counts[number];
    put(h->buffers + place * MODEL_WORDS, state, seen);
    const int is_full = ++h->counts[number] == BUFFERED;
    if (!part_of(h)->on_disk) {
        h->arrivals[h->arrived++] = (uint16_t)place;
        if (is_full)
            hand_empty(h);
    } else if (is_full) {
        buffer_flush(h, number); /* order does not matter on disk, and full writes are cheaper */
    }
}

static inline void to_outbox(struct hand *h, struct outbox *o, const uint64_t *state, uint64_t seen)
{
    if (o->count == o->room) {
        const uint64_t room = o->room + o->room / 2 + BUFFERED;
        uint64_t *states = realloc(o->states, room * STATE_BYTES);
        if (!states) {
            part_fails(part_of(h), ENOMEM);
            return;
        }
        o->states = states;
        o->room = room;
    }
    put(o->states + o->count++ * MODEL_WORDS, state, seen);
    h->sent += STATE_BYTES;
}

static void pass_on(struct worker *w)
{
    struct hand *h = (struct hand *)w;
    const struct part_options options = part_of(h)->options;
    for (uint32_t i = 0; i < w->count; i++) {
        const struct pending *next = &w->pending[i];
        const uint32_t owner = owner_of(next->hash, options.parts);
        if (owner == options.number)
            to_bucket(h, next->state, next->hash, next->seen);
        else if (w->source) /* every shard generates the initial state itself */
            to_outbox(h, &h->outboxes[owner], next->state, next->seen);
    }
}

static void pass_by(struct worker *w)
{
    struct part *p = part_of((struct hand *)w);
    for (uint32_t i = 0; i < w->count; i++)
        if (same_state(w->pending[i].state, p->given)) {
            pthread_mutex_lock(&p->search.mutex);
            if (!p->has_least || state_less(w->source, p->least))
                copy_state(p->least, w->source);
            p->has_least = 1;
            pthread_mutex_unlock(&p->search.mutex);
        }
}

/* Run delayed duplicate detection on a bucket. Load as many waiting states as fit into a table, scan the log to mark
 * those that are known, and repeat. A one-bit-per-hash filter rejects most log entries without a table lookup. */
static void bucket_settle(struct hand *h, struct bucket *b)
{
    struct part *p = part_of(h);
    const uint64_t slot_bytes = STATE_BYTES + 2 * sizeof(uint8_t);
    struct table t = {.size = lesser(b->waits + b->waits / 2, p->room / p->options.threads / slot_bytes) + LEAST_SLOTS};
    if (!(t.slots = memory_take(p, t.size * slot_bytes, UINT64_MAX))) {
        part_fails(p, ENOMEM);
        return;
    }
    uint8_t *const filter = (uint8_t *)(t.slots + t.size * MODEL_WORDS), *const known = filter + t.size;
    for (uint64_t taken = 0, count; taken < b->waits && goes_on(p);) {
        if (taken)
            memset(t.slots, 0, t.size * slot_bytes);
        t.count = 0;
        for (uint64_t room; (room = table_limit(t.size) - t.count) > t.size / 16; taken += count) {
            if (!(count = piece_read(h, b->waiting, taken, lesser(b->waits, taken + room))))
                break;
            for (uint64_t i = 0; i < count; i += BUFFERED) {
                uint64_t *state = h->piece + i * MODEL_WORDS;
                table_add_all(&t, state, lesser(count - i, BUFFERED), h->is_new);
                for (uint64_t k = 0; k < lesser(count - i, BUFFERED); k++, state += MODEL_WORDS) {
                    state[0] |= OCCUPIED;
                    const uint64_t bit = home_slot(hash_state(state) << BUCKET_BITS, 8 * t.size);
                    filter[bit / 8] |= (uint8_t)(1 << bit % 8);
                }
            }
        }
        log_flush(p, b);
        for (uint64_t at = 0; (count = piece_read(h, b->log, at, b->logged)); at += count)
            for (const uint64_t *state = h->piece; state < h->piece + count * MODEL_WORDS; state += MODEL_WORDS) {
                const uint64_t bit = home_slot(hash_state(state) << BUCKET_BITS, 8 * t.size);
                if (filter[bit / 8] >> bit % 8 & 1)
                    known[table_slot(&t, state, bit / 8)] = 1; /* marking a free slot is harmless */
            }
        uint64_t fresh = 0;
        for (uint64_t slot = 0; slot < t.size && goes_on(p); slot++)
            if (t.slots[slot * MODEL_WORDS] && !known[slot]) {
                model_check(&h->worker, t.slots + slot * MODEL_WORDS);
                log_add(p, b, t.slots + slot * MODEL_WORDS);
                fresh++;
            }
        atomic_fetch_add_explicit(&p->fresh, fresh, memory_order_relaxed);
    }
    memory_give(p, t.slots, t.size * slot_bytes);
    b->most_waited = b->waits > b->most_waited ? b->waits : b->most_waited;
    b->waits = 0; /* overwriting the file is cheaper than allocating new pages */
}

/* ---- thread bodies ---- */

static uint64_t left_in_logs(const struct part *p)
{
    uint64_t left = 0;
    for (uint32_t i = 0; i < BUCKETS; i++)
        left += p->to[i] - p->from[i];
    return left;
}

/* Read the next batch of states to expand. Returns their number, or 0 at the end. */
static uint64_t piece_to_expand(struct hand *h)
{
    struct part *p = part_of(h);
    uint64_t first = 0, end = 0;
    int file = -1;
    pthread_mutex_lock(&p->search.mutex);
    while (!p->in_order && p->next < BUCKETS && p->from[p->next] == p->to[p->next])
        p->next++;
    if (p->in_order) {
        file = p->in_order->file;
        first = p->expanded;
        end = p->expanded = lesser(first + EXPANDED, p->in_order->count);
    } else if (p->next < BUCKETS) {
        file = p->buckets[p->next].log;
        first = p->from[p->next];
        end = p->from[p->next] = lesser(first + EXPANDED, p->to[p->next]);
    }
    pthread_mutex_unlock(&p->search.mutex);
    return piece_read(h, file, first, end);
}

static void *hand_expand(void *argument)
{
    struct hand *h = argument;
    struct part *p = part_of(h);
    struct worker *w = &h->worker;
    const int looks_back = p->search.pass == pass_by;
    do {
        const uint64_t count = piece_to_expand(h);
        if (!count)
            break;
        for (uint64_t i = 0; i < count; i++) {
            w->source = h->piece + i * MODEL_WORDS;
            model_expand(w, w->source);
            if (looks_back)
                worker_flush(w);
        }
        worker_flush(w);
    } while (looks_back || (h->sent < p->quota && now() < p->until));
    return NULL;
}

static void *hand_take(void *argument)
{
    struct hand *h = argument;
    struct part *p = part_of(h);
    uint64_t state[MODEL_WORDS];
    for (uint64_t first; goes_on(p) && (first = atomic_fetch_add(&p->next, PIECE)) < p->given_count;)
        for (uint64_t i = first; i < lesser(first + PIECE, p->given_count); i++) {
            memcpy(state, (const char *)p->given + i * STATE_BYTES, STATE_BYTES);
            const uint64_t seen = state[0] & OCCUPIED;
            state[0] |= OCCUPIED;
            to_bucket(h, state, hash_state(state), seen);
        }
    return NULL;
}

static void *hand_flush(void *argument)
{
    struct part *p = part_of(argument);
    for (uint64_t k; (k = atomic_fetch_add(&p->next, 1)) < p->options.threads;)
        hand_empty(p->hands[k]);
    return NULL;
}

/* Run duplicate detection on the buckets. Before the end of a level, a bucket is processed only if it has more
 * waiting states than logged ones, which bounds both the disk usage and the number of passes. */
static void *hand_settle(void *argument)
{
    struct hand *h = argument;
    struct part *p = part_of(h);
    for (uint64_t number; (number = atomic_fetch_add(&p->next, 1)) < BUCKETS;) {
        struct bucket *b = &p->buckets[number];
        if (b->waits > (p->all ? 0 : b->logged))
            bucket_settle(h, b);
        if (p->all)
            log_flush(p, b);
    }
    return NULL;
}

static void *hand_load(void *argument)
{
    struct hand *h = argument;
    struct part *p = part_of(h);
    for (uint64_t number; (number = atomic_fetch_add(&p->next, 1)) < BUCKETS;) {
        struct bucket *b = &p->buckets[number];
        bucket_reserve(p, b, b->logged);
        for (uint64_t at = 0, count; !b->on_disk && (count = piece_read(h, b->log, at, b->logged)); at += count)
            for (uint64_t i = 0; i < count; i += BUFFERED)
                table_add_all(&b->table, h->piece + i * MODEL_WORDS, lesser(count - i, BUFFERED), h->is_new);
    }
    return NULL;
}

/* Run `body` on as many threads as can be started; they share the work dynamically. Returns an errno, or 0. */
static int all_hands(struct part *p, void *(*body)(void *))
{
    pthread_t threads[MAX_THREADS];
    uint32_t started = 1;
    atomic_store(&p->next, 0);
    while (started < p->options.threads && !pthread_create(&threads[started], NULL, body, p->hands[started]))
        started++;
    body(p->hands[0]);
    for (uint32_t i = 1; i < started; i++)
        pthread_join(threads[i], NULL);
    return atomic_load(&p->error);
}

/* ---- interface; an `int` result is an errno, or 0 ---- */

API void part_free(struct part *p)
{
    for (uint32_t i = 0; i < BUCKETS; i++) {
        bucket_spill(p, &p->buckets[i]);
        pthread_mutex_destroy(&p->buckets[i].mutex);
    }
    for (uint32_t k = 0; k < p->options.threads && p->hands[k]; k++) {
        for (uint32_t i = 0; p->hands[k]->outboxes && i < p->options.parts; i++)
            free(p->hands[k]->outboxes[i].states);
        free(p->hands[k]->outboxes);
        free(p->hands[k]);
    }
    pthread_mutex_destroy(&p->search.mutex);
    free(p);
}

/* Create a shard. `files` has two descriptors per bucket (log and waiting states), followed by two for the order
 * files. `logged` has the number of states in each log. */
API struct part *part_new(const struct part_options *options, const int *files, const uint64_t *logged)
{
    const uint64_t memory = options->memory_bytes ? options->memory_bytes : UINT64_MAX / 2;
    const uint64_t tail_room = memory / 32 > part_bytes(PIECE) ? PIECE : BUFFERED; /* large writes are cheaper */
    struct part *p = calloc(1, part_bytes(tail_room));
    if (!p)
        return NULL;
    p->options = *options;
    p->tail_room = tail_room;
    const uint64_t afforded = memory / 2 / sizeof(struct hand);
    p->options.threads = (uint32_t)lesser(lesser(options->threads, MAX_THREADS), afforded > 2 ? afforded : 2);
    p->room = memory - lesser(part_bytes(tail_room) + p->options.threads * sizeof(struct hand), memory - memory / 4);
    p->search.mode = PASS;
    p->orders[0].file = files[2 * BUCKETS];
    p->orders[1].file = files[2 * BUCKETS + 1];
    p->making = p->orders;
    pthread_mutex_init(&p->search.mutex, NULL);
    for (uint32_t i = 0; i < BUCKETS; i++) {
        struct bucket *b = &p->buckets[i];
        pthread_mutex_init(&b->mutex, NULL);
        b->log = files[2 * i];
        b->waiting = files[2 * i + 1];
        b->logged = logged[i];
        b->tail = p->tails + i * tail_room * MODEL_WORDS;
    }
    for (uint32_t k = 0; k < p->options.threads; k++) {
        struct hand *h = p->hands[k] = calloc(1, sizeof *h);
        if (!h || !(h->outboxes = calloc(options->parts, sizeof *h->outboxes))) {
            part_free(p);
            return NULL;
        }
        h->first_bucket = k * BUCKETS / p->options.threads;
        h->worker.search = &p->search;
        h->worker.slots = h->piece; /* a valid address for emit() to prefetch */
    }
    return p;
}

/* Append those of the states that this shard owns to the logs. They must be new. Call this before part_load(). */
API int part_restore(struct part *p, const char *states, uint64_t count)
{
    uint64_t state[MODEL_WORDS];
    for (uint64_t i = 0; i < count; i++) {
        memcpy(state, states + i * STATE_BYTES, STATE_BYTES);
        const uint64_t hash = hash_state(state);
        if (owner_of(hash, p->options.parts) == p->options.number)
            log_add(p, &p->buckets[bucket_of(hash)], state);
    }
    for (uint32_t i = 0; i < BUCKETS; i++)
        log_flush(p, &p->buckets[i]);
    return atomic_load(&p->error);
}

/* Build the hash tables from the logs. */
API int part_load(struct part *p) { return all_hands(p, hand_load); }

API int part_initial(struct part *p)
{
    struct worker *w = &p->hands[0]->worker;
    p->search.pass = pass_on;
    w->source = NULL;
    model_initial(w);
    worker_flush(w);
    w->steps = 0;
    return atomic_load(&p->error);
}

/* Start a level: set the range of each log to expand, and reset the counters and hits. */
API void part_level(struct part *p, const uint64_t *from, const uint64_t *to)
{
    memcpy(p->from, from, sizeof p->from);
    memcpy(p->to, to, sizeof p->to);
    struct order *const made = p->making;
    made->most = made->count > made->most ? made->count : made->most;
    /* The order file is usable only if complete. It lacks restored states and those that were deduplicated on disk. */
    p->in_order = !made->has_gaps && made->count == left_in_logs(p) ? made : NULL;
    for (struct order *o = p->orders; !p->in_order && o < p->orders + 2; o++)
        if (o->most && !ftruncate(o->file, 0)) /* the logs may need the disk space */
            o->count = o->most = 0;
    p->expanded = 0;
    p->making = &p->orders[made == p->orders];
    p->making->count = 0;
    p->making->has_gaps = 0;
    atomic_store(&p->fresh, 0);
    for (uint32_t k = 0; k < p->options.threads; k++) {
        p->hands[k]->worker.steps = 0;
        memset(p->hands[k]->worker.hits, 0, sizeof p->hands[k]->worker.hits);
    }
}

/* Continue expanding the level for about `seconds`, or until the outboxes hold about `bytes`. */
API int part_expand(struct part *p, double seconds, uint64_t bytes)
{
    p->search.pass = pass_on;
    p->until = now() + seconds;
    p->quota = bytes / p->options.threads;
    for (uint32_t k = 0; k < p->options.threads; k++)
        p->hands[k]->sent = 0;
    return all_hands(p, hand_expand);
}

/* Return the number of bytes queued for shard `number`. If `out` is not null, move them there. */
API uint64_t part_outbox(struct part *p, uint32_t number, char *out)
{
    uint64_t bytes = 0;
    for (uint32_t k = 0; k < p->options.threads; k++) {
        struct outbox *o = &p->hands[k]->outboxes[number];
        if (out && o->count)
            memcpy(out + bytes, o->states, o->count * STATE_BYTES);
        bytes += o->count * STATE_BYTES;
        o->count = out ? 0 : o->count;
    }
    return bytes;
}

/* Receive states from another shard's outbox. */
API int part_take(struct part *p, const uint64_t *states, uint64_t count)
{
    p->given = states;
    p->given_count = count;
    return all_hands(p, hand_take);
}

/* Run duplicate detection on the buckets with a large backlog. With `all`, run it on every bucket, after which the
 * logs contain the whole level. */
API int part_settle(struct part *p, int all)
{
    int on_disk = 0;
    p->all = all;
    if (all)
        all_hands(p, hand_flush);
    for (uint32_t i = 0; i < BUCKETS; i++)
        on_disk |= p->buckets[i].on_disk;
    for (uint32_t i = 0; on_disk && i < BUCKETS; i++)
        bucket_spill(p, &p->buckets[i]); /* duplicate detection needs all the memory */
    for (uint32_t k = 0; on_disk && k < p->options.threads; k++)
        p->hands[k]->arrived = 0;
    p->on_disk = on_disk;
    return all || on_disk ? all_hands(p, hand_settle) : atomic_load(&p->error);
}

/* Find the smallest predecessor of `state` in the current log ranges. If there is none, `out` is unchanged. This
 * works even after a write error, because the logs are still readable. */
API int part_before(struct part *p, const uint64_t *state, uint64_t *out)
{
    int error = atomic_load(&p->error);
    if (error != ECANCELED)
        atomic_compare_exchange_strong(&p->error, &error, 0);
    p->search.pass = pass_by;
    p->in_order = NULL; /* the order file holds the last level only */
    p->given = state;
    p->has_least = 0;
    error = all_hands(p, hand_expand);
    if (p->has_least)
        copy_state(out, p->least);
    return error;
}

/* Stop all work soon and permanently. Any thread may call this. */
API void part_cancel(struct part *p) { atomic_store(&p->error, ECANCELED); }

struct part_figures {
    uint64_t fresh, steps, left, bounds, memory_bytes, disk_bytes, on_disk;
    uint64_t logged[BUCKETS];
};

/* Report statistics. `covered` and `hits` (one state per property) must be zeroed, and receive the threads' results. */
API void part_figures(struct part *p, struct part_figures *f, uint64_t *covered, uint64_t *hits)
{
    *f = (struct part_figures){.fresh = atomic_load(&p->fresh)};
    f->memory_bytes = atomic_load(&p->most_held) + part_bytes(p->tail_room) + p->options.threads * sizeof(struct hand);
    f->left = left_in_logs(p) - p->expanded;
    for (const struct order *o = p->orders; o < p->orders + 2; o++)
        f->disk_bytes += (o->count > o->most ? o->count : o->most) * STATE_BYTES;
    for (uint32_t i = 0; i < BUCKETS; i++) {
        const struct bucket *b = &p->buckets[i];
        f->logged[i] = b->logged;
        f->disk_bytes += (b->logged + (b->waits > b->most_waited ? b->waits : b->most_waited)) * STATE_BYTES;
        f->on_disk |= (uint64_t)b->on_disk;
    }
    for (uint32_t k = 0; k < p->options.threads; k++) {
        const struct worker *w = &p->hands[k]->worker;
        f->steps += w->steps;
        f->bounds |= w->bounds;
        for (int i = 0; i < COVER_WORDS; i++)
            covered[i] |= w->covered[i];
        for (int i = 0; i < MODEL_PROPERTIES; i++) {
            uint64_t *const least = hits + i * MODEL_WORDS;
            if (w->hits[i].seen && (!least[0] || state_less(w->hits[i].state, least)))
                copy_state(least, w->hits[i].state);
        }
    }
}
