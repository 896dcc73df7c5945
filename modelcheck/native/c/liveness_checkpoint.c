/* Checkpoints of a liveness check. A file, the "tape", records the steps of each state in the order in which the
 * graphs expand them. This file is compiled before liveness.c.
 *
 * One thread builds the graphs deterministically. A repeated check can therefore replay the steps from the tape
 * instead of computing them, whichever algorithm uses them, until the tape ends. An entry is accepted only if its
 * checksum matches its contents, the state and the model. The tape is truncated before the first entry that does not
 * match. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

struct tape {
    FILE *file; /* null after a failure */
    int error;  /* the errno of the failure */
    int is_read, has_been_read;
    off_t good;     /* offset of the end of the accepted entries */
    double seconds; /* time limit, counted from the end of the replay; 0: no limit */
    double ended;
};

/* The header of an entry. It is followed by the labels of the steps, the labels of the steps that exceed a bound,
 * the number of each successor (UINT32_MAX if it is not in the graph yet), and the successors that have no number. */
struct entry {
    uint64_t sum, bounds, fails;
    uint32_t count, cut_count;
};

API struct tape *tape_open(const char *path, double seconds)
{
    struct tape *t = calloc(1, sizeof *t);
    if (!t)
        return NULL;
    t->seconds = seconds;
    t->file = fopen(path, "a+b");
    t->is_read = t->file != NULL;
    if (t->is_read)
        rewind(t->file);
    else
        t->error = errno;
    return t;
}

static void tape_fails(struct tape *t, int error)
{
    t->error = error;
    fclose(t->file);
    t->file = NULL;
}

/* Close and free the tape. Returns an errno if the file is incomplete, or 0. */
API int tape_close(struct tape *t)
{
    const int error = t->file && fclose(t->file) ? errno : t->error;
    free(t);
    return error;
}

static inline int tape_get(struct tape *t, void *to, size_t size, size_t count)
{
    return fread(to, size, count, t->file) == count;
}

/* Append to the tape. A write error, such as a full disk, disables the tape but does not stop the check. */
static inline void tape_put(struct tape *t, const void *from, size_t size, size_t count)
{
    if (t->file && fwrite(from, size, count, t->file) != count)
        tape_fails(t, errno);
}

/* Switch from replaying to recording, and truncate the file after the last accepted entry. */
static void tape_ends(struct tape *t)
{
    t->is_read = 0;
    t->has_been_read = t->good > 0;
    t->ended = now();
    if (ftruncate(fileno(t->file), t->good) || fseeko(t->file, 0, SEEK_END))
        tape_fails(t, errno);
}
