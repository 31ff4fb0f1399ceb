from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

values: dict[str, str] = {}


class Registers(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        key, _, value = self.path[1:].partition("/")
        if value:
            values[key] = value
        self.send_response(200)
        self.end_headers()
        self.wfile.write(values.get(key, "null").encode())


ThreadingHTTPServer(("", 8000), Registers).serve_forever()
