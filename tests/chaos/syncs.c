/* A preloaded library that delays or fails a process's syncs.
 *
 * The file named by CHAOS_SYNCS holds a delay in milliseconds and an error number. It is read before every sync, so a
 * disk can become slow while the node runs. Without that file, syncs work as usual. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int run_sync(long call, int descriptor) {
    long milliseconds = 0;
    int error = 0;
    const char *path = getenv("CHAOS_SYNCS");
    FILE *file = path ? fopen(path, "re") : NULL;
    if (file) {
        if (fscanf(file, "%ld %d", &milliseconds, &error) != 2) milliseconds = error = 0;
        fclose(file);
    }
    struct timespec delay = {milliseconds / 1000, milliseconds % 1000 * 1000000};
    while (milliseconds && nanosleep(&delay, &delay) && errno == EINTR) {
    }
    if (error) {
        errno = error;
        return -1;
    }
    return (int)syscall(call, descriptor);
}

int fsync(int descriptor) { return run_sync(SYS_fsync, descriptor); }

int fdatasync(int descriptor) { return run_sync(SYS_fdatasync, descriptor); }
