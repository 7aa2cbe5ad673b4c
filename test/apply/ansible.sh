# The playbooks of deploy/ansible, through ssh and sudo from machine 4, with real reboots.  Machine 5 is first a witness, and later at a second site.
# shellcheck shell=bash disable=SC2016,SC2154,SC2034

# ---- tools ----

# Lets the workstation log in to these machines as "admin", and gives them a package to update.
admit_workstation() {
	local n

	for n; do
		as_root "$n" "useradd -m admin; echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
			install -D -o admin <(echo '$(cat "$area/4/var/lib/postgresql/.ssh/id_ed25519.pub")') ~admin/.ssh/authorized_keys
			systemctl enable --now ssh; rm -f /etc/apt/sources.list.d/* /var/lib/apt/lists/*_*
			echo 'deb [trusted=yes] file:/srv/packages ./' >/etc/apt/sources.list" >/dev/null
		offer_package "$n" 1
		as_root "$n" 'dpkg -i /srv/packages/sample.deb'
	done
}

# Offers machine $1 version $2 of the package "sample".  $3: commands that its installation runs
offer_package() {
	local source=$area/$1/srv/sample/DEBIAN

	mkdir -p "$source" "$area/$1/srv/packages"
	printf '%s\n' 'Package: sample' "Version: $2" 'Architecture: all' 'Maintainer: nobody' 'Description: sample' >"$source/control"
	printf '#!/bin/sh\n%s\n' "${3:-}" | install /dev/stdin "$source/postinst"
	enter "$1" root 'cd /srv/packages; dpkg-deb -b ../sample sample.deb >/dev/null
		{ cat ../sample/DEBIAN/control; stat -c "Size: %s" sample.deb; echo Filename: ./sample.deb
			echo "SHA256: $(sha256sum <sample.deb | cut -c -64)"; } >Packages'
}

# The inventory knows db1 by its name and db2 by another.  The other machines come only from the cluster file.
ansible_machines() {
	bare_machines
	on 4 'rm -r secrets; ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519; echo StrictHostKeyChecking accept-new >.ssh/config
		printf "%s\n" "db1 ansible_host=10.77.0.1" "second ansible_host=10.77.0.2 pgraft_member=db2" \
			"[all:vars]" ansible_user=admin ansible_become=true >hosts'
	rm "$area"/[123]/root/db?.bundle
	admit_workstation 1 2 3
}

begin_playbook() {
	echo "== ansible-playbook $1.yml ${2:-}"
	limit=1800 enter 4 postgres "echo \$\$ >playbook.pid
		exec env --default-signal=INT LC_ALL=C.UTF-8 ansible-playbook -i hosts /usr/share/pgraft/ansible/$1.yml -e pgraft_file=shop.conf ${2:-}" \
		>"$area/played" 2>&1 &
	playing=$!
	rebooted=
}

# Boots each machine that has shut down, until the playbook ends or prints $1.  Fails if two are down together.
attend_playbook() {
	local n down

	while [ -d "/proc/$playing" ] && ! { [ -n "${1:-}" ] && grep -q "$1" "$area/played"; }; do
		down=$(for n in $servers; do [ -d "/proc/${parent[$n]}" ] || echo "$n"; done)
		if [ -n "$down" ]; then
			[ "$(wc -w <<<"$down")" = 1 ]
			rebooted+=$down
			ip -n "m$down" address flush to 10.77.0.100
			ip -n "m$down" address flush to 10.88.0.101
			boot "$down"
		fi
		sleep 0.2
	done
}

played() { grep -qE "$1" "$area/played" || { cat "$area/played"; exit 1; }; grep -E "$1" "$area/played" | tail -n 5 | cut -c -200; }
finish_playbook() { attend_playbook; wait "$playing" || { cat "$area/played"; exit 1; }; played ' ok=.* failed=0 '; }
playbook() { begin_playbook "$@"; finish_playbook; }
playbook_fails() { begin_playbook "$1" "$2"; attend_playbook; if wait "$playing"; then cat "$area/played"; exit 1; fi; played "$3"; }
interrupt_playbook() { attend_playbook "$1"; on 4 'kill -INT $(cat playbook.pid)'; if wait "$playing"; then exit 1; fi; }
recaps_no_change() { if grep -E ' changed=[1-9]' "$area/played"; then exit 1; fi; }
secrets_state() { enter 4 postgres 'find secrets -type f | sort | xargs sha256sum'; }

# A machine stores the application's password only as a hash, so it stands for a bundle.  So does the beginning of one in base64.
has_left_no_bundle() {
	local n

	enter 4 postgres 'cat secrets/application.password; head -c 30 secrets/db1.bundle | base64' >"$area/traces"
	if grep -lFf "$area/traces" -f <(enter 4 postgres 'cat secrets/*.password') "$area/played"; then exit 1; fi
	for n in $servers; do
		cp "$area/traces" "$area/$n/traces"
		as_root "$n" 'if grep -rlsFf /traces -D skip /run /tmp /var/tmp /var/log /root /home /etc | grep .; then exit 1; fi
			if journalctl --all | grep -Ff /traces; then exit 1; fi; test ! -e ~admin/.ansible'
	done
	on 4 'test -z "$(find /tmp -maxdepth 1 -name "pgraft-check.*")"'
}

boot_ids() { local n; for n in $servers; do enter "$n" root 'cat /proc/sys/kernel/random/boot_id'; done; }
sample_versions() { local n; for n in $servers; do enter "$n" root 'dpkg-query -Wf "\${Version}" sample'; done; }
last_epoch() { enter 1 postgres 'psql -Atc "SELECT max(epoch) FROM pgraft_history"'; }

begin_watching() {
	local n

	epoch=$(last_epoch)
	began=$(date +%s)
	monitors=()
	: >"$area/addresses"
	for n in $servers; do
		ip -n "m$n" -o monitor address > >(sed -u "s/^/machine $n: /" >>"$area/addresses") &
		monitors+=($!)
	done
	begin_drill "$client; to=tcp_user_timeout=3000"
}

# No commit is lost, the primary has moved once and without a rewind, and each virtual IP in $@ once or twice.
judge_update() {
	local n address moves

	end_drills
	kill "${monitors[@]}"
	on 1 "pgraftctl history | tail -n 20; psql -Atc \"SELECT string_agg(kind, ' ') FROM pgraft_history WHERE epoch > $epoch\" | grep -x switchover"
	for n in $servers; do
		as_root "$n" "journalctl -u $unit --since @$began >journal; grep -q 'ready to accept' journal; if grep -E 'Rewinding|Cloning' journal; then exit 1; fi"
	done
	for address in "$@"; do
		grep -F " $address/" "$area/addresses"
		moves=$(grep -F " $address/" "$area/addresses" | grep -cv Deleted)
		echo "The virtual IP $address has moved $moves times."
		[ "$moves" -le 2 ]
	done
}

# ---- steps ----

ansible_creation() {
	local n

	ansible_machines
	playbook_fails apply '' 'is not the secrets directory of a cluster'
	playbook apply '-e pgraft_create=true --check'
	played '^second .* changed=1 '
	on 4 'test ! -e secrets'

	# With one fork, db1 waits for the others when Ctrl-C comes.  The next run completes the cluster.
	begin_playbook apply '-e pgraft_create=true --forks 1 --limit localhost,db1 -vvv'
	interrupt_playbook 'TASK .*Wait for pgraftctl apply'
	as_root 1 'pgrep -f "^pgraftctl apply -"'
	has_left_no_bundle
	playbook apply '-e pgraft_create=true --forks 1 -vvv'
	played 'host=10.77.0.100 port=6432'
	has_left_no_bundle
	on 4 'cp secrets/proxies/ca.crt first-ca.crt'
	is_one_cluster

	{ for n in $servers; do snapshot "$n"; done; secrets_state; } >"$area/before"
	playbook apply '-e pgraft_create=true -e pgraft_restart=true'
	recaps_no_change
	{ for n in $servers; do snapshot "$n"; done; secrets_state; } | diff "$area/before" -
}

ansible_changes() {
	local n

	on 4 'echo settings.work_mem = 7MB >>shop.conf'
	{ for n in $servers; do snapshot "$n"; done; secrets_state; } >"$area/before"

	# Ctrl-C comes while a dry run has its copy of the secrets
	as_root 4 'printf "#!/bin/sh\n%s\n" "[ \$1 = bundle ] || exec $(command -v pgraftctl) \"\$@\"; touch /tmp/bundling; sleep 600" |
		install /dev/stdin /usr/local/bin/pgraftctl'
	begin_playbook apply --check
	await 4 'test -e /tmp/bundling; ls /tmp/pgraft-check.*/application.password'
	interrupt_playbook 'TASK .*Run pgraftctl bundle'
	await 4 'test -z "$(find /tmp -maxdepth 1 -name "pgraft-check.*")"'
	as_root 4 'rm /usr/local/bin/pgraftctl'

	playbook apply '--check -e pgraft_renew=true'
	played 'settings: work_mem|"settings"'
	{ for n in $servers; do snapshot "$n"; done; secrets_state; } | diff "$area/before" -
	playbook apply "-e '{pgraft_reason: \"a \$HOME; b\"}'"
	everywhere 'SHOW work_mem' 7MB
	on 1 "pgraftctl history --actions | grep -F 'a \$HOME; b'"

	# one command for new passwords, a new machine, a restart, and a setting that only the restart makes known
	wipe 5
	admit_workstation 5
	on 4 "rm secrets/*.password; printf '%s\n' \"witnesses = 'db5=10.77.0.5'\" settings.pg_stat_statements.track=all \
		\"settings.shared_preload_libraries = 'pgraft, pg_stat_statements'\" >>shop.conf"
	playbook apply '-e pgraft_restart=true -vvv'
	everywhere 'SHOW pg_stat_statements.track' all
	everywhere "SELECT role FROM pgraft_get_nodes() WHERE name = 'db5'" witness
	is_one_cluster
	servers="$servers 5" has_left_no_bundle

	on 4 'cp shop.conf good.conf; echo locale = C >>shop.conf'
	playbook_fails apply -vvv 'error: .locale. cannot be changed'
	has_left_no_bundle

	# a change that would refuse a connected client needs its confirmation
	limit=1800 enter 4 postgres "$client; echo \$\$ >client.pid; exec env --default-signal=INT psql -c 'SELECT pg_sleep(1800)'" &
	await "$(with_role t)" "psql -Atc \"SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'\" | grep 1"
	on 4 'sed s,10.77.0.0/24,10.9.0.0/24, good.conf >shop.conf'
	playbook_fails apply '' '^For --yes, give the playbook: -e pgraft_yes=true'
	on 1 'if pgraftctl hba show | grep 10.9.0.0; then exit 1; fi'
	playbook apply '-e pgraft_yes=true'
	on 1 'pgraftctl hba show | grep 10.9.0.0'
	on 4 'kill -INT $(cat client.pid) || true'

	# the others get the change, but do not restart
	as_root 3 'systemctl stop ssh'
	on 4 'rm -f .ansible/cp/*; cp good.conf shop.conf; echo settings.max_files_per_process = 900 >>shop.conf'
	for n in $servers; do processes "$n"; done >"$area/before"
	playbook_fails apply '-e pgraft_restart=true' '^db3 .* unreachable=1'
	everywhere "SELECT pending_restart FROM pg_settings WHERE name = 'max_files_per_process'" t
	for n in $servers; do processes "$n"; done | diff "$area/before" -
	playbook_fails update '' '^db3 .* unreachable=1'
	[ -z "$rebooted" ]
	as_root 3 'systemctl start ssh'
}

