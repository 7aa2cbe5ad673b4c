# Copyright (c) 2026, pgraft contributors

# A member keeps acknowledged commits that its replacement lacks: if the source dies while a backup is restored,
# and if the member has run since an exchange was interrupted.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('only_copy');
$cluster->expect_failovers(crash => 'any');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, 'CREATE TABLE t (n int)');
succeeds([ 'join', join_options(2) ], qr/Member 2/, 'join');
succeeds([ 'join', join_options(3), '--role', 'witness' ], qr/Member 3/, 'join of a witness');
$cluster->wait_stable(primary => 1, standbys => [2]);
my $restore = take_backup(1, 'backup');
$cluster->query(1, 'INSERT INTO t VALUES (1)');

refused([ 'rejoin', '-D', $data{2}, qw(--force --yes --timeout 20 --with), "pg_ctl stop -s -m immediate -D '$data{1}' && $restore" ],
	1, qr/is no longer the primary/, 'rejoin whose source dies during the restore');
is($cluster->ask(2, 'SELECT sum(n) FROM t'), 1, 'the member runs again, with the only copy of the row');

# as if a repair had been killed right after it had named its copy complete, before that row was written
$cluster->stop(2);
rename("$directory/backup", "$data{2}/pgsql_tmp.whole") or die "could not rename the backup: $!";
succeeds([ 'start', '-D', $data{2} ], qr/running/, 'start beside an outdated copy');
is($cluster->query(2, 'SELECT sum(n) FROM t'), 1, 'the copy does not replace the data');
is_deeply([ glob("$data{2}/pgsql_tmp.*") ], [], 'the copy is removed');
done_testing();
