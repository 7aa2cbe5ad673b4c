# The procedures of docs/operate work as printed, one after another on one cluster.  The part fails if it has not run
# each "sh" block of those pages.  The part "secrets" runs that page, t/manual/148 the block after a major upgrade,
# t/backup/989 the one with "restore-backup", and t/replication/778 those for pg_createsubscriber.
# shellcheck shell=bash disable=SC2016,SC2154

# Answers the questions that a reader would answer at a terminal.
confirming='export EDITOR=true
pgraftctl() { if [[ $(command pgraftctl "$@" --help) = *" -y, --yes"* ]]; then set -- "$@" --yes; fi; command pgraftctl "$@"; }'

# Runs the first block of the page $2 that contains $3, on machine $1.  $4: a script for sed that fills in the reader's values.
printed() {
	local page=docs/operate/$2.md line commands

	line=$(awk -v text="$3" '/^ *```/ { start = /```sh/ ? NR : 0; next } start && index($0, text) { print start; exit }' "$page")
	commands=$(sed "1,${line:?no block of $page contains $3}d; /^ *\`\`\`/Q; ${4:-}" "$page")
	echo "$page:$line" >>"$area/printed"
	echo "== server $1, $page:$line"
	if [[ $commands =~ ^\ *sudo ]]; then enter "$1" root "$commands"; else enter "$1" postgres "$confirming; $commands"; fi
}

# $1: an expression that the output of the block must match; the rest as for "printed"
prints() { printed "${@:2}" >"$area/output" || { cat "$area/output"; exit 1; }; grep -E "$1" "$area/output"; }

make_primary() { [ "$(with_role t)" = "$1" ] || on "$1" "pgraftctl switchover --yes $1"; settled; }
apply_as_printed() { printed "$1" maintenance 'pgraftctl apply' "s/db3/db$1/"; }
replace_machine() { wipe "$1"; bundle true; apply_as_printed "$1"; }
take_backup() { prints 'status: ok' "$1" backups 'pgraftctl backup'; has_no_findings; }

operate_diagnosis() {
	local text

	for text in 'pgraftctl history' pg_isready 'SELECT phase' pg_stat_pgraft_network wait_event cluster_uid replay_lag 'df -h' \
		pg_replication_slots 'repository check' pgraft_kv_usage worker_state; do
		printed 1 troubleshooting "$text" 's/^psql/& -v ON_ERROR_STOP=1/'
	done
	prints '10.77.0.100/' "$(holders)" troubleshooting readiness
	prints db3 2 monitoring status
	printed 2 configuration overruled
	printed 1 backups 'archive retry'
}

operate_maintenance() {
	local password

	printed 3 hba 'hba add'
	everywhere "SELECT string_agg(address, ' ') FROM pg_hba_file_rules WHERE address IN ('10.0.0.0', '10.9.0.0')" 10.0.0.0
	printed 3 maintenance 'switchover db2' "s/2030/$(date -d '2 years' +%Y)/"
	settled
	[ "$(with_role t)" = 2 ]
	printed 1 maintenance 'pgraftctl pause'
	printed 1 maintenance 'maintenance db3'
	printed 1 maintenance reinit
	printed 1 maintenance 'restart db3'
	make_primary 1

	password=$(cat "$area/2$data.pgpass")
	printed 2 maintenance main.pgpass
	[ "$(cat "$area/2$data.pgpass")" != "$password" ]
	prints 'Nothing to do' 2 troubleshooting rejoin
	settled
	on 3 'pgraftctl stop --cluster 17/main'
	printed 3 troubleshooting 'systemctl start'
	settled

	printed 1 replication 'CREATE ROLE'
	printed 4 replication pg_basebackup 's/^pg_basebackup/PGPASSWORD=change-me &/'
	on 4 "printf '%s\n' port=5499 max_{wal_senders,worker_processes}=20 >reports/postgresql.conf; echo local all all peer >reports/pg_hba.conf
		/usr/lib/postgresql/17/bin/pg_ctl start -D reports -l reports.log"
}

# The part "earlier_releases" has packages that differ.  The read replica follows the switchover.
operate_upgrade() {
	local n

	printed 2 upgrade-pgraft hold_level=on
	for n in 2 3 1; do
		[ $n != 1 ] || make_primary 2
		printed $n upgrade-pgraft 'restart pgraft@'
		settled
	done
	printed 2 upgrade-pgraft 'ALTER EXTENSION'
	printed 1 upgrade-pgraft pgraft-proxy
	everywhere 'SHOW pgraft.hold_level' on
	printed 2 upgrade-pgraft 'DROP EXTENSION' 's/^psql/& -v ON_ERROR_STOP=1/'
	printed 3 upgrade-pgraft 'reset pgraft.hold_level'
	everywhere 'SHOW pgraft.hold_level' off
	add_order 1
	await 4 "psql -p 5499 shop -Atc 'TABLE orders' | grep -x 1"
	on 4 '/usr/lib/postgresql/17/bin/pg_ctl stop -D reports'
}

