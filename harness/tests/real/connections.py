"""Prints what two nodes see of their TCP connections during a fault: connections.py NODE SCENARIO.

n2 connects to n1 and prints `armed`, which starts the fault. It acts when n1 no longer answers its datagrams. Each
observation is a line that begins with `seen`, so no result depends on how fast the machine is.
"""

import ctypes
import errno
import os
import select
import socket
import struct
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

ECHO_PORT = 7000
WRITES = 100
node, scenario = sys.argv[1:]


def report(name, observation):
    sys.stdout.write(f"seen {name}: {observation}\n")
    sys.stdout.flush()


def outcome(call, *arguments):
    try:
        return repr(call(*arguments))
    except OSError as error:
        return errno.errorcode[error.errno]


def in_thread(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def echo():
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("", ECHO_PORT))
    while True:
        server.sendto(*server.recvfrom(16))


def is_reachable(peer):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.sendto(b"?", (peer, ECHO_PORT))
        return bool(select.select([probe], [], [], 1)[0])


def await_fault(peer):
    while is_reachable(peer):
        time.sleep(0.05)


def await_end_of_fault(peer):
    while not is_reachable(peer):
        pass
    time.sleep(1)


def give_up_after_a_second(connection):
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 1000)


def abort(connection):
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


def sender_in_partition(sent, reset, abandoned, aborted):
    sent.send(b"x")
    abort(reset)
    aborted.send(b"x")
    aborted.shutdown(socket.SHUT_WR)
    abort(aborted)
    give_up_after_a_second(abandoned)
    abandoned.send(b"x")
    report("sender with a timeout", outcome(abandoned.recv, 1))


def receiver_in_partition(sent, reset, abandoned, aborted):
    report("data", outcome(sent.recv, 1))
    await_end_of_fault("n2")
    report("reset", outcome(reset.recv, 1, socket.MSG_DONTWAIT))
    report("data after its timeout", outcome(abandoned.recv, 1, socket.MSG_DONTWAIT))
    report("aborted data", outcome(aborted.recv, 1, socket.MSG_DONTWAIT))
    reset.send(b"x")
    report("half-open connection", outcome(reset.recv, 1))


def sender_in_long_partition(closed):
    closed.close()


def receiver_in_long_partition(closed):
    await_fault("n2")
    await_end_of_fault("n2")
    time.sleep(130)
    report("close", outcome(closed.recv, 1, socket.MSG_DONTWAIT))


def sender_in_one_way_cut(stream):
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for _ in range(WRITES):
        stream.send(b"x")
        time.sleep(0.005)


def receiver_in_one_way_cut(stream):
    stream.recv(1, socket.MSG_PEEK)
    time.sleep(2)
    report("window", "full" if len(stream.recv(WRITES)) < WRITES // 2 else "open")


def sender_in_pause(stream):
    give_up_after_a_second(stream)
    report("closed window", outcome(lambda: stream.sendall(bytes(1 << 20)) or stream.recv(1)))


def write_to_full_pipe():
    _, pipe = os.pipe()
    return "short" if os.write(pipe, bytes(1 << 20)) < 1 << 20 else "whole"


def receiver_in_pause(_stream):
    """Python's own epoll repeats an interrupted call."""
    libc = ctypes.CDLL(None, use_errno=True)
    write = ThreadPoolExecutor().submit(write_to_full_pipe)
    libc.epoll_wait(libc.epoll_create1(0), ctypes.create_string_buffer(16), 1, -1)
    report("epoll_wait", errno.errorcode[ctypes.get_errno()])
    report("blocked write", write.result())


SCENARIOS = {
    "partition": (sender_in_partition, receiver_in_partition),
    "long-partition": (sender_in_long_partition, receiver_in_long_partition),
    "one-way": (sender_in_one_way_cut, receiver_in_one_way_cut),
    "pause": (sender_in_pause, receiver_in_pause),
}
send, receive = SCENARIOS[scenario]
ports = range(ECHO_PORT + 1, ECHO_PORT + 1 + send.__code__.co_argcount)
connections = []


def run_receiver(listeners):
    connections.extend(listener.accept()[0] for listener in listeners)
    connections[0].send(b"!")
    receive(*connections)


def run_sender():
    time.sleep(2)
    connections.extend(socket.create_connection(("n1", port)) for port in ports)
    connections[0].recv(1)
    time.sleep(0.5)
    print("armed", flush=True)
    await_fault("n1")
    send(*connections)


in_thread(echo)
if node == "n1":
    in_thread(run_receiver, [socket.create_server(("", port)) for port in ports])
web = socket.create_server(("", 8000))
has_begun = node == "n1"
while True:
    with web.accept()[0] as client:
        if outcome(client.recv, 4096).startswith("b'GET"):
            if not has_begun:
                in_thread(run_sender)
            has_begun = True
        outcome(client.send, b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
