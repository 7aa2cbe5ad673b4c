# Copyright (c) 2026, pgraft contributors

# A standby cluster follows a plain primary and its standby: through the loss of the relay, and through a
# failover of the source that loses WAL.  It is promoted and demoted again.  Bad input changes nothing.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftPoolers;
use PgraftProxy;
use PgraftSource;
use PgraftSystem qw(append free_port);
use Test::More;

use constant SLOTS => "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'pgraft_cluster_%'";
use constant NO_SLOT => '(' . SLOTS . ') = 0';
use constant STREAMS => "EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')";
use constant LAST_EPOCH => 'SELECT timeline, loss_accepted FROM pgraft_history ORDER BY epoch DESC LIMIT 1';
use constant FAILURES => 'primary|relay|source|rival|standby|rewind|lag';

set_up('standby');
$cluster->expect_failovers(source => 2, operator => 3);
my $first = plain_primary('first');
my $second = plain_standby('second', $first);
my $stranger = PgraftServer->new('stranger');
my $source = address_of($first->port, $second->port);
my $relay = 1;
my $third;

bad_sources();
create();
clients();
proxy() if !PgraftPoolers::missing();
lose_relay();
lossy_failover();
deposed_primary();
refusals();
promote();
demote();
leave();
promote_by_force();
done_testing();

sub at { my ($id, @command) = @_; return [ @command, '--yes', '-D', $data{$id} ]; }
sub insert { my ($server, $value) = @_; return $server->safe_psql('postgres', "INSERT INTO t VALUES ('$value')"); }

sub follow_hosts { my (@servers) = @_; return at(1, 'demote', '--source', address_of(map { $_->port } @servers)); }

sub becomes_true
{
	my ($server, $condition, $name) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	return ok($server->poll_query_until('postgres', "SELECT $condition"), $name);
}

sub write_on_primary
{
	my ($value) = @_;

	return $cluster->wait_until('the primary accepts a write',
		sub { ($cluster->try_query($cluster->ask(1, 'SELECT pgraft_get_primary()') || 1, "INSERT INTO t VALUES ('$value')"))[0] });
}

sub bad_sources
{
	my @init = ('init', member_options(1), '--source');

	$stranger->run('initdb', '--no-sync', '-A', 'trust', '-D', $stranger->data_dir);
	$stranger->configure_socket("listen_addresses = '127.0.0.1'");
	$stranger->start;
	refused([ @init, 'no such string' ], 1, qr/invalid source/, 'init with a malformed source');
	refused([ @init, address_of(free_port()) ], 1, qr/could not query any host of the source/, 'init with a silent source');
	refused([ @init, address_of($first->port, $stranger->port) ], 1, qr/another system identifier/, 'init with two databases');
	refused([ @init, 'archive' ], 1, qr/needs --with/, 'init with an archive and no backup');
	refused([ @init, $source, '--locale', 'C' ], 2, qr/locale.* of its source/, 'init with a source and a locale');
	ok(!-e $data{1}, 'the refusals create no directory');
	is($first->safe_psql('postgres', SLOTS), 0, 'the refusals create no slot');
	refused([ @init, $source, '--with', 'false' ], 1, qr/pg_drop_replication_slot\('pgraft_cluster_pgraft'\)/, 'init that fails later names its slot');
	return;
}

