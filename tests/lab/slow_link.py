"""Passes 127.0.0.1:4443 on to port 443 of a host, with a round trip of 50 ms.

usage: slow_link.py ADDRESS
"""

import asyncio
import sys


async def carry(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    while data := await source.read(1 << 20):
        asyncio.get_running_loop().call_later(0.025, sink.write, data)


async def serve(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    far_source, far_sink = await asyncio.open_connection(sys.argv[1], 443)
    await asyncio.gather(carry(source, far_sink), carry(far_source, sink), return_exceptions=True)


async def main() -> None:
    server = await asyncio.start_server(serve, "127.0.0.1", 4443)
    print("ready", flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
