# PgraftLostWal.pm
#
# A cluster in HA mode for the tests in which a member loses WAL that it has confirmed.

package PgraftLostWal;

use strict;
use warnings FATAL => 'all';

use parent 'PgraftCluster';
use PgraftDamage;
use PostgreSQL::Test::Utils;
use Test::More;

# Returns the primary, and then the standbys.
sub roles
{
	my ($self) = @_;
	my $primary = $self->wait_primary;

	return ($primary, grep { $_ != $primary } $self->ids);
}

sub pause_replay
{
	my ($self, $id) = @_;

	$self->wait_replayed($id);
	$self->query($id, 'SELECT pg_wal_replay_pause()');
	$self->wait_until("server $id has paused", sub { $self->query($id, 'SELECT pg_get_wal_replay_pause_state()') eq 'paused' });
	return;
}

# Commits a row.  Returns the place where its WAL begins.  Replay reads ahead even while it is
# paused, so other WAL comes first.
sub commit_row
{
	my ($self, $name) = @_;
	my $primary = $self->wait_primary;

	$self->query($primary, "SELECT pg_logical_emit_message(true, 'fill', repeat('a', 600000))");
	my $place = $self->query($primary, 'SELECT * FROM pg_walfile_name_offset(pg_current_wal_insert_lsn())');
	$self->query($primary, "INSERT INTO writes VALUES ('$name', 1)");
	return $place;
}

sub has_row
{
	my ($self, $id, $name) = @_;

	return $self->query($id, "SELECT count(*) FROM writes WHERE name = '$name'");
}

sub damage
{
	my ($self, $id, $place, $form) = @_;

	$self->{before_damage}{$id} = -s $self->node($id)->logfile;
	PgraftDamage::damage($self->node($id)->data_dir, $place, $form);
	return;
}

# Starts a killed server that may never accept connections.
sub start_unready
{
	my ($self, $id) = @_;
	my $node = $self->node($id);
	my $old = delete $self->{killed}{$id};
	my $lock = $node->data_dir . '/postmaster.pid';

	$self->wait_until("the killed server $id is gone", sub { !kill(0, $old) });
	$node->{_pid} = $self->wait_until(
		"server $id starts",
		sub {
			my ($pid) = (-e $lock ? slurp_file($lock) : '') =~ /^(\d+)\n/;

			return $pid if $pid && kill(0, $pid);
			system_or_bail('pg_ctl', '-W', '-s', '-D', $node->data_dir, '-l', $node->logfile, 'start');
			return 0;
		});
	return;
}

# Waits until the damaged server says that it has lost WAL, and another one shows that.
sub names_loss
{
	my ($self, $id, $other, $what) = @_;

	$self->wait_until("$what: server $id logs its loss",
		sub { slurp_file($self->node($id)->logfile, $self->{before_damage}{$id}) =~ /older than the WAL that it has confirmed/ });
	$self->wait_ok("$what: the log and health name the member and the cause",
		sub { ($self->ask($other, "SELECT detail FROM pgraft_health WHERE code = 'lost_wal'") // '') =~ /^node$id has less WAL than it has confirmed/ });
	return;
}

# The report of the other server is in, and it does not suffice.
sub cluster_waits
{
	my ($self, $id, $other, $what) = @_;
	my $state = "SELECT phase, array_agg(m.node_id) FROM pg_stat_pgraft_ha, pgraft_ha_member_list() m WHERE m.reported GROUP BY phase";

	$self->names_loss($id, $other, $what);
	$self->wait_until("$what: server $other has reported", sub { ($self->ask($other, $state) // '') =~ /^sealing.*$other/ });
	is($self->query($other, $state), "sealing|{$other}", "$what: the member does not count, and the cluster waits");
	return;
}

1;
