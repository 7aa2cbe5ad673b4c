# Copyright (c) 2026, pgraft contributors

# The time of leases on real servers: none ends early, and each ends.  Leases survive elections,
# restarts and snapshots.  A full store renews and releases them.
# Runs alone: leases last for 2 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

use constant TTL => 2;    # seconds: the shortest, at the default election timeout

my $cluster = PgraftCluster->new(timers => { election => '1s' }, small => 1, conf => "pgraft.max_store_size = 1MB\npgraft.request_timeout = 60s\n");
$cluster->start;
$cluster->form;
$cluster->query($_, q{CREATE FUNCTION sqlstate_of(command text) RETURNS text LANGUAGE plpgsql
	AS 'BEGIN EXECUTE command; RETURN NULL; EXCEPTION WHEN OTHERS THEN RETURN SQLSTATE; END'}) for 1 .. 3;
$cluster->query(2, q{SELECT pgraft_kv_put('old', 'works')});

expiry();
paused_leader();
no_majority();
full_store();
done_testing();

sub now { return clock_gettime(CLOCK_MONOTONIC); }
sub sqlstate { my ($id, $call) = @_; return $cluster->query($id, "SELECT sqlstate_of(\$\$SELECT $call\$\$)"); }

# Returns when the key has gone, with the row that says so.
sub await_end
{
	my ($id, $key, $after) = @_;

	return $cluster->wait_until(
		"$key has gone",
		sub {
			$cluster->query($id, "CALL pgraft_kv_wait('$key', $after)");
			return $cluster->query($id, "SELECT string_agg(kind || ' ' || key, ',') || ' at ' || count(DISTINCT revision) FROM pgraft_kv_changes('$key', $after) WHERE key IS NOT NULL");
		});
}

sub expiry
{
	my $sent = now();
	my $after = $cluster->query(2, sprintf q{SELECT (pgraft_kv_write(jsonb_build_array(jsonb_build_object('key', 'e/a', 'value', '', 'lease', l),
		jsonb_build_object('key', 'e/b', 'value', '', 'lease', l)))).revision FROM pgraft_lease('%ds') l}, TTL + 2);

	is(await_end(3, 'e/', $after), 'expire e/a,expire e/b at 1', 'the keys of a lease expire at one revision');
	cmp_ok(now() - $sent, '>=', TTL + 2, 'a lease does not expire before its time');
	is($cluster->query(1, "SELECT pgraft_renew($after - 1), (SELECT count(*) FROM pgraft_leases)"), 'f|0', 'an expired lease has ended permanently');
	return;
}

# The old leader wakes up when the lease is long over by its own count.
sub paused_leader
{
	my $old = $cluster->wait_leader;
	my ($other) = grep { $_ != $old } 1 .. 3;
	my $began = now();
	my $fence = $cluster->query($other, "SELECT pgraft_lock('job', 'first', '3s')");

	# it never sees the longer time
	$cluster->wait_converged;
	$cluster->freeze($old);
	my $again = $cluster->query($other, q{SELECT pgraft_lock('job', 'first', '1 hour')});
	is($again, $fence, 'the holder keeps its number through an election') if now() - $began < 3;
	$cluster->wait_until('the first time is over', sub { now() - $began > 3.5 });
	$cluster->thaw($old);
	$cluster->wait_converged;
	is($cluster->query($old, "SELECT pgraft_lock('job', 'second') IS NULL, pgraft_renew($again)"), 't|t', 'a leader that was paused does not end a renewed lease');
	is($cluster->query($old, "SELECT pgraft_release($again), pgraft_lock('job', 'second', '1 hour') > $again"), 't|t', 'the next holder has a greater number');
	return;
}

# All members load the leases from their snapshots.
sub no_majority
{
	$cluster->query(1, q{SELECT pgraft_kv_put('long/' || repeat('k', 1019), 'longest key', '1 hour')});
	my $lease = $cluster->query(1, q{SELECT pgraft_kv_put('short', '', '1 hour')});
	$cluster->wait_converged;
	$cluster->query($_, 'SELECT pgraft_snapshot()') for 1 .. 3;
	my $leases = $cluster->query(1, 'SELECT lease, ttl, keys FROM pgraft_leases');
	$cluster->kill_all($_) for 1 .. 3;
	$cluster->start;
	$cluster->wait_converged;
	is($cluster->query($_, 'SELECT lease, ttl, keys FROM pgraft_leases'), $leases, "server $_ has the leases after a crash of all") for 1 .. 3;
	is(sqlstate(2, q{pgraft_kv_delete('job')}), '55P03', 'a lock is still held after a crash of all servers');
	is($cluster->query(3, q{SELECT count(*) FROM pgraft_leases WHERE remaining > '50 min'}), 3,
		'the time of leases keeps running after a crash of all servers');

	my $sent = now();
	$lease = $cluster->query(1, sprintf q{SELECT pgraft_kv_put('short', '', '%ds')}, TTL);
	$cluster->query(1, 'SELECT pgraft_snapshot()');
	$cluster->kill_all($_) for 1 .. 3;
	$cluster->start(1, 2);
	$cluster->wait_until('the lease ends', sub { ($cluster->ask(1, q{SELECT pgraft_kv_exists('short')}) // '') eq 'f' });
	cmp_ok(now() - $sent, '>=', TTL, 'a lease from a snapshot ends, too');
	$cluster->start(3);
	return;
}

sub full_store
{
	my $leader = $cluster->wait_leader;
	my ($follower) = grep { $_ != $leader } 1 .. 3;
	my $fence = $cluster->query($follower, q{SELECT pgraft_lock('full', 'me', '1 hour')});

	$cluster->query($leader, qq{SELECT count(sqlstate_of(format('SELECT pgraft_kv_put(%L, repeat(''x'', %s))', 'fill/$_/' || i, $_)))
		FROM generate_series(1, 24) i}) for 50_000, 2500, 200, 0;
	$cluster->wait_converged;
	is(sqlstate($follower, $_), '53400', "a full store refuses $_")
	  for q{pgraft_lease('1 hour')}, q{pgraft_lock('new', 'me')}, q{pgraft_kv_write('[{"key": "old", "value": "same"}, {"key": "new", "value": ""}]')};
	is( $cluster->query($follower, "SELECT pgraft_renew($fence), pgraft_lock('full', 'me') = $fence, pgraft_lock('full', 'you') IS NULL, pgraft_kv_get('old')"),
		't|t|t|works', 'a full store renews leases and locks');
	is($cluster->query($follower, "SELECT pgraft_release($fence), pgraft_lock('full', 'you') > $fence"), 't|t',
		'releasing a lock frees space in a full store');
	ok($cluster->wait_converged, 'all members have the same state');
	return;
}
