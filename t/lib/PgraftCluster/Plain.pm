# PgraftCluster/Plain.pm
#
# Methods of PgraftCluster: servers without pgraft, as an administrator creates them manually.

package PgraftCluster::Plain;

use strict;
use warnings FATAL => 'all';

# Creates and starts server 1.  @options are for initdb.
sub start_plain
{
	my ($self, $conf, @options) = @_;
	my $node = $self->node(1);

	$node->run('initdb', '-D', $node->data_dir, '-A', 'trust', @options);
	$node->append_conf('pg_hba.conf', "host all all 10.77.0.0/24 trust\nhost replication all 10.77.0.0/24 trust");
	$node->configure_socket("listen_addresses = '$node->{address}'\n$self->{conf}$conf");
	$self->start(1);
	$self->age_first_server;
	return;
}

# Creates and starts a standby of server 1, which connects by TCP as in HA mode.  @options are for pg_basebackup.
sub start_plain_standby
{
	my ($self, $id, $conf, @options) = @_;
	my ($primary, $node) = map { $self->node($_) } 1, $id;

	$self->run($self->at($id), $node->program('pg_basebackup'), '-D', $node->data_dir, qw(-c fast -R), @options,
		'-d', "host=$primary->{address} port=$primary->{port} application_name=node$id");
	$node->configure_socket("listen_addresses = '$node->{address}'\n$conf");
	$self->start($id);
	return;
}

# Lets commits on server 1 wait for these standbys, and waits until $n of them count.
sub make_synchronous
{
	my ($self, $names, $n) = @_;

	$self->node(1)->append_conf('postgresql.conf', "synchronous_standby_names = '$names'");
	$self->query(1, 'SELECT pg_reload_conf()');
	$self->wait_until('the standbys count for commits',
		sub { ($self->ask(1, "SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')") // 0) == $n });
	return;
}

1;
