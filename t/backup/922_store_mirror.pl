# Copyright (c) 2026, pgraft contributors

# A restore has the keys, grants, settings and rules of its target, although no dump was saved after the backup.
# That costs no WAL while the store does not change, and little for a small change of a large store.

use strict;
use warnings FATAL => 'all';

use File::Path qw(remove_tree);
use JSON::PP qw(decode_json);
use List::Util qw(sum);
use PgraftBackups;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $KEYS = q{SELECT coalesce(string_agg(key || '=' || value, ' ' ORDER BY key COLLATE "C"), '') FROM pgraft_kv_dump('app/')};
my $WORKERS = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'pgraft store mirror'";
my $RULE = 'host all app 192.0.2.0/24 reject';

require_pgbackrest();
set_up('store_mirror');
$cluster->expect_failovers(crash => 'any', switchover => 1);
form_with_backups(3);
my $primary = 1;
change(q{CREATE ROLE app; SELECT pgraft_kv_put('app/changed', 'old'), pgraft_kv_put('app/deleted', 'old'),
	pgraft_kv_put('app/leased', 'old'), pgraft_kv_grant('old/', 'app', 'read')});
like(back_up(1), qr/^0 /, 'the only backup');

# pgBackRest records the end of a backup in whole seconds
my $ended = int(time());
$cluster->wait_until('a target is later than the backup', sub { time() >= $ended + 1 });

# No row changes from here on.
change(q{SELECT pgraft_kv_put('app/changed', 'new'), pgraft_kv_delete('app/deleted'), pgraft_lock('app/lock', 'me', '1h'),
	pgraft_kv_write(jsonb_build_object('key', 'app/leased', 'value', 'new', 'lease', pgraft_lease('1h')))});
my $early = $cluster->query(1, 'SELECT clock_timestamp()');
change(random_changes(1));
my ($late, $late_keys) = map { $cluster->query(1, $_) } 'SELECT clock_timestamp()', $KEYS;
costs();
change_of_primary();
archive_all($primary);
is(restored_keys('early', $early), 'app/changed=new', 'a target time has the keys of that time, except those with a lease');
is(restored_keys('late', $late), $late_keys, 'a target before two full copies has its own keys');
disaster();
faults();
other_tool();
done_testing();

