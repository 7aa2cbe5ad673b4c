# Copyright (c) 2026, pgraft contributors

# Members of each release, after failovers and forced failovers, replay to the recorded state and hash: a standby from
# its first entry, and the primary from a snapshot.  "pgraftctl recover" gives it back its keys, leases and locks.
# The release's dumps load, its backup repository keeps its owner, and its interrupted join completes.
#
# A member calls the others at their recorded ports, so this test has a network of its own.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftFixture;
use PgraftNamespaces;
use PgraftRelease;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my ($cluster, $node, $release, $name);

PgraftNamespaces->new;
for my $each (PgraftRelease::all())
{
	($release, $name) = ($each, "release $each->{sql_version}");
	local $ENV{PGBACKREST_CONFIG} = PostgreSQL::Test::Utils::tempdir() . '/pgbackrest.conf';

	check_replay('standby');
	check_replay('primary');
	check_recovery();
	check_repository() if PgraftRelease::is_at_least($release, '1.5');
	check_dumps() if PgraftRelease::is_at_least($release, '1.1');
	check_join();
	$node->stop;
}
done_testing();

# Returns the recorded lines that begin with one of these words.
sub recorded
{
	my ($words) = @_;

	return join("\n", sort $cluster->{recorded} =~ /^((?:$words) .*)$/mg);
}

sub answer
{
	my ($sql) = @_;

	return join("\n", sort split /\n/, $cluster->query(1, $sql));
}

sub check_replay
{
	my ($fixture) = @_;

	# the SQL objects of 1.0 have no function for a recovery
	$cluster = PgraftFixture::restore({ %$release, sql_version => $release->{sql_version} =~ s/^1\.0$/1.1/r }, $fixture);
	$node = $cluster->node(1);
	my ($index) = recorded('hash') =~ /(\d+)/;

	$cluster->start;
	$cluster->wait_until("the member has applied entry $index", sub {
		die "$name: " . $cluster->failure(1) . "\n" if ($cluster->ask(1, 'SELECT pgraft_get_worker_state()') // '') eq 'failed';
		return $cluster->ask(1, "SELECT 1 FROM pgraft_kv_get_stats() WHERE applied_index >= $index");
	});
	is(answer(PgraftRelease::REPLAYED_STATE), recorded('hash|identity|member|store|epoch|document|sync'), "$name: the $fixture has its state and hash");
	$node->stop;
	return;
}

sub check_recovery
{
	command_ok([ qw(pgraftctl recover --yes -D), $node->data_dir ], "$name: the member is recovered with old SQL objects");
	$node->note_pid;
	$cluster->query(1, 'ALTER EXTENSION pgraft UPDATE');
	is(answer(PgraftRelease::store_query($release)), recorded('key|setting|lease|grant|rules'), "$name: the store is whole");
	return if !PgraftRelease::is_at_least($release, '1.2');
	is($cluster->query(1, q{SELECT pgraft_lock('snapshot/lock', 'other'), pgraft_lock('log/lock', 'other'), pgraft_lock('log/released', 'other') > 0}),
		'||t', "$name: the locks are held, except for the released one");
	return;
}

# The stanza is new, because it describes one major version of PostgreSQL.
sub check_repository
{
	my $place = $cluster->{unpacked};
	my ($major) = $cluster->query(1, 'SHOW server_version') =~ /(\d+)/;
	my ($tool) = join('', run_command([ 'sh', '-c', 'pgbackrest version; true' ])) =~ /^pgBackRest (\d+\.\d+)/;

  SKIP:
	{
		skip('there is no pgbackrest for this PostgreSQL', 2) if !$tool || ($major > 15 && $tool < 2.46);
		append_to_file($ENV{PGBACKREST_CONFIG}, "[global]\nrepo1-path=$place/repository\nlock-path=$place/lock\nlog-level-file=off\n"
			  . sprintf("[main]\npg1-path=%s\npg1-port=%d\npg1-socket-path=%s\n", $node->data_dir, $node->port, $node->host));
		system_or_bail(qw(pgbackrest --stanza=main stanza-create));
		my $owner = "$place/repository/archive/main/$major-1/pgraft.owner";
		my @verify = (qw(pgraftctl repository verify -D), $node->data_dir);

		system_or_bail('install', '-D', "$place/pgraft.owner", $owner);
		command_ok(\@verify, "$name: the cluster owns its repository");
		system_or_bail('sed', '-i', q{s/^owners = .*/owners = 'abcdef'/}, $owner);
		command_fails_like(\@verify, qr/belongs to another cluster/, "$name: the owner file decides that");
	}
	return;
}

# A dump has no revisions, and no keys with leases.
sub check_dumps
{
	my $keys = q{SELECT concat_ws(' ', 'key', key, md5(value)) FROM pgraft_kv WHERE key NOT LIKE 'pgraft/%'};
	my $dumped = recorded(q{key (?!\w+/(?:lock|leased))\S+}) =~ s/(?: \d+){3}$//mgr;
	my @at_member = ('-d', $node->connstr('postgres'));

	$cluster->query(1, 'SELECT pgraft_kv_reset()');
	command_ok([ qw(pgraftctl kv restore --yes), @at_member, "$cluster->{unpacked}/keys.dump" ], "$name: a dump of keys is restored");
	is(answer($keys), $dumped, "$name: the dump of keys is whole");
	return if !PgraftRelease::is_at_least($release, '1.5');

	$cluster->query(1, "SELECT $_") for 'pgraft_kv_reset()', 'pgraft_kv_revoke(prefix, role) FROM pgraft_kv_grants', q{pgraft_set_hba('', revision) FROM pgraft_hba()};
	command_ok([ qw(pgraftctl config set --reset work_mem --yes), @at_member ], "$name: the shared setting is removed");
	is(answer(PgraftRelease::store_query($release)) =~ s/^(?:lease .*|rules d41d8cd9\w+)\n?//mgr, '', "$name: the store is empty");
	command_ok([ qw(pgraftctl dump load --as=replacement --yes -D), $node->data_dir ], "$name: the dump of a backup is loaded");
	is(answer($keys), $dumped, "$name: the backup's keys are whole");
	is(answer(PgraftRelease::store_query($release)) =~ s/^(?:key|lease) .*\n//mgr, recorded('setting|grant|rules'),
		"$name: the backup's settings, grants and rules are whole");
	return;
}

# The command would refuse a journal that it cannot read.  Release 1.0 left only a marker.
sub check_join
{
	my $joiner = PgraftServer->at(data => "$cluster->{unpacked}/joining", host => $node->host, port => free_port(), foreign => 1);

	command_like(
		[   qw(pgraftctl join --node-id 4 -D), $joiner->data_dir, '--port', free_port(), '--pg-port', $joiner->port,
			'--socket-directory', $joiner->host, '--from', $node->connstr('postgres') ],
		qr/Member 4 .* streams from the primary/, "$name: an interrupted join completes");
	$joiner->shut_down;
	return;
}
