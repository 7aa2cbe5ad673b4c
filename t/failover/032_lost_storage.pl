# Copyright (c) 2026, pgraft contributors

# The primary loses its storage.  First the disk of its WAL is full, then its whole disk.
# Another server replaces it until there is space again.  Then the data directories of
# killed servers are removed, once with the consensus directory. pgraftctl fills them
# again under the same node id.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use File::Basename qw(dirname);
use File::Path qw(rmtree);
use PgraftCluster;
use PgraftCtl;
use PgraftSystem qw(children);
use PostgreSQL::Test::Utils;
use Test::More;

use constant ALL_WRITES => 1;     # as when a file system copies on write

disk_full();
data_lost();
done_testing();

# ----------------------------------------------------------------
# no space
# ----------------------------------------------------------------

sub disk_full
{
	my $full = PgraftCluster->new(ha => 1, timers => { stall => '10s' }, nodes => 3, conf => "wal_keep_size = 512MB\n");

	$full->expect_failovers(crash => 'any', switchover => 1, no_space => 1);
	$full->form;
	my @writers = map { $full->start_sql_writer("w$_") } 1 .. 2;

	# from the next start on their disks can be filled
	for my $id ($full->ids)
	{
		my $data = abs_path($full->node($id)->data_dir);

		$full->make_disk($id, $full->node($id), $id == 1 ? "$data/pg_wal" : dirname($data));
		$full->node($id)->stop('fast');
		$full->start_node($id);
		$full->wait_stable(repair => 1);
	}
	if ($full->wait_primary != 1)
	{
		# asked there, because the old primary's sessions end
		$full->query(1, 'SELECT pgraft_switchover(1)');
	}
	for my $what ('no space for WAL', 'no space at all')
	{
		my $old = $full->wait_primary;
		my $node = $full->node($old);
		my $logged = -s $node->logfile;

		$full->wait_stable(repair => 1);
		$full->disk($old, no_space => ALL_WRITES);
		my $new = $full->wait_primary(not => $old);
		isnt($new, $old, "$what: another server, $new, is primary");
		$full->wait_writes($_, 20) for @writers;
		cmp_ok($full->disk_count($old, 'refused'), '>', 0, "$what: writes were refused");
		like(slurp_file($node->logfile, $logged), qr/PANIC:.*No space left on device/, "$what: PostgreSQL stops after the failed write")
		  if $what eq 'no space for WAL';

		$full->disk($old, no_space => 0);
		if (!kill(0, $node->{_pid}) || !defined $full->ask($old, 'SELECT 1'))
		{
			note("$what: its postmaster has ended");
			$full->kill_all($old);
			$full->start_node($old);
		}
		$full->wait_stable(repair => 1);
		$full->wait_writes($_, 20) for @writers;
		$full->check_rows($what, map { $_->record } @writers);
	}
	$full->check_same_rows('after there was no space', map { $_->stop } @writers);
	$full->shut_down;
	return;
}

# ----------------------------------------------------------------
# no data
# ----------------------------------------------------------------

sub data_lost
{
	set_up('ctl');
	$cluster->expect_failovers(crash => 2, switchover => 2);
	command_ok([ 'pgraftctl', 'init', member(1) ], 'pgraftctl init creates server 1');
	$cluster->install_timers($data{1});
	command_ok([ 'pgraftctl', 'join', member($_), '--from', from(1) ], "pgraftctl join creates server $_") for 2, 3;
	$cluster->query(1, 'CREATE TABLE t (n int)');
	for my $with_consensus (0, 1)
	{
		my $old = $cluster->wait_stable;
		my ($other, $third) = grep { $_ != $old } 1 .. 3;
		my $data = $data{$old};

		$cluster->query($old, "INSERT INTO t VALUES ($with_consensus)");
		my ($pid) = slurp_file("$data/postmaster.pid") =~ /^(\d+)/;
		kill('KILL', $pid, children($pid));
		$cluster->wait_until('the killed server is gone', sub { !kill(0, $pid) });
		rmtree($data);
		rmtree("$data.pgraft") if $with_consensus;

		# a person would see the failover first
		my $new = $cluster->wait_primary(not => $old);
		$cluster->query($new, "INSERT INTO t VALUES (10 + $with_consensus)");
		command_fails_like([ 'pgraftctl', 'rejoin', '--yes', '-D', $data ], qr/is not a data directory.*pgraftctl join/s,
			'rejoin without a data directory names the command that restores the data');
		command_ok([ 'pgraftctl', 'remove', '--yes', '-h', $sockets, '-p', $port{$new}, $old ], 'a server that lost its vote is removed')
		  if $with_consensus;
		command_ok([ 'pgraftctl', 'join', member($old), '--from', from($new) ],
			'a server whose data ' . ($with_consensus ? 'and memory were' : 'was') . ' lost joins under its old id');
		$cluster->wait_until("server $old has everything", sub { ($cluster->ask($old, 'SELECT count(*) FROM t') // 0) == 2 * $with_consensus + 2 });
		$cluster->wait_stable(primary => $new);
		is($cluster->ask($new, "SELECT string_agg(DISTINCT role, ' ' ORDER BY role) FROM pgraft_ha_members()"), 'primary standby',
			'the cluster has one primary, and the other members are standbys');

		# it can take over; a switchover ends the sessions of the server that hands over
		$cluster->ask($new, "SELECT pgraft_switchover($old)");
		is($cluster->wait_primary(not => $new), $old, "server $old can be the primary again");
	}
	is($cluster->query($cluster->wait_primary, 'SELECT string_agg(n::text, \' \' ORDER BY n) FROM t'), '0 1 10 11',
		'the primary has every row after the losses of storage');
	return;
}

sub member { my ($id) = @_; return (member_options($id), '--address', '127.0.0.1'); }
sub from { my ($id) = @_; return "host=$sockets port=$port{$id}"; }
