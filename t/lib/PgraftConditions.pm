# PgraftConditions.pm
#
# Conditions of an ordinary day under which a failover is to take no longer than
# without them, for bench/ha_failover.  Each is brought about while all is well, and is
# seen to hold before the primary fails.

package PgraftConditions;

use strict;
use warnings FATAL => 'all';

use PgraftCluster::Aged;

# when there is no new primary for so long the condition ends, in order to continue
use constant WAIT_SECONDS => 30;

our $prepare = PgraftCluster::Aged::REPORTED_TABLE;

my @conditions = (
	{ name => 'none', title => 'under no condition', begin => sub { return sub { }; } },
	{ name => 'report', title => 'a long query on one standby holds up replay', begin => \&report },
	{ name => 'archive', title => 'restore_command takes 5 s on every server', begin => \&slow_archive },
	{ name => 'delayed', title => 'one standby of four is delayed by an hour', begin => \&delay },
	{ name => 'away', title => 'one member is away', begin => \&away });

# Those of these names, or all; the first is always the one without any.
sub choose
{
	my (@names) = @_;

	for my $name (@names)
	{
		die "there is no condition \"$name\"\n" if !grep { $_->{name} eq $name } @conditions;
	}
	return grep { my $name = $_->{name}; $name eq 'none' || !@names || grep { $_ eq $name } @names } @conditions;
}

# Each gives what ends it, which may be called twice.

sub report
{
	my ($lab, $primary) = @_;
	my $id = standby($lab, $primary);

	$lab->start_reports($primary, $id);
	wait_unreplayed($lab, $id);
	return sub { $lab->end_reports; };
}

sub slow_archive
{
	my ($lab) = @_;

	set($lab, $_, 'restore_command', 'sleep 5; exit 1') for $lab->ids;
	return sub { set($lab, $_, 'restore_command') for $lab->ids; };
}

sub delay
{
	my ($lab, $primary) = @_;
	my $id = standby($lab, $primary);

	set($lab, $id, 'recovery_min_apply_delay', '1h');
	wait_unreplayed($lab, $id);
	return sub { set($lab, $id, 'recovery_min_apply_delay'); };
}

sub away
{
	my ($lab, $primary) = @_;
	my $id = standby($lab, $primary);

	$lab->stop($id);
	$lab->wait_until('the sync set does without the standby that is away',
		sub { ($lab->ask($primary, "SELECT $id <> ALL (sync_members) AND next_sync_members IS NULL FROM pg_stat_pgraft_ha") // '') eq 't' });
	return sub { $lab->start($id) if !defined $lab->postmaster($id); };
}

sub standby
{
	my ($lab, $primary) = @_;
	my ($id) = grep { $_ != $primary } $lab->ids;

	return $id;
}

# Without a value it is as before.  Servers that are down now read it when they start.
sub set
{
	my ($lab, $id, $name, $value) = @_;
	my $file = $lab->node($id)->{data} . '/postgresql.auto.conf';

	open(my $in, '<', $file) or die "could not read \"$file\": $!\n";
	my @lines = grep { !/^$name = / } <$in>;
	open(my $out, '>', "$file.new") or die "could not write \"$file.new\": $!\n";
	print $out @lines, defined $value ? "$name = '$value'\n" : ();
	close($out);
	rename("$file.new", $file) or die "could not replace \"$file\": $!\n";
	$lab->ask($id, 'SELECT pg_reload_conf()');
	return;
}

sub wait_unreplayed
{
	my ($lab, $id) = @_;

	$lab->wait_until("server $id has WAL that it does not replay",
		sub { return ($lab->ask($id, "SELECT pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() > 10000") // '') eq 't'; });
	return;
}

1;
