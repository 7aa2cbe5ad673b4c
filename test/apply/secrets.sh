# A stale copy of the secrets directory is refused, and a lost one is replaced as docs/operate/secrets.md says.
# shellcheck shell=bash disable=SC2016,SC2154

# $1: the number of a block of commands on that page
secrets_block() { awk -v wanted="$1" '/^```/ { inside = /^```sh/ && ++n == wanted; next } inside' docs/operate/secrets.md; }

stale_secrets() {
	local n

	on 4 'cp -a secrets stale'
	bundle "printf '%s\n' 'new:pass\\word' | tee secrets/{postgres,application}.password"
	apply 1
	bundle 'mv secrets current; mv stale secrets; echo settings.work_mem = 80MB >>shop.conf'
	bundle 'sed -i s/80MB/8MB/ shop.conf'

	# machine 2 has missed the new password, so it cannot ask the primary
	for n in 1 2; do
		snapshot $n >"$area/before"
		refused $n '--timeout 5' 'stale copy'
		snapshot $n | diff "$area/before" -
	done
	on 4 "grep -l $(sed -n 's/.*contains "\(.*\)".*/\1/p' "$area/1/root/said") {current,secrets}/manifest | xargs | grep -x current/manifest"
	bundle 'rm -r secrets; mv current secrets'
	apply_all
	everywhere 'SHOW work_mem' 8MB
	await 4 "$client; psql -c 'TABLE orders'"
}

lost_secrets() {
	local n round

	for n in $servers; do processes "$n"; done >"$area/before"
	on 4 'mv secrets/application.password .; rm -r secrets'
	(
		commands=$(secrets_block 1)
		ssh() { enter "${1#db}" root "${*:2}"; }
		cd "$area/4/var/lib/postgresql" || exit
		eval "$commands"
		chown -R --reference=. secrets
	)
	bundle 'mv application.password secrets'
	begin_load
	apply_all --check
	if grep '^would change' "$area"/[123]/root/said | grep -v /manifest; then exit 1; fi
	for round in 2 3 4; do
		bundle "$(secrets_block $round)"
		apply_all
		on 4 'cp secrets/proxies/ca.crt next.crt; mv next.crt first-ca.crt'
	done
	end_load
	on 4 'test ! -s failures'
	for n in $servers; do processes "$n"; done | diff "$area/before" -
	bundle true --renew
	on 1 'pgraftctl switchover --yes'
	settled
}

secrets() {
	bare_machines
	bundle 'printf "%s\n" repo1-cipher-type=aes-256-cbc repo1-cipher-pass=secret >secrets/backup.secrets'
	apply_all --create
	is_one_cluster
	stale_secrets
	lost_secrets
}
