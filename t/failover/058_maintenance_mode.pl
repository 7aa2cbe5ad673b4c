# Copyright (c) 2026, pgraft contributors

# The cluster is paused, and its primary is restarted, shut down and killed.  It becomes
# the primary again, although another member has a higher preference and the same WAL.  If
# it stays away, no other server replaces it, and pgraft_health on the others says so.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 3, switchover => 1);
$cluster->form;
is($cluster->query(3, 'SELECT pgraft_switchover(3)'), 3, 'server 3 is the primary before the maintenance');
$cluster->wait_stable(repair => 1);
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 20);

is($cluster->query(3, 'SELECT pgraft_pause()'), 't', 'pgraft_pause() pauses the cluster');
restart('shut down', sub { $cluster->node(3)->stop('fast') });
restart('killed', sub { $cluster->kill9(3) });
is($cluster->query(3, q{SELECT string_agg(new_primary::text, ' ' ORDER BY epoch) FROM pgraft_history WHERE old_primary = 3}),
	'3 3', 'the history says that the primary replaced itself');

$cluster->kill_primary;
for my $id (1, 2)
{
	health($id, 'primary', 'critical', qr/does not answer/);
	health($id, 'members', 'warning', qr/^0 of 2 standbys stream from/);
	health($id, 'own server', 'warning', qr/receives no WAL/);
	health($id, 'maintenance', 'warning', qr/automatic failover is disabled/);
}
is($cluster->query(1, 'SELECT pgraft_get_primary()'), 3, 'no server replaces the primary during the pause');
is($cluster->query(1, 'SELECT pgraft_resume()'), 't', 'pgraft_resume() ends the pause');
isnt($cluster->wait_primary(not => 3, seconds => 20), 3, 'another server becomes the primary after the pause');
$cluster->start_node(3);
$cluster->check_same_rows('in the end', $writer->stop);
health($_, 'primary', 'ok', qr/is the primary/) for 1 .. 3;
health($_, 'members', 'ok', qr/^2 of 2 standbys stream from/) for 1 .. 3;
done_testing();

# Server 3 ends that way and comes back.
sub restart
{
	my ($how, $end) = @_;
	my $epoch = $cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha');

	# before its first checkpoint a primary continues in the same epoch
	$cluster->wait_stable(primary => 3);
	$end->();
	$cluster->start_node(3);
	$cluster->wait_phase(1, $epoch, 'steady');
	is($cluster->query(1, 'SELECT primary_id FROM pg_stat_pgraft_ha'), 3, "$how: server 3 is the primary again");
	$cluster->wait_stable;
	$cluster->wait_writes($writer, 20);
	return;
}

sub health
{
	my ($id, $check, $status, $detail) = @_;
	my $found = '';

	$cluster->wait_ok("\"$check\" is $status on server $id", sub {
		$found = $cluster->ask($id, "SELECT status || ': ' || detail FROM pgraft_health WHERE check_name = '$check'") // '';
		return $found =~ /^$status: / && substr($found, length($status) + 2) =~ $detail;
	});
	note($found);
	return;
}
