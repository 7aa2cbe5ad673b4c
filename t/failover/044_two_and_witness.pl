# Copyright (c) 2026, pgraft contributors

# Two data members and a witness.  A failed leadership transfer does not stop the primary.
# The primary continues without its standby and dies for
# good.  An operator makes the standby the primary, after a warning about the data loss.
# Then clients disconnect while their commit waits for standbys.  Their transactions are
# either complete or not there, never half.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $common = "wal_keep_size = 256MB\nmax_prepared_transactions = 10\n";
my $cluster = PgraftCluster->new(ha => 1, nodes => 2, name => 'two', conf => $common);
$cluster->expect_failovers(crash => 1, operator => 1);
$cluster->form;
my $witness = $cluster->add_witness(3);
failed_transfer();
data_loss();
$cluster->shut_down;
$witness->stop('immediate');

$cluster = PgraftCluster->new(ha => 1, nodes => 3, name => 'three', conf => $common);
$cluster->expect_failovers(crash => 1);
$cluster->form;
clients_go_away();
done_testing();

# The leader has no lease for the rest of its term, and cannot transfer the leadership to a witness.
sub failed_transfer
{
	my $primary = $cluster->wait_primary;
	my ($standby) = grep { $_ != $primary } $cluster->ids;
	my $worker = $cluster->worker_pid($standby);

	$cluster->wait_stable;
	kill('STOP', $worker) == 1 or die 'could not stop the worker';
	my ($transferred) = $cluster->try_query($primary, "SELECT pgraft_transfer_leadership($standby)", 20);
	ok(!$transferred, 'the leadership cannot be given to a stopped worker');
	is($cluster->wait_primary(seconds => 30), $primary, 'the primary accepts writes again without that worker');
	kill('CONT', $worker);
	$cluster->wait_stable;
	return;
}

sub data_loss
{
	my $primary = $cluster->wait_primary;
	my ($standby) = grep { $_ != $primary } $cluster->ids;
	my @at = ('-h', $cluster->node($standby)->host, '-p', $cluster->node($standby)->port);

	$cluster->kill_all($standby);
	$cluster->query($primary, "INSERT INTO writes VALUES ('alone', 1)");
	$cluster->wait_until('the change of the sync set is complete',
		sub { ($cluster->ask($primary, "SELECT sync_members = ARRAY[$primary] AND cardinality(coalesce(next_sync_members, '{}')) = 0 FROM pg_stat_pgraft_ha") // '') eq 't' });
	$cluster->query($primary, "INSERT INTO writes VALUES ('alone again', 1)");
	$cluster->kill_all($primary);
	$cluster->start_node($standby);
	$cluster->wait_until('the standby has reported and waits',
		sub { ($cluster->ask($standby, "SELECT phase = 'sealing' AND (SELECT reported FROM pgraft_ha_member_list() WHERE node_id = $standby) FROM pg_stat_pgraft_ha") // '') eq 't' });
	my ($ok, undef, $error) = $cluster->try_query($standby, "SELECT pgraft_failover($standby)");
	ok(!$ok, 'a standby that lacks commits cannot be named as the target of a failover');
	like($error, qr/22023.*allow_data_loss/s, 'the hint names allow_data_loss');

	command_fails_like([ 'pgraftctl', 'failover', @at, $standby, '--allow-data-loss' ],
		qr{member $standby has WAL up to [0-9A-F]+/[0-9A-F]+; the last primary had WAL up to .*have not reported: $primary.*permanently lost.*Use --yes}s,
		'pgraftctl failover reports the data loss and asks for confirmation');
	is($cluster->query($standby, 'SELECT pg_is_in_recovery()'), 't', 'without a confirmation there is no failover');
	command_ok([ 'pgraftctl', 'failover', '--yes', @at, $standby, '--allow-data-loss' ], 'with a confirmation the failover succeeds');
	is($cluster->wait_primary, $standby, 'the standby that lacks commits becomes the primary');
	is($cluster->query($standby, "SELECT count(*) FROM writes WHERE name ~ 'alone'"), 0, 'the new primary lacks the rows that only the old one had');
	$cluster->query($standby, "INSERT INTO writes VALUES ('forced', 1)");
	like($cluster->query($standby, 'SELECT reason FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), qr/operator/, 'the history names the operator');

	$cluster->start_node($primary);
	isnt($cluster->follows_or_rewound($primary), 'standby', 'the old primary must be rewound or cloned');
	$cluster->wait_stable(repair => 1);
	is($cluster->query($_, "SELECT string_agg(name, ' ') FROM writes"), 'forced', "server $_ has the rows of the new primary") for $cluster->ids;
	return;
}

# No standby confirms; one client's process dies, another's connection breaks in the
# middle of COMMIT PREPARED, a third is ended by its server.  Then the primary dies.
sub clients_go_away
{
	my $old = $cluster->wait_primary;
	my @others = grep { $_ != $old } $cluster->ids;
	my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');
	my %session = map { $_ => $cluster->session($old) } qw(killed prepared rolled);

	for my $name (qw(prepared rolled))
	{
		$session{$name}->say("BEGIN; INSERT INTO writes VALUES ('$name', 1); PREPARE TRANSACTION '$name'");
		ok($session{$name}->heard(qr/^PREPARE TRANSACTION/m, 20), "$name: the transaction is prepared while standbys confirm");
	}
	my @receivers = map { $cluster->walreceiver($_) } @others;
	kill('STOP', @receivers) == 2 or die 'could not stop the walreceivers';
	$session{killed}->say("INSERT INTO writes VALUES ('killed', 1)");
	$session{prepared}->say("COMMIT PREPARED 'prepared'");
	$session{rolled}->say("ROLLBACK PREPARED 'rolled'");
	my $pids = join(',', map { $_->{pid} } values %session);
	$cluster->wait_until('all wait for standbys',
		sub { ($cluster->ask($old, "SELECT count(*) FROM pg_stat_activity WHERE pid IN ($pids) AND wait_event = 'SyncRep'") // -1) == 3 });
	for my $name (sort keys %session)
	{
		unlike($session{$name}{out}, qr/^(INSERT|COMMIT|ROLLBACK)/m, "$name: the client gets no acknowledgement without a standby");
		$session{$name}->end;
	}
	is($cluster->query($old, 'SELECT pgraft_is_primary()'), 't', 'clients that disconnect do not change the primary');

	$cluster->kill_all($old);
	$cluster->wait_sealed($epoch, @others);
	kill('CONT', @receivers);
	my $new = $cluster->wait_primary(not => $old);
	for my $name (qw(prepared rolled))
	{
		is($cluster->query($new, "SELECT (SELECT count(*) FROM pg_prepared_xacts WHERE gid = '$name') + (SELECT count(*) FROM writes WHERE name = '$name')"),
			1, "$name: the transaction is either still prepared or finished");
	}
	is($cluster->query($new, "SELECT count(*) FROM writes WHERE name = 'rolled'"), 0, 'a transaction with ROLLBACK PREPARED is not committed');

	# their clients ask again
	$cluster->try_query($new, "COMMIT PREPARED 'prepared'");
	$cluster->try_query($new, "ROLLBACK PREPARED 'rolled'");
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	for my $id ($cluster->ids)
	{
		$cluster->wait_until("server $id has the outcome", sub { ($cluster->ask($id, "SELECT count(*) FROM writes WHERE name = 'prepared'") // 0) == 1 });
		is($cluster->query($id, "SELECT count(*) FROM pg_prepared_xacts"), 0, "server $id: no transaction stays prepared");
	}
	return;
}
