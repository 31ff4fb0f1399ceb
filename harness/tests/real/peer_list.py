"""Lists in a log that is synced, which only n1 serves.

Every node also keeps a file with the peers that it cannot reach, and overwrites that in place.
"""

import json
import os
import socket
import sys
import threading
import time
from pathlib import Path

name, *nodes = sys.argv[1:]
peers, log = Path("peers"), Path("log")


def is_reachable(node):
    try:
        socket.create_connection((node, 8000), timeout=0.1).close()
    except OSError:
        return False
    return True


def watch_peers(absent):
    while True:
        time.sleep(0.2)
        now_absent = [node for node in nodes if not is_reachable(node)]
        if now_absent != absent:
            absent = now_absent
            with peers.open("r+") as file:
                json.dump(absent, file)
                file.truncate()


if not peers.exists():
    peers.write_text("[]")
threading.Thread(target=watch_peers, args=(json.loads(peers.read_text()),), daemon=True).start()

with log.open("a+", buffering=1) as output, socket.create_server(("", 8000)) as listener:
    lines = [line for line in log.read_text().splitlines(keepends=True) if line.endswith("\n")]
    while True:
        with listener.accept()[0] as connection:
            request = connection.recv(4096).decode().split()
            if not request:
                continue
            method, path = request[:2]
            if name != "n1":
                connection.sendall(b"HTTP/1.1 503 Not n1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
                continue
            if method == "POST":
                lines.append(f"{path}\n")
                output.write(lines[-1])
                os.fsync(output.fileno())
            body = json.dumps([line.strip().split("/")[2] for line in lines if line.startswith(f"{path}/")])
            head = f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(body)}"
            connection.sendall(f"{head}\r\n\r\n{body}".encode())
