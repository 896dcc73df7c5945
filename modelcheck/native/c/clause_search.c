/* Evaluate conditions on sampled states, and find the cheapest clauses that exclude a state but no sample. This file is
 * a translation unit of its own, and is the same for all specs. No proof trusts it.
 *
 * A state is a set of tables: one for each process type, one for the past leaders, and one for each type of message.
 * It starts with the offset and the number of rows of each table. A frame is a choice of up to three tables, with the
 * atoms that may be stated about one row of each. A cube is a conjunction of literals, and a literal is twice the index
 * of an atom, plus 1 if the atom is true. A clause states that no rows satisfy its cube. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define API __attribute__((visibility("default")))
#define NONE (-30000)
#define MAX_TABLES 32
#define MAX_FACTS 3
#define MAX_ROWS 256     /* further rows of a table are ignored */
#define FACT_SLOTS 16    /* the variables of each fact of a frame */
#define MAX_SLOTS 4096
#define MAX_LITERALS 8
#define MAX_CONSTRAINTS 2048
#define MIN_COST 2       /* of a literal */
#define MAX_COST 5
#define MAX_WORDS 256    /* of a set of atoms */
#define VIEWS 2
#define SITUATION_BITS 18
#define STRIDE 1000003   /* a prime that is greater than the number of samples */

typedef int16_t cell;

enum operation {
    CONSTANT, LOCAL, READ, ENTRY, NOT, AND, OR, EQUAL, LESS, PLUS, MINUS, TIMES, MINIMUM, MAXIMUM, CHOICE,
    MEMBER, SINGLETON, UNION, DIFFERENCE, INTERSECTION, SIZE, EVERYONE, EXISTS, SELECT
};
enum role { PLAIN, COMPARISON, EXISTENCE, POSSIBILITY }; /* a clause has at most one atom of the last two */

struct node { int32_t operation, a, b, c; };

struct atom {
    int32_t program, cost, role;
    int32_t signs; /* bit 0: a cube may deny it; bit 1: a cube may assert it */
    int32_t variables[MAX_FACTS]; /* for each fact, the bit mask of the variables that it mentions */
};

struct list { char *items; uint64_t count, room; };

struct frame {
    int32_t fact_count, tables[MAX_FACTS], cost, atom_count, words;
    struct atom *atoms;
    uint64_t quantifying[MAX_WORDS];
    struct list rows; /* the truth values of all atoms for each choice of facts that has refuted a cube */
};

/* What the comparisons between two processes say, whatever the numbers are, and the smallest sample in which they do. */
struct situation { uint32_t seen, begun, size, sample; };

/* The situations of one model. The first view has only the comparisons, and the second all tests of one process too. */
struct atlas {
    struct situation situations[1 << SITUATION_BITS];
    uint32_t counts[VIEWS], known[VIEWS][1 << SITUATION_BITS];
};

struct engine {
    const struct node *nodes;
    int32_t table_count, kind_count, widths[MAX_TABLES];
    struct list cells, starts; /* the samples */
    struct list quick;         /* the samples on which every cube is tried, with the most useful last */
    struct list frames, banned;
    const cell *state, *marks;
    int has_read_unmarked, is_out_of_memory;
    int64_t work, work_limit;
    int32_t slots[MAX_SLOTS];
    int32_t open[MAX_LITERALS + 1][MAX_CONSTRAINTS];
};

#define ITEMS(list, type) ((type *)(list).items)

/* Return room for `count` more items, or NULL. */
static void *append(struct engine *e, struct list *list, uint64_t count, uint64_t size)
{
    if (list->count + count > list->room) {
        const uint64_t room = 2 * (list->count + count);
        char *items = realloc(list->items, room * size);
        if (!items) {
            e->is_out_of_memory = 1;
            return NULL;
        }
        list->items = items;
        list->room = room;
    }
    list->count += count;
    return list->items + (list->count - count) * size;
}

static inline int has_bit(const uint64_t *words, int64_t bit) { return words[bit >> 6] >> (bit & 63) & 1; }
static inline void set_bit(uint64_t *words, int64_t bit) { words[bit >> 6] |= UINT64_C(1) << (bit & 63); }

/* ---- conditions ---- */

static inline int count_rows(const struct engine *e, int table) { return e->state[2 * table + 1]; }

