"""Miniflux, a feed reader on lib/pq, and clients of its REST API.  See ../README.md."""

import base64
import http.client
import json
import os
import subprocess
import sys
import time
from typing import Any

import clients

ADDRESS = "127.0.0.1:" + os.environ["HTTP_PORT"]
PATHS = ["me", "categories", "feeds", "entries"]
headers = {"Authorization": "Basic " + base64.b64encode(b"admin:change-me").decode()}


def call(path: str, **body: str) -> Any:
    connection = http.client.HTTPConnection(ADDRESS)
    connection.request("POST" if body else "GET", f"/v1/{path}", json.dumps(body) if body else None, headers)
    with connection.getresponse() as response:
        if response.status >= 300:
            raise RuntimeError(response.status, response.read())
        return json.load(response)


def create_token(server: "subprocess.Popen[bytes]") -> str:
    """Waits for the server's migrations, and returns an API key."""
    while server.poll() is None:
        try:
            return call("api-keys", description="test")["token"]
        except ConnectionRefusedError:
            time.sleep(0.1)
    sys.exit("Miniflux has exited")


def read(client: int) -> Any:
    answer = call(PATHS[client])
    return answer["username"] if PATHS[client] == "me" else answer


miniflux = subprocess.Popen([sys.argv[1]], stdout=sys.stderr, env={
    "DATABASE_URL": os.environ["DATABASE_URL"], "LISTEN_ADDR": ADDRESS, "DISABLE_SCHEDULER_SERVICE": "1",
    "RUN_MIGRATIONS": "1", "CREATE_ADMIN": "1", "ADMIN_USERNAME": "admin", "ADMIN_PASSWORD": "change-me"})
try:
    headers = {"X-Auth-Token": create_token(miniflux)}
    if sys.argv[2] == "serve":
        clients.serve(lambda client, name: call("categories", title=name))
    else:
        alone = [read(client) for client in range(clients.CLIENTS)]
        clients.count_right("requests", lambda client: read(client) == alone[client])
finally:
    miniflux.kill()
