"""A node for Maelstrom that has a leader for one second, and then refuses everything."""

import json
import sys
import time

TEMPORARILY_UNAVAILABLE = 11
KEY_DOES_NOT_EXIST = 20

began = time.monotonic()
for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    if request["type"] == "init":
        reply = {"type": "init_ok"}
    elif time.monotonic() - began > 1:
        reply = {"type": "error", "code": TEMPORARILY_UNAVAILABLE}
    elif request["type"] == "write":
        reply = {"type": "write_ok"}
    else:
        reply = {"type": "error", "code": KEY_DOES_NOT_EXIST}
    body = reply | {"in_reply_to": request["msg_id"]}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
