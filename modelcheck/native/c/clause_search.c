/* Find the cheapest clauses that exclude a state but no sample. This file follows `lanes.c` in one translation unit.
 *
 * A frame is a choice of up to three facts, with the atoms that may be stated about them. A cube is a conjunction of
 * literals, and here a literal is twice the index of an atom, plus 1 if the atom is true. A clause states that no facts
 * satisfy its cube. A page is a block of samples on which all atoms have been evaluated. */
#define MAX_WORLDS 8
#define MAX_FRAMES 256
#define MAX_PAGES 256
#define MAX_PROBLEMS 4096
#define MAX_BANNED 4096
#define MAX_LITERALS 7
#define MAX_COST 6    /* of one literal */
#define MAX_WIDTH 128 /* the words of a set of atoms */
#define MAX_CONSTRAINTS 1024
#define BIT(words, bit) ((words)[(bit) >> 6] >> ((bit) & 63) & 1)
#define SET(words, bit) ((words)[(bit) >> 6] |= (uint64_t)1 << ((bit) & 63))

/* For each choice of facts in a world, a table has a row: the literal that they are present, whether they differ, and a
 * literal for each atom. These literals are values of the program that fills the pages. */
enum column { IS_PRESENT, IS_DISTINCT, FIRST_ATOM };

struct frame {
    int atoms, width, cost;
    const uint8_t *costs; /* of each literal; 0 forbids it */
    int row_counts[MAX_WORLDS];
    const int32_t *tables[MAX_WORLDS];
    uint64_t *witnesses;  /* the truth values of all atoms for each choice of facts that has refuted a cube */
    int witness_count, witness_room;
};

struct page { int world; const lanes *values; };
struct cube { int count, literals[MAX_LITERALS]; };

/* The search for a cube that holds for one choice of facts in the state to exclude. Each constraint has the atoms in
 * which a witness differs from that choice, so a cube needs one of them. */
struct problem {
    struct frame *frame;
    int cost, is_hopeless, constraint_count;
    uint64_t *truths, *affordable /* the atoms up to each cost */, *constraints;
    uint8_t *costs;
};

struct search {
    struct engine *engine;
    struct frame frames[MAX_FRAMES];
    struct page pages[MAX_PAGES];
    struct problem problems[MAX_PROBLEMS];
    int frame_count, page_count, problem_count, banned_count, is_out_of_memory;
    int missed[MAX_LITERALS + 1][MAX_CONSTRAINTS]; /* for each length of the cube, the constraints that it misses */
    uint64_t banned[MAX_BANNED];
    int64_t work_left;
};

API struct search *clauses_new(struct engine *engine) {
    struct search *search = calloc(1, sizeof *search);
    if (search) search->engine = engine;
    return search;
}

API void clauses_free(struct search *search) {
    for (int at = 0; at < search->frame_count; at++) free(search->frames[at].witnesses);
    free(search);
}

API int clauses_is_out_of_memory(const struct search *search) { return search->is_out_of_memory; }
API int64_t clauses_get_work_left(const struct search *search) { return search->work_left; }

API void clauses_add_frame(struct search *search, int atoms, int cost, const uint8_t *costs) {
    search->frames[search->frame_count++] = (struct frame){atoms, atoms / 64 + 1, cost, costs};
}

API void clauses_set_table(struct search *search, int frame, int world, int rows, const int32_t *table) {
    search->frames[frame].row_counts[world] = rows;
    search->frames[frame].tables[world] = table;
}

API void clauses_add_page(struct search *search, int world, const lanes *values) {
    if (search->page_count < MAX_PAGES) search->pages[search->page_count++] = (struct page){world, values};
}

static const int32_t *get_row(const struct frame *frame, int world, int row) {
    return frame->tables[world] + (size_t)row * (FIRST_ATOM + frame->atoms);
}

static struct cube make_cube(int count, const int32_t *literals) {
    struct cube cube = {count};
    memcpy(cube.literals, literals, count * sizeof *literals);
    return cube;
}

