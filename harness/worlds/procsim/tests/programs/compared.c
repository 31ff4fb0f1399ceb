/* `compared NAME` prints what it sees of one part of Linux. The output is the same on every machine and in the simulation. */
#include "common.h"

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

static volatile int receiver;

static void note_receiver(int signal) { receiver = gettid(); }

/* A thread that starts or exits changes its signal mask, and may then take a signal that was meant for the main thread. */
static _Atomic int sleepers;

static void *sleep_for_ever(void *unused) {
    sleepers++;
    for (;;) pause();
}

/* pthread_create blocks all signals of its caller, and the new thread may run before it has returned. */
static volatile int is_created;

static void *signal_process(void *unused) {
    while (!is_created) usleep(1000);
    kill(getpid(), SIGUSR1);
    while (!receiver) usleep(1000);
    return unused;
}

static void main_thread(void) {
    pthread_t thread;
    signal(SIGUSR1, note_receiver), signal(SIGALRM, note_receiver);
    for (int count = 0; count < 5; count++) pthread_create(&thread, NULL, sleep_for_ever, NULL);
    while (sleepers < 5) usleep(1000);
    for (int round = 0; round < 10; round++) {
        receiver = is_created = 0;
        if (round % 2) pthread_create(&thread, NULL, signal_process, NULL), is_created = 1, pthread_join(thread, NULL);
        else ualarm(1000, 0);
        while (!receiver) usleep(1000);
        say("main thread: %d\n", receiver == getpid());
    }
}

static int wakeup[2];

static void wake_up(int signal) { write(wakeup[1], "x", 1); }

static void interrupted_calls(void) {
    pipe(wakeup);
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = wake_up, .sa_flags = SA_RESTART}, NULL);
    ualarm(10000, 0), report("restarted read", read(wakeup[0], buffer, 1));
    connect_pair();
    setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){30}, sizeof(struct timeval));
    ualarm(10000, 10000);
    report("poll", poll(NULL, 0, -1));
    report("read with a timeout", read(client, buffer, 1));
    ualarm(0, 0);
}

static void duplicated_timer(void) {
    int first = timerfd_create(CLOCK_MONOTONIC, 0), second = dup(first);
    unsigned long expirations = 0;
    close(first);
    timerfd_settime(second, 0, &(struct itimerspec){.it_value = {0, 1000000}}, NULL);
    read(second, &expirations, sizeof expirations), say("%lu\n", expirations);
}

static int lock_byte(int file, int offset) { return fcntl(file, F_SETLKW, &(struct flock){.l_type = F_WRLCK, .l_start = offset, .l_len = 1}); }

/* One of the two processes is refused, and lets the other one go on. */
static void deadlock(void) {
    int file = open("lock", O_RDWR | O_CREAT, 0644), ends[2], status;
    pipe(ends), lock_byte(file, 0);
    if (!fork()) lock_byte(file, 1), write(ends[1], "x", 1), _exit(lock_byte(file, 0) < 0 && errno == EDEADLK);
    read(ends[0], buffer, 1);
    int is_refused = lock_byte(file, 1) < 0 && errno == EDEADLK;
    close(file), wait(&status);
    say("refused: %d\n", is_refused + WEXITSTATUS(status));
}

static void large_sendfile(void) {
    int file = open("large", O_RDWR | O_CREAT, 0644);
    static char received[sizeof buffer];
    for (size_t index = 0; index < sizeof buffer; index++) buffer[index] = index % 251;
    write(file, buffer, sizeof buffer);
    connect_pair();
    if (!fork()) _exit(sendfile(server, file, &(off_t){0}, 2 * sizeof buffer) != sizeof buffer);
    int status;
    report("recv", recv(client, received, sizeof received, MSG_WAITALL)), wait(&status);
    say("status %d, difference %d\n", status, memcmp(buffer, received, sizeof buffer));
}

static double modified(const char *path) {
    struct stat file;
    stat(path, &file);
    return file.st_mtim.tv_sec + file.st_mtim.tv_nsec / 1e9;
}

static void file_times(void) {
    mkdir("directory", 0755);
    double made = modified("directory");
    usleep(20000);
    int file = creat("directory/file", 0644);
    double created = modified("directory/file");
    usleep(20000), write(file, "x", 1);
    say("%d %d %d\n", made < modified("directory"), made < created, created < modified("directory/file"));
    utimensat(AT_FDCWD, "directory/file", (struct timespec[]){{1}, {2, 500000000}}, 0);
    rename("directory/file", "renamed");
    say("%.1f %d\n", modified("renamed"), created < modified("directory"));
}

static void fifo(void) {
    mkfifo("fifo", 0644);
    for (int writer_is_late = 0; writer_is_late < 2; writer_is_late++) {
        if (!fork()) usleep(10000 * writer_is_late), write(open("fifo", O_WRONLY), "text", 4), _exit(0);
        usleep(10000 * !writer_is_late);
        int reader = open("fifo", O_RDONLY);
        report("read", read(reader, buffer, 10)), report("read", read(reader, buffer, 10));
        close(reader), wait(NULL);
    }
}

