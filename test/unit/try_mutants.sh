# try_mutants.sh
#	Reads a list of deliberate bugs (name, an optional class, file, sed script; tabs
#	between) and tries each, or those that the arguments name.  A script sources this
#	at its end.
#
# The script has defined: list, work (its temporary directory), compile FILE OBJECT,
# and catches FILE, which tries the mutated object of that file and, when a test
# fails, succeeds with what is to be said of it in caught_by.  Ends with status 1
# when one survives or its place in the source is no longer found.  PART=2/3 tries
# only every third bug, beginning with the second.  JOBS bugs are tried at once (one per
# processor), and each job has its own copy of $work.

tab=$(printf '\t')
: "${PART:=1/1}" "${JOBS:=$(nproc)}"

wanted()
{
	name=$1
	shift
	[ $# -eq 0 ] && return 0
	for one
	do
		[ "$one" = "$name" ] && return 0
	done
	return 1
}

# Tries the bug of the current line, and prints the verdict.  Fails unless it is caught.
try_mutant()
{
	copy=$work/$(basename "$file")
	sed -E "$script" "$file" >"$copy"
	if cmp -s "$file" "$copy"
	then
		verdict="NOT BUILT: its place is not found"
	elif ! compile "$copy" mutant
	then
		verdict="NOT BUILT: $(head -n 1 "$work/log")"
	elif catches "$file"
	then
		printf '%-28s caught by %s\n' "$name" "$caught_by"
		return 0
	else
		verdict=SURVIVED
	fi
	printf '%-28s %s\n' "$name" "$verdict"
	return 1
}

# Prints the lines of the list that PART and the arguments select.
select_mutants()
{
	grep -v '^#' "$list" | grep . | sed -n "${PART%/*}~${PART#*/}p" | while IFS= read -r line
	do
		! wanted "${line%%"$tab"*}" "$@" || printf '%s\n' "$line"
	done
}

# Tries each selected bug that no other job has claimed by creating its directory.
run_job()
{
	number=0
	while IFS=$tab read -r name file script
	do
		# shellcheck disable=SC2034 # the caller's functions read class
		case $file in [A-Z]) class=$file file=${script%%"$tab"*} script=${script#*"$tab"} ;; esac
		number=$((number + 1))
		mkdir "$claims/$number" 2>/dev/null || continue
		try_mutant </dev/null && : >"$claims/$number/caught"
	done <"$claims/list"
}

claims=$work/.claims
mkdir "$claims" && select_mutants "$@" >"$claims/list" || exit 2

# without that directory, each job ends after its current bug
trap 'rm -rf "$claims"; wait; exit 130' INT TERM
for job in $(seq "$JOBS")
do
	mkdir -m 755 "$work/.job$job" || exit 2
	find "$work" -mindepth 1 -maxdepth 1 ! -name '.*' -exec cp -a -t "$work/.job$job" {} + || exit 2
	work=$work/.job$job run_job &
done
wait

selected=$(wc -l <"$claims/list")
caught=$(find "$claims" -name caught | wc -l)
echo "$caught passed, $((selected - caught)) failed"
[ "$caught" -eq "$selected" ] && [ "$selected" -gt 0 ]
