"""Answers probes on port 7000, each reply in two parts. It keeps connections open, and refuses its first health check."""

import _thread
import socket
import sys
import time

health_checks = []


def reply(request):
    if request.startswith(b"GET /health "):
        health_checks.append(request)
        return b"HTTP/1.1 %d \r\nContent-Length: 2\r\n\r\no" % (200 if health_checks[1:] else 503), b"k"
    if request.startswith(b"POST /status ") and request.endswith(b"\r\n\r\nasked by " + sys.argv[1].encode()):
        return b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nterm 4\r\n", b"1\r\n2\r\n0\r\n\r\n"
    if request == b"role\n":
        return b"the leader is ", b"n2."
    if request == b"commit\n":
        return b"commit 1", b"7\n"
    if request.startswith(b"GET /flood "):
        return b"HTTP/1.1 200 OK\r\n\r\n", b"x" * 2_000_000
    return b"", b""


def serve(connection):
    first, second = reply(connection.recv(4096))
    try:
        connection.sendall(first)
        time.sleep(0.02)
        connection.sendall(second)
        connection.recv(1)
    except OSError:
        pass
    connection.close()


listener = socket.create_server(("", 7000))
while True:
    _thread.start_new_thread(serve, (listener.accept()[0],))
