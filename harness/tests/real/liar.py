#!/usr/bin/env python3
"""A single node that speaks Maelstrom's protocol. Its argument is the lie that it tells, or none."""

import json
import sys

lie = sys.argv[1]
registers, elements = {}, []


def error(code):
    return {"type": "error", "code": code, "text": "no"}


def register(kind, body):
    key = body["key"]
    if kind == "cas" and lie == "no-cas":
        return error(10)
    if kind != "write" and key not in registers:
        return error(20)
    if kind == "read":
        return {"value": registers[key]}
    if kind == "cas" and lie != "blind-cas" and registers[key] != body["from"]:
        return error(22)
    registers[key] = body["to" if kind == "cas" else "value"]
    return {}


def answer(node, kind, body):
    if kind == "init":
        return {}
    if kind == "transfer" or (lie == "n1-refuses" and node == "n1"):
        return error(11)
    if "key" in body:
        return register(kind, body)
    if kind == "txn":
        return {"txn": [] if lie == "empty-txn" else body["txn"]}
    if kind == "echo":
        return {"pong" if lie == "wrong-field" else "echo": body["echo"]}
    if kind == "add":
        elements.append(body["element"])
        return {}
    return {"value": [50, 50] if lie == "refuses-transfers" else elements}


for line in sys.stdin:
    message = json.loads(line)
    node, body = message["dest"], message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]} | answer(node, body["type"], body)
    print(json.dumps({"src": node, "dest": message["src"], "body": reply}), flush=True)
