/* `generated SEED COUNT` makes random calls on files, sockets, pipes, epoll, timers and signals, and prints the result of each.
 *
 * No call blocks, and timers are set to expire at once or in an hour. So the output does not depend on the speed of the machine. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <unistd.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define ONE_OF(...) ((long[]){__VA_ARGS__}[below(COUNT(((long[]){__VA_ARGS__})))])

enum { SLOTS = 12, BYTES_MAX = 600 };

/* What a descriptor is. Each is a bit, so that a call can name the kinds that it applies to. */
enum Kind { FREE = 1, REGULAR = 2, PIPE = 4, UNIX = 8, TCP = 16, LISTENER = 32, UDP = 64, COUNTER = 128, TIMER = 256, SIGNALS = 512 };
enum { STREAM = UNIX | TCP, INTERNET = TCP | LISTENER | UDP, POLLED = PIPE | UNIX | INTERNET | COUNTER | TIMER | SIGNALS, OPEN = REGULAR | POLLED };

static struct Slot {
    enum Kind kind;
    int descriptor;
} slots[SLOTS];

static uint64_t state;
static int epoll;
static char bytes[BYTES_MAX];
static const char *names[] = {"a", "b", "c", "d/a"};

static unsigned below(unsigned limit) {
    state = state * 6364136223846793005 + 1442695040888963407;
    return (state >> 33) % limit;
}

static long report(const char *call, int slot, long result) {
    if (result < 0) printf("%s %d: %s\n", call, slot, strerror(errno));
    else printf("%s %d: %ld\n", call, slot, result);
    return result;
}

/* A random slot of one of these kinds, or -1. */
static int pick(int kinds) {
    int first = below(SLOTS);
    for (int step = 0; step < SLOTS; step++)
        if (slots[(first + step) % SLOTS].kind & kinds) return (first + step) % SLOTS;
    return -1;
}

static void keep(const char *call, enum Kind kind, int descriptor) {
    int slot = pick(FREE);
    if (report(call, slot, descriptor) < 0) return;
    if (slot < 0) close(descriptor);
    else slots[slot] = (struct Slot){kind, descriptor};
}

/* Lets packets arrive and timers expire. The kernel does both before a sleep of this thread ends. */
static void settle(void) { usleep(200); }

static const char *name(void) { return names[below(COUNT(names))]; }

static size_t fill(void) {
    size_t length = below(8) ? 1 + below(BYTES_MAX) : 0;
    for (size_t index = 0; index < length; index++) bytes[index] = 'a' + below(26);
    return length;
}

static void report_bytes(const char *call, int slot, long length) {
    unsigned hash = 0;
    for (long index = 0; index < length; index++) hash = 31 * hash + bytes[index];
    if (report(call, slot, length) > 0) printf("  bytes %x\n", hash);
}

static int bound(int type, struct sockaddr_in *address) {
    int descriptor = socket(AF_INET, type | SOCK_NONBLOCK, 0);
    *address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    bind(descriptor, (void *)address, sizeof *address);
    getsockname(descriptor, (void *)address, &(socklen_t){sizeof *address});
    return descriptor;
}

/* ---- Calls that create descriptors, or need none. ---- */

static void open_file(void) {
    const char *path = name();
    int flags = ONE_OF(O_RDWR, O_RDWR, O_RDONLY, O_WRONLY);
    flags |= ONE_OF(O_CREAT, O_CREAT, 0, O_CREAT | O_EXCL, O_CREAT | O_APPEND, O_CREAT | O_TRUNC);
    keep("open", REGULAR, open(path, flags, 0644));
}

static void change_names(void) {
    const char *one = name(), *other = name();
    switch (below(6)) {
    case 0: report("unlink", -1, unlink(one)); break;
    case 1: report("rename", -1, rename(one, other)); break;
    case 2: report("link", -1, link(one, other)); break;
    case 3: report("mkdir", -1, mkdir("d", 0755)); break;
    case 4: report("rmdir", -1, rmdir("d")); break;
    case 5: report("truncate", -1, truncate(one, below(BYTES_MAX))); break;
    }
}