# Returns the generation and the revision of the primary's mirror.
sub mirror
{
	$cluster->query($primary, 'CHECKPOINT');
	my ($newest) = sort { $b->[0] <=> $a->[0] }
	  map { [ unpack('x32 Q x8 Q', $_) ] } grep { length } map { slurp_file($_) } glob("$data{$primary}/global/999[01]");
	return @{ $newest // [ 0, -1 ] };
}

# Runs SQL on the primary, and waits until the mirror has the store's revision.
sub change
{
	my ($sql) = @_;

	$cluster->query($primary, $sql);
	$cluster->wait_until('the mirror is current',
		sub { (mirror())[1] == $cluster->query($primary, 'SELECT revision FROM pgraft_kv_get_stats()') });
	return;
}

# Returns SQL that puts and deletes keys, and deletes nested prefixes.
sub random_changes
{
	my ($seed) = @_;

	return qq{SELECT setseed(0.$seed); SELECT count(CASE WHEN i % 9 = 0 THEN pgraft_kv_delete_prefix(key)::text
		WHEN i % 5 = 0 THEN pgraft_kv_delete(key)::text ELSE pgraft_kv_put(key, i::text)::text END)
		FROM (SELECT i, 'app/r' || left((random() * 255)::int::bit(8)::text, 2 + (random() * 4)::int) AS key
		FROM generate_series(1, 150) i) s};
}

# Returns SQL that writes so many thousand keys, with values of this length.
sub many_keys
{
	my ($thousands, $length) = @_;

	return qq{SELECT count(pgraft_kv_write(items)) FROM (SELECT jsonb_agg(jsonb_build_object('key', 'many/' || i,
		'value', repeat('x', $length))) AS items FROM generate_series(0, $thousands * 1000 - 1) i GROUP BY i / 1000) s};
}

sub costs
{
	my $next_xid = 'SELECT pg_snapshot_xmax(pg_current_snapshot())';

	# autovacuum takes transaction IDs and writes WAL, too
	$cluster->query(1, $_) for 'ALTER SYSTEM SET autovacuum = off', 'SELECT pg_reload_conf()';
	change(many_keys(20, 20));
	$cluster->wait_until('autovacuum has ended',
		sub { $cluster->query(1, "SELECT count(*) FROM pg_stat_activity WHERE backend_type ~ '^autovacuum'") == 0 });
	my $lsn = $cluster->query(1, 'SELECT pg_current_wal_insert_lsn()');
	my $xid = $cluster->query(1, $next_xid);
	$cluster->query(1, "SELECT pgraft_kv_put('many/7', 'one')");
	$cluster->wait_until('the worker has exited', sub { $cluster->query(1, $next_xid) > $xid && $cluster->query(1, $WORKERS) == 0 });
	cmp_ok($cluster->query(1, "SELECT pg_current_wal_insert_lsn() - '$lsn'"), '<', 20_000, 'one key of many costs at most two pages of WAL');
	is($cluster->query(1, $next_xid), $xid + 1, 'the worker writes nothing more while the store does not change');

	my ($generation) = mirror();
	change(many_keys(1, 900)) for 1 .. 10;
	cmp_ok((mirror())[0], '>', $generation, 'a full copy replaces a mirror of outdated values');
	cmp_ok(sum(map { -s || 0 } glob("$data{1}/global/999[01]")), '<', 8_000_000, 'the outdated values are freed');

	($generation) = mirror();
	change(q{SELECT pgraft_kv_put('app/before_gap', 'kept'), pgraft_kv_raise_revision(revision + 1000) FROM pgraft_kv_get_stats()});
	is((mirror())[0], $generation + 1, 'a gap in the history causes a full copy');
	return;
}

sub change_of_primary
{
	my ($generation) = mirror();

	succeeds([ qw(switchover --yes -D), $data{1}, 2 ], qr/Done|primary/, 'switchover');
	$primary = $cluster->wait_stable(primary => 2);
	change(random_changes(2));

	# the old primary may not have written these
	$cluster->query(2, random_changes(3));
	$cluster->kill9(2);
	$primary = $cluster->wait_primary(not => 2);
	succeeds([ qw(config set --yes work_mem=7MB -D), $data{$primary} ], qr/./, 'a shared setting');
	succeeds([ qw(hba add -D), $data{$primary}, $RULE ], qr/./, 'a shared rule');
	change(q{SELECT pgraft_kv_revoke('old/', 'app'), pgraft_kv_grant('app/"', 'app', 'write')});
	is((mirror())[0], $generation, 'new primaries continue the mirror without a full copy');
	return;
}

# Returns the application's keys in the dump that a restore leaves.
sub restored_keys
{
	my ($name, $target) = @_;
	local %ENV = (%ENV, PGBACKREST_TYPE => 'time', PGBACKREST_TARGET => $target);

	succeeds([ 'restore-backup', '-D', "$directory/$name" ], qr/is restored/, "the restore \"$name\"");
	return join ' ', map { "$_->{key}=$_->{value}" } map { decode_json($_) } grep { m{^\{"key" : "app/} } split /\n/,
	  slurp_file("$directory/$name/pgraft.dump");
}

sub disaster
{
	my ($keys, $revision) = map { $cluster->query($primary, $_) } $KEYS, 'SELECT revision FROM pgraft_kv_get_stats()';

	$cluster->stop($_, 'immediate') for 1, 3;
	remove_tree(glob("$data{1}*"));
	append_to_file("$directory/password", "new\n");
	on_member(1, sub {
			succeeds([ qw(restore-backup --as replacement --address 127.0.0.1 --yes -D), $data{1}, '--password-file', "$directory/password" ],
				qr/is restored/, 'restore-backup');
			succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
		});
	$primary = 1;
	is((mirror())[1], $revision, 'the new cluster keeps the old mirror until it has loaded the dump');
	succeeds([ qw(dump load -D), $data{1} ], qr/Restoring the key-value store/, 'dump load');
	is($cluster->query(1, $KEYS), $keys, 'the new cluster has the last keys');
	is($cluster->query(1, "SELECT count(key) FROM pgraft_kv_dump('many/')"), 20_000, 'the full copies have skipped no key');
	is($cluster->query(1, 'TABLE pgraft_kv_grants'), 'app/"|app|write', 'the new cluster has the last grants');
	is($cluster->query(1, "SELECT value FROM pgraft_common_settings() WHERE name = 'work_mem'"), '7MB', 'it has the last settings');
	succeeds([ qw(hba show --text -D), $data{1} ], qr/^\Q$RULE\E$/m, 'the last rules');
	change("SELECT pgraft_kv_put('app/changed', 'newest')");
	return;
}

# Restarts member 1, and meanwhile calls a function with the mirror's file.
sub while_stopped
{
	my ($change) = @_;

	system_or_bail(qw(pg_ctl stop -s -D), $data{1});
	$change->(grep { -s } glob("$data{1}/global/999[01]")) or die "could not change the mirror: $!";
	system_or_bail(qw(pg_ctl start -s -D), $data{1}, '-l', "$directory/faults.log");
	$cluster->wait_primary;
	return;
}

# Overwrites the second page of records with zeros.
sub zero_page
{
	my ($path) = @_;

	open(my $file, '+<:raw', $path) or return 0;
	return sysseek($file, 2 * 8192, 0) && syswrite($file, "\0" x 8192) && close($file);
}

sub faults
{
	my $findings = "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'store_unarchived'";
	my ($generation) = mirror();

	while_stopped(sub { chmod(0, @_) });
	$cluster->wait_ok('health reports a worker that always fails', sub { $cluster->query(1, $findings) }, 180);
	my $attempts = () = slurp_file("$directory/faults.log") =~ /ERROR: .*global.999/g;
	ok($attempts >= 2 && $attempts <= 8, 'the pause between its attempts grows') or diag($attempts);

	while_stopped(sub { chmod(0600, @_) && zero_page(@_) });
	$cluster->wait_ok('a full copy replaces a mirror that is damaged in the middle', sub { (mirror())[0] > $generation });
	$cluster->eventually_is(1, $findings, 0, 'the finding ends');
	return;
}

# "init" gets data that another tool has restored.
sub other_tool
{
	for my $id (2, 3)
	{
		remove_tree(glob("$data{$id}*"));
		system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', $data{$id}, qw(-c fast --no-sync));
		append_to_file("$data{$id}/postgresql.auto.conf", "archive_mode = on\narchive_command = 'true'\n");
	}
	$cluster->stop(1, 'immediate');
	succeeds([ 'init', member_options(2) ], qr/is the primary/, 'init in a base backup');
	like(slurp_file("$data{2}/pgraft.dump"), qr/"newest"/, 'init turns the mirror into the dump');

	# the dump has not been loaded yet
	$cluster->query(2, "SELECT pgraft_kv_put('app/early', 'yes')");
	$cluster->wait_until('no worker runs', sub { $cluster->query(2, $WORKERS) == 0 });
	system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{2}, '-D', "$directory/again", qw(-c fast --no-sync));
	$cluster->stop(2, 'immediate');
	remove_tree(glob("$data{2}*"));
	rename("$directory/again", $data{2}) or die "could not move the copy: $!";
	succeeds([ 'init', member_options(2) ], qr/is the primary/, 'a second init');
	like(slurp_file("$data{2}/pgraft.dump"), qr/"newest"/, 'the second init keeps the old keys');
	$primary = 2;
	succeeds([ qw(dump load --as copy --yes -D), $data{2} ], qr/Restoring the key-value store/, 'dump load after init');
	change("SELECT pgraft_kv_put('app/loaded', 'yes')");
	system_or_bail(qw(pg_ctl stop -s -D), $data{2});

	my @init = ('init', member_options(3), '--no-start');
	my $damage = qr/the mirror of the key-value store .* is damaged/;
	my ($file) = grep { -s } glob("$data{3}/global/999[01]");
	my $damaged = slurp_file($file) =~ s/newest/NEWEST/r;
	chmod(0, $file) or die "could not protect the mirror: $!";
	refused([ @init, '--allow-data-loss' ], 1, qr/\Q$file\E.*Permission denied/, 'an unreadable mirror');
	for my $contents (substr($damaged, 0, 40), $damaged)
	{
		unlink($file);
		append_to_file($file, $contents);
		refused(\@init, 1, qr/error: $damage.*add --allow-data-loss/s, 'a damaged mirror of ' . length($contents) . ' bytes');
	}
	my ($status, undef, $err) = pgraftctl(@init, '--allow-data-loss');
	like("$status $err", qr/^0 .*warning: $damage/s, 'with --allow-data-loss, the damage is a warning');
	unlike(slurp_file("$data{3}/pgraft.dump"), qr/newest/i, 'a damaged mirror does not replace the dump');
	return;
}
