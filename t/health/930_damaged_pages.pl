# Copyright (c) 2026, pgraft contributors

# A damaged page on any member is a finding on all, until that member's data is replaced or its statistics are
# reset.  Prewarming skips the page, and a switchover to that member warns.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftPrewarm qw(buffered create_table);
use PgraftRepairs qw(join_options);
use PostgreSQL::Test::Utils;
use Test::More;

use constant FINDINGS => "SELECT coalesce(string_agg(node_id || ' ' || status || ' ' || substring(detail, '\"(.*)\"'), ', '), 'none')"
  . " FROM pgraft_health_findings() WHERE code = 'checksum_failed'";

set_up('damaged');
$cluster->{wanted} = 2;
$cluster->expect_failovers(switchover => 2);
system_or_bail('initdb', '-N', '-k', '-A', 'trust', '--wal-segsize', 4, '-D', $data{1});
append_to_file("$data{1}/postgresql.conf", "autovacuum = off\nallow_in_place_tablespaces = on\n");
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, $_) for 'CREATE EXTENSION pg_prewarm', 'CREATE EXTENSION pg_buffercache', create_table('hot', 300), 'VACUUM FREEZE hot';
succeeds([ 'join', join_options(2) ], qr/Member 2/, 'join');
$cluster->wait_stable;
is($cluster->query(1, FINDINGS), 'none', 'intact members have no finding');

my $file = $cluster->query(1, "SELECT pg_relation_filepath('hot')");
succeeds([ 'stop', '-D', $data{2} ], qr/stopped/, 'stop');
damage("$data{2}/$file", 10);
succeeds([ 'start', '-D', $data{2} ], qr/./, 'start');
$cluster->wait_stable;
$cluster->eventually_is($_, FINDINGS, '2 critical postgres', "member $_ shows the damage that prewarming has met") for 1, 2;
$cluster->eventually_is(2, buffered('hot'), 299, 'prewarming loads all other pages');

like((pgraftctl('switchover', through(1), 'node2'))[2], qr/warning: node2 has damaged data/, 'pgraftctl warns before it asks');
like((pgraftctl('switchover', through(1), '--at', '2200-01-01'))[2], qr/WARNING: +member 2 has damaged data/, 'a scheduled switchover warns of a candidate');
succeeds([ 'switchover', through(1), '--cancel' ], qr/Cancelled/, 'cancel');
like(switch_over(1, 2), qr/WARNING: +member 2 has damaged data/, 'a switchover to the damaged member warns');
unlike(switch_over(2, 1), qr/damaged/, 'a switchover to the intact member does not warn');

# nothing reads the page from here on
$cluster->query(1, 'DROP TABLE hot');
$cluster->wait_stable;
$cluster->query($_, 'CHECKPOINT') for 1, 2;
$cluster->node(2)->stop('immediate');
succeeds([ 'start', '-D', $data{2} ], qr/./, 'start after a crash');
$cluster->wait_stable;
is($cluster->query(2, 'SELECT sum(checksum_failures) FROM pg_stat_database'), 0, 'PostgreSQL forgets the failure in a crash');
$cluster->eventually_is(2, FINDINGS, '2 critical postgres', 'the finding survives a demotion and a crash');
succeeds([ 'rejoin', '--yes', '--force', '-D', $data{2} ], qr/./, 'a new copy');
$cluster->wait_stable;
$cluster->eventually_is(1, FINDINGS, 'none', 'a new copy ends the finding');

# a query on the primary, in a database outside the default tablespace
$cluster->query(1, $_) for "CREATE TABLESPACE far LOCATION ''", 'CREATE DATABASE other TABLESPACE far STRATEGY file_copy';
damage("$data{1}/" . (in_other("SELECT pg_relation_filepath('pg_description')"))[0], 1);
for my $end ('pg_stat_reset()', 'DROP DATABASE')
{
	like((in_other('SELECT max(description) FROM pg_description'))[1], qr/invalid page/, 'a query fails on the primary');
	is_found('1 critical other', "a standby shows the primary's damage");
	$end eq 'DROP DATABASE' ? $cluster->query(1, "$end other (FORCE)") : in_other("SELECT $end");
	is_found('none', "$end ends the finding");
}
done_testing();

# Tests what member 2 shows of member 1.  A reload makes that check at once.
sub is_found
{
	my ($expected, $name) = @_;

	$cluster->query(1, 'SELECT pg_reload_conf()');
	return $cluster->eventually_is(2, FINDINGS, $expected, $name);
}

# Returns the options for a connection to a member.
sub through
{
	my ($id) = @_;

	return ('-h', $sockets, '-p', $port{$id});
}

# Runs a statement in the database "other" of member 1, and returns its output and errors.
sub in_other
{
	my ($statement) = @_;

	return run_command([ 'psql', '-XAt', through(1), '-c', $statement, 'other' ]);
}

# Switches over, and returns the warnings.
sub switch_over
{
	my ($from, $to) = @_;
	my ($status, undef, $warnings) = pgraftctl('switchover', '--yes', through($from), $to);

	is($status, 0, "the switchover to member $to succeeds") or diag($warnings);
	$cluster->wait_stable(primary => $to);
	return $warnings;
}

# Overwrites some bytes in the middle of a page.
sub damage
{
	my ($path, $page) = @_;

	open(my $handle, '+<:raw', $path) or die "could not open \"$path\": $!";
	seek($handle, $page * 8192 + 4000, 0) or die "could not seek in \"$path\": $!";
	print $handle 'damage';
	close($handle) or die "could not write \"$path\": $!";
	return;
}
