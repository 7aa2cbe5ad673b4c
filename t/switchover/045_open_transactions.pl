# Copyright (c) 2026, pgraft contributors

# Open transactions that have written much.  Then the flushed WAL position is inside a
# record.  A primary that is killed in this state is not mistaken for a restored backup,
# and a switchover works.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 2, switchover => 3);
$cluster->form;
my $primary = $cluster->wait_primary;
$cluster->query($primary, 'CREATE TABLE open_rows (n int, t text)');

# ----------------------------------------------------------------
# switchovers under transactions that continue writing until they are ended
# ----------------------------------------------------------------

for my $round (1 .. 3)
{
	my ($target) = grep { $_ != $primary } $cluster->ids;
	my $switch = $cluster->session($target);
	my @open = map { $cluster->session($primary) } 1 .. 4;

	$_->say(q{BEGIN; DO $$ BEGIN LOOP
		INSERT INTO open_rows SELECT i, repeat(md5(random()::text), 10) FROM generate_series(1, 3) i;
		PERFORM pg_sleep(0.001); END LOOP; END $$}) for @open;
	my $lsn = $cluster->query($primary, 'SELECT pg_current_wal_insert_lsn()');
	$cluster->wait_until('the transactions write', sub { ($cluster->ask($primary, "SELECT pg_current_wal_insert_lsn() > '$lsn'::pg_lsn + 100000") // '') eq 't' });
	$switch->say("SELECT 'to ' || pgraft_switchover($target)");
	ok($switch->heard(qr/^to $target$/m, 60), "round $round: switchover to server $target in spite of open transactions")
	  or diag($switch->{out});
	$_->end for $switch, @open;
	$cluster->wait_stable(repair => 1);
	$primary = $cluster->wait_primary;
}

# ----------------------------------------------------------------
# the only member left is killed with one of them
# ----------------------------------------------------------------

$cluster->node($_)->stop('fast') for grep { $_ != $primary } $cluster->ids;
my ($other) = grep { $_ != $primary } $cluster->ids;
$cluster->start_node($other);
$cluster->wait_until('the set is small', sub { ($cluster->ask($primary, 'SELECT sync_standbys FROM pg_stat_pgraft_ha') // '') =~ /^[01]$/ });
$cluster->wait_primary;
my $session = $cluster->session($primary);
$session->say(q{BEGIN; INSERT INTO open_rows SELECT i,
	(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 60) WHERE i > 0) FROM generate_series(1, 200) i});
ok($session->heard(qr/^INSERT/m, 20), 'a transaction has written much and is left open');
my $insert = $cluster->query($primary, 'SELECT pg_current_wal_insert_lsn()');
my $noted = sub { return slurp_file($cluster->node($primary)->data_dir . '.pgraft/position') };
my $before = $noted->();
# the last note may have come already
$cluster->wait_until('the server has noted how far its WAL went', sub { $noted->() ne $before })
  if $cluster->query($primary, sprintf("SELECT '%s'::pg_lsn < '$insert'", $before =~ /lsn (\S+)/)) eq 't';
$cluster->kill_all($_) for $cluster->running;
my $logged = -s $cluster->node($primary)->logfile;
$cluster->start_node($_) for $cluster->ids;
ok($cluster->wait_primary, 'there is a primary again after a kill with an open transaction');
unlike(slurp_file($cluster->node($primary)->logfile, $logged), qr/older than the WAL that it has confirmed/, 'no server is mistaken for a restored backup');
$session->end;
$cluster->wait_stable(repair => 1);
done_testing();
