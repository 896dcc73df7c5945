/* The in-flight messages on a link, which are stored in the sender's row. A link holds at most CHANNEL message
 * codes, padded with zeros. They are in FIFO order, or sorted if the network reorders messages. This file is a
 * template that network.py instantiates for each pair of process types (LINK). */

static __attribute__((unused)) void sort_link_LINK(uint64_t *row, int64_t to)
{
    for (int64_t i = 1; i < CHANNEL; i++) {
        const uint64_t code = cell_LINK(row, to, i);
        int64_t k = i;
        for (; code && k > 0 && cell_LINK(row, to, k - 1) > code; k--)
            put_cell_LINK(row, to, k, cell_LINK(row, to, k - 1));
        put_cell_LINK(row, to, k, code);
    }
}

/* Add a message to the link. Returns 0 if the link is full. */
static __attribute__((unused)) int put_LINK(uint64_t *row, int64_t to, uint64_t code)
{
    int64_t i = 0;
    while (i < CHANNEL && cell_LINK(row, to, i))
        i++;
    if (i >= FULL)
        return 0;
    put_cell_LINK(row, to, i, code);
    if (REORDERS)
        sort_link_LINK(row, to);
    return 1;
}

static void take_LINK(uint64_t *row, int64_t to, int64_t i)
{
    for (; i < CHANNEL; i++)
        put_cell_LINK(row, to, i, i + 1 < CHANNEL ? cell_LINK(row, to, i + 1) : 0);
}
