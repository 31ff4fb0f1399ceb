/* `probe NAME` uses one part of Linux, and prints what it sees. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <cpuid.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

#define say(...) dprintf(1, __VA_ARGS__)

static long milliseconds(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Tenths of a second since the start. */
static long tenths(void) { return milliseconds(CLOCK_MONOTONIC) / 100 - 10000; }

static void note(int signal) { say("%ld signal %d\n", tenths(), signal); }

static struct sockaddr_in address(const char *ip) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(7000), .sin_addr.s_addr = inet_addr(ip)};
}

__attribute__((target("rdrnd,rdseed"))) static void random_sources(void) {
    unsigned long long value = 0;
    unsigned a, b, c, d;
    getrandom(&value, sizeof value, 0), say("getrandom %llx\n", value);
    read(open("/dev/urandom", O_RDONLY), &value, sizeof value), say("urandom %llx\n", value);
    say("auxv %llx\n", *(unsigned long long *)getauxval(AT_RANDOM));
    if (__get_cpuid_count(7, 0, &a, &b, &c, &d) && b & bit_RDSEED) {
        while (!_rdrand64_step(&value)) {}
        say("rdrand %llx\n", value);
        while (!_rdseed32_step(&a)) {}
        say("rdseed %x\n", a);
    }
}

/* What `cpuid` and libc say about the CPU, every second. */
static void cpu(void) {
    for (int round = 0; round < 2; round++, sleep(1)) {
        unsigned brand[5] = {0}, a, b, c, d;
        __cpuid(0x80000002, brand[0], brand[1], brand[2], brand[3]);
        __cpuid_count(7, 0, a, b, c, d);
        say("%s; AVX-512 %d; L2 %ld; ", (char *)brand, !!(b & bit_AVX512F), sysconf(_SC_LEVEL2_CACHE_SIZE));
        say("SSE4.2 %d\n", !!__builtin_cpu_supports("sse4.2"));
    }
}

static void machine(void) {
    struct stat file;
    fstat(creat("new", 0644), &file);
    say("%p %p %llu %d %ld %lu %ld\n", (void *)&file, malloc(1 << 20), __rdtsc(), getpid(), clock(), file.st_ino, file.st_mtim.tv_nsec);
    system("cat /proc/meminfo /proc/stat /proc/uptime /proc/loadavg /proc/self/stat /proc/self/status /proc/self/maps; nproc; ls -li; "
           "ln -s /proc/self/sched sched; cat sched 2>&1; (cd /proc; cat uptime self/stat); echo | readlink /proc/self/fd/0; date");
}

static void timers(void) {
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = note}, NULL);
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = note}, NULL);
    alarm(1), pause();
    timer_t timer;
    timer_create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1}, &timer);
    timer_settime(timer, 0, &(struct itimerspec){.it_value = {2, 0}}, NULL);
    say("left %u\n", sleep(3600));
    int timerfd = timerfd_create(CLOCK_MONOTONIC, 0);
    unsigned long expirations;
    timerfd_settime(timerfd, 0, &(struct itimerspec){{1, 0}, {1, 0}}, NULL);
    poll(NULL, 0, 3500), read(timerfd, &expirations, sizeof expirations);
    say("%ld expired %lu\n", tenths(), expirations);
    read(timerfd, &expirations, sizeof expirations);
    say("%ld expired %lu\n", tenths(), expirations);
    while (tenths() < 71) {}
}

