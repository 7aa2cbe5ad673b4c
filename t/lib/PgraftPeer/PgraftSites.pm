# PgraftPeer/PgraftSites.pm
#
# pgraft at two sites, for bench/sites: one cluster with standby sites, and servers under "pgraftctl run".

package PgraftPeer::PgraftSites;

use strict;
use warnings FATAL => 'all';

use parent 'PgraftPeer';

sub form
{
	my ($self) = @_;
	my $lab = $self->{lab} = PgraftCluster->new(
		area => $self->{area}, network => $self->{area}{network}, %$self{qw(name numbers sites)}, ctl => 1, initdb => 1, nodes => 6,
		conf => $self->conf, prepare => PgraftPeer::TABLE);

	$lab->form;
	$lab->enable_standby_sites;
	$lab->{answer_seconds} = 10;
	$lab->start_run($_) for $lab->ids;
	return;
}

# Returns the primary if it is at this site with the votes, all other servers stream, and the other site has a relay.
sub primary_at
{
	my ($self, $site, $other) = @_;
	my $lab = $self->{lab};
	my $voters = join ',', $lab->members_at($site);
	my ($primary) = grep { $lab->ask($_, <<"SQL") } $lab->members_at($site);
SELECT 1 FROM pg_stat_pgraft_ha WHERE accepts_writes AND pgraft_is_leader() AND sync_members = '{$voters}'
	AND (SELECT string_agg(node_id::text, ',' ORDER BY node_id) FROM pgraft_get_nodes() WHERE role = 'voter') = '$voters'
	AND (SELECT count(*) FROM pg_stat_pgraft_ha_members WHERE state = 'streaming') = 5
	AND (SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming') = 3
	AND (SELECT relay FROM pg_stat_pgraft_sites WHERE site = '$other') IS NOT NULL
SQL

	return $primary;
}

sub switch_sites
{
	my ($self, $from, $to) = @_;
	my $node = $self->{lab}->node($self->primary_at($from, $to));

	return $node->run('pgraftctl', 'switchover', '--site', $to, '--yes', '-h', $node->host, '-p', $node->port);
}

sub take_over
{
	my ($self, $site) = @_;
	my $node = $self->{lab}->node(($self->{lab}->members_at($site))[0]);

	return $node->run('pgraftctl', 'failover', '-D', $node->data_dir, '--site', $site, '--allow-data-loss', '--yes');
}

1;
