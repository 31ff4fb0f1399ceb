"""Lists in a log that is compacted once, after 100 appends. The old log is removed before the new one is synced."""

import json
import os
import socket

COMPACT_AFTER = 100

name = "log.new" if os.path.exists("log.new") else "log"
log = open(name, "a+")
log.seek(0)
entries = [json.loads(line) for line in log]


def sync_directory():
    os.fsync(os.open(".", os.O_RDONLY))


def write(new):
    log.writelines(json.dumps(entry) + "\n" for entry in new)
    log.flush()
    os.fsync(log.fileno())


def append(entry):
    global log
    if len(entries) == COMPACT_AFTER and name == "log":
        log = open("log.new", "w")
        os.remove("log")
        sync_directory()
        write(entries)
    entries.append(entry)
    write([entry])


sync_directory()
listener = socket.create_server(("", 8000))
while True:
    with listener.accept()[0] as connection:
        words = connection.recv(4096).decode().split()
        if len(words) < 2:
            continue
        key, *value = words[1][1:].split("/")
        if value:
            append([key, int(value[0]) if value[0].isdigit() else value[0]])
        body = json.dumps([item for owner, item in entries if owner == key])
        head = f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n"
        connection.sendall((head + body).encode())
