/* One step of the product of two protocols. Both handle the same event, each on a copy of the row of process `me`.
 * `y` is the result in the protocol whose runs are explored ("mine"), and `z` is the result in the other. The run
 * continues if the results are observably equal. Otherwise the other protocol does not have this run.
 *
 * This file is a template. KIND is the process type, and its row has LENGTH words starting at word OFFSET. Some bits
 * of a row belong to one protocol. The rest are shared: the messages and the choices of the environment. */

static const uint64_t mine_KIND[] = {BITS_OF_MINE}, others_KIND[] = {BITS_OF_OTHER};

/* Copy all rows except the fault counters, give process `me` the row `row`, and clear dead variables and messages. */
static void with_row_KIND(const uint64_t *base, int64_t me, const uint64_t *row, uint64_t *rows)
{
    memcpy(rows, base, ROW_WORDS * sizeof *rows);
    copy_words(rows + OFFSET + me * LENGTH, row, LENGTH);
    settle_KIND(rows + OFFSET + me * LENGTH);
    forget(rows);
}

/* Return whether the event fails or changes the state in the explored protocol. */
static int moves_KIND(const uint64_t *from, const uint64_t *base, int64_t me, const uint64_t *y, enum handled by_mine)
{
    const uint64_t *const before = from + OFFSET + me * LENGTH;
    uint64_t row[LENGTH + 1], rows[ROW_WORDS];
    if (by_mine != HANDLED)
        return by_mine == FAILED;
    for (int i = 0; i < LENGTH; i++)
        row[i] = (y[i] & ~others_KIND[i]) | (before[i] & others_KIND[i]);
    with_row_KIND(base, me, row, rows);
    return !same_words(rows, from, PROCESSES);
}

static void meet_KIND(struct worker *w, const uint64_t *from, const uint64_t *base, int64_t me, const uint64_t *y,
                      enum handled by_mine, const uint64_t *z, enum handled by_other, uint32_t step)
{
    static const uint64_t nothing[COVER_WORDS];
    uint64_t row[LENGTH + 1], sent[LENGTH + 1], different = 0;
    if (by_mine == FAILED && by_other == FAILED)
        return;
    if (by_mine == HANDLED && by_other == BEYOND) {
        if (HEEDS_BOUNDS) /* the results may or may not differ; only a check without bounds can tell */
            found_in_step(w, 0);
        return;
    }
    if (by_mine == HANDLED && by_other == HANDLED) {
        for (int i = 0; i < LENGTH; i++) {
            row[i] = (y[i] & ~others_KIND[i]) | (z[i] & others_KIND[i]);
            sent[i] = (z[i] & ~mine_KIND[i]) | (y[i] & mine_KIND[i]);
            different |= row[i] ^ sent[i];
        }
        int alike = look_alike_KIND(me, row);
        if (alike && different) { /* the sent messages differ, but perhaps only in dead ones */
            uint64_t rows[ROW_WORDS], others[ROW_WORDS];
            with_row_KIND(base, me, row, rows);
            with_row_KIND(base, me, sent, others);
            alike = same_words(rows, others, PROCESSES);
        }
        if (alike) {
            commit_KIND(w, from, base, me, row, nothing, step);
            return;
        }
    }
    found_in_step(w, 0);
}
