#!/usr/bin/env python3
"""A program that speaks Maelstrom's protocol, with a thread for each request. Its argument is a mistake to make, or none."""

import itertools
import json
import os
import sys
import threading
import time

mistake = sys.argv[1]
lock, numbers = threading.RLock(), itertools.count(1)
me, neighbours, seen, waiting = None, [], set(), {}


def send(dest, body):
    with lock:
        print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def ask(dest, body):
    """The answer of a service or a node, or an error."""
    done, asked = threading.Event(), next(numbers)
    waiting[asked] = done
    send(dest, body | {"msg_id": asked})
    return done.answer if done.wait(0.5) else {"type": "error", "code": 11 if dest == "n0" else 0, "text": f"{dest} is silent"}


def spread(message):
    """Tells the neighbours once, and never again."""
    with lock:
        is_new = message not in seen
        seen.add(message)
    for peer in neighbours if is_new else []:
        send(peer, {"type": "broadcast", "message": message})


def answer(body):
    global me
    kind = body["type"]
    if kind == "init":
        me = body["node_id"]
    elif kind == "topology":
        # Later messages overtake it.
        time.sleep(0.3)
        neighbours[:] = body["topology"][me]
    elif kind == "broadcast":
        spread(body["message"])
    elif kind == "generate":
        return {"id": next(numbers)} if me == "n0" else ask("n0", body)
    elif "key" in body:
        return ask("seq-kv" if mistake == "seq-kv" else "lin-kv", body)
    elif kind == "read":
        with lock:
            return {"messages": list(seen)}
    return {}


def handle(src, body):
    reply = {"type": body["type"] + "_ok"} | answer(body)
    if "msg_id" in body and not (mistake == "forgets" and body["msg_id"] == 50):
        send(src, reply | {"in_reply_to": body["msg_id"]})


if mistake == "chatty":
    print("hello", flush=True)
if mistake == "asserts":
    # What the Antithesis SDK for Python does.
    path = os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"]
    print(f'Assertion output will be sent to: "{path}"\n', flush=True)
    entry = {"assert_type": "reachability", "must_hit": False, "hit": True, "condition": False, "message": "two leaders"}
    with open(path, "a") as file:
        print(json.dumps({"antithesis_assert": entry}), file=file)
for line in sys.stdin:
    message = json.loads(line)
    if "in_reply_to" not in message["body"]:
        threading.Thread(target=handle, args=(message["src"], message["body"])).start()
    elif asked := waiting.pop(message["body"]["in_reply_to"], None):
        asked.answer = message["body"]
        asked.set()