static inline const cell *get_row(const struct engine *e, int table, int row)
{
    return e->state + e->state[2 * table] + row * e->widths[table];
}

static inline void bind_row(struct engine *e, int table, const cell *row, int slot)
{
    for (int i = table < e->kind_count ? 1 : e->widths[table]; i--;)
        e->slots[slot + i] = row[i];
}

static int32_t compute(struct engine *e, const struct node *n);

static inline int32_t evaluate(struct engine *e, int32_t index)
{
    const struct node *n = e->nodes + index;
    if (n->operation == READ && e->nodes[n->a].operation == LOCAL && !e->marks) /* the most frequent case */
        return e->state[e->state[2 * n->b] + e->slots[e->nodes[n->a].a] * e->widths[n->b] + n->c];
    return n->operation == LOCAL ? e->slots[n->a] : n->operation == CONSTANT ? n->a : compute(e, n);
}

/* Evaluate a condition. Comparisons then need no call. */
static inline int32_t test(struct engine *e, int32_t index)
{
    const struct node *n = e->nodes + index;
    if (n->operation != EQUAL && n->operation != LESS)
        return evaluate(e, index);
    const int32_t left = evaluate(e, n->a), right = evaluate(e, n->b);
    return n->operation == EQUAL ? left == right : left < right;
}

static inline int32_t read_cell(struct engine *e, int32_t owner, int table, int column)
{
    const int32_t process = evaluate(e, owner);
    if (process < 0 || process >= count_rows(e, table))
        return 0;
    const cell *at = get_row(e, table, process) + column;
    if (e->marks && !e->marks[at - e->state] && e->nodes[owner].a < MAX_FACTS * FACT_SLOTS)
        e->has_read_unmarked = 1;
    return *at;
}

static int32_t compute(struct engine *e, const struct node *n)
{
    switch (n->operation) {
    case READ: return read_cell(e, n->a, n->b, n->c);
    case ENTRY: {
        const int32_t key = evaluate(e, n->b);
        return key < 0 ? 0 : read_cell(e, n->a, n->c % MAX_TABLES, n->c / MAX_TABLES + key);
    }
    case NOT: return !test(e, n->a);
    case AND: return test(e, n->a) && test(e, n->b);
    case OR: return test(e, n->a) || test(e, n->b);
    case EQUAL: return evaluate(e, n->a) == evaluate(e, n->b);
    case LESS: return evaluate(e, n->a) < evaluate(e, n->b);
    case CHOICE: return evaluate(e, evaluate(e, n->a) ? n->b : n->c);
    case SIZE: return __builtin_popcount((uint32_t)evaluate(e, n->a));
    case EVERYONE: return (1 << count_rows(e, n->a)) - 1;
    case SINGLETON: {
        const int32_t process = evaluate(e, n->a);
        return process < 0 ? 0 : 1 << process;
    }
    case EXISTS:
    case SELECT: {
        int32_t selected = 0;
        for (int row = count_rows(e, n->a); row--;) {
            bind_row(e, n->a, get_row(e, n->a, row), n->b);
            e->work++;
            if (!test(e, n->c))
                continue;
            if (n->operation == EXISTS)
                return 1;
            selected |= 1 << row;
        }
        return selected;
    }
    }
    const int32_t left = evaluate(e, n->a), right = evaluate(e, n->b);
    switch (n->operation) {
    case PLUS: return (int32_t)((int64_t)left + right);
    case MINUS: return (int32_t)((int64_t)left - right);
    case TIMES: return (int32_t)((int64_t)left * right);
    case MINIMUM: return left < right ? left : right;
    case MAXIMUM: return left < right ? right : left;
    case MEMBER: return left >= 0 && right >> left & 1;
    case UNION: return left | right;
    case DIFFERENCE: return left & ~right;
    default: return left & right;
    }
}

/* ---- cubes ---- */

struct tests { int count; int32_t programs[MAX_LITERALS], truths[MAX_LITERALS]; };

/* A cube as a join. `own` filters the rows of one fact, and `joint` tests them together with the earlier facts.
 * Quantifiers come last. */
struct join {
    struct frame *frame;
    struct tests own[MAX_FACTS], joint[MAX_FACTS];
    int counts[MAX_FACTS], variables[MAX_FACTS];
    const cell *rows[MAX_FACTS][MAX_ROWS];
};