static void signals(void) {
    int ends[2], status;
    char byte;
    pipe(ends);
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = note, .sa_flags = SA_RESTART}, NULL);
    sigset_t set;
    sigemptyset(&set), sigaddset(&set, SIGUSR2), sigprocmask(SIG_BLOCK, &set, NULL);
    int signalfd_ = signalfd(-1, &set, 0), child = fork();
    if (!child) {
        int parent = getppid();
        sleep(1), kill(parent, SIGUSR1), sleep(1), write(ends[1], "x", 1), sleep(1), kill(parent, SIGUSR2), sleep(1), kill(parent, SIGUSR1);
        pause();
    }
    say("read %zd\n", read(ends[0], &byte, 1));
    struct signalfd_siginfo info;
    read(signalfd_, &info, sizeof info), say("%ld signalfd %u\n", tenths(), info.ssi_signo);
    say("poll %s\n", poll(NULL, 0, -1) < 0 ? strerror(errno) : "ended");
    kill(child, SIGKILL), waitpid(child, &status, 0), say("killed by %d\n", WTERMSIG(status));
}

static void locks(void) {
    flock(creat("lock", 0644), LOCK_EX);
    lockf(creat("range", 0644), F_LOCK, 0);
    if (!fork()) {
        close_range(3, 9, 0);
        flock(open("lock", O_RDONLY), LOCK_EX), say("%ld flock\n", tenths());
        lockf(open("range", O_WRONLY), F_LOCK, 0), say("%ld lockf\n", tenths());
        exit(0);
    }
    sleep(1), close(3), sleep(1), close(4), wait(NULL);
}

/* More than all buffers and the window together, in one blocking write. */
enum { BULK_BYTES = 6 << 20 };

static void bulk_receiver(void) {
    struct sockaddr_in own = address("0.0.0.0");
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, (void *)&own, sizeof own), listen(listener, 1);
    int connection = accept(listener, NULL, NULL);
    sleep(2);
    static unsigned char bytes[1 << 16];
    long total = 0, wrong = 0;
    for (ssize_t length; (length = read(connection, bytes, sizeof bytes)) > 0;)
        for (ssize_t index = 0; index < length; index++) wrong += bytes[index] != total++ % 251;
    say("%ld bytes, %ld wrong\n", total, wrong);
}

static void bulk_sender(void) {
    struct sockaddr_in peer = address("10.0.0.1");
    static unsigned char bytes[BULK_BYTES];
    for (long index = 0; index < BULK_BYTES; index++) bytes[index] = index % 251;
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    usleep(100000), connect(connection, (void *)&peer, sizeof peer);
    ssize_t written = write(connection, bytes, BULK_BYTES);
    say("%zd bytes, waited %d\n", written, tenths() >= 20);
}

static void udp_receiver(void) {
    struct sockaddr_in own = address("0.0.0.0"), from;
    int receiver = socket(AF_INET, SOCK_DGRAM, 0);
    bind(receiver, (void *)&own, sizeof own);
    for (char byte; recvfrom(receiver, &byte, 1, 0, (void *)&from, &(socklen_t){sizeof from}) == 1;)
        say("%c from %s\n", byte, inet_ntoa(from.sin_addr));
}

static void udp_sender(void) {
    struct sockaddr_in peer = address("10.0.0.1");
    int sender = socket(AF_INET, SOCK_DGRAM, 0);
    for (char byte = 'a'; byte <= 'c'; byte++) sleep(1), sendto(sender, &byte, 1, 0, (void *)&peer, sizeof peer);
}

static void connections(void) {
    const char *ips[] = {"10.0.0.2", "127.0.0.1", "192.0.2.1"};
    for (int index = 0; index < 3; index++) {
        struct sockaddr_in peer = address(ips[index]);
        say("%s\n", connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&peer, sizeof peer) ? strerror(errno) : "connected");
    }
}

static void clocks(void) {
    for (long day = milliseconds(CLOCK_REALTIME), monotonic = milliseconds(CLOCK_MONOTONIC);; usleep(1000000))
        say("%ld %ld\n", (milliseconds(CLOCK_MONOTONIC) - monotonic) / 1000, (milliseconds(CLOCK_REALTIME) - day) / 1000);
}

