# Copyright (c) 2026, pgraft contributors

# The data of a member starts only with pgraft in HA mode, whatever the settings say.
# Copies of the data belong to no cluster.  Settings that a restore tool has left do not
# keep a member from starting.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(children);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 1, conf => "restore_command = 'false'\n");
$cluster->expect_failovers(crash => 'any');
$cluster->form;
my $node = $cluster->node(1);
my $claim = $node->data_dir . '/backup_label';

left_recovery_target();
copies_are_free();
backups_of_files_are_free();
$node->stop('fast');
refuses('without the library', qr/invalid data in file "backup_label"/, 'shared_preload_libraries=');
refuses('in the other mode', qr/belongs to a member of an HA cluster.*"pgraft.mode" is "consensus"/s, 'pgraft.mode=consensus');
refuses('without a number', qr/belongs to a member of an HA cluster/, 'pgraft.mode=consensus -c pgraft.node_id=0');
refuses('in a misspelt mode', qr/invalid value for "pgraft.mode": "on"/, 'pgraft.mode=on');
supervisor_refuses();
single_user();
$node->start;
$cluster->wait_primary;
my @processes = ($node->{_pid}, children($node->{_pid}));
$cluster->kill_all(1);
$cluster->wait_until('the killed server is gone', sub { !kill(0, @processes) });
refuses('without the library after a crash', qr/invalid data in file "backup_label"/, 'shared_preload_libraries=');
like(slurp_file($claim), qr/member 1 of cluster .* remove this file/s, 'the text in backup_label says what to do');
unlink($claim);
command_ok([ 'pg_ctl', 'start', '-w', '-s', '-D', $node->data_dir, '-l', $node->logfile, '-o', '-c shared_preload_libraries=' ],
	'without backup_label the server starts independently');
command_ok([ 'pg_ctl', 'stop', '-w', '-s', '-D', $node->data_dir, '-m', 'immediate' ], 'the independent server stops');
done_testing();

sub refuses
{
	my ($how, $message, $option) = @_;
	my $logged = -s $node->logfile;

	command_fails([ 'pg_ctl', 'start', '-w', '-s', '-D', $node->data_dir, '-l', $node->logfile, '-o', "-c $option" ],
		"the server does not start $how");
	like(slurp_file($node->logfile, $logged), $message, "the log gives the reason for the refused start $how");
	return;
}

sub supervisor_refuses
{
	$node->append_conf('postgresql.auto.conf', "shared_preload_libraries = 'pg_stat_statements'\n");
	command_checks_all([ 'pgraftctl', 'run', '-D', $node->data_dir ], 1, [qr/^$/],
		[qr/would start without HA mode.*"shared_preload_libraries" is "pg_stat_statements"/s],
		'pgraftctl run refuses to start a member without HA mode');
	$node->append_conf('postgresql.auto.conf', "shared_preload_libraries = 'pgraft'\n");
	return;
}

# pg_rewind needs the one, pg_upgrade the other
sub single_user
{
	command_ok([ 'sh', '-c', 'exec postgres --single -D "$0" template1 </dev/null', $node->data_dir ], 'single-user mode works');
	ok(-e $claim, 'single-user mode keeps the claim');
	command_ok([ 'pg_ctl', 'start', '-w', '-s', '-D', $node->data_dir, '-l', $node->logfile, '-o', '-b' ],
		'a server starts for pg_upgrade');
	command_ok([ 'pg_ctl', 'stop', '-w', '-s', '-D', $node->data_dir ], 'a server for pg_upgrade stops');
	ok(-e $claim, 'the claim exists again after pg_upgrade');
	return;
}

sub copies_are_free
{
	my $copy = PgraftServer->new('copy');

	$node->backup('copy');
	$copy->init_from_backup($node, 'copy', standby => 0);
	$copy->append_conf('postgresql.conf', "shared_preload_libraries = ''\nport = " . $copy->port . "\n");
	$copy->start;
	is($copy->safe_psql('postgres', 'CREATE TABLE own (); SELECT pg_is_in_recovery()'), 'f', 'a copy starts as an independent server');
	$copy->stop;
	return;
}

# Some tools copy every file, and keep the true backup label beside them.
sub backups_of_files_are_free
{
	my $session = $cluster->session(1);

	$cluster->wait_until('the running server has the claim', sub { -e $claim });
	$session->say("SELECT pg_backup_start('files', true) IS NOT NULL");
	ok($session->heard(qr/^t$/m, 60), 'a base backup begins on a member');
	ok(!-e $claim, 'a copy of the files during a backup does not contain the claim');
	$session->say("SELECT labelfile LIKE '%LABEL: files%' FROM pg_backup_stop(false)");
	ok($session->heard(qr/^t$/m, 60), 'the base backup on the member ends');
	$cluster->wait_until('the claim exists again after the backup', sub { -e $claim });
	$session->say("SELECT pg_backup_start(repeat('x', 2000))");
	ok($session->heard(qr/backup label too long/, 60), 'a backup does not begin');
	$cluster->wait_until('the claim exists again after a backup that did not begin', sub { -e $claim });
	$session->say("SELECT pg_backup_start('more', true) IS NOT NULL");
	ok($session->heard(qr/^t$/m, 60), 'a second base backup begins on the member');
	ok(!-e $claim, 'the claim is absent during the second backup');
	$session->end;
	$cluster->wait_until('the claim exists again after the session', sub { -e $claim });
	return;
}

sub left_recovery_target
{
	for my $setting ("recovery_target_time = '2020-01-01 00:00:00+00'", "recovery_target_timeline = '1'", "recovery_min_apply_delay = '1h'")
	{
		$node->append_conf('postgresql.conf', "$setting\n");
		$cluster->kill9(1);
		$cluster->start_node(1);
		is($cluster->wait_primary, 1, "after a crash server 1 is the primary again with $setting");
	}
	return;
}
