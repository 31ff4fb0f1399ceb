/* What the programs that are compared with Linux share. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define say(...) dprintf(1, __VA_ARGS__)
#define PROBE(name) if (count > 1 && !strcmp(arguments[1], #name)) return name(), say("done\n"), 0;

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
