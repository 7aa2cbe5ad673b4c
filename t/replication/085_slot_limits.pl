# Copyright (c) 2026, pgraft contributors

# Replication slots do not harm the cluster.  The disk limits the WAL that they keep, and
# an administrator's own limit is used.  Slots of absent members and slots on standbys
# keep no old row versions.  Logical slots that do not fail over do not stay on a former primary.

use strict;
use warnings FATAL => 'all';

use IO::Socket::UNIX;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<'CONF');
wal_level = logical
pgraft.local_slots = left
hot_standby_feedback = on
wal_receiver_status_interval = 1
max_wal_size = 32MB
min_wal_size = 32MB
wal_keep_size = 0
CONF
$cluster->expect_failovers(switchover => 1);
$cluster->form;
my $primary = $cluster->wait_primary;

bounded_by_disk();
own_bound();
no_old_xmin();
no_xmin_on_copy();
logical_slot();
lost_slot();
done_testing();

# By what is there for WAL, on each member.
sub bounded_by_disk
{
	for my $id ($cluster->ids)
	{
		my $bound = 0;

		$cluster->wait_until("server $id bounds what slots hold", sub {
			$bound = $cluster->ask($id, "SELECT setting::bigint FROM pg_settings WHERE name = 'max_slot_wal_keep_size'") // -1;
			return $bound > 0;
		});
		my (undef, $free) = split(/\n/, `df -BM --output=avail @{[ $cluster->node($id)->data_dir ]}`);
		$free =~ s/\D//g;
		cmp_ok($bound, '<', $free, "server $id: slots may keep less WAL than the disk can hold");
	}
	return;
}

sub own_bound
{
	my ($id) = grep { $_ != $primary } $cluster->ids;
	my $conf = $cluster->node($id)->data_dir . '/postgresql.conf';
	my $before = slurp_file($conf);
	my $shows = sub {
		my ($value, $name) = @_;
		$cluster->wait_ok($name, sub { $cluster->ask($id, 'SHOW max_slot_wal_keep_size') =~ $value }, 30);
	};

	unlink($conf);
	append_to_file($conf, "max_slot_wal_keep_size = 77MB\n$before");
	$cluster->node($id)->reload;
	$shows->(qr/^77MB$/, 'the value of an administrator is used, wherever it is set');
	unlink($conf);
	append_to_file($conf, $before);
	$cluster->node($id)->reload;
	$shows->(qr/^(?!77MB|-1)/, 'the default limit returns without that value');
	return;
}

