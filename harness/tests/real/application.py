"""A small application: a store of lists, a client program, and a worker. Further arguments switch bugs on."""

import json
import os
import socket
import socketserver
import sys
import time

role, *bugs = sys.argv[1:]
started = time.monotonic()


class Store(socketserver.StreamRequestHandler):
    """`KEY` reads a list, and `KEY VALUE` appends to it."""

    def handle(self):
        for line in self.rfile:
            if not line.endswith(b"\n"):
                return
            key, *value = line.decode().split()
            if value:
                with open("log", "ab", buffering=0) as log:
                    log.write(line)
                    os.fsync(log.fileno())
            with open("log") as log:
                values = [entry.split()[1] for entry in log if entry.split()[0] == key]
            if "late" in bugs and time.monotonic() - started < 60:
                values = []
            self.wfile.write(json.dumps(values).encode() + b"\n")


def ask(request):
    with socket.create_connection(("store", 8000), 1) as store:
        store.sendall(f"{request}\n".encode())
        return json.loads(store.makefile().readline())


def client():
    last_success = time.monotonic()
    for line in sys.stdin:
        operation = json.loads(line)
        request = f"{operation['key']} {operation['value'] or ''}"
        try:
            try:
                values = ask(request)
            except (OSError, ValueError) as error:
                print(type(error).__name__, file=sys.stderr, flush=True)
                if "retries" not in bugs:
                    raise
                values = ask(request)
            last_success = time.monotonic()
            print(json.dumps({"ok": values}), flush=True)
        except (OSError, ValueError) as error:
            if "hangs" in bugs and time.monotonic() - last_success > 30:
                time.sleep(1e6)
            if "backs-off" in bugs and time.monotonic() - last_success > 30:
                time.sleep(max(0, started + 120 - time.monotonic()))
            print(json.dumps({"info": str(error)}), flush=True)


def worker():
    """Credits one job after another, and marks each as done with a second request."""
    while True:
        job = str(len(ask("done")))
        if "credits-twice" in bugs or job not in ask("credits"):
            if ask(f"credits {job}").count(job) > 1:
                print("ALARM credited twice", flush=True)
        ask(f"done {job}")
        time.sleep(0.5)


def periodic():
    """Contacts the store every five minutes."""
    while True:
        time.sleep(300)
        ask("done")


def smoke():
    """A test that retries only once."""
    try:
        ask("done")
    except (OSError, ValueError):
        time.sleep(2)
        ask("done")


def store():
    is_locked = "stale-lock" in bugs and os.path.exists("log")
    open("log", "a").close()
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer(("", 8000), socketserver.BaseRequestHandler if is_locked else Store).serve_forever()


{"store": store, "client": client, "worker": worker, "periodic": periodic, "smoke": smoke}[role]()
