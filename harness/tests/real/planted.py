"""Durable registers on one node, with a planted bug.

Usage: planted.py BUG, or planted.py client HOST
  none     no bug
  rewrite  a restart rewrites the log in place, so a crash in the middle of that loses everything
  dormant  the same, but only if the log is older than 2 s
  rare     at its 30th request, one time in eight, it prints the time, and decides to forget everything 30 requests later
  certain  the same every time
  idle     it forgets everything after 1.5 s without a request
  hasty    it waits at most 50 ms for the thread that writes the log, and then acknowledges anyway
  lags     a read right after a write does not see it
  compacts at its 20th request it reaches an assertion, and rewrites the log in place
"""

import json
import os
import socket
import sys
import threading
import time

PORT = 8000


def print_time():
    print("doomed at", time.monotonic_ns(), flush=True)


def client(host):
    for line in sys.stdin:
        try:
            with socket.create_connection((host, PORT), timeout=1) as node:
                node.sendall(line.encode())
                answer = node.recv(4096).decode() or '{"info": "closed"}'
        except ConnectionRefusedError:
            answer = '{"fail": "refused"}'
        except OSError:
            answer = '{"info": "lost"}'
        print(answer, flush=True)


def recover(bug):
    values = {}
    if os.path.exists("log"):
        with open("log") as log:
            values.update(json.loads(line) for line in log)
        if bug == "dormant" and time.time() - os.path.getmtime("log") > 2:
            bug = "rewrite"
    name = "log" if bug == "rewrite" else "new"
    log = os.open(name, os.O_WRONLY | os.O_CREAT)
    lines = [json.dumps(entry).encode() + b"\n" for entry in values.items()]
    if bug == "rewrite" and lines:
        print_time()
    os.ftruncate(log, 0)
    os.write(log, b"".join(lines))
    if bug == "rewrite" and lines:
        print("repaired", flush=True)
    os.fsync(log)
    os.rename(name, "log")
    return values, log


def append(log, line, bug):
    if bug == "hasty":
        writer = threading.Thread(target=os.write, args=(log, line))
        writer.start()
        writer.join(0.05)
        if writer.is_alive():
            print_time()
    else:
        os.write(log, line)


def compact(log, values):
    reached = {"assert_type": "reachability", "must_hit": True, "hit": True, "condition": True, "message": "compacts"}
    with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a") as assertions:
        print(json.dumps({"antithesis_assert": reached}), file=assertions)
    os.fsync(log)
    print_time()
    os.ftruncate(log, 0)
    os.lseek(log, 0, os.SEEK_SET)
    os.write(log, b"".join(json.dumps(entry).encode() + b"\n" for entry in values.items()))
    print("repaired", flush=True)


def serve(bug):
    values, log = recover(bug)
    listener = socket.create_server(("", PORT))
    print("serving", flush=True)
    forgets_at = None
    number = 0
    last_request = None
    earlier_values = dict(values)
    while True:
        with listener.accept()[0] as connection:
            request = connection.recv(4096)
            if not request:
                continue
            question = json.loads(request)
            number += 1
            if number == 30 and (bug == "certain" or (bug == "rare" and os.urandom(1)[0] < 32)):
                print_time()
                forgets_at = number + 30
            if number == 20 and bug == "compacts":
                compact(log, values)
            was_idle = last_request is not None and time.monotonic() - last_request > 1.5
            last_request = time.monotonic()
            if number == forgets_at or (bug == "idle" and was_idle):
                values.clear()
            visible = earlier_values if bug == "lags" else values
            earlier_values = dict(values)
            if question["f"] == "write":
                values[question["key"]] = question["value"]
                append(log, json.dumps([question["key"], question["value"]]).encode() + b"\n", bug)
            answer = visible.get(question["key"]) if question["f"] == "read" else None
            connection.sendall(json.dumps({"ok": answer}).encode())


if sys.argv[1] == "client":
    client(sys.argv[2])
else:
    serve(sys.argv[1])
