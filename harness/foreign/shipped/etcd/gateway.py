"""A connection to the HTTP gateway of etcd. Importing `http.client` would take longer than the rest of a client's start."""
import json, socket

class Gateway:
    def __init__(self, ip, timeout_s):
        self.ip, self.timeout_s, self.file = ip, timeout_s, None

    def call(self, path, **body):
        if not self.file:
            with socket.socket() as connection:
                connection.settimeout(self.timeout_s)
                connection.connect((self.ip, 2379))
                self.file = connection.makefile("rwb")
        body = json.dumps(body)
        self.file.write(f"POST /v3/{path} HTTP/1.1\r\nHost: {self.ip}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        self.file.flush()
        _, status, reason = self.line().split(" ", 2)
        headers = dict(line.lower().split(": ", 1) for line in iter(self.line, ""))
        text = self.read(int(headers["content-length"])) if "content-length" in headers else self.chunks()
        said = json.loads(text.splitlines()[0])
        if status != "200": raise OSError(said.get("error", reason))
        return said

    def close(self): self.file = None

    def chunks(self):
        text = b""
        while size := int(self.line(), 16): text += self.read(size + 2)[:-2]
        while self.line(): pass           # trailers
        return text

    def line(self):
        line = self.file.readline()
        if not line.endswith(b"\n"): raise ConnectionError("connection closed")
        return line[:-2].decode()

    def read(self, size):
        text = self.file.read(size)
        if len(text) < size: raise ConnectionError("connection closed")
        return text
