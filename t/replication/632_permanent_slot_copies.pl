# Copyright (c) 2026, pgraft contributors

# The copies of permanent slots: which names are accepted, a reader on a standby, a clone, the limit on
# retained WAL, and names that leave the list.  Health says when a reader would have a gap.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually qw(eventually);
use PgraftReceiver;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => "wal_level = logical\nwal_keep_size = 0\nautovacuum = off\n");
my $receiver = PgraftReceiver->new($cluster, 'barman');
my $slots = "SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots WHERE slot_name !~ '^pgraft_'";
my $primary = 1;

$cluster->expect_failovers(switchover => 3);
$cluster->form;
names();
reader_on_standby();
clone();
limit();
removal();
done_testing();

sub list { my ($names) = @_; return $cluster->query($primary, "SELECT pgraft_set_settings('{pgraft.permanent_slots}', ARRAY['$names'])"); }
sub create { my ($id, $name) = @_; return $cluster->query($id, "SELECT pg_create_physical_replication_slot('$name')"); }
sub has_ready { my ($id, $names, $test) = @_; return $cluster->eventually_is($id, 'SHOW pgraft.ready_slots', $names, $test); }

sub health
{
	my ($code, $wanted, $test) = @_;

	return eventually(sub { $cluster->ask($primary, "SELECT string_agg(detail, '; ') FROM pgraft_health_findings() WHERE code = '$code'") }, $wanted, $test);
}

sub set_limit
{
	my ($id, $size) = @_;

	$cluster->query($id, "ALTER SYSTEM SET max_slot_wal_keep_size = '$size'");
	$cluster->query($id, 'SELECT pg_reload_conf()');
	$cluster->wait_until('the limit applies', sub { $cluster->ask($id, 'SHOW max_slot_wal_keep_size') eq $size });
	return;
}

sub names
{
	my %refusals = ('a-b' => 'list of slot names', 'a, pgraft_node2' => 'reserved', 'a, b, A' => '"a" is listed twice', '""' => 'empty',
		join(',', map { "s$_" } 1 .. 33) => 'At most 32');

	like(($cluster->try_query(1, "SELECT pgraft_check_settings('{pgraft.permanent_slots}', ARRAY['$_'])"))[2], qr/$refusals{$_}/, "a list is refused: $refusals{$_}")
	  for sort keys %refusals;
	create(1, 'barman');
	$cluster->query(1, "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')");
	list('cdc, barman');
	health('slot_unusable', qr/node1 cannot serve a WAL receiver from the logical slot "cdc"/, 'health names a logical slot in the list');
	has_ready(2, 'cdc,barman', 'the logical slot keeps its copy, and a slot that the tool has created gets one');
	list('barman');
	health('slot_unusable', '', 'the finding goes with the name');
	$cluster->query(1, "SELECT pg_drop_replication_slot('cdc')");
	has_ready(2, 'barman', 'only the permanent slot remains');
	return;
}

sub reader_on_standby
{
	my $other = PgraftReceiver->new($cluster, 'barman');
	my $confirmed = $receiver->slot(1, 'restart_lsn');

	$other->start(2);
	ok($other->catch_up(1), 'a reader can use the copy on a standby');
	is($receiver->slot(1, 'restart_lsn'), $confirmed, "that does not move the primary's slot");
	$other->stop;
	eventually(sub { $receiver->slot(2, 'restart_lsn') }, $confirmed, 'the copy returns to the position on the primary');
	return;
}

sub clone
{
	$receiver->write_segments(1, 17);
	health('slot_unread', qr/node1 has no reader for the permanent slot "barman"/, 'health names a slot that nobody reads');
	$cluster->join_member(3);
	$cluster->wait_stable;
	health('slot_not_ready', qr/^node3 has no ready copy of the permanent slot "barman"\.$/, "health names a clone that lacks the reader's WAL");
	is($receiver->slot(3, 'restart_lsn'), $receiver->slot(1, 'restart_lsn'), 'its copy is not ahead of the reader');
	my (undef, $warnings) = run_command([ qw(pgraftctl switchover 3 --yes -h), $cluster->node(1)->host, '-p', $cluster->node(1)->port ]);

	like($warnings, qr/member 3 has no ready copy of these permanent replication slots: barman$/m, 'a switchover to the clone warns');
	$primary = $cluster->wait_stable(primary => 3);
	command_fails_like([ $receiver->command(3) ], qr/has already been removed/, 'a reader without files gets an error instead of a gap');
	health('slot_unusable', qr/node3 cannot serve a WAL receiver from the permanent slot "barman"/, 'health reports that');
	$cluster->query(1, 'SELECT pgraft_switchover(1)');
	$primary = $cluster->wait_stable(primary => 1);
	$receiver->start(1);
	$receiver->catch_up(1);
	health('slot_not_ready', '', 'the clone is ready when the reader has caught up');
	health('slot_unread', '', 'a slot that is being read is not reported');
	return;
}

sub limit
{
	my $segment = $cluster->query(1, 'SELECT pg_walfile_name(pg_current_wal_lsn() + 1)');

	$receiver->stop;
	set_limit(2, '2MB');
	$receiver->remove_wal(1) for 1, 2;
	health('slot_not_ready', qr/^node2 has no ready copy of the permanent slot "barman"\.$/, 'health names a standby with a lower limit');
	eventually(sub { $receiver->slot(2, 'slot_name') }, '', 'that standby drops its copy');
	ok(!-e $cluster->node(2)->data_dir . "/pg_wal/$segment" && -e $cluster->node(3)->data_dir . "/pg_wal/$segment", 'only that standby has removed the WAL');
	$receiver->start(1);
	$receiver->catch_up(1);
	has_ready(2, 'barman', 'the copy is renewed when the reader has caught up');

	$receiver->stop;
	set_limit($_, '2MB') for 1, 3;
	$receiver->remove_wal(1) for 1, 2;
	health('lost_slots', qr/node1 has 1 replication slots that lost their WAL/, "the loss of the primary's slot stays visible");
	eventually(sub { $receiver->slot($_, 'slot_name') }, '', "server $_ retains nothing for a lost slot") for 2, 3;
	$cluster->query(2, 'SELECT pgraft_switchover(2)');
	$primary = $cluster->wait_stable(primary => 2);
	is($receiver->slot(2, 'wal_status'), 'lost', 'the next primary shows the loss, too');
	set_limit($_, '1GB') for $cluster->ids;
	$cluster->query(2, "SELECT pg_drop_replication_slot('barman')");
	has_ready($_, 'barman', "server $_ has the slot again after it was dropped") for $cluster->ids;
	return;
}

sub removal
{
	my %reader = map { $_ => PgraftReceiver->new($cluster, 'barman') } 2, 3;

	create(1, $_) for qw(foreign own);
	list('barman, foreign, unused');
	has_ready($_, 'barman,foreign,unused', "server $_ has three slots") for $cluster->ids;
	$reader{$_}->start($_) for 2, 3;
	$cluster->stop(1, 'fast');
	list('');
	$cluster->eventually_is(2, $slots, 'barman', 'the primary keeps the slot that has a reader, and drops those that it created in vain');
	$cluster->eventually_is(3, $slots, 'barman', 'a standby drops the copies that are not in use');
	$reader{$_}->stop for 2, 3;
	$cluster->eventually_is(3, $slots, '', 'it drops the last one when its reader has gone');
	$cluster->start_node(1);
	$cluster->eventually_is(1, $slots, 'foreign own', 'a standby that was down drops its copies, and no slot that somebody else has created');
	is($cluster->query(2, $slots), 'barman', "the primary's slot stays without its reader");
	return;
}
