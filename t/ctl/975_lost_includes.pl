# Copyright (c) 2026, pgraft contributors

# A template overwrites postgresql.conf, or one of pgraft's files is emptied or deleted.  The cluster's
# durability and the standbys' logins stay, a deliberate change still works, and the hint of health restores
# the file.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $MODE = 'SELECT sync_mode FROM pg_stat_pgraft_ha';
my $FINDINGS = "SELECT string_agg(code, ',' ORDER BY code) FROM pgraft_health_findings() WHERE check_name IN ('settings', 'configuration files')";

set_up('lost includes');
$cluster->expect_failovers(crash => 1);
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
join_member($_) for 2, 3;
$cluster->wait_stable(primary => 1);

member_file();
config('pgraft.synchronous_mode=strict', 'synchronous_commit=remote_apply');
shared_files();
template();
stopped_member();
restart_and_failover();
done_testing();

sub join_member
{
	my ($id) = @_;

	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile='$data{1}.superuser.pgpass'" ],
		qr/streams from the primary/, "join of member $id");
	return;
}

sub config
{
	my @arguments = @_;

	succeeds([ 'config', 'set', '--yes', '-h', $sockets, '-p', $port{1}, @arguments ], qr/Done/, "config set @arguments");
	return;
}

sub rewrite
{
	my ($file, $text) = @_;

	unlink($file);
	append_to_file($file, $text);
	return;
}

# Reloads, and waits until new sessions have the result.
sub reload
{
	my ($id) = @_;
	my $before = $cluster->query($id, 'SELECT pg_conf_load_time()');

	$cluster->query($id, 'SELECT pg_reload_conf()');
	$cluster->wait_until("member $id has reloaded", sub { $cluster->query($id, 'SELECT pg_conf_load_time()') ne $before });
	return;
}

