/* Lists served over HTTP, with a log and checkpoints. Each macro below plants a bug that loses appends: as 2 with a wide window, and as 1
 * with a narrow one. LOGGING and INTERVAL change nothing about any bug.
 *
 *     SLOT_RACE  MOVE_RACE  CHECKPOINT_RACE  EARLY_TRUNCATION  REWRITE_IN_PLACE
 *     LATE_FSYNC  LATE_WRITE  LATE_DIRECTORY_SYNC  LOSSY_RECOVERY  LOSSY_VACUUM
 */
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifndef INTERVAL
#define INTERVAL 15
#endif

enum { PORT = 8000, ENTRIES_MAX = 20000 };

struct entry { char key[24], item[32]; unsigned number, sum; };

static struct entry tables[2][ENTRIES_MAX], *entries = tables[0];
static unsigned count, written, checkpointed;
static volatile unsigned statistics[2];
static int log_file;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void must(int has_succeeded, const char *call) {
    if (has_succeeded) return;
    perror(call);
    _exit(1);
}

static unsigned checksum(const struct entry *entry) {
    unsigned sum = 1;
    for (const char *byte = (const char *)entry; byte < (const char *)&entry->sum; byte++) sum = sum * 31 + *byte;
    return sum;
}

static void put(int file, unsigned from, unsigned until) {
    ssize_t length = (until - from) * sizeof *entries;
    must(write(file, entries + from, length) == length, "write");
}

static void sync_file(int file) { must(!fsync(file), "fsync"); }

static void sync_directory(void) {
    int directory = open(".", O_RDONLY);
    sync_file(directory);
    close(directory);
}

static void write_log(void) {
    if (written < count) put(log_file, written, count);
    written = count;
}

static void empty_log(void) {
    must(!ftruncate(log_file, 0), "ftruncate");
    sync_file(log_file);
}

static void checkpoint(void) {
#if EARLY_TRUNCATION == 2
    empty_log();
#endif
#if REWRITE_IN_PLACE
    int file = open("snapshot", O_WRONLY | O_CREAT | O_TRUNC, 0644);
#else
    int file = open("snapshot.new", O_WRONLY | O_CREAT | O_TRUNC, 0644);
#endif
#if REWRITE_IN_PLACE == 2
    usleep(20000);
#endif
    put(file, 0, count);
    sync_file(file);
    close(file);
    written = checkpointed = count;
#if EARLY_TRUNCATION == 1
    empty_log();
#endif
#if !REWRITE_IN_PLACE
    must(!rename("snapshot.new", "snapshot"), "rename");
#endif
#if !LATE_DIRECTORY_SYNC
    sync_directory();
#endif
#if CHECKPOINT_RACE
    pthread_mutex_unlock(&lock);
    usleep(CHECKPOINT_RACE == 2 ? 50000 : 5000);
    pthread_mutex_lock(&lock);
#endif
    empty_log();
#if LATE_DIRECTORY_SYNC == 1
    sync_directory();
#endif
}

static void move_table(void) {
    struct entry *other = tables[entries == tables[0]];
    unsigned copied = count;
#if MOVE_RACE == 2
    pthread_mutex_unlock(&lock);
#endif
    memcpy(other, entries, copied * sizeof *entries);
    statistics[1] += copied;
#if MOVE_RACE == 1
    pthread_mutex_unlock(&lock);
#endif
#if MOVE_RACE
    pthread_mutex_lock(&lock);
#endif
    entries = other;
    count = copied;
}

static void vacuum(void) {
#if LOSSY_VACUUM
    if (count && (LOSSY_VACUUM == 2 || count % 5 == 0)) count--;
#endif
    checkpoint();
}

static void *maintain(void *unused) {
    for (;;) {
        usleep(INTERVAL * 10000);
        pthread_mutex_lock(&lock);
        move_table();
        if (unlink("vacuum") == 0) vacuum();
        if (checkpointed + INTERVAL <= count) checkpoint();
        pthread_mutex_unlock(&lock);
    }
    return unused;
}

#if LATE_FSYNC || LATE_WRITE
static void *flush_later(void *unused) {
#if LATE_FSYNC == 2 || LATE_WRITE == 2
    usleep(300000);
#else
    usleep(10000);
#endif
    pthread_mutex_lock(&lock);
    write_log();
    sync_file(log_file);
    pthread_mutex_unlock(&lock);
    return unused;
}
#endif

static void append(struct entry *entry) {
#if LOGGING
    dprintf(1, "append to %s\n", entry->key);
#endif
    pthread_mutex_lock(&lock);
    unsigned slot = count;
#if SLOT_RACE == 2
    pthread_mutex_unlock(&lock);
#endif
    entry->number = slot;
    entry->sum = checksum(entry);
    statistics[0] += strlen(entry->item);
#if SLOT_RACE == 1
    pthread_mutex_unlock(&lock);
#endif
#if SLOT_RACE
    pthread_mutex_lock(&lock);
#endif
    entries[slot] = *entry;
    count = slot + 1;
#if !LATE_WRITE
    write_log();
#endif
#if LATE_FSYNC || LATE_WRITE
    pthread_t thread;
    must(!pthread_create(&thread, NULL, flush_later, NULL), "pthread_create");
    pthread_detach(thread);
#else
    sync_file(log_file);
#endif
    pthread_mutex_unlock(&lock);
}

static void list(const char *key, char *body) {
    char *end = stpcpy(body, "[");
    pthread_mutex_lock(&lock);
    for (unsigned index = 0; index < count; index++)
        if (strcmp(entries[index].key, key) == 0) end += sprintf(end, "%s\"%s\"", end == body + 1 ? "" : ",", entries[index].item);
    pthread_mutex_unlock(&lock);
    strcpy(end, "]");
}

/* Reads the entries of a file, and cuts off a torn end. */
static int load(const char *name) {
    int file = open(name, O_RDWR | O_CREAT | O_APPEND, 0644);
    must(0 <= file, "open");
    FILE *stream = fdopen(dup(file), "r");
    off_t length = 0;
    for (struct entry entry; fread(&entry, sizeof entry, 1, stream) && entry.sum == checksum(&entry); length += sizeof entry)
        if (entry.number == count) entries[count++] = entry;
    fclose(stream);
    must(!ftruncate(file, length), "ftruncate");
    sync_file(file);
    return file;
}

static void recover(void) {
    close(load("snapshot"));
    checkpointed = count;
    log_file = load("log");
    sync_directory();
#if LOSSY_RECOVERY
    if (count && (LOSSY_RECOVERY == 2 || count % 5 == 0)) count--;
#endif
    written = count;
}

static void *serve(void *argument) {
    int connection = (int)(long)argument;
    char request[4096], *body = malloc(ENTRIES_MAX * 36);
    for (ssize_t length; 0 < (length = read(connection, request, sizeof request - 1));) {
        request[length] = body[0] = 0;
        struct entry entry = {0};
        if (sscanf(request, "%*s /%23[^/ ]/%31s", entry.key, entry.item) == 2) append(&entry);
        else list(entry.key, body);
        dprintf(connection, "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n%s", strlen(body), body);
    }
    free(body);
    close(connection);
    return NULL;
}

int main(void) {
    signal(SIGPIPE, SIG_IGN);
    recover();
    pthread_t thread;
    must(!pthread_create(&thread, NULL, maintain, NULL), "pthread_create");
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    must(!bind(listener, (void *)&address, sizeof address) && !listen(listener, 64), "bind");
    for (;; pthread_detach(thread))
        must(!pthread_create(&thread, NULL, serve, (void *)(long)accept(listener, NULL, NULL)), "pthread_create");
}
