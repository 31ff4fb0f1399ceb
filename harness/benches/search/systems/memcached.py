"""`client` is a client for counters. `deletes` fails if a counter outlives its deletion while another process increments it."""

import json
import os
import signal
import socket
import sys
import time

DELETIONS = 100
PAUSE_S = 0.01


class Connection:
    def __init__(self, address: str) -> None:
        self.stream = socket.create_connection((address, 11211)).makefile("rwb")

    def call(self, request: str) -> str:
        """Returns the first line of the response."""
        self.stream.write(request.encode() + b"\r\n")
        self.stream.flush()
        return self.line()

    def line(self) -> str:
        return self.stream.readline().decode().strip()

    def create(self, key: str) -> None:
        self.call(f"add {key} 0 0 1\r\n0")

    def get(self, key: str) -> int | None:
        if self.call(f"get {key}") == "END":
            return None
        value = int(self.line())
        self.line()
        return value


def client() -> None:
    connections: dict[str, Connection] = {}
    for line in sys.stdin:
        request = json.loads(line)
        if request["ip"] not in connections:
            connections[request["ip"]] = Connection(request["ip"])
        server = connections[request["ip"]]
        key = request["key"]
        if request["f"] == "inc":
            server.create(key)
            result = int(server.call(f"incr {key} {request['value']}"))
        else:
            result = server.get(key) or 0
        print(json.dumps({"ok": result}), flush=True)


def deletes() -> None:
    incrementer = os.fork()
    server = Connection("127.0.0.1")
    while incrementer == 0:
        server.call("incr counter 1")
        time.sleep(PAUSE_S)
    try:
        for _ in range(DELETIONS):
            server.create("counter")
            time.sleep(PAUSE_S)
            if server.call("delete counter") == "DELETED" and (value := server.get("counter")) is not None:
                raise SystemExit(f"the counter was deleted, and still has the value {value}")
    finally:
        os.kill(incrementer, signal.SIGKILL)
        os.wait()


{"client": client, "deletes": deletes}[sys.argv[1]]()