static void files(void) {
    chdir("data");
    int file = creat("synced", 0644);
    write(file, "kept", 4), fsync(file), write(file, " lost", 5);
    file = open("dsync", O_WRONLY | O_CREAT | O_DSYNC, 0644);
    write(file, "kept", 4);
    file = open("mapped", O_RDWR | O_CREAT, 0644);
    ftruncate(file, 4);
    char *bytes = mmap(NULL, 4, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    memcpy(bytes, "kept", 4), msync(bytes, 4, MS_SYNC), memcpy(bytes, "lost", 4);
    write(creat("new.tmp", 0644), "lost", 4), rename("new.tmp", "renamed"), fsync(open(".", O_RDONLY));
    write(creat("unsynced", 0644), "lost", 4), unlink("synced");
    pause();
}

static void failing_disk(void) {
    for (int file = creat("data/log", 0644);; sleep(1))
        say("%s\n", write(file, "x", 1) == 1 && fsync(file) == 0 ? "ok" : strerror(errno));
}

/* The disk is full from 0.5 s to 1.5 s. */
static void full_disk(void) {
    static char page[4096];
    int file = creat("data/log", 0644);
    write(file, page, 4000), sleep(1);
    say("overwrite %zd\n", pwrite(file, page, 100, 0));
    say("short %zd\n", write(file, page, sizeof page));
    say("%s\n", write(file, page, 1) == 1 ? "ok" : strerror(errno));
    sleep(1);
    say("later %zd\n", write(file, page, sizeof page));
}

static void range_syncs(void) {
    int file = open("data/db", O_RDWR | O_CREAT, 0644);
    ftruncate(file, 3 * 4096), fsync(file);
    char *bytes = mmap(NULL, 3 * 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    pwrite(file, "lost", 4, 2 * 4096);
    pwrite(open("data/db", O_WRONLY | O_DSYNC), "kept", 4, 0);
    memcpy(bytes + 4096, "kept", 4), msync(bytes + 4096, 4096, MS_SYNC);
    sleep(1), fsync(file);
}

/* The window of this race has no system call. */
static volatile long counter;

static void *increment(void *unused) {
    for (int round = 0; round < 600; round++) {
        fcntl(0, F_GETLK, &(struct flock){0});
        long value = counter;
        for (volatile int work = 0; work < 20; work++) {}
        counter = value + 1;
    }
    return unused;
}

static void race(void) {
    pthread_t other;
    pthread_create(&other, NULL, increment, NULL);
    increment(NULL), pthread_join(other, NULL);
    say("%s\n", counter == 1200 ? "complete" : "lost update");
}

static void spin(void) {
    for (write(1, "spinning\n", 9);;) counter++;
}

static volatile int flag;

static void *raise_flag(void *unused) {
    usleep(5000), flag = 1;
    return unused;
}

static void spin_on_flag(void) {
    pthread_t other;
    pthread_create(&other, NULL, raise_flag, NULL);
    while (!flag) {}
    say("raised\n");
}

static void spin_and_count(void) {
    pthread_t other;
    pthread_create(&other, NULL, raise_flag, NULL);
    while (!flag) counter++;
    say("raised\n");
}

static int create_durably(const char *path) {
    int file = open(path, O_CREAT | O_RDWR, 0644);
    fsync(open("data", O_RDONLY));
    return file;
}

static void *sync_file(void *file) {
    fsync((long)file);
    return NULL;
}

/* From 0.5 s on, the test makes an fsync take one second. */
static void write_during_sync(void) {
    pthread_t syncer;
    long file = create_durably("data/log");
    sleep(1);
    write(file, "early", 5);
    pthread_create(&syncer, NULL, sync_file, (void *)file);
    usleep(100000);
    write(file, " late", 5), pwrite(file, "E", 1, 0);
    pthread_join(syncer, NULL);
}

static void unusual_syncs(void) {
    char path[32];
    int nameless = open("data", O_TMPFILE | O_RDWR, 0644);
    write(nameless, "kept", 4), fsync(nameless);
    sprintf(path, "/proc/self/fd/%d", nameless);
    linkat(AT_FDCWD, path, AT_FDCWD, "data/linked", AT_SYMLINK_FOLLOW);

    int renamed = create_durably("data/first");
    write(renamed, "kept and cut", 12), fsync(renamed);
    link("data/first", "data/second"), unlink("data/first");
    ftruncate(renamed, 4), fsync(renamed);

    int mapped = create_durably("data/protected");
    write(mapped, "lost", 4), fsync(mapped);
    char *bytes = mmap(NULL, 4, PROT_READ, MAP_SHARED, mapped, 0);
    mprotect(bytes, 4, PROT_READ | PROT_WRITE);
    memcpy(bytes, "kept", 4), msync(bytes, 4, MS_SYNC);
}

static void protected_store(void) {
    int file = create_durably("data/protected");
    write(file, "lost", 4);
    char *bytes = mmap(NULL, 4, PROT_READ, MAP_SHARED, file, 0);
    mprotect(bytes, 4, PROT_READ | PROT_WRITE);
    memcpy(bytes, "kept", 4), fsync(file);
}

/* Each run prints what it finds of the file. */
static void metadata(void) {
    struct stat status;
    char value[8] = "";
    if (access("data/object", F_OK)) {
        int file = create_durably("data/object");
        fsetxattr(file, "user.version", "7", 1, 0), fsync(file);
        fsetxattr(file, "user.lost", "8", 1, 0), sleep(1);
    }
    stat("data/object", &status), getxattr("data/object", "user.version", value, sizeof value);
    DIR *directory = opendir("data");
    for (struct dirent *entry; (entry = readdir(directory));)
        if (!strcmp(entry->d_name, "object")) say("listed as %lu, ", entry->d_ino);
    say("inode %lu at %ld.%09ld, version %s\n", status.st_ino, status.st_mtim.tv_sec, status.st_mtim.tv_nsec, value);
}

static void silent_server(void) {
    struct sockaddr_in own = address("0.0.0.0");
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, (void *)&own, sizeof own), listen(listener, 10);
    for (;;) accept(listener, NULL, NULL), say("accepted\n");
}

static int connect_with(int level, int option, int value) {
    struct sockaddr_in peer = address("10.0.0.1");
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(connection, level, option, &value, sizeof value);
    for (int name = TCP_KEEPIDLE; name <= TCP_KEEPCNT; name++) setsockopt(connection, IPPROTO_TCP, name, &(int){2}, sizeof(int));
    usleep(100000), connect(connection, (void *)&peer, sizeof peer);
    return connection;
}

static void report_end(int connection) {
    char byte;
    read(connection, &byte, 1), say("%ld s: %s\n", tenths() / 10, strerror(errno));
}

static void keep_alive(void) { report_end(connect_with(SOL_SOCKET, SO_KEEPALIVE, 1)); }

static void user_timeout(void) {
    int connection = connect_with(IPPROTO_TCP, TCP_USER_TIMEOUT, 3000);
    sleep(5), write(connection, "x", 1), report_end(connection);
}

static void impatient_client(void) {
    struct sockaddr_in peer = address("10.0.0.1");
    int connection = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    sleep(2), connect(connection, (void *)&peer, sizeof peer), sleep(1), close(connection);
}

/* The path is in the file `path`. */
static void unix_client(void) {
    struct sockaddr_un peer = {AF_UNIX};
    read(open("path", O_RDONLY), peer.sun_path, sizeof peer.sun_path - 1);
    symlink(peer.sun_path, "link");
    say("%s\n", connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&peer, sizeof peer) ? strerror(errno) : "connected");
    strcpy(peer.sun_path, "link");
    say("%s\n", connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&peer, sizeof peer) ? strerror(errno) : "connected");
}

