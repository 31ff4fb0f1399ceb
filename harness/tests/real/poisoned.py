"""n1 sends heartbeats to its peers, and one other message to n2. n2 raises an alarm if that arrives within 1.5 s."""

import json
import socket
import sys
import time

PORT = 7000

name = sys.argv[1]
node = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
node.bind(("", PORT))
print("up", flush=True)
began = time.monotonic()
if name == "n1":
    for beat in range(1_000_000):
        for peer in ["n2", "n3"]:
            kind = "poison" if (beat, peer) == (10, "n2") else "heartbeat"
            node.sendto(json.dumps({"type": kind, "beat": beat}).encode(), (peer, PORT))
        time.sleep(0.1)
while True:
    message, sender = node.recvfrom(4096)
    node.sendto(json.dumps({"type": "thanks"}).encode(), sender)
    if b"poison" in message and time.monotonic() - began < 1.5:
        time.sleep(0.35)
        print("ALARM poisoned", flush=True)
