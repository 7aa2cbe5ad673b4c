# The cron lines of restore.md refresh a staging copy on machines 5 and 6, twice.  Production cannot be discarded.
# shellcheck shell=bash disable=SC2016,SC2154

# $1: a machine; $2: the line's number
cron_line() { sed -n 's/^[0-9]* 5 \* \* 0 root //p' docs/operate/restore.md | sed -n "s/db5/db$1/; s,/mnt/production,/var/lib/pgbackrest,; $2p"; }

refresh() {
	local n order orders=1

	new_cluster
	add_order 1
	archive_wal
	as_root 1 'if pgraftctl discard db1.bundle --yes 2>said; then exit 1; fi; grep "is not disposable" said'
	for n in 5 6; do wipe $n; done
	bundle_staging 's/^backup.path.*/backup = none\ndisposable = on/; /^backup[.]/d'
	cp "$area/5/root/db5.bundle" "$area/1/root"
	as_root 1 'if pgraftctl discard db5.bundle --yes; then exit 1; fi'
	servers='5 6' apply_all '--restore=copy --from /var/lib/pgbackrest'

	for order in 2 3; do
		client=$staging_client add_order 9
		on 5 "pgraftctl kv put mine 1; pgraftctl hba add --yes 'hostssl all mine 10.0.0.0/8 scram-sha-256'"
		add_order $order
		archive_wal
		for n in 5 6 6; do as_root $n "$(cron_line $n 1)"; done
		as_root 6 "$(cron_line 6 2)" &
		as_root 5 "$(cron_line 5 2)"
		wait $!
		client=$staging_client has_orders "$orders $order"
		orders+=" $order"
		servers='5 6' everywhere "SELECT pgraft_kv_exists('mine'), (SELECT count(*) FROM pg_hba_file_rules WHERE 'mine' = ANY (user_name))" 'f|0'
	done
	has_orders "$orders"
	stop_staging
}