static void plan_join(struct join *join, struct frame *frame, int count, const int32_t *literals)
{
    join->frame = frame;
    for (int i = 0; i < MAX_FACTS; i++)
        join->own[i].count = join->joint[i].count = join->variables[i] = 0;
    for (int is_late = 0; is_late < 2; is_late++)
        for (int i = 0; i < count; i++) {
            const struct atom *atom = frame->atoms + literals[i] / 2;
            if ((atom->role >= EXISTENCE) != is_late)
                continue;
            int last = 0, mentioned = 0;
            for (int fact = 0; fact < MAX_FACTS; fact++) {
                join->variables[fact] |= atom->variables[fact];
                mentioned += atom->variables[fact] != 0;
                last = atom->variables[fact] ? fact : last;
            }
            struct tests *tests = mentioned > 1 || is_late ? join->joint : join->own;
            tests += is_late ? frame->fact_count - 1 : last;
            tests->programs[tests->count] = atom->program;
            tests->truths[tests->count++] = literals[i] & 1;
        }
}

static inline int passes(struct engine *e, const struct tests *tests)
{
    for (int i = 0; i < tests->count; i++)
        if (test(e, tests->programs[i]) != tests->truths[i])
            return 0;
    return 1;
}

static int continue_join(struct engine *e, const struct join *join, int fact)
{
    if (fact == join->frame->fact_count)
        return 1;
    e->work += join->counts[fact];
    for (int i = join->counts[fact]; i--;) {
        bind_row(e, join->frame->tables[fact], join->rows[fact][i], fact * FACT_SLOTS);
        if (passes(e, join->joint + fact) && continue_join(e, join, fact + 1))
            return 1;
    }
    return 0;
}

/* Neighbouring rows often differ only in a column that a cube ignores, such as the receiver. */
static inline int are_alike(const cell *row, const cell *other, uint32_t columns)
{
    while (columns && row[__builtin_ctz(columns)] == other[__builtin_ctz(columns)])
        columns &= columns - 1;
    return !columns;
}

/* Return whether some rows of a sample satisfy a cube. If so, they stay bound. */
static int matches(struct engine *e, struct join *join, uint64_t sample)
{
    const struct frame *frame = join->frame;
    e->state = ITEMS(e->cells, cell) + ITEMS(e->starts, uint64_t)[sample];
    for (int fact = 0; fact < frame->fact_count; fact++)
        if (!count_rows(e, frame->tables[fact]))
            return 0;
    for (int fact = 0; fact < frame->fact_count; fact++) {
        const int table = frame->tables[fact], count = count_rows(e, table);
        join->counts[fact] = 0;
        e->work += count;
        for (int i = 0; i < count && i < MAX_ROWS; i++) {
            const cell *row = get_row(e, table, i);
            if (i && are_alike(row, row - e->widths[table], join->variables[fact]))
                continue;
            bind_row(e, table, row, fact * FACT_SLOTS);
            if (passes(e, join->own + fact))
                join->rows[fact][join->counts[fact]++] = row;
        }
        if (!join->counts[fact])
            return 0;
    }
    return continue_join(e, join, 0);
}

/* Return whether a quick sample satisfies a cube, and if so record its row. */
static int is_refuted(struct engine *e, struct frame *frame, int count, const int32_t *literals)
{
    struct join join;
    plan_join(&join, frame, count, literals);
    uint64_t *quick = ITEMS(e->quick, uint64_t);
    for (uint64_t i = e->quick.count; i--;) {
        const uint64_t sample = quick[i], later = e->quick.count - 1 - (e->quick.count - i) / 4;
        if (!matches(e, &join, sample))
            continue;
        quick[i] = quick[later];
        quick[later] = sample;
        uint64_t *row = append(e, &frame->rows, 1, frame->words * sizeof *row);
        if (!row)
            return 0;
        memset(row, 0, frame->words * sizeof *row);
        for (int atom = 0; atom < frame->atom_count; atom++)
            if (test(e, frame->atoms[atom].program))
                set_bit(row, atom);
        e->work += 2 * frame->atom_count;
        return 1;
    }
    return 0;
}

