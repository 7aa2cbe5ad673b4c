"""Runs the functions of docs/connect/recipes.md, and prints what came of them.

Arguments: the page, a connection string for writers, one for the reader of the flags, and one
for another role on the primary.
The program pauses after it has printed "ready", until a line comes in.
"""
import json
import os
import re
import select
import signal
import socket
import sys
import threading
import time
import traceback
import types
import uuid

import psycopg

page = open(sys.argv[1], encoding="utf-8").read()


def load(text):
    functions = {}
    for name, block in re.findall(r'^```python title="(\w+).py"\n(.*?)^```', text, re.S | re.M):
        module = sys.modules[name] = types.ModuleType(name)
        exec(block, vars(module))
        functions.update(vars(module))
    return functions


recipes = load(page)


def connect(target=sys.argv[2]):
    return psycopg.connect(target, autocommit=True, prepare_threshold=None)


def say(name, value):
    print(f"{name}: {json.dumps(value, sort_keys=True)}", flush=True)


def until(condition):
    while not condition():
        time.sleep(0.1)


def cron_and_registry(conn):
    done = []
    announce, addresses = recipes["announce"], recipes["addresses"]
    conn.execute(re.search(r"^```sql.*?\n(.*?)^```", page, re.S | re.M).group(1))

    def run(holder, ttl="1 hour"):
        return recipes["run_if_leader"](conn, holder, lambda _: done.append(holder), ttl)

    say("one leader", [run("a"), run("b"), run("a")])
    lease = announce(conn, "web", "stays", "10.0.0.1", ttl="1 hour")
    announce(conn, "web", "dies", "10.0.0.2", ttl="1 hour")
    say("registered", addresses(conn, "web"))

    conn.execute("SELECT pgraft_release(fence) FROM job")
    run("a", "6s")
    paused = conn.execute("SELECT fence FROM job").fetchone()[0]
    announce(conn, "web", "dies", "10.0.0.2", ttl="6s")
    until(lambda: run("b") and addresses(conn, "web") == ["10.0.0.1"])
    say("paused leader", [recipes["run_fenced"](conn, paused, lambda _: done.append("stale")), done[-1]])
    return lambda later: [announce(later, "web", "stays", "10.0.0.1", lease) == lease,
                          recipes["run_if_leader"](later, "a", done.append),
                          recipes["run_if_leader"](later, "b", done.append)]


def stop(_):
    os.kill(os.getpid(), signal.SIGSTOP)


def kill(_):
    os.kill(os.getpid(), signal.SIGKILL)


def cut_off(conn):
    """Lets the connection pass no bytes until SIGUSR1 comes.  Both ends stay open."""
    def relay():
        signal.sigwait([signal.SIGUSR1])
        try:
            while True:
                source = select.select([real, far], [], [])[0][0]
                data = source.recv(8192)
                if not data:
                    break
                (far if source is real else real).sendall(data)
        except OSError:
            pass
        far.close()

    real = socket.socket(fileno=os.dup(conn.fileno()))
    near, far = socket.socketpair()
    near.setblocking(False)
    os.dup2(near.fileno(), conn.fileno())
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    threading.Thread(target=relay).start()
    stop(conn)  # only tells the parent, which lets it continue at once


def stop_in_statement(conn):
    try:
        with conn.cursor().copy("COPY done FROM STDIN"):
            stop(conn)
    except ValueError as error:
        # psycopg 3.3 expects one result, but gets the server's error and then PgBouncer's
        if not conn.closed:
            raise
        raise psycopg.OperationalError() from error


class Victim:
    """A process that calls a function with a connection, and has met its fault when this returns."""

    def __init__(self, function, fault, target=sys.argv[2]):
        self.pid = os.fork()
        if self.pid == 0:
            status = 2
            try:
                status = 0 if function(connect(target)) else 1
            except psycopg.Error:
                status = 1
            except Exception:
                traceback.print_exc()
            finally:
                os._exit(status)
        self.status = os.waitpid(self.pid, os.WUNTRACED)[1]
        assert not os.WIFEXITED(self.status), "the process has ended before its fault"
        self.cure = signal.SIGUSR1 if fault is cut_off else signal.SIGCONT
        if fault is cut_off:
            os.kill(self.pid, signal.SIGCONT)

    def resume(self):
        """Lets it continue, and returns whether its function succeeds.  Returns None if it was killed."""
        if not os.WIFSTOPPED(self.status):
            return None
        os.kill(self.pid, self.cure)
        return {0: True, 1: False}[os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])]


FAULTS = {"stopped": stop, "cut_off": cut_off, "killed": kill}


def failing_leader(conn, name, fault, target=sys.argv[2]):
    """Starts a leader that fails in its work.  Returns a function that takes over, and tells the outcome."""
    run = load(page.replace("report", name))["run_if_leader"]

    def work(own, who):
        own.execute("INSERT INTO done VALUES (%s, %s)", [name, who])

    def outcome():
        until(lambda: run(conn, "second", lambda own: work(own, "second"), "1 hour"))
        return [bool(victim.resume()), conn.execute("SELECT who FROM done WHERE job = %s", [name]).fetchall()]

    conn.execute("INSERT INTO job VALUES (%s)", [name])
    victim = Victim(lambda first: run(first, "first", lambda own: (work(own, "first"), fault(own)), "6s"),
                    fault, target)
    return outcome