# The primary and the virtual IP begin on different machines.  The reboots also apply the pending setting.
ansible_update() {
	local n holder primary

	holder=$(holders)
	primary=$((holder % 3 + 1))
	make_primary $primary
	local servers="$servers 5"
	for n in $servers; do offer_package "$n" 2; done
	boot_ids >"$area/before"

	on 1 'pgraftctl pause'
	playbook_fails update '' cluster_paused
	on 1 'pgraftctl resume; pgraftctl maintenance '$((primary % 3 + 1))' on'
	playbook_fails update '' "db$((primary % 3 + 1)) is in maintenance"
	on 1 'pgraftctl maintenance '$((primary % 3 + 1))' off'
	on 4 'echo db3 ansible_host=10.77.0.1 >mistaken'
	playbook_fails update '-i mistaken' 'Correct the inventory'

	# strict mode needs a standby to spare, or the user's consent
	on 1 'pgraftctl config set --yes pgraft.synchronous_mode=strict pgraft.synchronous_standbys=2'
	servers='1 2 3' everywhere 'SELECT sync_mode, sync_standbys FROM pg_stat_pgraft_ha' 'strict|2'
	playbook_fails update '' "commits would wait while db$holder reboots"
	playbook update '--check -e pgraft_accept=commits_wait'
	on 1 'pgraftctl config set --yes --reset pgraft.synchronous_standbys'
	servers='1 2 3' everywhere 'SELECT sync_mode, sync_standbys FROM pg_stat_pgraft_ha' 'strict|1'
	playbook update --check
	on 1 'pgraftctl config set --yes --reset pgraft.synchronous_mode'
	played "db$holder, db$primary\""
	boot_ids | diff "$area/before" -
	[ "$(sample_versions)" = 1111 ]

	# the holder's pgraftctl takes no reason, like that of release 1.6
	as_root "$holder" 'printf "#!/bin/sh\nreal=%s\n%s\n" "$(command -v pgraftctl)" "case \"\$*\" in
		maintenance*--reason*) exit 2 ;; maintenance*--help) \$real \"\$@\" | sed s/--reason// ;; *) exec \$real \"\$@\" ;; esac" |
		install /dev/stdin /usr/local/bin/pgraftctl'
	on "$holder" 'if pgraftctl maintenance --help | grep -e --reason; then exit 1; fi'

	# while the first machine gets its packages, somebody else stores the progress
	offer_package $((primary % 3 + 1)) 2 "cd /; runuser -u postgres -- sh -c 'pgraftctl kv put pgraft/update \"\$(pgraftctl kv get pgraft/update)\"'"
	playbook_fails update '' 'Another run of this playbook has taken the update over'
	[ -z "$rebooted" ]

	begin_watching
	playbook update '-e pgraft_reason=patchday'
	as_root "$holder" 'rm /usr/local/bin/pgraftctl'
	on 1 'pgraftctl history --actions | grep patchday'
	judge_update 10.77.0.100
	[ "$rebooted" = "$((primary % 3 + 1))5$holder$primary" ]
	[ "$(sample_versions)" = 2222 ]
	servers='1 2 3' everywhere 'SHOW max_files_per_process' 900
}

