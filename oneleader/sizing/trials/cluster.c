/* The event loop of a trial: network, disks, timers and the lease layer of a simulated cluster.

   This file knows no protocol. It asks Python for the result of each new step of the generated code, and caches it.
   Everything else mirrors runtime/replica/replica.py, the modules that it uses, and runtime/simulation, down to the order of
   random draws. The tests require both to give identical results, so a change there has to be repeated here. */

/* Fused multiplication would round differently from Python. */
#ifdef __clang__
#pragma STDC FP_CONTRACT OFF
#else
#pragma GCC optimize("fp-contract=off")
#endif

#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define EXPORT __attribute__((visibility("default")))
#define NEVER (-INFINITY)

/* The constants and the layouts in this section are repeated in step_cache.py and compiled_cluster.py. */
enum { MAX_MEMBERS = 32, MAX_TIMERS = 8, RANDOM_BYTES = 1024, NONE = -1 };
enum { QUORUM_TEST, START, RESTART, FIRST_TIMEOUT }; /* Event numbers. Messages and requests follow the timeouts. */
enum { SEND, SEND_ACKNOWLEDGEMENT, RESET, STOP };
enum { FAILS = 1, DISABLED = 2, LEADS = 4, WRITES = 8, IGNORED = 16, ONLY_REPLIES = 32, ACKNOWLEDGED = 64,
       CHANGES_MEMBERS = 128, IS_QUORUM = 256 };
enum { DELAY, STORE };
enum { NO_GOAL, ELECTED, CONFIRMED, DEPOSED, TIMED_OUT };
enum { TIME_IS_UP = -1, REACHED = -2, FAILED = -3 };

typedef struct { int64_t kind, target, detail; } Effect; /* A receiver and an event, or a timer and its `since`. */
typedef struct { int64_t flags, state, token, count; Effect effects[]; } Step;

/* Python passes its parameters as arrays of doubles. */
typedef struct { double is_uniform, shortest, longest; } Distribution;
typedef struct {
    double members, loss, duplication, in_order, cleanup, rate_ratio, stagger, prevote_stagger, max_sent;
    Distribution distributions[2];
} World;
typedef struct {
    double first_of_kind, kind_size, state, within, until, promise;
    double shortest[MAX_TIMERS], longest[MAX_TIMERS], distances[MAX_MEMBERS];
} Configuration;

/* Each callback returns 0 if it has failed. */
typedef const Step *(*ComputeStep)(int64_t state, int64_t event, int64_t argument);
typedef int (*FillRandom)(int stream, unsigned char *bytes);
typedef int (*ComputeQuantile)(int distribution, double *value);

/* Data ------------------------------------------------------------------------------------------------------------ */

#define ARRAY(Type) struct { Type *items; size_t size, capacity; }
#define APPEND(c, array, item)                                                                    \
    do {                                                                                          \
        if ((array).size == (array).capacity) {                                                   \
            void *larger = realloc((array).items, (2 * (array).size + 32) * sizeof *(array).items); \
            if (!larger) { (c)->has_failed = 1; break; }                                          \
            (array).items = larger;                                                               \
            (array).capacity = 2 * (array).size + 32;                                             \
        }                                                                                         \
        (array).items[(array).size++] = (item);                                                   \
    } while (0)

typedef struct { int64_t state_and_event, argument; const Step *step; } CacheEntry;
typedef struct { CacheEntry *entries; size_t size, capacity; } StepCache;

/* A session's identity is a serial number times MAX_MEMBERS plus its owner. 0 stands for no session. */
typedef struct { int64_t session, token, letter; double sent_at; } Ask;
enum { NO_NOTE, ASK, GRANT, RELEASE, INQUIRY };
typedef struct { int64_t number; double sent_at; } LetterId;
typedef struct { int note, message; Ask ask; LetterId id, answers; } Packet; /* Every note uses the fields of `ask`. */

