# The packages of release 1.6 set up a cluster.  It is upgraded under the drill, as docs/operate/upgrade-pgraft.md says,
# and "apply" then changes no password, port, mode or setting.  The rules wait until the proxies are upgraded, too.
# shellcheck shell=bash disable=SC2016,SC2154

# Prints what "apply" must leave as it is.  pgraft computes the omitted settings from the roles and the free space,
# and the proxy's option --virtual-ip is new.
configuration() {
	local n

	for n in $servers; do
		enter "$n" postgres "psql -At -c 'SELECT rolname, rolpassword FROM pg_authid WHERE rolcanlogin ORDER BY 1' \
			-c 'SELECT type, database, user_name, address, netmask, auth_method FROM pg_hba_file_rules' \
			-c \"SELECT name, setting, pending_restart FROM pg_settings WHERE (source <> 'default' OR pending_restart)
				AND coalesce(sourcefile, '') !~ 'pgraft.auto.conf|pg_replslot' AND source <> 'override' ORDER BY 1\"
			cat .pgpass; find /etc/pgbackrest -type f -exec cat {} +" | sed "s/^/$n: /"
		enter "$n" root 'cat /etc/pgraft/apply/proxy/password; echo; systemctl cat pgraft-proxy | tail -n 2' |
			sed -E 's/ --virtual-ip \S*10.77.0.100\S*//'
		nsenter --net="/run/netns/m$n" ss -Hltn | awk '{ print $4 }' | sort -u
	done
}

# $1: the release; $2: a script for sed that changes the page's file
set_up_with_release() {
	local n packages=$root.shared/deb-$1

	[ -d "$packages" ] || SUITES=trixie STEPS=release RELEASE=$1 scripts/test-packages
	bare_machines "$2"
	for n in 1 2 3 4; do
		cp "$packages"/*.deb "$area/$n/root"
		as_root $n "dpkg --purge postgresql-17-pgraft pgraft-common; dpkg --install *.deb; pgraftctl --version | grep -F $1."
	done
	bundle 'rm -r secrets'
	on 4 'cp secrets/proxies/ca.crt first-ca.crt'
	apply_all --create
	settled
	await 4 "$client; psql -c 'CREATE TABLE IF NOT EXISTS orders (id int)'"
}

# $1: the pool mode.  In session mode, a switchover ends the sessions of pgbench and of one insert at most.
switch_over() {
	on 4 'test ! -s failures'
	on "$(with_role t)" 'pgraftctl switchover --yes'
	settled
	await_rows
	[ "$1" != session ] || on 4 'test $(grep -cx pgbench failures) -le 1; test $(grep -cvx pgbench failures) -le 1; : >failures'
}

# $1: the release that they run; $2: the pool mode
upgrade_members() {
	local n primary

	as_root 4 'dpkg --install /packages/*pgraft*.deb'
	begin_drill "$client; to=tcp_user_timeout=3000"
	for n in $servers; do as_root "$n" 'dpkg --install /packages/*pgraft*.deb'; done
	primary=$(with_role t)
	for n in $(with_role f) $primary; do
		[ "$n" != "$primary" ] || switch_over "$2"
		as_root "$n" "systemctl restart $unit"
		settled
		await_rows
	done
	on "$(with_role t)" 'psql -c "ALTER EXTENSION pgraft UPDATE"'
	everywhere "SELECT installed_version = default_version AND default_version <> '$1' FROM pg_available_extensions WHERE name = 'pgraft'" t
}

keeps_configuration() {
	apply_all
	cat "$area/1/root/said"
	said 1 '^pending +authentication rules'
	said 1 '^pending +restart of the proxy'
	if grep -hE '^(pending|changed +(role|settings|defaults|authentication|restart))' "$area"/[123]/root/said |
		grep -vE '^pending +(authentication rules|restart of the proxy)'; then exit 1; fi
	configuration | diff "$area/configuration" -
}

# "apply" stops until the file names a mode.  $1: the mode that the proxies have had
choose_pool_mode() {
	snapshot 1 >"$area/before"
	refused 1 --restart 'names no pool mode'
	snapshot 1 | diff "$area/before" -
	bundle "echo 'proxy.pool_mode = $1' >>shop.conf"
	sed -i "/--tls-name front/s/\$/ --pool-mode $1/" "$area/configuration"
}

# $1 and $2: as for set_up_with_release; $3: the resulting pool mode; $4: shared_buffers and wal_compression
upgrade_from() {
	local n tuning="SELECT current_setting('shared_buffers'), current_setting('wal_compression')"

	set_up_with_release "$1" "$2"
	everywhere "$tuning" "$4"
	configuration >"$area/configuration"
	grep -x "3: shared_buffers|$((${4%%MB*} * 128))|f" "$area/configuration"
	begin_load
	upgrade_members "$1" "$3"
	grep -q '^proxy.pool_mode' "$area/4/var/lib/postgresql/shop.conf" || choose_pool_mode "$3"
	keeps_configuration
	bundle true
	keeps_configuration
	end_load
	on 4 'test ! -s failures'

	for n in $servers; do as_root "$n" 'systemctl restart pgraft-proxy'; done
	await 4 "$client; psql -Atc 'SHOW pgraft.proxy_pool_mode' | grep -x $3"
	as_root 1 'grep -aq -e --virtual-ip /proc/$(systemctl show -P MainPID pgraft-proxy)/cmdline'
	apply 1
	said 1 '^changed +authentication rules'
	end_drills
	await 4 "$client; psql -c 'INSERT INTO orders VALUES (0)'"
	as_root "$(with_role t)" 'systemctl start pgraft-backup@full'
	everywhere "SELECT string_agg(DISTINCT status, ',') FROM pgraft_health WHERE check_name = 'backups'" ok

	# a rebuilt machine gets the settings of the others
	wipe 1
	bundle true
	apply 1
	settled
	everywhere "$tuning" "$4"
}

earlier_releases() {
	upgrade_from 1.6 '' session '32MB|lz4'
	upgrade_from 1.6 '/pool_mode/d' transaction '32MB|lz4'
}