static void *compile(void *unused) {
    pthread_setname_np(pthread_self(), "C2 CompilerThre");
    while (syscall(SYS_futex, &flag, 128, 0, NULL), !flag) {}
    counter = 1, pause();
    return NULL;
}

/* Like a JVM, it wakes its compiler and computes on. */
static void interpreter(void) {
    pthread_t compiler;
    pthread_create(&compiler, NULL, compile, NULL), usleep(100000);
    flag = 1, syscall(SYS_futex, &flag, 129, 1);
    say("compiled %ld\n", counter);
}

static void many_reads(void) {
    char byte;
    for (int zeros = open("/dev/zero", O_RDONLY), count = 0; count < 3200; count++) read(zeros, &byte, 1);
}

static void stray_write(void) { memset((char *)getauxval(AT_SYSINFO_EHDR) + 4096, 0x55, 4096), close(9); }

static void unsupported(void) { syscall(SYS_msgget, 0, 0); }

static void full_counter(void) {
    int counter = eventfd(0, 0);
    eventfd_write(counter, -2), eventfd_write(counter, 1);
}

/* Behaves like the monitor of Go's runtime, and says for how many milliseconds its last sleep has lasted. */
static void *watch(void *unused) {
    int word = 0;
    for (int round = 1; round <= 18; round++) {
        syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, &(struct timespec){0, 1000});
        long begin = milliseconds(CLOCK_MONOTONIC);
        usleep(20);
        if (round == 18) say("slept %ld\n", (milliseconds(CLOCK_MONOTONIC) - begin) / 10 * 10);
    }
    return NULL;
}

