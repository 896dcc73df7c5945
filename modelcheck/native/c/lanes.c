/* Run a circuit of AND gates on 1,024 states at once, for random walks and for testing clauses. Together with
 * `clause_search.c`, this is a translation unit of its own, which is the same for all specs. No proof trusts it.
 *
 * A block holds those states, with one `lanes` for each bit of a state. A literal is twice a variable, plus 1 if it is
 * negated. Python owns every array, except for the work areas of an engine. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define API __attribute__((visibility("default")))
#define MAX_LEAVES 4096
#define WORDS 16
#define LANES (64 * WORDS)
#define STEP_GROUPS 128    /* further steps share the pace of an earlier one */
#define PROCESS_GROUPS 32  /* further processes idle together with an earlier one */
#define NEVER 9            /* the pace of a step that is not taken */
#define SITUATION_BITS 18
#define STRIDE 100003      /* a prime that is greater than the number of blocks */
#define VALUE(values, literal) ((values)[(literal) >> 1] ^ -(uint64_t)((literal) & 1))

typedef uint64_t lanes __attribute__((vector_size(8 * WORDS), aligned(8)));

/* The part of a circuit that computes some literals. Value 0 is false, the leaves follow, and then the gates. `data`
 * has the variable of each leaf, the two inputs of each gate, and the outputs. */
struct program { int32_t leaves, gates, outputs, data[]; };

struct engine {
    uint64_t seed;
    lanes seeds;
    lanes *values;
    int64_t value_room;
    int32_t *names, *order, *stack; /* `names` is 0 between the calls of `lanes_measure` and after `lanes_compile` */
    int64_t name_room;
    int32_t leaves, gates;
};

static inline const int32_t *gates_of(const struct program *program) { return program->data + program->leaves; }
static inline const int32_t *outputs_of(const struct program *program) { return gates_of(program) + 2 * program->gates; }

static inline uint64_t draw(struct engine *engine) {
    engine->seed ^= engine->seed << 13;
    engine->seed ^= engine->seed >> 7;
    return engine->seed ^= engine->seed << 17;
}

static inline uint64_t draw_below(struct engine *engine, uint64_t count) { return (draw(engine) >> 32) * count >> 32; }

static inline const lanes *draw_lanes(struct engine *engine) {
    engine->seeds ^= engine->seeds << 13;
    engine->seeds ^= engine->seeds >> 7;
    engine->seeds ^= engine->seeds << 17;
    return &engine->seeds;
}

/* Return a random lane of a mask, or -1 if it has none. */
static inline int pick_lane(struct engine *engine, const lanes *mask) {
    uint64_t any = 0;
    for (int word = 0; word < WORDS; word++) any |= (*mask)[word];
    if (!any) return -1;
    int word = draw_below(engine, WORDS);
    const int shift = draw_below(engine, 63) + 1;
    while (!(*mask)[word]) word = (word + 1) % WORDS;
    const uint64_t rotated = (*mask)[word] >> shift | (*mask)[word] << (64 - shift);
    return 64 * word + (__builtin_ctzll(rotated) + shift) % 64;
}

API struct engine *lanes_new(uint64_t seed) {
    struct engine *engine = calloc(1, sizeof *engine);
    if (!engine) return NULL;
    engine->seed = seed * 0x9e3779b97f4a7c15 | 1;
    for (int word = 0; word < WORDS; word++) engine->seeds[word] = draw(engine) * 0xbf58476d1ce4e5b9;
    return engine;
}

API void lanes_free(struct engine *engine) {
    free(engine->values);
    free(engine->names);
    free(engine);
}

/* ---- Programs ---- */

static int reserve_names(struct engine *engine, int64_t count) {
    if (count <= engine->name_room) return 1;
    free(engine->names);
    engine->names = calloc(6 * count, sizeof *engine->names);
    engine->name_room = engine->names ? 2 * count : 0;
    engine->order = engine->names + engine->name_room;
    engine->stack = engine->order + engine->name_room;
    return engine->names != NULL;
}

