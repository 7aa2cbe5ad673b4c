# Copyright (c) 2026, pgraft contributors

# A standby that leaves its cluster keeps no copy of a logical slot, which would retain WAL forever.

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
append_to_file("$data{1}/postgresql.conf", "wal_level = logical\n");
system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
succeeds([ 'join', member_options(2), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ], qr/Member 2/, 'join');
$cluster->query(1, slot_sql($cluster, 1, "'capture', 'pgoutput'"));
eventually(sub { $cluster->ask(2, 'SHOW pgraft.ready_slots') }, 'capture', 'the standby has a copy of the slot');
succeeds([ 'leave', '--yes', '-D', $data{2} ], qr/\S/, 'leave');
is(join(' ', glob("$data{2}/pg_replslot/*/state")), '', 'the server that has left has no slot');
is($cluster->query(1, 'SHOW pgraft.ready_slots'), 'capture', 'the primary keeps its slot');
done_testing();
