#!/bin/sh
# mutants.sh
#	Shows that the simulator of HA mode finds bugs: each one of mutants.list is put
#	into a copy of one source file, and a seed must fail with it.
#
#	test/ha_sim/mutants.sh [NAME ...]
#
# Environment: PG_CONFIG, CC (default gcc), SEEDS (default 3000).  The work tree is only
# read.  Exit status 1 when one survives or its place in the source is no longer found.

set -u
cd "$(dirname "$0")/../.." || exit 2

: "${PG_CONFIG:=pg_config}" "${CC:=gcc}" "${SEEDS:=3000}"
list=test/ha_sim/mutants.list
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

includes="-Iinclude -Isrc/document -isystem $($PG_CONFIG --includedir-server)"
libraries="-L$($PG_CONFIG --pkglibdir) -L$($PG_CONFIG --libdir) -lpgcommon -lpgport"
sources="src/document/*.c src/policy/sync_set.c test/ha_sim/*.c"

# shellcheck disable=SC2086 # lists of flags
compile()
{
	$CC -O2 -w -DFRONTEND $includes -c -o "$work/$2.o" "$1" 2>"$work/log"
}

catches()
{
	others=
	for one in $sources
	do
		[ "$one" = "$1" ] || others="$others $work/$(basename "$one" .c).o"
	done
	# shellcheck disable=SC2086
	$CC -o "$work/sim" "$work/mutant.o" $others $libraries || exit 2
	"$work/sim" --list test/ha_sim/seeds.txt --seeds "$SEEDS" >"$work/out" && return 1
	caught_by=$(grep '^seed' "$work/out")
}

for file in $sources
do
	compile "$file" "$(basename "$file" .c)" || exit 2
done

# a simulator that fails anyway would catch everything
cp "$work/sync_set.o" "$work/mutant.o"
if catches src/policy/sync_set.c
then
	echo "the simulator fails without any bug: $caught_by" >&2
	exit 2
fi

. test/unit/try_mutants.sh
