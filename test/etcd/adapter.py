"""Serves etcd's JSON API for one member of pgraft.  It is for tests only.

    adapter.py CONNINFO NODE_ID URL...

The URLs are those of the adapters of all members, in the order of their node ids.  The adapter
prints only what it did not expect, so a test can demand that it prints nothing.
"""

import base64
import json
import select
import socketserver
import sys
import traceback
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler
from urllib.parse import urlsplit

import psycopg

from translation import (INTERNAL, LEASE_ENDED, NO_LEASE, NOT_FOUND, UNAVAILABLE, UNIMPLEMENTED,
                         EtcdError, Json, Translation)

ROUTES: dict[str, Callable[[Translation, Json], Json]] = {
    "/v3/maintenance/status": Translation.status,
    "/v3/cluster/member/list": Translation.members,
    "/v3/kv/range": Translation.range,
    "/v3/kv/put": Translation.put,
    "/v3/kv/deleterange": Translation.delete_range,
    "/v3/kv/txn": Translation.transaction,
    "/v3/lease/grant": Translation.grant,
    "/v3/lease/keepalive": Translation.keep_alive,
    "/v3/kv/lease/timetolive": Translation.time_to_live,
    "/v3/kv/lease/revoke": Translation.revoke,
}
API_VERSION = {"etcdserver": "3.4.0", "etcdcluster": "3.4.0"}  # Patroni chooses its paths by it
HTTP_STATUS = {NOT_FOUND: 404, UNIMPLEMENTED: 501, INTERNAL: 500, UNAVAILABLE: 503}

# no connection, a server that stops, no leader, an unknown outcome
PASSING_STATES = {None, "57P01", "57P02", "57P03", "40003"}


def encode(value: object) -> object:
    """Follows protobuf's JSON: bytes in base64, numbers as strings, and no field that is empty."""
    if isinstance(value, dict):
        return {name: encode(field) for name, field in value.items() if field or field == {}}
    if isinstance(value, list):
        return [encode(element) for element in value]
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return str(value) if type(value) is int else value


def as_etcd_error(error: Exception) -> EtcdError:
    if isinstance(error, EtcdError):
        return error
    if isinstance(error, psycopg.Error) and error.sqlstate == LEASE_ENDED:
        return EtcdError(NOT_FOUND, NO_LEASE)
    if isinstance(error, psycopg.OperationalError) and error.sqlstate in PASSING_STATES:
        return EtcdError(UNAVAILABLE, str(error))
    return EtcdError(INTERNAL, repr(error))


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, conninfo: str, member: int, urls: list[str]) -> None:
        self.conninfo, self.member, self.urls = conninfo, member, urls
        own = urlsplit(urls[member - 1])
        super().__init__((str(own.hostname), own.port or 80), Handler)


class Handler(BaseHTTPRequestHandler):
    """One HTTP connection, which has one SQL session."""

    server: Server
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    translation: Translation | None = None

    def handle(self) -> None:
        try:
            super().handle()
        except ConnectionError:
            pass
        finally:
            if self.translation:
                self.translation.connection.close()

    def log_request(self, code: int | str = "", size: int | str = "") -> None:
        pass

    def connect(self) -> Translation:
        if not self.translation or self.translation.connection.closed:
            connection = psycopg.connect(self.server.conninfo, autocommit=True, client_encoding="UTF8")
            self.translation = Translation(connection, self.server.urls, self.server.member)
        return self.translation

    def read_body(self) -> bytes:
        return self.rfile.read(int(self.headers.get("Content-Length", 0)))

    def do_GET(self) -> None:
        self.read_body()  # Patroni sends one
        if self.path == "/version":
            self.answer(200, API_VERSION)
        else:
            self.answer(404, {})

    def do_POST(self) -> None:
        body = self.read_body()
        if self.path == "/v3/watch":
            self.stream(body)
            return
        try:
            if self.path not in ROUTES:
                raise EtcdError(UNIMPLEMENTED, f"{self.path} is not translated")
            answer = encode(ROUTES[self.path](self.connect(), json.loads(body)))
        except Exception as cause:
            error = self.report(cause, body)
            self.answer(HTTP_STATUS[error.code], {"error": str(error), "code": error.code})
        else:
            self.answer(200, answer)

    def report(self, cause: Exception, body: bytes) -> EtcdError:
        error = as_etcd_error(cause)
        if error.code in (INTERNAL, UNIMPLEMENTED):
            print(self.path, body, traceback.format_exc(), file=sys.stderr, flush=True)
        return error

    def answer(self, status: int, content: object) -> None:
        body = json.dumps(content).encode()
        self.begin(status, "Content-Length", str(len(body)))
        self.wfile.write(body)

    def begin(self, status: int, header: str, value: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header(header, value)
        self.end_headers()

    def stream(self, body: bytes) -> None:
        self.begin(200, "Transfer-Encoding", "chunked")
        self.close_connection = True
        try:
            for result in self.connect().watch(json.loads(body), self.is_connected):
                self.send_chunk(encode({"result": result}))
        except ConnectionError:
            raise
        except Exception as cause:
            error = self.report(cause, body)
            self.send_chunk({"error": {
                "grpc_code": error.code, "http_code": HTTP_STATUS[error.code], "message": str(error)}})
        self.wfile.write(b"0\r\n\r\n")

    def send_chunk(self, content: object) -> None:
        line = json.dumps(content).encode() + b"\n"
        self.wfile.write(b"%x\r\n%s\r\n" % (len(line), line))

    def is_connected(self) -> bool:
        """A watcher sends nothing, so a socket that can be read is closed."""
        return not select.select([self.connection], [], [], 0)[0]


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    Server(sys.argv[1], int(sys.argv[2]), sys.argv[3:]).serve_forever()
