# shellcheck shell=bash disable=SC2154,SC2016,SC2034
# A part of scripts/test-apply: the commands of docs/deploy/existing-database.md adopt a server that is in use.

old_address='export PGHOST=10.77.0.1 PGPASSWORD=secret PGCONNECT_TIMEOUT=3 PGSSLMODE=verify-full PGSSLROOTCERT=own-ca.crt'
new_address='export PGHOST=10.77.0.100 PGPORT=6432 PGPASSWORD=secret PGCONNECT_TIMEOUT=3 PGSSLMODE=verify-full PGSSLROOTCERT=secrets/proxies/ca.crt'

# Two applications, an MD5 role, a tablespace, an extension, a certificate and backups.
used_server() {
	local n

	servers="1 2 3"
	for n in 1 2 3 4; do wipe $n; done
	find "$area/repository" -mindepth 1 -delete
	as_root 1 "install -d -o postgres -m 700 /srv/fast /etc/own-tls
		printf '%s\n' [global] repo1-path=/var/lib/pgbackrest repo1-retention-full=1 start-fast=y [legacy] pg1-path=$data >/etc/pgbackrest.conf
		echo '0 3 * * * postgres pgbackrest --stanza=legacy backup' >/etc/cron.d/own-backup"
	on 1 "pgraftctl tls /etc/own-tls server=10.77.0.1; cp /etc/own-tls/ca.crt own-ca.crt
		for setting in listen_addresses='*' shared_buffers=32MB work_mem=5MB shared_preload_libraries=pg_stat_statements archive_mode=on \
			ssl_cert_file=/etc/own-tls/server.crt ssl_key_file=/etc/own-tls/server.key 'archive_command=pgbackrest --stanza=legacy archive-push %p'; do
			pg_conftool 17 main set \"\${setting%%=*}\" \"\${setting#*=}\"
		done
		printf '%s\n' 'hostssl shop shop 10.77.0.0/24 scram-sha-256' 'host crm crm 10.77.0.0/24 md5' >>/etc/postgresql/17/main/pg_hba.conf"
	as_root 1 'systemctl restart postgresql@17-main'
	on 1 "psql -v ON_ERROR_STOP=1 <<-'END'
		ALTER SYSTEM SET max_connections = 100;
		CREATE TABLESPACE fast LOCATION '/srv/fast';
		CREATE ROLE shop LOGIN PASSWORD 'secret';
		SET password_encryption = md5;
		CREATE ROLE crm LOGIN PASSWORD 'secret';
		CREATE DATABASE shop OWNER shop;
		CREATE DATABASE crm OWNER crm TABLESPACE fast;
		\\c crm
		CREATE EXTENSION hstore;
		SET ROLE crm;
		CREATE TABLE orders (id int, tags hstore);
		\\c shop
		SET ROLE shop;
		CREATE TABLE orders (id int);
		CREATE TABLE prices AS SELECT 42 AS price;
		END
		pgbackrest --stanza=legacy stanza-create; pgbackrest --stanza=legacy backup; psql shop -c 'DROP TABLE prices'"
	cp -p "$area"/{1,4}/var/lib/postgresql/own-ca.crt
	: >"$area/typed"
	typed as_root 1 'pgraftctl describe --cluster 17/main >shop.conf; cat shop.conf'
	{
		sed '/^members/d; /^proxy.pool_mode/d' "$area/1/root/shop.conf"
		sed -n '/^```ini/,/^```/{/^```/d; p}' docs/deploy/existing-database.md
	} | install -m 666 /dev/stdin "$area/4/var/lib/postgresql/shop.conf"
}

# Runs one of the commands that the adoption needs.  All others only test it.
typed() { echo "$*" >>"$area/typed"; "$@"; }

# The user's files, and the logins.
user_state() {
	enter 1 root "find /etc/postgresql /etc/pgbackrest* /etc/own-tls /etc/keepalived /etc/pgbouncer /etc/pgraft /etc/systemd/system /etc/cron.d \
		~postgres/.pgpass $data/*.conf $data/*.signal ! -type d -printf '%p %u %m ' -exec sh -c 'cksum <\$0' {} \; 2>/dev/null | sort"
	enter 1 postgres "psql -Atc 'SELECT rolname, rolpassword FROM pg_authid ORDER BY 1' -c '\\dx'"
}

started() { enter 1 postgres 'psql -Atc "SELECT pg_postmaster_start_time()"'; }

# Both applications insert rows at the address $1, each in a new connection.
begin_applications() {
	on 4 'rm -f stop; for name in shop crm; do : >$name.acknowledged; done; : >failures'
	limit=1800 enter 4 postgres "$1; for name in shop crm; do
		i=\$((\$(date +%s) % 100000 * 10000))
		until [ -e stop ]; do
			i=\$((i + 1))
			timeout 10 psql -qU \$name -c \"INSERT INTO orders VALUES (\$i)\" 2>/dev/null && echo \$i >>\$name.acknowledged || date +%s >>failures
			sleep 0.2
		done &
	done; wait" &
	load=$!
	await_applications
}
await_applications() {
	local name

	for name in shop crm; do
		await 4 "test \$(wc -l <$name.acknowledged) -gt $(($(enter 4 postgres "wc -l <$name.acknowledged") + 5))"
	done
}
end_applications() {
	await_applications
	on 4 'touch stop'
	wait "$load"
	on 4 "$1; for name in shop crm; do
		psql -AtU \$name -c 'SELECT id FROM orders' >rows; if grep -vxFf rows \$name.acknowledged; then exit 1; fi
	done; wc -l *.acknowledged failures"
}