enum { ARRIVAL, DEADLINE, WAKE, DEATH, REQUEST, PYTHON };
typedef struct { double when; int64_t order; int kind, member, detail, run; Packet packet; } Event;
typedef ARRAY(Event) Events;
typedef struct { int left; unsigned char bytes[RANDOM_BYTES]; } Random;
typedef struct { double at, number; } Draw;
typedef struct { int64_t token; int member; } Leadership;

typedef struct {
    int is_armed, awaited;
    double deadline, reset_at, call_at;
    int64_t call, timeouts; /* `call` is the order of the scheduled event, or 0. */
} Timer;

typedef struct { /* What a crash erases. */
    int is_leader;
    int64_t token, next_number;
    Timer timers[MAX_TIMERS];
    int64_t first_of_term;
    double answered[MAX_MEMBERS], confirmed_until;
    int64_t session;
    double counted[MAX_MEMBERS], leased_until;
    int64_t holder, rank, wake;
    double promised_until;
    Ask waiting, asks[MAX_MEMBERS];
} Replica;

typedef struct {
    Configuration configuration;
    int first_of_kind, within, has_lease, is_up, is_paused, run, has_written;
    int64_t state;
    double busy_until, latest_arrival[MAX_MEMBERS];
    Events waiting, due;
    Random random, disk_random;
    int is_watched, first_forced;
    ARRAY(double) forced;
    ARRAY(Draw) draws;
    Replica replica;
} Member;

typedef struct {
    /* Python reads these fields. */
    double now;
    int64_t carried, tokens, highest_token, newest_leader;

    World world;
    StepCache *cache;
    ComputeStep compute_step;
    FillRandom fill_random;
    ComputeQuantile compute_quantile;
    int has_failed, watched_sender;
    int64_t scheduled, serial;
    Events heap;
    ARRAY(Leadership) led;
    Random random;
    Member members[];
} Cluster;

static double later(double a, double b) { return a > b ? a : b; }

/* Steps of the generated code ------------------------------------------------------------------------------------- */

static CacheEntry *find_entry(const StepCache *cache, int64_t state_and_event, int64_t argument) {
    uint64_t hash = ((uint64_t)state_and_event * 0x9E3779B97F4A7C15u + argument) * 0xD6E8FEB86659FD93u;
    for (size_t index = hash >> 32;; index++) {
        CacheEntry *entry = &cache->entries[index & (cache->capacity - 1)];
        if (!entry->step || (entry->state_and_event == state_and_event && entry->argument == argument)) return entry;
    }
}

static int grow_cache(StepCache *cache) {
    StepCache larger = {0, cache->size, cache->capacity ? 2 * cache->capacity : 1024};
    if (!(larger.entries = calloc(larger.capacity, sizeof(CacheEntry)))) return 0;
    for (CacheEntry *old = cache->entries; old < cache->entries + cache->capacity; old++)
        if (old->step) *find_entry(&larger, old->state_and_event, old->argument) = *old;
    free(cache->entries);
    *cache = larger;
    return 1;
}

static const Step *get_step(Cluster *c, Member *m, int64_t event, int64_t argument) {
    static const Step failure = {FAILS};
    StepCache *cache = c->cache;
    if (2 * cache->size >= cache->capacity && !grow_cache(cache)) c->has_failed = 1;
    if (c->has_failed) return &failure;
    int64_t key = m->state << 32 | event;
    CacheEntry *entry = find_entry(cache, key, argument);
    if (entry->step) return entry->step;
    const Step *step = c->compute_step(m->state, event, argument);
    if (!step) return c->has_failed = 1, &failure;
    *entry = (CacheEntry){key, argument, step};
    cache->size++;
    return step;
}

static int is_quorum(Cluster *c, Member *m, int64_t numbers) {
    return get_step(c, m, QUORUM_TEST, numbers)->flags & IS_QUORUM;
}

static int get_number(Cluster *c, Member *m) { return m - c->members - m->first_of_kind; }

