#!/bin/sh
#
# mutants.sh
#	Proves that the simulator can fail: each deliberate bug of mutants.list is
#	put into a copy of one source file, linked into the simulator, and must be
#	caught within the listed seeds and SEEDS more.
#
#	test/sim/mutants.sh [NAME ...]
#
# Environment: SEEDS (default 1000), STEPS, PG_CONFIG, BUILD (default build),
# CC (default gcc).  The work tree is only read.  Prints a line for each
# mutant with the seeds it needed; exit status 1 when one survives or its
# place in the source is no longer found.

set -u
cd "$(dirname "$0")/../.." || exit 2

: "${PG_CONFIG:=pg_config}" "${BUILD:=build}" "${CC:=gcc}" "${SEEDS:=1000}" "${STEPS:=10000}"
list=test/sim/mutants.list
archives=.
[ "$BUILD" = build ] || archives=$BUILD

${MAKE:-make} -s PG_CONFIG="$PG_CONFIG" BUILD="$BUILD" "$BUILD/sim/pgraft_sim" || exit 2
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

includes="-Iinclude -isystem $($PG_CONFIG --includedir-server)"
libraries="-L$($PG_CONFIG --pkglibdir) -L$($PG_CONFIG --libdir) -lpgcommon -lpgport -lssl -lcrypto -lpthread -lm"

# Links a simulator with $1 in the place of $file.
compile()
{
	# a bug in the simulated host or its clients replaces one of the simulator's own
	objects=
	for object in "$BUILD"/sim/*.o "$BUILD"/history/*.o
	do
		case $object in */history/client.o | */history/check_history.o) continue ;; esac
		[ "$object" = "$BUILD/sim/$(basename "$1" .c).o" ] || objects="$objects $object"
	done
	# shellcheck disable=SC2086 # lists of flags
	$CC -O2 -g -w -DFRONTEND -Itest/history -Itest/unit -I"$(dirname "$file")" $includes -c -o "$work/mutant.o" "$1" 2>"$work/log" &&
	$CC -o "$work/sim" $objects "$work/mutant.o" "$BUILD/unit/libhelpers.a" \
		"$archives/libpgraft_front.a" "$archives/libpgraft_raft.a" $libraries 2>"$work/log"
}

catches()
{
	runs=--list=test/sim/seeds.txt
	[ "$class" = M ] && runs=--store
	timeout 600 "$work/sim" --stop "$runs" --seeds "$SEEDS" --steps "$STEPS" >"$work/out" 2>&1 && return 1
	seed=$(sed -n 's/^seed \([0-9]*\) .*/\1/p' "$work/out" | head -n 1)
	why=$(sed -n 's/^seed [0-9]* violates,* *//p' "$work/out" | head -n 1)
	[ -n "$why" ] || why=$(grep -m 1 'crashes with signal' "$work/out")
	caught_by="seed ${seed:-?}: $(printf '%s' "$why" | cut -c 1-90)"
}

. test/unit/try_mutants.sh
