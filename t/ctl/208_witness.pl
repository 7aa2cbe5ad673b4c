# Copyright (c) 2026, pgraft contributors

# A witness that pgraftctl makes votes, and has no copy of the data.  No command brings it one.
# Its health has no false warning, and "config set" says that it is left out.
# A standby that is made a witness receives no more WAL, and its copy can be removed.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCtl;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('witness');
$cluster->expect_failovers(crash => 3);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "pgraft.stall_timeout = 11s\narchive_mode = on\narchive_command = 'true'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$directory/restart.log");
$cluster->wait_primary;
$cluster->query(1, 'CREATE TABLE private AS SELECT 1 AS n');
my @from = ('--from', "host=127.0.0.1,127.0.0.1 port=$port{1},$port{2} user=$user passfile=$data{1}.superuser.pgpass");
succeeds([ 'join', member_options(2), @from ], qr/Member 2/, 'join of a standby');

joins();
health();
commands();
upgrade();
former_standby();
done_testing();

sub is_empty_witness
{
	my ($id, $what) = @_;

	eventually(sub { $cluster->ask($id, "SELECT own_role, to_regclass('private') IS NULL FROM pg_stat_pgraft_ha") // '' }, 'witness|t', "$what: the witness has no data");
	return;
}

sub joins
{
	delete local @ENV{ grep { /^(LANG|LC_)/ } keys %ENV };
	refused([ 'join', member_options(3), @from, '--role', 'witness', '--with', 'true' ], 1, qr/witness has no data.*Omit --with/s, 'a witness from a backup');
	succeeds([ 'join', member_options(3), @from, '--role', 'witness' ], qr/Member 3 .* is a witness/, 'join of a witness');
	is_empty_witness(3, 'after join');
	is($cluster->query(3, 'SHOW server_encoding'), 'UTF8', 'a witness that joined without LANG has a UTF8 database');
	is($cluster->query(1, "SELECT to_regrole('pgraft_node3') IS NULL"), 't', 'a witness has no role on the primary');
	is($cluster->query(3, 'SHOW pgraft.stall_timeout'), '11s', 'a witness has the timeouts of the primary');
	is($cluster->query(3, 'SHOW transaction_read_only'), 'on', 'sessions on a witness are read-only, so no client mistakes it for the primary');
	$cluster->wait_stable(primary => 1, standbys => [2]);
	refused([ 'join', member_options(3), @from, '--role', 'voter' ], 1, qr/member 3 is a witness/, 'join of the witness as a voter');
	return;
}

# Other tests may fill the disk.
sub warnings_of
{
	my ($id) = @_;

	return $cluster->ask($id, "SELECT coalesce(string_agg(check_name || ': ' || detail, ' '), '') FROM pgraft_health WHERE status <> 'ok' AND check_name <> 'disk space'") // 'no answer';
}

sub health
{
	my @witness = ('-h', $sockets, '-p', $port{3});
	my @primary = ('-h', $sockets, '-p', $port{1});
	my $number = $cluster->query(1, 'SELECT system_identifier FROM pg_control_system()');

	succeeds([ 'status', @witness ], qr/Cluster: \S+ \($number\)/, 'status on the witness has the number of the cluster');
	succeeds([ 'status', @witness, '--json' ], qr/"system_identifier" *: *"$number"/, 'status as JSON');
	like((pgraftctl('check', @primary))[1], qr/^Member 3 \(node3\) is a witness, and is not compared/m, 'check names the witness');
	succeeds([ 'config', 'set', @primary, 'work_mem=5MB' ], qr/Member 3 is a witness.*pgraft\.conf.*work_mem = '5MB'\n.*in effect on the data members/s,
		'config set names the witness');
	succeeds([ 'config', 'set', @primary, '--reset', 'work_mem' ], qr/Member 3 is a witness.*no line for work_mem/s, 'config set --reset');
	is($cluster->query(3, 'SELECT count(*) FROM pgraft_ha_settings() WHERE primary_value IS NOT NULL'), '0', 'the witness claims no values of the primary');

	$cluster->query(3, $_) for "ALTER SYSTEM SET max_connections = 133", 'SELECT pg_reload_conf()';
	eventually(sub { warnings_of(3) }, qr/max_connections is still/, 'the witness reports a problem of its own');
	$cluster->query(3, $_) for 'ALTER SYSTEM RESET max_connections', 'SELECT pg_reload_conf()';
	eventually(sub { warnings_of($_) }, '', "member $_ has no warning") for 1, 3;
	return;
}

sub commands
{
	succeeds([ 'rejoin', '--yes', '-D', $data{3} ], qr/Nothing to do/, 'rejoin of a witness that runs');
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
	refused([ 'rejoin', '--yes', '--force', '-D', $data{3} ], 1, qr/is a witness/, 'rejoin --force');
	refused([ 'restore', '--yes', '-D', $data{3} ], 1, qr/is a witness/, 'restore');
	succeeds([ 'rejoin', '--yes', '-D', $data{3} ], qr/Done/, 'rejoin of a witness that is stopped');
	is_empty_witness(3, 'after rejoin');

	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
	rmtree([ $data{3}, "$data{3}.pgraft" ]);
	succeeds([ 'join', member_options(3), @from ], qr/is a witness/, 'join without --role, after the loss of its machine');
	$cluster->start_run(3);
	$cluster->wait_until('the supervisor has taken over the server', sub { $cluster->said(3) =~ /taking over/ });
	$cluster->wait_stable(primary => 1, standbys => [2]);
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{1});
	is($cluster->wait_primary(not => 1), 2, 'the vote of a witness allows a failover');
	is_empty_witness(3, 'under a supervisor');
	unlike($cluster->said(3), qr/repair/, 'the supervisor has nothing to repair');
	$cluster->stop_run(3, 'TERM');
	succeeds([ 'rejoin', '--yes', '-D', $data{$_} ], qr/./, "rejoin of member $_") for 3, 1;
	$cluster->wait_stable(primary => 2, standbys => [1]);
	return;
}

sub upgrade
{
	chomp(my $bindir = `pg_config --bindir`);
	my ($stage, $inside) = $bindir =~ m{^(.*/stage)(/.+)$} or return note('an upgrade needs the staged PostgreSQL of "make tap"');

	system_or_bail('cp', '-al', $stage, "$directory/other");
	succeeds([ 'upgrade', '--yes', '-D', $data{3}, '--to', "$directory/other$inside", '--new-data', "$directory/new3" ], qr/Done.*is a witness/, 'upgrade');
	$data{3} = "$directory/new3";
	is_empty_witness(3, 'after the upgrade');
	return;
}

# The witnesses of older releases are in this state, too.
sub former_standby
{
	$cluster->query(2, "SELECT pgraft_change_members('[$_]')") for '{"action": "demote", "node_id": 1}', '{"action": "promote", "node_id": 1, "role": "witness"}';
	eventually(sub { $cluster->ask(1, 'SELECT own_role, action, (SELECT count(*) FROM pg_stat_wal_receiver WHERE status = $$streaming$$) FROM pg_stat_pgraft_ha') // '' },
		'witness|it has an old copy of the data|0', 'a witness that has a copy of the data reports it, and receives no WAL');
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	rmtree($data{1});
	succeeds([ 'join', member_options(1), @from ], qr/is a witness/, 'join after the copy was removed');
	is_empty_witness(1, 'without its copy');
	return;
}
