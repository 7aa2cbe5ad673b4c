#!/bin/sh
#
# store_mutants.sh
#	Proves that the unit tests of src/store can fail: each deliberate bug of
#	store_mutants.list is put into a copy of one source file, and the test of that
#	file must fail with it.
#
#	test/unit/store_mutants.sh [NAME ...]
#
# Environment: PG_CONFIG, CC (default gcc).  The sources are only read.  Exit status 1
# when one survives or its place in the source is no longer found.

# shellcheck disable=SC2034 # try_mutants.sh reads list and caught_by

set -u
cd "$(dirname "$0")/../.." || exit 2

: "${PG_CONFIG:=pg_config}" "${CC:=gcc}"
list=test/unit/store_mutants.list
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# a test that fails anyway would catch everything
for one in rules codec feed expiry
do
	${MAKE:-make} -s PG_CONFIG="$PG_CONFIG" "build/unit/test_store_$one" || exit 2
	"build/unit/test_store_$one" >"$work/out" || { echo "test_store_$one fails without any bug" >&2; exit 2; }
done
headers=$($PG_CONFIG --includedir-server)
libraries="-L$($PG_CONFIG --pkglibdir) -L$($PG_CONFIG --libdir) -lpgcommon -lpgport -lm"

# The mutated file comes before the library, and so takes the place of the real one.
compile()
{
	tested=$(basename "$1" .c)
	[ -f "test/unit/test_store_$tested.c" ] || tested=rules
	# shellcheck disable=SC2086 # a list of flags
	$CC -w -DFRONTEND -Iinclude -Isrc/store -isystem "$headers" -o "$work/mutant" "$1" \
		"build/unit/test_store_$tested.o" build/unit/libhelpers.a libpgraft_front.a $libraries 2>"$work/log"
}

catches()
{
	{ timeout 20 "$work/mutant"; } >"$work/out" 2>&1 && return 1
	caught_by="test_store_$tested: $(sed -n 's/^not ok [0-9]* - //p' "$work/out" | head -n 1)"
}

. test/unit/try_mutants.sh