# The package keeps the second machine's member from starting.  After the repair, Ctrl-C ends a run in the primary's turn.
ansible_failed_update() {
	local n sick primary first

	primary=$(with_role t)
	sick=$((primary % 3 + 1))
	local servers="$servers 5"
	for n in $servers; do offer_package "$n" 3; done
	offer_package $sick 3 "systemctl disable $unit"

	begin_watching
	begin_playbook update '-e pgraft_timeout=90'
	attend_playbook
	if wait "$playing"; then exit 1; fi
	played "db$sick has not returned healthy"
	[[ $rebooted = *$sick && $rebooted != *$primary* ]]
	on "$primary" "pgraftctl status | grep 'db$sick .*maintenance'; dpkg-query -Wf '\${Version}' sample | grep -x 2"
	first=${rebooted%"$sick"}
	playbook_fails update '-e pgraft_timeout=5' 'no machine was updated'
	[ -z "$rebooted" ]

	as_root $sick "systemctl enable --now $unit"
	begin_playbook update
	interrupt_playbook "TASK .*Update the packages of db$primary"
	[[ $rebooted = $sick* && $rebooted != *[$first$primary]* ]]
	playbook update
	[ "$rebooted" = "$primary" ]
	judge_update 10.77.0.100
	[ "$(sample_versions)" = 3333 ]
	on 1 'if pgraftctl status | grep maintenance; then exit 1; fi; test -z "$(pgraftctl kv ls pgraft/update)"'
}

