# A staging copy is made and used on machines 5 and 6, and production's repository stays unchanged.
# shellcheck shell=bash disable=SC2016,SC2154

staging_client='export PGPASSWORD=$(cat staging/application.password) PGHOST=10.77.0.101 PGPORT=6432 PGUSER=shop
	export PGSSLMODE=verify-full PGSSLROOTCERT=staging/proxies/ca.crt PGCONNECT_TIMEOUT=3'

# $1: a script for sed that changes production's file
bundle_staging() {
	local n

	on 4 "sed \"s/^cluster.*/cluster = staging/; s/^members.*/members = 'db5=10.77.0.5, db6=10.77.0.6'/; s,100/24,101/24,; $1\" shop.conf >staging.conf
		pgraftctl bundle staging.conf staging"
	for n in 5 6; do cp "$area/4/var/lib/postgresql/staging/db$n.bundle" "$area/$n/root"; done
}

stop_staging() { local n; for n in 5 6; do as_root $n "systemctl stop keepalived pgraft-proxy $unit"; done; }
production_files() { find "$area/repository/shop" -printf '%p %s %C@\n' | sort; }

staging() {
	local n production copy='--restore=copy --from /var/lib/pgbackrest/shop'
	local own='s,pgbackrest/shop,pgbackrest/staging,; /max_prepared/d'

	bare_machines 's,/var/lib/pgbackrest,&/shop,'
	on 1 'mkdir /var/lib/pgbackrest/{shop,staging}'
	bundle 'echo settings.max_prepared_transactions = 5 >>shop.conf'
	apply_all --create
	is_one_cluster
	on 1 "pgraftctl config set --yes 'pgraft.poolers=host=10.77.0.4 port=6432 user=admin' \
			'archive_command=pgbackrest --stanza=main --repo1-path=/var/lib/pgbackrest/shop archive-push %p'
		psql -v ON_ERROR_STOP=1 shop -c \"ALTER SYSTEM SET restore_command = 'pgbackrest --stanza=main --repo1-path=/var/lib/pgbackrest/shop archive-get %f %p'\" \
			-c \"CREATE ROLE mine LOGIN PASSWORD 'secret'\" -c \"BEGIN; CREATE TABLE prepared (); PREPARE TRANSACTION 'open'\" \
			-c \"CREATE SUBSCRIPTION feed CONNECTION 'host=10.77.0.4' PUBLICATION feed WITH (connect = false)\" -c 'ALTER SUBSCRIPTION feed ENABLE'"
	use_cluster
	production=$(identifier 1)
	for n in 1 3 2; do as_root $n "systemctl stop $unit"; done
	production_files >"$area/production"

	for n in 5 6; do wipe $n; done
	bundle_staging ''
	refused 5 "$replace" 'cannot replace cluster "shop"'
	refused 5 "$copy --timeout 5" 'repository of its own'
	bundle_staging "$own"
	refused 5 '--restore=copy --from /var/lib/pgbackrest/staging' 'no backup to restore'
	on 4 'cp secrets/application.password staging'
	bundle_staging "$own"
	begin 6 "$copy"
	refused 5 "$copy" 'role "shop" the same password'
	wipe 6
	on 4 'rm staging/application.password'
	bundle_staging "$own"
	servers='5 6' apply_all "$copy"
	client=$staging_client has_orders '1 2'
	[ "$(identifier 5)" != "$production" ]
	servers='5 6' everywhere "SELECT pgraft_kv_get('colour'), current_setting('work_mem'), current_setting('pgraft.poolers'), subenabled, subslotname,
		(SELECT count(*) FROM pg_settings WHERE setting ~ 'pgbackrest/shop') FROM pg_subscription" 'green|7MB||f||0'
	on 5 "psql -Atc 'SELECT rolname FROM pg_authid WHERE rolpassword IS NOT NULL ORDER BY 1' | xargs | grep -x 'pgraft_db5 pgraft_db6 pgraft_proxy postgres shop'
		psql shop -c \"COMMIT PREPARED 'open'\"; pgraftctl config set --yes work_mem=8MB"
	on 4 "$staging_client; PGPASSWORD=\$(cat secrets/application.password) psql -c '' 2>&1 | grep 'authentication failed'; psql -c 'TRUNCATE orders'"
	await 5 'pgraftctl switchover --yes 2'
	client=$staging_client add_order 9
	as_root 6 'systemctl start pgraft-backup@full'
	on 6 'pgbackrest info | grep -c "full backup" | grep -x 2'
	servers='5 6' has_no_findings
	servers='5 6' apply_all '--restore=copy --from /gone'
	client=$staging_client has_orders 9
	stop_staging

	production_files | diff "$area/production" -
	for n in $servers; do as_root "$n" "systemctl start $unit"; done
	settled
	has_orders '1 2'
	archive_wal
}
