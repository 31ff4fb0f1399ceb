"""Lists in memory, with a bug that needs concurrent requests. The argument names the bug."""

import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

APPENDS_MAX = 4

lists: dict[str, list[str]] = {}
lock = threading.Lock()
slots = threading.Semaphore(APPENDS_MAX)


def append_unless_busy(key: str, value: str) -> None:
    """Drops an append without saying so, if all slots are taken."""
    if slots.acquire(blocking=False):
        time.sleep(0.001)
        with lock:
            lists.setdefault(key, []).append(value)
        slots.release()


def append_without_lock(key: str, value: str) -> None:
    """Makes no system call between its read and its write."""
    items = lists.get(key, [])
    for _ in range(20_000):
        len(items)
    lists[key] = [*items, value]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.answer(json.dumps(lists.get(self.path[1:], [])))

    def do_POST(self) -> None:
        key, value = self.path[1:].split("/")
        append = append_unless_busy if sys.argv[1] == "slots" else append_without_lock
        append(key, value)
        self.answer("")

    def answer(self, body: str) -> None:
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


sys.setswitchinterval(0.0001)
ThreadingHTTPServer.request_queue_size = 64
ThreadingHTTPServer(("", 8000), Handler).serve_forever()
