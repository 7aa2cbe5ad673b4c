# Copyright (c) 2026, pgraft contributors

# A standby that leaves its cluster keeps no copy of a logical slot, which would retain WAL forever.
# It archives nothing, and accepts no writes until it is promoted.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftConsumers qw(slot_sql);
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('leave');
$cluster->expect_failovers(crash => 'any');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "wal_level = logical\narchive_mode = on\narchive_command = 'true'\nrestore_command = 'false'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
succeeds([ 'join', member_options(2), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ], qr/Member 2/, 'join');
$cluster->query(1, slot_sql($cluster, 1, "'capture', 'pgoutput'"));
eventually(sub { $cluster->ask(2, 'SHOW pgraft.ready_slots') }, 'capture', 'the standby has a copy of the slot');
my ($status, $said, $error) = pgraftctl('leave', '--yes', '-D', $data{2});
is($status, 0, 'leave') or diag($error);
$cluster->eventually_is(1, q{SELECT DISTINCT claimed_command FROM pgraft_changes WHERE action = 'remove_member'}, 'pgraftctl leave', 'leave is recorded');
is(join(' ', glob("$data{2}/pg_replslot/*/state")), '', 'the server that has left has no slot');
is($cluster->query(1, 'SHOW pgraft.ready_slots'), 'capture', 'the primary keeps its slot');
system_or_bail('pg_ctl', 'start', '-s', '-D', $data{2}, '-l', "$data{2}.log");
like(($cluster->try_query(2, 'BEGIN READ WRITE; CREATE TABLE own (); COMMIT'))[2], qr/during recovery/, 'no session can write to the server that has left');
is($cluster->query(2, "SELECT current_setting('archive_mode'), current_setting('restore_command'), current_setting('primary_conninfo')"),
	'off||', 'the server that has left exchanges no WAL with the cluster');
command_ok([ 'sh', '-c', $said =~ /^ +(.* promote .*)$/m ? $1 : 'false' ], 'the command that leave prints works');
is($cluster->query(2, 'CREATE TABLE own (); SHOW archive_mode'), 'off', 'the promoted server accepts writes, and does not archive');
system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
done_testing();
