"""Concurrent clients for the Python programs.  See ../README.md."""

import itertools
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

CLIENTS = 4
ROUNDS = 50


def count_right(name: str, attempt: Callable[[int], bool], rounds: int = ROUNDS) -> None:
    """Prints how many attempts of all clients have the right result."""
    def run(client: int) -> int:
        right = 0
        for _ in range(rounds):
            try:
                right += attempt(client)
            except Exception as error:
                print(name, repr(error), file=sys.stderr)
        return right

    with ThreadPoolExecutor(CLIENTS) as threads:
        print(f"{name}: {sum(threads.map(run, range(CLIENTS)))} of {CLIENTS * rounds}")


def serve(store: Callable[[int, str], object]) -> None:
    """Lets each client store orders until the process is killed."""
    def run(client: int) -> None:
        for number in itertools.count():
            name = f"{client}-{number}"
            try:
                store(client, name)
                line = f"ok {name}\n"
            except Exception as error:
                line = f"error {name} {error!r}\n"
            os.write(sys.stdout.fileno(), line.encode())
            time.sleep(0.1)

    with ThreadPoolExecutor(CLIENTS) as threads:
        list(threads.map(run, range(CLIENTS)))
