#!/usr/bin/env python3
"""Calls from an asyncio program: loop.py 127.0.0.1:3666,... (the managers' addresses)"""

import asyncio
import sys

import madkv


async def main(addresses: str) -> None:
    """Puts and gets side by side."""
    async with madkv.AsyncClient(addresses, timeout=60) as store:
        await asyncio.gather(*(store.put(f"loop{i}", f"v{i}") for i in range(32)))
        values = await asyncio.gather(*(store.get(f"loop{i}") for i in range(32)))
        print(sum(value is not None for value in values), "values read")


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        print("usage: loop.py ADDRESS,...", file=sys.stderr)
        sys.exit(2)
    asyncio.run(main(sys.argv[1]))
