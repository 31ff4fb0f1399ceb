"""Lists on store1, to which app1 forwards every request: forwarding.py NODE [resolves-once]."""

import json
import os
import socket
import sys
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

node = sys.argv[1]
store = socket.gethostbyname("store1") if "resolves-once" in sys.argv else "store1"
log = os.open("log", os.O_RDWR | os.O_CREAT | os.O_APPEND)


def execute(method, path):
    if method == "POST":
        os.write(log, f"{path}\n".encode())
        return b""
    with open("log") as lines:
        return json.dumps([line.strip().split("/")[2] for line in lines if line.startswith(f"{path}/")]).encode()


def forward(method, path):
    connection = HTTPConnection(store, 8000, timeout=5)
    connection.request(method, path)
    return connection.getresponse().read()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        body = (execute if node == "store1" else forward)(self.command, self.path)
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


print("address", socket.gethostbyname(node), flush=True)
ThreadingHTTPServer(("", 8000), Handler).serve_forever()
