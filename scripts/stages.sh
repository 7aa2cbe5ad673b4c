# shellcheck shell=bash
# Runs named stages, for .ci/run and scripts/test-release, which source this file at the top of the tree.
#
# Each stage runs even if an earlier one has failed.  Its output also goes to build/logs/NAME.log.  The run
# ends with a table of the stages, the failures of each, and the line "N passed, N failed".

stage_names=()
declare -A stage_summary stage_command stage_failed stage_row
stage_logs=build/logs
sum_pattern='^[0-9]+ passed, [0-9]+ failed$'

# stage NAME SUMMARY COMMAND...: declares the next stage.
stage() {
	stage_names+=("$1")
	stage_summary[$1]=$2
	stage_command[$1]=$(printf '%q ' "${@:3}")
}

list_stages() {
	local name

	for name in "${stage_names[@]}"; do
		printf '%-22s %s\n' "$name" "${stage_summary[$name]}"
	done
}

# Prints the commit of the work tree, with "-dirty" if a file differs from it or is new.
current_commit() {
	local commit

	if [ -e .git ] && commit=$(git rev-parse --short=8 HEAD 2>/dev/null); then
		echo "$commit$(git --no-optional-locks status --porcelain | sed -n '1s/.*/-dirty/p')"
	else
		echo unknown
	fi
}

duration() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# Prints "PASSED FAILED" of a stage.  A stage that has failed counts at least one failure, and one without tests as one test.
stage_counts() {
	awk -v least="${stage_failed[$1]}" "/$sum_pattern/"' { passed += $1; failed += $3 }
		END { print (passed || failed || least ? passed + 0 : 1), (failed ? failed : least) }' "$stage_logs/$1.log"
}

run_stage() {
	local name=$1 start=$SECONDS commit result=ok time

	commit=$(current_commit)
	stage_failed[$name]=0
	{
		echo "==== $name, commit $commit: ${stage_summary[$name]}"
		eval "${stage_command[$name]}"
	} </dev/null 2>&1 | tee "$stage_logs/$name.log"
	if [ "${PIPESTATUS[0]}" -ne 0 ]; then
		stage_failed[$name]=1
		result=FAILED
	fi
	time=$(duration $((SECONDS - start)))
	echo "==== $name: $result after $time" | tee -a "$stage_logs/$name.log"
	stage_row[$name]="$name $result $time $commit"
}

# Prints why a stage has failed: the list of scripts/run-tests, the lines that look like errors, or the last ones.
show_failures() {
	local log=$stage_logs/$1.log

	echo "Failed in $1 ($log):"
	sed -n '/^Failed:$/,/^[^ ]/{/^  /p}' "$log" | grep -a . && return
	{ sed '$d' "$log" | grep -a -m 6 -E 'FAILED$|SURVIVED|NOT BUILT|: (fatal )?error: |^ *not ok' || sed '1d;$d' "$log" | tail -n 4; } | sed 's/^/  /'
}

# report RERUN NAME...: sums up, and fails if one of these stages has.
report() {
	local rerun=$1 name passed failed all_passed=0 all_failed=0 again=() format='%-22s %-7s %7s  %-15s %7s %7s\n'
	shift

	echo
	for name in "$@"; do
		sed -n "s/^Skipped: /Skipped in $name: /p" "$stage_logs/$name.log"
	done
	printf "$format" stage result min:s commit passed failed
	for name in "$@"; do
		read -r passed failed < <(stage_counts "$name")
		printf "$format" ${stage_row[$name]} "$passed" "$failed"
		all_passed=$((all_passed + passed))
		all_failed=$((all_failed + failed))
		[ "$failed" -eq 0 ] || again+=("$name")
	done
	printf '%-30s %7s\n' total "$(duration "$SECONDS")"
	for name in "${again[@]}"; do
		show_failures "$name"
	done
	[ ${#again[@]} -eq 0 ] || echo "To run only these stages: $rerun ${again[*]}"
	echo "$all_passed passed, $all_failed failed"
	[ "$all_failed" -eq 0 ]
}

# Makes MAJORS a temporary directory if the servers' user could not reach build/majors, as below /root.
choose_majors() {
	local directory

	[ -z "${MAJORS:-}" ] && [ "$(id -u)" -eq 0 ] || return 0
	directory=$(realpath build)
	setpriv --reuid=65534 --regid=65534 --clear-groups test -x "$directory" 2>/dev/null && return
	MAJORS=$(mktemp -d /var/tmp/pgraft-majors.XXXXXX) && chmod 755 "$MAJORS" || exit 1
	export MAJORS
	trap 'rm -rf --one-file-system "$MAJORS"' EXIT
}

# run_stages PROGRAM [--list | NAME...]: runs the named stages, or all.
run_stages() {
	local program=$1 name
	shift

	for name in "$@"; do
		case $name in
			--list) list_stages; return ;;
			-h | --help) sed -n '1d; /^#/!q; s/^# \?//p' "$program"; echo; list_stages; return ;;
		esac
		if [ -z "$name" ] || [ -z "${stage_command[$name]:-}" ]; then
			{ echo "there is no stage \"$name\"; choose from these:"; list_stages; } >&2
			return 2
		fi
	done
	[ $# -gt 0 ] || set -- "${stage_names[@]}"
	mapfile -t wanted_stages < <(printf '%s\n' "$@" | awk '!seen[$0]++')

	# A stage always means the same tests, whatever the caller's shell or make has selected.
	unset MAKEFLAGS MAKELEVEL MFLAGS TAP SCHEDULE SHARD REST SEED SEEDS FIRST STEPS FUZZ LIST PART
	umask 022
	mkdir -p "$stage_logs" || return 1
	choose_majors
	trap 'exit 130' INT
	for name in "${wanted_stages[@]}"; do
		run_stage "$name"
	done
	report "$program" "${wanted_stages[@]}"
}
