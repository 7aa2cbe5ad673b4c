# shellcheck shell=bash disable=SC2016,SC2154
# A part of scripts/test-apply: with backup.from_standby, a backup copies a standby, also after a renewal of the
# certificates.  It falls back to the primary, and the key can be turned off again.

standby_backups() {
	local finding="SELECT coalesce(code, status) FROM pgraft_health WHERE check_name = 'backups'"
	local n

	new_cluster '$a backup.from_standby = on'
	on 1 'psql -Atc "SELECT pgraft_is_primary()" | grep -x t || pgraftctl switchover --yes 1'
	settled
	on 1 'pgraftctl backup 2>&1 | grep "replay on the standby reached"'
	changes_nothing
	bundle true --renew
	apply_all
	on 1 'pgraftctl backup 2>&1 | grep "replay on the standby reached"'
	everywhere "$finding" ok

	for n in 2 3; do as_root $n 'systemctl stop pgraft-backup-server'; done
	as_root 1 'systemctl start pgraft-backup@full'
	everywhere "$finding" backup_from_primary

	bundle "sed -i /from_standby/d shop.conf"
	apply_all
	as_root 1 'if pgrep -f "^/usr/bin/pgbackrest server"; then exit 1; fi; test -z "$(ls /etc/pgraft/apply/backup)"'
	as_root 1 'systemctl start pgraft-backup@full'
	everywhere "$finding" ok
}
