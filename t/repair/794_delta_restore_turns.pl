# Copyright (c) 2026, pgraft contributors

# Two standbys need a repair at once, and pgBackRest's delta restore takes one after the other.  Their backup is from
# an earlier timeline.  Data with discarded transactions is saved first.

use strict;
use warnings FATAL => 'all';

use PgraftCtl qw(:DEFAULT %run);
use PgraftRepairs qw(:DEFAULT :backups);
use PostgreSQL::Test::Utils;
use Test::More;

my ($release) = `pgbackrest version 2>/dev/null; true` =~ /(\d+\.\d+)/;
my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => 'there is no pgbackrest for this PostgreSQL' if !$release || ($major > 15 && $release < 2.46);

set_up('delta');
$cluster->expect_failovers(crash => 'any');
my $tool = "pgbackrest --config=$directory/pgbackrest.conf --stanza=main";
my $gate = "$directory/gate";
append_to_file("$directory/pgbackrest.conf", <<"CONF");
[global]
repo1-path=$directory/repository
repo1-retention-full=1
lock-path=$directory/lock
spool-path=$directory/spool
log-level-file=off
compress-type=none
start-fast=y
[main]
pg1-path=$data{1}
pg1-port=$port{1}
pg1-socket-path=$sockets
CONF
init_with_archive("$tool archive-push %p", '');
system_or_bail("$tool stanza-create");
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
system_or_bail("$tool backup");
$cluster->wait_stable(primary => 1);
succeeds([ 'pause', '-D', $data{1} ], qr/./, 'pause');
system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_stable(primary => 1);
succeeds([ 'resume', '-D', $data{1} ], qr/./, 'resume');
$cluster->query(1, 'INSERT INTO t VALUES (1)');
my $file = "$data{2}/" . $cluster->query(1, "SELECT pg_relation_filepath('pg_description')");
link($file, "$directory/unchanged") or die "could not link $file: $!";

# commits without a standby show that the primary keeps its majority
$cluster->query(1, $_) for 'ALTER SYSTEM SET pgraft.commit_alone = on', 'SELECT pg_reload_conf()';
outrun(1, 2, 3);
append_to_file("$data{$_}/postgresql.conf", "restore_command = '$tool --pg1-path=$data{$_} archive-get %f %p'\n") for 2, 3;
my $next_epoch = $cluster->query(1, 'SELECT epoch + 1 FROM pg_stat_pgraft_ha');
append_to_file("$data{3}.pgraft/given_up", "$next_epoch\n");
my @with = ('--delta', '--with', "until test -e $gate; do sleep 0.1; done; $tool --delta --type=standby restore");
supervise(2, '-D', $data{2}, @with);
$cluster->wait_until('the first restore has begun', sub { $cluster->said(2) =~ /Restoring/ });
supervise(3, '-D', $data{3}, @with);
$cluster->wait_until('the second repair waits', sub { $cluster->said(3) =~ /the repair waits for member 2/ });
ok(($cluster->try_query(1, 'INSERT INTO t VALUES (2)'))[0], 'the primary commits meanwhile');
append_to_file($gate, '');
$cluster->wait_stable(primary => 1);

for my $id (2, 3)
{
	has_sum($id, 3, "member $id has all rows");
	like($cluster->said($id), qr/Restoring(?!.*Cloning)/s, "member $id has not copied the primary");
}
is((stat $file)[1], (stat "$directory/unchanged")[1], 'a file without changes stays');
ok(-e "$data{3}.before-epoch-$next_epoch/global/pg_control", 'the old data was saved before the restore');
$cluster->stop_run($_, 'TERM') for 2, 3;
done_testing();
