/* `inherited NAME` gives the kernel some state, sleeps while the simulation is forked, and prints what that state then does. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fenv.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sem.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <xmmintrin.h>

#define SHOW(value) printf("%s: %ld\n", #value, (long)(value))

enum { PAGE = 4096 };

static char bytes[1 << 20];

static void wait_for_forks(void) { sleep(1); }

static void show_file(const char *path) {
    int file = open(path, O_RDONLY);
    for (long length; (length = read(file, bytes, sizeof bytes)) > 0;) fwrite(bytes, 1, length, stdout);
    close(file);
}

static void show_link(const char *format, int number) {
    char path[64], target[256] = "";
    sprintf(path, format, number), readlink(path, target, sizeof target - 1), puts(target);
}

static char *map(int flags, int file) { return mmap(NULL, 4 * PAGE, PROT_READ | PROT_WRITE, flags, file, 0); }

static int recurse(int depth) {
    volatile char frame[PAGE] = {1};
    return depth ? recurse(depth - 1) + frame[0] : 0;
}

static void memory(void) {
    int file = open("mapped", O_RDWR | O_CREAT, 0600), gone = open("gone", O_RDWR | O_CREAT, 0600);
    ftruncate(file, 4 * PAGE), ftruncate(gone, 4 * PAGE), write(file, "file", 4), write(gone, "gone", 4);
    char *hidden = map(MAP_PRIVATE | MAP_ANONYMOUS, -1), *wiped = map(MAP_PRIVATE | MAP_ANONYMOUS, -1);
    char *shared = map(MAP_SHARED | MAP_ANONYMOUS, -1), *of_file = map(MAP_SHARED, file), *private = map(MAP_PRIVATE, file);
    char *of_gone = map(MAP_PRIVATE, gone), *heap = sbrk(PAGE);
    close(gone), unlink("gone");
    hidden[PAGE] = wiped[0] = shared[0] = private[0] = heap[0] = 7;
    mprotect(hidden, 4 * PAGE, PROT_NONE), madvise(wiped, 4 * PAGE, MADV_WIPEONFORK);
    _MM_SET_ROUNDING_MODE(_MM_ROUND_UP);
    if (!fork()) wait_for_forks(), shared[0]++, _exit(0);
    wait_for_forks(), wait(NULL);
    if (!fork()) _exit(wiped[0]);
    int status;
    wait(&status), mprotect(hidden, 4 * PAGE, PROT_READ), of_file[PAGE]++, pread(file, bytes, 1, PAGE);
    SHOW(status), SHOW(hidden[PAGE]), SHOW(shared[0]), SHOW(bytes[0]), SHOW(private[0]), SHOW(of_gone[0]), SHOW(heap[0]);
    madvise(private, PAGE, MADV_DONTNEED), SHOW(private[0]);
    SHOW(sbrk(PAGE)), SHOW(map(MAP_PRIVATE | MAP_ANONYMOUS, -1)), SHOW(recurse(500)), SHOW(_mm_getcsr());
    show_file("/proc/self/maps"), show_file("/proc/self/cmdline"), show_link("/proc/self/exe", 0);
}

static void note(int signal, siginfo_t *info, void *context) {
    printf("signal %d, code %d, from %d, value %d, at %p\n", signal, info->si_code, info->si_pid, info->si_value.sival_int, &signal);
}

static void signals(void) {
    sigset_t all;
    struct rlimit limit = {100, 200};
    int death_signal;
    sigaltstack(&(stack_t){bytes, 0, sizeof bytes}, NULL);
    struct sigaction action = {.sa_sigaction = note, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigaction(SIGUSR1, &action, NULL), sigaction(SIGRTMIN, &action, NULL), sigaction(SIGCHLD, &action, NULL), signal(SIGHUP, SIG_IGN);
    sigfillset(&all), sigprocmask(SIG_SETMASK, &all, NULL), raise(SIGUSR1);
    for (int value = 0; value < 20; value++) sigqueue(getpid(), SIGRTMIN, (union sigval){value});
    if (!fork()) _exit(3);
    setrlimit(RLIMIT_NOFILE, &limit), umask(027), prctl(PR_SET_NAME, "renamed"), prctl(PR_SET_PDEATHSIG, SIGHUP), prctl(PR_SET_DUMPABLE, 0);
    wait_for_forks();
    sigprocmask(SIG_UNBLOCK, &all, NULL), raise(SIGHUP), prctl(PR_GET_PDEATHSIG, &death_signal);
    SHOW(umask(0)), SHOW(death_signal), SHOW(prctl(PR_GET_DUMPABLE)), show_file("/proc/self/comm"), show_file("/proc/self/limits");
    SHOW(chown(".", 1, 1)), SHOW(prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET, 40, 0, 0)), SHOW(__builtin_ia32_rdtsc());
}

static void describe_self(void) {
    wait_for_forks(), usleep(1000 * getpid());
    printf("process %d, parent %d, group %d, session %d\n", getpid(), getppid(), getpgrp(), getsid(0)), exit(0);
}

static void *fork_in_thread(void *mutex) {
    pthread_mutex_lock(mutex);
    if (!fork()) _exit(1);
    wait_for_forks(), SHOW(gettid());
    return NULL;
}

static void family(void) {
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_mutexattr_t robust = {0};
    pthread_mutexattr_setrobust(&robust, PTHREAD_MUTEX_ROBUST), pthread_mutex_init(&mutex, &robust);
    pthread_create(&thread, NULL, fork_in_thread, &mutex), usleep(10000);
    int zombie = fork();
    if (!zombie) _exit(2);
    struct pollfd processes[] = {{syscall(SYS_pidfd_open, zombie, 0), POLLIN}, {syscall(SYS_pidfd_open, getpid(), 0), POLLIN}};
    if (!fork()) raise(SIGTERM);
    if (!fork()) setsid(), fork(), describe_self();
    /* Two orphans, whose session and group have lost their leaders. */
    for (int round = 0; round < 2; round++) {
        int leader = fork();
        if (!leader && (round ? setsid() : setpgid(0, 0), !fork())) describe_self();
        if (!leader) _exit(0);
        waitpid(leader, NULL, 0);
    }
    wait_for_forks(), usleep(100000), pthread_join(thread, NULL), SHOW(pthread_mutex_lock(&mutex));
    SHOW(poll(processes, 2, 0)), SHOW(waitid(P_PIDFD, processes[0].fd, &(siginfo_t){0}, WEXITED | WNOWAIT));
    if (!fork()) _exit(4);
    for (int child, status; (child = wait(&status)) > 0;) printf("child %d: %d\n", child, status);
}

