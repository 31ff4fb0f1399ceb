/* Durable lists on one node, served over HTTP, with a flaw that no test may pass. Its argument is one of
 *   forgets      a restart loses all data
 *   never-ready  a restart never ends
 *   never-syncs  nothing is synced
 *   late         a read shows an append only after 300 ms, which eventual consistency allows
 * Any other word gives a correct server. The macro STARTUP may have statements to begin with, and REFUSES the condition under
 * which a request gets the status 503. With ENCODED, the log has no plain text. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { PORT = 8000, ENTRIES_MAX = 100000 };

/* The log is an array of these. One whose key is empty was not written. */
static struct entry { char key[32], item[32]; } entries[ENTRIES_MAX];
static int count;
static double visible_at[ENTRIES_MAX];

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

#ifndef REFUSES
#define REFUSES 0
#endif

/* Encodes or decodes. */
static struct entry *coded(struct entry *entry) {
#ifdef ENCODED
    memfrob(entry, sizeof *entry);
#endif
    return entry;
}

static int is_node(const char *name) {
    char own[64] = "";
    gethostname(own, sizeof own - 1);
    return strcmp(own, name) == 0;
}

static int recover(const char *flaw) {
    if (access("log", F_OK) == 0 && strcmp(flaw, "never-ready") == 0) pause();
    int log = open("log", O_RDWR | O_CREAT | O_APPEND, 0644);
    if (strcmp(flaw, "forgets") != 0)
        while (read(log, &entries[count], sizeof *entries) == sizeof *entries && coded(&entries[count])->key[0]) count++;
    if (ftruncate(log, count * sizeof *entries) || fsync(log) || fsync(open(".", O_RDONLY))) _exit(1);
    return log;
}

static void answer(int connection, const char *key) {
    static char body[ENTRIES_MAX * 36];
    char *end = stpcpy(body, "[");
    for (int index = 0; index < count && (!visible_at[index] || visible_at[index] < now()); index++)
        if (strcmp(entries[index].key, key) == 0) end += sprintf(end, "%s\"%s\"", end == body + 1 ? "" : ",", entries[index].item);
    dprintf(connection, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %td\r\n\r\n%s]", end + 1 - body, body);
}

int main(int word_count, char **words) {
    if (word_count != 2) return 1;
#ifdef STARTUP
    STARTUP
#endif
    signal(SIGPIPE, SIG_IGN);
    double began = now();
    int has_restarted = access("log", F_OK) == 0;
    int log = recover(words[1]), listener = socket(AF_INET, SOCK_STREAM, 0);
    dprintf(STDOUT_FILENO, "slow disk\n");
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 64)) return 1;
    for (;;) {
        int connection = accept(listener, NULL, NULL);
        char request[4096] = "";
        struct entry entry = {"", ""};
        int parts = read(connection, request, sizeof request - 1) <= 0 ? 0 : sscanf(request, "%*s /%31[^/ ]/%31s", entry.key, entry.item);
        int is_write = parts == 2;
        if (0 < parts && (REFUSES)) {
            dprintf(connection, "HTTP/1.1 503 Unavailable\r\nConnection: close\r\nContent-Length: 14\r\n\r\nnot the leader");
            parts = 0;
        } else if (is_write) {
            struct entry stored = entry;
            if (write(log, coded(&stored), sizeof entry) != sizeof entry) return 1;
            if (strcmp(words[1], "never-syncs") != 0 && fsync(log)) return 1;
            if (strcmp(words[1], "late") == 0) visible_at[count] = now() + 0.3;
            entries[count++] = entry;
        }
        if (0 < parts) answer(connection, entry.key);
        close(connection);
    }
}