/* Return the latest time that `times` reaches for enough processes to form a quorum together with `numbers`. */
static double find_quorum_time(Cluster *c, Member *m, const double *times, int64_t numbers) {
    for (int64_t taken = 0;;) {
        int best = NONE;
        for (int number = 0; number < c->world.members; number++)
            if (!(taken >> number & 1) && times[number] > (best == NONE ? NEVER : times[best])) best = number;
        if (best == NONE) return NEVER;
        taken |= (int64_t)1 << best;
        if (is_quorum(c, m, numbers | taken)) return times[best];
    }
}

/* Random numbers, as Python's `random` makes them from its generator's output -------------------------------------- */

static double draw(Cluster *c, int stream, Random *random) {
    if (!random->left) {
        if (!c->fill_random(stream, random->bytes)) c->has_failed = 1;
        random->left = RANDOM_BYTES;
    }
    const unsigned char *b = random->bytes + RANDOM_BYTES - random->left;
    random->left -= 8;
    uint32_t high = b[0] | b[1] << 8 | b[2] << 16 | (uint32_t)b[3] << 24;
    uint32_t low = b[4] | b[5] << 8 | b[6] << 16 | (uint32_t)b[7] << 24;
    return ((high >> 5) * 67108864.0 + (low >> 6)) / 9007199254740992.0;
}

static double draw_for_network(Cluster *c) { return draw(c, 0, &c->random); }
static double draw_for_disk(Cluster *c, Member *m) { return draw(c, 1 + 2 * (m - c->members), &m->disk_random); }
static double draw_for_replica(Cluster *c, Member *m) { return draw(c, 2 + 2 * (m - c->members), &m->random); }

static double get_quantile(Cluster *c, int which, double part) {
    const Distribution *d = &c->world.distributions[which];
    if (d->is_uniform) return d->shortest + part * (d->longest - d->shortest);
    if (!c->compute_quantile(which, &part)) c->has_failed = 1;
    return part;
}

static double get_delay(Cluster *c, double number) {
    double loss = c->world.loss;
    return number < loss ? INFINITY : get_quantile(c, DELAY, 1 - (number - loss) / (1 - loss));
}

/* The event queue, the network and the disks (runtime/simulation) -------------------------------------------------- */

static int precedes(const Event *a, const Event *b) {
    return a->when < b->when || (a->when == b->when && a->order < b->order);
}

static int64_t schedule(Cluster *c, double when, int kind, Member *m, int detail, const Packet *packet) {
    Event event = {later(when, c->now), ++c->scheduled, kind, m - c->members, detail, m->run};
    if (packet) event.packet = *packet;
    APPEND(c, c->heap, event);
    if (c->has_failed) return 0;
    Event *heap = c->heap.items;
    size_t index = c->heap.size - 1;
    for (; index && precedes(&event, &heap[(index - 1) / 2]); index = (index - 1) / 2)
        heap[index] = heap[(index - 1) / 2];
    heap[index] = event;
    return event.order;
}

static Event pop_event(Cluster *c) {
    Event *heap = c->heap.items, first = heap[0];
    size_t size = --c->heap.size, index = 0;
    for (size_t child; (child = 2 * index + 1) < size; index = child) {
        if (child + 1 < size && precedes(&heap[child + 1], &heap[child])) child++;
        if (!precedes(&heap[child], &heap[size])) break;
        heap[index] = heap[child];
    }
    heap[index] = heap[size];
    return first;
}

static double draw_for_message(Cluster *c, int sender, Member *to) {
    if (sender != c->watched_sender || !to->is_watched) return draw_for_network(c);
    size_t index = to->draws.size - to->first_forced;
    int is_forced = index < to->forced.size && !isnan(to->forced.items[index]);
    Draw made = {c->now, is_forced ? to->forced.items[index] : draw_for_network(c)};
    APPEND(c, to->draws, made);
    return made.number;
}

