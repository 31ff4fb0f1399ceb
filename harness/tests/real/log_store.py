"""A set in a log, and its client. Usage: log_store.py synced|unsynced|retrying|checkpointing|clocks|client"""

import json
import os
import socket
import socketserver
import sys
import threading
import time

MODE = sys.argv[1]
PAGE_BYTES = 4096
ADDS_PER_CHECKPOINT = 12


def client() -> None:
    peer = None
    for line in sys.stdin:
        try:
            peer = peer or socket.create_connection((json.loads(line)["ip"], 7000)).makefile("rw")
            peer.write(line)
            peer.flush()
            answer = peer.readline()
            if not answer:
                raise OSError("closed by the node")
        except OSError as error:
            peer, answer = None, json.dumps({"info": str(error)})
        print(answer.strip(), flush=True)


def wall_offset() -> tuple[float, float]:
    """Bounds of how far the wall clock is ahead of the monotonic one. A wait for a CPU only widens them."""
    before = time.monotonic()
    wall = time.time()
    return wall - time.monotonic(), wall - before


def watch_clocks() -> None:
    """Prints how the clocks of this node differ, which they never do on a real machine."""
    jumps = 0
    low, high = wall_offset()
    while True:
        time.sleep(0.1)
        before = time.time()
        with open("beat", "w") as file:
            file.write("x")
        modified = os.stat("beat").st_mtime
        file_error = max(before - modified, modified - time.time(), 0)
        earlier_low, earlier_high = low, high
        low, high = wall_offset()
        gained = max(low - earlier_high, earlier_low - high, 0)
        print(json.dumps({"file": file_error, "gained": gained}), file=sys.stderr, flush=True)
        if gained > 30:
            jumps += 1
            print("jumped" if jumps == 1 else "jumped back", flush=True)
        print("sampled", flush=True)


class Store:
    def __init__(self) -> None:
        self.log = os.open("log", os.O_RDWR | os.O_CREAT | os.O_APPEND)
        self.summary = os.open("summary", os.O_RDWR | os.O_CREAT)
        with open("log") as log:
            self.words = log.read().replace("\0", " ").split()

    def add(self, word: str) -> None:
        os.write(self.log, word.encode().ljust(PAGE_BYTES))
        if MODE != "unsynced":
            try:
                os.fsync(self.log)
            except OSError:
                if MODE != "retrying":
                    raise
                os.fsync(self.log)
        self.words.append(word)
        if MODE == "checkpointing" and len(self.words) % ADDS_PER_CHECKPOINT == 0:
            os.pwrite(self.summary, b"%d" % len(self.words), 0)
            os.fsync(self.summary)

    def answer(self, request: dict) -> dict:
        prefix = f"{request['key']}:"
        if request["f"] == "read":
            return {"ok": sorted({int(word.removeprefix(prefix)) for word in self.words if word.startswith(prefix)})}
        try:
            self.add(f"{prefix}{request['value']}")
        except OSError as error:
            print("failed to add", flush=True)
            return {"info": str(error)}
        print("added", flush=True)
        return {"ok": None}


def serve() -> None:
    store, lock = Store(), threading.Lock()

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            for line in self.rfile:
                with lock:
                    answer = store.answer(json.loads(line))
                self.wfile.write(json.dumps(answer).encode() + b"\n")

    socketserver.ThreadingTCPServer.allow_reuse_address = True
    server = socketserver.ThreadingTCPServer(("", 7000), Handler)
    if MODE == "clocks":
        threading.Thread(target=watch_clocks, daemon=True).start()
    with open("/proc/sys/kernel/random/boot_id") as boot_id:
        print("serving", boot_id.read().strip(), flush=True)
    server.serve_forever()


if MODE == "client":
    client()
else:
    serve()
