# shellcheck shell=bash disable=SC2016,SC2154
# A part of scripts/test-apply: one file has two sites and three applications.  The first site is lost, the second
# takes over, and the first returns, each under the drill.  The file is never edited.

# Gives machines 5 and 6 a network of their own, and machine 4 an address in each application's network.
make_sites_network() {
	local n

	for n in 5 6; do
		ip -n "m$n" address flush dev eth0
		ip -n "m$n" address add "10.88.0.$n/24" dev eth0
	done
	for n in 1 2 3 5 6; do ip -n "m$n" route replace default dev eth0; done
	for n in 1 2; do ip -n m4 address replace "10.$n.0.4/32" dev eth0; done
	clients_from 10.1.0.4
}

remove_sites_network() {
	local n

	for n in 5 6; do cut_power $n; done
	for n in 1 2 3 4 5 6; do
		ip -n "m$n" address flush dev eth0
		ip -n "m$n" address add "10.77.0.$n/24" dev eth0
	done
}

clients_from() { local net; for net in 10.77.0.0/24 10.88.0.0/24; do ip -n m4 route replace $net dev eth0 src "$1"; done; }

# Replaces the lines of the workstation's file that the page on sites shows.
describe_sites() {
	local file=$area/4/var/lib/postgresql/shop.conf

	sed -i '/^members/d; /^proxy.address/d' "$file"
	sed -n '/^```ini/,/^```/{/^```/d; p}' docs/deploy/second-site.md >>"$file"
	servers="1 2 3 5 6"
}

# $1: an application.  Prints the commands that set its password, and in $to the string that "apply" has printed.
login_of() {
	echo "export PGPASSWORD=\$(cat secrets/application.$1.password); cp secrets/proxies/ca.crt .
		to='$(grep -A 1 "^Clients of \"$1\"" "$area/1/root/said" | tail -n 1)'"
}

# $1: the site of the primary and the voters; $2: their number
await_site() {
	everywhere "SELECT count(*) FILTER (WHERE role = 'voter'), count(*) FILTER (WHERE role = 'voter' AND tags ~ 'site=$1')
		FROM pgraft_get_nodes() JOIN (SELECT node_id, tags FROM pg_stat_pgraft_ha_members) t USING (node_id)" "$2|$2"
	await "$(with_role t)" "psql -Atc \"SELECT count(*) FROM pgraft_ha_members() WHERE state = 'streaming'\" | grep -x $(($(wc -w <<<"$servers") - 1))"
}

# $1: the codes that health is to report on each member
await_findings() {
	local n

	for n in $servers; do
		await "$n" "pgraftctl status || true; psql -Atc \"SELECT string_agg(DISTINCT code, ' ') FROM pgraft_health WHERE status <> 'ok'\" | grep -x '$1'"
	done
}

# $1: a virtual IP; $2: a pattern for the servers that its readers get
check_readers() {
	await 4 "$reports; for i in \$(seq 20); do psql \"\$to host=$1\" -Atc 'SELECT inet_server_addr()'; done | grep -cx '$2' | grep -x 20"
}

check_applications() {
	local host

	on 4 "$shop; psql \"\$to\" -c 'CREATE SCHEMA sales; CREATE TABLE sales.orders AS SELECT 1 AS id'"
	await 4 "$reports; psql \"\$to\" -Atc 'TABLE sales.orders' | grep -x 1"
	on 4 "$reports; psql \"\$to port=6432\" -c 'DELETE FROM sales.orders' 2>&1 | grep 'permission denied'
		psql \"\$to\" -c 'TABLE pg_authid' 2>&1 | grep 'permission denied'"
	for host in 10.77.0.100 10.88.0.101 '10.77.0.2 port=5432 sslrootcert=secrets/members/ca.crt'; do
		clients_from 10.2.0.4
		on 4 "$crm; psql \"\$to host=$host\" -c 'SELECT'; if psql \"\$to host=$host dbname=shop\" -c 'SELECT'; then exit 1; fi"
		on 4 "$shop; if psql \"\$to host=$host\" -c 'SELECT'; then exit 1; fi"
		clients_from 10.1.0.4
		on 4 "$shop; psql \"\$to host=$host\" -c 'SELECT'"
		on 4 "$crm; if psql \"\$to host=$host\" -c 'SELECT'; then exit 1; fi"
	done
}

# A standby site is asynchronous.  The drill is held until it has all commits, so that any loss is a fault.
lose_first_site() {
	local n primary

	primary=$(with_role t)
	on 4 'kill -STOP $(cat drill.pid)'
	await "$primary" "psql -Atc \"SELECT count(*) FROM pg_stat_activity WHERE usename = 'shop' AND state <> 'idle'\" | grep -x 0"
	servers="5 6" everywhere "SELECT pg_last_wal_receive_lsn() >= '$(enter "$primary" postgres 'psql -Atc "SELECT pg_current_wal_flush_lsn()"')'" t
	for n in 1 2 3; do ip -n switch link set "port$n" down; done
	for n in 1 2 3; do cut_power $n; ip -n "m$n" address flush to 10.77.0.100; done
	on 4 'kill -CONT $(cat drill.pid)'
	servers="5 6"
}

# The primary takes a backup, and a standby restores it.
check_backups() {
	local primary

	primary=$(with_role t)
	as_root "$primary" 'systemctl start pgraft-backup@full'
	on "$primary" "psql -c 'SELECT pg_switch_wal()'; pgbackrest --stanza=main check
		pgbackrest --stanza=main info | grep 'wal start' | tail -n 1 | grep \" \$(psql -Atc 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)')\""
	as_root "$(with_role f | tail -n 1)" 'systemctl start pgraft-restore-test'
	everywhere "SELECT count(*) FROM pgraft_health WHERE check_name = 'backups' AND status <> 'ok'" 0
	on "$primary" 'psql -Atc "SELECT status, detail FROM pgraft_health WHERE check_name = \$\$restore test\$\$" | grep ^ok'
}

sites() {
	local n shop crm reports

	make_sites_network
	bare_machines '/^application/d'
	for n in 5 6; do wipe $n; done
	describe_sites
	bundle "printf 'applications.%s\n' shop.networks=10.1.0.0/16 crm.networks=10.2.0.0/16 reports.{database=shop,read_only=on,networks=10.1.0.0/16} >>shop.conf"
	apply_all --create
	shop=$(login_of shop) crm=$(login_of crm) reports=$(login_of reports)
	await_site east 3
	changes_nothing
	for n in $servers; do await "$n" 'curl -f 127.0.0.1:8008/metrics 127.0.0.1:8009/readiness'; done
	await 4 "$shop; psql \"\$to host=10.88.0.101\" -c SELECT && psql \"\$to host=10.77.0.100\" -c SELECT"
	check_applications
	check_readers 10.77.0.100 '10.77.0.[23]'
	check_readers 10.88.0.101 '10.88.0.[56]'

	begin_drill "$shop"
	lose_first_site
	on 5 'pgraftctl failover --site west --allow-data-loss --yes'
	end_drills
	check_backups
	apply_all
	for n in $servers; do if said "$n" '^changed'; then exit 1; fi; done

	begin_drill "$shop"
	for n in 1 2 3; do ip -n switch link set "port$n" up; boot $n; done
	servers="1 2 3 5 6"
	await_site west 2
	end_drills

	begin_drill "$shop"
	on 5 'pgraftctl switchover --site east --yes'
	await_site east 3
	end_drills
	check_backups
	changes_nothing
	await_findings ''
	remove_sites_network
}
