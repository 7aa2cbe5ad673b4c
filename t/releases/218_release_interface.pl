# Copyright (c) 2026, pgraft contributors

# Nothing disappears that a supported release has offered: functions, columns, privileges, settings, commands,
# options, exit codes, routes and metrics.  The structs of raft.h grow only at their end, and its constants and
# functions stay.

use strict;
use warnings FATAL => 'all';

use PgraftInterface;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

my %recorded = map { $_->{name} => slurp_file("$_->{directory}/interface.txt") } PgraftRelease::supported();
my $header = slurp_file("$ENV{PGRAFT_SOURCE}/include/pgraft/raft.h");

PgraftInterface::form_cluster();
my $present = join("\n", PgraftInterface::of_cluster(join('', values %recorded)), PgraftInterface::of_header($header));
for my $release (PgraftRelease::supported())
{
	is(join('', map { "-$_\n" } PgraftRelease::missing($recorded{ $release->{name} }, $present)),
		PgraftRelease::superseded($release, 'interface'), "the whole interface of release $release->{name} still exists");
}

# the check of raft.h sees what breaks a program, and only that
my $lines = join("\n", PgraftInterface::of_header($header));
for my $change (
	[ 'a callback in the middle', 1, qr/(?=\tvoid\s+\(\*release_snapshot\))/, "void (*added) (void *context);\n" ],
	[ 'a constant in the middle', 1, qr/(?=\tRAFT_E_BUSY,)/, "RAFT_E_ADDED,\n" ],
	[ 'another parameter', 1, qr/raft_step_down\(struct raft \*raft\K/, ', int added' ],
	[ 'another type of a field', 1, qr/raft_id(?=\s+vote;)/, 'raft_u64' ],
	[ 'a field at the end', 0, qr/struct raft_callbacks\s*\{[^}]*\K/, "void (*added) (void *context);\n" ],
	[ 'another name of a parameter', 0, qr/raft_step_down\(struct raft \*\Kraft/, 'engine' ])
{
	my ($name, $breaks, $place, $text) = @$change;
	my $changed = $header;

	$changed =~ s/$place/$text/ or die "raft.h has no place for $name\n";
	my @missing = PgraftRelease::missing($lines, join("\n", PgraftInterface::of_header($changed)));
	is(@missing ? 1 : 0, $breaks, "raft.h: $name " . ($breaks ? 'is noticed' : 'is allowed'));
}
done_testing();