static void create_pipe(void) {
    int ends[2];
    pipe2(ends, O_NONBLOCK);
    keep("pipe", PIPE, ends[0]), keep("pipe", PIPE, ends[1]);
}

static void create_unix_pair(void) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends);
    keep("socketpair", UNIX, ends[0]), keep("socketpair", UNIX, ends[1]);
}

static void create_listener(void) {
    struct sockaddr_in address;
    int listener = bound(SOCK_STREAM, &address);
    listen(listener, 100);
    keep("listen", LISTENER, listener);
}

static void create_udp_pair(void) {
    struct sockaddr_in addresses[2];
    int ends[] = {bound(SOCK_DGRAM, &addresses[0]), bound(SOCK_DGRAM, &addresses[1])};
    for (int end = 0; end < 2; end++) connect(ends[end], (void *)&addresses[1 - end], sizeof *addresses);
    keep("udp", UDP, ends[0]), keep("udp", UDP, ends[1]);
}

static void create_counter(void) { keep("eventfd", COUNTER, eventfd(below(2), EFD_NONBLOCK)); }

static void create_timer(void) { keep("timerfd", TIMER, timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK)); }

/* SIGUSR1 has a handler, and is sometimes blocked. SIGUSR2 is always blocked, and read from signalfds. */
static void create_signalfd(void) {
    sigset_t set;
    sigemptyset(&set), sigaddset(&set, SIGUSR2);
    keep("signalfd", SIGNALS, signalfd(-1, &set, SFD_NONBLOCK));
}

static void use_signals(void) {
    sigset_t set;
    sigemptyset(&set), sigaddset(&set, SIGUSR1);
    switch (below(6)) {
    case 0: report("kill", -1, kill(getpid(), SIGUSR1)); break;
    case 1: report("kill", -1, kill(getpid(), SIGUSR2)); break;
    case 2: report("sigprocmask", -1, sigprocmask(ONE_OF(SIG_BLOCK, SIG_UNBLOCK), &set, NULL)); break;
    case 3: report("sigtimedwait", -1, sigtimedwait(&set, NULL, &(struct timespec){0})); break;
    case 4: sigpending(&set), report("sigpending", -1, 2 * sigismember(&set, SIGUSR1) + sigismember(&set, SIGUSR2)); break;
    case 5: report("alarm", -1, alarm(ONE_OF(0, 3600)) > 0); break;
    }
}

/* A known difference: the simulation shows the pending error of a UDP socket as input. Either way, the program then reads the error. */
static unsigned comparable(unsigned events, int is_udp) { return is_udp && events & POLLERR ? events & ~POLLERR | POLLIN : events; }

/* Events come in the order in which the kernel has noticed them. */
static void wait_for_events(void) {
    struct epoll_event events[4 * SLOTS];
    unsigned by_slot[SLOTS] = {0};
    int count = report("epoll_wait", -1, epoll_wait(epoll, events, COUNT(events), 0));
    for (int index = 0; index < count; index++)
        by_slot[events[index].data.u32 % SLOTS] |= comparable(events[index].events, events[index].data.u32 >= SLOTS);
    for (int slot = 0; slot < SLOTS; slot++)
        if (by_slot[slot]) printf("  slot %d has %x\n", slot, by_slot[slot]);
}

/* ---- Calls on the descriptor `fd` in `slot`. ---- */

static void close_slot(int slot, int fd) {
    report("close", slot, close(fd));
    slots[slot].kind = FREE;
}

static void duplicate(int slot, int fd) { keep("dup", slots[slot].kind, below(2) ? dup(fd) : fcntl(fd, F_DUPFD_CLOEXEC, 0)); }

static void write_bytes(int slot, int fd) {
    size_t length = fill();
    struct iovec halves[] = {{bytes, length / 2}, {bytes + length / 2, length - length / 2}};
    report("write", slot, below(3) ? write(fd, bytes, length) : writev(fd, halves, 2));
}