# Removes the matching lines of postgresql.conf, adds some without a final newline, and reloads.
sub lose
{
	my ($id, $pattern, $added) = @_;

	rewrite("$data{$id}/postgresql.conf", (slurp_file("$data{$id}/postgresql.conf") =~ s/^(?:$pattern).*\n//gmr) . ($added // '# the end'));
	reload($id);
	return;
}

sub paste_hint
{
	my ($id) = @_;

	system_or_bail('sh', '-c', $cluster->query($id, "SELECT hint FROM pgraft_health WHERE check_name = 'configuration files'") =~ /Run "([^"]+)"/);
	is($cluster->query($id, "SELECT count(*) FROM pgraft_health_findings() WHERE code IN ('settings_lost', 'config_error')"),
		0, "the hint restores the configuration of member $id");
	reload($id);
	return;
}

sub member_file
{
	my $file = "$data{1}/pgraft.conf";
	my $original = slurp_file($file);

	append_to_file($file, "pgraft.synchronous_mode = strict\n");
	reload(1);
	$cluster->eventually_is(1, $MODE, 'strict', 'pgraft.conf sets the mode');
	for my $loss ([ emptied => sub { rewrite($file, '') } ], [ deleted => sub { unlink($file) } ], [ 'not included' => sub { lose(1, "include = ") } ])
	{
		$loss->[1]->();

		# PostgreSQL ignores a reload while an included file is missing
		-e $file ? reload(1) : $cluster->query(1, 'SELECT pg_reload_conf()');
		is($cluster->query(1, 'SHOW pgraft.synchronous_mode'), 'strict', "the mode stays when pgraft.conf is $loss->[0]");
		is($cluster->query(1, $FINDINGS), 'settings_lost', 'health reports the loss, and advises no restart');
		paste_hint(1);
		like(slurp_file($file), qr/= strict/, 'pgraft.conf has its settings');
	}
	rewrite($file, $original);
	reload(1);
	$cluster->eventually_is(1, $MODE, 'quorum', 'a line that is removed from pgraft.conf is a reset');
	return;
}

sub shared_files
{
	for my $name (qw(pgraft.auto.conf pgraft.cluster.conf))
	{
		my $text = slurp_file("$data{1}/$name");

		rewrite("$data{1}/$name", '');
		reload(1);
		$cluster->wait_until("$name is written again", sub { slurp_file("$data{1}/$name") eq $text });
	}

	# the file cannot be written again, as on a full disk
	$cluster->eventually_is(1, $MODE, 'strict', 'the shared settings set the mode');
	mkdir("$data{1}/pgraft.cluster.conf.tmp") or die "could not create a directory: $!";
	unlink("$data{1}/pgraft.cluster.conf");
	$cluster->query(1, 'ALTER SYSTEM SET pgraft.failover_priority = 7');
	reload(1);
	$cluster->eventually_is(2, 'SELECT priority FROM pg_stat_pgraft_ha_members WHERE node_id = 1', 7, 'the primary acts on the reload');
	is($cluster->query(1, $MODE), 'strict', 'the mode stays while the file of the shared settings is missing');
	rmdir("$data{1}/pgraft.cluster.conf.tmp");
	$cluster->query(1, 'ALTER SYSTEM RESET pgraft.failover_priority');
	$cluster->eventually_is(1, 'SHOW synchronous_commit', 'remote_apply', 'the shared settings return');
	return;
}

sub template
{
	my $SETTINGS = "SELECT string_agg(setting, ' ' ORDER BY name) FROM pg_settings"
	  . " WHERE name IN ('pgraft.synchronous_mode', 'pgraft.synchronous_standbys', 'synchronous_commit')";

	lose($_, 'include|pgraft.synchronous_standbys', "pgraft.synchronous_mode = async\nsynchronous_commit = off") for 1, 2;
	is($cluster->query($_, $SETTINGS), 'strict majority remote_apply', "a template changes no durability setting of member $_") for 1, 2;
	$cluster->eventually_is(3, $FINDINGS, 'includes,includes', 'another member reports the losses, and advises no restart');
	$cluster->eventually_logs(2, qr/does not include "pgraft.conf".*HINT:  Run "printf/s, 'the log has the command');
	is($cluster->query(1, 'SHOW pgraft.pending_restarts'), '', 'no restart is pending');
	refused([ 'restart', '--yes', '-h', $sockets, '-p', $port{1}, 2 ], 1, qr/would start without HA mode/, 'restart');

	my $receiver = $cluster->query(2, 'SELECT pid FROM pg_stat_wal_receiver');
	kill('TERM', $receiver);
	$cluster->eventually_is(2, "SELECT status FROM pg_stat_wal_receiver WHERE pid <> $receiver", 'streaming', 'the standby keeps its login');
	is($cluster->query(1, $MODE), 'strict', 'the cluster has kept its mode');

	$cluster->query(1, 'ALTER SYSTEM SET pgraft.synchronous_mode = quorum');
	reload(1);
	$cluster->eventually_is(1, $MODE, 'quorum', 'ALTER SYSTEM overrides the lost settings');
	$cluster->query(1, 'ALTER SYSTEM RESET pgraft.synchronous_mode');
	reload(1);
	$cluster->eventually_is(1, $MODE, 'strict', 'they apply again after its reset');
	config('--reset', 'synchronous_commit');
	is($cluster->query(1, 'SHOW synchronous_commit'), 'off', 'a shared setting can be reset meanwhile');
	config('synchronous_commit=on');

	paste_hint($_) for 1, 2;
	is($cluster->query(1, $SETTINGS), 'strict majority on', 'the restored file has the same settings');
	is($cluster->query(1, "SELECT source FROM pg_settings WHERE name = 'synchronous_commit'"), 'configuration file', 'they come from files again');
	$cluster->eventually_is(3, $FINDINGS, '', 'the findings are gone');
	return;
}

# The template is noticed only after a reboot.  Its own value of a setting stays, as with the hint of health.
sub stopped_member
{
	my $file = "$data{3}/postgresql.conf";
	my %restore = (
		'the hint of start' => sub {
			append_to_file($file, join('', "\n", (pgraftctl('start', '-D', $data{3}))[2] =~ /^([\w.]+ = .*\n)/gm));
			succeeds([ 'start', '-D', $data{3} ], qr/is running/, 'start after the hint');
		},
		'a repeated join' => sub { join_member(3) });

	for my $way (sort keys %restore)
	{
		lose(3, 'pgraft.synchronous_standbys|pgraft.maximum_lag', "pgraft.synchronous_standbys = majority\npgraft.maximum_lag_on_failover = 2MB\n");
		$cluster->wait_until('the settings are saved', sub { (eval { slurp_file("$data{3}.pgraft/saved_durability.conf") } // '') =~ /majority.*2MB/s });
		succeeds([ 'stop', '-D', $data{3} ], qr/stopped/, 'stop');
		rewrite($file, (slurp_file($file) =~ s/^(?:include|pgraft.synchronous_standbys|pgraft.maximum_lag).*\n//gmr) . 'pgraft.maximum_lag_on_failover = 3MB');
		$restore{$way}->();
		is($cluster->query(3, "SELECT current_setting('pgraft.synchronous_standbys') || ' ' || current_setting('pgraft.maximum_lag_on_failover')"),
			'majority 3MB', "$way restores the durability settings that no file sets");
	}
	return;
}

sub restart_and_failover
{
	lose(3, 'include');
	succeeds([ 'stop', '-D', $data{3} ], qr/stopped/, 'stop');
	refused([ 'start', '-D', $data{3} ], 1, qr/Add these lines to .*\ninclude = 'pgraft.conf'/s, 'start without pgraft.conf');
	append_to_file("$data{3}/postgresql.conf", "\ninclude = 'pgraft.conf'\n");
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{3}, '-l', "$data{3}.log");
	lose(2, 'include_if_exists');
	$cluster->wait_stable(primary => 1);
	$cluster->kill_all(1);

	my $new = $cluster->wait_primary(not => 1);
	$cluster->query($new, 'CREATE TABLE after_failover ()');
	is($cluster->query($_, 'SHOW pgraft.synchronous_mode'), 'strict', "member $_ has the shared mode without the include line") for 2, 3;
	is($cluster->query($new, $MODE), 'strict', 'the mode stays after a failover');
	paste_hint($new);
	return;
}
