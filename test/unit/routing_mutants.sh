#!/bin/sh
#
# routing_mutants.sh
#	Proves that the seeded test of a proxy's routing can fail: each deliberate bug of
#	routing_mutants.list is put into a copy of the source, and the test must fail with it.
#
#	test/unit/routing_mutants.sh [NAME ...]
#
# Environment: PG_CONFIG, CC (default gcc).  The sources are only read.  Exit status 1
# when one survives or its place in the source is no longer found.

# shellcheck disable=SC2034 # try_mutants.sh reads list and caught_by

set -u
cd "$(dirname "$0")/../.." || exit 2

: "${PG_CONFIG:=pg_config}" "${CC:=gcc}"
list=test/unit/routing_mutants.list
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

tests="test_ctl_routing_choices test_ctl_routing"
for unit in $tests; do
	${MAKE:-make} -s PG_CONFIG="$PG_CONFIG" "build/unit/$unit" || exit 2
	"build/unit/$unit" >"$work/out" || { echo "$unit fails without any bug" >&2; exit 2; }
done

compile()
{
	for unit in $tests; do
		$CC -w -O2 -DFRONTEND -D_GNU_SOURCE -Iinclude -Isrc/bin/pgraftctl -isystem "$($PG_CONFIG --includedir-server)" \
			-isystem "$($PG_CONFIG --includedir)" -isystem "$($PG_CONFIG --includedir)/internal" -o "$work/$unit" "$1" \
			"build/unit/$unit.o" build/unit/libhelpers.a libpgraft_front.a libpgraft_raft.a \
			-L"$($PG_CONFIG --pkglibdir)" -L"$($PG_CONFIG --libdir)" -lpgcommon -lpgport -lssl -lcrypto -lm 2>"$work/log" || return 1
	done
}

catches()
{
	{ "$work/test_ctl_routing_choices" && timeout 60 "$work/test_ctl_routing"; } >"$work/out" 2>&1 && return 1
	caught_by=$(sed -n 's/^not ok [0-9]* - //p' "$work/out" | head -n 1)
}

. test/unit/try_mutants.sh
