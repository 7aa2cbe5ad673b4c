"""psycopg 3, with each kind of session state.  See ../README.md."""

import os
import sys

import psycopg

import clients

connections: dict[int, psycopg.Connection] = {}


def session(client: int) -> psycopg.Connection:
    if client not in connections or connections[client].closed:
        connections[client] = psycopg.connect(os.environ["CONNINFO"], autocommit=True)
    return connections[client]


def count_kept(name: str, change: str, query: str) -> None:
    """Counts how often a query returns the client's number, after that client has changed its session."""
    def attempt(client: int) -> bool:
        session(client).execute(change.format(client))
        return session(client).execute(query).fetchall() == [(client,)]

    clients.count_right(name, attempt)


def copies(client: int) -> bool:
    with session(client).cursor().copy(f"COPY (SELECT {client} FROM accounts) TO STDOUT") as copy:
        return list(copy.rows()) == [(str(client),)] * 1000


def pipelines(client: int) -> bool:
    with session(client).pipeline():
        cursors = [session(client).execute("SELECT %s::int", [client + i]) for i in range(3)]
    return [cursor.fetchone() for cursor in cursors] == [(client + i,) for i in range(3)]


def starts_clean(client: int) -> bool:
    with psycopg.connect(os.environ["CONNINFO"], autocommit=True) as connection:
        rows = connection.execute("SELECT * FROM invoices").fetchall()
        connection.execute(f"SET app.tenant = {client}")
    return rows == []


def has_startup_option(client: int) -> bool:
    with psycopg.connect(os.environ["CONNINFO"], options=f"-c statement_timeout=1{client}s") as connection:
        return connection.execute("SHOW statement_timeout").fetchone() == (f"1{client}s",)


def check() -> None:
    count_kept("row-level security", "SET app.tenant = {}", "SELECT tenant::int FROM invoices")
    count_kept("SET search_path", "SET search_path = tenant{}, public",
               "SELECT right(current_schema, 1)::int")
    count_kept("temporary tables", "DISCARD TEMP; CREATE TEMP TABLE own AS SELECT {}", "TABLE own")
    count_kept("advisory locks", "SELECT pg_try_advisory_lock({})",
               "SELECT objid::int FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()")
    clients.count_right("COPY", copies, 5)
    clients.count_right("pipelines", pipelines)
    clients.count_right("new sessions without a tenant", starts_clean, 5)
    clients.count_right("startup options", has_startup_option, 5)


if sys.argv[1] == "serve":
    clients.serve(lambda client, name: session(client).execute("INSERT INTO orders VALUES (%s)", [name]))
else:
    check()