static void files(void) {
    mkdir("d", 0750), mkdir("d/e", 0700), chdir("d");
    int sparse = open("sparse", O_RDWR | O_CREAT, 0640), shares_offset = dup(sparse), replaced = creat("name", 0600);
    pwrite(sparse, "end", 3, 1 << 30), write(sparse, "abc", 3), write(replaced, "old", 3), fsetxattr(sparse, "user.a", "b", 1, 0);
    close(creat("new", 0400)), rename("new", "name"), link("sparse", "e/link"), symlink("nowhere", "symlink"), mkfifo("fifo", 0600);
    int fifo = open("fifo", O_RDWR), memory = memfd_create("memory", 0), directory = open(".", O_RDONLY | O_CLOEXEC);
    write(fifo, "queued", 6), write(memory, "in memory", 9), close(creat("last", 0600)), unlink("last");
    getdents64(directory, bytes, 100);
    wait_for_forks();
    long length = getdents64(directory, bytes, PAGE);
    for (struct dirent64 *entry = (void *)bytes; (char *)entry < bytes + length; entry = (void *)entry + entry->d_reclen) puts(entry->d_name);
    SHOW(write(sparse, "d", 1)), SHOW(lseek(shares_offset, 0, SEEK_CUR)), SHOW(write(replaced, "er", 2)), SHOW(read(fifo, bytes, 100));
    SHOW(getxattr("e/link", "user.a", bytes, 10)), SHOW(fcntl(directory, F_GETFD)), SHOW(fcntl(replaced, F_GETFL));
    SHOW(pread(memory, bytes, 100, 0)), show_link("/proc/self/fd/%d", replaced), show_link("/proc/self/fd/%d", memory);
    close(creat("next", 0600)), system("pwd; ls -ailsRU .");
}

static void locks(void) {
    int file = open("locked", O_RDWR | O_CREAT, 0600), other = open("locked", O_RDWR);
    fcntl(file, F_SETLK, &(struct flock){F_WRLCK, SEEK_SET, 10, 5}), fcntl(file, F_OFD_SETLK, &(struct flock){F_RDLCK, SEEK_SET, 100, 0});
    flock(file, LOCK_EX);
    wait_for_forks();
    for (int start = 0; start < 100; start += 50) {
        struct flock found = {F_WRLCK, SEEK_SET, start, 60};
        fcntl(other, F_OFD_GETLK, &found), printf("%d %ld %ld %d\n", found.l_type, found.l_start, found.l_len, found.l_pid);
    }
    SHOW(flock(other, LOCK_SH | LOCK_NB));
}

