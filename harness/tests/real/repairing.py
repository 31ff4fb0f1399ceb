"""Lists in a log, which every start merges into a checkpoint.

The merge is safe. But the start after an interrupted merge removes the log too early,
so it takes three crashes to lose data, two of them at the right moments.
"""

import json
import socket
from pathlib import Path

checkpoint, draft, log = Path("checkpoint"), Path("draft"), Path("log")
lines = [line for file in (checkpoint, log) if file.exists() for line in file.read_text().splitlines(keepends=True)]
lines = list(dict.fromkeys(lines))
if draft.exists():
    log.unlink(missing_ok=True)
    checkpoint.write_text("".join(lines))
    draft.unlink()
else:
    draft.write_text("".join(lines))
    draft.rename(checkpoint)

with log.open("w", buffering=1) as output, socket.create_server(("", 8000)) as listener:
    while True:
        with listener.accept()[0] as connection:
            request = connection.recv(4096).decode().split()
            if not request:
                continue
            method, path = request[:2]
            if method == "POST":
                lines.append(f"{path}\n")
                output.write(lines[-1])
            body = json.dumps([line.strip().split("/")[2] for line in lines if line.startswith(f"{path}/")])
            head = f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(body)}"
            connection.sendall(f"{head}\r\n\r\n{body}".encode())
