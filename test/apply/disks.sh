# Data and WAL on disks of their own, in another layout on each machine, and the settings of a new cluster.
# shellcheck shell=bash disable=SC2016,SC2154

# Mounts what mkfs leaves.  $1: the machine; $2: the mount point
mount_disk() { as_root "$1" "mkdir -p $2; mount -t tmpfs -o mode=755 disk $2; mkdir -m 700 $2/lost+found"; }

prepare_disks() {
	as_root "$1" 'pg_dropcluster --stop 17 main; install -d -o postgres /var/lib/postgresql/17'
	mount_disk "$1" /srv/wal
	case $1 in
		1)
			mount_disk 1 "$data"
			as_root 1 "ln -s /srv/wal $data/pg_wal; chown -h postgres: $data/pg_wal" ;;
		2)
			mount_disk 2 /srv/data
			as_root 2 "$(sed -n '/^## Disks/,/^## /{/^sudo/{/pg_dropcluster/!p}}' docs/reference/cluster-file.md)" ;;
		3)
			mount_disk 3 "$data"
			as_root 3 "chown postgres: $data; mkdir $data/pg_wal; mount --bind /srv/wal $data/pg_wal" ;;
	esac
}

uses_disks() {
	local n

	for n in $servers; do
		await_streaming "$n"
		on "$n" 'cd $(psql -Atc "SHOW data_directory"); test $(stat -Lc %d pg_wal) = $(stat -c %d /srv/wal)
			ls -d /srv/wal/lost+found $(stat -c %m .)/lost+found'
		on "$n" "systemctl show -p RequiresMountsFor $unit | grep -E '/srv/wal|pg_wal'"
	done
}

refused_disks() {
	as_root 2 'touch /srv/wal/17/main/mine'
	refused 2 --create 'WAL directory .*"mine"'
	as_root 2 'rm /srv/wal/17/main/mine; mv /srv/wal/17 /srv/wal/away'
	refused 2 --create 'Mount its disk'
	as_root 2 'mv /srv/wal/away /srv/wal/17; chown root /srv/data/17'
	refused 2 --create 'cannot write'
	as_root 2 'eval "$(sed -n "s/.*run: //p" said)"'
	as_root 1 'touch /srv/wal/000000010000000000000007'
	refused 1 --create 'foreign file'
	as_root 1 'rm /srv/wal/000000010000000000000007'
}

disks() {
	local n

	bare_machines 's/^settings.*/settings.work_mem = 7MB/'
	for n in $servers; do
		prepare_disks "$n"
		as_root "$n" "sed 's/^MemTotal:.*/MemTotal: $((n * 1048576)) kB/' /proc/meminfo >meminfo; mount --bind meminfo /proc/meminfo"
	done
	refused_disks
	apply_all --create
	uses_disks
	for n in $servers; do
		said "$n" "^changed +defaults.*shared_buffers = $((n * 256))MB"
		on "$n" "psql -At -c'SHOW '{shared_buffers,work_mem,wal_compression,log_lock_waits} | xargs | grep -x '$((n * 256))MB 7MB lz4 on'"
	done
	apply_all
	if grep -E '^(changed|pending)' "$area"/[123]/root/said; then exit 1; fi

	# the primary is lost with its disks, and is rebuilt from the backup
	wipe 1
	prepare_disks 1
	as_root 1 "echo 'shared_buffers = 40MB' >>/etc/postgresql-common/createcluster.conf"
	bundle true
	apply 1
	on 1 'grep "restore command end: completed" /var/log/pgbackrest/main-restore.log; psql -Atc "SHOW shared_buffers" | grep -x 40MB'
	if as_root 1 "journalctl -u $unit | grep Cloning"; then exit 1; fi
	uses_disks
	[ "$(with_role t)" = 3 ] || on 3 'pgraftctl switchover --yes 3'
	await_streaming 3
	on 3 'pgraftctl reinit --yes 1'
	as_root 3 'systemctl start pgraft-backup@full'
	uses_disks
}
