# Copyright (c) 2026, pgraft contributors

# The archive has no gap after a failover.  The new primary archives the finished segments
# that the lost one had not archived.  An archive command may refuse to overwrite a file,
# and files that are already archived do not stop archiving.  If WAL is missing,
# pgraft_health says so.  Every member shows a broken archive, and a member that would not
# archive as the primary.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $directory = PostgreSQL::Test::Utils::tempdir();
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<"CONF");
archive_mode = on
archive_command = 'test ! -e $directory/broken && { test ! -e $directory/full || echo %f | grep -q history; } && test ! -f $directory/%f && cp %p $directory/%f'
min_wal_size = 32MB
max_wal_size = 64MB
wal_keep_size = 0
CONF
$cluster->expect_failovers(crash => 'any', switchover => 2);
$cluster->form;

not_set_up();
is_complete('after a failover with WAL that was not archived');
is_complete('after a second failover');
full();
already_there();
ends_of_others();
hole();
done_testing();

# The archive was set up on the primary alone.  That is seen before a failover, and after it.
sub not_set_up
{
	my $old = $cluster->wait_primary;
	my @others = grep { $_ != $old } $cluster->ids;
	my %before = map { $_ => slurp_file($cluster->node($_)->data_dir . '/postgresql.conf') } @others;
	my $shown = sub { $cluster->ask($_[0], "SELECT status || ': ' || detail FROM pgraft_health WHERE check_name = 'archive'") // '' };

	for my $id (@others)
	{
		$cluster->node($id)->append_conf('postgresql.conf', "archive_command = ''\n");
		$cluster->node($id)->reload;
		$cluster->wait_until("member $id has no archive", sub { $shown->($old) =~ /^warning: .*node$id does not archive WAL as the primary/ });
	}

	# the next primary learns of this segment only by the switchover
	finish_segments($old, 1);
	$cluster->wait_until('the primary has archived all finished segments',
		sub { ($cluster->ask($old, "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'") // '') eq '0' });
	$cluster->query($others[0], 'SET pgraft.allow_unfit = on; SELECT pgraft_switchover()');
	my $new = $cluster->wait_primary(not => $old);
	$cluster->wait_until('the new primary has none', sub { $shown->($old) =~ /node$new does not archive WAL as the primary/ });
	for my $id (@others)
	{
		my $conf = $cluster->node($id)->data_dir . '/postgresql.conf';
		unlink($conf);
		append_to_file($conf, $before{$id});
		$cluster->node($id)->reload;
	}
	$cluster->wait_ok('pgraft_health names members that are not set up to archive', sub { $shown->($old) =~ /^ok: / });
	$cluster->wait_stable(primary => $new);
	unlike(slurp_file($cluster->node($new)->logfile), qr/may not have archived/, 'after a switchover no archived segment is offered again');
	$cluster->wait_stable;
	return;
}

# Finishes segments; returns their names without timeline.
sub finish_segments
{
	my ($id, $n) = @_;
	my @names;

	for (1 .. $n)
	{
		$cluster->query($id, "SELECT pg_logical_emit_message(true, 'fill', 'x')");
		push @names, $cluster->query($id, 'SELECT substr(pg_walfile_name(pg_switch_wal() - 1), 9)');
	}
	$cluster->query($id, 'CHECKPOINT');

	# only a commit waits until a standby has the end of the last segment
	$cluster->query($id, "SELECT pg_logical_emit_message(true, 'fill', 'x')");
	return @names;
}

sub wait_archived
{
	my ($what, @names) = @_;

	# PostgreSQL's archiver may miss a file until it looks again, after 60 s
	$cluster->wait_ok($what, sub {
		my %there = map { /([0-9A-F]{16})$/ ? ($1 => 1) : () } glob("$directory/*");
		return !grep { !$there{$_} } @names;
	}, 120);
	return;
}

# The standbys have heard how far the archive goes: they hold WAL from there on.
sub wait_told
{
	my ($primary) = @_;
	my $lsn = $cluster->query($primary, "SELECT pg_current_wal_lsn() - pg_size_bytes(current_setting('wal_segment_size'))");

	for my $id (grep { $_ != $primary } $cluster->ids)
	{
		$cluster->wait_until("standby $id holds WAL for the archive",
			sub { ($cluster->ask($id, "SELECT restart_lsn > '$lsn' FROM pg_replication_slots WHERE slot_name = 'pgraft_node$primary'") // '') eq 't' });
	}
	return;
}

sub is_complete
{
	my ($what) = @_;
	my $old = $cluster->wait_primary;
	my ($standby) = grep { $_ != $old } $cluster->ids;

	wait_told($old);
	my @names = finish_segments($old, 1);
	wait_archived('the primary archives', @names);
	append_to_file("$directory/broken", '');
	push @names, finish_segments($old, 2);

	# the row can also name a former primary, for the copies that it keeps
	$cluster->wait_until('a standby shows that archiving fails',
		sub { ($cluster->ask($standby, "SELECT detail FROM pgraft_health WHERE check_name = 'archive' AND status = 'warning'") // '')
			=~ /node$old cannot archive/ });
	$cluster->query($_, 'CHECKPOINT') for grep { $_ != $old } $cluster->ids;
	$cluster->kill_all($old);
	unlink("$directory/broken");
	my $new = $cluster->wait_primary(not => $old);
	wait_archived($what, @names, finish_segments($new, 1));
	is($cluster->query($new, "SELECT status FROM pgraft_health WHERE check_name = 'archive' AND detail LIKE '%gap%'"), '', 'the archive has no gap');
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

# A full archive has room for a timeline's history and for no segment, also under the next
# primary.  What it refused then is not taken for archived.
sub full
{
	my $old = $cluster->wait_primary;

	wait_told($old);
	append_to_file("$directory/full", '');
	my @names = finish_segments($old, 2);
	$cluster->kill_all($old);
	my $new = $cluster->wait_primary(not => $old);
	$cluster->wait_until('the new primary fails to archive a segment',
		sub { ($cluster->ask($new, 'SELECT last_failed_wal FROM pg_stat_archiver') // '') =~ /^[0-9A-F]{24}$/ });
	push @names, finish_segments($new, 1);
	unlink("$directory/full");
	wait_archived('an archive that has room again lacks nothing', @names);
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

# The lost primary archived segments that it could not tell the others of any more.
sub already_there
{
	my $old = $cluster->wait_primary;

	wait_told($old);
	my $worker = $cluster->worker_pid($old, 'pgraft ha');
	kill('STOP', $worker) == 1 or die 'could not stop it';
	my @names = finish_segments($old, 1);
	wait_archived('the primary archives and tells nobody', @names);
	$cluster->kill_all($old);
	my $new = $cluster->wait_primary(not => $old);
	wait_archived('what is there twice holds up nothing', finish_segments($new, 1));

	# without restore_command nobody can tell what the archive has
	my $data = $cluster->node($new)->data_dir;
	$cluster->wait_until('the refused segment is kept', sub { grep { /$names[0]$/ } glob("$data.pgraft/archive_refused/*") });
	$cluster->eventually_is($new, "SELECT count(*) > 0 FROM pgraft_health WHERE code = 'archive_refused'", 't',
		'pgraft_health warns of a file that the archive refuses');
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	$cluster->wait_until('the new primary has archived all finished segments',
		sub { ($cluster->ask($new, "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'") // '') eq '0' });
	for my $member (map { $cluster->node($_)->data_dir } $cluster->ids)
	{
		system_or_bail('pgraftctl', 'archive', 'discard', '--yes', '-D', $member);
	}
	$cluster->wait_ok('the archive is complete', sub { ($cluster->ask($new, "SELECT status FROM pgraft_health WHERE check_name = 'archive'") // '') eq 'ok' });
	return;
}

# A lost primary finished and archived a segment of which the others have the beginning
# only.  On none of them that is a segment to archive.
sub ends_of_others
{
	my $old = $cluster->wait_primary;
	my @others = grep { $_ != $old } $cluster->ids;
	my @receivers = map { $cluster->walreceiver($_) } @others;

	wait_told($old);
	kill('STOP', @receivers) == 2 or die 'could not stop them';
	my $name = $cluster->query($old, 'SELECT pg_walfile_name(pg_current_wal_insert_lsn())');
	$cluster->query($old, "SELECT count(pg_logical_emit_message(false, 'fill', repeat('x', 1000000))) FROM generate_series(1, 20)");
	$cluster->wait_until("$name is archived", sub { -e "$directory/$name" });
	$cluster->kill_all($old);
	kill('CONT', @receivers);
	my $new = $cluster->wait_primary(not => $old);
	my ($last) = grep { $_ != $new } @others;
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	ok(-e $cluster->node($last)->data_dir . "/pg_wal/$name", "server $last has the first part of the segment");
	$cluster->ask($new, "SELECT pgraft_switchover($last)");
	is($cluster->wait_primary(not => $new), $last, "server $last is the primary");
	wait_archived('it archives its own only', map { finish_segments($last, 1) } 1 .. 4);
	$cluster->wait_stable;
	return;
}

# No server has the WAL any more that the lost one had not archived.
sub hole
{
	my $old = $cluster->wait_primary;
	my @others = grep { $_ != $old } $cluster->ids;

	append_to_file("$directory/broken", '');
	my ($name) = finish_segments($old, 1);
	my $lsn = $cluster->query($old, 'SELECT pg_current_wal_lsn()');
	for my $id (@others)
	{
		$cluster->wait_until("server $id has replayed it", sub { ($cluster->ask($id, "SELECT pg_last_wal_replay_lsn() >= '$lsn'") // '') eq 't' });
		unlink(glob($cluster->node($id)->data_dir . "/pg_wal/*$name")) or die 'no such segment';
	}
	$cluster->kill_all($old);
	unlink("$directory/broken");
	my $new = $cluster->wait_primary(not => $old);
	$cluster->wait_ok('the log reports the gap with a hint',
		sub { ($cluster->ask($new, "SELECT detail FROM pgraft_health WHERE check_name = 'archive' AND status = 'critical'") // '') =~ /gap in the archive/ });

	# without a pause the other member could take over
	$cluster->query($new, 'SELECT pgraft_pause()');
	$cluster->node($new)->restart;
	$cluster->query($cluster->wait_primary, 'SELECT pgraft_resume()');
	my $told = sub { $cluster->ask($_[0], "SELECT count(*) FROM pgraft_health WHERE check_name = 'archive' AND detail LIKE '%gap%'") // '' };
	$cluster->wait_until('pgraft_health reports the gap after a restart, too', sub { $told->($new) eq '1' });

	# nobody can restore a copy that became a member; another problem shows that pgraft has looked
	system_or_bail('pg_basebackup', '-D', "$directory/member", '--label=pgraftctl', '-X', 'fetch', '-c', 'fast', '-d', $cluster->node($new)->connstr('postgres'));
	append_to_file("$directory/broken", '');
	finish_segments($new, 1);
	$cluster->wait_until('pgraft_health reports the archive that fails',
		sub { ($cluster->ask($new, "SELECT detail FROM pgraft_health WHERE check_name = 'archive'") // '') =~ /cannot archive/ });
	is($told->($new), '1', 'a copy for another member does not end the warning');
	unlink("$directory/broken");
	$cluster->node($new)->backup('after the gap');
	$cluster->wait_ok('pgraft_health reports the gap until there is a new base backup', sub { $told->($new) eq '0' });
	return;
}
