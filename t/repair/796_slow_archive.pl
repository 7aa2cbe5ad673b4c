# Copyright (c) 2026, pgraft contributors

# A restored backup is not replaced by a clone because its archive is slow.  Both the search for its first WAL
# and the start of its server take longer than their limits.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('slow_archive');
$cluster->expect_failovers(crash => 1);    # the restart that turns archiving on
my $hold = "$directory/hold";

init_with_archive(undef, "while test -e $hold; do sleep 0.1; done; cp $directory/archive/%f %p");
my $restore = take_backup(1, 'backup') . ' && rm "$PGDATA"/pg_wal/0*';

succeeds([ 'join', join_options(2) ], qr/Member 2/, 'join');
succeeds([ 'stop', '-D', $data{2} ], qr/stopped/, 'stop');
append_to_file($hold, '');
my ($status, $out, $err) = pgraftctl('rejoin', '-D', $data{2}, '--force', '--yes', '--timeout', 5, '--with', $restore);

unlink($hold);
like($out, qr/Restoring(?!.*Cloning)/s, 'rejoin keeps a backup whose archive is slow');
is($status, 1, 'rejoin fails if the server has not started in time');
like($err, qr/continues to start/, 'rejoin says that the start continues');
$cluster->query($cluster->wait_stable(standbys => [2]), 'INSERT INTO t VALUES (1)');
has_sum(2, 1, 'the restored member catches up by itself');
done_testing();
