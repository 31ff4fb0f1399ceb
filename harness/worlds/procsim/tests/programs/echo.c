/* `echo` serves port 7000 with a thread for each connection. `echo ADDRESS` sends random numbers there, and prints each reply with its time. */
#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/time.h>
#include <unistd.h>

static void *serve(void *argument) {
    int connection = (int)(long)argument;
    char bytes[256];
    for (ssize_t length; (length = read(connection, bytes, sizeof bytes)) > 0;)
        if (write(connection, bytes, length) != length) break;
    close(connection);
    return NULL;
}

static void *ask(void *argument) {
    for (;; usleep(100000)) {
        int connection = socket(AF_INET, SOCK_STREAM, 0);
        struct timeval timeout = {0, 300000}, now;
        setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
        setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
        unsigned sent, received;
        int is_open = connect(connection, argument, sizeof(struct sockaddr_in)) == 0;
        for (; is_open; usleep(50000)) {
            getrandom(&sent, sizeof sent, 0);
            is_open = send(connection, &sent, sizeof sent, MSG_NOSIGNAL) > 0 && read(connection, &received, sizeof received) > 0;
            gettimeofday(&now, NULL);
            if (is_open) dprintf(1, "%ld.%06ld %s %u\n", now.tv_sec % 1000, now.tv_usec, sent == received ? "ok" : "wrong", received);
        }
        close(connection);
    }
}

int main(int count, char **arguments) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    pthread_t thread;
    if (count > 1) {
        inet_pton(AF_INET, arguments[1], &address.sin_addr);
        pthread_create(&thread, NULL, ask, &address);
        ask(&address);
    }
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 8)) return 1;
    for (;;) pthread_create(&thread, NULL, serve, (void *)(long)accept(listener, NULL, NULL));
}
