# Debian machines with a real systemd, for scripts/test-systemd, scripts/test-apply and scripts/test-vm.  They are
# namespaces on overlays of the bare Debian 13 of scripts/test-packages, in memory.  Needs root, and a file system of
# type cgroup2.
#
#	ROOTS=...	where scripts/test-packages has its machines (build/roots)
#	REUSE=1		take the packages that it has built last
#	IMAGE=...	a layer on that Debian in which systemd and /packages/*.deb are installed already
#	limit=...	seconds that one command on a machine may take (240)
#	patience=...	seconds that a wait may take (90)
#	NICE=...	the command that runs apt (nice)
#
# The script sets "unit" to the members' service.
# shellcheck shell=bash disable=SC2016

if [ $$ -ne 1 ]; then
	[ -n "${REUSE:-}${IMAGE:-}" ] || SUITES=trixie STEPS=deb scripts/test-packages
	area=$(mktemp -d)
	groups=$(findmnt -nfo TARGET -t cgroup2)$(sed -n 's/^0:://p' /proc/self/cgroup)/pgraft-$$
	mkdir "$groups"
	trap 'find "$groups" "$area" -depth -type d -delete' EXIT

	# all processes and mounts end with this process
	unshare --pid --fork --kill-child --mount-proc "scripts/${0##*/}" "$area" "$groups"
	exit
fi
area=$1
groups=$2
root=$(realpath "${ROOTS:-build/roots}/trixie")
data=/var/lib/postgresql/17/main
servers="1 2 3"
way_in=()
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8

# ---- machines ----

overlay() {
	mkdir "$area/$1"{,.changes,.work}
	mount -t overlay overlay -o "lowerdir=$2,upperdir=$area/$1.changes,workdir=$area/$1.work" "$area/$1"
	mount -t tmpfs -o mode=755 tmpfs "$area/$1/dev"
	cp -a /dev/{null,zero,full,random,urandom,tty,fd,stdin,stdout,stderr} "$area/$1/dev"
}

# $1: the commands that install /packages/*.deb
make_image() {
	mount -t tmpfs tmpfs "$area"
	[ -n "${IMAGE:-}" ] || install_packages "$1"
	cp -a "${IMAGE:=$area/image.changes}/var/lib/pgbackrest" "$area/repository"
}

