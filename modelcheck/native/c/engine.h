/* Definitions that the breadth-first search and the random walks share. This file follows the model's code. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define API __attribute__((visibility("default")))
#define STATE_BYTES (MODEL_WORDS * sizeof(uint64_t))

enum status { EXHAUSTED = 0, VIOLATION = 1, NO_MEMORY = 2, NO_TIME = 3, CANCELLED = 4, DEPTH_REACHED = 5 };

static double now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

static inline void copy_state(uint64_t *to, const uint64_t *from)
{
    copy_words(to, from, MODEL_WORDS);
}

API void search_canonical(const uint64_t *in, uint64_t *out) { model_canonical(in, out); }
API int search_too_large(void) { return __atomic_load_n(overflow_flag, __ATOMIC_RELAXED); }
