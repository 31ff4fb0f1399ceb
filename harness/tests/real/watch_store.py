"""A store with watches, leases and a few kinds of objects, and its client. Usage: watch_store.py serve FLAW | watch_store.py client IP"""

import json
import socket
import socketserver
import sys
import threading
import time
from typing import Any

PORT = 7000
lock = threading.Lock()
changes: list[list[Any]] = []
deadlines: dict[str, float] = {}
objects: dict[str, Any] = {}


def use_object(f: str, key: str, value: Any, flaw: str) -> dict[str, Any]:
    """The reply to an operation of a built-in workload."""
    if f == "write":
        objects[key] = value
    elif f in ("append", "add"):
        objects.setdefault(key, []).append(value)
    elif f == "inc":
        objects[key] = objects.get(key, 0) + (2 * value if flaw == "counts-twice" else value)
    elif f != "read":
        return {"fail": "not-offered"}
    return {"ok": objects.get(key) if f == "read" else None}


class Session(socketserver.StreamRequestHandler):
    """The connection of a client, which has at most one watch."""

    position = 0
    polls = 0

    def handle(self) -> None:
        for line in self.rfile:
            request = json.loads(line)
            with lock:
                if request["object"] == "own":
                    reply = {"ok": self.perform(request["f"], request["value"], sys.argv[2])}
                else:
                    reply = use_object(request["f"], request["key"], request["value"], sys.argv[2])
                line = json.dumps(reply).encode()
            self.wfile.write(line + b"\n")

    def perform(self, f: str, value: Any, flaw: str) -> Any:
        if f in ("put", "delete"):
            changes.append([len(changes) + 1, value["key"], value.get("value")])
            return len(changes)
        if f == "watch":
            self.polls = 0
            is_late = flaw == "skips-first-event" and value["from"] > 1
            self.position = value["from"] if is_late else value["from"] - 1
            return None
        if f == "poll":
            self.polls += 1
            events = [] if flaw == "goes-silent" and self.polls > 10 else changes[self.position :]
            self.position += len(events)
            return {"events": events}
        now = time.monotonic()
        exists = now < deadlines.get(value["key"], 0)
        if f == "exists" and flaw == "one-never-expires" and value["key"] == "lease/2":
            return True
        if f == "exists" and flaw == "returns" and not exists and value["key"] in deadlines:
            deadlines[value["key"]] = now + 2
        if f == "grant" or (f == "renew" and exists and flaw != "forgets-renewals"):
            deadlines[value["key"]] = now + value["ttl"]
        return value["key"] if f == "grant" else exists


if sys.argv[1] == "serve":
    socketserver.ThreadingTCPServer(("", PORT), Session).serve_forever()
else:
    with socket.create_connection((sys.argv[2], PORT)) as server, server.makefile() as replies:
        for question in sys.stdin:
            server.sendall(question.encode())
            print(replies.readline(), end="", flush=True)
