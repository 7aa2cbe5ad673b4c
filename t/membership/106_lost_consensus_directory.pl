# Copyright (c) 2026, pgraft contributors

# A member without its consensus directory does not make a second cluster.  The last
# member of a cluster without a majority can become a new cluster, and old members that
# return do not disturb it.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

# The revisions are far behind the clock, as in any cluster that is older than an hour.
my $cluster = PgraftCluster->new(timers => { election => '1s' },
	conf => "pgraft.heartbeat_interval = 100ms\npgraft.request_timeout = 10s\npgraft.developer_small_revisions = on\n");
$cluster->start;
$cluster->form;
$cluster->query(1, "SELECT pgraft_kv_put('a', 'precious')");

directory_is_missing();
backup_belongs_to_nobody();
majority_is_lost();
old_members_turn_up();
one_of_two_moved();
dump_and_restore();
copy_stays_apart();
survivor_was_copied();
done_testing();

sub directory_is_missing
{
	my $node = $cluster->node(3);
	my $directory = $node->data_dir . '.pgraft';

	$node->stop;
	rename($directory, "$directory.elsewhere") or die "could not rename: $!";
	$cluster->start_node(3);
	$cluster->wait_until('the server reports the missing directory',
		sub { ($cluster->ask(3, 'SELECT failure FROM pg_stat_pgraft') // '') =~ /consensus directory .* is missing/ });
	is($cluster->query(3, "SELECT status FROM pgraft_health WHERE check_name = 'worker' AND detail LIKE '%is missing%'"),
		'critical', 'pgraft_health says that the consensus directory is missing');
	my ($ok, undef, $error) = $cluster->try_query(3, 'SELECT pgraft_init()');
	ok(!$ok, 'a server whose consensus directory is missing makes no cluster');
	like($error, qr/would create a second one.*pgraft_init\(true\)/s, 'the error names the call that makes a new cluster anyway');

	$node->stop;
	rename("$directory.elsewhere", $directory) or die "could not rename: $!";
	$cluster->start_node(3);
	$cluster->wait_ok('the member continues when its directory is back', sub { ($cluster->ask(3, "SELECT pgraft_kv_get('a')") // '') eq 'precious' });
	return;
}

# Under the same id, as a cluster is made from a backup
sub backup_belongs_to_nobody
{
	my $copy = PgraftServer->new('from_backup');

	$cluster->node(1)->append_conf('postgresql.conf', "wal_level = replica\nmax_wal_senders = 4\n");
	$cluster->node(1)->restart;
	$cluster->node(1)->backup('all');
	$copy->init_from_backup($cluster->node(1), 'all');
	$copy->append_conf('postgresql.conf', 'pgraft.port = ' . free_port() . "\n");
	$copy->start;
	$copy->poll_query_until('postgres', "SELECT worker_state = 'blank' FROM pg_stat_pgraft") or die 'it does not start';
	is($copy->safe_psql('postgres', 'SELECT pgraft_init()'), 't', 'a restored backup can become a cluster');
	$copy->stop('immediate');
	return;
}

sub majority_is_lost
{
	my $revision;

	$cluster->wait_until('the cluster works', sub { $cluster->ask(1, "SELECT pgraft_kv_put('b', 'c')") });
	$revision = $cluster->query(1, "SELECT mod_revision FROM pgraft_kv_entry('b')");
	my $fence = $cluster->query(1, q{SELECT pgraft_lock('job', 'me', '1 hour')});
	my (undef, undef, $error) = $cluster->try_query(1, 'SELECT pgraft_recover()');
	like($error, qr/needs no recovery/, 'a cluster with a majority needs no recovery');

	$cluster->kill9($_) for 2, 3;
	command_is_named($cluster->node(1));
	$cluster->node(1)->stop;
	command_fails_like([ 'pgraftctl', 'recover', '-D', $cluster->node(1)->data_dir ],
		qr/Members left out: 2 .*, 3 .*Use --yes/s, 'recover lists the members that are left out, and asks for confirmation');
	command_ok([ 'pgraftctl', 'recover', '--yes', '-D', $cluster->node(1)->data_dir ],
		'the last remaining member becomes a cluster');

	# recover has started the server, which must end with the test
	$cluster->node(1)->note_pid;
	is($cluster->query(1, "SELECT pgraft_kv_get('a')"), 'precious', 'the new cluster has the old keys');
	cmp_ok($cluster->query(1, "SELECT pgraft_kv_put('b', 'd')"), '>', $revision + 1_000_000, 'the new cluster uses higher revisions');
	is( $cluster->query(1, "SELECT pgraft_renew($fence), pgraft_lock('job', 'me') IS NULL, pgraft_lock('job', 'you') IS NULL, pgraft_release($fence)"),
		'f|t|t|t', 'a lock of the lost cluster is not renewed, and does not end early');
	return;
}

# Everywhere that one looks, with this server's data directory
sub command_is_named
{
	my ($node) = @_;
	my $command = '"pgraftctl recover -D ' . $node->data_dir . '"';

	$cluster->wait_until('pgraft_health names the command',
		sub { index($cluster->ask(1, "SELECT hint FROM pgraft_health WHERE check_name = 'leader'") // '', $command) > 0 });
	my (undef, undef, $error) = $cluster->try_query(1, "SELECT pgraft_kv_put('b', 'x')");
	like($error, qr/had no leader.*HINT: .*\Q$command\E/s, 'errors name the command');
	command_like([ 'pgraftctl', 'status', '-h', $node->host, '-p', $node->port ], qr/^critical: (?:leader|fault tolerance): .*\Q$command\E/ms, 'pgraftctl status names the command');
	$cluster->wait_ok('the server log names the command', sub { slurp_file($node->logfile) =~ /has been without a leader for 10 s.*HINT: .*\Q$command\E/s });
	return;
}

sub old_members_turn_up
{
	my $logged = -s $cluster->node(2)->logfile;

	$cluster->start_node(2);
	$cluster->wait_until('the old member is told',
		sub { slurp_file($cluster->node(2)->logfile, $logged) =~ /member 1 refused the connection: it belongs to another cluster/ });
	is($cluster->query(1, 'SELECT count(*) FROM pgraft_get_nodes()'), 1, 'an old member is refused and does not appear in the new cluster');
	$cluster->node(2)->stop('immediate');
	$cluster->make_node(2);
	$cluster->start_node(2);
	$cluster->add(1, 2);
	$cluster->query(2, 'CREATE EXTENSION pgraft');
	$cluster->wait_ok('a new member joins the recovered cluster', sub { ($cluster->ask(2, "SELECT pgraft_kv_get('b')") // '') eq 'd' });
	return;
}

# The other one cannot lead without it.
sub one_of_two_moved
{
	my $node = $cluster->node(2);
	my $directory = $node->data_dir . '.pgraft';

	$cluster->wait_voters(2);
	$node->stop;
	rename($directory, "$directory.before") or die "could not rename: $!";
	system_or_bail('cp', '-a', "$directory.before", $directory);
	$cluster->start_node(2);
	$cluster->wait_ok('one of two members continues in a moved directory', sub { ($cluster->ask(2, "SELECT pgraft_kv_get('b')") // '') eq 'd' });
	return;
}

sub dump_and_restore
{
	my $file = PostgreSQL::Test::Utils::tempdir() . '/dump';
	my @server = ('-h', $cluster->node(1)->host, '-p', $cluster->node(1)->port);
	my $value = qq{"quoted" \\ back\nnew line \x{c3}\x{a9}};

	$cluster->query(1, "SELECT pgraft_kv_put('dir/a', \$v\$$value\$v\$)");
	$cluster->query(1, "SELECT pgraft_kv_put('dir/b', '')");
	command_like([ qw(pgraftctl kv dump), @server, $file ], qr/Wrote 4 keys/, 'the store is dumped');
	my $revision = $cluster->query(1, 'SELECT revision FROM pgraft_kv_get_stats()');

	$cluster->query(1, 'SELECT pgraft_kv_reset()');
	command_like([ qw(pgraftctl kv restore --yes --prefix dir/), @server, $file ], qr/Restored 2 keys/, 'keys with a prefix are restored');
	is($cluster->query(1, "SELECT pgraft_kv_get('dir/a') = \$v\$$value\$v\$ AND pgraft_kv_get('dir/b') = ''"), 't', 'restored values are equal to the dumped ones');
	command_like([ qw(pgraftctl kv restore --yes), @server, $file ], qr/Restored 4 keys/, 'all keys are restored');
	is($cluster->query(1, "SELECT min(mod_revision) > $revision FROM pgraft_kv_list()"), 't', 'restored keys have higher revisions than all earlier ones');
	$revision = $cluster->query(1, "SELECT pgraft_kv_put('dir/a', 'after the dump')");

	# into a cluster that has seen less
	my ($other) = PgraftCluster->new(nodes => 1, name => 'other');
	$other->start;
	$other->form;
	command_like([ qw(pgraftctl kv restore --yes -h), $other->node(1)->host, '-p', $other->node(1)->port, $file ],
		qr/Restored 4 keys/, 'another cluster can restore the dump');
	is($other->query(1, "SELECT min(mod_revision) > $revision FROM pgraft_kv_list()"), 't', 'keys that were restored into another cluster have higher revisions than the first cluster gave out after the dump');

	# as if that cluster were lost, too
	$revision = $other->query(1, "SELECT pgraft_kv_put('dir/a', 'after the restore')");
	command_ok([ qw(pgraftctl kv restore --yes), @server, $file ], 'the dump is restored once more');
	is($cluster->query(1, "SELECT min(mod_revision) > $revision FROM pgraft_kv_list()"), 't', 'a later restore does not repeat the revisions of an earlier one');

	my $text = slurp_file($file);
	open(my $out, '>', $file) or die "could not open \"$file\": $!";
	print $out substr($text, 0, length($text) - 5);
	close($out);
	command_fails_like([ qw(pgraftctl kv restore --yes), @server, $file ], qr/not complete/, 'an incomplete file is refused');
	return;
}

# The original is down, and could not defend its identity.  The copy must not vote in its place.
sub copy_stays_apart
{
	my $node = $cluster->node(2);
	my $directory = $node->data_dir . '.pgraft';
	my $settings = $node->data_dir . '/postgresql.auto.conf';
	my $before = slurp_file($settings);
	my $identity = $cluster->query(1, 'SELECT cluster_uid FROM pg_stat_pgraft');

	$node->stop;
	system_or_bail('cp', '-a', $directory, "$directory.copy");
	append_to_file($settings, "pgraft.data_dir = '$directory.copy'\npgraft.port = " . free_port() . "\n");
	$cluster->start_node(2);
	command_ok([ 'pgraftctl', 'recover', '--yes', '-D', $node->data_dir ], 'a copy at another address becomes a cluster of its own');
	isnt($cluster->query(2, 'SELECT cluster_uid FROM pg_stat_pgraft'), $identity, 'the copy is not a member of the old cluster');

	$node->stop;
	unlink($settings) or die "could not remove \"$settings\": $!";
	append_to_file($settings, $before);
	$cluster->start_node(2);
	$cluster->eventually_is(2, "SELECT pgraft_kv_put('original', 'back') > 0", 't', 'the original continues in the old cluster');
	return;
}

# All machines are lost, and one member is restored from a copy.
sub survivor_was_copied
{
	my $node = $cluster->node(2);
	my $directory = $node->data_dir . '.pgraft';

	$cluster->eventually_is(2, "SELECT pgraft_kv_get('a')", 'precious', 'the member has the keys');
	$cluster->node($_)->stop('immediate') for 1, 2;
	rename($directory, "$directory.lost") or die "could not rename: $!";
	system_or_bail('cp', '-a', "$directory.lost", $directory);
	$cluster->start_node(2);
	command_ok([ 'pgraftctl', 'recover', '--yes', '-D', $node->data_dir ], 'recover makes a cluster of a copied directory');
	$node->restart;
	$cluster->eventually_is(2, "SELECT pgraft_kv_get('a')", 'precious', 'the cluster from a copied directory has the keys, also after a restart');
	return;
}
