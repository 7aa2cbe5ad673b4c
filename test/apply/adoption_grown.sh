# shellcheck shell=bash disable=SC2154,SC2016
# A part of scripts/test-apply: a server with years of its own configuration is adopted and moves to pgBackRest.
# That takes one restart, and leaves nothing for "status" or "check" to report.

# Includes in place of conf.d, libraries, a log directory, a user map, an archive script and two consumers of its WAL.
grown_server() {
	local n

	servers="1 2 3"
	for n in 1 2 3 4; do wipe $n; done
	find "$area/repository" -mindepth 1 -delete
	as_root 1 'install -d -o postgres /srv/wal /srv/logs/db; mkdir /etc/site; cd /etc/postgresql/17/main
		printf "%s\n" "#!/bin/sh" "cp \$1 \$2" | install /dev/stdin /usr/local/bin/push-wal
		printf "%s\n" "archive_mode = on" "archive_command = \"push-wal %p /srv/wal/%f\"" "wal_level = logical" "logging_collector = on" \
			"log_directory = \"/srv/logs/db\"" "shared_preload_libraries = \"pg_stat_statements, auto_explain\"" \
			"pg_stat_statements.track = all" "listen_addresses = \"*\"" "shared_buffers = 32MB" | tr \" "\047" >/etc/site/db.conf
		sed -i "/^log_line_prefix/d; s,conf[.]d,/etc/site," postgresql.conf
		printf "%s\n" "local all postgres peer map=ops" "local all shop scram-sha-256" "host all all 127.0.0.1/32 md5" \
			"local replication all peer" "hostssl all shop 10.77.0.0/24 scram-sha-256" >pg_hba.conf
		printf "%s\n" "ops root postgres" "ops postgres postgres" >>pg_ident.conf
		systemctl restart postgresql@17-main'
	on 1 "psql -v ON_ERROR_STOP=1 <<-'END'
		ALTER SYSTEM SET max_wal_senders = 5;
		ALTER SYSTEM SET restore_command = 'cp /srv/wal/%f %p';
		CREATE ROLE shop LOGIN REPLICATION PASSWORD 'secret';
		CREATE DATABASE shop OWNER shop;
		CREATE EXTENSION pg_stat_statements;
		CREATE TABLE ddl_history (tag text);
		CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO ddl_history VALUES (tg_tag); END';
		CREATE EVENT TRIGGER ddl_audit ON ddl_command_end EXECUTE FUNCTION audit();
		SELECT pg_create_logical_replication_slot('orders', 'test_decoding', failover => true);
		END
		mkdir stream; pg_receivewal -S outside --create-slot"
	as_root 1 'systemctl restart postgresql@17-main; systemd-run --uid postgres pg_receivewal -S outside -D /var/lib/postgresql/stream'
	as_root 4 "systemd-run --uid postgres pg_recvlogical --start -S orders -f /dev/null -s 1 -F 1 -d 'host=10.77.0.1 user=shop password=secret dbname=postgres'"
	await 1 "psql -Atc 'SELECT count(*) FROM pg_stat_replication' | grep -x 2"
	as_root 1 'pgraftctl describe --cluster 17/main >shop.conf; cat shop.conf'
	{
		sed '/^members/d; /^proxy.pool_mode/d' "$area/1/root/shop.conf"
		sed -n '/^```ini/,/^```/{/^```/d; p}' docs/deploy/existing-database.md
	} | install -m 666 /dev/stdin "$area/4/var/lib/postgresql/shop.conf"
}

starts() { enter 1 root "cat /srv/logs/db/* | grep -c 'starting PostgreSQL'"; }

adoption_grown() {
	local n before finding

	grown_server
	user_state >"$area/before"
	bundle true
	refused 2 --check 'nothing was modified'
	for finding in /usr/local/bin/push-wal /srv/wal /srv/logs/db; do said 2 "lacks the .*\"$finding\""; done

	bundle "sed -i '/^backup = none/,/^\$/c backup.path = /var/lib/pgbackrest' shop.conf"
	for n in 2 3; do as_root $n 'mkdir /srv/logs'; done
	apply 2 --check
	said 2 '^would change +/srv/logs/db'
	said 2 '^would change +.*pg_ident.conf: the user maps ops'
	apply 1 '--adopt --check'
	said 1 'own archiving ends with the restart'
	user_state | diff "$area/before" -

	before=$(starts)
	apply 1 --adopt
	for n in 2 3; do apply $n; done
	settled
	await 1 "psql -Atc \"SELECT detail FROM pgraft_health WHERE status <> 'ok'\" | (! grep .)"
	on 1 'pgraftctl status | tee status; if grep -i warning status; then exit 1; fi; pgraftctl check'
	apply 1 --adopt
	said 1 'client of the old address: shop@postgres from 10.77.0.4 .*slot orders'
	said 1 'client of the old address: postgres from this machine .*slot outside'
	if said 1 '^changed|^pending +(restart|setting|first)'; then exit 1; fi
	[ "$(starts)" = $((before + 1)) ]
	everywhere 'SHOW archive_command' 'pgbackrest --stanza=main archive-push %p'
	as_root 2 "psql -U postgres -c 'SELECT 1'"

	# no file of WAL is missing between the two archives
	on 1 'old=$(ls /srv/wal | tail -n 1 | cut -c 17-24); new=$(ls /var/lib/pgbackrest/archive/main/*/*/ | grep -E "^[0-9A-F]{24}" | cut -c 17-24 | sort | head -n 1)
		test $((0x$new)) -le $((0x$old + 1))'

	bundle "printf '%s\n' \"hba = 'hostssl shop later 10.9.0.0/16 scram-sha-256'\" \"ident = 'ops alice postgres'\" 'settings.work_mem = 9MB' >>shop.conf"
	apply_all
	everywhere "SELECT count(*) FROM pg_ident_file_mappings" 3
	on 1 'pgraftctl kv put color red'
	for n in $servers; do snapshot "$n"; done >"$area/cluster"
	apply 1 '--undo --check'
	for finding in 'virtual IP 10.77.0.100' 'rule: hostssl shop later' 'user map: ops alice' 'settings: .*work_mem' 'applications: 1$' \
		'needs a new base backup' 'keepalived.service' 'first undo db2, db3'; do
		said 1 "$finding"
	done
	if said 1 'rule: local all shop|settings: .*wal_level'; then exit 1; fi
	apply 3 '--undo --check'
	said 3 "its data in \"$data\" is deleted"
	for n in $servers; do snapshot "$n"; done | diff "$area/cluster" -

	for n in 3 2 1; do apply $n '--undo --yes'; done
	said 1 'The undo removes virtual IP'
	user_state | diff "$area/before" -
	on 1 "psql -Atc 'SHOW archive_command' | grep push-wal"
}