install_packages() {
	local image=$area/image

	overlay image "$root"
	mount -t proc -o ro proc "$image/proc"
	printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$image/usr/sbin/policy-rc.d"
	mkdir "$image/packages"
	cp "$root.shared"/deb/*.deb "$image/packages"
	${NICE:-nice} chroot "$image" sh -ec 'export DEBIAN_FRONTEND=noninteractive
		apt-get update
		eval "$0"
		apt-get clean
		rm /usr/sbin/policy-rc.d' "$1" >"$area/log" 2>&1 || { cat "$area/log"; exit 1; }
	umount -R "$image"
}

make_machine() {
	overlay "$1" "$IMAGE:$root"
	echo localhost >"$area/$1/etc/hostname"
	echo 127.0.0.1 localhost >"$area/$1/etc/hosts"
	mount --bind "$area/repository" "$area/$1/var/lib/pgbackrest"
}

make_network() {
	mount -t tmpfs tmpfs /run
	ip netns add switch
	ip -n switch link add bridge0 up type bridge
	for n in 1 2 3 4 5 6; do
		ip netns add "m$n"
		ip -n switch link add "port$n" up master bridge0 type veth peer name eth0 netns "m$n"
		ip -n "m$n" address add "10.77.0.$n/24" dev eth0
		ip -n "m$n" link set eth0 up
	done
}

# The kernel's settings, clock and modules are out of the machine's reach.  Each boot has its own id.
boot() {
	(
		group=$(mktemp -d -p "$groups")
		chmod 755 "$group"
		echo 0 >"$group/cgroup.procs"
		cd "$area/$1" || exit
		exec nsenter --net="/run/netns/m$1" unshare --mount --uts --ipc --cgroup --pid --fork sh -ec '
			mount -t proc proc proc
			mount --bind -o ro proc/sys proc/sys
			cat proc/sys/kernel/random/uuid >dev/boot_id
			mount --bind -o ro dev/boot_id proc/sys/kernel/random/boot_id
			mkdir -p dev/pts
			mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
			ln -sf pts/ptmx dev/ptmx
			mount -t sysfs -o ro sysfs sys
			mount --bind "$0" sys/fs/cgroup
			pivot_root . mnt
			umount -l /mnt
			mount --make-rshared /	# for the credentials of services
			exec env -i container=pgraft setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio /usr/lib/systemd/systemd
		' "$groups/$(sed -n 's/^0::.*\///p' /proc/self/cgroup)"
	) </dev/null &
	parent[$1]=$!
	await "$1" 'systemctl is-active multi-user.target'
}

first_process() { tr -d ' ' <"/proc/${parent[$1]}/task/${parent[$1]}/children"; }
cut_power() { kill -KILL "$(first_process "$1")"; wait "${parent[$1]}" || true; }
restart_machine() { as_root "$1" 'systemctl poweroff' || true; wait "${parent[$1]}" || true; boot "$1"; }

# In a scope, as the commands of a login are.
enter_namespaces() (
	pid=$(first_process "$1")
	[ "$(cat "/proc/$pid/comm")" = systemd ] || exit 1
	echo 0 >"/proc/$pid/root/sys/fs/cgroup/init.scope/cgroup.procs" || exit 1
	exec timeout "${limit:-240}" nsenter -a -t "$pid" systemd-run -q --scope --expand-environment=no runuser -l "$2" -c "set -e; $3" </dev/null
)
# enter MACHINE USER COMMANDS: runs the commands there.  scripts/virtual-machines.sh has another way in.
enter() { "${way_in[$1]:-enter_namespaces}" "$@"; }
as_root() { echo "== server $1 # $2"; enter "$1" root "$2"; }
on() { echo "== server $1 \$ $2"; enter "$1" postgres "$2"; }

await() {
	local end=$((SECONDS + ${patience:-90}))

	until enter "$1" postgres "$2" >"$area/log" 2>&1; do
		[ $SECONDS -lt $end ] || { echo "timed out on server $1: $2"; cat "$area/log"; exit 1; } >&2
		sleep 0.5
	done
}

show_logs() {
	for n in $servers; do
		as_root "$n" "journalctl -n 15 -u ${unit:?} -u pgraft-proxy; tail -n 15 /var/log/postgresql/*main.log" || true
	done
	echo FAILED
}

# ---- the cluster ----

# apply MACHINE [OPTIONS]: applies the bundle in root's home.  "begin" does that in the background, until "finish".
apply() { as_root "$1" "set -o pipefail; pgraftctl apply db$1.bundle ${2:-} 2>&1 | tee said"; }
begin() { rm -f "$area/$1/root/said"; apply "$@" >"$area/apply$1" & applying[$1]=$!; }
finish() { local n; for n; do wait "${applying[n]}" || { cat "$area/apply$n"; exit 1; }; done; }
apply_all() { local n; for n in $servers; do begin "$n" "${1:-}"; done; for n in $servers; do finish "$n"; done; }

# Fails if one of these machines has repaired its server since it booted.
has_no_repair() {
	local n

	for n; do
		as_root "$n" "journalctl -b -u $unit >journal; grep -q 'the server in' journal; if grep 'repairing it' journal; then exit 1; fi"
	done
}

# $1: "t" for the primary, "f" for the standbys
with_role() {
	for n in $servers; do
		[ "$(enter "$n" postgres 'psql -Atc "SELECT pgraft_is_primary()"' 2>&1)" != "$1" ] || echo "$n"
	done
}

epoch_on() { enter "$1" postgres 'psql -Atc "SELECT epoch FROM pg_stat_pgraft_ha"'; }

# Prints the causes of the epochs after $2, as "pgraftctl history" on machine $1 shows them.
causes_after() {
	enter "$1" postgres 'pgraftctl history --format tsv' |
		awk -F '\t' -v after="$2" 'NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; next } $at["epoch"] > after { print $at["cause"] }' | xargs
}

await_streaming() {
	await "$1" 'pgraftctl status; psql -Atc "SELECT count(*) FROM pgraft_ha_members() WHERE synchronous AND state = \$\$streaming\$\$" | grep -x 2'
}

# All members work, and each one runs in its service.
settled() {
	local n

	for n in $servers; do
		await "$n" "systemctl is-active $unit; grep /$unit.service /proc/\$(head -1 $data/postmaster.pid)/cgroup"
		await_streaming "$n"
	done
}

# ---- drills on machine 4 ----

declare -A drills=()

# Begins a drill.  $1: commands that prepare its login, and set "to" to its connection string; $2: its name, if it is
# one of several
begin_drill() {
	local name=${2:-drill}

	drill_login=$1
	limit=3600 enter 4 postgres "$1
		sh -c 'echo \$\$ >$name.pid; exec env --default-signal=INT pgraftctl drill --duration 1h -d \"\$0\"' \"\$to\"
		exit" >"$area/$name" 2>&1 &
	drills[$name]=$!
	await_drills
}

# Waits until each drill has committed 100 more rows.
await_drills() {
	local counts="psql \"\$to\" -Atc \"SELECT format('SELECT count(*) FROM %s;', oid::regclass) FROM pg_class
		WHERE relname ~ '^pgraft_drill_' AND relkind = 'r' ORDER BY relname\" | psql \"\$to\" -At"

	await 4 "$drill_login; $counts >counts; test \$(wc -l <counts) -eq ${#drills[@]}"
	await 4 "$drill_login; $counts | paste - counts | awk -F '\t' '\$1 > \$2 + 100 { n++ } END { exit n != ${#drills[@]} }'"
}

# Ends the drills, and fails unless each has passed.
end_drills() {
	local name status=0

	await_drills
	for name in "${!drills[@]}"; do
		on 4 "kill -INT \$(cat $name.pid)"
		wait "${drills[$name]}" || status=1
		cat "$area/$name"
	done
	drills=()
	return $status
}