static int satisfies(const uint64_t *truths, const struct cube *cube) {
    for (int at = 0; at < cube->count; at++)
        if (BIT(truths, cube->literals[at] / 2) != (cube->literals[at] & 1)) return 0;
    return 1;
}

/* ---- Excluded cubes ---- */

/* The hash does not depend on the order of the literals. */
static uint64_t hash_cube(const struct search *search, const struct frame *frame, const struct cube *cube) {
    uint64_t sum = 0;
    for (int at = 0; at < cube->count; at++) {
        const uint64_t mixed = ((uint64_t)(frame - search->frames) << 32 | cube->literals[at]) * 0x9e3779b97f4a7c15 + 1;
        sum += (mixed ^ mixed >> 29) * 0xbf58476d1ce4e5b9;
    }
    return sum;
}

static int is_banned(const struct search *search, const struct frame *frame, const struct cube *cube) {
    const uint64_t hash = hash_cube(search, frame, cube);
    for (int at = 0; at < search->banned_count && at < MAX_BANNED; at++)
        if (search->banned[at] == hash) return 1;
    return 0;
}

API void clauses_ban(struct search *search, int frame, int count, const int32_t *literals) {
    const struct cube cube = make_cube(count, literals);
    search->banned[search->banned_count++ % MAX_BANNED] = hash_cube(search, search->frames + frame, &cube);
}

static int add_witness(struct search *search, struct frame *frame, const lanes *values, const int32_t *row, int lane) {
    if (frame->witness_count == frame->witness_room) {
        uint64_t *larger = realloc(frame->witnesses, 2 * (frame->witness_room + 1) * frame->width * sizeof *larger);
        if (!larger) return !(search->is_out_of_memory = 1);
        frame->witnesses = larger;
        frame->witness_room = 2 * (frame->witness_room + 1);
    }
    uint64_t *truths = frame->witnesses + frame->witness_count++ * frame->width;
    memset(truths, 0, frame->width * sizeof *truths);
    for (int atom = 0; atom < frame->atoms; atom++) {
        const int32_t literal = row[FIRST_ATOM + atom];
        if ((values[literal >> 1][lane / 64] >> lane % 64 ^ literal) & 1) SET(truths, atom);
    }
    search->work_left -= 8 * frame->atoms;
    return 1;
}

/* Add a witness from the pages that satisfies a cube, and return whether there is one. Useful pages move forward. */
static int refute(struct search *search, struct frame *frame, const struct cube *cube) {
    for (int at = 0; at < search->page_count; at++) {
        const struct page page = search->pages[at];
        const int count = frame->row_counts[page.world];
        const int start = draw_below(search->engine, count);
        search->work_left -= 4 * count;
        for (int tried = 0; tried < count; tried++) {
            const int32_t *row = get_row(frame, page.world, (start + tried) % count);
            lanes mask = VALUE(page.values, row[IS_PRESENT]);
            for (const int *literal = cube->literals; literal < cube->literals + cube->count; literal++)
                mask &= VALUE(page.values, row[FIRST_ATOM + *literal / 2] ^ (~*literal & 1));
            const int lane = pick_lane(search->engine, &mask);
            if (lane < 0) continue;
            search->pages[at] = search->pages[at / 2];
            search->pages[at / 2] = page;
            return add_witness(search, frame, page.values, row, lane);
        }
    }
    return 0;
}

/* Return whether a cube is banned, or a sample on the pages satisfies it. */
API int clauses_is_excluded(struct search *search, int index, int count, const int32_t *literals) {
    const struct cube cube = make_cube(count, literals);
    struct frame *frame = search->frames + index;
    for (int at = 0; at < frame->witness_count; at++)
        if (satisfies(frame->witnesses + at * frame->width, &cube)) return 1;
    return is_banned(search, frame, &cube) || refute(search, frame, &cube);
}

/* ---- Generalization ---- */

