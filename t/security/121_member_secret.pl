# Copyright (c) 2026, pgraft contributors

# Only a member can prove which member it is.  A program that receives WAL and claims to
# be a member does not make commits count, and no user can read the secret that it would
# need.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# in mode strict, commits continue waiting for a standby that is silent
my $cluster = PgraftCluster->new(ha => 1, nodes => 2,
	conf => "log_connections = on\nlog_replication_commands = on\npgraft.election_timeout = 5s\npgraft.synchronous_mode = strict\n");
$cluster->form;

my $primary = $cluster->wait_primary;
my ($standby) = grep { $_ != $primary } $cluster->ids;
my $file = $cluster->node($standby)->data_dir . '.pgraft/standby_secret';
my $secret = slurp_file($file);
my $senders = "FROM pg_stat_replication WHERE application_name = 'node$standby' AND state = 'streaming'";

like($secret, qr/^[0-9a-f]{64}$/, 'a member has a secret');
is((stat($file))[2] & 077, 0, 'no other user can read the secret');

# ----------------------------------------------------------------
# Who claims to be a member
# ----------------------------------------------------------------

$cluster->query($primary, 'CREATE ROLE copier LOGIN REPLICATION');
makes_nothing_count($_) for $standby, "$standby:", "$standby:" . ('0' x 64);
is($cluster->query($primary, "SELECT count(*) $senders"), 1, 'the member keeps its own connection');

# ----------------------------------------------------------------
# Where the secret could be read
# ----------------------------------------------------------------

for my $id ($cluster->ids)
{
	unlike(slurp_file($cluster->node($id)->logfile), qr/$secret/, "the log of server $id does not contain the secret");
	for my $what (
		'SELECT * FROM pg_stat_wal_receiver', 'SELECT * FROM pg_stat_activity', 'SELECT * FROM pg_settings', 'SHOW ALL',
		"SELECT encode(data, 'escape') FROM pgraft_log_entries(1, 1000000)",
		"SELECT pg_ls_dir('.')")
	{
		unlike($cluster->query($id, $what), qr/$secret/, "\"$what\" does not reveal the secret on server $id");
	}
}
like($cluster->query($standby, 'SELECT conninfo FROM pg_stat_wal_receiver'), qr/pgraft\.standby=$standby:\*+/,
	'the connection string shows asterisks instead of the secret');

# ----------------------------------------------------------------
# Restarts
# ----------------------------------------------------------------

$cluster->node($standby)->stop('fast');
$cluster->start_node($standby);
acknowledges('after a restart');
is(slurp_file($file), $secret, 'the secret is unchanged after a restart');

# the primary learns the new one after the member has connected
$cluster->node($standby)->stop('fast');
unlink($file) or die "could not remove \"$file\": $!";
$cluster->start_node($standby);
acknowledges('with a new secret');
isnt(slurp_file($file), $secret, 'a lost secret is replaced');
done_testing();

# The member itself is held up, so that the commit has nobody but the impostor.
sub makes_nothing_count
{
	my ($claim) = @_;
	my $receiver = $cluster->walreceiver($standby);
	my $session = $cluster->session($primary);
	my $log = $cluster->node($primary)->logfile;
	my $before = -s $log;

	kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
	my $impostor = impostor($claim);
	$cluster->wait_until("the impostor \"$claim\" receives WAL",
		sub { ($cluster->ask($primary, "SELECT count(*) $senders AND usename = 'copier' AND flush_lsn IS NOT NULL") // 0) == 1 });
	$session->say("INSERT INTO writes VALUES ('claimed $claim', 1)");
	ok(!$session->heard(qr/^INSERT 0 1/m, 3), "a commit that only \"$claim\" has is not acknowledged");
	kill('CONT', $receiver);
	ok($session->heard(qr/^INSERT 0 1/m, 10), 'the commit is acknowledged as soon as the member has it');
	$cluster->wait_until('the server log names the impostor',
		sub { $claim !~ /:/ || slurp_file($log, $before) =~ /does not count walsender \d+ for commits: its client claims to be member $standby / });
	$impostor->signal('INT');
	$impostor->finish;
	$cluster->wait_until('the impostor is gone', sub { ($cluster->ask($primary, "SELECT count(*) $senders AND usename = 'copier'") // 1) == 0 });
	$session->end;
	return;
}

sub impostor
{
	my ($claim) = @_;
	return IPC::Run::start(
		[
			'pg_receivewal', '--synchronous', '-D', PostgreSQL::Test::Utils::tempdir(),
			'-d', $cluster->node($primary)->connstr('postgres') . " user=copier application_name=node$standby options='-c pgraft.standby=$claim'"
		],
		'>', \my $out, '2>', \my $err);
}

sub acknowledges
{
	my ($when) = @_;
	my $writer = $cluster->session($primary);

	$writer->say("INSERT INTO writes VALUES ('$when', 1)");
	ok($writer->heard(qr/^INSERT 0 1/m, 20), "commits are acknowledged $when");
	$writer->end;
	return;
}
