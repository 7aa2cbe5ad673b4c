# All machines are lost, and "apply --restore" replaces the cluster from a directory: to the end of the archive
# with interruptions, and then twice to a point in time.  The other parts about restores share its functions.
# shellcheck shell=bash disable=SC2016,SC2154

replace='--restore=replace --yes'

add_order() { await 4 "$client; psql -c 'INSERT INTO orders SELECT $1 EXCEPT TABLE orders'"; }
has_orders() { await 4 "$client; psql -Atc 'TABLE orders ORDER BY 1' | xargs | grep -x '$1'"; }
archive_wal() { on "$(with_role t)" 'pgbackrest --stanza=main check'; }
has_no_findings() { everywhere "SELECT coalesce(string_agg(code, ' '), 'none') FROM pgraft_health WHERE status <> 'ok' AND check_name ~ 'archiv|backup|repo|login'" none; }

# pgBackRest chooses a backup by whole seconds, so this prints the beginning of the next one.
mark_time() { enter 1 postgres "psql -Atc \"SELECT t FROM date_trunc('second', now() + '1 s') t, pg_sleep_until(t)\""; }

# Order 1, a key, a setting and a rule are in the backup.  Order 2 is only in the archive, on a later timeline.
use_cluster() {
	add_order 1
	on 1 "pgraftctl kv put colour green; pgraftctl config set --yes work_mem=7MB; pgraftctl hba add --yes 'hostssl all mine 10.0.0.0/8 scram-sha-256'"
	as_root 1 'systemctl start pgraft-backup@full'
	before_second=$(mark_time)
	on 1 'psql -c "CREATE TABLE later ()"; pgraftctl switchover --yes 2'
	settled
	add_order 2
	archive_wal
}

# $1: commands for the workstation
lose_machines() {
	local n

	for n in $servers; do ip -n switch link set "port$n" down; done
	for n in $servers; do wipe "$n"; done
	for n in $servers; do ip -n switch link set "port$n" up; done
	bundle "${1:-true}"
	on 4 'cp secrets/proxies/ca.crt first-ca.crt'
}

# $1: the orders
is_restored() {
	is_one_cluster
	has_orders "$1"
	everywhere "SELECT pgraft_kv_get('colour'), current_setting('work_mem')" 'green|7MB'
	on 3 'pgraftctl hba show | grep mine'
	said 1 '^changed +first backup'
	has_no_findings
}

# Kills the restore on machine 1 as soon as the file $1 exists.
interrupt_restore() {
	as_root 1 "pgraftctl apply db1.bundle $replace & until [ -e $1 ]; do kill -0 \$!; sleep 0.02; done; kill -KILL \$!; wait"
}

restore() {
	local n file label before_fourth

	new_cluster
	use_cluster
	label=$(basename "$(readlink "$area/repository/backup/main/latest")")
	lose_machines
	refused 1 --restore=replace 'permanently gone'
	refused 1 "$replace --target-time 2999-01-01T00:00Z" 'in the future'
	apply 1 '--restore=replace --check'
	said 1 '^would change +restore'
	begin 2 "$replace"
	await_output 2 waiting
	refused 1 "$replace --timeout 8" 'join nor create.*answers on db3'
	begin 3 "$replace"
	for file in "$data"/pgsql_tmp.half/{base/1/1259,pgsql_tmp.fetched} "$data/PG_VERSION" "$data.pgraft"; do interrupt_restore "$file"; done
	refused 1 "$replace --target-time '$before_second'" 'restore with other options'
	apply 1 "$replace"
	finish 2 3
	is_restored '1 2'

	# a leftover option, on the members and on a rebuilt founder
	add_order 3
	apply_all "$replace"
	if said 1 '^(changed|pending)'; then exit 1; fi
	wipe 1
	bundle true
	apply 1 "$replace"
	said 1 '^skipped +restore'
	settled
	has_orders '1 2 3'
	before_fourth=$(mark_time)
	add_order 4
	archive_wal

	lose_machines 'rm -r secrets'
	as_root 1 'pg_dropcluster --stop 17 main; install -d -o postgres /srv/wal; pg_createcluster 17 main -- --waldir=/srv/wal; mkdir -m 700 /srv/wal/lost+found'
	apply_all "$replace --target-time '$before_second'"
	said 1 'gets the password of the bundle'
	is_restored 1
	on 1 "readlink $data/pg_wal | grep -x /srv/wal"

	# that was too early; the first backup reaches the later target only through the first restore's timelines
	lose_machines
	for n in 2 3; do begin $n "$replace --target-time '$before_second'"; done
	refused 1 "$replace --target-time '$before_second'" 'already restored to this point'
	for n in 2 3; do wipe $n; done
	bundle true
	apply_all "$replace --target-time '$before_fourth' --backup $label"
	is_restored '1 2 3'
}