static int reserve_values(struct engine *engine, int64_t count) {
    if (count <= engine->value_room) return 1;
    free(engine->values);
    engine->values = aligned_alloc(sizeof(lanes), 2 * count * sizeof(lanes));
    engine->value_room = engine->values ? 2 * count : 0;
    return engine->values != NULL;
}

/* List the variables on which some literals depend, each after its inputs. Return the length of their program in
 * 32-bit words, or 0 if there is no memory. `lanes_compile` must follow. */
API int lanes_measure(struct engine *engine, const int32_t *gates, int variables, const int32_t *roots, int count) {
    if (!reserve_names(engine, variables)) return 0;
    int32_t *is_listed = engine->names, *stack = engine->stack;
    int listed = 0;
    engine->leaves = 0;
    for (int root = 0; root < count; root++) {
        int depth = 0;
        if (roots[root] > 1 && !is_listed[roots[root] / 2]) stack[depth++] = roots[root] / 2;
        while (depth) {
            const int variable = stack[depth - 1];
            const int32_t *inputs = gates + 2 * variable;
            if (variable >= MAX_LEAVES && !is_listed[inputs[0] / 2]) stack[depth++] = inputs[0] / 2;
            else if (variable >= MAX_LEAVES && !is_listed[inputs[1] / 2]) stack[depth++] = inputs[1] / 2;
            else {
                is_listed[variable] = 1;
                engine->order[listed++] = variable;
                engine->leaves += variable < MAX_LEAVES;
                depth--;
            }
        }
    }
    engine->gates = listed - engine->leaves;
    return reserve_values(engine, 1 + listed) ? 3 + engine->leaves + 2 * engine->gates + count : 0;
}

API void lanes_compile(struct engine *engine, const int32_t *gates, const int32_t *roots, int count, struct program *program) {
    const int listed = engine->leaves + engine->gates;
    int32_t *names = engine->names, *leaf = program->data, *next = program->data + engine->leaves;
    int gate_name = 1 + engine->leaves;
    *program = (struct program){engine->leaves, engine->gates, count};
    for (const int32_t *variable = engine->order; variable < engine->order + listed; variable++) {
        if (*variable < MAX_LEAVES) {
            *leaf++ = *variable;
            names[*variable] = leaf - program->data;
            continue;
        }
        for (const int32_t *input = gates + 2 * *variable; input < gates + 2 * *variable + 2; input++)
            *next++ = 2 * names[*input / 2] + *input % 2;
        names[*variable] = gate_name++;
    }
    for (int root = 0; root < count; root++) *next++ = 2 * names[roots[root] / 2] + roots[root] % 2;
    for (int at = 0; at < listed; at++) names[engine->order[at]] = 0;
}

/* Evaluate a program on a block of states with that many bits, which `map` may permute. The other leaves are random. */
API void lanes_run(struct engine *engine, const struct program *program, const lanes *block, int bits, const int32_t *map, lanes *values) {
    lanes *next = values;
    *next++ = (lanes){0};
    for (const int32_t *leaf = program->data; leaf < gates_of(program); leaf++)
        *next++ = *leaf < bits ? block[map ? map[*leaf] : *leaf] : *draw_lanes(engine);
    const int32_t *end = outputs_of(program);
    for (const int32_t *gate = gates_of(program); gate < end; gate += 2) *next++ = VALUE(values, gate[0]) & VALUE(values, gate[1]);
}

/* Evaluate a program on 64 states, and return the lanes in which all outputs are true. `results` may receive each. */
API uint64_t lanes_run_word(struct engine *engine, const struct program *program, const uint64_t *leaves, uint64_t *results) {
    uint64_t *values = (uint64_t *)engine->values, *next = values;
    uint64_t all = -1;
    *next++ = 0;
    for (const int32_t *leaf = program->data; leaf < gates_of(program); leaf++) *next++ = leaves[*leaf];
    const int32_t *outputs = outputs_of(program);
    for (const int32_t *gate = gates_of(program); gate < outputs; gate += 2) *next++ = VALUE(values, gate[0]) & VALUE(values, gate[1]);
    for (int at = 0; at < program->outputs; at++) {
        all &= VALUE(values, outputs[at]);
        if (results) results[at] = VALUE(values, outputs[at]);
    }
    return all;
}

