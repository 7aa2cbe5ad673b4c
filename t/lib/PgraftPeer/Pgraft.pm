# PgraftPeer/Pgraft.pm
#
# pgraft as a PgraftPeer: a database with initdb's defaults, and servers under "pgraftctl run".

package PgraftPeer::Pgraft;

use strict;
use warnings FATAL => 'all';

use parent 'PgraftPeer';

sub form
{
	my ($self) = @_;
	my $lab = $self->{lab} = PgraftCluster->new(
		area => $self->{area}, network => $self->{area}{network}, %$self{qw(name numbers disk_faults)}, ctl => 1, initdb => 1,
		conf => $self->conf, prepare => PgraftPeer::TABLE);

	$lab->form;
	$lab->{answer_seconds} = 10;
	$self->boot($_) for $lab->ids;
	return;
}

sub boot { my ($self, $id) = @_; return $self->{lab}->start_run($id); }

sub is_ready
{
	my ($self, $primary) = @_;
	my $lab = $self->{lab};

	return 0 if $lab->instability($primary, grep { $_ != $primary } $lab->ids);

	# as in a cluster that has run for a while
	$lab->let_primary_lead;
	return 1;
}

# Otherwise each failover would double the timeouts of the next trial.
sub forget { my ($self, $primary) = @_; return $self->{lab}->reset_backoff($primary); }

sub switch_over
{
	my ($self, $from, $to) = @_;
	my $node = $self->{lab}->node($from);

	return $node->run('pgraftctl', 'switchover', $to, '--yes', '-h', $node->host, '-p', $node->port);
}

1;
