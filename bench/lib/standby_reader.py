"""The client of bench/standby_reads: one writer, and a reader on each server.

Arguments: the number of reads, the writer's connection string, and one for each server.
A read is stale if it lacks a commit that the writer had been told before the read began.
Every tenth read omits the procedure, which shows that the client can see a stale read.
"""
import sys
import threading
import time
from collections import Counter
from typing import Any, Callable

import psycopg

Connection = psycopg.Connection[Any]
counts: Counter[str] = Counter()
counting = threading.Lock()
acknowledged = 0


def count(name: str) -> None:
    with counting:
        counts[name] += 1


def write(conn: Connection) -> None:
    global acknowledged
    for row in conn.execute("UPDATE counter SET n = n + 1 RETURNING n"):
        acknowledged = row[0]
    count("commits")


def read(conn: Connection) -> None:
    for turn in range(10):
        kind = "reads" if turn > 0 else "plain_reads"
        least = acknowledged
        if turn > 0:
            conn.execute("CALL pgraft_wait_replayed('1s')")
        for seen, is_standby in conn.execute("SELECT n, pg_is_in_recovery() FROM counter"):
            if is_standby:
                count(kind)
            else:
                time.sleep(0.001)
            if seen < least:
                count("stale_" + kind)


def repeat(target: str, step: Callable[[Connection], None]) -> None:
    while True:
        try:
            with psycopg.connect(target, autocommit=True) as conn:
                while True:
                    step(conn)
        except psycopg.Error as error:
            count("refused" if error.sqlstate == "57P03" else "other_errors")
            time.sleep(0.02)


def main() -> None:
    for target, step in [(sys.argv[2], write)] + [(server, read) for server in sys.argv[3:]]:
        threading.Thread(target=repeat, args=(target, step), daemon=True).start()
    while counts["reads"] < int(sys.argv[1]):
        time.sleep(0.1)
    with counting:
        print(" ".join(f"{name}={number}" for name, number in counts.items()))


main()
