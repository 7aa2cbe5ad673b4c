# Copyright (c) 2026, pgraft contributors

# The key-value store has a size limit.  A put that does not fit is refused before any
# member has to apply it, on each member.  Deletions, reads and everything else continue.
# The cost of a command does not depend on the number of other keys.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(
	conf => "pgraft.max_store_size = 4MB\npgraft.request_timeout = 20s\npgraft.snapshot_interval = 2000\n");
$cluster->start;
$cluster->form;

fill_it();
exchanges();
room_for_what_is_there();
pages();
read_only();
members_differ();
restart_full();
smallest_counts();
done_testing();

# Several clients at once, on all members: what is on its way counts, too.
sub fill_it
{
	# later parts need keys of these two, whichever client is the fastest
	$cluster->query(1, "SELECT count(pgraft_kv_put('$_/' || i, repeat('x', 1000))) FROM generate_series(1, 600) i") for 1, 2;
	my @clients = map { background($_, "SELECT count(pgraft_kv_put('$_/' || i, repeat('x', 1000))) FROM generate_series(601, 6000) i") } 1 .. 3;
	my @errors = map { $_->{handle}->finish; $_->{err} } @clients;

	is((grep { /53400.*the key-value store is full/ } @errors), 3, 'each client was told that the store is full');
	is($cluster->status($_, 'worker_state'), 'running', "member $_ keeps running when the store is full") for 1 .. 3;
	$cluster->wait_converged;
	my ($used, $size) = split /\|/, $cluster->query(1, 'SELECT memory_bytes, max_memory_bytes FROM pgraft_kv_get_stats()');
	is($size, 4 * 1024 * 1024, 'the store has the configured size');
	cmp_ok($used, '<=', $size, 'the store does not exceed its size');
	cmp_ok($used, '>', 0.9 * $size, 'the store was almost full');
	like($cluster->query(1, "SELECT status || ': ' || hint FROM pgraft_health WHERE check_name = 'key-value store'"),
		qr/^warning: Delete keys/, 'pgraft_health warns of a full store');
	return;
}

# The store is full to its last block.
sub exchanges
{
	my $used = 'SELECT memory_bytes FROM pgraft_kv_get_stats()';
	my $write = sub { "SELECT failed_key IS NULL FROM pgraft_kv_write(jsonb_build_array($_[0]))" };
	my $delete = sub { "jsonb_build_object('key', $_[0], 'delete', true)" };
	my $put = sub { "jsonb_build_object('key', $_[0], 'value', repeat('x', $_[1]))" };
	my $fill = sub { like(error(1, "SELECT count(pgraft_kv_put('$_[0]/' || i, '')) FROM generate_series(1, 9000) i"), qr/53400/,
	'small keys fill the last blocks of the store') };

	$cluster->query(1, q{SELECT pgraft_kv_delete('2/1'), pgraft_kv_put('beat', '1', '1 hour')});
	$fill->('small');
	$cluster->wait_converged;
	is($cluster->query($_, q{SELECT pgraft_kv_put('beat', '2', '1 hour') > 0}), 't', "member $_ replaces a key with a ttl") for 1 .. 3;
	is($cluster->query(2, $write->($put->(q{'moved'}, 1000) . ',' . $delete->(q{'2/2'}))), 't', 'a full store moves a value to a new key');
	is($cluster->query(2, $write->($put->(q{'moved'}, 0) . ',' . $put->(q{'2/3'}, 1900))), 't',
		'in a full store one key can grow by as much as another shrinks');
	like(error(2, $write->($put->(q{'larger'}, 5000) . ',' . $delete->(q{'2/4'}))), qr/53400/, 'a write that adds more than it frees is refused');

	# all clients count on the same keys, and only one of them can have each
	$fill->('smaller');
	my @clients = map {
		background($_ % 3 + 1, 'DO $$ BEGIN FOR i IN 100 .. 299 LOOP BEGIN PERFORM FROM (' . $write->($put->("'$_-' || i", 1000) . ',' . $delete->(q{'2/' || i}))
			  . ') w; EXCEPTION WHEN configuration_limit_exceeded THEN NULL; END; END LOOP; END $$')
	} 1 .. 6;
	$_->{handle}->finish for @clients;
	$cluster->wait_converged;
	is(join('', map { $_->{err} } @clients) . $cluster->query(1, q{SELECT count(*) FROM pgraft_kv WHERE key ~ '^[0-9]-'}), 200,
		'the space of each key is counted once');
	cmp_ok($cluster->query(1, $used), '<=', 4 * 1024 * 1024, 'concurrent writes keep the limit');
	$cluster->query(1, q{SELECT pgraft_kv_delete('beat')});
	return;
}

sub room_for_what_is_there
{
	my $value = $cluster->query(2, "SELECT pgraft_kv_put('1/1', repeat('y', 1000)) > 0");

	is($value, 't', 'a key that does not grow can be changed in a full store');
	like(error(2, "SELECT pgraft_kv_put('1/1', repeat('y', 100000))"), qr/53400/, 'a key cannot grow in a full store');
	is($cluster->query(2, "SELECT pgraft_kv_get('1/1') = repeat('y', 1000)"), 't', 'a refused put does not change the key');
	cmp_ok($cluster->query(3, "SELECT pgraft_log_append('an entry'::text)"), '>', 0, 'the log accepts entries while the store is full');
	cmp_ok($cluster->query(3, "SELECT pgraft_kv_delete_prefix('1/')"), '>', 500, 'keys can be deleted in a full store');
	is($cluster->query($_, "SELECT pgraft_kv_put('after', repeat('z', 100000)) > 0"), 't', "member $_ accepts puts after the deletion") for 1 .. 3;
	$cluster->wait_converged;
	return;
}

