# shellcheck shell=bash disable=SC2154
# A part of scripts/test-apply: the timer finds a missing mount, nothing creates a stanza on the local disk, and
# an unreadable repository blocks neither a setting nor a rebuild.

repository() {
	local finding="SELECT coalesce(code, status) FROM pgraft_health WHERE check_name = 'backups'"

	new_cluster
	as_root 2 'mount -t tmpfs -o uid=postgres tmpfs /var/lib/pgbackrest; systemctl restart pgraft-repository-check.timer'
	everywhere "$finding" repository_missing
	on 2 'pgraftctl switchover --yes 2'
	settled
	refused 2 '' 'error: the backup repository is empty'
	as_root 2 'if systemctl start pgraft-backup@full; then exit 1; fi; test -z "$(ls /var/lib/pgbackrest)"; umount -l /var/lib/pgbackrest'
	apply 2
	as_root 2 'systemctl start pgraft-backup@full'
	everywhere "$finding" ok

	chmod 0 "$area"/repository/{archive,backup}
	wipe 3
	bundle 'echo settings.work_mem = 7MB >>shop.conf'
	refused 3 --create 'error: could not read the backup repository'
	is_one_cluster
	everywhere 'SHOW work_mem' 7MB
	everywhere "$finding" repository_unavailable
	chmod 750 "$area"/repository/{archive,backup}
	apply_all
	everywhere "$finding" ok

	bundle 'echo backup.options.repo1-cipher-type = aes-256-cbc >>shop.conf'
	refused 2 '' 'nothing was modified'
	bundle "sed -i '/cipher/d; s,/var/lib/pgbackrest,&/moved,' shop.conf"
	apply 1
	apply 2
	said 2 '^changed +first backup'
	apply_all
	everywhere "$finding" ok
}
