/* `sockets NAME` prints what it sees of a less common use of sockets. */
#include "common.h"

#include <netinet/tcp.h>

static struct sockaddr_in address;

static int connect_client(void) { return connect(client, (void *)&address, sizeof address); }

static int set(int socket, int level, int name, int value) { return setsockopt(socket, level, name, &value, sizeof value); }

static int get(int socket, int level, int name) {
    int value = 0;
    return getsockopt(socket, level, name, &value, &(socklen_t){sizeof value}) ?: value;
}

static void blocking_retry(void) {
    int listener = bound(SOCK_STREAM, &address);
    client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    set(client, IPPROTO_TCP, TCP_NODELAY, 1);
    setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 20000}, sizeof(struct timeval));
    for (int count = 0; count < 3; count++) report("connect", connect_client());
    listen(listener, 1);
    for (int count = 0; count < 2; count++) report("connect", connect_client());
    report("nodelay", get(client, IPPROTO_TCP, TCP_NODELAY));
    report("cloexec", fcntl(client, F_GETFD));
    report("read", read(client, buffer, 1));
    write(client, "hello", 5);
    report("read", read(accept(listener, NULL, NULL), buffer, 100));
}

static void nonblocking_retry(void) {
    int listener = bound(SOCK_STREAM, &address);
    client = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    report("connect", connect_client());
    await(client, POLLOUT);
    report("error", get(client, SOL_SOCKET, SO_ERROR));
    listen(listener, 1);
    for (int count = 0; count < 4; count++) {
        report("connect", connect_client());
        await(client, POLLOUT);
    }
}

static void full_queue(void) {
    int listener = bound(SOCK_STREAM, &address);
    listen(listener, 0);
    client = socket(AF_INET, SOCK_STREAM, 0);
    connect_client();
    await(listener, POLLIN);
    client = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    connect_client();
    report("connected", poll(&(struct pollfd){client, POLLOUT}, 1, 50));
    accept(listener, NULL, NULL);
    await(client, POLLOUT);
    report("connect", connect_client());
}

static void options(void) {
    connect_pair();
    report("set", set(client, IPPROTO_TCP, TCP_SYNCNT, 0));
    report("set", set(client, IPPROTO_TCP, 9999, 1));
    report("get", get(client, IPPROTO_TCP, 9999));
    report("set", set(client, IPPROTO_IPV6, IPV6_V6ONLY, 1));
    report("set", set(client, IPPROTO_TCP, TCP_DEFER_ACCEPT, 2));
    report("rounded", get(client, IPPROTO_TCP, TCP_DEFER_ACCEPT));
    report("default", get(client, IPPROTO_IP, IP_MULTICAST_TTL));
}

static void states(void) {
    connect_pair();
    report("state", get(client, IPPROTO_TCP, TCP_INFO) & 0xff);
    close(server);
    await(client, POLLRDHUP);
    report("state", get(client, IPPROTO_TCP, TCP_INFO) & 0xff);
}

static void discarded_input(void) {
    connect_pair();
    write(server, "headbody", 8);
    report("discard", recv(client, NULL, 4, MSG_TRUNC));
    read(client, buffer, 100);
    say("%s\n", buffer);
}

static void needless_address(void) {
    connect_pair();
    struct sockaddr_in other = {AF_INET, htons(1)};
    report("sendto", sendto(client, "x", 1, 0, (void *)&other, sizeof other));
    report("sendmsg", sendmsg(client, &(struct msghdr){&other, sizeof other, &(struct iovec){"y", 1}, 1}, 0));
    report("read", recv(server, buffer, 2, MSG_WAITALL));
}

static void shared_port(void) {
    struct pollfd listeners[2];
    address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    for (int index = 0; index < 2; index++) {
        int listener = socket(AF_INET, SOCK_STREAM, 0);
        set(listener, SOL_SOCKET, SO_REUSEPORT, 1);
        bind(listener, (void *)&address, sizeof address);
        getsockname(listener, (void *)&address, &(socklen_t){sizeof address});
        listen(listener, 100);
        listeners[index] = (struct pollfd){listener, POLLIN};
    }
    for (int count = 0; count < 60; count++) {
        client = socket(AF_INET, SOCK_STREAM, 0);
        connect_client();
    }
    report("listeners with connections", poll(listeners, 2, -1));
}

static void *read_once(void *unused) { return (void *)read(client, buffer, 100); }

/* The read has begun once it has taken the first byte. */
static void *read_two_bytes(void *unused) { return (void *)recv(client, buffer, 2, MSG_WAITALL); }

static void close_during_read(void) {
    pthread_t reader;
    connect_pair();
    int peer = server;
    write(peer, "a", 1);
    pthread_create(&reader, NULL, read_two_bytes, NULL);
    while (!*(volatile char *)buffer) usleep(1000);
    int number = client;
    connect_pair();
    dup2(client, number);
    write(server, "x", 1);
    write(peer, "b", 1);
    pthread_join(reader, NULL);
    say("%s\n", buffer);
    report("end of the first connection", read(peer, buffer, 1));
}

static void datagram_batches(void) {
    struct iovec parts[4];
    struct mmsghdr messages[4];
    for (int index = 0; index < 4; index++) {
        parts[index] = (struct iovec){buffer, index + 1};
        messages[index] = (struct mmsghdr){{.msg_iov = &parts[index], .msg_iovlen = 1}};
    }
    server = bound(SOCK_DGRAM, &address);
    client = socket(AF_INET, SOCK_DGRAM, 0);
    connect_client();
    report("sent", sendmmsg(client, messages, 4, 0));
    report("received", recvmmsg(server, messages + 1, 3, 0, NULL));
    report("length", messages[3].msg_len);
    report("received", recvmmsg(server, messages, 4, MSG_WAITFORONE, NULL));
}

static void datagram_shutdown(void) {
    pthread_t reader;
    void *result;
    client = bound(SOCK_DGRAM, &address);
    pthread_create(&reader, NULL, read_once, NULL);
    usleep(1000);
    report("shutdown", shutdown(client, SHUT_RD));
    pthread_join(reader, &result);
    report("read", (long)result);
    report("disconnect", connect(client, &(struct sockaddr){AF_UNSPEC}, sizeof(sa_family_t)));
    shutdown(client, SHUT_WR);
    report("send", sendto(client, "x", 1, MSG_NOSIGNAL, (void *)&address, sizeof address));
}

static void small_writes(void) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    while (poll(&(struct pollfd){ends[0], POLLOUT}, 1, 0)) write(ends[0], "x", 1);
    report("write", write(ends[0], "x", 1));
}

static void signal_driven(void) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    fcntl(ends[0], F_SETOWN, getpid());
    fcntl(ends[0], F_SETFL, O_ASYNC);
    write(ends[0], "x", 1);
    say("no signal yet\n");
    write(ends[1], "x", 1);
}

int main(int count, char **arguments) {
    PROBE(blocking_retry) PROBE(nonblocking_retry) PROBE(options) PROBE(states) PROBE(discarded_input) PROBE(shared_port)
    PROBE(close_during_read) PROBE(datagram_batches) PROBE(datagram_shutdown) PROBE(small_writes) PROBE(signal_driven)
    PROBE(full_queue) PROBE(needless_address)
    return 2;
}