# A standby site with a delayed member, and a member that commits do not wait for.  Each site has its own virtual IP.
ansible_sites() {
	local n

	ansible_machines
	for n in 5 6; do wipe $n; done
	admit_workstation 5 6
	make_sites_network
	describe_sites
	on 4 'sed -i s,10.77.0.0/24,10.1.0.0/16, shop.conf
		printf "members.%s\n" db6.settings.recovery_min_apply_delay=1h db3.settings.pgraft.primary_candidate=off >>shop.conf'
	playbook apply '-e pgraft_create=true'
	on 4 'cp secrets/proxies/ca.crt first-ca.crt'
	await_site east 3
	playbook apply
	recaps_no_change
	await 1 "psql -Atc \"SELECT synchronous FROM pgraft_ha_members() WHERE name = 'db3'\" | grep -x f"
	begin_watching
	playbook update
	judge_update 10.77.0.100 10.88.0.101
	[ "$(grep -o . <<<"$rebooted" | sort | xargs)" = "$servers" ]

	# db6 streams again only when its delay has passed
	on 6 'pgraftctl status | grep no_wal_delayed; psql -c "ALTER SYSTEM SET recovery_min_apply_delay = 0" -c "SELECT pg_reload_conf()"'
	await_site east 3
	remove_sites_network
}

ansible_adoption() {
	ansible_machines
	on 2 "psql -c 'CREATE TABLE mine AS SELECT 42'"
	enter 2 root 'pgraftctl describe --cluster 17/main' | sed "s/^members.*/members = 'db1=10.77.0.1, db2=10.77.0.2, db3=10.77.0.3'/" \
		>"$area/4/var/lib/postgresql/shop.conf"
	playbook_fails apply '-e pgraft_adopt=db9' 'pgraft_adopt must be one of db1, db2, db3'
	playbook apply '-e pgraft_adopt=db2 --check'
	playbook apply '-e pgraft_adopt=db2'
	settled
	everywhere 'TABLE mine' 42
	playbook apply '-e pgraft_adopt=db2'
	recaps_no_change

	# a playbook of one's own, with the inventory's hosts
	on 4 'echo "[{hosts: all, gather_facts: false, roles: [{role: pgraft, pgraft_file: shop.conf}]}]" >own.yml
		echo settings.work_mem = 9MB >>shop.conf
		LC_ALL=C.UTF-8 ANSIBLE_ROLES_PATH=/usr/share/pgraft/ansible/roles ansible-playbook -i hosts own.yml >own.log 2>&1 || { cat own.log; exit 1; }'
	everywhere 'SHOW work_mem' 9MB
}

ansible() {
	ansible_creation
	ansible_changes
	ansible_update
	ansible_failed_update
	ansible_sites
	ansible_adoption
}
