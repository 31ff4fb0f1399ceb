/* `deadlines NAME` waits for a clock or a timer. */
#include "common.h"

#include <semaphore.h>
#include <stdint.h>
#include <sys/time.h>

static struct timespec in_ten_seconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    time.tv_sec += 10;
    return time;
}

static void absolute_sleep(void) {
    struct timespec deadline = in_ten_seconds();
    clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &deadline, NULL);
}

static void relative_sleep(void) { clock_nanosleep(CLOCK_REALTIME, 0, &(struct timespec){10}, NULL); }

static void absolute_futex(void) {
    sem_t semaphore;
    struct timespec deadline = in_ten_seconds();
    sem_init(&semaphore, 0, 0);
    sem_timedwait(&semaphore, &deadline);
}

static long read_timer(int flags) {
    int timer = timerfd_create(CLOCK_REALTIME, 0);
    timerfd_settime(timer, flags, &(struct itimerspec){.it_value = in_ten_seconds()}, NULL);
    return read(timer, buffer, sizeof(uint64_t));
}

static void absolute_timer(void) { read_timer(TFD_TIMER_ABSTIME); }

static void cancelled_timer(void) { report("read", read_timer(TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET)); }

static sigset_t block(int signal) {
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, signal);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    return signals;
}

static void overruns(void) {
    timer_t timer;
    siginfo_t info;
    sigset_t signals = block(SIGRTMIN);
    timer_create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_signo = SIGRTMIN}, &timer);
    timer_settime(timer, 0, &(struct itimerspec){{0, 1000000}, {0, 1000000}}, NULL);
    usleep(20000);
    sigwaitinfo(&signals, &info);
    say("%d %d\n", 10 < info.si_overrun, timer_getoverrun(timer) == info.si_overrun);
}

static void cpu_timer(void) {
    siginfo_t info;
    sigset_t signals = block(SIGPROF);
    setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_usec = 1000}, NULL);
    while (sigtimedwait(&signals, &info, &(struct timespec){0}) < 0) {}
    report("code", info.si_code);
}

int main(int count, char **arguments) {
    PROBE(absolute_sleep) PROBE(relative_sleep) PROBE(absolute_futex) PROBE(absolute_timer) PROBE(cancelled_timer)
    PROBE(overruns) PROBE(cpu_timer)
    return 2;
}
