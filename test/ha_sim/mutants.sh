#!/bin/sh
# mutants.sh
#	Shows that the tests of src/policy and src/document find bugs: each one of a list is put into
#	a copy of one source file, and a unit test or a seed of the simulator must fail with it.
#
#	test/ha_sim/mutants.sh [NAME ...]
#
# Environment: LIST (default test/ha_sim/mutants.list), PG_CONFIG, CC (default gcc), SEEDS
# (default 2000), UNIT=no (only the simulator), SIM_OPTIONS (such as "--first 7 --step 20").
# The work tree is only read.  Exit status 1 when one survives or its place in
# the source is no longer found.

set -u
cd "$(dirname "$0")/../.." || exit 2

: "${PG_CONFIG:=pg_config}" "${CC:=gcc}" "${SEEDS:=2000}" "${UNIT:=yes}" "${SIM_OPTIONS:=}"
list=${LIST:-test/ha_sim/mutants.list}
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

includes="-Iinclude -Itest/unit -isystem $($PG_CONFIG --includedir-server)"
libraries="-L$($PG_CONFIG --pkglibdir) -L$($PG_CONFIG --libdir) -lpgcommon -lpgport"
export PGRAFT_TABLES=test/document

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

# Links the objects with the mutated one, which hides its original in the archive.
# shellcheck disable=SC2086
link()
{
	$CC -o "$work/program" "$@" "$work/mutant.o" "$work/parts.a" $libraries || exit 2
}

catches()
{
	for test in "$work"/test_unit_test_*.o
	do
		[ "$UNIT" = no ] && break
		link "$test"
		if ! timeout 60 "$work/program" >"$work/out" 2>&1
		then
			test=${test##*_unit_}
			caught_by="${test%.o}: $(grep -m 1 '^not ok' "$work/out")"
			return 0
		fi
	done
	link "$work"/test_ha_sim_*.o
	# shellcheck disable=SC2086 # a list of options
	"$work/program" --list test/ha_sim/seeds.txt --seeds "$SEEDS" $SIM_OPTIONS >"$work/out" 2>&1 && return 1
	caught_by=$(grep '^seed' "$work/out" || tail -n 2 "$work/out" | head -n 1)
}

for file in src/raft/*.c src/document/*.c src/policy/*.c test/ha_sim/*.c \
	test/unit/test_policy.c test/unit/test_ha_*.c test/unit/ha_*.c test/unit/raft_fixture*.c
do
	compile "$file" "$(object_of "$file")" || exit 2
done
ar rcs "$work/parts.a" "$work"/src_*.o "$work"/test_unit_ha_*.o "$work"/test_unit_raft_*.o || exit 2

# a test that fails anyway would catch everything
cp "$work/src_policy_sync_set.o" "$work/mutant.o"
if catches
then
	echo "a test fails without any bug: $caught_by" >&2
	exit 2
fi

. test/unit/try_mutants.sh
