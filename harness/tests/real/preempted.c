// Preloaded, it acts like a scheduler that preempts the engine of a real run whenever that is about to read
// the clock, until the load begins.
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const struct timespec DELAY = {.tv_nsec = 20 * 1000 * 1000};

// Empty in all other programs.
static char journal[4096];

__attribute__((constructor)) static void find_journal(int argc, char **argv) {
    if (argc > 2 && strcmp(argv[1], "engine") == 0) {
        snprintf(journal, sizeof journal, "%s/journal.jsonl", argv[2]);
    }
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    struct stat status;
    if (gettid() == getpid() && stat(journal, &status) == 0 && status.st_size == 0) {
        nanosleep(&DELAY, NULL);
    }
    return syscall(SYS_clock_gettime, clock, time);
}
