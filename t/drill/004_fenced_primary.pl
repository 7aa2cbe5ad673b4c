# Copyright (c) 2026, pgraft contributors

# While its lease may return, a fenced primary tells a superuser that it is writable, and answers queries on the
# catalogs.  "pgraftctl drill" does not call it stale because it lacks the drill's table.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftDrill;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, network => 1, small => 1);

$cluster->expect_failovers(operator => 1);
$cluster->form;
$cluster->cut(1, 2, 3);
$cluster->wait_until('a failover is accepted', sub { defined $cluster->ask(2, 'SELECT pgraft_failover()') });
$cluster->wait_primary(not => 1);

my @servers = map { $cluster->node($_) } 2, 3, 1;
my $drill = PgraftDrill->new('host=' . join(',', map { $_->host } @servers) . ' port=' . join(',', map { $_->port } @servers)
	  . ' dbname=postgres target_session_attrs=read-write');

$cluster->wait_until('the reader waits for the lease, or has an answer', sub {
	return $drill->errors =~ /STALE READ/
	  || $cluster->query(1, q{SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SET.*advisory' AND wait_event_type = 'Extension'});
});
is($cluster->query(1, 'SHOW transaction_read_only'), 'off', 'the fenced primary claims to be writable');
is(($drill->verdict('INT'))[0], '0|passed|0|none', 'it is not stale') or diag($drill->output);
done_testing();
