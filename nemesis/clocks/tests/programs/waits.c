// Waits in every way for 100 ms of its own clocks, each way in a thread. Prints the name of each way and how many milliseconds it
// took by the monotonic clock. With an argument it waits for that many milliseconds, and prints "waiting" first.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

static long length_ms = 100;

static long nanos(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

static struct timespec from_nanos(long nanos) { return (struct timespec){nanos / 1000000000, nanos % 1000000000}; }
static struct timespec length(void) { return from_nanos(length_ms * 1000000); }
static struct timespec soon(clockid_t clock) { return from_nanos(nanos(clock) + length_ms * 1000000); }

static void condition(clockid_t clock) {
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
    struct timespec until = soon(clock);
    pthread_mutex_lock(&mutex);
    pthread_cond_clockwait(&condition, &mutex, clock, &until);
}

// The C library makes both calls from the same instruction.
static void condition_after_wall_condition(clockid_t clock) {
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_cond_t past = PTHREAD_COND_INITIALIZER;
    static struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    pthread_mutex_lock(&mutex);
    pthread_cond_timedwait(&past, &mutex, &until);
    condition(clock);
}

static void semaphore(clockid_t clock) {
    sem_t semaphore;
    struct timespec until = soon(clock);
    sem_init(&semaphore, 0, 0);
    sem_clockwait(&semaphore, clock, &until);
}

static void sleep_until(clockid_t clock) {
    struct timespec until = soon(clock);
    clock_nanosleep(clock, TIMER_ABSTIME, &until, NULL);
}

static void sleep_for(clockid_t clock) {
    struct timespec time = length();
    clock_nanosleep(clock, 0, &time, NULL);
}

static void timerfd(clockid_t clock) {
    uint64_t times;
    int timer = timerfd_create(clock, 0);
    struct itimerspec setting = {.it_value = soon(clock)};
    timerfd_settime(timer, TFD_TIMER_ABSTIME, &setting, NULL);
    if (read(timer, &times, sizeof times) < 0) exit(1);
}

static void posix_timer(clockid_t clock) {
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGRTMIN + clock};
    struct itimerspec setting = {.it_value = soon(clock)};
    timer_t timer;
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, event.sigev_signo);
    timer_create(clock, &event, &timer);
    timer_settime(timer, TIMER_ABSTIME, &setting, NULL);
    sigwaitinfo(&set, NULL);
}

static void futex(clockid_t unused) {
    int word = 0;
    struct timespec time = length();
    syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, &time, NULL, 0);
}

static void by_poll(clockid_t unused) { poll(NULL, 0, length_ms); }

static void by_epoll(clockid_t unused) {
    struct epoll_event event;
    epoll_wait(epoll_create1(0), &event, 1, length_ms);
}

static void ignore(int signal) {}

// A signal interrupts this thread every 10 ms, so that its wait depends on the remaining time that the calls return.
static void interrupt_often(void) {
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGUSR1, ._sigev_un._tid = gettid()};
    struct itimerspec setting = {from_nanos(10000000), from_nanos(10000000)};
    timer_t timer;
    timer_create(CLOCK_MONOTONIC, &event, &timer);
    timer_settime(timer, 0, &setting, NULL);
}

static void interrupted_sleep(clockid_t unused) {
    struct timespec time = length();
    interrupt_often();
    while (syscall(SYS_nanosleep, &time, &time) < 0 && errno == EINTR) {}
}

static void interrupted_select(clockid_t unused) {
    struct timeval time = {length_ms / 1000, length_ms % 1000 * 1000};
    interrupt_often();
    while (syscall(SYS_select, 0, NULL, NULL, NULL, &time) < 0 && errno == EINTR) {}
}

#define WAY(function, clock) {#function "/" #clock, function, CLOCK_##clock}

static struct way {
    const char *name;
    void (*wait)(clockid_t);
    clockid_t clock;
} ways[] = {
    WAY(condition, REALTIME),   WAY(condition, MONOTONIC),   WAY(condition_after_wall_condition, MONOTONIC),
    WAY(semaphore, REALTIME),   WAY(semaphore, MONOTONIC),   WAY(sleep_until, REALTIME),
    WAY(sleep_until, MONOTONIC), WAY(sleep_until, BOOTTIME), WAY(sleep_for, MONOTONIC),
    WAY(timerfd, REALTIME),     WAY(timerfd, MONOTONIC),     WAY(posix_timer, REALTIME),
    WAY(posix_timer, MONOTONIC), WAY(futex, MONOTONIC),      WAY(by_poll, MONOTONIC),
    WAY(by_epoll, MONOTONIC),   WAY(interrupted_sleep, MONOTONIC), WAY(interrupted_select, MONOTONIC),
};

static void *measure(void *argument) {
    struct way *way = argument;
    long start = nanos(CLOCK_MONOTONIC);
    way->wait(way->clock);
    printf("%s %ld\n", way->name, (nanos(CLOCK_MONOTONIC) - start) / 1000000);
    return NULL;
}

int main(int count, char **arguments) {
    enum { WAYS = sizeof ways / sizeof *ways };
    pthread_t threads[WAYS];
    sigset_t timers;
    sigemptyset(&timers);
    sigaddset(&timers, SIGRTMIN + CLOCK_REALTIME);
    sigaddset(&timers, SIGRTMIN + CLOCK_MONOTONIC);
    sigprocmask(SIG_BLOCK, &timers, NULL);
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = ignore}, NULL);
    if (count > 1) length_ms = atol(arguments[1]);
    for (int way = 0; way < WAYS; way++) pthread_create(&threads[way], NULL, measure, &ways[way]);
    if (count > 1) {
        // Gives the threads time to begin.
        usleep(length_ms * 100);
        dprintf(STDERR_FILENO, "waiting\n");
    }
    for (int way = 0; way < WAYS; way++) pthread_join(threads[way], NULL);
    return 0;
}
