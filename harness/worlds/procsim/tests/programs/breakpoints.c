/* Enters new functions while SIGTRAP is blocked, and then while it is ignored. Then two threads count, each in a function of its own. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define NAMED __attribute__((noipa))
#define TEN(statement) statement statement statement statement statement statement statement statement statement statement

static volatile int counts[2];

static NAMED void handle(int signal) { puts("handled"); }
static NAMED void while_blocked(void) { counts[0]++; }
static NAMED void while_ignored(void) { counts[0]--; }
static NAMED void count_first(void) { usleep(10000), counts[0]++; }
static NAMED void count_second(void) { usleep(10000), counts[1]++; }

NAMED void small_and_unused(void) { counts[0] = 0; }
NAMED void large_and_unused(void) { TEN(TEN(counts[0] += counts[1];)) }

/* It runs only as a part of `main`. */
int inlined(int number) { return number + counts[1]; }

static NAMED void *second(void *unused) {
    for (;;) count_second();
}

__attribute__((flatten)) int main(void) {
    sigset_t all, mask;
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGTRAP, handle);
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    while_blocked();
    sigprocmask(SIG_UNBLOCK, &all, &mask);
    printf("blocked %d\n", sigismember(&mask, SIGTRAP));
    raise(SIGTRAP);
    signal(SIGTRAP, SIG_IGN);
    while_ignored();
    raise(SIGTRAP);

    pthread_create(&(pthread_t){0}, NULL, second, NULL);
    while (counts[0] < 100) count_first();
    printf("%d %d\n", counts[0], inlined(0));
    pause();
}
