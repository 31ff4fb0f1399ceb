/* Calls that are repeated until their sites are rewritten. Their results must stay those of Linux. */
#include "common.h"

#include <netinet/tcp.h>
#include <sys/inotify.h>
#include <sys/sysinfo.h>

#define ROUNDS 300

static void report_open(const char *what, const char *path, int flags) {
    int file = open(path, flags);
    report(what, file < 0 ? -1 : read(file, buffer, 4));
    close(file);
}

static void look_for_files(void) {
    struct stat status;
    for (int round = 0; round < ROUNDS; round++) {
        int file = open("/bin/sh", O_RDONLY);
        fstat(file, &status), read(file, buffer, 4), close(file);
        stat("/missing/module.py", &status), open("/missing/module.py", O_RDONLY);
    }
}

static void found_files(void) {
    struct stat status;
    symlink("nowhere", "dangling"), symlink("/bin/sh", "shell");
    int own = open("own", O_RDWR | O_CREAT, 0600);
    write(own, "text", 4);
    char long_path[1000];
    memset(long_path, '/', sizeof long_path), strcpy(long_path + 900, "bin/sh");
    look_for_files();
    report("missing", stat("/missing", &status));
    report("bad buffer", stat("/bin/sh", (void *)8));
    report("own size", stat("own", &status) ?: status.st_size);
    report("type", stat("/bin/sh", &status) ?: status.st_mode & S_IFMT);
    report_open("program", "/bin/sh", O_RDONLY);
    report_open("link", "shell", O_RDONLY);
    report_open("long path", long_path, O_RDONLY);
    report_open("own", "own", O_RDONLY);
    report_open("directory", "/etc", O_RDONLY);
    report_open("no directory", "/bin/sh", O_RDONLY | O_DIRECTORY);
    report_open("dangling", "dangling", O_RDONLY);
    report_open("not followed", "dangling", O_RDONLY | O_NOFOLLOW);
    report_open("bad path", (void *)8, O_RDONLY);
}

/* What only the simulation decides. */
static void simulated_files(void) {
    struct stat status;
    struct sysinfo machine;
    close(open("own", O_RDWR | O_CREAT, 0600)), symlink("/proc/meminfo", "memory");
    look_for_files();
    open("/missing/last.py", O_RDONLY);
    stat("/bin/sh", &status);
    say("same times %d\n", !memcmp(&status.st_atim, &status.st_mtim, 16) && !memcmp(&status.st_ctim, &status.st_mtim, 16));
    stat("own", &status);
    say("year %ld\n", 1970 + (status.st_mtime + 86400) / 31556952);
    read(open("memory", O_RDONLY), buffer, 20), say("%.20s\n", buffer);
    for (int round = 0; round < ROUNDS; round++) sysinfo(&machine);
    say("%lu GiB\n", machine.totalram >> 30);
}

static void *read_late(void *unused) {
    static char bytes[1 << 16];
    long total = 0, sum = 0;
    usleep(200000);
    for (long length; 0 < (length = read(server, bytes, sizeof bytes)); total += length)
        for (long index = 0; index < length; index++) sum = (sum * 31 + bytes[index]) % 1000003;
    say("%ld bytes with the sum %ld\n", total, sum);
    return unused;
}

/* More than a connection buffers, so that a short write has to wait. */
static void short_writes(void) {
    pthread_t reader;
    connect_pair();
    pthread_create(&reader, NULL, read_late, NULL);
    for (int round = 0; round < 6000; round++) {
        int length = round % 2000 == 100 ? 300000 : 1000;
        memset(buffer, round, length);
        if (write(client, buffer, length) != length) say("write %d is incomplete\n", round);
    }
    close(client), pthread_join(reader, NULL);
}

static void many_writes(void) {
    connect_pair();
    for (int round = 0; round < ROUNDS; round++) write(client, buffer, 100);
}

static int set(int level, int name, int value) { return setsockopt(client, level, name, &value, sizeof value); }

static int get(int level, int name) {
    int value = -1;
    getsockopt(client, level, name, &value, &(socklen_t){sizeof value});
    return value;
}

