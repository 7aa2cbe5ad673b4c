# Copyright (c) 2026, pgraft contributors

# Slots under the administrator's settings.  A delayed standby sends no feedback by default.
# idle_replication_slot_timeout spares copies and the slots of members that stream, and the slot of a
# member that was away is created again.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftConsumers qw(slot_sql);
use PgraftEventually qw(eventually);
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "wal_level = logical\n");
$cluster->form;
my $major = int($cluster->query(1, 'SHOW server_version_num') / 10_000);

$cluster->query(1, slot_sql($cluster, 1, "'cdc', 'test_decoding'"));
delayed_standby();
idle_timeout() if $major >= 18;
done_testing();

sub alter { my ($id, $change) = @_; return $cluster->query($id, "ALTER SYSTEM $change; SELECT pg_reload_conf()"); }
sub feedback_is { my ($value, $name) = @_; return $cluster->eventually_is(3, 'SHOW hot_standby_feedback', $value, $name); }

sub delayed_standby
{
	my $default = $major >= 17 ? 'on' : 'off';

	feedback_is($default, "feedback is $default by default");
	alter(3, "SET recovery_min_apply_delay = '1h'");
	feedback_is('off', 'a delayed standby sends no feedback');
	alter(3, 'RESET recovery_min_apply_delay');
	feedback_is($default, 'the default returns when the delay ends');
	$cluster->node(3)->append_conf('postgresql.conf', 'hot_standby_feedback = off');
	$cluster->node(3)->reload;
	feedback_is('off', "the administrator's value counts");
	return;
}

sub idle_timeout
{
	my $invalid = "SELECT string_agg(slot_name, ' ') FROM pg_replication_slots WHERE invalidation_reason IS NOT NULL";

	$cluster->wait_stable;
	$cluster->stop(3, 'fast');
	alter($_, "SET idle_replication_slot_timeout = '5s'") for 1, 2;
	eventually(sub { $cluster->query(1, "SELECT pg_replication_slot_advance('cdc', pg_current_wal_lsn()); CHECKPOINT"); $cluster->query(1, $invalid) },
		'pgraft_node3', 'PostgreSQL invalidates the slot of a member that is away');
	alter(1, 'RESET idle_replication_slot_timeout');
	$cluster->wait_replayed(2);
	$cluster->query(2, 'CHECKPOINT');
	unlike($cluster->node(2)->log_content, qr/invalidating obsolete replication slot "(cdc|pgraft_node1)"/, 'a standby keeps its copy and its slot for the primary');
	$cluster->start_node(3);
	$cluster->eventually_is($_, "SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'pgraft_node3'", 'reserved',
		"server $_ retains WAL for the member again") for 1, 2;
	return;
}
