# Copyright (c) 2026, pgraft contributors

# The change feed on several members: waiters, a short history, a change of the leader, and a
# member that is cut off.  sql/kv_changes.sql has the rows themselves.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSession;
use Test::More;

my $cluster = PgraftCluster->new(small => 1, conf => "pgraft.kv_history_size = 64kB\npgraft.request_timeout = 60s\n");
$cluster->start;
$cluster->form;
my $waiter = $cluster->session(2);

woken();
short_history();
watch();
stream();
new_leader();
cut_off();
done_testing();

sub revision { return $cluster->query(1, 'SELECT pgraft_kv_revision()'); }

sub begin_wait
{
	my ($arguments, $procedure) = @_;

	$waiter->say('CALL ' . ($procedure // 'pgraft_kv_wait') . "($arguments)");
	$cluster->wait_until('the session waits',
		sub { $waiter->pump; $cluster->ask(2, "SELECT 1 FROM pg_stat_activity WHERE pid = $waiter->{pid} AND state = 'active' AND wait_event_type = 'Extension'") });
	return;
}

sub answer { $waiter->heard(qr/(\|[tf]|\])\n|LOCATION|LOST/, 100); return $waiter->{out} =~ s/\n\z//r; }

sub woken
{
	my $prefix = 'p' x 200;
	my $after = revision();

	begin_wait("'$prefix/a', $after, '1 hour'");
	is($cluster->query(2, "SELECT backend_xmin IS NULL AND backend_xid IS NULL FROM pg_stat_activity WHERE pid = $waiter->{pid}"), 't', 'a waiter holds no snapshot');
	$cluster->query(1, "SELECT pgraft_kv_put('other', ''), pgraft_kv_put('$prefix/b', '')");
	$cluster->wait_converged;
	ok(!$waiter->heard(qr/./, 0), 'other keys do not end the wait, also if they begin alike');
	$cluster->query(3, "SELECT pgraft_kv_put('$prefix/a', '')");
	is(answer(), "$after|t", 'a put on another member ends the wait');

	begin_wait("'$prefix/a', NULL, '1 hour'");
	$cluster->query(2, "SELECT pg_cancel_backend($waiter->{pid})");
	like(answer(), qr/ERROR:  57014/, 'a wait can be cancelled');

	begin_wait("'$prefix/a', NULL, '1 hour'");
	$waiter->end;
	$cluster->eventually_is(2, "SELECT count(*) FROM pg_stat_activity WHERE pid = $waiter->{pid}", 0, 'a wait ends when its client has died');
	$waiter = $cluster->session(2);
	return;
}

sub short_history
{
	my $after = revision();

	begin_wait("'quiet/', $after, '1 hour'");
	$cluster->query(1, q{SELECT count(pgraft_kv_put('busy', repeat('x', 10000))) FROM generate_series(1, 20)});
	my $put = $cluster->query(1, q{SELECT pgraft_kv_put('quiet/a', '1')});
	is(answer(), ($put - 1) . '|t', 'a waiter is not overrun by changes of other keys');
	is($cluster->query(2, "SELECT key FROM pgraft_kv_changes('quiet/', $put - 1) LIMIT 1"), 'quiet/a',
		'the position that a waiter returns leads to the change');
	$waiter->say("SELECT pgraft_kv_changes('quiet/', $after)");
	like(answer(), qr/ERROR:  RF002/, 'an older position is refused');

	$cluster->query(1, q{SELECT pgraft_kv_put('quiet/large', repeat('x', 100000))});
	$cluster->wait_converged;
	$waiter->say("SELECT pgraft_kv_changes('quiet/', $put)");
	like(answer(), qr/ERROR:  RF002/, 'a change that is larger than the history is not skipped');
	return;
}

sub watch
{
	$cluster->wait_converged;
	begin_wait("'watched/', " . revision() . ", '1 hour'", 'pgraft_kv_watch');
	is($cluster->query(2, "SELECT backend_xmin IS NULL AND backend_xid IS NULL FROM pg_stat_activity WHERE pid = $waiter->{pid}"), 't', 'a watch holds no snapshot');
	$cluster->query(1, q{SELECT count(pgraft_kv_put('busy', repeat('x', 10000))) FROM generate_series(1, 20)});
	my $put = $cluster->query(3, q{SELECT pgraft_kv_put('watched/a', '1')});
	is(answer(), qq{$put|[{"revision": $put, "kind": "put", "key": "watched/a", "value": "1"}]},
		'a watch returns the change, and is not overrun by other keys');
	return;
}

sub stream
{
	my $put;

	begin_wait("'watched/', NULL, '1 hour'", 'pgraft_kv_stream');
	ok($waiter->heard(qr/INFO:  00RF1: \{"after": \d+, "changes": \[\{[^}]*"watched\/a"/, 100), 'a stream begins with the present keys');
	for my $value (2, 3)
	{
		$put = $cluster->query(3, "SELECT pgraft_kv_put('watched/a', '$value')");
		ok($waiter->heard(qr/\{"after": $put, "changes": \[\{"revision": $put, "kind": "put", "key": "watched\/a", "value": "$value"\}\]\}/, 100),
			"the same call pushes change $value");
	}
	is($cluster->query(2, "SELECT backend_xmin IS NULL FROM pg_stat_activity WHERE pid = $waiter->{pid}"), 't', 'a stream holds no snapshot');
	$cluster->query(2, "SELECT pg_cancel_backend($waiter->{pid})");
	like(answer(), qr/ERROR:  57014/, 'a stream can be cancelled');
	is($cluster->query(2, "CALL pgraft_kv_stream('watched/', $put - 1, '10ms')"), $put, 'a stream returns its position after the timeout');
	return;
}

# One reader goes from member to member with its position.
sub new_leader
{
	my $after = revision();
	my $leader = $cluster->wait_leader;
	my (@written, @read);

	for my $round (1 .. 6)
	{
		if ($round == 3)
		{
			my ($next) = grep { $_ != $leader } 1 .. 3;

			$cluster->query($leader, "SELECT pgraft_transfer_leadership($next)");
		}
		push @written, split /\n/, $cluster->query(1 + $round % 3, "SELECT pgraft_kv_put('n/' || i, '$round') || '|put|n/' || i || '|$round' FROM generate_series(1, 5) i");
		while (1)
		{
			my @rows = split /\n/, $cluster->query(1 + @read % 3, "SELECT * FROM pgraft_kv_changes('n/', $after, 2)");

			($after) = pop(@rows) =~ /^(\d+)\|position\|\|$/;
			last if !@rows;
			push @read, @rows;
		}
		is(scalar @read, scalar @written, "round $round: an answer without changes means that there are none");
	}
	is_deeply(\@read, \@written, 'each change comes once and in order');
	return;
}

sub cut_off
{
	my $after = revision();

	$cluster->wait_converged;
	$cluster->freeze($_) for 1, 3;
	$waiter->say("SET pgraft.request_timeout = '200ms'; SELECT * FROM pgraft_kv_changes('n/', $after)");
	like(answer(), qr/ERROR:  57P03/, 'a member that is cut off does not say that nothing has changed');
	$waiter->say("CALL pgraft_kv_wait('n/', $after, '10ms')");
	like(answer(), qr/ERROR:  57P03/, 'a wait on a member that is cut off fails with 57P03');
	$waiter->say("CALL pgraft_kv_watch('n/', $after, '10ms')");
	like(answer(), qr/ERROR:  57P03/, 'a watch on a member that is cut off fails with 57P03');
	$waiter->say("CALL pgraft_kv_stream('n/', $after, '10ms')");
	like(answer(), qr/ERROR:  57P03/, 'a stream on a member that is cut off fails with 57P03');
	like(($cluster->try_query(2, "SET statement_timeout = '1s'; SELECT pgraft_kv_delete('absent')"))[2],
		qr/ERROR:  57014.*DETAIL:  Nothing was changed/s, 'a cancelled write that was still reading tells its outcome');
	$waiter->say("CALL pgraft_kv_wait('n/', $after - 1)");
	is(answer(), ($after - 1) . '|t', 'a member that is cut off still has the committed changes');
	$cluster->thaw($_) for 1, 3;

	begin_wait("'n/', $after, '1 hour'");
	$cluster->kill9(2);
	like(answer(), qr/LOST|server closed the connection/, 'a waiter ends with its postmaster');
	$waiter->end;
	return;
}