static void send_packet(Cluster *c, Member *m, int to, const Packet *packet) {
    int sender = m - c->members;
    int copies = 1 + (c->world.duplication && draw_for_network(c) < c->world.duplication);
    double leaves_at = c->now + later(0, m->busy_until - c->now);
    while (copies--) {
        double delay = get_delay(c, draw_for_message(c, sender, &c->members[to]));
        double when = leaves_at + (m->configuration.distances[to] + delay);
        if (when == INFINITY) continue;
        if (c->world.in_order) when = m->latest_arrival[to] = later(when, m->latest_arrival[to]);
        schedule(c, when, ARRIVAL, &c->members[to], sender, packet);
    }
}

static void write_disk(Cluster *c, Member *m) {
    m->busy_until = later(m->busy_until, c->now) + get_quantile(c, STORE, draw_for_disk(c, m));
}

/* The lease layer (runtime/replica/lease). All nodes have the same terms, and no leadership block runs. -------------------- */

static void handle_note(Cluster *c, Member *m, int sender, int note, Ask ask);

static void send_note(Cluster *c, Member *m, int to, int note, Ask ask) {
    if (m == &c->members[to]) handle_note(c, m, to, note, ask);
    else send_packet(c, m, to, &(Packet){note, NONE, ask});
}

static int queue_ask(Replica *r, Ask ask) {
    if (ask.token < (r->waiting.session ? r->waiting.token : r->rank)) return 0;
    r->waiting = ask;
    return 1;
}

static int take_grant(Cluster *c, Member *m, Ask *granted) {
    Replica *r = &m->replica;
    *granted = r->waiting;
    if (!granted->session || (c->now < r->promised_until && r->holder != granted->session)) return 0;
    r->promised_until = later(r->promised_until, c->now + m->configuration.promise);
    r->holder = granted->session;
    r->rank = granted->token;
    r->waiting.session = 0;
    return 1;
}

static void grant_waiting(Cluster *c, Member *m) {
    Replica *r = &m->replica;
    Ask granted;
    r->wake = 0;
    if (take_grant(c, m, &granted)) {
        send_note(c, m, granted.session % MAX_MEMBERS, GRANT, granted);
    } else if (r->waiting.session) {
        r->wake = schedule(c, r->promised_until + 1e-6, WAKE, m, 0, 0);
        if (r->holder) send_note(c, m, r->holder % MAX_MEMBERS, INQUIRY, (Ask){r->holder});
    }
}

static void recount_grants(Cluster *c, Member *m) {
    m->replica.leased_until = find_quorum_time(c, m, m->replica.counted, 0);
}

static void handle_note(Cluster *c, Member *m, int sender, int note, Ask ask) {
    Replica *r = &m->replica;
    if (note == ASK) {
        r->asks[sender] = ask;
    } else if (note == GRANT && r->session) {
        double end = ask.sent_at + m->configuration.promise / c->world.rate_ratio - c->world.cleanup;
        double *counted = &r->counted[sender - m->first_of_kind];
        if (ask.session == r->session) *counted = later(*counted, end);
        recount_grants(c, m);
    } else if (note == RELEASE) {
        if (r->waiting.session == ask.session) r->waiting.session = 0;
        if (r->holder == ask.session) r->promised_until = c->now;
        grant_waiting(c, m);
    } else if (note == INQUIRY && ask.session != r->session) {
        send_note(c, m, sender, RELEASE, ask);
    }
}

static void end_session(Cluster *c, Member *m) {
    Ask ended = {m->replica.session};
    m->replica.session = 0;
    m->replica.leased_until = NEVER;
    for (int number = 0; ended.session && number < m->configuration.kind_size; number++)
        send_note(c, m, m->first_of_kind + number, RELEASE, ended);
}

