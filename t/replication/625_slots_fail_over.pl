# Copyright (c) 2026, pgraft contributors

# Logical slots survive ten failovers and switchovers, with overlapping
# transactions and catalog vacuums.  A subscriber has each row once, and pg_recvlogical at least once.
# A slot that nobody reads meanwhile has all rows, also on former primaries that were rewound.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftConsumers qw(slot_sql);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "wal_level = logical\nautovacuum = off\nhot_standby_feedback = off\n");
$cluster->expect_failovers(crash => 5, switchover => 5);
$cluster->form;
my $primary = $cluster->wait_primary;
my $subscriber = PgraftServer->new('subscriber');
$subscriber->init('plain');
$subscriber->append_conf('postgresql.conf', PgraftConsumers::CONF);
$subscriber->start;

$cluster->query($primary, slot_sql($cluster, $primary, "'$_', 'test_decoding'")) for qw(polled unread);
my $consumers = PgraftConsumers->new(
	cluster => $cluster,
	subscriber => $subscriber,
	file => PostgreSQL::Test::Utils::tempdir() . '/changes',
	members => [ map { $cluster->node($_) } $cluster->ids ]);

one_round($_) for 1 .. 10;
is($consumers->faults($_), '', "the consumer of slot \"$_\" has the rows of the cluster") for PgraftConsumers::SLOTS;
is(join(' ', sort(decoded('unread'))), $cluster->query($primary, "SELECT string_agg(name, ' ' ORDER BY name COLLATE \"C\") FROM writes"),
	'a slot that was not read during the failovers has each row once');
is($cluster->query($primary, 'SHOW hot_standby_feedback'), 'off', 'slots fail over without feedback');
done_testing();

# The slot "polled" restarts where a transaction is open, and has commits to deliver after the failover.
sub one_round
{
	my ($round) = @_;
	my @sessions = map { $cluster->session($primary) } 0, 1;
	my @unread;

	run($sessions[0], "BEGIN; INSERT INTO writes VALUES ('r$round.0', 1)");
	for my $step (1 .. 6)
	{
		$cluster->query($primary, 'CHECKPOINT') if $step <= 3;
		run($sessions[ $step % 2 ], "BEGIN; INSERT INTO writes VALUES ('r$round.$step', 1)");
		run($sessions[ 1 - $step % 2 ], 'COMMIT');
		decoded('polled') if $step <= 3;
		push @unread, "r$round." . ($step - 1) if $step > 3;
		$cluster->query($primary, "CREATE TABLE t$round (n int); INSERT INTO t$round VALUES (1); DROP TABLE t$round; VACUUM FULL pg_class; VACUUM pg_attribute")
		  if $step == 4;
	}
	wait_copied();
	$round % 2 ? crash($round % 4 == 1) : switch_over();
	$_->end for @sessions;
	is(join(' ', decoded('polled')), "@unread", "round $round: the next primary decodes the commits that were not read");
	return;
}

# With $diverges, the old primary has WAL that nobody else gets.
sub crash
{
	my ($diverges) = @_;
	my $old = $cluster->wait_stable;
	my @senders = $diverges ? split(/\n/, $cluster->query($old, "SELECT pid FROM pg_stat_replication WHERE application_name ~ '^node'")) : ();

	kill('STOP', @senders);
	$cluster->query($old, "SET synchronous_commit = local; INSERT INTO writes VALUES ('lost', 1)") if $diverges;
	$cluster->kill9($old);
	kill('KILL', @senders);
	$primary = $cluster->wait_primary(not => $old);
	$cluster->start_node($old);
	my $role = $cluster->follows_or_rewound($old);
	is($role, 'rewind', 'a former primary with WAL of its own is rewound') if $diverges;
	$cluster->wait_stable;
	return;
}

# The target is the member that was the primary before, so each rewound member takes over.
sub switch_over
{
	my $target = $cluster->query($primary, 'SELECT old_primary_id FROM pg_stat_pgraft_ha');

	$cluster->query($target, "SELECT pgraft_switchover($target)");
	$primary = $cluster->wait_stable(primary => $target);
	return;
}

# Waits until all standbys have ready copies, and know how far "polled" was read.
sub wait_copied
{
	my $state = <<'SQL';
SELECT confirmed_flush_lsn FROM pg_replication_slots
WHERE slot_name = 'polled' AND string_to_array(current_setting('pgraft.ready_slots'), ',') @> '{polled,unread,subscriber,recvlogical}'
SQL

	for my $id (grep { $_ != $primary } $cluster->ids)
	{
		$cluster->wait_until("server $id has the slots", sub { ($cluster->ask($id, $state) || 'none') eq $cluster->query($primary, $state) });
	}
	return;
}

sub run
{
	my ($session, $sql) = @_;

	$session->say("$sql;\nSELECT 'done'");
	$session->heard(qr/^done/m, 30) or die "no answer to $sql: $session->{out}";
	return;
}

# Consumes a slot, and returns the names of the rows that were inserted.
sub decoded
{
	my ($slot) = @_;

	return $cluster->query($primary, "SELECT data FROM pg_logical_slot_get_changes('$slot', NULL, NULL)") =~ /INSERT: name\[text\]:'(.*?)'/g;
}
