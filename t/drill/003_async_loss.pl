# Copyright (c) 2026, pgraft contributors

# In mode async, a primary that is cut off loses the commits that no standby has received.  "pgraftctl drill"
# fails with exactly that count, and does not take the fenced server for a second primary.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftDrill;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, network => 1, small => 1);

$cluster->expect_failovers(silent => 1);
$cluster->form;
$cluster->query(1, 'CREATE ROLE client LOGIN; GRANT CREATE ON SCHEMA public TO client');
$cluster->node($_)->append_conf('postgresql.conf', 'pgraft.synchronous_mode = async') for $cluster->ids;
$cluster->node($_)->reload for $cluster->ids;
$cluster->wait_until('commits wait for no standby',
	sub { $cluster->query(1, 'SELECT sync_standbys, next_sync_members FROM pg_stat_pgraft_ha') eq '0|' });

my @servers = map { $cluster->node($_) } $cluster->ids;
my $drill = PgraftDrill->new('host=' . join(',', map { $_->host } @servers) . ' port=' . join(',', map { $_->port } @servers)
	  . ' dbname=postgres user=client target_session_attrs=read-write');
my $table = $cluster->query(1, 'SELECT relname ' . PgraftDrill::TABLES);

$cluster->wait_until('a standby has rows', sub { $cluster->ask(2, "SELECT count(*) FROM $table") });
$cluster->block_postgres_port(1);
$cluster->wait_until('the primary is 20 rows ahead of each standby', sub {
	my ($own, @others) = map { $cluster->query($_, "SELECT count(*) FROM $table") } 1, 2, 3;
	return !grep { $own < $_ + 20 } @others;
});

# the lock keeps the count exact until the primary is fenced
my $session = $cluster->session(1);
$session->say("BEGIN; LOCK $table; SELECT 'rows', count(*), max(written_at) FROM $table;");
$session->heard(qr/^rows\|/m, 60) or die "could not count the rows: $session->{out}\n";
my ($written, $until) = $session->{out} =~ /^rows\|(\d+)\|(.*)$/m;

$cluster->set_timers(failover => 0);
$cluster->cut(1, 2, 3);
my $new = $cluster->wait_primary(not => 1);
$cluster->write_timers($_, failover => PgraftCluster::Timers::NEVER()) for 2, 3;
my $port = $cluster->node($new)->port;
$drill->tells(qr/writing to \S+:$port after an outage/);

my $lost = $written - $cluster->query($new, "SELECT count(*) FROM $table WHERE written_at <= '$until'");
my ($verdict, $report) = $drill->verdict('INT');

cmp_ok($lost, '>', 0, 'the failover has lost commits');
is($verdict, "1|failed|$lost|none", 'the drill fails with their number, and finds no second primary') or diag($drill->output);
like("@{ $report->{notes} }", qr/no synchronous standby/, 'a note says that commits waited for no standby');
cmp_ok($report->{stale_reads}, '>', 0, 'the first reads on the new primary were stale');
is($cluster->query($new, 'SELECT count(*) ' . PgraftDrill::TABLES), 0, 'the table is gone on the new primary');
done_testing();
