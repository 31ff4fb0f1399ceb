/* `compared NAME` prints what it sees of one part of Linux. The output is the same on every machine and in the simulation. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#define say(...) dprintf(1, __VA_ARGS__)

static char buffer[1 << 20];

static void report(const char *call, long result) {
    if (result < 0) say("%s: %s\n", call, strerror(errno));
    else say("%s: %ld\n", call, result);
}

static void await(int descriptor, short events) { poll(&(struct pollfd){descriptor, events}, 1, -1); }

/* A socket on a free port of the loopback interface. */
static int bound(int type, struct sockaddr_in *address) {
    int descriptor = socket(AF_INET, type, 0);
    socklen_t length = sizeof *address;
    *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    bind(descriptor, (void *)address, length);
    getsockname(descriptor, (void *)address, &length);
    return descriptor;
}

static int client, server;

static void connect_pair(void) {
    struct sockaddr_in address;
    int listener = bound(SOCK_STREAM, &address);
    listen(listener, 1);
    client = socket(AF_INET, SOCK_STREAM, 0);
    connect(client, (void *)&address, sizeof address);
    server = accept(listener, NULL, NULL);
}

static void close_after_half_a_message(void) {
    write(server, "half", 4);
    close(server);
    await(client, POLLRDHUP);
    for (int count = 0; count < 3; count++) report("read", read(client, buffer, 100));
}

static void orderly_close(void) {
    connect_pair();
    close_after_half_a_message();
}

static void close_with_unread_data(void) {
    connect_pair();
    write(client, "request", 7);
    await(server, POLLIN);
    close_after_half_a_message();
}

static void zero_linger(void) {
    connect_pair();
    setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    close_after_half_a_message();
}

static void write_after_reset(void) {
    connect_pair();
    setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    close(server);
    await(client, POLLRDHUP);
    for (int count = 0; count < 2; count++) report("send", send(client, "x", 1, MSG_NOSIGNAL));
}

static void write_after_close(void) {
    connect_pair();
    close(server);
    await(client, POLLRDHUP);
    report("send", send(client, "x", 1, MSG_NOSIGNAL));
    await(client, 0);
    report("read", read(client, buffer, 100));
    report("send", send(client, "x", 1, MSG_NOSIGNAL));
}

static void *send_in_pieces(void *unused) {
    static char large[sizeof buffer];
    for (int count = 0; count < 1000; count++) write(server, "x", 1);
    write(server, large, sizeof large);
    write(server, "end", 3);
    close(server);
    return unused;
}

static void wait_for_all(void) {
    pthread_t sender;
    connect_pair();
    pthread_create(&sender, NULL, send_in_pieces, NULL);
    report("single bytes", recv(client, buffer, 1000, MSG_WAITALL));
    report("more than a buffer", recv(client, buffer, sizeof buffer, MSG_WAITALL));
    report("up to the end", recv(client, buffer, 100, MSG_WAITALL));
    pthread_join(sender, NULL);

    connect_pair();
    setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 20000}, sizeof(struct timeval));
    write(server, "ab", 2);
    await(client, POLLIN);
    report("until the timeout", recv(client, buffer, 100, MSG_WAITALL));
    report("nothing in time", recv(client, buffer, 100, MSG_WAITALL));
}

static void datagram_size(void) {
    struct sockaddr_in address;
    int receiver = bound(SOCK_DGRAM, &address), size;
    ioctl(receiver, FIONREAD, &size), say("none: %d\n", size);
    sendto(socket(AF_INET, SOCK_DGRAM, 0), buffer, 100, 0, (void *)&address, sizeof address);
    await(receiver, POLLIN);
    ioctl(receiver, FIONREAD, &size), say("next: %d\n", size);
}

static ino_t inode(int descriptor) {
    struct stat status;
    fstat(descriptor, &status);
    return status.st_ino;
}

static void inode_numbers(void) {
    int one[2], other[2];
    pipe(one), pipe(other);
    say("ends of a pipe: %d\n", inode(one[0]) == inode(one[1]));
    say("two pipes: %d\n", inode(one[0]) == inode(other[0]));
    say("two memfds: %d\n", inode(memfd_create("a", 0)) == inode(memfd_create("b", 0)));
}

static int signalfd_for(int signal) {
    sigset_t signals;
    sigemptyset(&signals), sigaddset(&signals, signal);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    return signalfd(-1, &signals, 0);
}

static void two_signalfds(void) {
    int descriptors[] = {signalfd_for(SIGUSR1), signalfd_for(SIGUSR2)};
    kill(getpid(), SIGUSR2), kill(getpid(), SIGUSR1);
    for (int index = 0; index < 2; index++) {
        struct signalfd_siginfo info = {0};
        read(descriptors[index], &info, sizeof info);
        say("signal %u\n", info.ssi_signo);
    }
}

static pthread_mutex_t mutex;
static pthread_barrier_t locked;

static void *exit_with_mutex(void *unused) {
    pthread_mutex_lock(&mutex);
    pthread_barrier_wait(&locked);
    usleep(10000);
    return unused;
}

static void robust_mutex(void) {
    pthread_mutexattr_t attributes;
    pthread_t owner;
    pthread_mutexattr_init(&attributes), pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    pthread_mutex_init(&mutex, &attributes);
    pthread_barrier_init(&locked, NULL, 2);
    pthread_create(&owner, NULL, exit_with_mutex, NULL);
    pthread_barrier_wait(&locked);
    say("%s\n", strerror(pthread_mutex_lock(&mutex)));
}

static void default_scheduler(void) {
    report("policy", sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){0}));
    report("priority", sched_setparam(0, &(struct sched_param){0}));
}

/* Its general registers and flags are the same in every round. */
static void floating_point_loop(void) {
    double sum = 0;
    while (sum < 1e8) sum += 1;
    say("%.0f\n", sum);
}

int main(int count, char **arguments) {
#define PROBE(name) if (count > 1 && !strcmp(arguments[1], #name)) return name(), say("done\n"), 0;
    PROBE(orderly_close) PROBE(close_with_unread_data) PROBE(zero_linger) PROBE(write_after_reset) PROBE(write_after_close)
    PROBE(wait_for_all) PROBE(datagram_size) PROBE(inode_numbers) PROBE(two_signalfds) PROBE(robust_mutex)
    PROBE(default_scheduler) PROBE(floating_point_loop)
    return 2;
}
