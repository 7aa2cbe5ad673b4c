# Copyright (c) 2026, pgraft contributors

# A primary suffers one fault after the other while clients insert rows: one of its
# backends is killed, a standby is promoted manually, the primary is shut down, it is
# frozen, and all servers lose power at once.  Each time there is a primary again, the
# other servers follow it, and clients continue.  In the end no acknowledged row is
# missing.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time usleep);

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 4, silent => 1);
$cluster->form;
my @writers = map { $cluster->start_sql_writer("w$_") } 1 .. 2;
rows_continue('at first');

# ----------------------------------------------------------------
# a backend crashes: PostgreSQL ends all others and recovers
# ----------------------------------------------------------------

my $old = $cluster->wait_primary;
my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');
my $session = $cluster->session($old);
kill('KILL', $session->{pid}) == 1 or die 'could not kill a backend';
$cluster->wait_ok('after the crash of a backend a newer epoch has a primary',
	sub { ($cluster->ask(($cluster->wait_primary)[0], "SELECT epoch > $epoch AND phase = 'steady' FROM pg_stat_pgraft_ha") // '') eq 't' }, 30);
$session->end;
recovers('after the crash of a backend');

# ----------------------------------------------------------------
# somebody promotes a standby manually
# ----------------------------------------------------------------

my $primary = $cluster->wait_primary;
my ($wrong) = grep { $_ != $primary } $cluster->ids;
my $node = $cluster->node($wrong);
my $logged = -s $node->logfile;
system_log('pg_ctl', '-D', $node->data_dir, '-W', 'promote');
my $accepted = 0;
$cluster->wait_until(
	'the server that was promoted by hand is demoted',
	sub {
		my ($ok) = $cluster->try_query($wrong, "INSERT INTO writes VALUES ('by hand', 1)", 5);

		$accepted++ if $ok;
		return slurp_file($node->logfile, $logged) =~ /pgraft demotes this server to a standby/;
	},
	30);
is($accepted, 0, 'a standby that was promoted manually accepted nothing');
is($cluster->wait_primary, $primary, 'a standby that was promoted manually does not replace the primary');
is($cluster->follows_or_rewound($wrong), 'rewind', 'a standby that was promoted manually must be rewound');
recovers('after a promotion by hand');

# ----------------------------------------------------------------
# an orderly shutdown of the primary, and a frozen one
# ----------------------------------------------------------------

$old = $cluster->wait_primary;
$cluster->node($old)->stop('fast');
isnt($cluster->wait_primary(not => $old, seconds => 20), $old, 'after a fast shutdown another server is primary');
$cluster->start_node($old);
recovers('after a fast shutdown');

$old = $cluster->silence_primary('freeze_all');
isnt($cluster->wait_primary(not => $old, seconds => 20), $old, 'while the primary is frozen another server is primary');
rows_continue('while the old primary is frozen');
$cluster->thaw($old);
recovers('after the thaw');

# ----------------------------------------------------------------
# no server is left
# ----------------------------------------------------------------

$cluster->kill_all($_) for $cluster->ids;
$cluster->start_node($_) for $cluster->ids;
ok($cluster->wait_primary(seconds => 30), 'there is a primary after all servers were killed at once');
recovers('after all were killed');

my @record = map { $_->stop } @writers;
$cluster->check_rows('in the end', @record);
is($cluster->query($cluster->wait_primary, "SELECT count(*) FROM writes WHERE name = 'by hand'"), 0,
	'a refused row is not in the table');
done_testing();

# The servers follow or are rewound; all count again; rows continue.
sub recovers
{
	my ($what) = @_;

	$cluster->wait_stable(repair => 1);
	rows_continue($what);
	return;
}

sub rows_continue
{
	my ($what) = @_;

	$cluster->wait_ok("the writer continues $what", sub { $cluster->wait_writes($_, 10) for @writers; 1 });
	return;
}