static uint64_t hash_cube(int32_t frame, int count, const int32_t *literals)
{
    uint64_t sum = 0;
    for (int i = 0; i < count; i++) {
        const uint64_t mixed = ((uint64_t)frame << 32 | (uint32_t)literals[i]) * UINT64_C(0x9e3779b97f4a7c15) + 1;
        sum += (mixed ^ mixed >> 29) * UINT64_C(0xbf58476d1ce4e5b9);
    }
    return sum;
}

static int is_banned(const struct engine *e, int32_t frame, int count, const int32_t *literals)
{
    const uint64_t hash = hash_cube(frame, count, literals);
    for (uint64_t i = 0; i < e->banned.count; i++)
        if (ITEMS(e->banned, uint64_t)[i] == hash)
            return 1;
    return 0;
}

/* ---- generalization ---- */

/* The search for a cube among the literals that hold for one choice of facts in the state to exclude. This is a hitting
 * set problem: each sampled row is a constraint, and needs one of the atoms in which it differs from that choice. */
struct problem {
    int32_t frame, cost, is_hopeless;
    uint64_t *truth;
    uint64_t *affordable; /* for each cost up to MAX_COST, the usable atoms that cost no more */
    uint8_t *costs;
    struct list constraints;
};

struct cube { int count, max_count; int32_t literals[MAX_LITERALS]; };

/* Add the closest sampled row that satisfies a cube as a constraint, and return whether there is one. */
static int add_constraint(struct engine *e, struct problem *p, const struct cube *cube)
{
    struct frame *frame = ITEMS(e->frames, struct frame) + p->frame;
    const int words = frame->words;
    const uint64_t *usable = p->affordable + MAX_COST * words, *closest = NULL;
    int least = INT32_MAX;
    e->work += frame->rows.count / 4;
    for (uint64_t i = 0; i < frame->rows.count; i++) {
        const uint64_t *row = ITEMS(frame->rows, uint64_t) + i * words;
        int agreeing = 0, distance = 0;
        while (agreeing < cube->count && has_bit(row, cube->literals[agreeing] / 2) == (cube->literals[agreeing] & 1))
            agreeing++;
        if (agreeing < cube->count)
            continue;
        for (int w = 0; w < words; w++)
            distance += __builtin_popcountll((row[w] ^ p->truth[w]) & usable[w]);
        if (distance < least) {
            least = distance;
            closest = row;
        }
    }
    if (!closest)
        return is_refuted(e, frame, cube->count, cube->literals) && add_constraint(e, p, cube);
    uint64_t *constraint = append(e, &p->constraints, 1, words * sizeof *constraint);
    for (int w = 0; constraint && w < words; w++)
        constraint[w] = (closest[w] ^ p->truth[w]) & usable[w];
    p->is_hopeless = !constraint || !least || p->constraints.count == MAX_CONSTRAINTS;
    return 1;
}