static void read_bytes(int slot, int fd) { report_bytes("read", slot, read(fd, bytes, 1 + below(BYTES_MAX))); }

static void send_bytes(int slot, int fd) { report("send", slot, send(fd, bytes, fill(), MSG_NOSIGNAL)); }

static void receive_bytes(int slot, int fd) {
    int flags = ONE_OF(0, MSG_PEEK, MSG_WAITALL);
    report_bytes("recv", slot, recv(fd, bytes, 1 + below(BYTES_MAX), flags));
}

static void count_bytes(int slot, int fd) {
    int count = -1;
    ioctl(fd, FIONREAD, &count), report("FIONREAD", slot, count);
}

static void poll_slot(int slot, int fd) {
    struct pollfd polled = {fd, POLLIN | POLLOUT | POLLRDHUP};
    poll(&polled, 1, 0), report("poll", slot, comparable(polled.revents, slots[slot].kind == UDP));
}

static void watch(int slot, int fd) {
    struct epoll_event event = {EPOLLIN | EPOLLRDHUP, {.u32 = slot + SLOTS * (slots[slot].kind == UDP)}};
    event.events |= ONE_OF(0, EPOLLOUT, EPOLLONESHOT);
    report("epoll_ctl", slot, epoll_ctl(epoll, ONE_OF(EPOLL_CTL_ADD, EPOLL_CTL_ADD, EPOLL_CTL_MOD, EPOLL_CTL_DEL), fd, &event));
}

static void use_file(int slot, int fd) {
    struct stat file;
    off_t offset = below(2 * BYTES_MAX);
    switch (below(9)) {
    case 0: report("pwrite", slot, pwrite(fd, bytes, fill(), offset)); break;
    case 1: report_bytes("pread", slot, pread(fd, bytes, BYTES_MAX, offset)); break;
    case 2: report("lseek", slot, lseek(fd, offset, ONE_OF(SEEK_SET, SEEK_END))); break;
    case 3: report("ftruncate", slot, ftruncate(fd, offset)); break;
    case 4: report("fallocate", slot, fallocate(fd, ONE_OF(0, FALLOC_FL_KEEP_SIZE), offset, 100)); break;
    case 5: report("flock", slot, flock(fd, ONE_OF(LOCK_SH, LOCK_EX, LOCK_UN) | LOCK_NB)); break;
    case 6: report("futimens", slot, futimens(fd, (struct timespec[]){{0, UTIME_OMIT}, {offset, 5}})); break;
    default:
        fstat(fd, &file);
        printf("fstat %d: %ld bytes, %lu links, modified %ld\n", slot, file.st_size, file.st_nlink, file.st_mtime < 10000 ? file.st_mtime : -1);
    }
}

static void sync_slot(int slot, int fd) { report("fdatasync", slot, fdatasync(fd)); }

static void send_file(int slot, int fd) {
    /* The receiver would see later changes of a file that stays, at a time that the kernel chooses. */
    int file = open(".", O_TMPFILE | O_RDWR, 0600);
    write(file, bytes, fill());
    report("sendfile", slot, sendfile(fd, file, &(off_t){0}, BYTES_MAX));
    close(file);
}

static void connect_to(int slot, int fd) {
    struct sockaddr_in address;
    int client = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    getsockname(fd, (void *)&address, &(socklen_t){sizeof address});
    setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    report("connect", slot, connect(client, (void *)&address, sizeof address));
    settle();
    keep("client", TCP, client);
}

static void accept_from(int slot, int fd) {
    int server = accept4(fd, NULL, NULL, SOCK_NONBLOCK);
    keep("accept", TCP, server);
    setsockopt(server, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
}

static void connect_and_accept(int slot, int fd) { connect_to(slot, fd), accept_from(slot, fd); }

static void shut_down(int slot, int fd) { report("shutdown", slot, shutdown(fd, SHUT_WR)); }

static void use_options(int slot, int fd) {
    int name = ONE_OF(SO_ERROR, SO_ERROR, SO_KEEPALIVE, SO_TYPE, SO_ACCEPTCONN), value = -1;
    switch (below(5)) {
    case 0: report("SO_LINGER", slot, setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger))); break;
    case 1: report("SO_KEEPALIVE", slot, setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){below(3)}, sizeof(int))); break;
    default: getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof value}), printf("option %d of %d: %d\n", name, slot, value);
    }
}

