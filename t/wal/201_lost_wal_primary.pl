# Copyright (c) 2026, pgraft contributors

# A server has lost WAL that it needs as the primary: it returns from a crash without its last
# commit, or its WAL is damaged after it was chosen.  It does not become the primary, unless an
# operator accepts the loss.  The history then records it.

use strict;
use warnings FATAL => 'all';

use PgraftLostWal;
use PgraftSystem qw(slurp);
use Test::More;

my $cluster = PgraftLostWal->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 'any', not_promoted => 1, operator => 1);
$cluster->form;

old_primary_returns();
damaged_after_choice();
done_testing();

# With "pgraft ha" stopped, only the walsender can have noted the commit.
sub old_primary_returns
{
	my ($old, $complete, $behind) = $cluster->roles;

	$cluster->let_primary_lead;
	$cluster->kill_all($behind);
	kill('STOP', $cluster->worker_pid($old, 'pgraft ha'));
	commit_at_page_end($old, $complete);
	my $place = $cluster->commit_row('returns');
	$cluster->wait_replayed($complete);
	$cluster->kill_all($_) for $complete, $old;
	$cluster->damage($old, $place, 'garbage');
	$cluster->start_node($_) for $old, $behind;
	$cluster->cluster_waits($old, $behind, 'an old primary');

	$cluster->start_node($complete);
	is($cluster->wait_primary, $complete, 'the member with all commits is promoted');
	is($cluster->has_row($complete, 'returns'), 1, 'the promoted member has the last commit');
	is($cluster->follows_or_rewound($old), 'reclone', 'the old primary is cloned');
	$cluster->wait_stable(repair => 1);
	return;
}

# The message and the commit record take 95 bytes besides the text.  WAL of another process can get in between, so
# several commits may be needed.  More WAL follows each one before the standby confirms it.
sub commit_at_page_end
{
	my ($id, $standby) = @_;
	my $receiver = $cluster->walreceiver($standby);
	my $session = $cluster->session($id);
	my $waits = "SELECT count(*) FROM pg_stat_activity WHERE pid = $session->{pid} AND wait_event = 'SyncRep'";
	my $recorded = sub { slurp($cluster->node($id)->data_dir . '.pgraft/position') =~ /^acknowledged .*\/(\w+)/m && hex($1) };
	my $commit = sub {
		my $before = $recorded->();

		kill('STOP', $receiver);
		$session->say(q{SELECT pg_logical_emit_message(true, 'f', repeat('a', CASE WHEN room > 400 THEN room - 95 ELSE 1000 END))
			FROM CAST(8192 - (pg_current_wal_insert_lsn() - '0/0') % 8192 AS int) room});
		$cluster->wait_until('the commit waits', sub { $cluster->query($id, $waits) });
		$cluster->query($id, q{SELECT pg_logical_emit_message(false, 'f', 'more')});
		kill('CONT', $receiver);
		$session->heard(qr{^\w+/\w+$}m, 60) or die "the commit was not answered: $session->{out}\n";
		return $cluster->wait_until('the commit is recorded', sub { my $lsn = $recorded->(); $lsn > $before && $lsn });
	};

	ok($cluster->wait_until('a commit ends with its page', sub { $commit->() % 8192 == 0 }),
		'a commit that ends with its page is recorded');
	$session->end;
	return;
}

sub damaged_after_choice
{
	my ($old, $chosen, $behind) = $cluster->roles;

	$cluster->let_primary_lead;
	$cluster->pause_replay($chosen);
	$cluster->pause_at($chosen, 'promote');
	$cluster->kill_all($behind);
	my $place = $cluster->commit_row('chosen');
	$cluster->kill_all($old);
	$cluster->start_node($behind);
	$cluster->wait_paused('promote', $chosen);

	# The chosen server will restart.  If it were the leader, its successor could take it for silent.
	$cluster->let_lead($behind, $chosen);
	$cluster->damage($chosen, $place, 'garbage');
	$cluster->pause_at($chosen);
	$cluster->cluster_waits($chosen, $behind, 'a promotion that ends early');

	$cluster->eventually_is($behind, "SELECT hint ~ '\"pgraftctl failover $chosen --allow-data-loss ' FROM pgraft_health WHERE check_name = 'primary'",
		't', 'health names the way out');
	is($cluster->query($behind, "SELECT pgraft_failover($chosen, true)"), $chosen, 'an operator accepts the loss');
	is($cluster->has_row($cluster->wait_primary, 'chosen'), 0, 'the commit is gone after an operator has accepted the loss');
	is($cluster->query($chosen, 'SELECT loss_accepted FROM pgraft_history ORDER BY epoch DESC LIMIT 1'),
		't', 'the history records possible loss');

	$cluster->wait_stable(primary => $chosen);
	$cluster->query($chosen, "INSERT INTO writes VALUES ('afterwards', 1)");
	$cluster->kill_all($chosen);
	$cluster->start_node($chosen);
	is($cluster->has_row($cluster->wait_primary, 'afterwards'), 1, 'the next failover needs no operator');
	$cluster->wait_stable;
	$cluster->eventually_is($chosen, "SELECT count(*) FROM pgraft_health WHERE code = 'lost_wal'",
		0, 'the member no longer reports lost WAL');
	return;
}
