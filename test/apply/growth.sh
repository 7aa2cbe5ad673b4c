# shellcheck shell=bash disable=SC2016,SC2034,SC2154
# A part of scripts/test-apply: the cluster of the production page gets a read-only role, a delayed learner and
# settings for single members, and then a second site.  Each change is one edit.

await_value() { await "$1" "psql -Atc 'SHOW $2' | grep -x '$3'"; }
await_role() { everywhere "SELECT role FROM pgraft_get_nodes() WHERE name = '$1'" "$2"; }
add_lines() { bundle "printf '%s\n' $1 >>shop.conf"; }

grow_applications() {
	local reader='export PGPASSWORD=$(cat secrets/application.reports.password) PGUSER=Read\"er PGDATABASE=shop'

	on 4 "$client; psql -c 'CREATE SCHEMA \"a b\"; CREATE TABLE \"a b\".secret (); CREATE SEQUENCE s'"
	add_lines "applications.reports.{database=shop,read_only=on,role=shop,networks=10.77.0.0/24}"  2>&1 | grep 'belongs to the application'
	bundle "sed -i \"s/^applications.reports.role.*/applications.reports.role = 'Read\\\"er'/\" shop.conf"
	apply 2 --check
	said 2 '^would change +privileges of role Read"er'
	apply_all
	await 4 "$client; $reader; psql -c 'TABLE orders; TABLE \"a b\".secret; TABLE s'"
	on 4 "$client; psql -c 'REVOKE ALL ON \"a b\".secret FROM \"Read\"\"er\"'"
	changes_nothing
	on 4 "$client; $reader; for sql in 'TABLE \"a b\".secret' \"SELECT nextval('s')\" 'CREATE TABLE t ()' 'TRUNCATE orders'; do
		psql -c \"\$sql\" 2>&1 | grep 'permission denied'; done"

	on 4 "$client; psql -c 'GRANT INSERT ON orders TO \"Read\"\"er\"'"
	refused 1 '' 'can write'
	on 4 "$client; psql -c 'REVOKE INSERT ON orders FROM \"Read\"\"er\"'"

	# a new name would bring a new password
	bundle 'sed -i "s/^application[.]/applications.shop./" shop.conf'
	refused 1 '' 'application.shop.password'
	bundle 'cp secrets/application{,.shop}.password'
	apply_all
	on 4 "$client; psql -c 'TABLE orders'"
}

grow_members() {
	wipe 5
	servers="1 2 3 5"
	on 4 'sed -i "s/db1=/db5=10.77.0.5, &/" shop.conf'
	add_lines 'settings.work_mem=6MB members.db2.settings.{work_mem=7MB,pgraft.failover_priority=5} members.db5.learner=on \
		members.db5.settings.{recovery_min_apply_delay=1h,shared_buffers=16MB}'
	apply_all
	await_role db5 learner
	await_value 5 shared_buffers 16MB
	await_value 5 recovery_min_apply_delay 1h
	await_value 5 work_mem 6MB
	await_value 2 work_mem 7MB
	changes_nothing
	await_findings delayed
	on 1 'pgraftctl status; pgraftctl check; pgraftctl switchover --yes'
	[ "$(with_role t)" = 2 ]

	# the delayed member does not stream for an hour after its restart
	await 4 "$client; psql -c 'INSERT INTO orders VALUES (1)'"
	await 5 'psql -Atc "SELECT pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()" | grep -x t'
	as_root 5 "systemctl restart $unit"
	apply 5 '--timeout 60'

	# a copy of that primary does not inherit its values, and a rebuilt machine gets its own
	wipe 5
	bundle true
	apply 5
	await_value 5 work_mem 6MB
	await_value 5 recovery_min_apply_delay 1h
	await_role db5 learner

	bundle 'sed -i s/=16MB/=24MB/ shop.conf'
	apply 5 --check
	said 5 '^pending +restart of the members'
	bundle 'sed -i s/=24MB/=16MB/ shop.conf'

	bundle 'sed -i "/^members.db2.settings/d; /delay/d; s/db5.learner/db3.learner/" shop.conf'
	apply_all
	await_role db5 voter
	await_role db3 learner
	await_value 2 work_mem 6MB
	bundle 'sed -i "/^members[.]/d; s/db5=10.77.0.5, //" shop.conf'
	servers="1 2 3" apply_all
	on 2 'pgraftctl remove --yes db5'
	as_root 5 'systemctl stop pgraft-proxy'
	servers="1 2 3"
	await_role db3 voter
}

grow_sites() {
	local n

	make_sites_network
	clients_from 10.77.0.4
	for n in 5 6; do wipe $n; done
	describe_sites
	on 4 'cp shop.conf right.conf'
	bundle "sed -i \"s/'db1, db2, db3'/'db1, db3, db5'/; s/'db5, db6'/'db2, db6'/\" shop.conf"
	refused 1 '' 'the primary is at site "west"'
	bundle 'cp right.conf shop.conf'
	on 4 'openssl x509 -in secrets/proxies/front.crt -noout -checkip 10.88.0.101 | grep "does match"'
	apply_all --restart
	await_site east 3
	await 4 "$client; psql -h 10.88.0.101 -c 'INSERT INTO orders VALUES (1)'"
	changes_nothing
	bundle 'sed -i s/sites.east/sites.north/ shop.conf'
	refused 1 '' 'cannot move to "north"'
	bundle 'sed -i "s/sites.north/sites.east/; s/standby_sites = on/standby_sites = off/" shop.conf'
	apply 1
	for n in 5 6; do await_role "db$n" voter; done
	remove_sites_network
}

growth() {
	new_cluster
	grow_applications
	grow_members
	grow_sites
}
