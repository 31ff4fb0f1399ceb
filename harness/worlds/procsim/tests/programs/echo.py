"""Serves port 7000 with asyncio."""

import asyncio


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(256):
        writer.write(data)
    writer.close()


async def main() -> None:
    server = await asyncio.start_server(serve, "", 7000)
    await server.serve_forever()


asyncio.run(main())
