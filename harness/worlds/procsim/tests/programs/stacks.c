/* Threads in known functions. After a second, `stacks crash` reads through a null pointer, and `stacks exit` exits with code 3. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define NAMED __attribute__((noinline))

static int ends[2];
int *volatile nowhere;
int *volatile on_heap;
volatile int rounds;
char magic[3];

/* So many reads from one site go through a trampoline. The data of each read is overwritten at once. */
static NAMED void *read_forever(void *argument) {
    pthread_setname_np(pthread_self(), "reader");
    for (char bytes[4]; read(ends[0], bytes, sizeof bytes) > 0;) memset(bytes, '-', sizeof bytes), rounds += bytes[rounds % 4] == '-';
    return NULL;
}

static NAMED void in_handler(int signal) {
    for (;;) pause();
}

static NAMED void *signal_self(void *argument) {
    pthread_setname_np(pthread_self(), "\033[2Jhandler");
    signal(SIGUSR1, in_handler);
    raise(SIGUSR1);
    return (void *)(long)rounds;
}

/* It stops in the vDSO, at each hundredth read. */
static NAMED void watch_clock(void) {
    struct timespec begin, now;
    clock_gettime(CLOCK_MONOTONIC, &begin);
    do time(NULL), time(NULL), clock_gettime(CLOCK_MONOTONIC, &now);
    while ((now.tv_sec - begin.tv_sec) * 1000000000 + now.tv_nsec - begin.tv_nsec < 3000000);
}

static NAMED int fail(const char *how) {
    if (!strcmp(how, "exit")) exit(3);
    return !strcmp(how, "crash") ? *nowhere : pause();
}

int main(int count, char **arguments) {
    if (count > 2) return watch_clock(), 0;
    pthread_t thread;
    on_heap = malloc(sizeof(int));
    *on_heap = 41;
    pipe(ends);
    int self = open(arguments[0], O_RDONLY);
    pthread_create(&thread, NULL, read_forever, NULL);
    pthread_create(&thread, NULL, signal_self, NULL);
    for (int round = 0; round < 100; round++) {
        write(ends[1], "pingpong", 8);
        pread(self, magic, 3, 1);
        memset(magic, '-', 3);
        usleep(10000);
    }
    return 1 + fail(arguments[1]);
}