# Vacuum continues after a switchover, and while a member is away.
sub no_old_xmin
{
	my $xmins = "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'pgraft%' AND coalesce(xmin, catalog_xmin) IS NOT NULL";
	my $old = $primary;

	$cluster->wait_until('the primary keeps row versions for its standbys', sub { ($cluster->ask($primary, $xmins) // '') eq '2' });
	$cluster->query($old, "SELECT pg_create_logical_replication_slot('left', 'test_decoding')");
	feed_back($old, 'reports');
	$cluster->query((grep { $_ != $old } $cluster->ids)[0], 'SELECT pgraft_switchover()');
	$primary = $cluster->wait_primary(not => $old);
	$cluster->wait_until('the former primary keeps none', sub { ($cluster->ask($old, $xmins) // '') eq '0' });
	$cluster->wait_until('nor for a standby outside the cluster that followed it',
		sub { ($cluster->ask($old, "SELECT xmin IS NULL FROM pg_replication_slots WHERE slot_name = 'reports'") // '') eq 't' });
	$cluster->query($old, "SELECT pg_drop_replication_slot('reports')");
	my ($away) = grep { $_ != $old && $_ != $primary } $cluster->ids;
	$cluster->wait_until('the new one does', sub { ($cluster->ask($primary, $xmins) // '') eq '2' });
	$cluster->node($away)->stop('fast');
	$cluster->wait_ok('slots keep row versions for connected members only', sub { ($cluster->ask($primary, $xmins) // '') eq '1' });
	$cluster->start_node($away);
	$cluster->wait_streaming($away);
	return;
}

# A replica outside the cluster has used a standby's slot, whose name then becomes permanent.
sub no_xmin_on_copy
{
	my ($id) = grep { $_ != $primary } $cluster->ids;

	feed_back($id, 'replica');
	$cluster->query($primary, "SELECT pgraft_set_settings('{pgraft.permanent_slots}', '{replica}')");
	$cluster->eventually_is($id, "SELECT xmin IS NULL FROM pg_replication_slots WHERE slot_name = 'replica'", 't', 'the copy of a permanent slot keeps no xmin');
	$cluster->query($primary, "SELECT pgraft_set_settings('{pgraft.permanent_slots}', '{NULL}')");
	$cluster->eventually_is($id, 'SHOW pgraft.ready_slots', '', 'the slot is no longer permanent');
	$cluster->query($id, "SELECT pg_drop_replication_slot('replica')");
	return;
}

# As a standby that is no member does, which has queries and then goes away.
sub feed_back
{
	my ($id, $slot) = @_;
	my $node = $cluster->node($id);
	my $xid = $cluster->query($primary, 'SELECT txid_current()');
	my $lsn = $cluster->query($id, "SELECT lsn FROM pg_create_physical_replication_slot('$slot', true)");
	my $socket = IO::Socket::UNIX->new(Peer => $node->host . '/.s.PGSQL.' . $node->port) or die "could not connect: $!";
	my $send = sub { my ($type, $body) = @_; syswrite($socket, $type . pack('N', length($body) + 4) . $body) or die "could not send: $!"; };
	my $await = sub {
		my ($wanted) = @_;
		while (1)
		{
			(read($socket, my $head, 5) // 0) == 5 or die 'the server closed the connection';
			my ($type, $length) = unpack('a N', $head);
			read($socket, my $body, $length - 4) if $length > 4;
			die $body if $type eq 'E';
			return if $type eq $wanted;
		}
	};

	$send->('', pack('N', 3 << 16) . 'user' . "\0" . getpwuid($<) . "\0replication\0true\0\0");
	$await->('Z');
	$send->('Q', "START_REPLICATION SLOT $slot PHYSICAL $lsn\0");
	$await->('W');
	$send->('d', 'h' . pack('q> N4', 0, $xid, 0, 0, 0));
	$cluster->wait_until('the slot keeps row versions', sub { ($cluster->ask($id, "SELECT xmin IS NOT NULL FROM pg_replication_slots WHERE slot_name = '$slot'") // '') eq 't' });
	close($socket);
	return;
}

# It was made on the former primary before the switchover.
sub logical_slot
{
	my $old = $cluster->wait_until('a server drops the logical slot',
		sub { (grep { slurp_file($cluster->node($_)->logfile) =~ /dropped the logical replication slot "left"/ } $cluster->ids)[0] });

	ok($old && $old != $primary, 'the former primary drops its logical slot and logs it');
	is($cluster->query($old, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'left'"), '0', 'the logical slot no longer exists');
	return;
}

# A member whose WAL is gone is not waited for on the standbys either.  A slot that is no
# member's is lost in the same way, and all members show that.
sub lost_slot
{
	my ($away, $other) = grep { $_ != $primary } $cluster->ids;
	my $slot = "FROM pg_replication_slots WHERE slot_name = 'pgraft_node$away'";

	for my $id ($primary, $other)
	{
		$cluster->node($id)->append_conf('postgresql.conf', "max_slot_wal_keep_size = 16MB\n");
		$cluster->node($id)->reload;
	}
	$cluster->query($primary, "SELECT pg_create_physical_replication_slot('reports', true)");
	$cluster->node($away)->stop('fast');
	for my $round (1 .. 3)
	{
		$cluster->query($primary, 'SELECT pg_switch_wal() FROM pg_logical_emit_message(true, \'fill\', \'x\')') for 1 .. 2;
		$cluster->query($primary, 'CHECKPOINT');
	}
	for my $id ($primary, $other)
	{
		$cluster->wait_ok("server $id gives up WAL beyond the limit", sub { $cluster->ask($id, 'CHECKPOINT'); ($cluster->ask($id, "SELECT restart_lsn IS NULL $slot") // '') eq 't' });
	}
	my $shown = sub { $cluster->ask($other, "SELECT detail FROM pgraft_health WHERE check_name = 'held WAL' AND status = 'warning'") // 'unknown' };
	$cluster->wait_until('a standby shows the lost slot', sub { $shown->() =~ /node$primary has 1 replication slots that lost their WAL/ });
	$cluster->query($primary, "SELECT pg_drop_replication_slot('reports')");
	$cluster->wait_until('the problem disappears with the slot', sub { $shown->() !~ /lost|unknown/ });
	$cluster->start_node($away);
	$cluster->wait_until('the member says that it must be cloned',
		sub { ($cluster->ask($away, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'reclone' });
	return;
}
