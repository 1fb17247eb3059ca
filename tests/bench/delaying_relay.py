#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""delaying_relay PORT TARGET_PORT MS - relay TCP on 127.0.0.1 as `ssh -L` does over a link with that delay in each direction"""
import asyncio
import contextlib
import sys

PORT, TARGET_PORT, DELAY_S = int(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]) / 1000


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError):
        while data := await reader.read(1 << 20):
            await asyncio.sleep(DELAY_S)
            writer.write(data)
    writer.close()


async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    await asyncio.sleep(2 * DELAY_S)  # ssh opens a channel first
    target_reader, target_writer = await asyncio.open_connection("127.0.0.1", TARGET_PORT)
    await asyncio.gather(copy(reader, target_writer), copy(target_reader, writer))


async def main() -> None:
    await (await asyncio.start_server(relay, "127.0.0.1", PORT)).serve_forever()


asyncio.run(main())