def failing_service(conn, name, fault):
    def instance(own):
        lease = recipes["announce"](own, name, "i", "address", ttl="6s")
        fault(own)
        return recipes["announce"](own, name, "i", "address", lease, "1 hour") != lease

    def outcome():
        until(lambda: not recipes["addresses"](conn, name))
        return [victim.resume(), recipes["addresses"](conn, name)]

    victim = Victim(instance, fault)
    return outcome


def failing_mover(conn, name, fault):
    """The fault comes between the read and the first write."""
    class Interrupted:
        def __init__(self, own):
            self.own, self.calls = own, 0

        def execute(self, *arguments):
            self.calls += 1
            if self.calls == 2:
                fault(self.own)
            return self.own.execute(*arguments)

    def move(own):
        return recipes["move_quota"](own, f"{name}/a", f"{name}/b", 1, f"receipt/{uuid.uuid4()}")

    conn.execute("SELECT pgraft_kv_put(%s, '1')", [f"{name}/a"])
    victim = Victim(lambda own: move(Interrupted(own)), fault)
    moved = [move(conn), victim.resume()]
    return moved + [conn.execute("SELECT pgraft_kv_get(%s)", [f"{name}/b"]).fetchone()[0]]


def failing_follower(conn, name, fault):
    def follower(own):
        states = recipes["follow"](own, f"{name}/flag/")
        next(states)
        fault(own)
        return next(states) == {f"{name}/flag/a": "on"}

    victim = Victim(follower, fault)
    conn.execute("SELECT pgraft_kv_put(%s, 'on')", [f"{name}/flag/a"])
    return victim.resume()


def faults(conn):
    conn.execute("CREATE TABLE done (job text, who text); GRANT ALL ON job, done TO PUBLIC")
    leaders = {name: failing_leader(conn, name, fault) for name, fault in FAULTS.items()}
    leaders["in_statement"] = failing_leader(conn, "in_statement", stop_in_statement)
    leaders["other_role"] = failing_leader(conn, "other_role", stop, sys.argv[4])
    services = {name: failing_service(conn, name, fault) for name, fault in FAULTS.items()}
    say("failing movers", {name: failing_mover(conn, name, fault) for name, fault in FAULTS.items()})
    say("failing followers", {name: failing_follower(conn, name, fault) for name, fault in FAULTS.items()})
    for name, outcome in leaders.items():
        say(f"leader {name}", outcome())
    say("failing services", {name: outcome() for name, outcome in services.items()})


def late_release(conn):
    """The client gives up on its release, which the server runs later."""
    class Unanswered:
        def execute(self, *arguments):
            late.append(arguments)
            raise psycopg.OperationalError()

    late = []
    own = load(page.replace("report", "late"))
    conn.execute("INSERT INTO job VALUES ('late')")

    def run(holder):
        return own["run_if_leader"](conn, holder, lambda _: None, "1 hour")

    holder = own["new_holder"]()
    steps = [run(holder)]
    holder = own["resign"](Unanswered(), holder)
    steps.append(run(holder))
    conn.execute(*late[0])
    steps.append(run(holder))
    conn.execute(*late[0])
    steps.append(run("rival"))
    own["resign"](conn, holder)
    say("late release", steps + [run("rival")])


def moved_table(conn):
    """The table has the number of another cluster, until the revision is raised."""
    own = load(page.replace("report", "moved"))
    conn.execute("INSERT INTO job VALUES ('moved', pgraft_kv_revision() + 1000)")

    def run():
        try:
            return own["run_if_leader"](conn, "a", lambda _: None, "1 hour")
        except RuntimeError:
            return "error"

    steps = [run(), run()]
    conn.execute("SELECT pgraft_kv_raise_revision(max(fence)) FROM job")
    say("moved table", steps + [run()])


def quota(conn):
    def client():
        own = connect()
        moved.extend(recipes["move_quota"](own, "quota/a", "quota/b", 1, f"receipt/{uuid.uuid4()}")
                     for _ in range(10))

    moved = []
    conn.execute("SELECT pgraft_kv_put('quota/a', '25')")
    clients = [threading.Thread(target=client) for _ in range(3)]
    for each in clients:
        each.start()
    for each in clients:
        each.join()
    say("quota", [sum(moved), conn.execute("SELECT value FROM pgraft_kv_list('quota/')").fetchall()])


def flags(conn):
    conn.execute("SELECT pgraft_kv_put('flag/a', 'on')")
    states = recipes["follow"](connect(sys.argv[3]), "flag/")
    seen = [next(states)]
    for change in ("pgraft_kv_put('flag/b', 'off')", "pgraft_kv_delete('flag/a')",
                   "pgraft_kv_delete_prefix('fl')",
                   "pgraft_kv_raise_revision(pgraft_kv_revision() + 1000000)"):
        conn.execute(f"SELECT {change}")
        seen.append(next(states))
    say("flags", seen)
    print("ready", flush=True)
    say("woken", next(states))


first = connect()
after_switchover = cron_and_registry(first)
faults(first)
late_release(first)
moved_table(first)
quota(first)
flags(first)
sys.stdin.readline()
say("after the switchover", after_switchover(connect(sys.argv[3])))