/* Extend a cube by `allowed` atoms until no sample satisfies it. The constraints that it misses are on the stack. */
static int extend_cube(struct engine *e, struct problem *p, struct cube *cube, int budget, const uint64_t *allowed,
                       int open_count)
{
    const struct frame *frame = ITEMS(e->frames, struct frame) + p->frame;
    const int words = frame->words, depth = cube->count;
    int32_t *open = e->open[depth];
    if (!open_count) {
        if (!add_constraint(e, p, cube))
            return depth && !is_banned(e, p->frame, depth, cube->literals);
        open[open_count++] = (int32_t)p->constraints.count - 1;
    }
    if (budget < MIN_COST || depth == cube->max_count || p->is_hopeless || e->work > e->work_limit)
        return 0;
    uint64_t remaining[words], candidates[words], next[words];
    for (int w = 0; w < words; w++)
        candidates[w] = remaining[w] = allowed[w] & p->affordable[(budget < MAX_COST ? budget : MAX_COST) * words + w];
    const int is_last = budget < 2 * MIN_COST || depth + 1 == cube->max_count;
    int narrowest = 0, fewest = INT32_MAX;
    for (int i = 0; i < open_count; i++) {
        const uint64_t *constraint = ITEMS(p->constraints, uint64_t) + (uint64_t)open[i] * words;
        int count = 0;
        for (int w = 0; w < words; w++)
            count += is_last ? (candidates[w] &= constraint[w]) != 0
                             : __builtin_popcountll(constraint[w] & remaining[w]);
        e->work += 1 + words / 8;
        if (!count)
            return 0;
        if (count < fewest) {
            fewest = count;
            narrowest = open[i];
        }
    }
    for (int w = 0; w < words; w++)
        candidates[w] &= ITEMS(p->constraints, uint64_t)[(uint64_t)narrowest * words + w];
    int32_t seen = (int32_t)p->constraints.count;
    for (int w = 0; w < words; w++)
        for (uint64_t bits = candidates[w]; bits && !p->is_hopeless; bits &= bits - 1) {
            const int atom = 64 * w + __builtin_ctzll(bits), role = frame->atoms[atom].role;
            int cost = p->costs[atom], missed = 0;
            remaining[w] &= ~(bits & -bits);
            for (int i = 0; i < depth; i++) { /* a claim that something exists rarely has a comparison as its premise */
                const int other = frame->atoms[cube->literals[i] / 2].role;
                if ((role == EXISTENCE && other == COMPARISON) || (role == COMPARISON && other == EXISTENCE))
                    cost += MIN_COST;
            }
            if (cost > budget)
                continue;
            while (seen < (int32_t)p->constraints.count) /* they were found for extensions of this cube */
                open[open_count++] = seen++;
            for (int i = 0; i < open_count; i++) {
                e->open[depth + 1][missed] = open[i];
                missed += !has_bit(ITEMS(p->constraints, uint64_t) + (uint64_t)open[i] * words, atom);
            }
            e->work += 2 + open_count / 4;
            for (int i = 0; i < words; i++)
                next[i] = role >= EXISTENCE ? remaining[i] & ~frame->quantifying[i] : remaining[i];
            cube->literals[cube->count++] = 2 * atom + has_bit(p->truth, atom);
            if (extend_cube(e, p, cube, budget - cost, next, missed))
                return 1;
            cube->count--;
        }
    return 0;
}

/* Add the problem for the facts that are bound. An atom costs more if the violation does not depend on what it reads. */
static void add_problem(struct engine *e, struct list *problems, int32_t index, int32_t cost)
{
    const struct frame *frame = ITEMS(e->frames, struct frame) + index;
    const uint64_t words = frame->words;
    uint64_t *truth = calloc(1, (MAX_COST + 2) * words * sizeof *truth + frame->atom_count);
    struct problem *p = truth ? append(e, problems, 1, sizeof *p) : NULL;
    if (!p) {
        free(truth);
        return;
    }
    *p = (struct problem){index, cost, 0, truth, truth + words, (uint8_t *)(truth + (MAX_COST + 2) * words), {0}};
    for (int i = 0; i < frame->atom_count; i++) {
        e->has_read_unmarked = 0;
        const int is_true = evaluate(e, frame->atoms[i].program) != 0;
        const int own = frame->atoms[i].cost + e->has_read_unmarked;
        p->costs[i] = (uint8_t)(own < MAX_COST ? own : MAX_COST);
        if (is_true)
            set_bit(truth, i);
        for (int limit = p->costs[i]; limit <= MAX_COST && frame->atoms[i].signs >> is_true & 1; limit++)
            set_bit(p->affordable + limit * words, i);
    }
    e->work += 2 * frame->atom_count;
    for (struct problem *other = p; other-- > ITEMS(*problems, struct problem) && other->frame == index;)
        if (other->cost <= cost && !memcmp(other->truth, truth, words * sizeof *truth)) {
            free(truth);
            problems->count--;
            return;
        }
}

static void add_problems(struct engine *e, struct list *problems, int32_t index, int fact, int previous, int32_t cost)
{
    const struct frame *frame = ITEMS(e->frames, struct frame) + index;
    if (fact == frame->fact_count) {
        add_problem(e, problems, index, cost);
        return;
    }
    const int table = frame->tables[fact], is_relation = table >= e->kind_count;
    const int is_repeated = is_relation && fact && frame->tables[fact - 1] == table;
    for (int i = is_repeated ? previous + 1 : 0; i < count_rows(e, table); i++) {
        const cell *row = get_row(e, table, i);
        bind_row(e, table, row, fact * FACT_SLOTS);
        add_problems(e, problems, index, fact + 1, i, cost + (is_relation && !e->marks[row - e->state]));
    }
}

/* ---- the states of the walker ---- */

static inline int read_packed_bit(const uint64_t *packed, int32_t bit) { return has_bit(packed, bit + (bit >= 63)); }