static void begin_session(Cluster *c, Member *m) {
    end_session(c, m);
    draw_for_replica(c, m); /* A real node draws the serial number. */
    m->replica.session = ++c->serial * MAX_MEMBERS + (m - c->members);
    for (int number = 0; number < MAX_MEMBERS; number++) m->replica.counted[number] = NEVER;
}

static void attach_grant(Cluster *c, Member *m, int to, Packet *packet) {
    Ask ask = m->replica.asks[to];
    if (!ask.session || ask.letter != packet->answers.number) return;
    if (queue_ask(&m->replica, ask) && take_grant(c, m, &packet->ask)) packet->note = GRANT;
    else grant_waiting(c, m);
}

/* Timers (runtime/replica/timers.py and runtime/replica/fast_failover.py) -------------------------------------- */

static void arm(Cluster *c, Member *m, int index, double deadline) {
    Timer *timer = &m->replica.timers[index];
    timer->is_armed = 1;
    timer->deadline = deadline;
    if (timer->call && timer->call_at <= deadline) return;
    timer->call_at = deadline;
    timer->call = schedule(c, deadline, DEADLINE, m, index, 0);
}

static void hasten(Cluster *c, Member *m, int index, double deadline) {
    const Timer *timer = &m->replica.timers[index];
    if (timer->is_armed && deadline < timer->deadline) arm(c, m, index, deadline);
}

static int would_write(Cluster *c, Member *m, int timer) {
    return get_step(c, m, FIRST_TIMEOUT + timer, NONE)->flags & (WRITES | FAILS);
}

static int rank_after(Cluster *c, Member *m, int peer, int number) {
    if (c->members[peer].first_of_kind != m->first_of_kind) return number;
    int size = m->configuration.kind_size;
    return (number - get_number(c, &c->members[peer]) - 1 + size) % size;
}

static void handle_death(Cluster *c, Member *m, int peer) {
    for (int index = 0; index < MAX_TIMERS && !m->replica.is_leader; index++) {
        if (m->replica.timers[index].awaited != peer) continue;
        double fraction = would_write(c, m, index) ? c->world.stagger : c->world.prevote_stagger;
        double stagger = m->configuration.shortest[index] * fraction;
        hasten(c, m, index, c->now + stagger * rank_after(c, m, peer, get_number(c, m)));
    }
}

static void handle_ignored_message(Cluster *c, Member *m, int sender) {
    const Timer *timer = &m->replica.timers[m->within];
    if (timer->awaited == NONE || timer->awaited == sender) return;
    if (c->members[sender].first_of_kind != m->first_of_kind || would_write(c, m, m->within)) return;
    int rank = rank_after(c, m, timer->awaited, get_number(c, m));
    rank -= rank_after(c, m, timer->awaited, sender - m->first_of_kind) < rank;
    double shortest = m->configuration.shortest[m->within];
    hasten(c, m, m->within, later(c->now, timer->reset_at + shortest) + shortest * c->world.stagger * rank);
}

/* Steps (runtime/replica/replica.py and the modules that it uses) --------------------------------------------------------- */

static void record_leader(Cluster *c, Member *m, int64_t token) {
    Leadership new = {token, m - c->members};
    if (c->tokens && token <= c->highest_token) {
        for (size_t index = c->led.size; index--;)
            if (c->led.items[index].token == token) {
                c->has_failed |= c->led.items[index].member != new.member;
                return;
            }
    } else {
        c->highest_token = token;
    }
    APPEND(c, c->led, new);
    c->tokens++;
    c->newest_leader = new.member;
}

static void send_message(Cluster *c, Member *m, const Step *step, const Effect *effect, LetterId answers) {
    Replica *r = &m->replica;
    Member *to = &c->members[effect->target];
    Packet packet = {NO_NOTE, effect->detail, {0}, {r->next_number++, c->now}, answers};
    if (m->has_lease && to != m && to->first_of_kind == m->first_of_kind) {
        if (effect->kind == SEND_ACKNOWLEDGEMENT) {
            attach_grant(c, m, effect->target, &packet);
        } else if (step->flags & LEADS) {
            packet.note = ASK;
            packet.ask = (Ask){r->session, step->token, packet.id.number, c->now};
        }
    }
    send_packet(c, m, effect->target, &packet);
}

