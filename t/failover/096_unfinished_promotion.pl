# Copyright (c) 2026, pgraft contributors

# A server dies in the middle of its promotion, between the removal of standby.signal and the end of
# recovery.  PostgreSQL alone would then continue with the old timeline, or with one that the other
# members do not have.  Here the server starts as a standby
# once more, is promoted again, and all follow without a rewind or a copy.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

die "PGRAFT_PRELOAD is not set: run the tests with make\n" if !$ENV{PGRAFT_PRELOAD};
my $order = PostgreSQL::Test::Utils::tempdir() . '/kill';
my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 512MB\narchive_mode = on\narchive_command = 'true'\n");
$cluster->{environment}{$_} = { LD_PRELOAD => "$ENV{PGRAFT_PRELOAD}/pgraft_kill.so", PGRAFT_KILL_FILE => $order } for 1 .. 3;
$cluster->expect_failovers(crash => 'any', switchover => 3);
$cluster->form;

dies_after('standby.signal', 'before there is a new timeline');
dies_after('.history', 'when the new timeline has a name only');
dies_after('.partial', 'after the end-of-recovery record');
done_testing();

sub dies_after
{
	my ($file, $when) = @_;
	my $old = $cluster->wait_primary;
	my ($next) = grep { $_ != $old } $cluster->ids;
	my %logged = map { $_ => -s $cluster->node($_)->logfile } $cluster->ids;

	$cluster->query($old, "INSERT INTO writes VALUES ('$file', 1)");
	append_to_file($order, $file);
	$cluster->ask($next, "SELECT pgraft_switchover($next)");
	$cluster->wait_until("server $next dies $when", sub { !-e $order && !-e $cluster->node($next)->data_dir . '/postmaster.pid' });
	$cluster->start_node($next);
	$cluster->wait_primary;
	$cluster->wait_stable(repair => 1);
	for my $id ($cluster->ids)
	{
		eventually(sub { $cluster->ask($id, "SELECT count(*) FROM writes WHERE name = '$file'") }, 1, "$when: server $id has the row");
		unlike(slurp_file($cluster->node($id)->logfile, $logged{$id}), qr/must be (?:rewound|cloned)/, "$when: server $id needs no repair");
	}
	like(slurp_file($cluster->node($next)->logfile, $logged{$next}), qr/promotion .* was not finished/, "$when: the log says what happened");
	return;
}