static void time_wait(void) {
    for (int reuses = 0; reuses < 2; reuses++) {
        struct sockaddr_in address;
        int listener = bound(SOCK_STREAM, &address);
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof reuses), listen(listener, 1);
        client = socket(AF_INET, SOCK_STREAM, 0), connect(client, (void *)&address, sizeof address);
        close(accept(listener, NULL, NULL)), close(listener), await(client, POLLRDHUP), close(client);
        listener = socket(AF_INET, SOCK_STREAM, 0);
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof reuses);
        report("bind", bind(listener, (void *)&address, sizeof address));
    }
}

static void listed_socket(void) {
    struct sockaddr_in address;
    char path[32], target[32] = "", line[256];
    unsigned long inode, listed_inode;
    unsigned port, state;
    int listener = bound(SOCK_STREAM, &address);
    listen(listener, 1);
    sprintf(path, "/proc/self/fd/%d", listener), readlink(path, target, sizeof target), sscanf(target, "socket:[%lu]", &inode);
    for (FILE *table = fopen("/proc/net/tcp", "r"); table && fgets(line, sizeof line, table);)
        if (sscanf(line, "%*d: 0100007F:%x %*s %x %*s %*s %*s %*d %*d %lu", &port, &state, &listed_inode) == 3 && listed_inode == inode)
            say("state %x, same port %d\n", state, port == ntohs(address.sin_port));
}

