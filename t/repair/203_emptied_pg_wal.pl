# Copyright (c) 2026, pgraft contributors

# Somebody empties pg_wal of a standby.  Its recovery cannot begin, so it never accepts
# connections.  "pgraftctl run" clones it all the same.
# Takes 15 s.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('emptied');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds(
		[ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->wait_counting(1, 2, 3);
$cluster->query(1, 'CREATE TABLE t AS SELECT 42 AS n');
$cluster->wait_until('server 3 has the table', sub { $cluster->ask(3, 'SELECT n FROM t') });

system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
unlink(grep { /[0-9A-F]{24}$/ } glob("$data{3}/pg_wal/*")) or die "could not remove the WAL: $!";
$cluster->start_run(3);
$cluster->wait_until('the supervisor clones the server', sub { $cluster->said(3) =~ /Cloning/ });
like($cluster->said(3), qr/older than the WAL that it has confirmed.*cannot follow, repairing it/s, 'the server and its supervisor say why');
$cluster->wait_counting(1, 3);
is($cluster->wait_until('server 3 answers', sub { $cluster->ask(3, 'SELECT n FROM t') }), 42, 'the new clone has the data');
$cluster->stop_run(3, 'TERM');
done_testing();
