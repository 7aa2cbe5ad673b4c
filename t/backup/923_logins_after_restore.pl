# Copyright (c) 2026, pgraft contributors

# After a restore, the members repair themselves, although one has changed its password since the target, and
# another has joined since.  Only a superuser sees the verifiers that the cluster keeps for that.

use strict;
use warnings FATAL => 'all';

use PgraftBackups;
use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

my $VERIFIERS = "SELECT string_agg(rolpassword, ' ' ORDER BY rolname) FROM pg_authid WHERE rolname ~ '^pgraft_node'";

require_pgbackrest();
set_up('logins_after_restore');
$cluster->expect_failovers(crash => 'any', operator => 'any', switchover => 'any');
form_with_backups(2);
like(back_up(1), qr/^0 /, 'a backup');
$cluster->query(1, 'CREATE ROLE reader IN ROLE pg_read_all_settings, pgraft_admin; INSERT INTO t VALUES (1)');
my $target = next_second(1);
$cluster->query(1, 'INSERT INTO t VALUES (2)');

unlink("$data{2}.pgpass") or die "could not remove the password file: $!";
succeeds([ 'join', join_options(2) ], qr/Stored a new password/, 'a new password for member 2');
succeeds([ 'join', join_options(3) ], qr/Member 3/, 'join of member 3');
$cluster->wait_stable(primary => 1, standbys => [ 2, 3 ]);
$cluster->query(1, "SET application_name = pgraftctl; BEGIN; ALTER ROLE pgraft_node3 PASSWORD 'never committed'; ROLLBACK");
my $verifiers = $cluster->query(1, $VERIFIERS);
$cluster->start_run($_) for 2, 3;

succeeds([ qw(restore --yes -D), $data{1}, '--target-time', $target ], qr/is the primary/, 'the restore');
is($cluster->query(1, $VERIFIERS), $verifiers, 'the restored roles have the present passwords');
for my $id (2, 3)
{
	$cluster->wait_ok("member $id has repaired itself", sub { ($cluster->ask($id, 'SELECT max(n) FROM t') // '') eq '1' });
}
$cluster->wait_ok('both members stream', sub { $cluster->wait_stable(primary => 1, standbys => [ 2, 3 ]) });

# As under an older release, this change is not recorded.
$cluster->query(1, "UPDATE pg_authid SET rolpassword = 'md5' || md5('newer') WHERE rolname = 'pgraft_node3'");
is($cluster->query(1, 'SHOW pgraft.member_verifiers'), '{}', 'a record does not replace a password that it has not seen');
$cluster->query(1, 'SET application_name = pgraftctl; ALTER ROLE pgraft_node3 PASSWORD NULL');
like($cluster->query(1, 'SHOW pgraft.member_verifiers'), qr/^\{"pgraft_node3": "SCRAM[^" ]+"\}$/, 'a superuser sees the record that differs');
is($cluster->query(1, 'SET ROLE reader; SHOW pgraft.member_verifiers'), '{}', 'another role sees none');
$cluster->stop_run($_, 'TERM') for 2, 3;
done_testing();
