# PgraftCluster/Consensus.pm
#
# Methods of PgraftCluster: members in mode consensus, and the state of the consensus in any mode.

package PgraftCluster::Consensus;

use strict;
use warnings FATAL => 'all';

# Creates the files of server $id in mode consensus.  A second call with the same id creates a
# fresh server that takes the place of the first.
sub make_node
{
	my ($self, $id, $conf) = @_;
	my $node = $self->{nodes}{$id} = $self->place($id);

	if ($self->{area})
	{
		$node->run('initdb', '-D', $node->data_dir, qw(-A trust --no-sync -E UTF8 --no-locale));
		$node->configure_socket("listen_addresses = ''");
	}
	else
	{
		$node->init('plain');
	}
	$node->append_conf('postgresql.conf', <<"CONF");
shared_preload_libraries = 'pgraft'
pgraft.node_id = $id
pgraft.address = '$node->{address}'
pgraft.port = $self->{ports}{$id}
log_statement = none
CONF
	$node->append_conf('postgresql.conf', $self->timers_conf . $self->{conf});
	$node->append_conf('postgresql.conf', $self->tls_conf("node$id")) if $self->{tls};
	$node->append_conf('postgresql.conf', $conf) if defined $conf;
	$node->append_conf('postgresql.conf', $self->http_conf($id)) if $self->{serves_http} && !$self->{ha};
	$self->make_disk($id, $node) if $self->{disk_faults};
	return $node;
}

# The quick example, typed on server $first.
sub form_consensus
{
	my ($self, $first) = @_;
	$first ||= ($self->ids)[0];

	$self->query($first, 'CREATE EXTENSION pgraft');
	$self->query($first, 'SELECT pgraft_init()');
	$self->add($first, $_) for grep { $_ != $first } $self->ids;
	for my $id (grep { $_ != $first } $self->ids)
	{
		$self->query($id, 'CREATE EXTENSION pgraft');
	}
	$self->wait_voters(scalar $self->ids);
	return;
}

# pgraft_add_node for server $id, typed on server $at
sub add
{
	my ($self, $at, $id) = @_;

	return $self->query($at, "SELECT pgraft_add_node($id, '@{[ $self->address($id) ]}', $self->{ports}{$id})");
}

# Returns the first of these servers (all that are awake) that says it leads, or 0.
sub leader
{
	my ($self, @ids) = @_;

	for my $id (@ids ? @ids : $self->awake)
	{
		return $id if ($self->ask($id, 'SELECT pgraft_is_leader()') // '') eq 't';
	}
	return 0;
}

# Returns the id of the leader, once it says so itself.  Options: not (an id), seconds.
sub wait_leader
{
	my ($self, %options) = @_;

	return $self->wait_until(
		'a leader is elected',
		sub {
			my @ids = grep { $_ != ($options{not} || 0) } $self->awake;

			return @ids && $self->leader(@ids);
		},
		$options{seconds});
}

# Transfers the leadership to a member, and waits until it leads.  The request goes to $through, or to that member.
sub let_lead
{
	my ($self, $id, $through) = @_;

	$self->wait_until(
		"member $id leads",
		sub {
			$self->ask($through // $id, "SELECT pgraft_transfer_leadership($id)");
			return ($self->ask($id, 'SELECT pgraft_is_leader()') // '') eq 't';
		});
	return;
}

# Until these servers name the same leader in the same term and that one alone
# says that it leads; returns its id.
sub wait_one_leader
{
	my ($self, $what, $seconds, @ids) = @_;
	@ids = $self->running if !@ids;

	return $self->wait_until(
		"$what: all follow the one leader",
		sub {
			my (%leaders, @leading);
			for my $id (@ids)
			{
				my $said = $self->ask($id, 'SELECT pgraft_get_leader(), pgraft_get_term(), pgraft_is_leader()') // '';

				return 0 if $said !~ /^([1-9]\d*)\|(\d+)\|([tf])$/;
				$leaders{"$1 in term $2"} = $1;
				push @leading, $id if $3 eq 't';
			}
			my ($leader, @more) = values %leaders;
			return @leading == 1 && !@more && $leader == $leading[0] ? $leader : 0;
		},
		$seconds);
}

# Until the leader counts n voters, all of them caught up with the list.
sub wait_voters
{
	my ($self, $n) = @_;
	my @ids = $self->running;

	return $self->wait_until(
		"$n members vote on every server",
		sub {
			for my $id (@ids)
			{
				my $voters = $self->ask($id, "SELECT count(*) FROM pgraft_get_nodes() WHERE role = 'voter'");
				return 0 if !defined $voters || $voters != $n;
			}
			return 1;
		});
}

sub status
{
	my ($self, $id, $column) = @_;
	return $self->query($id, "SELECT $column FROM pg_stat_pgraft");
}

# "state: what is wrong" of the worker, '' when the server cannot answer
sub failure
{
	my ($self, $id) = @_;
	return $self->ask($id, q{SELECT worker_state || ': ' || coalesce(failure, '') FROM pg_stat_pgraft}) // '';
}

# All servers have applied the same index, with the same state hash; returns
# "index|hash".  The index must be reached by everybody and nobody may write
# meanwhile.
sub wait_converged
{
	my ($self, @ids) = @_;
	@ids = $self->running if !@ids;

	return $self->wait_until(
		'all members have applied the same entries',
		sub {
			my %seen;
			for my $id (@ids)
			{
				# after an election all may stand at the same old index
				my $state = $self->ask($id,
					'SELECT applied_index, state_hash FROM pgraft_kv_get_stats() k'
					  . ' WHERE NOT pgraft_is_leader() OR k.applied_index >= (SELECT last_index FROM pg_stat_pgraft)');

				return 0 if !$state;
				$seen{$state} = 1;
			}
			return keys %seen == 1 ? (keys %seen)[0] : 0;
		});
}

1;