# A million keys are read page by page.
sub pages
{
	my $pages = q{WITH RECURSIVE page AS (
			SELECT ARRAY(SELECT pgraft_kv_list_keys('2/', 100)) AS keys
			UNION ALL SELECT ARRAY(SELECT pgraft_kv_list_keys('2/', 100, after => keys[100])) FROM page WHERE cardinality(keys) = 100),
		one AS (SELECT unnest(keys) AS key FROM page)
		SELECT count(*), count(DISTINCT key), bool_and(key LIKE '2/%') FROM one};
	my $count = $cluster->query(1, "SELECT count(*) FROM pgraft_kv_list('2/')");

	cmp_ok($count, '>', 300, 'the store has enough keys for several pages');
	is($cluster->query(1, $pages), "$count|$count|t", 'the pages contain each key once');
	return;
}

sub read_only
{
	like(error(1, "BEGIN READ ONLY; SELECT pgraft_kv_$_; COMMIT"), qr/25006/, "READ ONLY refuses pgraft_kv_$_")
	  for "put('a', 'x')", "cas('a', 0, 'x')", "delete('after')", "delete_prefix('after')", 'reset()';
	is($cluster->query(1, "BEGIN READ ONLY; SELECT length(pgraft_kv_get('after')); COMMIT"), 100000, 'a READ ONLY transaction can read keys');
	return;
}

# The leader accepts larger commands than the others would.  They take them, and
# hand them on when they lead.
sub members_differ
{
	my $leader = $cluster->wait_leader;
	my ($next, $late) = grep { $_ != $leader } 1 .. 3;

	$cluster->node($leader)->append_conf('postgresql.conf', "pgraft.max_entry_size = 6MB\npgraft.cache_size = 16MB\npgraft.max_store_size = 32MB\n");
	$cluster->node($leader)->restart;
	$cluster->wait_voters(3);
	$cluster->let_lead($leader);
	is($cluster->query($leader, "SELECT pgraft_kv_reset() > 0"), 't', 'pgraft_kv_reset() empties the store');
	$cluster->kill9($late);
	is($cluster->query($leader, "SELECT pgraft_kv_put('large', repeat('l', 5000000)) > 0"), 't', 'a member with a larger store accepts a value that the others would refuse');
	$cluster->let_lead($next, $leader);
	$cluster->start($late);
	$cluster->wait_voters(3);
	is($cluster->query($_, "SELECT length(pgraft_kv_get('large'))"), 5000000, "member $_ has the large value") for 1 .. 3;
	like(error($next, "SELECT pgraft_kv_put('large', repeat('m', 5000000))"), qr/54000/, 'another leader refuses such a large value');
	$cluster->let_lead($leader, $next);
	is($cluster->query($leader, "SELECT count(pgraft_kv_put('more' || i, repeat('m', 100000))) FROM generate_series(1, 100) i"), 100,
		'a leader with a larger store accepts more than the others would');
	like(error($next, "SELECT pgraft_kv_put('new', 'x')"), qr/53400/, 'another leader with a smaller store accepts no more values');
	return;
}

sub restart_full
{
	my $state = $cluster->wait_converged;

	# an election would add an entry to the log
	my $follower = $cluster->wait_leader % 3 + 1;
	$cluster->kill9($follower);
	$cluster->start($follower);
	is($cluster->wait_converged, $state, 'a restarted member has the same store, although the store exceeds its setting');
	return;
}

# A member has little memory.  It would end at a command that its store cannot hold.
sub smallest_counts
{
	my ($large) = grep { $cluster->query($_, 'SHOW pgraft.max_store_size') eq '32MB' } 1 .. 3;
	my ($small) = grep { $_ != $large } 1 .. 3;

	$cluster->query($large, 'SELECT pgraft_kv_reset()');
	$cluster->wait_converged;
	$cluster->{environment}{$small} = { LD_PRELOAD => "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so", PGRAFT_MEMORY_MB => 16 };
	$cluster->node($small)->stop;
	$cluster->start_node($small);
	$cluster->wait_voters(3);
	$cluster->let_lead($large);
	$cluster->wait_until('the small member is connected', sub { ($cluster->ask($large, "SELECT connected FROM pgraft_stat_network() WHERE node_id = $small") // '') eq 't' });
	like(error($large, "SELECT count(pgraft_kv_put('fill' || i, repeat('f', 100000))) FROM generate_series(1, 200) i"), qr/53400/,
		'a leader with a larger store accepts no more than the smallest member has room for');
	$cluster->wait_converged;
	is($cluster->status($small, 'worker_state'), 'running', 'the member with the smallest store keeps running');
	like($cluster->query($large, "SELECT detail FROM pgraft_health WHERE check_name = 'key-value store'"),
		qr/ of 8 MB\. .* node$small lacks the memory for it/, 'pgraft_health names the smallest member');

	$cluster->node($small)->stop;
	$cluster->node($large)->restart;
	$cluster->eventually_is($large, "SELECT detail ~ 'node$small lacks the memory' FROM pgraft_health WHERE check_name = 'key-value store'", 't',
		'the smallest member still counts while it is away and the others restart');
	$cluster->start_node($small);
	$cluster->wait_converged;
	return;
}

# ----------------------------------------------------------------

sub background
{
	my ($id, $sql) = @_;
	my %run = (out => '', err => '');

	$run{handle} = IPC::Run::start(
		[ 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-v', 'VERBOSITY=verbose', '-d', $cluster->node($id)->connstr('postgres'), '-c', $sql ],
		'>', \$run{out}, '2>', \$run{err}, IPC::Run::timeout(100));
	return \%run;
}

sub error
{
	my ($id, $sql) = @_;
	my $run = background($id, $sql);

	$run->{handle}->finish;
	return $run->{err};
}