/* The other thread waits for work; is blocked from the start; and blocks during the monitor's last sleep. */
static void monitor(void) {
    pthread_t thread;
    pthread_create(&thread, NULL, watch, NULL), pthread_join(thread, NULL);
    pthread_create(&thread, NULL, watch, NULL), poll(NULL, 0, 1000), pthread_join(thread, NULL);
    pthread_create(&thread, NULL, watch, NULL);
    epoll_pwait(epoll_create(1), &(struct epoll_event){0}, 1, 142, NULL), poll(NULL, 0, 1000), pthread_join(thread, NULL);
}

/* Says how long a wait of 5 ms lasts: after other waits, and after waits that were followed by one of 1 ms. */
static void rounded_timeouts(void) {
    int epoll = epoll_create(1);
    struct epoll_event event;
    for (int second = 2; second >= 1; second--) {
        struct timespec begin, end;
        for (int round = 0; round < 10; round++) epoll_wait(epoll, &event, 1, 5), epoll_wait(epoll, &event, 1, second);
        clock_gettime(CLOCK_MONOTONIC, &begin), epoll_wait(epoll, &event, 1, 5), clock_gettime(CLOCK_MONOTONIC, &end);
        say("%ld\n", ((end.tv_sec - begin.tv_sec) * 1000000000 + end.tv_nsec - begin.tv_nsec) / 1000000);
    }
}

int main(int count, char **arguments) {
#define PROBE(name) if (count > 1 && !strcmp(arguments[1], #name)) return name(), 0;
    PROBE(random_sources) PROBE(machine) PROBE(timers) PROBE(signals) PROBE(locks) PROBE(bulk_receiver) PROBE(bulk_sender)
    PROBE(udp_receiver) PROBE(udp_sender) PROBE(connections) PROBE(clocks) PROBE(files) PROBE(failing_disk) PROBE(race)
    PROBE(spin) PROBE(spin_and_count) PROBE(spin_on_flag) PROBE(full_disk) PROBE(range_syncs) PROBE(unsupported) PROBE(full_counter)
    PROBE(write_during_sync) PROBE(unusual_syncs) PROBE(protected_store) PROBE(metadata) PROBE(silent_server)
    PROBE(keep_alive) PROBE(user_timeout) PROBE(impatient_client) PROBE(unix_client) PROBE(interpreter) PROBE(many_reads) PROBE(stray_write)
    PROBE(monitor) PROBE(rounded_timeouts) PROBE(cpu)
    return 2;
}
