"""Translates the requests of etcd's JSON API into pgraft's public SQL.

Nothing is remembered between requests, and no failed statement is repeated.  README.md lists
where the two stores differ.
"""

import base64
import json
import operator
import os.path
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import psycopg

Json = dict[str, Any]
Row = tuple[Any, ...]

# gRPC's status codes
NOT_FOUND, UNIMPLEMENTED, INTERNAL, UNAVAILABLE = 5, 12, 13, 14

LEASE_ENDED, HISTORY_LOST = "RF001", "RF002"
NO_LEASE = "etcdserver: requested lease not found"  # Patroni compares this text
ZERO_BYTE = "\u0100"
ROUNDS = 100  # of a request whose keys others keep changing

SORT_FIELDS = ["key", "version", "create_revision", "mod_revision", "value"]
DESCEND = 2
NUMBER_FIELDS = {"VERSION": "version", "CREATE": "create_revision", "MOD": "mod_revision"}
OPERATORS = {"EQUAL": operator.eq, "NOT_EQUAL": operator.ne, "GREATER": operator.gt, "LESS": operator.lt}


class EtcdError(Exception):
    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code


def only(request: Json, *fields: str) -> None:
    """Refuses a field that would otherwise be ignored.  An empty field is an absent one, as in protobuf."""
    for name, value in request.items():
        if value and name not in fields:
            raise EtcdError(UNIMPLEMENTED, f'field "{name}" is not translated')


def as_text(data: bytes) -> str:
    """Gives one character for each byte, so that prefixes stay prefixes."""
    return data.decode("latin-1").replace("\0", ZERO_BYTE)


def as_bytes(text: str) -> bytes:
    return text.replace(ZERO_BYTE, "\0").encode("latin-1")


def bytes_of(request: Json, field: str) -> bytes:
    return base64.b64decode(request.get(field, ""), validate=True)


def text_of(request: Json, field: str) -> str:
    return as_text(bytes_of(request, field))


@dataclass(frozen=True)
class Span:
    """The keys that the fields key and range_end name."""

    first: bytes
    end: bytes

    @classmethod
    def of(cls, request: Json) -> "Span":
        return cls(bytes_of(request, "key"), bytes_of(request, "range_end"))

    def is_prefix(self) -> bool:
        stem = self.first.rstrip(b"\xff")
        return stem != b"" and self.end == stem[:-1] + bytes([stem[-1] + 1])

    def prefix(self) -> str:
        """Returns a prefix that all the keys have."""
        if not self.end or self.is_prefix():
            return as_text(self.first)
        return "" if self.end == b"\0" else os.path.commonprefix([as_text(self.first), as_text(self.end)])

    def keeps(self, key: str) -> bool:
        """Narrows what the store gave for prefix().  For a prefix, the store alone chooses."""
        if not self.end:
            return as_bytes(key) == self.first
        if self.is_prefix():
            return True
        return self.first <= as_bytes(key) and (self.end == b"\0" or as_bytes(key) < self.end)