/* How much fits depends on how the unread bytes were written. */
static void buffers(void) {
    int ends[3][2], reset[2], counter = eventfd(5, EFD_SEMAPHORE);
    pipe2(ends[0], O_NONBLOCK);
    for (int index = 1; index < 3; index++) socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends[index]);
    setsockopt(ends[2][1], SOL_SOCKET, SO_SNDBUF, &(int){50000}, sizeof(int));
    for (int index = 0; index < 3; index++) {
        write(ends[index][1], bytes, 20000);
        for (int length = 1; length < 3000; length += 300) memset(bytes, length, length), write(ends[index][1], bytes, length);
        read(ends[index][0], bytes, 15000);
    }
    socketpair(AF_UNIX, SOCK_STREAM, 0, reset), write(reset[0], "a", 1), write(reset[1], "bc", 2), close(reset[1]);
    wait_for_forks();
    for (int index = 0; index < 3; index++)
        for (int round = 0; round < 8; round++) {
            long written = 0, length = read(ends[index][0], bytes, 2500);
            printf("read %ld, the last %d", length, bytes[length - 1]);
            while (write(ends[index][1], bytes, 100) > 0) written++;
            printf(", wrote %ld\n", written);
        }
    SHOW(read(reset[0], bytes, 9)), SHOW(read(reset[0], bytes, 9)), SHOW(errno), SHOW(read(counter, bytes, 8)), SHOW(bytes[0]);
}

static void show_events(int epoll) {
    struct epoll_event events[16];
    for (int index = 0, count = epoll_wait(epoll, events, 16, 0); index < count; index++) printf("%d ", events[index].data.fd);
    puts("are ready");
}

static void ready_list(void) {
    enum { REPORTED_EDGE, DISABLED, STALE_PIPE, STALE_SOCKET, EDGE, LEVEL, IDLE, COUNT };
    int epoll = epoll_create1(0), ends[COUNT][2], modes[COUNT] = {EPOLLET, EPOLLONESHOT, 0, EPOLLET, EPOLLET};
    for (int index = 0; index < COUNT; index++) {
        index % 2 ? socketpair(AF_UNIX, SOCK_STREAM, 0, ends[index]) : pipe(ends[index]);
        epoll_ctl(epoll, EPOLL_CTL_ADD, ends[index][0], &(struct epoll_event){EPOLLIN | modes[index], {.fd = index}});
    }
    write(ends[REPORTED_EDGE][1], "x", 1), write(ends[DISABLED][1], "x", 1), show_events(epoll);
    for (int index = LEVEL; index >= STALE_PIPE; index--) write(ends[index][1], "x", 1);
    read(ends[STALE_PIPE][0], bytes, 1), read(ends[STALE_SOCKET][0], bytes, 1);
    wait_for_forks();
    for (int *index = (int[]){IDLE, STALE_PIPE, STALE_SOCKET, DISABLED, -1}; *index >= 0; index++) write(ends[*index][1], "x", 1);
    show_events(epoll), show_events(epoll);
    SHOW(epoll_ctl(epoll, EPOLL_CTL_MOD, ends[DISABLED][0], &(struct epoll_event){EPOLLIN, {.fd = DISABLED}})), show_events(epoll);
}

static void named_sockets(void) {
    struct sockaddr_un name = {AF_UNIX, "\0name"};
    int listener = socket(AF_UNIX, SOCK_STREAM, 0), receiver = socket(AF_UNIX, SOCK_DGRAM, 0), client = socket(AF_UNIX, SOCK_STREAM, 0);
    bind(listener, (void *)&name, sizeof name), listen(listener, 0), bind(receiver, (void *)&name, sizeof name);
    wait_for_forks();
    SHOW(connect(client, (void *)&name, sizeof name)), SHOW(connect(socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0), (void *)&name, sizeof name));
    SHOW(accept(listener, NULL, NULL)), SHOW(sendto(receiver, "ab", 2, 0, (void *)&name, sizeof name)), SHOW(read(receiver, bytes, 9));
}

static void bound_sockets(void) {
    enum { COUNT = 3 };
    struct sockaddr_un names[COUNT] = {{AF_UNIX, "plain"}, {AF_UNIX, "./a/b/relative"}, {AF_UNIX}};
    int listeners[COUNT], epoll = epoll_create1(0);
    mkdir("a", 0700), mkdir("a/b", 0700);
    strcat(getcwd(names[2].sun_path, 64), "/a/absolute");
    for (int index = 0; index < COUNT; index++) {
        listeners[index] = socket(AF_UNIX, SOCK_STREAM, 0);
        if (bind(listeners[index], (void *)&names[index], sizeof *names) || listen(listeners[index], 0)) exit(1);
        epoll_ctl(epoll, EPOLL_CTL_ADD, listeners[index], &(struct epoll_event){EPOLLIN | EPOLLET, {.fd = index}});
    }
    chmod("plain", 0600);
    wait_for_forks();
    for (int index = 0; index < COUNT; index++) {
        struct sockaddr_un peer = {0};
        int client = socket(AF_UNIX, SOCK_STREAM, 0);
        SHOW(connect(client, (void *)&names[index], sizeof *names)), show_events(epoll), SHOW(accept(listeners[index], NULL, NULL));
        getpeername(client, (void *)&peer, &(socklen_t){sizeof peer}), puts(peer.sun_path);
    }
    close(creat("next", 0600)), system("ls -ailRU .");
}

