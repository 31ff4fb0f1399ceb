#!/usr/bin/env python3
"""One node of Maelstrom's workload kafka. Its offsets have gaps, and a poll returns two messages of each log at most."""

from __future__ import annotations

import json
import sys
from typing import Any

logs: dict[str, list[list[int]]] = {}
committed: dict[str, int] = {}


def answer(request: dict[str, Any]) -> dict[str, Any]:
    if request["type"] == "send":
        log = logs.setdefault(request["key"], [])
        log.append([1000 + 3 * len(log), request["msg"]])
        return {"offset": log[-1][0]}
    if request["type"] == "poll":
        starts = request["offsets"].items()
        return {"msgs": {key: [entry for entry in logs.get(key, []) if start <= entry[0]][:2] for key, start in starts}}
    if request["type"] == "commit_offsets":
        committed.update(request["offsets"])
    if request["type"] == "list_committed_offsets":
        return {"offsets": {key: committed[key] for key in request["keys"] if key in committed}}
    return {}


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = answer(body) | {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