/* Decode the first tables of a packed state, whose first word has no data in its top bit, and return their length.
 * For each table, `plan` has the number of its possible rows, the bit that says whether each is present or else -1, and
 * four numbers for each cell: the first bit and the width of its code, the value of the code 0, and whether that code
 * stands for `none`. */
static int unpack_state(const struct engine *e, const int32_t *plan, const uint64_t *packed, int table_count,
                        cell *state)
{
    int length = 2 * e->table_count;
    for (int table = 0; table < table_count; table++) {
        const int32_t possible = *plan++, width = e->widths[table], *sources = plan + possible;
        state[2 * table] = (cell)length;
        state[2 * table + 1] = 0;
        for (int32_t row = 0; row < possible && length + width < INT16_MAX; row++) {
            if (plan[row] >= 0 && !read_packed_bit(packed, plan[row]))
                continue;
            for (int32_t column = 0; column < width; column++) {
                const int32_t *source = sources + 4 * (row * width + column);
                int32_t code = 0;
                for (int32_t bit = source[0] + source[1]; bit-- > source[0];)
                    code = 2 * code + read_packed_bit(packed, bit);
                state[length++] = (cell)(source[3] && !code ? NONE : source[2] + code);
            }
            state[2 * table + 1]++;
        }
        plan = sources + 4 * possible * width;
    }
    return length;
}

/* Note the situation of two processes in the current state, and return whether no state of at most that `size`
 * had it. */
static int note_situation(struct engine *e, struct atlas *atlas, const struct frame *frame, uint32_t size)
{
    uint64_t hashes[VIEWS] = {1, 2};
    int is_best = 0;
    for (const struct atom *atom = frame->atoms; atom < frame->atoms + frame->atom_count; atom++) {
        if (atom->role >= EXISTENCE || atom->cost > MIN_COST || (!atom->variables[0] && atom->role != COMPARISON))
            continue;
        const uint64_t truth = test(e, atom->program);
        for (int view = atom->role != COMPARISON; view < VIEWS; view++)
            hashes[view] = (hashes[view] + truth) * UINT64_C(0x9e3779b97f4a7c15) + 1;
    }
    for (int view = 0; view < VIEWS; view++) {
        const uint64_t mixed = (hashes[view] ^ hashes[view] >> 31) * UINT64_C(0xbf58476d1ce4e5b9);
        const uint64_t index = mixed >> (64 - SITUATION_BITS);
        struct situation *situation = atlas->situations + index;
        if (!situation->seen++)
            atlas->known[view][atlas->counts[view]++] = (uint32_t)index;
        else if (situation->size <= size)
            continue;
        situation->size = size;
        situation->sample = (uint32_t)e->starts.count;
        is_best = 1;
    }
    return is_best;
}

static uint64_t draw(uint64_t *seed, uint64_t count)
{
    *seed = *seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (*seed >> 32) * count >> 32;
}

/* ---- interface ---- */

API struct engine *engine_new(int table_count, int kind_count, const int32_t *widths)
{
    struct engine *e = calloc(1, sizeof *e);
    if (e) {
        e->table_count = table_count;
        e->kind_count = kind_count;
        memcpy(e->widths, widths, table_count * sizeof *widths);
    }
    return e;
}

API void engine_free(struct engine *e)
{
    for (uint64_t i = 0; i < e->frames.count; i++) {
        free(ITEMS(e->frames, struct frame)[i].atoms);
        free(ITEMS(e->frames, struct frame)[i].rows.items);
    }
    free(e->cells.items);
    free(e->starts.items);
    free(e->quick.items);
    free(e->frames.items);
    free(e->banned.items);
    free(e);
}

API int engine_is_out_of_memory(struct engine *e) { return e->is_out_of_memory; }

/* Set the nodes of all conditions. The caller keeps them alive. */
API void engine_use_nodes(struct engine *e, const struct node *nodes) { e->nodes = nodes; }

API void engine_add_frame(struct engine *e, int fact_count, const int32_t *tables, int cost, int count, const struct atom *atoms)
{
    struct atom *copy = malloc((count + 1) * sizeof *copy);
    struct frame *frame = copy ? append(e, &e->frames, 1, sizeof *frame) : NULL;
    if (!frame) {
        free(copy);
        e->is_out_of_memory = 1;
        return;
    }
    *frame = (struct frame){.fact_count = fact_count, .cost = cost, .atom_count = count, .words = count / 64 + 1};
    frame->atoms = memcpy(copy, atoms, count * sizeof *copy);
    memcpy(frame->tables, tables, fact_count * sizeof *tables);
    for (int i = 0; i < count; i++)
        if (atoms[i].role >= EXISTENCE)
            set_bit(frame->quantifying, i);
}

