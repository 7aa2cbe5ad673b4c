# Copyright (c) 2026, pgraft contributors

# The hooks of a commit read no catalog in full, so their cost does not grow with the number of
# sequences or roles.  A clean restart keeps unlogged tables however often their indexes have changed.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 1, conf => "autovacuum = off\n");
$cluster->expect_failovers(crash => 3);
$cluster->form;
my $node = $cluster->node(1);
$cluster->query(1, 'CREATE UNLOGGED TABLE places (p point); CREATE INDEX ON places USING gist (p); CREATE ROLE pgraft_replication; CREATE ROLE customers');
$cluster->query(1, join(';', map { "CREATE SEQUENCE s$_; CREATE ROLE r$_ IN ROLE customers" } 1 .. 200));

for ([ pg_sequence => "PERFORM nextval('s1')" ], [ pg_sequence => 'INSERT INTO places VALUES (point(1, 1))' ], [ pg_auth_members => 'CREATE ROLE another' ])
{
	my ($catalog, $statement) = @$_;
	my $rows = "pg_stat_get_xact_tuples_returned('$catalog'::regclass)";

	# the counters are not flushed inside a block
	is($node->safe_psql('postgres', "DO \$\$ DECLARE n bigint := $rows; BEGIN $statement; COMMIT;
		PERFORM set_config('test.rows', ($rows - n)::text, false); END \$\$; SHOW test.rows"), 0, "the commit of \"$statement\" does not scan $catalog");
}

# a session reports its counters before it leaves pg_stat_activity
my $scanned = "SELECT pg_stat_get_tuples_returned('pg_auth_members'::regclass)";
my @scanned;
for my $role (qw(first second))
{
	$cluster->query(1, "CREATE ROLE ${role}_role");
	my $pid = $node->safe_psql('postgres', 'SELECT pg_backend_pid()');

	$cluster->wait_until('the session has ended', sub { !$cluster->query(1, "SELECT count(*) FROM pg_stat_activity WHERE pid = $pid") });
	push(@scanned, $cluster->query(1, $scanned));
}
is($scanned[1], $scanned[0], 'the first login after a change of roles does not scan pg_auth_members');

# from version 19 on, the counter can only be raised step by step
if ($cluster->query(1, 'SHOW server_version_num') >= 190000)
{
	done_testing();
	exit;
}

# The saved counter is raised while the files are set aside, because so many changes would take weeks.
$cluster->wait_stable(primary => 1);
$cluster->query(1, 'SELECT pgraft_pause()');
$cluster->pause_at(1, 'promote');
$node->restart;
$cluster->wait_paused('promote', 1);
$cluster->kill9(1);
my $list = $node->data_dir . '/base/pgsql_tmp.pgraft';
my $text = slurp_file($list) =~ s/^\d+/0x100 << 32/er;
unlink($list);
append_to_file($list, $text);
$cluster->pause_at(1);
$cluster->start_node(1);
$cluster->wait_stable(primary => 1);
$node->restart;
$cluster->wait_stable(primary => 1);
is($cluster->query(1, 'SELECT count(*) FROM places'), 1, 'an unlogged table keeps its rows');
$cluster->query(1, 'CHECKPOINT');
command_like([ 'pg_controldata', $node->data_dir ], qr{unlogged rels: +100/}, 'the LSN counter continues');
done_testing();
