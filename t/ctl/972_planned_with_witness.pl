# Copyright (c) 2026, pgraft contributors

# Planned work with two data members and a witness, where the new primary's commits need the old one at first.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use Test::More;

set_up('planned_witness');
$cluster->expect_failovers(switchover => 2);
my @from = ('--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass");

succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
succeeds([ 'join', member_options(2), @from ], qr/streams from the primary/, 'join of the standby');
refused([ 'prepare-stop', '-D', $data{1} ], 1, qr/no majority without it/, 'two voters');
succeeds([ 'join', member_options(3), @from, '--role', 'witness' ], qr/witness/, 'join of the witness');
$ENV{PGPASSFILE} = "$data{1}.superuser.pgpass";
$cluster->wait_stable(primary => 1, standbys => [2]);

succeeds([ 'prepare-stop', '-D', $data{3} ], qr/not the primary/, 'prepare-stop of the witness');
succeeds([ 'maintenance', '-D', $data{3}, 3, 'on' ], qr/is a witness/, 'maintenance of the witness');
succeeds([ 'prepare-stop', '-D', $data{1} ], qr/^Done: member 2 is the primary/m, 'prepare-stop of the primary');
$cluster->stop(1);
is($cluster->query(2, 'CREATE TABLE alone AS SELECT 1; TABLE alone'), 1, 'the new primary commits without the old one');
$cluster->start(1);
$cluster->wait_stable(primary => 2, standbys => [1]);
succeeds([ 'maintenance', '-D', $data{3}, 2, 'on' ], qr/^Member 1 is now the primary.*is in maintenance/ms, 'maintenance of the primary, through the witness');
done_testing();
