"""Registers on two nodes. At its 10th request, n2 takes over from n1, which goes on serving reads until n2 has a write.

Usage: handover.py NODE WHEN
  early  n1 steps down before that write
  late   n1 steps down 20 ms after it, and serves stale reads meanwhile
"""

import json
import socket
import sys
import threading

PORT = 8000


def ask_n1(request):
    with socket.create_connection(("n1", PORT)) as node:
        node.sendall(json.dumps(request).encode())
        return json.loads(node.recv(65536))


def execute(values, request):
    if request["f"] == "read":
        return {"ok": values.get(request["key"])}
    values[request["key"]] = request["value"]
    return {"ok": None}


class OldPrimary:
    def __init__(self):
        self.values = {}
        self.offers = ["read", "write"]
        print("is primary", flush=True)

    def answer(self, request):
        if request["f"] == "hand over":
            self.offers = ["read"]
            return self.values
        if request["f"] == "step down":
            self.offers = []
            print("steps down", flush=True)
            return {}
        return execute(self.values, request) if request["f"] in self.offers else {"fail": "connection-refused"}


class NewPrimary:
    def __init__(self, when):
        self.when = when
        self.values = None
        self.requests = 0
        self.has_written = False

    def answer(self, request):
        self.requests += 1
        if self.values is None:
            answer = ask_n1(request)
            if self.requests == 10:
                self.values = ask_n1({"f": "hand over"})
                print("is primary", flush=True)
            return answer
        if request["f"] == "write" and not self.has_written:
            self.has_written = True
            if self.when == "early":
                ask_n1({"f": "step down"})
            else:
                threading.Timer(0.02, ask_n1, [{"f": "step down"}]).start()
        return execute(self.values, request)


node = OldPrimary() if sys.argv[1] == "n1" else NewPrimary(sys.argv[2])
listener = socket.create_server(("", PORT))
while True:
    with listener.accept()[0] as connection:
        if request := connection.recv(4096):
            connection.sendall(json.dumps(node.answer(json.loads(request))).encode())