static void apply_effects(Cluster *c, Member *m, const Step *step, int sender, LetterId answers) {
    for (const Effect *effect = step->effects; effect < step->effects + step->count; effect++) {
        if (effect->kind == SEND || effect->kind == SEND_ACKNOWLEDGEMENT) {
            send_message(c, m, step, effect, answers);
            continue;
        }
        Timer *timers = m->replica.timers, *timer = &timers[effect->target];
        timer->awaited = effect->kind == RESET && step->flags & ONLY_REPLIES ? sender : NONE;
        timer->is_armed = 0;
        if (effect->kind == STOP) continue;
        double shortest = m->configuration.shortest[effect->target], longest = m->configuration.longest[effect->target];
        timer->reset_at = effect->detail == NONE ? c->now : timers[effect->detail].reset_at;
        arm(c, m, effect->target, timer->reset_at + (shortest + (longest - shortest) * draw_for_replica(c, m)));
    }
}

static void record_acknowledgement(Cluster *c, Member *m, int by, LetterId answered) {
    Replica *r = &m->replica;
    double lasts = m->configuration.shortest[m->within], at = answered.sent_at;
    if (!r->is_leader || answered.number < r->first_of_term || answered.number >= r->next_number) return;
    if (r->next_number - answered.number > c->world.max_sent || at < c->now - lasts || at <= r->answered[by]) return;
    r->answered[by] = at;
    if (at + lasts <= r->confirmed_until) return;
    double latest = find_quorum_time(c, m, r->answered, (int64_t)1 << get_number(c, m));
    r->confirmed_until = later(r->confirmed_until, latest + lasts);
}

static void take_step(Cluster *c, Member *m, int event, int sender, const Packet *packet) {
    Replica *r = &m->replica;
    const Step *step = get_step(c, m, event, sender);
    if (step->flags & FAILS) c->has_failed = 1;
    if (step->flags & (FAILS | DISABLED)) return;
    if (step->flags & WRITES) write_disk(c, m), m->has_written = 1;
    m->state = step->state;
    int leads = !!(step->flags & LEADS), became_leader = leads && (!r->is_leader || step->token != r->token);
    int64_t first = r->next_number;
    if (became_leader) {
        r->first_of_term = first;
        r->confirmed_until = NEVER;
        for (int number = 0; number < MAX_MEMBERS; number++) r->answered[number] = NEVER;
        if (m->has_lease) begin_session(c, m);
    }
    apply_effects(c, m, step, sender, packet ? packet->id : (LetterId){0});
    if (step->flags & IGNORED && !r->is_leader && m->has_lease) handle_ignored_message(c, m, sender);
    int is_own_quorum = leads && m->within != NONE && is_quorum(c, m, (int64_t)1 << get_number(c, m));
    if (is_own_quorum) r->confirmed_until = later(r->confirmed_until, c->now + m->configuration.shortest[m->within]);
    if (leads && m->has_lease) {
        if (step->flags & CHANGES_MEMBERS) recount_grants(c, m);
        if (r->next_number > first || is_own_quorum) {
            queue_ask(r, (Ask){r->session, step->token, 0, c->now});
            grant_waiting(c, m);
        }
    }
    if (became_leader) record_leader(c, m, step->token);
    if (r->is_leader && !leads) end_session(c, m);
    r->is_leader = leads;
    r->token = step->token;
    if (step->flags & ACKNOWLEDGED) record_acknowledgement(c, m, get_number(c, &c->members[sender]), packet->answers);
}