static void name_peer(int slot, int fd) {
    struct sockaddr_in address;
    report("getpeername", slot, getpeername(fd, (void *)&address, &(socklen_t){sizeof address}));
}

static void read_counter(int slot, int fd) {
    uint64_t count;
    report("counter", slot, read(fd, &count, sizeof count) < 0 ? -1 : (long)count);
}

static void add_to_counter(int slot, int fd) { report("eventfd_write", slot, eventfd_write(fd, below(3))); }

static void set_timer(int slot, int fd) {
    struct itimerspec new = {0}, old;
    if (below(2)) new.it_value.tv_nsec = 1;
    else new.it_value.tv_sec = ONE_OF(0, 3600);
    timerfd_settime(fd, 0, &new, &old), report("timerfd_settime", slot, old.it_value.tv_sec > 0);
}

static void read_signal(int slot, int fd) {
    struct signalfd_siginfo info;
    report("signal", slot, read(fd, &info, sizeof info) < 0 ? -1 : (long)info.ssi_signo);
}

static void (*const without_descriptor[])(void) = {
    open_file, open_file, change_names, create_pipe, create_unix_pair, create_listener, create_udp_pair,
    create_counter, create_timer, create_signalfd, use_signals, use_signals, wait_for_events, wait_for_events,
};

static const struct {
    void (*make)(int slot, int fd);
    int kinds;
} with_descriptor[] = {
    {close_slot, OPEN}, {close_slot, OPEN}, {close_slot, OPEN}, {close_slot, OPEN}, {close_slot, TCP}, {duplicate, OPEN},
    {write_bytes, REGULAR | PIPE | STREAM | LISTENER | UDP}, {write_bytes, TCP}, {send_bytes, STREAM | UDP},
    {read_bytes, REGULAR | PIPE | STREAM | LISTENER | UDP}, {read_bytes, TCP}, {receive_bytes, STREAM | UDP},
    {count_bytes, PIPE | STREAM | UDP}, {poll_slot, OPEN}, {poll_slot, TCP}, {watch, POLLED},
    {use_file, REGULAR}, {use_file, REGULAR}, {sync_slot, OPEN}, {send_file, REGULAR | STREAM},
    {connect_to, LISTENER}, {accept_from, LISTENER}, {connect_and_accept, LISTENER}, {connect_and_accept, LISTENER},
    {shut_down, STREAM}, {use_options, INTERNET}, {name_peer, INTERNET},
    {read_counter, COUNTER | TIMER}, {add_to_counter, COUNTER}, {set_timer, TIMER}, {read_signal, SIGNALS},
};

/* Signals come only during the calls above, so it may print. */
static void note_signal(int signal) { printf("  signal %d\n", signal); }

int main(int count, char **arguments) {
    sigset_t set;
    if (count < 3) return 2;
    state = atol(arguments[1]);
    sigemptyset(&set), sigaddset(&set, SIGUSR2), sigprocmask(SIG_SETMASK, &set, NULL);
    signal(SIGUSR1, note_signal), signal(SIGPIPE, note_signal);
    for (int slot = 0; slot < SLOTS; slot++) slots[slot].kind = FREE;
    close_range(3, ~0u, 0);
    epoll = epoll_create1(0);
    for (int left = atoi(arguments[2]); left > 0; left--) {
        if (below(5) == 0) {
            without_descriptor[below(COUNT(without_descriptor))]();
        } else {
            int call = below(COUNT(with_descriptor)), slot = pick(with_descriptor[call].kinds);
            if (slot < 0) continue;
            with_descriptor[call].make(slot, slots[slot].descriptor);
        }
        settle();
    }
    puts("done");
}