class Translation:
    """The requests of one client.  Answers have bytes and numbers, which adapter.py encodes."""

    def __init__(self, connection: psycopg.Connection[Row], urls: list[str], member: int) -> None:
        self.connection = connection
        self.urls = urls
        self.member = member

    def rows(self, query: str, *arguments: object) -> list[Row]:
        return self.connection.execute(query, arguments).fetchall()

    def value(self, query: str, *arguments: object) -> Any:
        return self.rows(query, *arguments)[0][0]

    def header(self, revision: int | None = None) -> Json:
        if revision is None:
            revision = self.value("SELECT pgraft_kv_revision('local')")
        return {"member_id": self.member, "cluster_id": 1, "revision": revision}

    # ---- The cluster

    def status(self, request: Json) -> Json:
        leader, term, version = self.rows(
            "SELECT pgraft_get_leader(), pgraft_get_term(), pgraft_get_version()")[0]
        return {"header": self.header(), "leader": leader, "raftTerm": term, "version": version}

    def members(self, request: Json) -> Json:
        nodes = self.rows("SELECT node_id, address, port FROM pgraft_get_nodes()")
        return {"header": self.header(), "members": [
            {"ID": node, "peerURLs": [f"pgraft://{address}:{port}"], "clientURLs": [self.urls[node - 1]]}
            for node, address, port in nodes]}

    # ---- Reads

    def describe(self, changes: list[Row]) -> list[Json]:
        """Turns rows of pgraft_kv_changes() into etcd's KeyValue.

        Those rows lack create_revision, version and the lease.  A put gets them if it is still the
        key's last change.  The leases are read first, so they were the same when it was made.
        """
        keys = [key for _, kind, key, _ in changes if kind == "put"]
        leases = {key: lease for key, lease in self.rows(
            "SELECT key, lease FROM pgraft_leases, unnest(keys) key WHERE key = ANY(%s)", keys)}
        present = {
            (key, modified): {"create_revision": created, "version": version, "lease": leases.get(key)}
            for key, _, created, modified, version
            in self.rows("SELECT * FROM pgraft_kv_entries(%s::text[], 'local')", keys)}
        return [{"key": as_bytes(key), "value": as_bytes(value or ""), "mod_revision": revision,
                 **present.get((key, revision), {})} for revision, _, key, value in changes]

    def range(self, request: Json) -> Json:
        only(request, "key", "range_end", "serializable", "sort_order", "sort_target")
        span = Span.of(request)
        for _ in range(ROUNDS):
            *puts, position = self.rows("SELECT * FROM pgraft_kv_changes(%s, NULL)", span.prefix())
            found = self.describe([put for put in puts if span.keeps(put[2])])
            if all("version" in entry for entry in found):
                field = SORT_FIELDS[request.get("sort_target", 0)]
                found.sort(key=operator.itemgetter(field, "key"),
                           reverse=request.get("sort_order") == DESCEND)
                return {"header": self.header(position[0]), "kvs": found, "count": len(found)}
        raise EtcdError(INTERNAL, "the changes and the entries of the store never agree")

    def watch(self, request: Json, is_wanted: Callable[[], bool]) -> Iterator[Json]:
        only(request, "create_request")
        request = request["create_request"]
        only(request, "key", "range_end", "start_revision")
        span = Span.of(request)
        revision = self.value("SELECT pgraft_kv_revision()")
        start = int(request.get("start_revision", 0))
        after = start - 1 if start else revision
        yield {"header": self.header(revision), "created": True}
        try:
            while is_wanted():
                after, changed = self.rows("CALL pgraft_kv_wait(%s, %s::bigint, '5s')",
                                           span.prefix(), after)[0]
                if not changed:
                    continue
                *changes, position = self.rows("SELECT * FROM pgraft_kv_changes(%s, %s)",
                                               span.prefix(), after)
                if any(kind == "delete_prefix" for _, kind, _, _ in changes):
                    break
                after = position[0]
                changes = [change for change in changes if span.keeps(change[2])]
                if changes:
                    yield {"header": self.header(after), "events": [
                        {"type": None if change[1] == "put" else "DELETE", "kv": entry}
                        for change, entry in zip(changes, self.describe(changes))]}
        except psycopg.Error as error:
            if error.sqlstate != HISTORY_LOST:
                raise
        header = self.header()
        yield {"header": header, "canceled": True, "compact_revision": header["revision"]}

    # ---- Writes

    def put(self, request: Json) -> Json:
        return {"header": self.transaction({"success": [{"request_put": request}]})["header"]}

    def delete_range(self, request: Json) -> Json:
        only(request, "key", "range_end")
        span = Span.of(request)
        if span.is_prefix():
            deleted = self.value("SELECT pgraft_kv_delete_prefix(%s)", span.prefix())
            return {"deleted": deleted, "header": self.header()}
        answer = self.transaction({"success": [{"request_delete_range": request}]})
        return {**answer["responses"][0]["response_delete_range"], "header": answer["header"]}

    def transaction(self, request: Json) -> Json:
        only(request, "compare", "success", "failure")
        for operation in request.get("failure", []):
            only(operation, "request_range")
        for _ in range(ROUNDS):
            write = Write(self)
            if not all(write.demand(comparison) for comparison in request.get("compare", [])):
                break
            responses = [write.add(operation) for operation in request.get("success", [])]
            revision, failed_key = self.rows("SELECT * FROM pgraft_kv_write(%s::jsonb)", write.changes())[0]
            if failed_key is None:
                return {"header": self.header(revision), "succeeded": True, "responses": responses}
            if failed_key not in write.pinned:
                break
        else:
            raise EtcdError(INTERNAL, "the store refuses the revision that it has just shown")
        return {"header": self.header(), "responses": [
            {"response_range": self.range(operation["request_range"])}
            for operation in request.get("failure", [])]}

    # ---- Leases

    def grant(self, request: Json) -> Json:
        only(request, "TTL")
        ttl = int(request["TTL"])
        lease = self.value("SELECT pgraft_lease(%s)", timedelta(seconds=ttl))
        return {"header": self.header(lease), "ID": lease, "TTL": ttl}

    def keep_alive(self, request: Json) -> Json:
        lease = int(request["ID"])
        lives = self.value("SELECT pgraft_renew(%s)", lease)
        ttl = self.describe_lease(lease).get("grantedTTL") if lives else None
        return {"result": {"header": self.header(), "ID": lease, "TTL": ttl}}

    def time_to_live(self, request: Json) -> Json:
        # The view shows this member's copy, which this call brings up to date.
        header = self.header(self.value("SELECT pgraft_kv_revision()"))
        answer: Json = {"header": header, **self.describe_lease(int(request["ID"]))}
        return answer if request.get("keys") else {**answer, "keys": None}

    def revoke(self, request: Json) -> Json:
        if not self.value("SELECT pgraft_release(%s)", int(request["ID"])):
            raise EtcdError(NOT_FOUND, NO_LEASE)
        return {"header": self.header()}

    def describe_lease(self, lease: int) -> Json:
        found = self.rows("SELECT ttl, remaining, keys FROM pgraft_leases WHERE lease = %s", lease)
        if not found:
            return {"ID": lease, "TTL": -1}
        ttl, remaining, keys = found[0]
        return {"ID": lease, "grantedTTL": int(ttl.total_seconds()), "TTL": int(remaining.total_seconds()),
                "keys": [as_bytes(key) for key in keys]}


