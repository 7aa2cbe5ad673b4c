# Copyright (c) 2026, pgraft contributors

# In a transaction pool, a client runs its own statement or gets an error, statements follow changes of
# the schema, and session state is reported.  That holds on a standby and across a switchover, too.
# Runs alone: the proxy has timeouts of its own.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PgraftEventually;
use PgraftProtocol qw(message parse bind_to DESCRIBE_PORTAL EXECUTE SYNC);
use PgraftProxy;
use PgraftSystem qw(slurp);
use Test::More;

my $version = PgraftProxy::pgbouncer_version();
plan(skip_all => 'there is no PgBouncer') if !$version;

use constant MISSING => 'ERROR 26000';
use constant STALE => 'ERROR 0A000';

set_up('statements');
$cluster->expect_failovers(switchover => 1);
my $proxy;

make_cluster();
harmless_state();
session_state();
silencing();
for my $which (qw(write read))
{
	unnamed($which);
	named($which);
	result_types($which);
	description_sizes($which);
}
abandoned_pins();
hidden_statements();
deallocate();
parameter_types();
repeated_migration();
tenants() if $version >= 121;
switchover();
done_testing();

sub client
{
	my ($which, %startup) = @_;

	return PgraftProtocol->new($proxy->{ports}{ $which // 'write' }, 'one', user => 'shop', %startup);
}

sub finding { my ($id) = @_; return $cluster->query($id, "SELECT detail FROM pgraft_health WHERE code = 'session_state'"); }

sub configure
{
	my ($id, $line) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', $line);
	$cluster->query($id, 'SELECT pg_reload_conf()');
	return;
}

# Runs statements in a direct session, and waits until the standby has replayed them.
sub migrate
{
	my ($sql) = @_;

	$cluster->query(1, "SET ROLE shop; $sql");
	my $end = $cluster->query(1, 'SELECT pg_current_wal_flush_lsn()');
	$cluster->wait_until('the standby has replayed', sub { $cluster->query(2, "SELECT pg_last_wal_replay_lsn() >= '$end'") eq 't' });
	return;
}

# Returns a client that keeps the most recently used backend busy, so that the next client gets another.
sub occupy
{
	my ($which) = @_;
	my $client = client($which);

	$client->query('BEGIN');
	return $client;
}

sub make_cluster
{
	$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
	$cluster->install_timers($data{1});
	$cluster->query(1, PgraftProxy::ROLE . '; CREATE ROLE staff; GRANT CREATE ON SCHEMA public TO PUBLIC');
	$cluster->query(1, "CREATE ROLE $_ LOGIN PASSWORD 'one' IN ROLE staff") for qw(shop plain nested reader);
	configure(1, 'pgraft.pooler_timeout = 10s');
	$cluster->run('pgraftctl', 'join', member_options(2), '--from', "host=$sockets port=$port{1}");
	$cluster->wait_stable(standbys => [2]);
	$cluster->run(qw(openssl req -x509 -nodes -newkey rsa:2048 -subj /CN=standby -keyout), "$data{2}/server.key", '-out', "$data{2}/server.crt");
	configure(2, 'ssl = on');
	$proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", more_ports => ['session'],
		options => [ '--pool-mode', 'transaction', '--pool-size', 3, '--directory', "$sockets/proxy" ]);
	eventually(sub { client('read')->query('SELECT pg_is_in_recovery(), ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()') },
		't|t', 'readers reach the standby over TLS');
	$proxy->wait_for_roles($cluster, $_) for 1, 2;
	return;
}

sub harmless_state
{
	my $client = client('write', application_name => 'web', TimeZone => 'Asia/Tokyo');

	for my $sql (
		"BEGIN; SET LOCAL work_mem = '9MB'; SET LOCAL ROLE staff; SELECT set_config('app.tenant', 'a', true); COMMIT",
		'BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION READ ONLY; COMMIT',
		"BEGIN; SET work_mem = '9MB'; LISTEN jobs; CREATE TEMP TABLE t (); ROLLBACK",
		'BEGIN; SAVEPOINT s; CREATE TEMP TABLE t (); ROLLBACK TO s; COMMIT',
		"CREATE FUNCTION tuned() RETURNS int SET work_mem = '9MB' RETURN 1; SELECT tuned()",
		"SET work_mem = '9MB'; RESET work_mem; SET ROLE NONE; SET TIME ZONE 'UTC'",
		'SELECT pg_advisory_xact_lock(1), pg_advisory_lock(2), pg_advisory_unlock(2)',
		'CREATE TEMP TABLE t (id serial PRIMARY KEY, note text) ON COMMIT DROP',
		'CREATE MATERIALIZED VIEW m AS SELECT 1 a; CREATE UNIQUE INDEX ON m (a); REFRESH MATERIALIZED VIEW CONCURRENTLY m',
		'BEGIN; DECLARE c CURSOR FOR SELECT 1; DECLARE d CURSOR WITH HOLD FOR SELECT 1; CLOSE d; COMMIT',
		'DISCARD ALL')
	{
		unlike($client->query($sql) . $client->{notices}, qr/ERROR|LOST|WARNING/, "no warning for: $sql");
	}
	is(client('session')->query("LISTEN jobs; SET work_mem = '9MB'"), '', 'session mode allows session state');
	is(finding(1), '', 'neither harmless statements nor session mode cause a finding');
	$client->query('SET search_path = public');
	is($client->{notices} =~ /SET search_path/ ? 1 : 0, $version < 120 ? 1 : 0, 'search_path is reported only if PgBouncer does not track it');
	return;
}

sub session_state
{
	my @kinds = (
		[ 'SET', "SET app.tenant = 'a'", "PERFORM set_config('app.tenant', 'a', false)" ],
		[ 'SET ROLE', 'SET ROLE staff' ],
		[ 'LISTEN', 'LISTEN jobs' ],
		[ 'advisory lock', 'SELECT pg_advisory_lock(1)', 'PERFORM pg_try_advisory_lock_shared(2)' ],
		[ 'temporary table', 'CREATE TEMP TABLE t AS SELECT 1' ],
		[ 'cursor WITH HOLD', 'DECLARE c CURSOR WITH HOLD FOR SELECT 1' ],
		[ 'PREPARE', 'PREPARE p AS SELECT 1' ]);
	my $all = join ', ', map { $_->[0] } @kinds;

	for my $role (qw(plain nested))
	{
		for my $kind (@kinds)
		{
			my ($name, $sql, $in_function) = @$kind;
			my $client = client('write', user => $role);

			$sql = 'DO $$ BEGIN ' . ($in_function // "EXECUTE '$sql'") . '; END $$' if $role eq 'nested';
			like($client->query($sql) . $client->{notices}, qr/\AWARNING: +role "$role" .*: $name.*HINT: .*session mode/s, "a warning and no error for: $sql");
			$client->query($_) for 'DISCARD ALL', $sql;
		}
		like(finding(1), qr/role "$role" \($all\)/, "the finding names role $role and each kind");
		is(scalar(() = slurp("$data{1}.log") =~ /role "$role" has left/g), scalar @kinds, "the log has one warning for each kind of role $role");
	}
	client('read', user => 'reader')->query('SELECT pg_advisory_lock(1)');
	eventually(sub { finding(1) }, qr/node2 .* role "reader" \(advisory lock\)/, "the primary shows a standby's finding");
	return;
}

sub silencing
{
	is(client()->query("SET pgraft.ignore_session_state = 'all'"), 'ERROR 42501', 'a client cannot silence the finding');
	like(($cluster->try_query(1, "SET pgraft.ignore_session_state = 'lock'"))[2], qr/22023/, 'an unknown kind is refused');
	$cluster->query(1, 'ALTER ROLE plain SET pgraft.ignore_session_state = set, role');
	eventually(sub { client('write', user => 'plain')->query("SET app.tenant = 'a'"); finding(1) },
		qr/role "plain" \(LISTEN/, "a role's setting silences the kinds that it lists");
	like(finding(1), qr/role "nested" \(SET,/, "a role's setting does not silence other roles");
	configure($_, "pgraft.ignore_session_state = 'all'") for 1, 2;
	eventually(sub { finding(1) }, '', "the servers' setting silences all roles");
	$proxy->wait_for_roles($cluster, $_) for 1, 2;
	return;
}

sub unnamed
{
	my ($which) = @_;
	my @clients = map { client($which) } 0 .. 4;
	my ($one, $two) = @clients;

	$clients[$_]->prepare('', "SELECT $_ || \$1") for 0, 1;
	is($one->call('', 'a') . $two->call('', 'b'), '0a1b', "$which: each client binds its own unnamed statement");
	is($one->call('', 'a'), MISSING, "$which: a second execution does not get the other client's");
	$two->exchange(parse('', 'BEGIN'), bind_to(''), EXECUTE, parse('', 'COMMIT'), bind_to(''), EXECUTE);
	is($one->call(''), MISSING, "$which: an unnamed utility statement expires, too");
	$one->query('BEGIN');
	$one->prepare('', 'SELECT $1::text');
	is($one->call('', 'a') . $one->call('', 'b') . $one->query('COMMIT'), 'ab', "$which: a transaction can execute it twice");
	$one->post(parse('', 'SELECT $1::text'), map { (bind_to('', $_), EXECUTE, SYNC) } qw(a b));
	is($one->answer . $one->answer, 'ab', "$which: a pipeline can execute it twice");
	is(join('', map { $_->prepare('', 'SELECT $1::int') . $_->call('', 'x') } @clients), 'ERROR 22P02' x 5, "$which: a failed Bind frees the backend");
	is(join('', map { $_->prepare('', 'SELECT 1') . $_->query('SELECT 2') } @clients), '2' x 5, "$which: another query frees the backend");
	return;
}

# The reply ends at each byte around the sizes of PgBouncer's and PostgreSQL's buffers.
sub description_sizes
{
	my ($which) = @_;
	my ($one, $two) = (client($which), client($which));
	my @wrong;

	for my $size (map { $_ - 60 .. $_ } 1000, 4096, 8192, 16384)
	{
		my @columns = (('1 a') x (int($size / 20) - 1), '1 ' . 'b' x (1 + $size % 20));

		$one->prepare('', 'SELECT ' . join(',', @columns));
		$two->exchange(parse('', 'SELECT 2'), bind_to(''), EXECUTE);
		push @wrong, $size if $one->call('') !~ /^1\|/;
	}
	is("@wrong", '', "$which: a description of any size keeps the backend pinned");
	return;
}

sub abandoned_pins
{
	my $idler = client();

	client()->prepare('', 'SELECT 1') for 1 .. 4;
	is(client()->call(''), MISSING, 'clients that disconnect while pinned leave no statement, and free the pool');
	$idler->exchange(parse('', "SET idle_in_transaction_session_timeout = '100ms'"), bind_to(''), EXECUTE, parse('', 'SELECT 1'));
	is($idler->answer, 'ERROR 25P03', 'a client that idles while pinned is disconnected');
	return;
}

sub named
{
	my ($which) = @_;
	my ($one, $two) = (client($which), client($which, DateStyle => 'German'));

	is($one->prepare('1', 'SELECT 1') . $two->prepare('1', 'SELECT 2'), '', "$which: two clients prepare the same name");
	is($one->call('1') . $two->call('1') . $one->call('1'), '121', "$which: each executes its own named statement");
	is($one->query('PREPARE p AS SELECT 1') . $two->query('PREPARE p AS SELECT 2'), '', "$which: two clients PREPARE the same name");
	is(join('', map { $_->query('EXECUTE p') } $one, $two, $two), '122', "$which: EXECUTE runs the client's own statement");
	is(client($which)->query('EXECUTE p'), MISSING, "$which: a new client inherits no statement");
	is($two->query('SHOW DateStyle'), 'German, DMY', "$which: a client keeps its DateStyle");
	is($two->query('RESET ALL') . client($which)->query('EXECUTE p'), MISSING, "$which: RESET ALL exposes no statement");

	my $busy = occupy($which);
	is($two->query('DEALLOCATE p; PREPARE p AS SELECT 3') . $two->query('EXECUTE p'), '3', "$which: a client reuses the name on another backend");
	is($one->query('EXECUTE p'), MISSING, "$which: the first client does not get that statement");
	$busy->query('COMMIT');
	is($two->query('EXECUTE p'), MISSING, "$which: the name does not get its former meaning back");
	return;
}

sub hidden_statements
{
	my ($one, $two) = (client(), client());

	$one->query('CREATE VIEW v AS SELECT 1 a; PREPARE p AS TABLE v; EXECUTE p');
	$two->query('CREATE OR REPLACE VIEW v AS SELECT 2 a; DEALLOCATE p; DEALLOCATE ALL');
	is($one->query('EXECUTE p'), '2', "a statement sees another client's DDL, and survives its DEALLOCATE");
	$two->query(join ';', map { "PREPARE p$_ AS SELECT $_" } 1 .. 1000);
	client()->query('SELECT 1');
	is($two->query('EXECUTE p1') . $one->query('EXECUTE p'), '1' . MISSING, 'a backend keeps only the newest statements of other clients');
	return;
}

sub deallocate
{
	migrate('CREATE TABLE orders (id int)');
	for my $what ('pdo_stmt_00000001', 'PREPARE unknown', 'ALL')
	{
		my $php = client();

		$php->query('BEGIN');
		$php->prepare('pdo_stmt_00000001', 'INSERT INTO orders VALUES ($1)');
		$php->call('pdo_stmt_00000001', 1);
		is(join('', map { $php->query($_) } "DEALLOCATE $what", 'COMMIT', "DEALLOCATE $what", 'DELETE FROM orders RETURNING id'),
			'1', "DEALLOCATE $what loses no transaction");
	}
	is(client('session')->query('DEALLOCATE unknown'), MISSING, 'session mode refuses an unknown name');
	like(($cluster->try_query(1, 'DEALLOCATE unknown'))[2], qr/26000/, 'a direct session refuses an unknown name');
	return;
}

sub result_types
{
	my ($which) = @_;
	my $t = "${which}_t";

	migrate("CREATE TABLE $t AS SELECT 1 a, 2 b; CREATE VIEW ${t}_v AS SELECT 1 a; CREATE FUNCTION ${t}_f() RETURNS int RETURN 1;"
		  . "CREATE FUNCTION ${t}_rows() RETURNS SETOF $t LANGUAGE sql AS 'TABLE $t'");
	for my $case (
		[ "TABLE $t", "ALTER TABLE $t ADD c int DEFAULT 3", '1|2|3' ],
		[ "TABLE $t", "ALTER TABLE $t DROP a", '2|3' ],
		[ "TABLE $t", "ALTER TABLE $t ALTER b TYPE real USING 2.5", '2.5|3' ],
		[ "SELECT * FROM ${t}_rows()", "ALTER TABLE $t ADD d int DEFAULT 4", '2.5|3|4' ],
		[ "TABLE ${t}_v", "CREATE OR REPLACE VIEW ${t}_v AS SELECT 1 a, 2 b", '1|2' ],
		[ "SELECT ${t}_f()", "DROP FUNCTION ${t}_f; CREATE FUNCTION ${t}_f() RETURNS text RETURN 'x'", 'x' ])
	{
		my ($sql, $change, $rows) = @$case;
		my ($old, $new, $libpq) = map { client($which) } 1 .. 3;

		$old->prepare('s', $sql);
		migrate($change);
		is($libpq->exchange(parse('s', $sql), bind_to('s'), DESCRIBE_PORTAL, EXECUTE), $rows, "a new client that describes the portal works after $change");
		is($new->prepare('s', $sql) . $new->call('s'), $rows, "a new client that describes the statement works after $change");
		next if $version < 121 && $sql =~ /_rows/;    # PostgreSQL keeps the old columns of a client's own statement
		is($old->call('s'), STALE, "a client with the old description fails after $change");
		next if $version < 121;
		my $busy = occupy($which);
		is($old->call('s') . $new->call('s'), STALE . $rows, "another backend tells them apart after $change");
	}
	old_driver($which, $t);
	return;
}

sub old_driver
{
	my ($which, $table) = @_;
	my $old = client($which);

	$old->prepare($_, "TABLE $table -- $_") for qw(first second);
	migrate("ALTER TABLE $table DROP d");
	is($old->exchange(message('B', pack('xZ*n*', 'first', 0, 0, 3, 0, 0, 0)), EXECUTE), STALE, "$which: a Bind with formats for the old columns fails");
	like($old->{error}, qr/^RRevalidateCachedQuery$/m, "$which: drivers can recognize the error of that Bind");
	is($old->prepare('again', "TABLE $table -- first") . $old->call('again'), '2.5|3', "$which: the client recovers by preparing again");
	is($old->call('second'), STALE, "$which: its other statement still fails");
	like($old->{error}, qr/^RRevalidateCachedQuery$/m, "$which: drivers can recognize the error of that statement");
	return;
}

sub parameter_types
{
	my $insert = sub { client()->exchange(parse('i', 'INSERT INTO events VALUES ($1, $2)'), bind_to('i', 1, '2020-01-02 03:00'), EXECUTE) };

	migrate('CREATE TABLE events (id int, at date)');
	$insert->();
	migrate('ALTER TABLE events ALTER id TYPE bigint');
	is($insert->(), '', 'a wider integer parameter causes no error');
	migrate('TRUNCATE events; ALTER TABLE events ALTER at TYPE timestamp');
	is($insert->(), $version < 121 ? '' : STALE, 'a parameter is not read with a former type that would truncate it');
	is($insert->() . client()->query('SELECT DISTINCT extract(hour FROM at) FROM events'), '3', 'the next attempt stores the whole value');
	return;
}

sub repeated_migration
{
	my $client = client();
	my $n = 0;

	migrate('CREATE TABLE undone AS SELECT 1 a');
	for my $type (qw(real int real))
	{
		$client->prepare('s' . ++$n, 'TABLE undone');
		migrate("ALTER TABLE undone ALTER a TYPE $type");
	}
	is($client->call("s$n"), STALE, 'a description from before a migration was undone and repeated does not count');
	return;
}

sub tenants
{
	$cluster->query(1, 'GRANT CREATE ON DATABASE postgres TO shop');
	migrate("CREATE SCHEMA a; CREATE SCHEMA b; CREATE TABLE a.item AS SELECT 1 x; CREATE TABLE b.item AS SELECT 'two' x");
	my @clients = map { client('write', search_path => $_) } qw(a b a);

	$_->prepare('s', 'TABLE item') for @clients;
	is(join('', map { $_->call('s') } @clients[ 1, 2, 1, 2 ]), 'two1two1', 'tenants whose tables differ share a statement');
	is($clients[1]->query('SET search_path = a') . $clients[1]->call('s'), STALE, "a client does not decode rows with another schema's description");
	return;
}

sub switchover
{
	my ($pinned, $one, $two) = map { client() } 1 .. 3;
	my $output = '';

	$one->query('PREPARE p AS SELECT 1');
	$pinned->prepare('', 'INSERT INTO orders VALUES ($1) RETURNING id');
	my $offset = length $proxy->said;
	my $command = IPC::Run::start([ 'pgraftctl', 'switchover', '--yes', 2, '-d', $cluster->connection(1) ], '>&', \$output);
	$cluster->wait_until('the proxy pauses', sub { substr($proxy->said, $offset) =~ /PAUSE command/ });
	is($pinned->call('', 7), '7', 'a switchover waits for the Bind of a pinned client');
	ok($command->finish, 'the switchover succeeds') or diag($output);
	is($two->query('PREPARE p AS TABLE orders; EXECUTE p'), '7', 'the new primary has its row');
	is($one->query('EXECUTE p'), MISSING, "a client does not get another's statement on the new primary");
	return;
}
