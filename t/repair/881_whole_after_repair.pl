# Copyright (c) 2026, pgraft contributors

# A repaired member can serve the WAL of brief timelines, and its pages fit its setting of data checksums.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('whole');
$cluster->expect_failovers(switchover => 5, crash => 3);
succeeds([ 'init', member_options(1), '--data-checksums' ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "wal_keep_size = 400MB\nautovacuum = off\n");
$cluster->query(1, $_) for 'SELECT pg_reload_conf()', 'CREATE TABLE t AS SELECT generate_series(1, 1000) n';
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable;

# Three timelines begin in one segment.  The clones then have no file of the first two.
next_segments(1);
my $first = $cluster->query(1, 'SELECT pg_walfile_name(pg_current_wal_insert_lsn())');
my @brief = map { sprintf('%s/pg_wal/%08X%s', $data{1}, hex(substr($first, 0, 8)) + $_, substr($first, 8)) } 1, 2;
switch_to($_) for 2, 3, 1;
next_segments(1);
for my $id (2, 3)
{
	rejoin($id, qr/Cloning/, '--force');
	set_checksums($id, 'disable');
}
diverge();
rejoin(1, qr/Rewinding(?!.*Cloning).*has disabled data checksums/s, '--no-start');
ok(-e, 'the rewind keeps the file of a brief timeline') for @brief;
start(1);
is_whole('off', 'a member with checksums, rewound from a primary without');
serves_wal('rewound');

succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop');
unlink(@brief);
start(1);
$cluster->wait_until('the standby has written the missing files', sub { !grep { !-e } @brief });
serves_wal('restarted');

# From here on only member 1 lacks checksums.
switch_to(1);
$cluster->query(1, $_) for 'VACUUM FULL t', 'CHECKPOINT';
my $backup = take_backup(1, 'without');
set_checksums($_, 'enable') for 2, 3;
diverge();
rejoin(1, qr/\A(?!.*(?:Rewinding|Cloning)).*Restoring.*primary has data checksums/s, '--with', $backup);
is_whole('off', 'a member that is restored instead of rewound');

switch_to(1);
diverge();
supervise(1, '-D', $data{1});
is_whole('on', 'a member that its supervisor repairs');
unlike($cluster->said(1), qr/Rewinding/, 'the supervisor does not try a rewind');
$cluster->stop_run(1, 'TERM');

my $table = $cluster->query(2, q{SELECT pg_relation_filepath('t')});
my $mixed = take_backup($cluster->wait_primary, 'mixed');
system_or_bail('cp', "$directory/without/$table", "$directory/mixed/$table");
rejoin(1, qr/Cloning.*$table" has none/s, '--force', '--with', $mixed);
is_whole('on', 'a member whose backup has pages without checksums');
done_testing();

sub start { my ($id) = @_; return succeeds([ 'start', '-D', $data{$id} ], qr/running/, "start of member $id"); }

sub rejoin
{
	my ($id, $output, @options) = @_;
	my ($status, $out, $err) = pgraftctl('rejoin', '--yes', '-D', $data{$id}, @options);

	is($status, 0, "rejoin of member $id succeeds") or die $err;
	return like($out . $err, $output, "rejoin of member $id chooses the right method");
}

sub next_segments
{
	my ($id) = @_;

	$cluster->query($id, $_) for ('INSERT INTO t VALUES (0)', 'SELECT pg_switch_wal()') x 2, 'CHECKPOINT';
	return;
}

sub switch_to
{
	my ($id) = @_;

	$cluster->wait_stable;
	$cluster->query($id, "SELECT pgraft_switchover($id)");
	return $cluster->wait_stable(primary => $id);
}

sub set_checksums
{
	my ($id, $action) = @_;

	$cluster->wait_stable;
	succeeds([ 'stop', '-D', $data{$id} ], qr/stopped/, "stop of member $id");
	system_or_bail('pg_checksums', "--$action", '--no-sync', '-D', $data{$id});
	start($id);
	return $cluster->wait_stable;
}

# Member 1 dies with WAL that nobody else has, requests a rewind, and is stopped.
sub diverge
{
	$cluster->wait_stable(primary => 1);
	my @senders = split /\n/, $cluster->query(1, 'SELECT pid FROM pg_stat_replication');
	my $postmaster = $cluster->postmaster(1);

	kill('STOP', @senders);
	$cluster->query(1, $_) for 'SET synchronous_commit = local; INSERT INTO t VALUES (-1)', 'CHECKPOINT';
	kill('KILL', $postmaster, @senders);
	$cluster->wait_until('the killed postmaster has ended', sub { !kill(0, $postmaster) });
	$cluster->wait_primary(not => 1);
	start(1);
	$cluster->wait_until('it requests a rewind', sub { -e "$data{1}.pgraft/rejoin" });
	return succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop of the old primary');
}

sub is_whole
{
	my ($checksums, $name) = @_;

	$cluster->wait_stable(standbys => [ 1 .. 3 ]);
	return is($cluster->query(1, q{SELECT current_setting('data_checksums') || ' ' || sum(n) FROM t}), "$checksums 500500", "$name reads its data");
}

# pg_receivewal continues after the last file in its directory, which precedes the brief timelines.
sub serves_wal
{
	my ($name) = @_;
	my $previous = sprintf('%s%08X', substr($first, 0, 16), hex(substr($first, 16)) - 1);
	my $end = $cluster->query(1, 'SELECT max(fork_lsn) FROM pgraft_history');

	mkdir("$directory/$name") or die "could not create a directory: $!";
	system_or_bail('cp', "$data{1}/pg_wal/$previous", "$directory/$name");
	return command_ok([ 'pg_receivewal', '-h', $sockets, '-p', $port{1}, '-D', "$directory/$name", qw(--no-loop --no-sync --endpos), $end ],
		"the $name member serves all of its timelines");
}
