# Copyright (c) 2026, pgraft contributors

# Shared memory follows pgraft.max_store_size, and is small by default.  A member of an older
# release keeps its limit, and a member that joins gets the cluster's.  Each member holds what
# is in the log, also if that is more than its own setting.

use strict;
use warnings FATAL => 'all';

use List::Util qw(max min);
use PgraftChecksum qw(crc32c);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $limit = 'SELECT max_memory_bytes / 1048576 FROM pgraft_kv_get_stats()';
my $setting = q{SELECT setting FROM pg_settings WHERE name = 'pgraft.max_store_size'};
my $values = q{SELECT count(*) FROM generate_series(1, 56) i WHERE pgraft_kv_get('key' || i) = repeat(chr(64 + i), 1000000)};

# The servers see 1 GB of memory.
my ($shared) = `df -Pm /dev/shm` =~ /^\S+\s+(\d+)\s/m;
my $former = max(8, min(1024 / 8, int($shared / 2)));
my $default = min(48, $former);
my $cluster = PgraftCluster->new(conf => "pgraft.request_timeout = 60s\n");
my %machine = (LD_PRELOAD => "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so", PGRAFT_MEMORY_MB => 1024);
$cluster->{environment}{$_} = \%machine for 1 .. 3;

follows_setting();
new_cluster();
upgraded_member();
newcomer();
lowered_setting();
done_testing();

# What pgraft adds to a calculated setting of a stopped server
sub added
{
	my ($id, $name, @settings) = @_;
	my @command = ('postgres', '-D', $cluster->node($id)->data_dir, '-C', $name, map { ('-c', $_) } @settings);
	local %ENV = (%ENV, %machine);
	my ($with) = run_command(\@command);
	my ($without) = run_command([ @command, '-c', 'shared_preload_libraries=' ]);

	return $with - $without;
}

sub follows_setting
{
	my @ha = ('pgraft.mode=ha', 'wal_level=replica', 'max_wal_senders=10', 'wal_log_hints=on');

	cmp_ok(added(1, 'shared_memory_size'), '<=', 64, 'pgraft adds at most 64 MB by default');
	cmp_ok(added(1, 'shared_memory_size', @ha), '<=', 64, 'pgraft adds at most 64 MB in HA mode');
	cmp_ok(added(1, 'shared_memory_size_in_huge_pages'), '<=', 32, 'pgraft adds at most 32 huge pages');
	for my $size (1, 300)
	{
		my $added = added(1, 'shared_memory_size', "pgraft.max_store_size=${size}MB");

		ok($added > $size && $added <= $size + 5, "a store of $size MB adds a little more than that") or diag("$added MB");
	}
	return;
}

sub new_cluster
{
	$cluster->start(1, 2);
	$cluster->query($_, 'CREATE EXTENSION pgraft') for 1, 2;
	$cluster->query(1, 'SELECT pgraft_init()');
	$cluster->node(1)->stop;
	cmp_ok(added(1, 'shared_memory_size'), '<=', 64, 'the first member of a new cluster stays small after its first start');
	$cluster->start(1);
	$cluster->eventually_is(1, $limit, $default, 'the first member of a new cluster has the small default limit');
	return;
}

# Older releases write zeros where the identity file has the default now.
sub upgraded_member
{
	my $path = $cluster->node(1)->data_dir . '.pgraft/identity';

	$cluster->node(1)->stop;
	my $identity = substr(slurp_file($path), 0, 152) . "\0" x 100;
	truncate($path, 0) or die "could not truncate $path: $!";
	append_to_file($path, $identity . pack('V', crc32c($identity)));
	$cluster->start(1);
	$cluster->wait_leader;
	is($cluster->query(1, $_), $former, 'a member of an older release keeps its limit') for $limit, $setting;
	$cluster->add(1, 2);
	$cluster->wait_voters(2);
	is($cluster->query($_, $limit), $former, "member $_ has the limit of the older release after another member has joined") for 1, 2;
	return;
}

sub newcomer
{
	for my $id (1, 2)
	{
		$cluster->node($id)->append_conf('postgresql.conf', "pgraft.max_store_size = 70MB\npgraft.max_log_entries = 0\npgraft.snapshot_interval = 10\n");
		$cluster->node($id)->stop;
		$cluster->start($id);
	}
	$cluster->wait_voters(2);
	$cluster->query(1, q{SELECT count(pgraft_kv_put('key' || i, repeat(chr(64 + i), 1000000))) FROM generate_series(1, 56) i});

	my $before = added(3, 'shared_memory_size');
	$cluster->start(3);
	$cluster->query(3, 'CREATE EXTENSION pgraft');
	$cluster->add(1, 3);
	$cluster->wait_voters(3);
	$cluster->wait_converged;
	is($cluster->query(3, $values), 56, 'a member that joins holds a store that is larger than the default');
	is($cluster->query($_, $limit), 70, "member $_ has the cluster's limit") for 1 .. 3;
	is(($cluster->try_query(3, $setting))[1], 70, "a new session of the new member shows the cluster's limit");

	$cluster->node(3)->stop;
	is(added(3, 'shared_memory_size'), $before + 48 - $default, 'the newcomer needs no more than 48 MB for its store at the next start');
	$cluster->start(3);
	$cluster->eventually_is(3, $limit, 70, "the new member keeps the cluster's limit after a restart");
	return;
}

sub lowered_setting
{
	my $node = $cluster->node(3);

	$node->append_conf('postgresql.conf', "pgraft.max_store_size = 1MB\nrestart_after_crash = on\n");
	$node->stop;
	$cluster->start(3);
	$cluster->eventually_is(3, $values, 56, 'a member holds its store after its setting was lowered');

	my $offset = -s $node->logfile;
	kill('TERM', $cluster->worker_pid(3));
	$cluster->eventually_logs(3, qr/opened its log/, 'its worker starts again', $offset);
	$cluster->eventually_is(3, $values, 56, 'a session reads what the new worker has loaded');

	$offset = -s $node->logfile;
	kill('KILL', $cluster->worker_pid(3));
	$cluster->eventually_logs(3, qr/reinitializing.*opened its log/s, 'its server starts over after a crash', $offset);
	$cluster->eventually_is(3, $values, 56, 'the member has its whole store after a restart');
	is($cluster->query(3, 'SELECT count(*) FROM pgraft_kv_list() WHERE length(value) = 1000000'), 56,
		'pgraft_kv_list() returns all values of the reloaded store');
	return;
}