adoption() {
	local n restarted old_backup

	used_server
	old_backup=$(basename "$area"/repository/backup/legacy/*F)
	begin_applications "$old_address"
	user_state >"$area/before"

	# nothing of the user's is overwritten
	on 4 'cp shop.conf draft.conf'
	bundle 'sed -i "/work_mem/d; /host crm/d; s/^backup.stanza.*/application.role = shop/; s,/srv/fast,/mnt/absent/fast," shop.conf'
	refused 1 --adopt 'nothing was modified'
	for finding in '^\+settings.work_mem' '^\+hba = .host crm' 'backup.stanza = .legacy' 'role "shop" has a password' server-ca.crt; do
		said 1 "$finding"
	done
	as_root 1 "printf '%s\n' exclude=a exclude=b >>/etc/pgbackrest.conf"
	refused 1 --adopt 'repeats an option'
	as_root 1 'sed -i /^exclude/d /etc/pgbackrest.conf'
	refused 1 --create 'use --adopt'
	refused 2 --adopt 'database is empty'
	refused 2 --check 'lacks the directory "/mnt/absent/fast"'
	as_root 2 'ln -s /etc /mnt/absent'
	refused 2 --check 'lacks the directory "/mnt/absent/fast"'

	on 1 'pgbackrest --stanza=legacy --type=full --no-expire-auto backup'
	bundle 'cp draft.conf shop.conf; cp own-ca.crt secrets/server-ca.crt'
	refused 1 --adopt 'backup.retention = 2'
	on 4 'rm -r secrets; sed -i "/^backup.retention/s/1/2/" shop.conf'

	typed on 4 'install -D own-ca.crt secrets/server-ca.crt'
	typed bundle true
	apply 2 --check
	said 2 '^would change +/srv/fast'
	as_root 2 'test ! -e /srv/fast'
	apply 1 '--adopt --check'
	said 1 'refuses role "crm", because it has an MD5 hash'
	said 1 '/etc/cron.d/own-backup'
	if said 1 'role "shop"'; then exit 1; fi
	user_state | diff "$area/before" -
	on 4 'test ! -s failures'

	typed apply 1 --adopt
	restarted=$(started)
	for n in 2 3; do typed apply $n; done
	settled
	everywhere "SELECT current_setting('work_mem'), current_setting('shared_preload_libraries') ~ 'pg_stat_statements'" '5MB|t'
	limit=600 enter 4 postgres "$old_address; PGAPPNAME=till psql -U shop -c 'SELECT pg_sleep(600)'" &
	await 1 "psql -Atc 'SELECT application_name FROM pg_stat_activity' | grep till"
	apply 1 --adopt
	said 1 '^pending +client of the old address: shop@shop from 10.77.0.4 \(till\)'
	if said 1 '^changed'; then exit 1; fi
	end_applications "$old_address"
	[ "$(with_role t) $(started)" = "1 $restarted" ]
	on 4 "cat failures; awk -v start=$(date -d "$restarted" +%s) '\$1 < start - 10 || \$1 > start + 10 { exit 1 }' failures"
	await 1 "psql -Atc \"SELECT detail FROM pgraft_health WHERE status <> 'ok'\" | (! grep .)"

	# from here on it is a cluster like any other
	typed on 1 "psql -c \"SET password_encryption = 'scram-sha-256'\" -c \"ALTER ROLE crm PASSWORD 'secret'\""
	cat "$area/typed"
	[ $((3 + $(wc -l <"$area/typed"))) -le 10 ]	# with the installation of the packages on each machine
	on 1 "psql -c \"SELECT pg_terminate_backend(pid, 9000) FROM pg_stat_activity WHERE application_name = 'till'\""
	begin_applications "$new_address"
	apply 1 --adopt
	if said 1 'client of the old address'; then exit 1; fi
	ip -n switch link set port1 down
	cut_power 1
	await_applications
	ip -n m1 address flush to 10.77.0.100
	ip -n switch link set port1 up
	boot 1
	settled
	end_applications "$new_address"
	refused 2 '--undo --yes' 'first switch over to it'
	refused 1 '--undo --yes' 'has other members'
	bundle 'sed -i "s/5MB/6MB/; /host crm/d" shop.conf'
	apply_all --yes
	everywhere 'SHOW work_mem' 6MB
	on 2 "psql -c \"ALTER SYSTEM SET archive_command = 'true'\" -c \"ALTER SYSTEM SET work_mem = '7MB'\""
	refused 2 --check 'would not archive.*archive_command'
	said 2 '^pending +setting work_mem: .*ALTER SYSTEM RESET work_mem'
	on 2 "psql -c 'ALTER SYSTEM RESET archive_command' -c 'ALTER SYSTEM RESET work_mem'"
	apply 2
	everywhere "SELECT count(*) FROM pg_hba_file_rules WHERE user_name = '{crm}'" 0

	on 2 "mkdir -m 700 old old.fast; pgbackrest --stanza=legacy --set=$old_backup --pg1-path=\$PWD/old --tablespace-map-all=\$PWD/old.fast --type=immediate --archive-mode=off restore
		echo port = 5499 >old/postgresql.conf; echo local all all peer >old/pg_hba.conf; /usr/lib/postgresql/17/bin/pg_ctl start -D old -l old.log || cat old.log"
	await 2 "psql -p 5499 shop -Atc 'TABLE prices' | grep -x 42"
}
