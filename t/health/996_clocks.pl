# Copyright (c) 2026, pgraft contributors

# All members name one whose clock is wrong.  A scheduled switchover follows
# the majority's clocks.  The period in which a primary had a wrong clock outlasts a failover, which does not
# depend on the date.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

use constant HOUR => 3600;

my $FINDING = q{SELECT string_agg(detail, '|') FROM pgraft_health_findings() WHERE code = 'clocks_differ'};
my $ROW = q{SELECT detail FROM pgraft_health WHERE check_name = 'clocks'};
my $PERIODS = q{SELECT pgraft_kv_get('pgraft/clock/periods')};

my $cluster = PgraftCluster->new(ha => 1, small => 1, clocks => 1, http => 1, conf => "wal_keep_size = 64MB\n");
$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
my $primary = $cluster->wait_stable;
my ($standby, $third) = grep { $_ != $primary } $cluster->ids;

all_agree('at first');
wrong_standby();
schedule();
failover();
done_testing();

sub all_agree
{
	my ($when) = @_;

	$cluster->eventually_is($_, $ROW, "The members' clocks agree.", "$when, the clocks agree on server $_") for $cluster->ids;
	return;
}

sub wrong_standby
{
	$cluster->set_clock($standby, -600);
	$cluster->eventually_is($_, $FINDING, "The clock of node$standby is 10 min behind the majority's.",
		"server $_ names the wrong clock") for $cluster->ids;
	is($cluster->metric($primary, 'pgraft_health_finding', qq{check="clocks",code="clocks_differ",member="node$standby"}), 1,
		'so do the metrics');
	is($cluster->query($primary, $PERIODS), '', 'the clock of a standby is not recorded');
	$cluster->set_clock($standby, 0);
	all_agree('after the correction');
	return;
}

sub schedule
{
	my $leader = $cluster->query($primary, 'SELECT pgraft_get_leader()');
	my $at = $cluster->query($primary, q{SELECT now() + '30 min'});

	$cluster->set_clock($leader, HOUR);
	$cluster->eventually_is($leader, "$FINDING AND detail ~ 'ahead'", "The clock of node$leader is 60 min ahead of the majority's.",
		'the leader knows that its clock is ahead');
	$cluster->query($leader, "SET client_min_messages = error; SELECT pgraft_switchover($standby, '$at')");
	$cluster->set_clock($leader, 1800);
	$cluster->eventually_is($leader, $FINDING, "The clock of node$leader is 30 min ahead of the majority's.",
		"the leader's clock shows the scheduled time");
	is($cluster->query($leader, "SELECT scheduled_at = '$at' AND switchover_from IS NULL FROM pg_stat_pgraft_ha"), 't',
		'the switchover has neither begun nor been cancelled');

	# the majority decides, also if its time comes sooner
	$cluster->set_clock($leader, -HOUR());
	$cluster->set_clock($_, 1800) for grep { $_ != $leader } $cluster->ids;
	is($cluster->wait_primary(not => $primary), $standby, "the switchover begins although the leader's clock is behind");
	$cluster->set_clock($_, 0) for $cluster->ids;
	($primary, $standby) = ($standby, $primary);
	$cluster->wait_stable(repair => 1);
	all_agree('after the switchover');
	return;
}

sub failover
{
	my $steps = 0;

	$cluster->set_clock($primary, -6 * HOUR);
	$cluster->eventually_is($standby, "$PERIODS ~ 'member $primary first \\d+ last 0 offset -21600 majority 1'", 't',
		'the wrong clock of the primary is recorded');
	$cluster->wait_stable;
	$cluster->kill_all($primary);
	$cluster->wait_ok(
		'a standby takes over while the clocks are hours apart, and jump',
		sub {
			$steps++;
			$cluster->set_clock($standby, ($steps % 2 ? 5 : -5) * HOUR);
			$cluster->set_clock($third, -$steps * HOUR);
			return grep { ($cluster->ask($_, 'SELECT pgraft_get_primary() IN (' . "$standby, $third)") // '') eq 't' } $standby, $third;
		});
	$cluster->set_clock($standby, 0);
	$cluster->set_clock($third, HOUR);
	$cluster->eventually_is($third, "SELECT ($FINDING) ~ '^The clock of node. is 60 min [a-z ]+ that of node.[.]  No majority'", 't',
		'two members cannot tell which clock is wrong');
	$cluster->set_clock($third, 0);
	$cluster->eventually_is($standby, "SELECT ($ROW) ~ 'The time of node$primary is unknown'", 't', 'the clock of a lost member is unknown');
	$cluster->eventually_is($standby, "$PERIODS ~ 'member $primary first \\d+ last [1-9]\\d+ offset -21600'", 't',
		'the failover has ended the period, and it is remembered');
	return;
}
