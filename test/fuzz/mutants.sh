#!/bin/sh
#
# mutants.sh
#	Proves that fuzz targets can fail: each deliberate bug of mutants.list is linked
#	into the target that its line names, and an input of test/fuzz/corpus must show it.
#
#	test/fuzz/mutants.sh [NAME ...]
#
# Environment: PG_CONFIG, CC (default gcc).  The sources are only read.  Exit status 1
# when one survives or its place in the source is no longer found.

set -u
cd "$(dirname "$0")/../.." || exit 2

: "${PG_CONFIG:=pg_config}" "${CC:=gcc}"
list=test/fuzz/mutants.list

# without a bug all inputs pass
${MAKE:-make} -s PG_CONFIG="$PG_CONFIG" fuzz-replay || exit 2
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

compile()
{
	target=fuzz_${script##* # }
	$CC -w -DFRONTEND -D_GNU_SOURCE -Iinclude -I"$(dirname "$file")" -isystem "$($PG_CONFIG --includedir-server)" \
		-o "$work/mutant" "$1" "build/fuzz/$target.o" build/fuzz/replay.o build/fuzz/input.o \
		build/unit/libhelpers.a libpgraft_front.a libpgraft_raft.a -L"$($PG_CONFIG --pkglibdir)" -L"$($PG_CONFIG --libdir)" \
		-lpgcommon -lpgport -lm 2>"$work/log"
}

catches()
{
	{ "$work/mutant" "test/fuzz/corpus/$target"; } >"$work/out" 2>&1 && return 1
	caught_by="$target: $(head -n 1 "$work/out")"
}

. test/unit/try_mutants.sh
