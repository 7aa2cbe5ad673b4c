"""asyncpg, whose pool runs RESET ALL after each use of a connection.  See ../README.md."""

import asyncio
import os
import sys
import threading
from typing import Any, Coroutine

import asyncpg

import clients

loop = asyncio.new_event_loop()


def wait(work: Coroutine[Any, Any, Any]) -> Any:
    return asyncio.run_coroutine_threadsafe(work, loop).result()


async def create_pool(**options: Any) -> asyncpg.Pool:
    return await asyncpg.create_pool(os.environ["DATABASE_URL"], min_size=0, command_timeout=10, **options)


async def fetch(pool: asyncpg.Pool, query: str, *arguments: object) -> object:
    async with pool.acquire(timeout=10) as connection:
        return await connection.fetchval(query, *arguments)


def count_schema(name: str, schema: str, **options: Any) -> None:
    pool = wait(create_pool(**options))
    clients.count_right(name, lambda client: wait(fetch(pool, "SELECT current_schema")) == schema, 5)
    wait(pool.close())


def check(pool: asyncpg.Pool) -> None:
    clients.count_right("prepared statements", lambda n: wait(fetch(pool, f"SELECT $1 + {n}", 1)) == n + 1)
    count_schema("schema from server_settings", "tenant1", server_settings={"search_path": "tenant1"})
    count_schema("schema from setup", "tenant2", setup=lambda c: c.execute("SET search_path = tenant2"))


threading.Thread(target=loop.run_forever, daemon=True).start()
shared = wait(create_pool())
if sys.argv[1] == "serve":
    clients.serve(lambda client, name: wait(fetch(shared, "INSERT INTO orders VALUES ($1)", name)))
else:
    check(shared)