API uint64_t engine_count_samples(struct engine *e) { return e->starts.count; }

API void engine_add_sample(struct engine *e, const cell *state, uint64_t length)
{
    cell *copy = append(e, &e->cells, length, sizeof *copy);
    uint64_t *start = copy ? append(e, &e->starts, 1, sizeof *start) : NULL;
    if (start) {
        memcpy(copy, state, length * sizeof *copy);
        *start = e->cells.count - length;
    }
}

API void engine_add_packed(struct engine *e, const int32_t *plan, const uint64_t *states, uint64_t count, uint64_t words)
{
    cell state[INT16_MAX];
    for (uint64_t i = 0; i < count; i++)
        engine_add_sample(e, state, unpack_state(e, plan, states + i * words, e->table_count, state));
}

API uint64_t engine_measure_atlas(void) { return sizeof(struct atlas); }

/* Add those of some packed states that are the smallest with one of their situations, and store their positions.
 * `frame` has two processes. Returns the number of new samples. */
API uint64_t engine_add_novel(struct engine *e, struct atlas *atlas, int frame, const int32_t *plan, const uint64_t *states, uint64_t count, uint64_t words, uint64_t *out)
{
    const struct frame *pair = ITEMS(e->frames, struct frame) + frame;
    const int table = pair->tables[0];
    cell buffers[2][INT16_MAX];
    uint64_t added = 0;
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t *packed = states + i * words;
        const cell *previous = buffers[(i + 1) % 2];
        uint32_t size = 0;
        int is_best = 0;
        unpack_state(e, plan, packed, e->kind_count, buffers[i % 2]);
        e->state = buffers[i % 2];
        for (uint64_t w = 0; w < words; w++)
            size += __builtin_popcountll(packed[w]);
        for (int first = 0; first < count_rows(e, table); first++) {
            const cell *row = get_row(e, table, first);
            if (i && !memcmp(row, previous + (row - e->state), e->widths[table] * sizeof *row))
                continue;
            for (int second = 0; second < count_rows(e, table); second++) {
                e->slots[0] = first;
                e->slots[FACT_SLOTS] = second;
                is_best |= first != second && note_situation(e, atlas, pair, size);
            }
        }
        if (is_best) {
            engine_add_packed(e, plan, packed, 1, words);
            out[added++] = i;
        }
    }
    return added;
}

/* Choose a sample from which to continue, by a tournament that prefers rare situations or else small samples. */
API uint64_t engine_choose_start(struct engine *e, struct atlas *atlas, uint64_t seed)
{
    const int view = draw(&seed, 3) == 0, wants_small = draw(&seed, 2) == 0;
    struct situation *best = NULL;
    double least = 0;
    for (int i = 2 << draw(&seed, 4); i--;) {
        struct situation *situation = atlas->situations + atlas->known[view][draw(&seed, atlas->counts[view])];
        const double score = wants_small ? situation->size : (double)situation->seen * (1 + situation->begun);
        if (!best || score < least) {
            best = situation;
            least = score;
        }
    }
    best->begun++;
    return best->sample;
}

/* Remove the latest samples, which must not be quick ones. */
API void engine_truncate(struct engine *e, uint64_t count)
{
    if (count < e->starts.count) {
        e->cells.count = ITEMS(e->starts, uint64_t)[count];
        e->starts.count = count;
    }
}

API void engine_make_quick(struct engine *e, uint64_t sample)
{
    uint64_t *entry = sample < e->starts.count ? append(e, &e->quick, 1, sizeof *entry) : NULL;
    if (entry)
        *entry = sample;
}

/* Store up to `room` samples that satisfy a cube, of at most `limit` from `first` on, and return their number. */
API uint64_t engine_find(struct engine *e, int frame, int count, const int32_t *literals, uint64_t first, uint64_t limit, uint64_t *out, uint64_t room)
{
    struct join join;
    plan_join(&join, ITEMS(e->frames, struct frame) + frame, count, literals);
    const uint64_t total = e->starts.count - first;
    uint64_t found = 0;
    for (uint64_t i = 0; i < total && i < limit && found < room; i++) {
        const uint64_t sample = first + (limit < total || room > 1 ? i * STRIDE % total : i);
        if (matches(e, &join, sample))
            out[found++] = sample;
    }
    return found;
}

