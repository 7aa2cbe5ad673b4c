# PgraftNetwork.pm
#
# "use PgraftNetwork" runs a test again inside new user, network and mount namespaces
# (PgraftNamespaces).  It skips the test where this machine does not allow that.
#
# It must come before the modules that redirect the output of the test.

package PgraftNetwork;

use strict;
use warnings FATAL => 'all';

use PgraftNamespaces;
use Test::More;

if (!$ENV{PGRAFT_IN_NETWORK})
{
	my $refusal = PgraftNamespaces::refusal();

	plan(skip_all => $refusal) if defined $refusal;
	$ENV{PGRAFT_IN_NETWORK} = 1;
	$ENV{PATH} .= ':/usr/sbin:/sbin';
	PgraftNamespaces::run_again((map { "-I$_" } @INC), $0, @ARGV);
}

1;