/* What Go does with each connection. */
static void new_connections(void) {
    int agreeing = 0;
    for (int round = 1; round <= ROUNDS; round++) {
        struct sockaddr_in names[2] = {};
        socklen_t lengths[2] = {sizeof *names, sizeof *names}, short_length = 4;
        connect_pair();
        getpeername(server, (void *)&names[0], &lengths[0]);
        get(SOL_SOCKET, SO_ERROR);
        getsockname(client, (void *)&names[1], &lengths[1]);
        agreeing += lengths[1] == sizeof *names && names[0].sin_port && !memcmp(&names[0], &names[1], sizeof *names);
        getpeername(client, (void *)&names[0], &lengths[0]);
        agreeing += names[0].sin_port != names[1].sin_port;
        set(IPPROTO_TCP, TCP_KEEPCNT, round % 100 + 1);
        if (round == ROUNDS) {
            say("%d agree, %d probes\n", agreeing, get(IPPROTO_TCP, TCP_KEEPCNT));
            report("too many probes", set(IPPROTO_TCP, TCP_KEEPCNT, 128));
            memset(names, 0, sizeof names), get(SOL_SOCKET, SO_TYPE);
            getsockname(client, (void *)names, &short_length);
            say("%d bytes, address %d\n", short_length, names[0].sin_addr.s_addr);
        }
        close(client), close(server), close(client - 1);
    }
}

static void frequent_options(void) {
    connect_pair();
    write(client, "unread", 6);
    for (int round = 1; round <= ROUNDS; round++) set(IPPROTO_TCP, TCP_KEEPIDLE, round), get(SOL_SOCKET, SO_ERROR);
    report("too long", set(IPPROTO_TCP, TCP_KEEPIDLE, 40000));
    report("zero", set(IPPROTO_TCP, TCP_KEEPINTVL, 0));
    report("bad value", setsockopt(client, IPPROTO_TCP, TCP_NODELAY, (void *)8, sizeof(int)));
    set(IPPROTO_TCP, TCP_NODELAY, 7), set(SOL_SOCKET, SO_KEEPALIVE, 1), set(SOL_SOCKET, SO_KEEPALIVE, 0);
    say("%d %d %d\n", get(IPPROTO_TCP, TCP_KEEPIDLE), get(IPPROTO_TCP, TCP_NODELAY), get(SOL_SOCKET, SO_KEEPALIVE));
    await(server, POLLIN), close(server), await(client, POLLIN);
    say("%s\n", strerror(get(SOL_SOCKET, SO_ERROR)));
}

static pthread_mutex_t may_write = PTHREAD_MUTEX_INITIALIZER;

static void *write_late(void *unused) { return pthread_mutex_lock(&may_write), usleep(50000), write(server, "late", 4), unused; }

/* No call between the last fcntl and the read may stop, or the read might stop for another reason than the new flags. */
static void blocking_again(void) {
    pthread_t writer;
    connect_pair();
    int duplicate = dup(client);
    pthread_mutex_lock(&may_write);
    pthread_create(&writer, NULL, write_late, NULL);
    fcntl(client, F_SETFL, O_NONBLOCK);
    for (int round = 0; round < ROUNDS; round++) read(client, buffer, 4);
    fcntl(duplicate, F_SETFL, 0);
    pthread_mutex_unlock(&may_write);
    report("read", read(client, buffer, 4));
}

static int synced;

static void *sync_file(void *unused) { return report("fsync", fsync(synced)), unused; }

/* In the simulation, a sync takes a millisecond. */
static void closed_during_sync(void) {
    pthread_t syncer;
    pthread_create(&syncer, NULL, sched_yield, NULL), pthread_join(syncer, NULL);
    look_for_files();
    synced = open("own", O_RDWR | O_CREAT, 0600);
    pthread_create(&syncer, NULL, sync_file, NULL);
    for (int round = 0; round < 5; round++) sched_yield();
    close(synced), pthread_join(syncer, NULL);
}

static void *unmap_late(void *mapping) { return usleep(50000), munmap(mapping, 4096), usleep(2000000), mapping; }

/* The event follows a call that the simulation never sees. */
static void closed_by_unmapping(void) {
    pthread_t thread;
    int file = open("own", O_RDWR | O_CREAT, 0600), watcher = inotify_init();
    void *mapping = mmap(NULL, 4096, PROT_READ, MAP_SHARED, file, 0);
    inotify_add_watch(watcher, "own", IN_CLOSE_WRITE), close(file);
    pthread_create(&thread, NULL, unmap_late, mapping);
    report("poll", poll(&(struct pollfd){watcher, POLLIN}, 1, 1500));
}

int main(int count, char **arguments) {
    PROBE(look_for_files) PROBE(found_files) PROBE(simulated_files) PROBE(short_writes) PROBE(frequent_options) PROBE(new_connections)
    PROBE(many_writes) PROBE(blocking_again) PROBE(closed_during_sync) PROBE(closed_by_unmapping)
    return 2;
}
