# Copyright (c) 2026, pgraft contributors

# A promotion skips the timeline numbers that the archive has, also while the archive hangs, and
# after "pgraftctl recover" while it is down.  Standbys, pg_rewind and a restore of the first
# backup cope with the skipped numbers.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

use constant FOREIGN => "FF/0\tanother server\n";

my $archive = PostgreSQL::Test::Utils::tempdir();
my $backup = PostgreSQL::Test::Utils::tempdir() . '/backup';

# this archive_command would overwrite a file
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, small => 1, conf => <<"CONF");
archive_mode = on
archive_command = 'test ! -e $archive/down && cp %p $archive/%f.\$\$ && mv $archive/%f.\$\$ $archive/%f'
restore_command = 'while test -e $archive/hangs; do sleep 0.1; done; test ! -e $archive/down && cp $archive/%f %p'
wal_keep_size = 256MB
CONF
$cluster->expect_failovers(crash => 'any', switchover => 1, operator => 1);
$cluster->form;
my $primary = $cluster->wait_stable;
$cluster->query($primary, 'CREATE TABLE t (n int)');
system_or_bail('pg_basebackup', '-D', $backup, '-c', 'fast', '-X', 'none', '--no-sync', '-d', $cluster->node($primary)->connstr('postgres'));

switchover();
failover();
recovery();
restore();
done_testing();

sub timeline { return hex($cluster->query($primary, 'SELECT substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8)')); }
sub history { my ($directory, $timeline) = @_; return sprintf('%s/%08X.history', $directory, $timeline); }

sub add_history
{
	my ($directory, $timeline, $parent) = @_;

	append_to_file("$directory/foreign", "$parent\t" . FOREIGN);
	rename("$directory/foreign", history($directory, $timeline)) or die "could not rename the file: $!";
	return;
}

# Adds so many timelines to the archive, and returns the last when the cluster knows of it.
sub take_timelines
{
	my ($count) = @_;
	my $own = timeline();

	add_history($archive, $own + $_, $own) for 1 .. $count;
	my $last = $own + $count;
	for my $id ($cluster->ids)
	{
		$cluster->wait_until("health on server $id names timeline $last",
			sub { ($cluster->ask($id, "SELECT detail FROM pgraft_health WHERE code = 'archive_timeline'") // '') =~ /timeline $last in/ }, 120);
	}
	return $last;
}

sub archive_row
{
	my ($n) = @_;

	$cluster->query($primary, "INSERT INTO t VALUES ($n)");
	my $name = $cluster->query($primary, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->wait_until("$name is archived", sub { -e $cluster->node($primary)->data_dir . "/pg_wal/archive_status/$name.done" }, 120);
	return;
}

# One standby has the history file of a skipped timeline, so its recovery heads for that one.
sub switchover
{
	my ($target, $misled) = grep { $_ != $primary } $cluster->ids;
	my $own = timeline();
	my $taken = take_timelines(2);
	my $node = $cluster->node($misled);

	add_history($node->data_dir . '/pg_wal', $own + 1, $own);
	kill('TERM', $cluster->walreceiver($misled)) or die 'could not end the walreceiver';
	$cluster->eventually_logs($misled, qr/new target timeline is ${\($own + 1)}\b/, 'a standby heads for a foreign timeline');
	$primary = $cluster->query($target, "SELECT pgraft_switchover($target)");
	$cluster->wait_stable(primary => $primary);
	is(timeline(), $taken + 1, 'a switchover skips the timelines of the archive, and both standbys follow');
	archive_row(1);
	is(slurp_file(history($archive, $taken)), "$own\t" . FOREIGN, 'the history file of a skipped timeline is not overwritten');
	$cluster->eventually_is($primary, "SELECT status FROM pgraft_health WHERE check_name = 'archive'", 'ok', 'the warning about the archive ends');
	return;
}

sub failover
{
	my $old = $primary;
	my $taken = take_timelines(1);
	my @receivers = map { $cluster->walreceiver($_) } grep { $_ != $old } $cluster->ids;

	append_to_file("$archive/hangs", '');
	my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');
	kill('STOP', @receivers) == 2 or die 'could not stop the walreceivers';
	$cluster->query($old, 'SET synchronous_commit = local; INSERT INTO t VALUES (1000)');
	$cluster->kill_all($old);
	$cluster->wait_sealed($epoch, grep { $_ != $old } $cluster->ids);
	kill('CONT', @receivers);
	$primary = $cluster->wait_primary(not => $old);
	is(timeline(), $taken + 1, 'a failover skips the timeline while the archive hangs');
	unlink("$archive/hangs") or die "could not remove the file: $!";
	$cluster->start_node($old);
	is($cluster->follows_or_rewound($old), 'rewind', 'the old primary is rewound across the skipped number');
	$cluster->wait_stable;
	archive_row(2);
	return;
}

# The lost members have archived two more timelines, and the survivor cannot learn of them.
sub recovery
{
	my ($survivor) = grep { $_ != $primary } $cluster->ids;
	my $own = timeline();

	$cluster->wait_stable;
	append_to_file("$archive/down", '');
	$cluster->kill_all($_) for $survivor, grep { $_ != $survivor } $cluster->ids;
	add_history($archive, $own + $_, $own) for 1 .. 2;
	$cluster->start_node($survivor);
	command_ok([ 'pgraftctl', 'recover', '--yes', '-D', $cluster->node($survivor)->data_dir ],
		'pgraftctl recover succeeds while the archive is down');
	$primary = $cluster->wait_primary;
	cmp_ok(timeline(), '>', $own + 2, 'recover skips the timelines of the lost members while the archive is down');
	unlink("$archive/down") or die "could not remove the file: $!";
	archive_row(4);
	return;
}

sub restore
{
	my $output = '';

	append_to_file("$backup/recovery.signal", '');

	# on PostgreSQL 18, a single-user server fails after a recovery with hot standby
	IPC::Run::run([ 'postgres', '--single', '-D', $backup, map({ ('-c', $_) } qw(shared_preload_libraries= archive_mode=off hot_standby=off)), 'postgres' ],
		'<', \"SELECT sum(n) FROM t\n", '>&', \$output);
	like($output, qr/sum = "7"/, 'a restore of the first backup to the latest timeline has the rows of the cluster');
	return;
}