# Between the backup and the target, max_connections is raised.  A hot standby would pause there, with the old price.
operate_restores() {
	local n target

	await 4 "$client; psql -c 'CREATE TABLE prices AS SELECT 1 AS price'"
	printed 1 configuration max_connections
	settled
	everywhere 'SHOW max_connections' 200
	await 4 "$client; psql -c 'UPDATE prices SET price = 2'"
	target="s/2030-01-31 14:30:00+00/$(mark_time)/"
	on 4 "$client; psql -c 'DROP TABLE prices'"
	add_order 2
	n=$(with_role t)

	# a refused target restores no table
	if printed "$n" restore scratch "s/2030-01-31/$(date -d '2 days' +%F)/" >"$area/output" 2>&1; then exit 1; fi
	grep 'in the future' "$area/output"
	on "$n" "psql shop -Atc \"SELECT to_regclass('prices') IS NULL\" | grep -x t"
	printed "$n" restore scratch "$target"
	on "$n" 'test ! -e scratch'
	on 4 "$client; psql -Atc 'TABLE prices' | grep -x 2"
	has_orders '1 2'

	printed "$n" restore 'pgraftctl restore' "$target"
	for n in $servers; do await "$n" "psql shop -Atc 'TABLE orders' | xargs | grep -x 1"; done
	await_streaming "$(with_role t)"
	on 1 'pgraftctl restart --rolling --yes'
	settled
	has_orders 1
	take_backup "$(with_role t)"
}

# Only db3 has order 2 when it fails, and the archive does not.
operate_forced_failover() {
	local hba=/etc/postgresql/17/main/pg_hba.conf

	make_primary 3
	on 3 "pgraftctl config set --yes pgraft.synchronous_mode=strict; sed -i '1i host replication all all reject' $hba
		psql -c 'ALTER SYSTEM SET archive_timeout = 0' -c 'SELECT pg_reload_conf(), pg_switch_wal()'"
	await 3 "psql -Atc 'SHOW archive_timeout' | grep -x 0"
	on 3 "psql -c 'SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_replication'"
	on 3 "psql shop -c 'INSERT INTO orders VALUES (2)'" &
	await 3 'pgraftctl status | grep commits_wait'
	printed 3 troubleshooting synchronous_mode=quorum
	wait $!
	on 3 "sed -i 1d $hba"
	cut_power 3
	ip -n m3 address flush to 10.77.0.100
	await 2 'pgraftctl status | grep too_few_members'
	printed 2 disaster-recovery allow-data-loss
	has_orders 1
	boot 3
	settled
	printed 3 disaster-recovery pg_dump "s/main.old/$(basename "$area/3$data".before-epoch-*[0-9])/"
	on 3 'grep -x 2 orders.sql'

	# db3 was unfit with that rule, and remains so until it has checked again
	everywhere "SELECT string_agg(DISTINCT status, ',') FROM pgraft_health WHERE check_name = 'fitness'" ok
}

# $1: the remaining member; the others: the lost ones
lose_majority() {
	local n

	for n in "${@:2}"; do ip -n switch link set "port$n" down; done
	for n in "${@:2}"; do cut_power "$n"; ip -n "m$n" address flush to 10.77.0.100; done
	await "$1" 'pgraftctl status | grep -e --allow-data-loss'
	for n in "${@:2}"; do ip -n switch link set "port$n" up; done
}

# First a standby remains, one machine is replaced, and one returns.  Then the primary remains.
operate_lost_majority() {
	make_primary 3
	add_order 3
	await 2 "psql shop -Atc 'TABLE orders' | grep -x 3"
	lose_majority 2 1 3
	printed 2 disaster-recovery 'pgraftctl recover'
	add_order 4
	replace_machine 1
	boot 3
	await 3 'pgraftctl status | grep cluster_replaced'
	printed 3 disaster-recovery 'mv -T'
	apply_as_printed 3
	settled
	printed 3 disaster-recovery pg_dump
	on 3 "grep -x '[0-9]' orders.sql | xargs | grep -x '1 3'"
	take_backup 2

	lose_majority 2 1 3
	printed 2 disaster-recovery 'pgraftctl recover'
	add_order 5
	replace_machine 1
	replace_machine 3
	make_primary 1
	has_orders '1 3 4 5'
	take_backup 1
}

operate_members() {
	on 3 "pgraftctl stop --cluster 17/main; rm -r $data.pgraft"
	printed 3 disaster-recovery 'mv -T'
	apply_as_printed 3
	settled
	changes_nothing

	cut_power 3
	ip -n m3 address flush to 10.77.0.100
	printed 2 maintenance 'pgraftctl remove'
	servers='1 2'
	bundle 'sed -i "s/, db3=10.77.0.3//" shop.conf'
	apply_all
	everywhere 'SELECT count(*) FROM pgraft_get_nodes()' 2
	add_order 6
}

# Prints the page and line of each block that no other test runs.
blocks_to_run() {
	awk '/^ *```sh/ { block = FILENAME ":" FNR; next }
		FILENAME ~ /disaster-recovery/ && /restore-backup/ || FILENAME ~ /replication/ && /~\/analytics/ { block = "" }
		/^ *```/ && block { print block; block = "" }' docs/operate/*.md | grep -vE '/(secrets|upgrade-postgresql)\.md:'
}

operate() {
	new_cluster
	operate_diagnosis
	operate_maintenance
	operate_upgrade
	operate_restores
	operate_forced_failover
	operate_lost_majority
	operate_members
	if blocks_to_run | grep -vxFf "$area/printed"; then
		echo 'These blocks have not run.'
		exit 1
	fi
}