/* Make a constraint of the closest witness that satisfies a cube, and return whether there is one. */
static int add_constraint(struct search *search, struct problem *problem, const struct cube *cube) {
    struct frame *frame = problem->frame;
    const uint64_t *usable = problem->affordable + MAX_COST * frame->width, *closest = NULL;
    int least = INT32_MAX;
    search->work_left -= frame->witness_count;
    for (int at = 0; at < frame->witness_count; at++) {
        const uint64_t *witness = frame->witnesses + at * frame->width;
        if (!satisfies(witness, cube)) continue;
        int distance = 0;
        for (int word = 0; word < frame->width; word++)
            distance += __builtin_popcountll((witness[word] ^ problem->truths[word]) & usable[word]);
        if (distance >= least) continue;
        least = distance;
        closest = witness;
    }
    if (!closest) return refute(search, frame, cube) && add_constraint(search, problem, cube);
    uint64_t *constraint = problem->constraints + problem->constraint_count++ * frame->width;
    for (int word = 0; word < frame->width; word++) constraint[word] = (closest[word] ^ problem->truths[word]) & usable[word];
    problem->is_hopeless = !least || problem->constraint_count == MAX_CONSTRAINTS;
    return 1;
}

static int hits(const uint64_t *constraint, const struct cube *cube) {
    for (int at = 0; at < cube->count; at++)
        if (BIT(constraint, cube->literals[at] / 2)) return 1;
    return 0;
}

/* Return the missed constraint with the fewest allowed atoms, or NULL if it has none. */
static const uint64_t *find_tightest(struct search *search, const struct problem *problem, const int *missed, int count, const uint64_t *allowed) {
    const int width = problem->frame->width;
    const uint64_t *tightest = NULL;
    int least = INT32_MAX;
    for (int at = 0; at < count && least > 1; at++) {
        const uint64_t *constraint = problem->constraints + missed[at] * width;
        int size = 0;
        for (int word = 0; word < width; word++) size += __builtin_popcountll(constraint[word] & allowed[word]);
        search->work_left -= width / 2;
        if (size >= least) continue;
        least = size;
        tightest = constraint;
    }
    return least ? tightest : NULL;
}

/* Extend a cube by `inherited` atoms within a budget, until no sample satisfies it. This is a hitting set problem. Of
 * the first `seen` constraints, the cube misses `missed_count`. */
static int extend(struct search *search, struct problem *problem, struct cube *cube, int budget, const uint64_t *inherited, int missed_count, int seen) {
    const int width = problem->frame->width, depth = cube->count;
    const uint64_t *affordable = problem->affordable + (budget < MAX_COST ? budget : MAX_COST) * width;
    int *missed = search->missed[depth];
    uint64_t allowed[MAX_WIDTH];
    for (int word = 0; word < width; word++) allowed[word] = inherited[word] & affordable[word];
    while (!problem->is_hopeless && search->work_left > 0) {
        for (; seen < problem->constraint_count; seen++)
            if (!hits(problem->constraints + seen * width, cube)) missed[missed_count++] = seen;
        if (!missed_count) {
            if (!add_constraint(search, problem, cube)) return !is_banned(search, problem->frame, cube);
            continue;
        }
        if (!budget || depth == MAX_LITERALS) return 0;
        const uint64_t *tightest = find_tightest(search, problem, missed, missed_count, allowed);
        if (!tightest) return 0;
        for (int word = 0; word < width && seen == problem->constraint_count; word++)
            for (uint64_t bits = tightest[word] & allowed[word]; bits && seen == problem->constraint_count; bits &= bits - 1) {
                const int atom = 64 * word + __builtin_ctzll(bits), rest = budget - problem->costs[atom];
                int still_missed = 0;
                for (int at = 0; at < missed_count && (rest || !still_missed); at++)
                    if (!BIT(problem->constraints + missed[at] * width, atom)) search->missed[depth + 1][still_missed++] = missed[at];
                search->work_left -= rest ? missed_count : 4;
                allowed[word] &= ~(bits & -bits);
                cube->literals[depth] = 2 * atom + BIT(problem->truths, atom);
                cube->count = depth + 1;
                if ((rest || !still_missed) && extend(search, problem, cube, rest, allowed, still_missed, seen)) return 1;
                cube->count = depth;
            }
        if (seen == problem->constraint_count) return 0;
    }
    return 0;
}

