# Copyright (c) 2026, pgraft contributors

# A standby was away for so long that no server has its WAL any more.  "pgraftctl run"
# clones it without an operator.  A single refusal by the primary is not a reason to
# clone.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('removed');

{
	# of use once lc_messages is no longer "C"
	local $ENV{LANGUAGE} = 'de';
	succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
}
for my $id (2, 3)
{
	succeeds(
		[ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
for my $id (1 .. 3)
{
	append_to_file("$data{$id}/pgraft.conf", "max_slot_wal_keep_size = 16MB\nmin_wal_size = 32MB\nmax_wal_size = 32MB\nwal_retrieve_retry_interval = 1s\n");
	system_or_bail('pg_ctl', 'reload', '-s', '-D', $data{$id});
}
$cluster->query(1, 'CREATE TABLE t (n int)');
$cluster->wait_stable(primary => 1);

# ----------------------------------------------------------------
# a segment that is only away for a moment
# ----------------------------------------------------------------

my $segment = take_segment_away();
$cluster->start_run(3);
$cluster->wait_until('the primary refuses the segment', sub { $cluster->said(3) =~ /requested WAL segment $segment has already been removed/ });
rename("$directory/$segment", "$data{1}/pg_wal/$segment") or die "could not rename: $!";
$cluster->wait_stable(primary => 1, standbys => [3]);
unlike($cluster->said(3), qr/Cloning/, 'a server that was refused once is not cloned');
ok($cluster->wait_until('server 3 is a standby', sub { ($cluster->ask(3, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'standby' }), 'a server that was refused once remains a standby');

# ----------------------------------------------------------------
# one that comes back when nobody has cloned the server
# ----------------------------------------------------------------

# the primary speaks another language than the standby
append_to_file("$data{1}/postgresql.auto.conf", "lc_messages = 'C.UTF-8'\n");
system_or_bail('pg_ctl', 'reload', '-s', '-D', $data{1});
$cluster->stop_run(3, 'TERM');
system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{3}, '-l', "$directory/alone.log");
$cluster->wait_stable(primary => 1, standbys => [3]);
$segment = take_segment_away();
system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{3}, '-l', "$directory/alone.log");

# the translation may be missing, and newer C libraries translate nothing in this locale
$cluster->wait_until('the primary refuses the segment in its language', sub { slurp_file("$directory/alone.log") =~ /Segment $segment wurde / })
  if $cluster->query(1, "SELECT short_desc FROM pg_settings WHERE name = 'port'") =~ /^Setzt/;
$cluster->wait_until('the server has to be cloned', sub { ($cluster->ask(3, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'reclone' });
rename("$directory/$segment", "$data{1}/pg_wal/$segment") or die "could not rename: $!";
$cluster->wait_stable(primary => 1, standbys => [3]);
$cluster->wait_ok('a server whose WAL is available again follows without a clone', sub { ($cluster->ask(3, "SELECT own_role = 'standby' AND failure IS NULL FROM pg_stat_pgraft_ha") // '') eq 't' });

# ----------------------------------------------------------------
# WAL that is gone everywhere
# ----------------------------------------------------------------

system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
$cluster->wait_until(
	'the WAL that server 3 needs is gone',
	sub {
		$cluster->query(1, 'INSERT INTO t VALUES (3)');
		$cluster->query(1, 'SELECT pg_switch_wal()');
		$cluster->query(1, 'CHECKPOINT');
		return $cluster->query(1, "SELECT wal_status = 'lost' FROM pg_replication_slots WHERE slot_name = 'pgraft_node3'") eq 't';
	});
$cluster->query(1, 'INSERT INTO t VALUES (4)');
$cluster->start_run(3);
$cluster->wait_stable(primary => 1, standbys => [3]);
like($cluster->said(3), qr/has removed WAL that this server needs.*cannot stream from.*Cloning/s, 'a server whose WAL is gone is cloned');
$cluster->wait_until('server 3 has all rows', sub { ($cluster->ask(3, 'SELECT max(n) FROM t') || 0) == 4 });
is($cluster->query(3, "SELECT current_setting('port') || ' ' || own_role FROM pg_stat_pgraft_ha"), "$port{3} standby", 'the cloned server is a standby with its own settings');
ok($cluster->wait_until('the primary tells the others', sub { $cluster->query(1, "SELECT state FROM pgraft_ha_members() WHERE node_id = 3") eq 'streaming' }),
	'the cluster shows the cloned server as streaming');
ok($cluster->wait_until('the slot is made again', sub { $cluster->query(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgraft_node3' AND wal_status <> 'lost'") }),
	'the primary keeps WAL for the cloned server');
$cluster->stop_run(3, 'TERM');
done_testing();

# Stops server 3, which then needs a segment that the primary has not.  Returns its name.
sub take_segment_away
{
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
	$cluster->query(1, 'INSERT INTO t VALUES (1)');
	my $name = $cluster->query(1, 'SELECT pg_walfile_name(pg_current_wal_lsn())');

	$cluster->query(1, 'SELECT pg_switch_wal()');
	$cluster->query(1, 'INSERT INTO t VALUES (2)');
	rename("$data{1}/pg_wal/$name", "$directory/$name") or die "could not rename: $!";
	return $name;
}
