#!/bin/bash
# Runs on a machine of test/packages/install.pl, which has the last release from "make install",
# and the new packages in the current directory.  Two clients write all the time.
#
#	upgrade.sh VERSION
set -euxo pipefail

version=$1
PATH=$PATH:$(pg_config --bindir)
db='host=/tmp,/tmp,/tmp port=5431,5432,5433 dbname=postgres target_session_attrs=read-write'

await() {
	local end=$((SECONDS + 120))

	until "$@"; do
		[ $SECONDS -lt $end ] || return 1
		sleep 0.2
	done
}
answers() { [ "$(psql "$db" -Atc "$1")" = "$2" ]; }
healthy() { perl -MHTTP::Tiny -e 'exit !HTTP::Tiny->new(timeout => 5)->get(shift)->{success}' "http://127.0.0.1:800$1/health"; }
postmasters() { head -qn 1 {1,2,3}/postmaster.pid; }
has_rows() { [ "$(wc -l <acknowledged)" -ge "$1" ]; }
writes_continue() { await has_rows $(($(wc -l <acknowledged) + 20)); }
all_stream() { await answers "SELECT count(*) FROM pgraft_ha_members() WHERE synchronous AND state = 'streaming'" 2; }

children() { xargs <"/proc/$1/task/$1/children"; }

# the process that loads the library for HTTP whenever it starts
http_child() {
	local pid

	for pid in $(children "$(head -n 1 "$1/postmaster.pid")"); do
		! grep -qas 'pgraft http' "/proc/$pid/cmdline" || children "$pid"
	done
}
has_other_child() { local now; now=$(http_child "$1") && [ -n "$now" ] && [ "$now" != "$2" ]; }

# $1: the release that the servers run; the other arguments are packages
install_under_load() {
	local running=$1 before child n
	shift

	before=$(postmasters)
	sudo dpkg -i "$@"
	writes_continue
	[ "$(postmasters)" = "$before" ]
	answers 'SELECT pgraft_get_version()' "$running"
	for n in 1 2 3; do
		child=$(http_child $n)
		kill -KILL "$child"
		await has_other_child $n "$child"
		await healthy $n
	done
	pgraftctl status -d "$db"
}

pgraftctl init -D 1 --pg-port 5431 --socket-directory /tmp
for n in 2 3; do
	pgraftctl join -D $n --node-id $n --port 700$n --pg-port 543$n --socket-directory /tmp --from 'host=/tmp port=5431'
done
for n in 3 2 1; do
	pg_ctl stop -D $n
	echo "pgraft.http_port = 800$n" >>$n/postgresql.conf
done
for n in 1 2 3; do
	pg_ctl start -D $n -l $n.log
done
all_stream
old=$(psql "$db" -Atc 'SELECT pgraft_get_version()')
psql "$db" -c 'CREATE TABLE orders (id serial PRIMARY KEY)' -c "SELECT pgraft_kv_put('kept', 'yes')"
: >acknowledged
clients=()
for n in 1 2; do
	bash -c 'until [ -e enough ]; do id=$(psql "$0" -Atqc "INSERT INTO orders DEFAULT VALUES RETURNING id") && echo "$id"; sleep 0.05; done' \
		"$db" >>acknowledged 2>>refused &
	clients+=($!)
done
writes_continue

# the steps of docs/operate/upgrade-pgraft.md
install_under_load "$old" ./*.deb
pgraftctl restart --rolling --yes -d "$db"
psql "$db" -c 'ALTER EXTENSION pgraft UPDATE'
await answers "SELECT count(*) FROM pgraft_releases() WHERE release = '$version'" 3
answers "SELECT extversion FROM pg_extension WHERE extname = 'pgraft'" "${version%.*}"
all_stream

# A later release has the same maintainer scripts, and another library for HTTP.
mkdir later
for package in ./*.deb; do
	dpkg-deb -R "$package" unpacked
	sed -i 's/^Version: .*/&+later/' unpacked/DEBIAN/control
	find unpacked -name pgraft_httpd.so -delete
	dpkg-deb --root-owner-group -Znone -b unpacked later
	rm -r unpacked
done
install_under_load "$version" later/*.deb
[ ! -e "$(pg_config --pkglibdir)/pgraft_httpd.so" ]

touch enough
wait "${clients[@]}"
psql "$db" -Atc 'TABLE orders' | sort >stored
[ -z "$(sort acknowledged | comm -23 - stored)" ]
answers "SELECT pgraft_kv_get('kept')" yes
echo "all $(wc -l <acknowledged) acknowledged rows are there"
