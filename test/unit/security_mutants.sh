#!/bin/sh
#
# security_mutants.sh
#	Proves that the tests of SECURITY.md can fail: each line of security_mutants.list
#	takes one check out of a copy of the tree, and runs one test file.  The mutant is
#	caught only if the assertion that the line names fails.
#
#	test/unit/security_mutants.sh [NAME ...]
#
# Environment: PG_CONFIG.  The work tree is only read.  Exit status 1 when one survives
# or its place in the source is no longer found.

set -u
cd "$(dirname "$0")/../.." || exit 2

list=test/unit/security_mutants.list
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# servers run as another user, and failed tests leave their directories
chmod 755 "$work"
export PG_CONFIG="${PG_CONFIG:-pg_config}"

# what is built already comes along, except the gigabytes of other systems and images
mkdir "$work/tree" || exit 2
tar -c --format=posix --exclude=./build/majors --exclude=./build/roots --exclude=./build/image ./* |
	tar -x -C "$work/tree" || exit 2

# Builds with $1 in the place of $file.  The line's comment names the test.
compile()
{
	test=${script##* # }
	assertion=${test#*: }
	test=${test%%: *}
	case $test in test_*) target=build/unit/$test ;; *) target=all ;; esac
	cp "$1" "$work/tree/$file" || exit 2
	make -s -C "$work/tree" COPT=-w EXTRA_CFLAGS=-w "$target" >"$work/log" 2>&1 </dev/null && return 0
	cp "$file" "$work/tree/$file"
	return 1
}

run_test()
(
	cd "$work/tree" || exit 2
	export PGRAFT_TMPDIR="$work"
	case $test in
		t/*) make -s tap TAP="$test*" ;;
		sql) REGRESS=$(cat sql/schedule) scripts/run-tests regress ;;
		*) timeout 300 "$target" ;;
	esac
)

catches()
{
	run_test >"$work/out" 2>&1
	cp "$1" "$work/tree/$1"
	rm -rf "$work"/pgraft-test*
	caught_by="$test: $assertion"
	grep -E 'not ok|FAILED|timed out while' "$work/out" >"$work/failures"
	grep -qF "$assertion" "$work/failures" && return 0
	cat "$work/failures"
	return 1
}

. test/unit/try_mutants.sh
