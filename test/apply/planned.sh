# A part of scripts/test-apply: maintenance, reboots and shutdowns cause no failover and no rewind.
# shellcheck shell=bash disable=SC2016,SC2154

planned_primary() { with_role t | grep .; }

# Runs a function for the primary under the drill.  It must cause one switchover, and nothing else.
planned_step() {
	local old epoch

	old=$(planned_primary)
	epoch=$(epoch_on "$old")
	begin_drill "$client; to='keepalives_idle=1 keepalives_interval=1 keepalives_count=10'"
	"$1" "$old"
	settled
	end_drills
	on "$old" 'pgraftctl history'
	[ "$(causes_after "$old" "$epoch")" = switchover ]
	[ "$(planned_primary)" != "$old" ]
	has_no_repair $servers
}

# The machine gets the primary and the virtual IP.
planned_gather() {
	local holder

	holder=$(holders)
	on "$holder" "pgraftctl switchover --yes $holder || psql -Atc 'SELECT pgraft_is_primary()' | grep -x t"
	settled
}

planned_maintenance() {
	local holder

	on "$1" "pgraftctl maintenance db$1 on"
	holder=$(holders)
	[[ $holder =~ ^[^$1]$ ]]
	restart_machine "$1"
	await "$1" 'curl 127.0.0.1:8009/readiness?for=address | grep maintenance'
	on "$1" "pgraftctl maintenance db$1 off"
	await_priority "$1" 100
	[ "$(holders)" = "$holder" ]
}

planned_reboot() {
	as_root "$1" 'systemctl poweroff' || true
	wait "${parent[$1]}" || true
	[[ $(holders) =~ ^[^$1]$ ]]
	boot "$1"
}

planned_restart() { as_root "$1" "systemctl restart $unit"; }

# Shuts all machines down, the primary's first and the others $1 seconds later, and boots them again.  $2 is a
# pattern for the number of switchovers.
planned_shutdown() {
	local n old epoch causes

	old=$(planned_primary)
	epoch=$(epoch_on "$old")
	for n in $servers; do
		as_root "$n" "systemd-run --timer-property=AccuracySec=1ms --on-active=$((3 + (n == old ? 0 : $1))) systemctl poweroff"
	done
	for n in $servers; do wait "${parent[$n]}" || true; done
	for n in $servers; do boot "$n"; done
	settled
	on "$old" 'pgraftctl history'
	causes=$(causes_after "$old" "$epoch")
	[[ $(grep -o switchover <<<"$causes" | wc -l) =~ ^$2$ ]]
	has_no_repair $servers
}

planned() {
	new_cluster
	planned_gather
	planned_step planned_maintenance
	planned_gather
	planned_step planned_reboot
	planned_step planned_restart
	planned_shutdown 0 0
	planned_shutdown 5 '[01]'
}
