#!/bin/sh
# mutants.sh
#	Shows that the tests of src/policy find bugs: each one of mutants.list is put into a copy
#	of one source file, and test/unit/test_policy.c or a seed of the simulator must fail with it.
#
#	test/ha_sim/mutants.sh [NAME ...]
#
# Environment: PG_CONFIG, CC (default gcc), SEEDS (default 1000).  The work tree is only
# read.  Exit status 1 when one survives or its place in the source is no longer found.

set -u
cd "$(dirname "$0")/../.." || exit 2

: "${PG_CONFIG:=pg_config}" "${CC:=gcc}" "${SEEDS:=1000}"
list=test/ha_sim/mutants.list
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

includes="-Iinclude -Itest/unit -isystem $($PG_CONFIG --includedir-server)"
libraries="-L$($PG_CONFIG --pkglibdir) -L$($PG_CONFIG --libdir) -lpgcommon -lpgport"
sources="src/raft/*.c src/document/*.c src/policy/*.c test/ha_sim/*.c
	test/unit/test_policy.c test/unit/ha_fixture.c test/unit/raft_fixture*.c"

object_of()
{
	echo "${1%.c}" | tr / _
}

# $file is the original, whose folder has the private headers
# shellcheck disable=SC2086 # lists of flags
compile()
{
	$CC -O2 -w -DFRONTEND $includes -I"${file%/*}" -c -o "$work/$2.o" "$1" 2>"$work/log"
}

catches()
{
	others=
	original=$work/$(object_of "$1").o
	for one in "$work"/src_*.o
	do
		[ "$one" = "$original" ] || others="$others $one"
	done
	# shellcheck disable=SC2086
	$CC -o "$work/unit" "$work/mutant.o" $others "$work"/test_unit_*.o $libraries || exit 2
	if ! "$work/unit" >"$work/out"
	then
		caught_by="test_policy: $(grep -m 1 '^not ok' "$work/out")"
		return 0
	fi
	# shellcheck disable=SC2086
	$CC -o "$work/sim" "$work/mutant.o" $others "$work"/test_ha_sim_*.o $libraries || exit 2
	"$work/sim" --list test/ha_sim/seeds.txt --seeds "$SEEDS" >"$work/out" && return 1
	caught_by=$(grep '^seed' "$work/out")
}

for file in $sources
do
	compile "$file" "$(object_of "$file")" || exit 2
done

# a test that fails anyway would catch everything
cp "$work/src_policy_sync_set.o" "$work/mutant.o"
if catches src/policy/sync_set.c
then
	echo "a test fails without any bug: $caught_by" >&2
	exit 2
fi

. test/unit/try_mutants.sh