/* Store up to `room` quick samples that satisfy a cube, the most useful first, and return their number. */
API uint64_t engine_find_quick(struct engine *e, int frame, int count, const int32_t *literals, uint64_t *out, uint64_t room)
{
    struct join join;
    plan_join(&join, ITEMS(e->frames, struct frame) + frame, count, literals);
    uint64_t found = 0;
    for (uint64_t i = e->quick.count; i-- && found < room;)
        if (matches(e, &join, ITEMS(e->quick, uint64_t)[i]))
            out[found++] = ITEMS(e->quick, uint64_t)[i];
    return found;
}

API int engine_is_excluded(struct engine *e, int frame, int count, const int32_t *literals)
{
    return is_banned(e, frame, count, literals)
        || is_refuted(e, ITEMS(e->frames, struct frame) + frame, count, literals);
}

API void engine_ban(struct engine *e, int frame, int count, const int32_t *literals)
{
    uint64_t *entry = append(e, &e->banned, 1, sizeof *entry);
    if (entry)
        *entry = hash_cube(frame, count, literals);
}

/* Return whether all of some conditions without free variables hold in a state. */
API int engine_satisfies(struct engine *e, const cell *state, int count, const int32_t *programs)
{
    e->state = state;
    while (count && evaluate(e, programs[count - 1]))
        count--;
    return !count;
}

/* Return whether a condition without free variables holds in at most `limit` samples. */
API int engine_holds(struct engine *e, int program, uint64_t limit)
{
    for (uint64_t i = 0; i < e->starts.count && i < limit; i++) {
        const uint64_t start = ITEMS(e->starts, uint64_t)[i * STRIDE % e->starts.count];
        if (!engine_satisfies(e, ITEMS(e->cells, cell) + start, 1, &program))
            return 0;
    }
    return 1;
}

/* Find up to `room` cubes of the lowest cost that hold in a state but in no quick sample, at most one for each frame.
 * `marks` is not 0 for the cells that matter. Store the frame, the length and the literals of each cube, and return
 * their number. */
API int engine_generalize(struct engine *e, const cell *state, const cell *marks, int max_cost, int max_literals, int64_t work, int32_t *out, int room)
{
    struct list problems = {0};
    int found = 0;
    e->work_limit = e->work + work;
    for (int cost = 1; cost <= max_cost && !found && e->work <= e->work_limit; cost++) {
        e->state = state;
        e->marks = marks;
        for (int32_t i = 0; i < (int32_t)e->frames.count; i++) {
            const struct frame *frame = ITEMS(e->frames, struct frame) + i;
            if (cost == frame->cost + MIN_COST * (frame->fact_count > 1 ? frame->fact_count - 1 : 1))
                add_problems(e, &problems, i, 0, 0, frame->cost);
        }
        e->marks = NULL;
        int32_t solved = -1;
        for (uint64_t i = 0; i < problems.count && found < room; i++) {
            struct problem *p = ITEMS(problems, struct problem) + i;
            struct cube cube = {0, max_literals < MAX_LITERALS ? max_literals : MAX_LITERALS, {0}};
            if (p->cost >= cost || p->is_hopeless || p->frame == solved)
                continue;
            for (int32_t k = 0; k < (int32_t)p->constraints.count; k++)
                e->open[0][k] = k;
            const uint64_t *usable = p->affordable + MAX_COST * ITEMS(e->frames, struct frame)[p->frame].words;
            if (!extend_cube(e, p, &cube, cost - p->cost, usable, (int)p->constraints.count))
                continue;
            *out++ = solved = p->frame;
            *out++ = cube.count;
            out = (int32_t *)memcpy(out, cube.literals, cube.count * sizeof *out) + cube.count;
            found++;
        }
    }
    for (uint64_t i = 0; i < problems.count; i++) {
        free(ITEMS(problems, struct problem)[i].truth);
        free(ITEMS(problems, struct problem)[i].constraints.items);
    }
    free(problems.items);
    return found;
}