static void handle_deadline(Cluster *c, Member *m, int index) {
    Timer *timer = &m->replica.timers[index];
    timer->call = 0;
    if (!timer->is_armed) return;
    if (timer->deadline > c->now + 1e-3) {
        arm(c, m, index, timer->deadline);
        return;
    }
    timer->is_armed = 0;
    timer->awaited = NONE;
    timer->timeouts++;
    take_step(c, m, FIRST_TIMEOUT + index, NONE, 0);
}

static void handle_event(Cluster *c, const Event *event) {
    Member *m = &c->members[event->member];
    if (!m->is_up || event->run != m->run) return;
    if (m->is_paused) {
        Events *queue = event->kind == DEADLINE || event->kind == WAKE ? &m->due : &m->waiting;
        APPEND(c, *queue, *event);
    } else if (event->kind == ARRIVAL) {
        const Packet *packet = &event->packet;
        if (packet->note) handle_note(c, m, event->detail, packet->note, packet->ask);
        if (packet->message != NONE) take_step(c, m, packet->message, event->detail, packet);
    } else if (event->kind == DEADLINE && event->order == m->replica.timers[event->detail].call) {
        handle_deadline(c, m, event->detail);
    } else if (event->kind == WAKE && event->order == m->replica.wake) {
        grant_waiting(c, m);
    } else if (event->kind == DEATH) {
        handle_death(c, m, event->detail);
    } else if (event->kind == REQUEST) {
        take_step(c, m, event->detail, NONE, 0);
    }
}

/* The interface of compiled_cluster.py ---------------------------------------------------------------------------- */

EXPORT StepCache *create_cache(void) { return calloc(1, sizeof(StepCache)); }

EXPORT void free_cache(StepCache *cache) {
    free(cache->entries);
    free(cache);
}

EXPORT Cluster *create_cluster(const World *world, StepCache *cache, ComputeStep compute_step, FillRandom fill_random,
                               ComputeQuantile compute_quantile) {
    Cluster *c = calloc(1, sizeof(Cluster) + (size_t)world->members * sizeof(Member));
    if (!c) return 0;
    c->world = *world;
    c->cache = cache;
    c->compute_step = compute_step;
    c->fill_random = fill_random;
    c->compute_quantile = compute_quantile;
    c->watched_sender = NONE;
    for (int index = 0; index < world->members; index++) {
        Member *m = &c->members[index];
        m->configuration = ((const Configuration *)(world + 1))[index];
        m->first_of_kind = m->configuration.first_of_kind;
        m->within = m->configuration.within;
        m->state = m->configuration.state;
        m->has_lease = m->configuration.promise > 0;
    }
    return c;
}

EXPORT void free_cluster(Cluster *c) {
    for (Member *m = c->members; m < c->members + (int)c->world.members; m++)
        free(m->waiting.items), free(m->due.items), free(m->forced.items), free(m->draws.items);
    free(c->heap.items), free(c->led.items), free(c);
}

EXPORT int is_up(Cluster *c, int member) { return c->members[member].is_up; }
EXPORT int is_paused(Cluster *c, int member) { return c->members[member].is_paused; }
EXPORT int is_leader(Cluster *c, int member) { return c->members[member].replica.is_leader; }
EXPORT int get_state(Cluster *c, int member) { return c->members[member].state; }

EXPORT int is_confirmed(Cluster *c, int member) {
    const Member *m = &c->members[member];
    const Replica *r = &m->replica;
    if (!r->is_leader || m->is_paused) return 0;
    if ((m->within != NONE && c->now >= r->confirmed_until) || (m->has_lease && c->now >= r->leased_until)) return 0;
    int until = m->configuration.until;
    return until == NONE || (r->timers[until].is_armed && c->now < r->timers[until].deadline);
}

EXPORT void pause_member(Cluster *c, int member) { c->members[member].is_paused = 1; }

EXPORT void resume_member(Cluster *c, int member) {
    Member *m = &c->members[member];
    m->is_paused = 0;
    for (size_t index = 0; index < m->waiting.size; index++) handle_event(c, &m->waiting.items[index]);
    for (size_t index = 0; index < m->due.size; index++) handle_event(c, &m->due.items[index]);
    m->waiting.size = m->due.size = 0;
}

