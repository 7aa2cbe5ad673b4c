# Copyright (c) 2026, pgraft contributors

# Concurrent linearizable reads share a barrier, but never one that began before them, and never an error.

use strict;
use warnings FATAL => 'all';

use List::Util qw(sum);
use PgraftCluster;
use PgraftSystem qw(append spawn);
use Test::More;

use constant { CLIENTS => 32, READS => 50, WRITES => 100 };

my $get = "SELECT 'got', pgraft_kv_get('counter', 'linearizable')";
my $cluster = PgraftCluster->new(conf => "max_connections = 50\n");
$cluster->start;
$cluster->form;

my $leader = $cluster->leader;
my ($follower, $other) = grep { $_ != $leader } $cluster->ids;
my $script = $cluster->node($follower)->basedir . '/get.sql';
my @readers = ('-n', '-c', CLIENTS, '-f', $script, $cluster->node($follower)->connstr('postgres'));

append($script, "$get\n");
share_barriers();
see_earlier_writes();
fail_while_the_worker_hangs();
fail_without_majority();
done_testing();

sub share_barriers
{
	my $forwarded = sub { $cluster->query($follower, 'SELECT proposals_forwarded FROM pg_stat_pgraft') };
	my $before = $forwarded->();

	$cluster->output('pgbench', '-t', READS, @readers);
	cmp_ok($forwarded->() - $before, '<', CLIENTS * READS * 0.9, 'concurrent reads ask the leader together');
	cmp_ok(sum(map { $cluster->query($_, 'SELECT reads_linearizable FROM pg_stat_pgraft') } $cluster->ids), '>=', CLIENTS * READS, 'the members count each read');
	return;
}

# The follower learns of a commit after the writer does, so an earlier barrier would give the old value.
sub see_earlier_writes
{
	my $load = spawn('/dev/null', 'pgbench', '-T', 300, @readers);
	my $writer = $cluster->session($leader);
	my $reader = $cluster->session($follower);
	my @stale;

	$cluster->eventually_is($follower, "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT .got'", CLIENTS, 'many clients read');
	for my $n (1 .. WRITES)
	{
		$writer->say("SELECT 'put', pgraft_kv_put('counter', '$n')");
		$writer->heard(qr/^put/m, 30) or die "could not write: $writer->{out}";
		$reader->say($get);
		$reader->heard(qr/^got\|.*\n/m, 30) or die "could not read: $reader->{out}";
		push @stale, $n if $reader->{out} !~ /^got\|$n$/m;
	}
	kill('TERM', $load);
	waitpid($load, 0);
	is("@stale", '', 'each read sees the write that was acknowledged before it');
	$_->end for $writer, $reader;
	return;
}

# The group's barrier never begins, and that of the previous group must not count for it.
sub fail_while_the_worker_hangs
{
	my @sessions = map { $cluster->session($follower) } 1 .. 8;

	$cluster->query($follower, $get);
	$cluster->suspend($follower, $cluster->worker_pid($follower));
	$_->say("SET pgraft.request_timeout = 300; $get") for @sessions;
	$_->heard(qr/^(?:got|ERROR).*\n/m, 30) for @sessions;
	is(scalar(grep { $_->{out} =~ /^ERROR:  57P03/m } @sessions), 8, 'while the worker hangs, each of the concurrent reads fails');
	$cluster->thaw($follower);
	is($cluster->query($follower, $get), 'got|' . WRITES, 'a read succeeds once the worker continues');
	$_->end for @sessions;
	return;
}

sub fail_without_majority
{
	my @sessions = map { $cluster->session($follower) } 1 .. 8;

	$cluster->stop($_) for $leader, $other;
	$_->say("SET pgraft.request_timeout = 300; $get") for @sessions;
	is(scalar(grep { $_->heard(qr/^ERROR:  57P03/m, 30) } @sessions), 8, 'without a majority each of the concurrent reads fails');
	$_->end for @sessions;
	return;
}
