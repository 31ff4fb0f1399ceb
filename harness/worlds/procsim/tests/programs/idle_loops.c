/* `idle_loops NAME` spends a second in a loop that makes no progress, and prints its rounds. */
#include "common.h"

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static void repeat(void (*round)(void)) {
    long rounds = 0;
    for (double end = now() + 1; now() < end; rounds++) round();
    say("%ld\n", rounds);
}

static int descriptors[2];

static void nothing(void) {}

static void read_nothing(void) { read(descriptors[0], buffer, 1); }

static void dial(void) {
    int dialler = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {AF_INET, htons(9), {inet_addr("10.0.0.2")}};
    if (connect(dialler, (void *)&address, sizeof address) == 0 || errno != ECONNREFUSED) report("connect", -1);
    close(dialler);
}

static void pass_a_byte(void) {
    usleep(1000);
    write(descriptors[1], "x", 1);
    read_nothing();
    read_nothing();
}

static void dial_and_exchange(void) {
    dial();
    write(client, "x", 1);
    read(server, buffer, 1);
}

static void dials_with_progress(void) {
    connect_pair();
    repeat(dial_and_exchange);
}

static void clock_reads(void) { repeat(nothing); }

static void empty_reads(void) { repeat(read_nothing); }

static void log_end_of_stream(void) {
    char byte;
    if (read(descriptors[0], &byte, 1) == 0) write(STDERR_FILENO, "", 0);
}

static void ends_of_stream(void) {
    close(descriptors[1]);
    repeat(log_end_of_stream);
}

static void refused_dials(void) { repeat(dial); }

static void work(void) { repeat(pass_a_byte); }

/* Prints how many milliseconds it takes to look at the clock after each of half a million steps. */
static void work_with_clock(void) {
    double began = now();
    for (int step = 0; step < 500000; step++) now();
    say("%d\n", (int)(1000 * (now() - began)));
}

static struct sockaddr_in peer;

static void return_datagram(void) {
    recvfrom(client, buffer, 1, 0, (void *)&peer, &(socklen_t){sizeof peer});
    sendto(client, "x", 1, 0, (void *)&peer, sizeof peer);
}

/* Two hosts that run this pass the same datagram back and forth. */
static void storm(void) {
    client = socket(AF_INET, SOCK_DGRAM, 0);
    peer = (struct sockaddr_in){AF_INET, htons(7)};
    bind(client, (void *)&peer, sizeof peer);
    peer.sin_addr.s_addr = inet_addr("10.0.0.1");
    usleep(2000);
    gethostname(buffer, 2);
    if (buffer[0] == 'b') sendto(client, "x", 1, 0, (void *)&peer, sizeof peer);
    repeat(return_datagram);
}

int main(int count, char **arguments) {
    pipe2(descriptors, O_NONBLOCK);
    PROBE(clock_reads) PROBE(empty_reads) PROBE(ends_of_stream) PROBE(refused_dials) PROBE(work) PROBE(dials_with_progress)
    PROBE(work_with_clock) PROBE(storm)
    return 2;
}
