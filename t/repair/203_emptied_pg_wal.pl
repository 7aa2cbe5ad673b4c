# Copyright (c) 2026, pgraft contributors

# Somebody empties pg_wal of a standby.  Its recovery cannot begin, so it never accepts
# connections.  "pgraftctl run" clones it all the same.
# Takes 15 s.

use strict;
use warnings FATAL => 'all';

use PgraftCtl qw(:DEFAULT start_run stop_run said wait_counting);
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
wait_counting(1, 2, 3);
sql(1, 'CREATE TABLE t AS SELECT 42 AS n');
wait_until('server 3 has the table', sub { ask(3, 'SELECT n FROM t') });

system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
unlink(grep { /[0-9A-F]{24}$/ } glob("$data{3}/pg_wal/*")) or die "could not remove the WAL: $!";
start_run(3);
wait_until('the supervisor clones the server', sub { said(3) =~ /Cloning/ });
like(said(3), qr/older than the WAL that it has confirmed.*cannot follow, repairing it/s, 'the server and its supervisor say why');
wait_counting(1, 3);
is(wait_until('server 3 answers', sub { ask(3, 'SELECT n FROM t') }), 42, 'the new clone has the data');
stop_run(3, 'TERM');
done_testing();
