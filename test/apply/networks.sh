# An application is admitted only from its networks, also through the proxies.  Before "apply" narrows them, it
# names the connected clients that it would refuse, and asks.
# shellcheck shell=bash disable=SC2016,SC2154

set_networks() { bundle "sed -i '/^application.networks/d' shop.conf${1:+; echo \"application.networks = '$1'\" >>shop.conf}"; }
is_admitted() { await 4 "$client; psql -h $1 -p $2 -c 'SELECT 1'"; }
is_refused() {
	await 4 "$client; test $2 != 5432 || PGSSLROOTCERT=secrets/members/ca.crt; psql -h $1 -p $2 -c 'SELECT 1' 2>&1 | grep '$3'"
}

# $1: the answer to the question
apply_at_terminal() { as_root 1 "echo $1 | script -qec 'pgraftctl apply db1.bundle' said"; }

networks() {
	local n named='role "shop" in database "shop" from 10.77.0.4, through proxy "db2"'

	new_cluster
	as_root 1 'mkdir -p /dev/pts; mount -t devpts -o newinstance devpts /dev/pts; ln -sf pts/ptmx /dev/ptmx'
	on 4 "$client; sleep 900 | psql -h 10.77.0.2 -p 6433 -c '\\! touch connected' -f - >/dev/null 2>&1 &"
	await 4 'test -e connected'

	set_networks 10.77.0.0/28
	apply 1
	said 1 '^changed +authentication rules'
	if said 1 refuse; then exit 1; fi

	for n in $servers; do
		on 4 "$client; sleep 900 | PGSSLROOTCERT=secrets/members/ca.crt psql -h 10.77.0.$n -p 5432 -c '\\! touch direct$n' -f - >/dev/null 2>&1 & echo \$! >>direct.pids"
		await 4 "test -e direct$n"
	done
	set_networks 10.77.0.64/26
	snapshot 1 >"$area/before"
	apply 1 --check
	said 1 "$named"
	said 1 'from 10.77.0.4, connected to the primary'
	said 1 'from 10.77.0.4, connected to the standby at'
	on 4 'kill $(cat direct.pids)'
	said 1 '^would change +authentication rules'
	refused 1 '' "$named"
	said 1 'Use --yes'
	if apply_at_terminal n; then exit 1; fi
	said 1 'not confirmed'
	snapshot 1 | diff "$area/before" -
	is_admitted 10.77.0.2 6432

	# the only client is behind a proxy that does not answer
	as_root 2 'systemctl kill --kill-whom=main --signal=STOP pgraft-proxy'
	apply 1
	as_root 2 'systemctl kill --kill-whom=main --signal=CONT pgraft-proxy'
	said 1 'Proxy "db2" does not list its clients'
	said 1 '^pending +authentication rules'
	is_admitted 10.77.0.2 6432

	apply_at_terminal y
	said 1 "$named"
	as_root 1 "test \$(grep -c '$named' said) = 1"
	for n in $servers; do
		is_refused "10.77.0.$n" 6432 'login rejected'
		is_refused "10.77.0.$n" 6433 'login rejected'
		is_refused "10.77.0.$n" 5432 'pg_hba.conf rejects'
	done

	# a member's address is admitted only for its proxy
	await 3 "PGPASSWORD=any psql -h 10.77.0.1 -p 6432 -U shop -c 'SELECT 1' 2>&1 | grep 'login rejected'"

	# without networks, any address may use the proxies
	set_networks ''
	apply 2
	is_admitted 10.77.0.100 6432
	is_refused 10.77.0.1 5432 'no pg_hba.conf entry'

	set_networks 10.77.0.64/26
	apply 3 --yes
	said 3 "$named"
	is_refused 10.77.0.100 6432 'login rejected'
}