static void packet_info(void) {
    struct sockaddr_in address;
    char control[256];
    int receiver = bound(SOCK_DGRAM, &address), sender = socket(AF_INET, SOCK_DGRAM, 0);
    struct msghdr message = {.msg_iov = &(struct iovec){buffer, 1}, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
    setsockopt(receiver, IPPROTO_IP, IP_PKTINFO, &(int){1}, sizeof(int)), setsockopt(receiver, IPPROTO_IP, IP_RECVTTL, &(int){1}, sizeof(int));
    setsockopt(sender, IPPROTO_IP, IP_TTL, &(int){7}, sizeof(int));
    sendto(sender, "x", 1, 0, (void *)&address, sizeof address), recvmsg(receiver, &message, 0);
    for (struct cmsghdr *header = CMSG_FIRSTHDR(&message); header; header = CMSG_NXTHDR(&message, header))
        if (header->cmsg_type == IP_PKTINFO) say("to %s\n", inet_ntoa(((struct in_pktinfo *)CMSG_DATA(header))->ipi_addr));
        else say("type %d: %d\n", header->cmsg_type, *(int *)CMSG_DATA(header));
    /* UDP_SEGMENT cuts 250 bytes into datagrams of 100. */
    message = (struct msghdr){&address, sizeof address, &(struct iovec){(char[250]){0}, 250}, 1, control, CMSG_SPACE(2)};
    *CMSG_FIRSTHDR(&message) = (struct cmsghdr){.cmsg_len = CMSG_LEN(2), .cmsg_level = IPPROTO_UDP, .cmsg_type = 103};
    *(unsigned short *)CMSG_DATA(CMSG_FIRSTHDR(&message)) = 100;
    report("segments", sendmsg(sender, &message, 0));
    for (int left = 250, length; 0 < left && 0 < (length = recv(receiver, control, sizeof control, 0)); left -= length) say("%d bytes\n", length);
}

static void say_cancelled(void *unused) { say("cancelled\n"); }

static void *read_one_byte(void *descriptor) {
    char byte;
    pthread_cleanup_push(say_cancelled, NULL);
    report("waiting read", read((long)descriptor, &byte, 1));
    pthread_cleanup_pop(0);
    return NULL;
}

/* The simulation rewrites the site of `read` while the first thread waits there, and before the second one does. */
static void rewritten_site(void) {
    int ends[2], zeros = open("/dev/zero", O_RDONLY);
    long total = 0;
    pthread_t early, late;
    pipe(ends);
    pthread_create(&early, NULL, read_one_byte, (void *)(long)ends[0]), usleep(10000);
    for (int count = 0; count < 1000; count++) total += read(zeros, buffer, 3);
    say("%ld bytes\n", total);
    write(ends[1], "x", 1), pthread_join(early, NULL);
    pthread_create(&late, NULL, read_one_byte, (void *)(long)ends[0]), usleep(10000);
    pthread_cancel(late), pthread_join(late, NULL);
}

/* Returns the descriptor that it has used and closed. */
static int leads_session(int *leads) {
    int status = open("/proc/self/stat", O_RDONLY), session = 0;
    buffer[read(status, buffer, 1000)] = 0;
    sscanf(strrchr(buffer, ')'), ") %*c %*d %*d %d", &session);
    *leads = session == getpid();
    return close(status), status;
}

/* After many rounds, the simulation no longer stops at `close` and `waitpid`. */
static void poll_itself(void) {
    int leads, closed, ends[2], childless = 0;
    for (int round = 0; round < 100; round++) {
        closed = leads_session(&leads);
        childless += waitpid(-1, NULL, WNOHANG) == -1 && errno == ECHILD;
    }
    say("leads %d, childless %d\n", leads, childless);
    report("second close", close(closed));
    setsid(), leads_session(&leads), say("leads %d\n", leads);
    pipe(ends);
    pid_t child = fork();
    if (child == 0) usleep(10000), write(ends[1], "x", 1), pause();
    say("same number %d\n", ends[0] == closed);
    report("read", read(ends[0], buffer, 1));
    report("running child", waitpid(-1, NULL, WNOHANG));
    kill(child, SIGKILL), waitpid(child, NULL, 0);
}

static void polled_process(void) {
    if (fork() == 0) poll_itself(), _exit(0);
    wait(NULL);
}

static long futex(int *word, int operation, int value) { return syscall(SYS_futex, word, operation, value, NULL); }

static void *wait_once(void *word) { return (void *)futex(word, FUTEX_WAIT_PRIVATE, 0); }

/* After many rounds, the simulation no longer stops at a wakeup or a yield. It lists about a hundred waiters at most. */
static void frequent_wakeups(void) {
    static int awaited, unused;
    pthread_t threads[150];
    for (int waiters = 50; waiters <= 150; waiters += 100) {
        long woken = 0, strays = 0, failures = 0;
        for (int index = 0; index < waiters; index++) pthread_create(&threads[index], NULL, wait_once, &awaited);
        for (int round = 0; woken < waiters; round++) {
            strays += futex(&unused, FUTEX_WAKE_PRIVATE, 1);
            woken += futex(&awaited, FUTEX_WAKE_PRIVATE, round % 8 ? 1 : 2);
            failures += sched_yield() != 0;
        }
        for (int index = 0; index < waiters; index++) pthread_join(threads[index], NULL);
        say("%ld woken, %ld strays, %ld failures, %ld left\n", woken, strays, failures, futex(&awaited, FUTEX_WAKE_PRIVATE, 1));
    }
}

static long wake_if(int *word, int comparison, int operand) {
    static int unused;
    return syscall(SYS_futex, &unused, FUTEX_WAKE_OP_PRIVATE, 1, 1L, word, FUTEX_OP(FUTEX_OP_ADD, 0, comparison, operand));
}

static void missed_wakeups(void) {
    static int first, awaited;
    pthread_t thread;
    pthread_create(&thread, NULL, wait_once, &first);
    while (syscall(SYS_futex, &first, FUTEX_REQUEUE_PRIVATE, 0, 1L, &awaited) == 0) usleep(1000);
    report("without the private flag", futex(&awaited, FUTEX_WAKE, 1));
    report("false comparison", wake_if(&awaited, FUTEX_OP_CMP_LT, -1));
    report("true comparison", wake_if(&awaited, FUTEX_OP_CMP_GT, -1));
    pthread_join(thread, NULL);
}

static const char *program;

static void *fail_to_exec(void *unused) { return report("missing program", execl("/missing", "missing", NULL)), unused; }

static void *replace_process(void *unused) { return execl(program, program, "replaced", NULL), unused; }

static void *end_main_thread(void *main) { return pthread_join(*(pthread_t *)main, NULL), replace_process(NULL); }

static void replaced(void) { say("first thread %d\n", gettid() == getpid()), missed_wakeups(); }

/* The caller is the first thread, another one, and another one after the first has ended. */
static void exec_beside_threads(void) {
    static pthread_t first, thread;
    for (int caller = 0, status; caller < 3; caller++) {
        if (fork() != 0) {
            wait(&status), say("status %d\n", status);
            continue;
        }
        first = pthread_self();
        for (int count = 0; count < 3; count++) pthread_create(&thread, NULL, sleep_for_ever, NULL);
        fail_to_exec(NULL);
        pthread_create(&thread, NULL, fail_to_exec, NULL), pthread_join(thread, NULL);
        if (caller == 0) replace_process(NULL);
        if (caller == 1) pthread_create(&thread, NULL, replace_process, NULL), sleep_for_ever(NULL);
        pthread_create(&thread, NULL, end_main_thread, &first), pthread_exit(NULL);
    }
}

int main(int count, char **arguments) {
    program = arguments[0];
    PROBE(exec_beside_threads) PROBE(replaced)
    PROBE(orderly_close) PROBE(close_with_unread_data) PROBE(zero_linger) PROBE(write_after_reset) PROBE(write_after_close)
    PROBE(wait_for_all) PROBE(datagram_size) PROBE(inode_numbers) PROBE(two_signalfds) PROBE(robust_mutex)
    PROBE(default_scheduler) PROBE(floating_point_loop) PROBE(main_thread) PROBE(interrupted_calls) PROBE(duplicated_timer)
    PROBE(deadlock) PROBE(large_sendfile) PROBE(file_times) PROBE(fifo) PROBE(time_wait) PROBE(listed_socket) PROBE(rewritten_site)
    PROBE(packet_info) PROBE(polled_process) PROBE(frequent_wakeups) PROBE(missed_wakeups)
    return 2;
}
