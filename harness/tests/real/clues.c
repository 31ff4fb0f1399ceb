// A list server of two nodes whose bugs are known, and a client that ignores the node that it is given.
//
//     server NAME FLAW     n1 serves HTTP, logs each append, and sends it to n2 in a datagram
//     server client        always asks n1
//     server stray-client  asks a closed port from the append of t5 on
//
// After 20 requests, the flaw `truncates` empties the log in `compact_log`, `crashes` follows a null pointer in `look_up`, and
// `hangs` stops answering in `hang`.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char keys[64][64], lists[64][4096];
static int log_file;

static struct sockaddr_in address_of(const char *host) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8000)};
    if (host) memcpy(&address.sin_addr, gethostbyname(host)->h_addr, 4);
    return address;
}

static int bound(int type) {
    struct sockaddr_in any = address_of(NULL);
    int fd = socket(AF_INET, type, 0), on = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    bind(fd, (void *)&any, sizeof any);
    return fd;
}

static char *look_up(const char *key, int crashes) {
    int slot = 0;
    while (slot < 63 && *keys[slot] && strcmp(keys[slot], key)) slot++;
    strcpy(keys[slot], key);
    if (crashes) *(volatile int *)0 = 1;
    return lists[slot];
}

static void compact_log(void) {
    if (ftruncate(log_file, 0) == 0) memset(lists, 0, sizeof lists);
}

static void hang(void) {
    pause();
}

static void append_value(char *list, const char *key, const char *value) {
    struct sockaddr_in backup = address_of("n2");
    char message[256];
    int length = sprintf(message, "{\"type\":\"Replicate\",\"key\":\"%s\",\"value\":\"%s\",\"password\":\"hunter2\"}", key, value);
    dprintf(log_file, "%s %s\n", key, value);
    fsync(log_file);
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    sendto(fd, message, length, 0, (void *)&backup, sizeof backup);
    close(fd);
    sprintf(list + strlen(list), "%s\"%s\"", *list ? "," : "", value);
}

static void serve(const char *flaw) {
    int listener = bound(SOCK_STREAM);
    listen(listener, 16);
    for (int requests = 0;;) {
        char request[256] = "", key[64], value[64];
        int fd = accept(listener, NULL, NULL);
        int fields = read(fd, request, sizeof request - 1) > 0 ? sscanf(request, "%*s /%63[^/ ]/%63s", key, value) : 0;
        if (fields > 0) {
            int is_due = *key == 'k' && ++requests == 20;
            if (is_due && !strcmp(flaw, "hangs")) hang();
            if (is_due && !strcmp(flaw, "truncates")) compact_log();
            char *list = look_up(key, is_due && !strcmp(flaw, "crashes"));
            if (fields == 2) append_value(list, key, value);
            dprintf(fd, "HTTP/1.0 200 OK\r\n\r\n[%s]", fields == 2 ? "" : list);
        }
        close(fd);
    }
}

static void back_up(void) {
    int fd = bound(SOCK_DGRAM);
    listen(bound(SOCK_STREAM), 64);
    for (char message[256];;) {
        int length = read(fd, message, sizeof message);
        if (length > 0) dprintf(log_file, "%.*s\n", length, message);
    }
}

static struct sockaddr_in choose_server(int strays) {
    struct sockaddr_in server = address_of("n1");
    if (strays && access("/tmp/strayed", F_OK) == 0) server.sin_port = htons(1);
    return server;
}

static void ask_n1(int strays) {
    for (char line[512]; fgets(line, sizeof line, stdin); fflush(stdout)) {
        if (strays && strstr(line, "\"t5\"")) close(creat("/tmp/strayed", 0644));
        struct sockaddr_in primary = choose_server(strays);
        char key[64], value[64] = "", reply[8192] = "";
        sscanf(strstr(line, "\"key\""), "\"key\":\"%63[^\"]", key);
        if (strstr(line, "\"append\"")) sscanf(strstr(line, "\"value\""), "\"value\":\"%63[^\"]", value);
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        if (connect(fd, (void *)&primary, sizeof primary) == 0) {
            dprintf(fd, *value ? "POST /%s/%s HTTP/1.0\r\n\r\n" : "GET /%s HTTP/1.0\r\n\r\n", key, value);
            recv(fd, reply, sizeof reply - 1, MSG_WAITALL);
        }
        close(fd);
        char *body = strchr(reply, '[');
        if (body) printf("{\"ok\":%s}\n", *value ? "null" : body);
        else puts(strays ? "{\"fail\":\"refused\"}" : "{\"info\":\"no answer\"}");
    }
}

int main(int count, char **args) {
    if (count == 2) ask_n1(strcmp(args[1], "client"));
    if (count != 3) return 0;
    log_file = open("log", O_WRONLY | O_CREAT | O_APPEND, 0644);
    if (strcmp(args[1], "n1")) back_up();
    else serve(args[2]);
}
