# A part of scripts/test-apply: the members run under the service of another major version, as after
# "pgraftctl upgrade".  The image has only one version, so a drop-in creates that state.
# shellcheck shell=bash disable=SC2016,SC2154

former_service() {
	local former=pgraft@16-main units=/etc/systemd/system n

	new_cluster
	for n in $servers; do
		as_root "$n" "systemctl disable --now $unit; mv $units/$unit.service.d $units/$former.service.d
			sed -i 's,%I,17/main,' $units/$former.service.d/apply.conf; systemctl daemon-reload; systemctl enable --now $former"
		await_streaming "$n"
	done

	# without --restart, only the next boot changes
	processes 1 >"$area/before"
	for _ in 1 2; do
		apply 1
		said 1 "^pending +move to $unit"
		if said 1 "^unchanged +$unit"; then exit 1; fi
	done
	processes 1 | diff "$area/before" -
	as_root 1 "systemctl is-enabled $unit; ! systemctl is-enabled $former"

	# no member stops while another one is down
	n=$(with_role f | tail -n 1)
	as_root "$n" "systemctl stop $former"
	apply 1 '--restart --timeout 10'
	said 1 '^pending +move to .*not ready'
	processes 1 | diff "$area/before" -
	apply "$n" --check
	said "$n" "^pending +member db$n"
	apply "$n"

	begin_load
	apply_all --restart
	end_load
	settled
	for n in $servers; do
		as_root "$n" "test ! -e $units/$former.service.d; ! systemctl is-enabled $former && ! systemctl is-active $former"
	done
	changes_nothing

	# services that run without working
	as_root 1 'systemctl kill --kill-whom=main -s STOP pgraft-proxy'
	apply 1 --check
	said 1 '^pending +pgraft-proxy.service'
	as_root 1 "systemctl kill --kill-whom=main -s CONT pgraft-proxy; systemctl stop $unit
		systemd-run -u by-hand -p User=postgres -p Type=notify pgraftctl run --cluster 17/main"
	await_streaming 1
	refused 1 '--timeout 10' 'not under the service'
}
