"""Durable lists on one node, served over HTTP, with a flaw that no test may pass.

Usage: combinations.py FLAW, where FLAW is one of
  forgets      a restart loses all data
  never-ready  a restart never ends
  never-syncs  nothing is synced
Any other word gives a correct server.
"""

import json
import os
import socket
import sys
import time

PORT = 8000


def recover(flaw: str) -> dict[str, list[str]]:
    lists: dict[str, list[str]] = {}
    if not os.path.exists("log"):
        return lists
    if flaw == "never-ready":
        time.sleep(1e6)
    length = 0
    with open("log", "rb") as log:
        for line in log:
            if flaw == "forgets" or not line.endswith(b"\n") or b"\0" in line:
                break
            key, item = line.decode().split()
            lists.setdefault(key, []).append(item)
            length += len(line)
    os.truncate("log", length)
    return lists


def serve(flaw: str) -> None:
    lists = recover(flaw)
    log = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    os.fsync(log)
    os.fsync(os.open(".", os.O_RDONLY))
    print("slow disk", flush=True)
    listener = socket.create_server(("", PORT))
    while True:
        with listener.accept()[0] as connection:
            words = connection.recv(4096).decode().split()
            if len(words) < 2:
                continue
            key, *item = words[1].strip("/").split("/")
            if item:
                os.write(log, f"{key} {item[0]}\n".encode())
                if flaw != "never-syncs":
                    os.fsync(log)
                lists.setdefault(key, []).append(item[0])
            body = json.dumps(lists.get(key, []))
            head = f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n"
            connection.sendall((head + body).encode())


serve(sys.argv[1])
