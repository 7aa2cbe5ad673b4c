# Copyright (c) 2026, pgraft contributors

# A primary has no free session, which the comparison of a member's last acknowledged record needs.  While the
# primary has that record, a clone waits before it copies anything.  Once it is recycled, the clone goes ahead.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftRepairs qw(:DEFAULT :backups);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('full');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", PgraftRepairs::SETTINGS);
$cluster->query(1, 'SELECT pg_reload_conf()');
succeeds([ 'join', join_options(2) ], qr/Member 2/, 'join');
succeeds([ 'join', join_options(3) ], qr/Member 3/, 'join of a third member');
$cluster->wait_stable(primary => 1);
my $begin = $cluster->query(1, 'SELECT pg_current_wal_insert_lsn()');
$cluster->query(1, 'CREATE TABLE acknowledged ()');
$cluster->wait_recorded(1, $begin, 2);

# these limits refuse a member's sessions as max_connections does, and not its replication connections
$cluster->query(1, "ALTER DATABASE $_ CONNECTION LIMIT 0") for qw(postgres template1);
my ($output, $errors) = run_command([ 'pgraftctl', 'rejoin', '--force', '--yes', '--timeout', 2, '-D', $data{2} ]);
like($errors, qr/no free connection/, 'a clone waits while the primary has the record');
unlike($output, qr/Cloning/, 'it copies nothing meanwhile');

outrun(1, 2);
succeeds([ 'rejoin', '--force', '--yes', '-D', $data{2} ], qr/Cloning.*Done/s, 'a clone after the record was recycled');
done_testing();
