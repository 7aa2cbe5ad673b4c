# Copyright (c) 2026, pgraft contributors

# A rolling restart lowers the limits that a standby shares with its primary.  If it cannot, because
# transactions are prepared, it says how.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my %low = (max_connections => 30, max_locks_per_transaction => 20, max_prepared_transactions => 1, max_wal_senders => 8,
	max_worker_processes => 12);
my %high = map { $_ => 3 * $low{$_} } keys %low;
my $HINT = qr/still not in effect.*"pgraftctl status" on that member/s;

set_up('lower_limits');
$cluster->expect_failovers(crash => 'any', switchover => 'any');
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/streams from the primary/, "join of member $_") for 2, 3;
$cluster->wait_stable;
succeeds(set(%high), qr/^Done/m, 'higher limits');

my $primary = $cluster->wait_stable;
$cluster->query($primary, "BEGIN; CREATE TABLE t$_ (); PREPARE TRANSACTION 'p$_'") for 1, 2;
refused(set(%low), 1, $HINT, 'a limit below the prepared transactions');
$primary = $cluster->wait_stable;
is($cluster->query($primary, 'SELECT count(*) FROM pg_prepared_xacts'), 2, 'the transactions are still prepared');
like($cluster->query($primary, q{SELECT hint FROM pgraft_health WHERE check_name = 'settings'}),
	qr/config set max_prepared_transactions=1 --restart/, 'health gives the command');

$cluster->query($primary, "COMMIT PREPARED 'p$_'") for 1, 2;
succeeds(set(max_prepared_transactions => 1), qr/^Done/m, 'that command');
for my $id (1 .. 3)
{
	is($cluster->query($id, 'SELECT ' . join(', ', map { "current_setting('$_')" } sort keys %low)),
		join('|', @low{ sort keys %low }), "all lower limits are in effect on member $id");
}

# a standby that lacks the value must not advise it for all
my ($standby) = grep { $_ != $cluster->wait_stable } 1 .. 3;
$cluster->query($standby, 'ALTER SYSTEM SET max_prepared_transactions = 0');
succeeds([ qw(restart --yes -D), $data{1}, $standby ], qr/^Done/m, 'a restart with a lower value of its own');
like($cluster->query($standby, q{SELECT string_agg(hint, ' ') FROM pgraft_health_findings() WHERE code = 'restart_pending'}),
	qr/config set max_prepared_transactions=1 --restart/, "health advises the primary's value there");
done_testing();

# Returns the command that changes these settings, and restarts the members.
sub set
{
	my (%values) = @_;

	return [ qw(config set --yes --restart -D), $data{1}, map { "$_=$values{$_}" } sort keys %values ];
}
