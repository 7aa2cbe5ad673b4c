# PgraftPeer/Plain.pm
#
# Synchronous replication without any tool, as a PgraftPeer.  It survives no fault.

package PgraftPeer::Plain;

use strict;
use warnings FATAL => 'all';

use parent 'PgraftPeer';

sub form
{
	my ($self) = @_;
	my $lab = $self->place_servers;

	$lab->start_plain($self->conf);
	$lab->query(1, 'CREATE ROLE client LOGIN; ' . PgraftPeer::TABLE);
	$lab->start_plain_standby($_, '', '-C', '-S', "node$_") for 2, 3;
	$lab->make_synchronous('ANY 1 (node2, node3)', 2);
	return;
}

sub is_ready { return 1; }

1;
