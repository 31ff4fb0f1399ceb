#!/usr/bin/env python3
"""A program for the workloads echo and txn-list-append that tries one part of Maelstrom's protocol. Its first argument says which."""

import json
import sys
import threading
import time
from typing import Any

WIDE = '[1180591620717411303425,  1.10, {"z": 1e400, "a": "\\u00e9"}]'
mode, lock = sys.argv[1], threading.Lock()
me: str | None = None
peers: list[str] = []
lists: dict[int, list[int]] = {}
confirmed = threading.Semaphore(0)


def send_text(dest: str, body: str) -> None:
    with lock:
        print(f'{{"src": {json.dumps(me)}, "dest": "{dest}", "body": {body}}}', flush=True)


def reply(request: dict[str, Any], **fields: Any) -> None:
    body = request["body"]
    send_text(request["src"], json.dumps({"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]} | fields))


def write_and_read() -> None:
    send_text("lin-kv", f'{{"type": "write", "msg_id": 1, "key": 1, "value": {WIDE}}}')
    confirmed.acquire()


def initialise(request: dict[str, Any]) -> None:
    global me
    body = request["body"]
    print("arguments", *sys.argv[1:], "nodes", *body["node_ids"], file=sys.stderr, flush=True)
    if mode == "slow" and body["node_id"] == "n1":
        time.sleep(0.5)
    me = None if mode == "no-src" else body["node_id"]
    peers.extend(node for node in body["node_ids"] if node != me)
    if mode == "asks-first":
        write_and_read()
    if mode == "stranger":
        send_text("n9", "{}")
        return
    reply(request)
    if mode == "wide":
        write_and_read()
    for peer in peers if mode in ("slow", "wide") else []:
        send_text(peer, f'{{"type": "note", "value": {WIDE}}}')


def transact(accesses: list[list[Any]]) -> list[list[Any]]:
    with lock:
        for access in accesses:
            if access[0] == "r":
                access[2] = list(lists.get(access[1], []))
            else:
                lists.setdefault(access[1], []).append(access[2])
    return accesses


def handle(line: str) -> None:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init":
        initialise(message)
    elif body["type"] == "write_ok":
        send_text("lin-kv", '{"type": "read", "msg_id": 2, "key": 1}')
    elif body["type"] in ("read_ok", "note"):
        print(body["type"], "intact" if WIDE in line else "changed", "at", me, file=sys.stderr, flush=True)
        if body["type"] == "read_ok":
            confirmed.release()
    elif body["type"] == "txn":
        reply(message, txn=transact(body["txn"]))
    else:
        reply(message, echo="wrong" if mode == "liar" else body["echo"])


if mode == "exit":
    sys.exit("no configuration")
for line in sys.stdin:
    threading.Thread(target=handle, args=(line,)).start()
