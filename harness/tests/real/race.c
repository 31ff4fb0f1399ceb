/* Lists in memory, served over HTTP by a thread for each connection. An append finds its slot and fills it in two critical sections,
 * unless the argument is `fixed`. No system call is between them. */
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PORT = 8000, ENTRIES_MAX = 10000 };

static struct entry { char key[32], item[32]; } entries[ENTRIES_MAX];
static int count, is_fixed;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

__attribute__((noinline)) static void append(const struct entry *entry) {
    pthread_mutex_lock(&lock);
    int slot = count;
    if (!is_fixed) {
        pthread_mutex_unlock(&lock);
        pthread_mutex_lock(&lock); /* the window */
    }
    entries[slot] = *entry;
    count = slot + 1;
    pthread_mutex_unlock(&lock);
}

/* It is inlined into `serve`, and also has a copy that nothing calls. */
void list(const char *key, char *body) {
    char *end = stpcpy(body, "[");
    pthread_mutex_lock(&lock);
    for (int index = 0; index < count; index++)
        if (strcmp(entries[index].key, key) == 0) end += sprintf(end, "%s\"%s\"", end == body + 1 ? "" : ",", entries[index].item);
    pthread_mutex_unlock(&lock);
    strcpy(end, "]");
}

void forget_everything(void) {
    memset(entries, 0, sizeof entries);
    count = 0;
}

__attribute__((flatten)) static void *serve(void *argument) {
    int connection = (int)(long)argument;
    char request[4096], *body = malloc(ENTRIES_MAX * 36);
    for (ssize_t length; 0 < (length = read(connection, request, sizeof request - 1));) {
        request[length] = 0;
        struct entry entry = {"", ""};
        if (sscanf(request, "%*s /%31[^/ ]/%31s", entry.key, entry.item) == 2) append(&entry);
        list(entry.key, body);
        dprintf(connection, "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n%s", strlen(body), body);
    }
    free(body);
    close(connection);
    return NULL;
}

int main(int word_count, char **words) {
    is_fixed = word_count == 2 && strcmp(words[1], "fixed") == 0;
    signal(SIGPIPE, SIG_IGN);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 64)) return 1;
    for (pthread_t thread;; pthread_detach(thread))
        if (pthread_create(&thread, NULL, serve, (void *)(long)accept(listener, NULL, NULL))) return 1;
}
