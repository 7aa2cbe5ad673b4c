#!/usr/bin/python3
"""Inserts rows with psycopg's defaults, and keeps a record as bench/writer.c does.

psycopg_writer.py --output FILE --prefix TEXT HOST PORT PREPARES
"""

import itertools
import sys
import time

import psycopg


def main(output: str, prefix: str, host: str, port: str, prepares: str) -> None:
    connection = None
    with open(output, "w", buffering=1, encoding="utf-8") as record:
        for number in itertools.count():
            start, outcome = time.time(), "ack"
            try:
                if connection is None or connection.closed:
                    connection = psycopg.connect(
                        host=host, port=port, dbname="postgres", user="client", password="client")
                    if prepares == "0":
                        connection.prepare_threshold = None
                with connection.transaction():
                    connection.execute("INSERT INTO writes VALUES (%s, 0)", [f"{prefix}-{number}"])
            except psycopg.Error:
                outcome = "unknown"
            record.write(f"{outcome} sql {prefix}-{number} 0 {start * 1e6:.0f} {time.time() * 1e6:.0f} 0 -\n")
            time.sleep(0.005)


main(sys.argv[2], *sys.argv[4:])
