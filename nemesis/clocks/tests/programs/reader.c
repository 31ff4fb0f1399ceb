// For each line of input: the time of day and the time since the start, in nanoseconds.
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>

static long nanos(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

static void check(const char *what, long difference) {
    if (labs(difference) > 60) {
        fprintf(stderr, "%s differs by %ld s\n", what, difference);
        exit(1);
    }
}

int main(void) {
    long start = nanos(CLOCK_MONOTONIC);
    while (getchar() != EOF) {
        long now = nanos(CLOCK_REALTIME), seconds = now / 1000000000;
        struct timeval day;
        gettimeofday(&day, NULL);
        check("gettimeofday", day.tv_sec - seconds);
        check("time", time(NULL) - seconds);
        check("the coarse clock", nanos(CLOCK_REALTIME_COARSE) / 1000000000 - seconds);
        check("the atomic clock", nanos(CLOCK_TAI) / 1000000000 - seconds);
        struct timespec by_call;
        syscall(SYS_clock_gettime, CLOCK_REALTIME, &by_call);
        check("the system call clock_gettime", by_call.tv_sec - seconds);
        check("the system call time", syscall(SYS_time, NULL) - seconds);
        struct timex state = {0};
        adjtimex(&state);
        check("adjtimex", state.time.tv_sec - seconds);
        printf("%ld %ld\n", now, nanos(CLOCK_MONOTONIC) - start);
        fflush(stdout);
    }
    return 0;
}