sub create
{
	succeeds([ 'init', member_options(1), '--source', $source ], qr/is the relay of standby cluster/, 'init with a source');
	join_member(2);

	# the source has no TLS, and the options for the cluster must not apply to it
	join_member(3, 'sslmode=require');
	for my $id (1 .. 3)
	{
		append("$data{$id}/postgresql.auto.conf", $cluster->http_conf($id));
		succeeds([ 'stop', '-D', $data{$id} ], qr//, "stop of member $id");
		$cluster->start_run($id);
		$cluster->wait_until("member $id answers", sub { $cluster->ask($id, 'SELECT 1') });
	}
	insert($first, 'b');
	all_have('ab', 'WAL of the source arrives');
	$relay = relay(1);
	$cluster->eventually_is($relay, 'SELECT count(*) FROM pg_stat_replication', 2, 'the other members stream from the relay');
	is($first->safe_psql('postgres', "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'pgraft_cluster_pgraft' AND state = 'streaming'"), 1, 'one stream leaves the source');
	$cluster->eventually_is($relay, 'SELECT string_agg(role || lag_bytes, \' \') FROM pg_stat_pgraft_source WHERE slot_lsn IS NOT NULL',
		'primary0 standby0', 'the view shows both hosts with their slot and no lag');
	findings_are($_, FAILURES, '', "member $_ raises no false alarm") for 1 .. 3;
	succeeds([ 'status', '-D', $data{2} ], qr/following/, 'status');
	succeeds([ 'list', '-D', $data{2} ], qr/Standby Leader/, 'list');
	return;
}

sub clients
{
	my @paths = qw(/primary /leader /standby-leader /replica /read-only);
	my (@codes, $role);

	# a busy machine can starve the relay, and the leader then names another one
	$cluster->wait_until(
		'the relay stays while the members are queried',
		sub {
			$relay = relay(1);
			@codes = map { my $id = $_; join(' ', map { $cluster->status_of($id, $_) } @paths) } $relay, $relay % 3 + 1;
			$role = $cluster->json_of($relay, '/patroni')->{role};
			return relay(1) == $relay;
		});
	is($codes[0], '503 200 200 503 200', 'the REST API of the relay');
	is($codes[1], '503 503 503 200 200', 'the REST API of another member');
	is($role, 'standby_leader', 'the relay has the role that Patroni shows');
	is(join(' ', map { $cluster->status_of($relay, $_) } qw(/cluster /history /metrics)), '200 200 200', 'the other pages answer');
	return;
}

sub proxy
{
	$first->safe_psql('postgres', PgraftProxy::ROLE . "; CREATE ROLE shop LOGIN PASSWORD 'one'; GRANT ALL ON t TO shop");
	$cluster->wait_until("member $_ has the roles", sub { $cluster->ask($_, "SELECT 1 FROM pg_roles WHERE rolname = 'shop'") }) for 1 .. 3;
	my $proxy = PgraftProxy->new(from => "host=127.0.0.1 port=$port{1}", log => "$directory/proxy.log");

	$cluster->wait_until('the proxy has a server for each port', sub { $proxy->leads_to('primary') && $proxy->leads_to('readers') });
	like($proxy->ask('write', 'user=shop password=one', "INSERT INTO t VALUES ('x')"), qr/read-only transaction/, 'the write port refuses a write at once');
	is($proxy->ask('read', 'user=shop password=one', 'SELECT count(*) FROM t'), 2, 'the read port serves readers');
	return;
}

sub lose_relay
{
	my $former = $relay;
	my @others = grep { $_ != $former } 1 .. 3;

	$cluster->kill_run($former);
	$cluster->kill9($former);
	insert($first, 'c');
	$relay = relay($others[0], $former);
	all_have('abc', 'another relay takes over', @others);
	$cluster->start_run($former);
	all_have('abc', 'the former relay returns', $former);
	unlike($cluster->said($_), qr/^pgraftctl: .*(clon|rewind|rewound)/im, "member $_ needed no repair") for 1 .. 3;

	$former = $relay;
	$cluster->query($former, $_) for 'ALTER SYSTEM SET pgraft.primary_candidate = off', 'SELECT pg_reload_conf()';
	$relay = relay(1, $former);
	isnt($relay, $former, 'a candidate replaces a relay that may not become the primary');
	$cluster->query($former, $_) for 'ALTER SYSTEM RESET pgraft.primary_candidate', 'SELECT pg_reload_conf()';
	return;
}

# The members have replayed a row that the source's standby never got.  Two have written it to their data files.
sub lossy_failover
{
	$second->stop;
	$first->safe_psql('postgres', "INSERT INTO t VALUES ('x'); CHECKPOINT; INSERT INTO t VALUES ('y')");
	all_have('abcxy', 'the members are ahead of the standby');
	$cluster->query($_, 'CHECKPOINT') for $relay, $relay % 3 + 1;
	$first->stop('immediate');
	findings_are($relay, 'source', 'source_silent', 'health reports the silent source');
	is($cluster->query($relay, 'SELECT count(lag_bytes) FROM pg_stat_pgraft_source'), 0, 'the lag is unknown');
	$second->start;
	$second->promote;
	insert($second, 'd');
	all_have('abcd', 'the members discard what the source has lost');
	like($cluster->said($relay), qr/pg_rewind|^(pgraftctl: )?rewinding/im, 'the relay is rewound');
	$cluster->eventually_is(1, 'SELECT cause, timeline FROM pgraft_history ORDER BY epoch DESC LIMIT 1', 'source|2', 'the history has the new timeline');
	$relay = relay(1);
	findings_are($relay, 'source_forked', '', 'no member is left behind');
	$cluster->wait_until('the relay watches the source', sub { $cluster->ask($relay, "SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'") });
	$cluster->wait_until('the slot is dropped', sub { ($second->execute("SELECT pg_drop_replication_slot('pgraft_cluster_pgraft')", seconds => 60))[0] });
	findings_are($relay, 'source_slot', 'source_slot', 'health reports a slot that was dropped');
	return;
}

# The source's old primary runs again, with rows that the cluster has discarded.  The new one is down.
sub deposed_primary
{
	my $id = $relay % 3 + 1;

	$second->stop;
	$first->start;
	findings_are($relay, 'source_forked', 'source_forked', 'health reports a source on an older timeline');
	$cluster->stop_run($id, 'INT');
	succeeds(at($id, 'rejoin', '--force'), qr/Cloning/, 'rejoin --force');
	all_have('abcd', 'a new copy does not come from the deposed primary', $id);
	$first->stop;
	$second->start;
	succeeds([ 'stop', '-D', $data{$id} ], qr//, "stop of member $id");
	$cluster->start_run($id);
	$cluster->wait_until("member $id streams", sub { $cluster->ask($id, 'SELECT 1 WHERE ' . STREAMS) });
	return;
}

sub refusals
{
	$stranger->safe_psql('postgres', 'CREATE ROLE pgraft_node1 LOGIN REPLICATION');
	refused(at(1, 'promote', '--allow-data-loss'), 1, qr/is still a primary/, 'promote while the source writes');
	refused(follow_hosts($stranger), 1, qr/has another database/, 'demote to a stranger');
	refused(at(1, 'demote', '--source', address_of($port{2})), 1, qr/is member 2/, 'demote to a member');
	refused(at(1, 'promote', '--forget-source'), 1, qr/still follows its source/, 'forgetting the source before the promotion');
	refused(at(1, 'demote'), 2, qr/--source is required/, 'demote without a source');
	refused(at(1, 'switchover'), 1, qr/standby cluster|no primary/, 'switchover');

	$third = plain_standby('third', $second);
	becomes_true($third, STREAMS, 'the source has a new standby');
	refused(follow_hosts($third), 0, qr/port ${\ $first->port} does not answer.*pg_drop_replication_slot/s, 'a silent host is taken off the list');
	becomes_true($second, NO_SLOT, 'the slot is dropped on a host that is taken off the list');
	refused(at(1, 'promote', '--allow-data-loss'), 1, qr/port ${\ $second->port}, which is neither listed nor a member/, 'promote while an unlisted primary writes');

	succeeds(follow_hosts($first, $second, $third), qr/follows these hosts now/, 'all hosts are listed');
	$second->stop;
	let_follow($second, free_port());
	refused(at(1, 'promote'), 1, qr/does not answer, and may be a primary/, 'promote while a host is silent');
	succeeds(follow_hosts($second, $third), qr/follows these hosts now/, 'only standbys are listed');
	refused(at(1, 'promote'), 1, qr/no host of the source streams from this cluster/, 'promote while the source may be failing over');
	return;
}

# The new list makes the relay reconnect just before the promotion.
sub promote
{
	$second->stop;
	let_follow($second, $port{2});
	becomes_true($second, STREAMS, 'the source streams from a member');
	succeeds(follow_hosts($third, $second), qr/follows these hosts now/, 'the list changes');
	succeeds(at(2, 'promote-cluster'), qr/Member \d is the primary/, 'promote after the source has stepped down');
	write_on_primary('e');
	all_have('abcde', 'the promoted cluster has every row');
	is($cluster->query(1, LAST_EPOCH), '35|f', 'the promotion skips timelines, and accepts no loss');
	becomes_true($second, NO_SLOT, 'the slot on the former source is dropped');
	succeeds(at(2, 'promote'), qr/Nothing to do/, 'a second promote');
	return;
}

sub demote
{
	my ($ready, $behind) = map { '127.0.0.1:' . $_->port } $second, $third;

	$first->start;
	$cluster->query($cluster->wait_primary, 'REVOKE pg_read_all_stats FROM pgraft_replication');
	refused(follow_hosts($first), 1, qr/not a standby on this cluster's timeline/, 'demote to a source that does not follow');
	is($cluster->query($cluster->wait_primary, "SELECT pg_has_role('pgraft_replication', 'pg_read_all_stats', 'USAGE')"), 'f', 'a refused demotion grants nothing');
	$first->stop;
	becomes_true($second, 'pg_is_wal_replay_paused()', 'a source with too few workers pauses');
	refused(follow_hosts($second), 1, qr/has paused its replay/, 'demote to a source with too few workers');
	for my $server ($second, $third)
	{
		$server->append_conf('postgresql.conf', 'max_worker_processes = 16');
		$server->restart;
		becomes_true($server, 'count(*) = 5 FROM t', 'the former source follows without a copy');
	}

	$third->stop;
	let_follow($third, free_port());
	refused([ @{ follow_hosts($second, $third) }, '--timeout', 2 ], 1, qr/may lack some of its WAL: .*\Q$behind\E/, 'demote while one host is behind');
	$third->stop;
	succeeds(follow_hosts($second), qr/follows these hosts now/, 'that host is taken off the list');
	relay(1);
	becomes_true($second, STREAMS, 'the source still streams from a member');
	succeeds(at(2, 'promote'), qr/Member \d is the primary/, 'promote undoes the demotion');
	write_on_primary('f');
	all_have('abcdef', 'the members follow their primary again');
	becomes_true($second, 'count(*) = 6 FROM t', 'the former source follows again');

	succeeds(at(2, 'demote-cluster', '--source', address_of($second->port, $third->port)), qr/can be promoted: \Q$ready\E\nDo not promote.*: \Q$behind\E\n/, 'demote');
	$second->promote;
	insert($second, 'g');
	all_have('abcdefg', 'the cluster follows the source again');
	return;
}

# The source's primary must not be asked to remove the member.
sub leave
{
	$cluster->stop_run(3, 'INT');
	succeeds([ 'start', '-D', $data{3} ], qr//, 'start of member 3 without its supervisor');
	succeeds(at(3, 'leave'), qr/Member 3 has left/, 'leave');
	$cluster->eventually_is(1, 'SELECT count(*) FROM pgraft_get_nodes()', 2, 'the standby cluster has removed the member');
	is($second->safe_psql('postgres', "SELECT count(*) FROM pg_roles WHERE rolname LIKE 'pgraft%node3'"), 1, 'the source is unchanged');
	return;
}

# The source and the majority are lost.
sub promote_by_force
{
	$second->stop;
	$cluster->stop_run(2, 'INT');
	succeeds(at(1, 'recover'), qr/still a standby cluster.*promote/, 'recover');
	refused(at(1, 'promote'), 1, qr/--allow-data-loss/, 'promote while no host answers');
	succeeds(at(1, 'promote', '--allow-data-loss'), qr/Member \d is the primary/, 'promote by force');
	is($cluster->query(1, LAST_EPOCH), '102|t', 'the forced promotion skips timelines, and accepts a loss');
	$second->start;
	findings_are(1, 'rival', 'rival', 'health reports a source that writes again');
	refused(at(1, 'promote', '--forget-source'), 0, qr/port ${\ $third->port} does not answer.*pg_drop_replication_slot/s, 'forget a source with a silent host');
	findings_are(1, 'rival', '', 'the finding ends');
	return;
}