/* Start a process that is down. */
EXPORT void start_member(Cluster *c, int member) {
    Member *m = &c->members[member];
    Replica *r = &m->replica;
    resume_member(c, member);
    memset(r, 0, sizeof *r);
    for (int index = 0; index < MAX_TIMERS; index++) r->timers[index].awaited = NONE;
    m->random.left = 0;
    draw_for_replica(c, m); /* A real node draws the number of its first message. */
    r->next_number = ++c->serial << 32;
    r->promised_until = c->now + (m->run ? m->configuration.promise : 0);
    if (m->has_lease && !m->run) write_disk(c, m);
    m->run++;
    m->is_up = 1;
    if (!m->has_written) m->state = m->configuration.state;
    take_step(c, m, m->has_written ? RESTART : START, NONE, 0);
}

EXPORT void kill_member(Cluster *c, int member, int is_seen) {
    Member *m = &c->members[member];
    if (!m->is_up) return;
    m->is_up = m->replica.is_leader = 0;
    m->busy_until = 0;
    for (Member *other = c->members; is_seen && other < c->members + (int)c->world.members; other++)
        if (other->is_up) schedule(c, c->now + get_delay(c, draw_for_network(c)), DEATH, other, member, 0);
}

EXPORT void request_step(Cluster *c, int member, int event) {
    handle_event(c, &(Event){c->now, 0, REQUEST, member, event, c->members[member].run});
}

EXPORT void schedule_call(Cluster *c, int call, double when) { schedule(c, when, PYTHON, c->members, call, 0); }

EXPORT void watch_link(Cluster *c, int sender, int receiver, int first, int count, const double *forced) {
    Member *to = &c->members[receiver];
    c->watched_sender = sender;
    to->is_watched = 1;
    to->first_forced = first;
    to->forced.size = to->draws.size = 0;
    for (int index = 0; index < count; index++) APPEND(c, to->forced, forced[index]);
}

/* Stop watching, and return the number of draws that were made before the present moment. */
EXPORT int unwatch_link(Cluster *c, int receiver) {
    Member *to = &c->members[receiver];
    to->is_watched = 0;
    while (to->draws.size && to->draws.items[to->draws.size - 1].at >= c->now) to->draws.size--;
    return to->draws.size;
}

EXPORT const Draw *get_draws(Cluster *c, int receiver) { return c->members[receiver].draws.items; }

EXPORT int count_timeouts(Cluster *c, int member, int timer) {
    return c->members[member].replica.timers[timer].timeouts;
}

static int is_reached(Cluster *c, int goal, int count, int member, int timer) {
    switch (goal) {
    case ELECTED: return c->tokens > count;
    case CONFIRMED: return c->tokens > count && is_confirmed(c, c->newest_leader);
    case DEPOSED: return c->tokens > count || !is_leader(c, member);
    case TIMED_OUT: return count_timeouts(c, member, timer) > count;
    default: return 0;
    }
}

/* Run until the goal is reached or the time is up. If a call of Python is due first, return its number. */
EXPORT int run_events(Cluster *c, int goal, int count, int member, int timer, double until) {
    while (!c->has_failed) {
        if (is_reached(c, goal, count, member, timer)) return REACHED;
        if (!c->heap.size || c->heap.items[0].when > until) {
            c->now = later(c->now, until);
            return is_reached(c, goal, count, member, timer) ? REACHED : TIME_IS_UP;
        }
        Event event = pop_event(c);
        c->now = event.when;
        if (event.kind == PYTHON) return event.detail;
        if (event.kind == ARRIVAL) { /* A packet reaches whichever run of the process is up. */
            event.run = c->members[event.member].run;
            c->carried += c->members[event.member].is_up;
        }
        handle_event(c, &event);
    }
    return FAILED;
}