/* Store the numbers of up to `room` states in some blocks that satisfy output 0, at most one from each block. */
API int lanes_scan(struct engine *engine, const struct program *program, const lanes *pool, int bits, int first, int end, int64_t *found, int room) {
    const int64_t start = draw(engine) >> 33;
    int count = 0;
    for (int64_t at = 0; at < end - first && count < room; at++) {
        const int64_t block = first + (start + at * STRIDE) % (end - first);
        lanes_run(engine, program, pool + block * bits, bits, NULL, engine->values);
        const lanes mask = VALUE(engine->values, outputs_of(program)[0]);
        const int lane = pick_lane(engine, &mask);
        if (lane >= 0) found[count++] = block * LANES + lane;
    }
    return count;
}

/* ---- Random walks ---- */

/* A step of one process. Output 0 says that it is enabled, and output i is the new value of the bit `targets[i]`.
 * `map` exchanges that process with the first. Every member has 64 bits, so that Python can write a table of these. */
struct move { const struct program *program; const int32_t *targets, *map; int64_t step, process, pace; };

/* For each `Pace`, the eight rates that a word of lanes may have. A rate says how often the chance of a step is halved. */
static const int RATES[3][8] = {
    {0, 0, 0, 0, 0, 0, 1, 3},
    {0, 1, 2, 3, 4, 5, 6, NEVER},
    {3, 4, 5, 6, NEVER, NEVER, NEVER, NEVER},
};

static void change_rates(struct engine *engine, uint8_t rates[STEP_GROUPS][WORDS], int is_first) {
    for (int step = 0; step < STEP_GROUPS; step++)
        for (int word = 0; word < WORDS; word++)
            if (is_first || !draw_below(engine, 4)) rates[step][word] = draw_below(engine, 8);
}

static void change_idlers(struct engine *engine, lanes active[PROCESS_GROUPS], int is_first) {
    for (int process = 0; process < PROCESS_GROUPS; process++) {
        lanes chosen = *draw_lanes(engine);
        const lanes further = *draw_lanes(engine);
        lanes changes = *draw_lanes(engine);
        changes &= *draw_lanes(engine);
        for (int word = 0; word < WORDS; word++) chosen[word] |= word % 4 == 0 ? -1 : word % 4 == 1 ? 0 : further[word];
        active[process] = is_first ? chosen : (chosen & changes) | (active[process] & ~changes);
    }
}

/* Take random steps from a block, and store it after each `interval`. The rates of the steps vary between the words,
 * and processes are idle for a while, so that some walks are quiet and others are chaotic. */
API void lanes_walk(struct engine *engine, const struct move *moves, int count, lanes *block, int bits, int interval, int snapshots, lanes *out) {
    uint8_t rates[STEP_GROUPS][WORDS];
    lanes active[PROCESS_GROUPS];
    for (int time = 0; time < interval * snapshots; time++) {
        if (time % (6 * count) == 0) change_rates(engine, rates, time == 0);
        if (time % (2 * count) == 0) change_idlers(engine, active, time == 0);
        const struct move *move = moves + draw_below(engine, count);
        const int32_t *outputs = outputs_of(move->program);
        lanes_run(engine, move->program, block, bits, move->map, engine->values);
        lanes mask = VALUE(engine->values, outputs[0]) & active[move->process % PROCESS_GROUPS];
        for (int word = 0; word < WORDS; word++) {
            const int rate = RATES[move->pace][rates[move->step % STEP_GROUPS][word]];
            for (int halved = 0; halved < rate && mask[word]; halved++) mask[word] &= rate == NEVER ? 0 : draw(engine);
        }
        for (int at = 1; at < move->program->outputs; at++) {
            lanes *bit = block + move->map[move->targets[at]];
            *bit = (*bit & ~mask) | (VALUE(engine->values, outputs[at]) & mask);
        }
        if ((time + 1) % interval == 0) memcpy(out + (int64_t)(time / interval) * bits, block, bits * sizeof *block);
    }
}

