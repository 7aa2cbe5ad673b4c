# Copyright (c) 2026, pgraft contributors

# Health measures the archive by the age of its backlog, whatever the wall clock does, and across a failover
# and a restart.  A standby whose archiver cannot work is unfit, but is promoted if no other one is better.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

my $AGE = 'pgraft_archive_age_seconds';
my $CODES = "SELECT coalesce(string_agg(node_id || ' ' || code, ',' ORDER BY node_id, code), '') FROM pgraft_health_findings() WHERE code ~ 'archiv'";
my $BACKLOG = "SELECT max(detail) FROM pgraft_health_findings() WHERE code = 'unarchived'";

my $area = PostgreSQL::Test::Utils::tempdir();
mkdir("$area/wal") or die "could not create the archive: $!";

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, small => 1, http => 1, clocks => 1,
	conf => "archive_mode = on\narchive_timeout = 2s\narchive_command = './push %p %f'\n");

# the standbys get it with their copies
write_script(1);
$cluster->expect_failovers(crash => 2);
$cluster->form;
my $primary = $cluster->wait_stable;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;
$cluster->query($primary, 'CREATE TABLE orders (id int)');

clock_is_set_back();

# the other tests use the minute until the backlog is overdue
append_to_file("$area/killed", '');
commit();
$cluster->eventually_is($standby, $CODES, "$primary archiver", 'a command that is killed is a finding');
rename("$area/killed", "$area/hangs") or die "could not make the command hang: $!";
$cluster->wait_ok('the age grows while the command hangs', sub { $cluster->metric($primary, $AGE) >= 8 });
$cluster->set_clock($primary, 7200);
is($cluster->query($primary, $BACKLOG), '', 'a short backlog is no finding');
unfit_standbys();
cmp_ok($cluster->metric($primary, $AGE), '<', 3600, 'a clock that is set forward does not add to the age');
$cluster->wait_ok('a standby reports the backlog with its age',
	sub { ($cluster->ask($standby, $BACKLOG) // '') =~ /node$primary has \d+ MB .* has waited for \d{2,3} s/ }, 180);
backlog_is_taken_over();
done_testing();

sub script
{
	my ($id) = @_;

	return $cluster->node($id)->data_dir . '/push';
}

sub write_script
{
	my ($id) = @_;
	my $copy = archive_command("$area/wal") =~ s/%p/\$1/gr =~ s/%f/\$2/gr;

	unlink(script($id));
	append_to_file(script($id),
		"#!/bin/sh\nwhile test -e $area/hangs; do sleep 0.2; done\ntest ! -e $area/killed || kill -TERM \$\$\n$copy\n");
	chmod(0700, script($id)) or die "could not make the script executable: $!";
	return;
}

# Commits, and returns the path that the commit's segment will have in the archive.
sub commit
{
	return "$area/wal/" . $cluster->query($primary, 'INSERT INTO orders VALUES (1) RETURNING pg_walfile_name(pg_current_wal_insert_lsn())');
}

sub clock_is_set_back
{
	for my $seconds (3600, 0)
	{
		$cluster->set_clock($primary, $seconds);
		my $file = commit();
		$cluster->wait_ok("archive_timeout applies after the clock is set to $seconds s ahead", sub { -e $file });
	}
	$cluster->wait_ok('an idle primary has no backlog', sub { $cluster->metric($primary, $AGE) == 0 });
	$cluster->eventually_is($primary, "SELECT status FROM pgraft_health WHERE detail ~ 'No commit is waiting'", 'ok', 'health says so');
	is($cluster->metric($standby, $AGE), undef, 'a standby has no age');
	return;
}

sub unfit_standbys
{
	my $set = sub { $cluster->query($standby, $_) for (map { "ALTER SYSTEM $_" } @_), 'SELECT pg_reload_conf()' };
	my @drifts = (
		[ 'a missing script', qr/a program .* is missing/, sub { unlink(script($standby)) } ],
		[ 'a script that is not executable', qr/is not executable/, sub { chmod(0600, script($standby)) } ],
		[ 'an empty command', qr/"archive_command" is empty/, sub { $set->("SET archive_command = ''") } ],
		[ 'a missing library', qr/"archive_library" is missing/, sub { $set->("SET archive_command = ''", "SET archive_library = 'absent'") } ]);

	for my $drift (@drifts)
	{
		my ($name, $cause, $begin) = @$drift;

		$begin->();
		$set->();
		$cluster->wait_ok("$name is a finding",
			sub { $cluster->query($primary, "SELECT detail FROM pgraft_health WHERE check_name = 'fitness'") =~ /node$standby .*$cause/ });
		like(join(' ', map { $_ // '' } $cluster->try_query($primary, "SELECT pgraft_switchover($standby)")), qr/is unfit/,
			"$name prevents a switchover");
		write_script($standby);
		$set->('RESET archive_command', 'RESET archive_library');
		$cluster->eventually_is($primary, "SELECT status FROM pgraft_health WHERE check_name = 'fitness'", 'ok', "the cure of $name ends the finding");
	}
	return;
}

sub backlog_is_taken_over
{
	for my $id ($standby, $other)
	{
		unlink(script($id));
		$cluster->node($id)->reload;
	}
	$cluster->eventually_is($primary, "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'archiver_unusable'", 2, 'both standbys are unfit');
	$cluster->kill_all($primary);
	$primary = $cluster->wait_primary(not => $primary);
	$cluster->wait_until('the new primary measures', sub { defined $cluster->metric($primary, $AGE) });
	cmp_ok($cluster->metric($primary, $AGE), '>=', 60, 'an unfit standby is promoted, and continues with the age');
	$cluster->eventually_is($primary, "SELECT node_id FROM pgraft_health_findings() WHERE code = 'unarchived'", $primary, 'it reports the backlog');

	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->node($primary)->restart;
	$cluster->wait_until('the restarted primary measures', sub { defined $cluster->metric($primary, $AGE) });
	cmp_ok($cluster->metric($primary, $AGE), '>=', 60, 'a restart keeps the age');

	unlink("$area/hangs");
	$cluster->eventually_is($primary, "SELECT node_id FROM pgraft_health_findings() WHERE code = 'archiver'", $primary, 'a command that cannot start is a finding');
	write_script($_) for $standby, $other;
	$cluster->node($_)->reload for $standby, $other;
	$cluster->eventually_is($primary, $CODES, '', 'all findings end once the backlog is archived');
	return;
}