/* As in PostgreSQL: a small System V segment, and anonymous memory of which little is used. That is larger than a snapshot may be. */
static void shared_memory(void) {
    const long size = 3L << 30;
    struct shmid_ds status;
    shmctl(shmget(IPC_PRIVATE, PAGE, 0600), IPC_RMID, NULL);
    int id = shmget(42, PAGE + 56, IPC_CREAT | 0600);
    char *segment = shmat(id, NULL, 0);
    char *sparse = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (!fork()) segment[PAGE] = sparse[size - 1] = 7, _exit(0);
    wait(NULL);
    if (!fork()) wait_for_forks(), segment[PAGE]++, sparse[size - 1]++, _exit(0);
    wait(NULL), shmctl(id, IPC_STAT, &status);
    SHOW(segment[PAGE]), SHOW(sparse[size - 1]), SHOW(status.shm_nattch), SHOW(status.shm_segsz), SHOW(shmget(42, 0, 0));
    SHOW(shmget(IPC_PRIVATE, PAGE, 0600)), SHOW(shmdt(segment));
}

static void detached_segment(void) {
    int id = shmget(IPC_PRIVATE, PAGE, 0600);
    shmdt(strcpy(shmat(id, NULL, 0), "kept")), wait_for_forks(), puts(shmat(id, NULL, 0));
}

static void watches(void) {
    int inotify = inotify_init();
    mkdir("a", 0700), mkdir("b", 0700), mkdir("c", 0700);
    inotify_add_watch(inotify, "a", IN_CREATE), inotify_add_watch(inotify, "b", IN_CREATE), inotify_add_watch(inotify, "c", IN_CREATE);
    inotify_rm_watch(inotify, 1), read(inotify, bytes, PAGE);
    int file = creat("f", 0600);
    inotify_add_watch(inotify, "f", IN_MODIFY), write(file, "x", 1), inotify_rm_watch(inotify, 3);
    wait_for_forks();
    SHOW(read(inotify, bytes, PAGE)), SHOW(bytes[0]), SHOW(bytes[4]), SHOW(bytes[16]), SHOW(bytes[21]);
    mkdir("b/d", 0700), SHOW(read(inotify, bytes, PAGE)), SHOW(bytes[0]), SHOW(inotify_add_watch(inotify, "a", IN_CREATE));
}

static void temporary_file(void) {
    int file = open(".", O_TMPFILE | O_RDWR, 0640);
    struct stat status;
    write(file, "before", 6), wait_for_forks(), write(file, " and after", 10), fstat(file, &status);
    SHOW(status.st_ino), SHOW(status.st_mode), SHOW(status.st_nlink), SHOW(fcntl(file, F_GETFL)), show_link("/proc/self/fd/%d", file);
    SHOW(pread(file, bytes, PAGE, 0)), puts(bytes);
}

static void unread_event(void) {
    int inotify = inotify_init();
    inotify_add_watch(inotify, ".", IN_CREATE), mkdir("d", 0700), wait_for_forks(), SHOW(read(inotify, bytes, PAGE));
}

static void passed_descriptor(void) {
    int ends[2];
    struct { struct cmsghdr header; int descriptor; } rights = {{CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS}, 0};
    struct msghdr message = {NULL, 0, &(struct iovec){bytes, 1}, 1, &rights, sizeof rights};
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends), sendmsg(ends[0], &message, 0);
    wait_for_forks(), recvmsg(ends[1], &message, 0), SHOW(rights.descriptor);
}

#define PROBE(name) if (count > 1 && !strcmp(arguments[1], #name)) return name(), puts("done"), 0

int main(int count, char **arguments) {
    setvbuf(stdout, NULL, _IONBF, 0);
    PROBE(memory); PROBE(signals); PROBE(family); PROBE(files); PROBE(locks); PROBE(buffers); PROBE(ready_list);
    PROBE(named_sockets); PROBE(watches); PROBE(temporary_file); PROBE(unread_event); PROBE(passed_descriptor);
    PROBE(bound_sockets); PROBE(shared_memory); PROBE(detached_segment);
    return 2;
}
