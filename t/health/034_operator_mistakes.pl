# Copyright (c) 2026, pgraft contributors

# Mistakes of an operator: contradicting settings, a missing include line, an address that
# another cluster uses or that nobody uses, data directories that were copied under the
# same or another node id, a tablespace whose directory exists on the primary only, and a
# changed replication password. pgraft reports each of them in plain words, and the cluster
# loses no data.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, name => 'ours', conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 'any');
$cluster->form;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 20);

settings();
include_line_missing();
another_cluster();
copied('with its consensus directory', 1, 0);
copied('without it', 0, 0);
copied('without it, as a new member', 0, 9);
directory_missing();
password_changed();
$cluster->check_same_rows('in the end', $writer->stop);
done_testing();

# ----------------------------------------------------------------
# a tablespace
# ----------------------------------------------------------------

# Behind this name is another directory for each server.  One standby may make it, the other
# one may not.
sub directory_missing
{
	my $primary = $cluster->wait_primary;
	my ($free, $locked) = grep { $_ != $primary } $cluster->ids;
	my %data = map { $_ => $cluster->node($_)->data_dir } $cluster->ids;

	mkdir("$data{$_}/deep") or die "could not make a directory: $!" for $primary, $locked;
	mkdir("$data{$primary}/deep/fast") or die "could not make a directory: $!";
	chmod(0555, "$data{$locked}/deep") == 1 or die "could not lock a directory: $!";
	$cluster->query($primary, q{CREATE TABLESPACE fast LOCATION '/proc/self/cwd/deep/fast'});
	$cluster->query($primary, 'CREATE TABLE there TABLESPACE fast AS SELECT 1 AS n');
	for my $id ($free, $locked)
	{
		$cluster->wait_until("server $id has the table", sub { ($cluster->ask($id, 'SELECT n FROM there') || 0) == 1 });
	}
	ok(-d "$data{$free}/deep/fast", 'a standby makes the directory of a new tablespace');
	$cluster->wait_ok('a standby without the directory keeps the tablespace in its data directory', sub {
		($cluster->ask($primary, "SELECT detail FROM pgraft_health WHERE check_name = 'disk space'") // '') =~ /^node$locked keeps new tablespaces \(1\)/ });
	$cluster->kill9($locked);
	$cluster->start_node($locked);
	$cluster->wait_until('the standby has the table after a crash', sub { ($cluster->ask($locked, 'SELECT n FROM there') || 0) == 1 });
	$cluster->query($primary, 'DROP TABLE there');
	$cluster->query($primary, 'DROP TABLESPACE fast');
	$cluster->wait_until('the tablespace is gone everywhere', sub { !grep { glob("$data{$_}/pg_tblspc/*") } $cluster->ids });
	return;
}

# ----------------------------------------------------------------
# settings
# ----------------------------------------------------------------

sub settings
{
	my $primary = $cluster->wait_primary;
	my ($id) = grep { $_ != $primary } $cluster->ids;
	my $node = $cluster->node($id);
	my $conf = $node->data_dir . '/postgresql.conf';
	my $right = slurp_file($conf);
	my @wrong = (
		[ "max_wal_senders = 1\n", qr/FATAL:.*"pgraft.mode" = "ha" needs .*"max_wal_senders" of at least 2.*HINT:  Set "max_wal_senders" to at least twice/s ],
		[ "wal_level = minimal\nmax_wal_senders = 0\n", qr/FATAL:.*needs "wal_level" = "replica" or "logical"/s ],
		[ "pgraft.node_id = 0\n", qr/FATAL:.*"pgraft.mode" is "ha" but "pgraft.node_id" is not set.*HINT:  Set "pgraft.node_id"/s ]);

	for my $case (@wrong)
	{
		my ($line, $message) = @$case;
		my $logged = -s $node->logfile;

		$node->stop('fast') if defined $node->{_pid};
		append_to_file($conf, $line);
		is($node->start(fail_ok => 1), 0, "a server with $line does not start");
		like(slurp_file($node->logfile, $logged), $message, "the log of the server with $line gives the reason");
		unlink($conf);
		append_to_file($conf, $right);
	}

	# what failover stands on wins over the file
	append_to_file($conf, "restart_after_crash = off\nhot_standby = off\n");
	$cluster->start_node($id);
	is($cluster->query($id, 'SHOW restart_after_crash'), 'on', 'a server restarts after a crash although restart_after_crash is off');
	unlink($conf);
	append_to_file($conf, $right);
	$cluster->follows_or_rewound($id);
	$cluster->wait_writes($writer, 10);
	return;
}

# The names of the synchronous standbys do not reach the server: it says so, and is
# not promoted.
sub include_line_missing
{
	my $old = $cluster->wait_primary;
	my @others = grep { $_ != $old } $cluster->ids;
	my %right = map { $_ => slurp_file($cluster->node($_)->data_dir . '/postgresql.conf') } @others;

	$cluster->wait_stable(repair => 1);
	for my $id (@others)
	{
		my $conf = $cluster->node($id)->data_dir . '/postgresql.conf';

		$cluster->node($id)->stop('fast');
		unlink($conf);
		append_to_file($conf, $right{$id} =~ s/^include_if_exists = 'pgraft.auto.conf'\n//gmr);
		$cluster->{logged}{$id} = -s $cluster->node($id)->logfile;
		$cluster->start_node($id);
		$cluster->follows_or_rewound($id);
	}
	$cluster->wait_ok(
		'a server without the include line names the missing line',
		sub {
			return !grep {
				slurp_file($cluster->node($_)->logfile, $cluster->{logged}{$_}) !~
				  /does not include "pgraft.auto.conf".*HINT:  Run "printf .*include_if_exists = .*pgraft.auto.conf/s
			} @others;
		});
	$cluster->wait_stable;
	$cluster->kill_all($old);
	my $new = $cluster->wait_primary(not => $old);
	isnt($new, $old, 'one server becomes the primary without the include line');
	$cluster->wait_writes($writer, 10);
	for my $id (@others)
	{
		append_to_file($cluster->node($id)->data_dir . '/postgresql.conf', "include_if_exists = 'pgraft.auto.conf'\n");
		kill('HUP', $cluster->node($id)->{_pid});
	}
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	$cluster->wait_writes($writer, 10);
	return;
}

# ----------------------------------------------------------------
# servers that do not belong here
# ----------------------------------------------------------------

# The same number of votes, rows and primary as before
sub unharmed
{
	my ($what, $primary, $epoch) = @_;

	is($cluster->wait_primary, $primary, "$what: the primary is unchanged");
	is($cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha'), $epoch, "$what: the epoch is unchanged");
	$cluster->wait_stable;
	$cluster->wait_writes($writer, 20);
	return;
}

sub another_cluster
{
	my $primary = $cluster->wait_primary;
	my $epoch = $cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha');
	my $theirs = PgraftCluster->new(ha => 1, nodes => 1, name => 'theirs', conf => "wal_keep_size = 64MB\npgraft.request_timeout = 3s\n");

	# our port
	$theirs->node(1)->append_conf('postgresql.conf', "pgraft.port = $cluster->{ports}{1}\n");
	$theirs->expect_failovers(crash => 1);
	$theirs->start_node(1);
	$theirs->wait_ok('a server whose port is taken by another cluster reports the conflict', sub { $theirs->failure(1) =~ /$cluster->{ports}{1}.*(in use|Address already)/ });
	$theirs->node(1)->append_conf('postgresql.conf', "pgraft.port = $theirs->{ports}{1}\n");
	$theirs->node(1)->stop('fast');
	$theirs->start_node(1);
	$theirs->query(1, 'SELECT pgraft_init()');
	$theirs->wait_primary;

	# one of our members added to theirs: the same name of the cluster, another system
	my $logged = -s $theirs->node(1)->logfile;
	my $ours_logged = -s $cluster->node(2)->logfile;
	my ($ok, undef, $error) = $theirs->try_query(1, "SELECT pgraft_add_node(2, '127.0.0.1', $cluster->{ports}{2})");
	note($error);
	$theirs->wait_ok(
		'a member of another cluster that is added is told apart',
		sub {
			return (slurp_file($theirs->node(1)->logfile, $logged) . slurp_file($cluster->node(2)->logfile, $ours_logged)) =~
			  /pgraft.*(another cluster|not the same cluster|incarnation|different cluster|does not know|is not a member)/;
		});
	unharmed('another cluster', $primary, $epoch);
	is($cluster->query(2, 'SELECT count(*) FROM pgraft_get_nodes()'), 3, 'our member still knows the members of its own cluster');
	$theirs->node(1)->stop('immediate');
	return;
}

# A copy of a member's files is started beside it.
sub copied
{
	my ($what, $with_consensus, $node_id) = @_;
	my $primary = $cluster->wait_primary;
	my $epoch = $cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha');
	my ($id) = grep { $_ != $primary } $cluster->ids;
	my $original = $cluster->node($id);
	my $copy = PgraftServer->new("copy$with_consensus$node_id");

	$original->stop('fast');
	system('cp', '-a', $original->data_dir, $copy->data_dir) == 0 or die 'could not copy the data directory';
	system('cp', '-a', $original->data_dir . '.pgraft', $copy->data_dir . '.pgraft') == 0 or die 'could not copy'
	  if $with_consensus;
	$cluster->start_node($id);
	$cluster->follows_or_rewound($id);
	$copy->append_conf('postgresql.conf', "port = @{[ $copy->port ]}\nunix_socket_directories = '@{[ $copy->host ]}'\n"
		  . 'pgraft.port = ' . free_port() . "\n"
		  . ($node_id ? "pgraft.node_id = $node_id\nprimary_conninfo = 'application_name=node$node_id'\n" : ''));
	$copy->start;
	my $told = qr/is inactive on this server because its data is a copy of member $id$/m;
	if ($node_id)
	{
		$cluster->wait_until("copy $what: its worker starts",
			sub { $copy->safe_psql('postgres', 'SELECT worker_state FROM pg_stat_pgraft') ne 'starting' });
	}
	else
	{
		like(slurp_file($copy->logfile), $told, "copy $what: the server says that it is a copy");
	}

	# it follows nobody, and so confirms nothing in the original's name
	unharmed("copy $what", $primary, $epoch);
	is($cluster->query($primary, 'SELECT count(*) FROM pg_stat_replication WHERE state = \'streaming\''), 2, "copy $what: two standbys stream");
	is($copy->safe_psql('postgres', 'SELECT pg_is_in_recovery()'), 't', "copy $what: the copy is a standby");
	$copy->stop('immediate');
	return;
}

# ----------------------------------------------------------------
# passwords
# ----------------------------------------------------------------

sub password_changed
{
	my $primary = $cluster->wait_primary;
	my $node = $cluster->node($primary);
	my ($id, $other) = grep { $_ != $primary } $cluster->ids;
	my $hba = $node->data_dir . '/pg_hba.conf';
	my $rules = slurp_file($hba);
	my $epoch = $cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha');
	my $logged;
	my $streams = sub { return $cluster->ask($primary, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$id' AND usename = 'standby'") // 0 };

	$cluster->query($primary, "CREATE ROLE standby LOGIN REPLICATION PASSWORD 'right'");
	unlink($hba);
	append_to_file($hba, "local replication standby scram-sha-256\n$rules");
	$node->reload;
	$cluster->node($id)->append_conf('postgresql.conf', "primary_conninfo = 'application_name=node$id user=standby password=right'\n");
	$cluster->node($id)->reload;
	$cluster->wait_ok('a standby streams with a password', sub { $streams->() == 1 });

	$logged = -s $cluster->node($id)->logfile;
	$cluster->query($primary, "ALTER ROLE standby PASSWORD 'other'");
	$cluster->query($primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name = 'node$id'");
	$cluster->wait_ok('a standby whose password is wrong reports the failed login',
		sub { slurp_file($cluster->node($id)->logfile, $logged) =~ /could not connect to the primary server.*password authentication failed for user "standby"/ });
	$cluster->wait_until('the primary does not count a standby with a wrong password',
		sub { ($cluster->ask($primary, "SELECT state = 'lagging' FROM pgraft_ha_member_list() WHERE node_id = $id") // '') eq 't' });
	$cluster->wait_ok('commits continue with the other standby', sub { $cluster->wait_writes($writer, 20) });
	$cluster->node($id)->append_conf('postgresql.conf', "primary_conninfo = 'application_name=node$id user=standby password=other'\n");
	$cluster->node($id)->reload;
	$cluster->wait_until('the standby streams with the new password', sub { $streams->() == 1 });
	unharmed('the password', $primary, $epoch);
	$cluster->node($id)->append_conf('postgresql.conf', "primary_conninfo = 'application_name=node$id'\n");
	$cluster->node($id)->reload;
	unlink($hba);
	append_to_file($hba, $rules);
	$node->reload;
	return;
}
