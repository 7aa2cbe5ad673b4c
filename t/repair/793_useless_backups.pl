# Copyright (c) 2026, pgraft contributors

# A repair copies the primary if its backup cannot be used, at no more than --max-rate.  An interrupted delta
# restore is continued.

use strict;
use warnings FATAL => 'all';

use PgraftCtl qw(:DEFAULT %run);
use PgraftInit ();
use PgraftRepairs qw(:DEFAULT :backups);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

set_up('useless');
$cluster->expect_failovers(crash => 1);    # the restart that turns archiving on
init_with_archive();
my $restore = take_backup(1, 'backup');
my $broken = "$restore && echo nonsense >\"\$PGDATA/backup_label\"";
my @rejoin = ('rejoin', '-D', $data{3}, '--force', '--yes');

# Newer releases of pgBackRest restore pg_control with this as the location of its checkpoint.
PgraftInit::patch_control_file("$directory/backup", 32, pack('Q', 0xDEAD));

supervise(2, join_options(2), '--with', $broken);
$cluster->wait_until('member 2 has joined', sub { $cluster->said(2) =~ /Member 2 .* streams/ });
like($cluster->said(2), qr/Restoring.*Cloning/s, 'a first join clones if its backup does not start');
supervise(3, join_options(3), '--with', 'touch "$PGDATA/half"; false');
$cluster->wait_stable(primary => 1);
like($cluster->said(3), qr/failed with exit code 1.*Cloning/s, 'a first join clones if the command fails');
$cluster->stop_run(3, 'TERM');
$cluster->query(1, 'INSERT INTO t VALUES (1)');

falls_back('a command that restores nothing', qr/there is no database/, 'true', '--delta');
falls_back('a command that fails', qr/exit code 7/, "cp '$data{3}/global/pg_control' '$directory/kept'; exit 7");
ok(-e "$directory/kept", 'without --delta, the old data stays while the command runs');
falls_back('a command that hangs', qr/no progress for 8 s/, "sleep 600 & echo \$! >'$directory/pid'; wait", '--timeout', 8);
ok(!kill(0, slurp_file("$directory/pid") + 0), 'its children are ended');
falls_back('another database', qr/not the cluster's/, 'initdb --no-sync -A trust >/dev/null');
falls_back('an abandoned timeline', qr/not in the history/, "$restore && pg_resetwal -f -l 000000090000000000000040 \"\$PGDATA\"");
falls_back('a backup that does not start', qr/has not caught up/, $broken);

succeeds([ 'reinit', '-D', $data{1}, 2, '--yes', '--timeout', 180 ], qr/Done/, 'reinit with a backup that does not start');
like($cluster->said(2), qr/has not caught up with the primary, cloning instead/, 'the supervisor does not try that backup again');

my @reinit = ('reinit', '-D', $data{3}, 'node3', '--yes', '--with');
refused([ @reinit, "until test -e '$directory/gate'; do sleep 0.1; done; $restore", '--timeout', 5 ],
	3, qr/"pgraftctl status" on another member/, 'reinit that times out while its server is stopped');
append_to_file("$directory/gate", '');
$cluster->wait_until('the task is done', sub { slurp_file("$data{3}.pgraft/task") =~ /state done/ });
$cluster->wait_stable(primary => 1);
like(join('|', pgraftctl(@reinit, 'false')), qr/^0\|.*Done.*cloned the primary instead/s,
	'reinit reports a fallback');
$cluster->wait_stable(primary => 1);
like(join('|', pgraftctl(@reinit, $restore)), qr/^0\|.*Done(?!.*cloned)/s, 'reinit without a supervisor');
like(slurp_file("$data{3}.pgraft/task.log"), qr/Restoring(?!.*Cloning)/s, 'the task gets the command');

$cluster->wait_stable(primary => 1);
pgraftctl(@rejoin, '--delta', '--with', 'touch "$PGDATA/base/begun"; kill -9 $PPID');
isnt((pgraftctl('start', '-D', $data{3}))[0], 0, 'half a restore does not start');
supervise(3, '-D', $data{3}, '--delta', '--with', "rm \"\$PGDATA/base/begun\" && rm -r \"\$PGDATA/base\" && $restore");
$cluster->wait_stable(primary => 1);
like($cluster->said(3), qr/Restoring a backup into(?!.*Cloning)/s, 'the next restore finds the files of the interrupted one');
$cluster->stop_run(3, 'TERM');

$cluster->query(1, $_) for "ALTER SYSTEM SET archive_command = 'true'", 'SELECT pg_reload_conf()';
$cluster->query(1, $_) for ("SELECT pg_logical_emit_message(true, 'x', 'x'), pg_switch_wal()", 'CHECKPOINT') x 4;
unlink(glob("$directory/archive/*"));
my $began = time();
falls_back('a backup that is too old', qr/needs WAL segment/, $restore, '--max-rate', '2M');
cmp_ok(time() - $began, '>', $cluster->query(1, 'SELECT sum(pg_database_size(oid)) FROM pg_database') / 2**21 * 0.9, 'the clone keeps to its rate');
$cluster->stop_run(2, 'TERM');
done_testing();

sub falls_back
{
	my ($name, $reason, @with) = @_;
	my ($status, $out, $err) = pgraftctl(@rejoin, '--with', @with);

	is($status, 0, "$name: rejoin succeeds") or diag($out, $err);
	like($err, $reason, "$name: it gives the reason");
	like($out, qr/Restoring.*Cloning/s, "$name: it clones instead");
	has_sum(3, 1, "$name: the member has the data");
	return;
}