/* Add the problem for one row, unless an earlier one from `first` on is the same. Lane 0 of the values is the state to
 * exclude. The other lanes vary what does not matter, and an atom or a fact that depends on that costs more. */
static void add_problem(struct search *search, struct frame *frame, const uint64_t *values, const int32_t *row, int first) {
    const size_t set_bytes = frame->width * sizeof(uint64_t);
    uint64_t *truths = calloc(1, (MAX_COST + 2) * set_bytes + frame->atoms);
    if (!truths) {
        search->is_out_of_memory = 1;
        return;
    }
    struct problem problem = {frame, frame->cost + (~VALUE(values, row[IS_PRESENT]) != 0), .truths = truths};
    problem.affordable = truths + frame->width;
    problem.costs = (uint8_t *)(truths + (MAX_COST + 2) * frame->width);
    for (int atom = 0; atom < frame->atoms; atom++) {
        const uint64_t value = VALUE(values, row[FIRST_ATOM + atom]);
        const int cost = frame->costs[2 * atom + (value & 1)];
        if (value & 1) SET(truths, atom);
        problem.costs[atom] = cost + (cost > 1 && value && ~value);
        for (int limit = problem.costs[atom]; cost && limit <= MAX_COST; limit++) SET(problem.affordable + limit * frame->width, atom);
    }
    for (const struct problem *other = search->problems + first; other < search->problems + search->problem_count; other++)
        if (other->cost <= problem.cost && !memcmp(other->truths, truths, set_bytes)) {
            free(truths);
            return;
        }
    search->problems[search->problem_count++] = problem;
}

static int solve(struct search *search, struct problem *problem, int cost, struct cube *cube) {
    const int width = problem->frame->width;
    if (!problem->constraints && !(problem->constraints = malloc(MAX_CONSTRAINTS * width * sizeof(uint64_t))))
        return !(search->is_out_of_memory = 1);
    return extend(search, problem, cube, cost - problem->cost, problem->affordable + MAX_COST * width, 0, 0);
}

/* Find up to `room` cubes of the lowest cost that hold in lane 0 of some leaves, but in no sample on the pages. Store
 * the frame, the length and `MAX_LITERALS` literals of each, and return their number. */
API int clauses_generalize(struct search *search, int world, const struct program *atoms, const uint64_t *leaves, int max_cost, int64_t work, int32_t *out, int room) {
    const uint64_t *values = (const uint64_t *)search->engine->values;
    int found = 0;
    lanes_run_word(search->engine, atoms, leaves, NULL);
    for (struct frame *frame = search->frames; frame < search->frames + search->frame_count; frame++) {
        const int first = search->problem_count;
        for (int at = 0; at < frame->row_counts[world] && search->problem_count < MAX_PROBLEMS; at++) {
            const int32_t *row = get_row(frame, world, at);
            if (row[IS_DISTINCT] && VALUE(values, row[IS_PRESENT]) & 1) add_problem(search, frame, values, row, first);
        }
    }
    search->work_left = work;
    for (int cost = 2; cost <= max_cost && !found && search->work_left > 0; cost++) {
        const struct frame *solved = NULL;
        for (struct problem *problem = search->problems; problem < search->problems + search->problem_count && found < room; problem++) {
            struct cube cube = {0};
            if (problem->cost >= cost || problem->frame == solved || !solve(search, problem, cost, &cube)) continue;
            int32_t *result = out + found++ * (2 + MAX_LITERALS);
            solved = problem->frame;
            result[0] = solved - search->frames;
            result[1] = cube.count;
            memcpy(result + 2, cube.literals, sizeof cube.literals);
        }
    }
    for (; search->problem_count; search->problem_count--) {
        free(search->problems[search->problem_count - 1].truths);
        free(search->problems[search->problem_count - 1].constraints);
    }
    return found;
}