class Write:
    """Collects the items of one pgraft_kv_write()."""

    def __init__(self, store: Translation) -> None:
        self.store = store
        self.items: dict[str, Json] = {}
        self.pinned: set[str] = set()

    def changes(self) -> str:
        return json.dumps([{"key": key, **item} for key, item in self.items.items()], ensure_ascii=False)

    def pin(self, key: str) -> dict[str, int]:
        """Reads the numbers of a key, and makes the write fail if they change."""
        found = self.store.rows("SELECT version, create_revision, mod_revision FROM pgraft_kv_entry(%s)", key)
        numbers = dict(zip(NUMBER_FIELDS, found[0] if found else (0, 0, 0)))
        self.items[key] = {"if_revision": numbers["MOD"]}
        self.pinned.add(key)
        return numbers

    def demand(self, comparison: Json) -> bool:
        """Adds a comparison, and returns False if it is known to fail.  The store judges all that it can."""
        only(comparison, "key", "target", "result", "value", *NUMBER_FIELDS.values())
        key = text_of(comparison, "key")
        target, result = comparison.get("target", "VERSION"), comparison.get("result", "EQUAL")
        if key in self.items:
            raise EtcdError(UNIMPLEMENTED, "two comparisons of one key are not translated")
        if (target, result) == ("VALUE", "EQUAL"):
            self.items[key] = {"if_value": text_of(comparison, "value")}
            return True
        if target not in NUMBER_FIELDS:
            raise EtcdError(UNIMPLEMENTED, f"comparison {target} {result} is not translated")
        number = int(comparison.get(NUMBER_FIELDS[target], 0))
        if result == "EQUAL" and (target == "MOD" or number == 0):
            self.items[key] = {"if_revision": number}
            return True
        return bool(OPERATORS[result](self.pin(key)[target], number))

    def add(self, operation: Json) -> Json:
        """Adds a put or a delete, and returns its response."""
        only(operation, "request_put", "request_delete_range")
        request = operation.get("request_put") or operation["request_delete_range"]
        only(request, "key", "value", "lease")
        key = text_of(request, "key")
        if self.items.get(key, {}).keys() & {"value", "delete"}:
            raise EtcdError(UNIMPLEMENTED, "two changes of one key are not translated")
        if "request_put" in operation:
            item = self.items.setdefault(key, {})
            item["value"] = text_of(request, "value")
            if int(request.get("lease", 0)):
                item["lease"] = request["lease"]
            return {"response_put": {}}

        # The store does not say whether the key was there, but a condition that held does.
        if key not in self.items:
            self.pin(key)
        self.items[key]["delete"] = True
        return {"response_delete_range": {"deleted": int(self.items[key].get("if_revision") != 0)}}
