# shellcheck shell=bash disable=SC2154,SC2016
# A part of scripts/test-apply: an adoption is killed at random moments, and is then finished or undone.
#
#	SEED=...	chooses the moments

# Kills "apply $1" after $2 milliseconds.  Fails if it has ended before.
kill_after() {
	as_root 1 "pgraftctl apply db1.bundle $1 & timeout $(($2 / 1000)).$(printf %03d $(($2 % 1000))) tail --pid \$! -s 0.1 -f /dev/null || kill -KILL \$!
		wait \$! || status=\$?; [ \"\$status\" = 137 ]"
}

is_as_before() {
	await_applications
	user_state | diff "$area/before" -
	on 1 "grep /postgresql@17-main.service /proc/\$(head -1 $data/postmaster.pid)/cgroup; pgbackrest --stanza=legacy check"
	[ -z "$(holders)" ]
}

adoption_undo() {
	local n round began duration

	RANDOM=${SEED:=$RANDOM}
	echo "SEED=$SEED"
	used_server
	bundle 'mkdir -m 700 secrets; cp own-ca.crt secrets/server-ca.crt'
	begin_applications "$old_address"
	user_state >"$area/before"

	began=$SECONDS
	apply 1 --adopt
	duration=$((SECONDS - began))
	for n in 2 3; do apply $n; done
	refused 1 '--undo --yes' 'has other members'
	for n in 3 2 1; do apply $n '--undo --yes'; done
	is_as_before

	# one moment in each tenth of the run
	for round in {0..9}; do
		until kill_after --adopt $((1 + duration * (round * 100 + RANDOM % 100))); do
			duration=$((duration * 3 / 4))
			apply 1 '--undo --yes'
		done
		await_applications
		if ((RANDOM % 2)); then
			apply 1 --adopt
			await 4 "$new_address; psql -U shop -c 'INSERT INTO orders VALUES (0)'"
			kill_after '--undo --yes' $((1 + RANDOM % 5000)) || true
		fi
		apply 1 '--undo --yes'
		is_as_before
	done

	# a shutdown that hangs ends neither in an undo nor in a wait without limit
	on 1 'kill -STOP $(pgrep -f "^postgres: .*walwriter" | tee stopped)'
	refused 1 '--adopt --timeout 10' 'its restart continues'
	refused 1 '--undo --yes --timeout 2' 'its restart continues'
	on 1 'kill -CONT $(cat stopped)'
	apply 1 '--undo --yes'
	is_as_before

	# a bundle that was not checked cannot finish it
	as_root 1 "pgraftctl apply db1.bundle --adopt &
		until [ -e $data.before-apply/state ]; do kill -0 \$!; sleep 0.02; done; kill -KILL \$!; wait"
	bundle 'rm secrets/postgres.password'
	refused 1 --adopt 'another bundle'
	apply 1 '--undo --yes'
	apply 1 --adopt
	for n in 2 3; do apply $n; done
	settled
	end_applications "$old_address"
}