/* ---- Rare situations ---- */

/* A situation is a hash of what some atoms say about two processes. Its sample is the one with the smallest numbers. */
struct situation { uint32_t seen, size, sample; };
struct atlas { uint32_t count, known[1 << SITUATION_BITS]; struct situation situations[1 << SITUATION_BITS]; };

API int lanes_measure_atlas(void) { return sizeof(struct atlas); }

/* Turn planes of bits into one number for each lane. */
static void transpose(const lanes *planes, int count, uint32_t *numbers) {
    memset(numbers, 0, LANES * sizeof *numbers);
    for (int plane = 0; plane < count; plane++)
        for (int half = 0; half < 2 * WORDS; half++) {
            const uint32_t bits = planes[plane][half / 2] >> 32 * (half % 2);
            for (int lane = 0; lane < 32; lane++) numbers[32 * half + lane] |= (bits >> lane & 1) << plane;
        }
}

static void count_true(const lanes *values, const int32_t *literals, int count, uint32_t *numbers) {
    lanes sum[8] = {0};
    for (int at = 0; at < count; at++) {
        lanes carry = VALUE(values, literals[at]);
        for (int plane = 0; plane < 8; plane++) {
            sum[plane] ^= carry;
            carry &= ~sum[plane];
        }
    }
    transpose(sum, 8, numbers);
}

static void hash_truths(const lanes *values, const int32_t *literals, int count, uint32_t *numbers) {
    lanes planes[SITUATION_BITS] = {0};
    uint64_t mix = count;
    for (int at = 0; at < count; at++) {
        mix = mix * 6364136223846793005 + 1442695040888963407;
        for (uint64_t chosen = mix >> (64 - SITUATION_BITS); chosen; chosen &= chosen - 1)
            planes[__builtin_ctzll(chosen)] ^= VALUE(values, literals[at]);
    }
    transpose(planes, SITUATION_BITS, numbers);
}

/* Record the situations in some blocks. The outputs are `atoms` for each of some pairs, and then the bits of all numbers. */
API void lanes_note(struct engine *engine, struct atlas *atlas, const struct program *program, int pairs, int atoms, const lanes *pool, int bits, int first, int end) {
    uint32_t sizes[LANES], hashes[LANES];
    const int32_t *outputs = outputs_of(program);
    for (int64_t block = first; block < end; block++) {
        lanes_run(engine, program, pool + block * bits, bits, NULL, engine->values);
        count_true(engine->values, outputs + pairs * atoms, program->outputs - pairs * atoms, sizes);
        for (int pair = 0; pair < pairs; pair++) {
            hash_truths(engine->values, outputs + pair * atoms, atoms, hashes);
            for (int lane = 0; lane < LANES; lane++) {
                struct situation *situation = atlas->situations + hashes[lane];
                if (!situation->seen++) atlas->known[atlas->count++] = hashes[lane];
                else if (situation->size <= sizes[lane]) continue;
                situation->size = sizes[lane];
                situation->sample = block * LANES + lane;
            }
        }
    }
}

/* Choose samples from which to walk on, by tournaments that prefer rare situations and small numbers. */
API void lanes_choose_starts(struct engine *engine, const struct atlas *atlas, int64_t *chosen, int count) {
    for (int at = 0; at < count; at++) {
        const double weight = 0.15 * draw_below(engine, 3);
        double least = 1e300;
        for (int rivals = 2 << draw_below(engine, 5); rivals > 0; rivals--) {
            const struct situation *situation = atlas->situations + atlas->known[draw_below(engine, atlas->count)];
            const double score = 32 - __builtin_clz(situation->seen) + weight * situation->size;
            if (score >= least) continue;
            least = score;
            chosen[at] = situation->sample;
        }
    }
}
