# Copyright (c) 2026, pgraft contributors

# "pgraftctl drill" on servers without pgraft.  It counts lost commits exactly, proves a second primary, and
# has no verdict without its final check.  It is safe for other tables and for publications, and cleans up.

use strict;
use warnings FATAL => 'all';

use IO::Socket::INET;
use PgraftCtl qw(pgraftctl refused);
use PgraftDrill;
use PgraftEventually;
use PgraftServer;
use PgraftSession;
use Test::More;
use Time::HiRes qw(time);

use constant TABLES => PgraftDrill::TABLES;

my ($one, $two) = map { PgraftServer->new($_) } qw(one two);

for my $server ($one, $two)
{
	$server->init('plain', allows_streaming => 1);
	$server->start;
	sql($server, q{CREATE ROLE "o'app" LOGIN});
}
my $app = at($one);

refusals();
healthy();
publications();
leftovers();
objects_of_others();
slow_login();
slow_check();
no_recovery();
no_answer();
no_table();
deleted_rows();
dropped_table();
two_primaries();
former_primary();
frozen_server();
no_final_check();
done_testing();

sub sql { my ($server, $sql) = @_; return $server->safe_psql('postgres', $sql); }
sub table_on { my ($server) = @_; return sql($server, 'SELECT oid::regclass ' . TABLES); }

sub at
{
	my @servers = @_;

	return 'host=' . join(',', map { $_->host } @servers) . ' port=' . join(',', map { $_->port } @servers)
	  . q{ dbname=postgres user='o\'app' password=hush-hush};
}

sub holds
{
	my ($server, $condition) = @_;

	PgraftEventually::poll(sub { (($server->execute("SELECT $condition", seconds => 60, connect_seconds => 60))[1] // '') =~ /^t/ }) or die "never true: $condition\n";
	return;
}

# Waits until a route has written 5 more rows on a server.
sub writes
{
	my ($server, $route) = @_;

	holds($server, 'count(*) = 1 ' . TABLES);
	my $rows = 'FROM ' . table_on($server) . " WHERE route = $route";

	return holds($server, 'count(*) >= 5 + ' . sql($server, "SELECT count(*) $rows") . " $rows");
}

sub refusals
{
	refused([ 'drill', '-d', 'postgresql://app:hush-hush@[::1/shop' ], 2, qr/\A[^\n]*invalid connection string in option --dbname\n\z/,
		'an invalid URI with a password');
	refused([ 'drill', '-d', $app, '--admin', 'db1' ], 2, qr/--admin needs --switchover/, 'a login without switchovers');
	refused([ 'drill', '-d', "$app dbname=none" ], 3, qr/database "none" does not exist/, 'a failed login');
	refused([ 'drill', '-d', "$app options=-cdefault_transaction_read_only=on" ], 3, qr/is read-only/, 'a read-only session');
	refused([ 'drill', '-d', $app, '--switchover', '--yes' ], 3, qr/pgraft/, 'switchovers without pgraft');

	my ($code, undef, $error) = pgraftctl('drill', '-d', $app);
	my ($grant) = $error =~ /may not create a table.*as its owner: (.*)$/s;

	ok($code == 3 && $grant, 'a role that may create no table is told what to grant') or die "$error\n";
	sql($_, $grant) for $one, $two;
	return;
}

sub healthy
{
	my ($code, $said, $error) = pgraftctl('drill', '--duration', 1, '-d', "$app options='-csearch_path= -csynchronous_commit=off'");

	is($code, 0, 'the drill passes with the privilege of its hint, and without a search path');
	like($said, qr/^Lost commits: +0\n.*^Second primary: +not checked\n\nVerdict: passed/ms, 'one address leaves a second primary unchecked');
	like($said, qr/synchronous_commit = off/, 'the report mentions asynchronous commits');
	unlike("$said$error", qr/hush/, 'the output has no password');
	is(table_on($one), '', 'the table is gone after the duration');

	my $drill = PgraftDrill->new(at($one, $one) =~ s{,}{/.,}r . ' options=-cdefault_transaction_isolation=serializable');

	writes($one, $_) for 1, 2;
	my ($verdict, $report) = $drill->verdict('HUP');
	is($verdict, '0|passed|0|not checked', 'two routes to one server are not two primaries');
	is_deeply([ $report->{stale_reads}, @{ $report->{errors} } ], [0], 'its clients do not disturb each other');
	is(table_on($one), '', 'the table is gone after the loss of the terminal');
	return;
}

sub publications
{
	sql($one, 'CREATE PUBLICATION everything FOR ALL TABLES');
	refused([ 'drill', '-d', $app, '--duration', 1 ], 3, qr/publication "everything".*another database/s, 'a publication of all tables');
	sql($one, 'DROP PUBLICATION everything; CREATE PUBLICATION one_schema FOR TABLES IN SCHEMA pgraft_drill');
	refused([ 'drill', '-d', $app, '--duration', 1 ], 3, qr/publication "one_schema"/, 'a publication of the schema');
	sql($one, 'DROP PUBLICATION one_schema');
	is(table_on($one), '', 'a refused drill leaves no table');
	return;
}

sub leftovers
{
	my $running = PgraftDrill->new($app);
	my $kept = table_on($one);
	my $killed = PgraftDrill->new(at($one, $two));
	my @others = map { 'pgraft_drill.pgraft_drill_' . $_ x 16 } qw(a b c d);
	my $label = sub { "'pgraft_drill_" . $_[0] x 16 . " is a scratch table of pgraftctl drill: process 1/1 on elsewhere since 1'" };

	writes($two, 2);
	$killed->signal('KILL');
	$killed->finish;
	sql($one, qq{SET ROLE "o'app"; } . join('', map { "CREATE TABLE $_ (written_at timestamptz); " } @others)
		  . "COMMENT ON TABLE $others[1] IS " . $label->('f') . "; COMMENT ON TABLE $others[2] IS " . $label->('c')
		  . "; COMMENT ON TABLE $others[3] IS " . $label->('d') . "; INSERT INTO $others[2] VALUES (now())");
	$running->signal('STOP');
	pgraftctl('drill', '--duration', '0.1', '-d', at($one, $two));
	$running->signal('CONT');
	is(join(' ', sort split /\n/, table_on($one)), join(' ', sort $kept, @others[ 0 .. 2 ]),
		"the next drill removes abandoned tables, but neither a user's nor those of running drills");
	is(table_on($two), '', 'the next drill removes what kill -9 left on a second primary');
	sql($one, 'DROP TABLE ' . join(', ', @others[ 0 .. 2 ]));
	is(($running->verdict('INT'))[0], '0|passed|0|not checked', 'another drill does not disturb a running one');
	return;
}

# Another role could put its own code behind the name of its table, or of any table in its schema.
sub objects_of_others
{
	my $name = 'pgraft_drill_' . 'e' x 16;

	sql($one, qq{CREATE ROLE guest LOGIN; CREATE TABLE $name (written_at timestamptz); ALTER TABLE $name OWNER TO "o'app";}
		  . "COMMENT ON TABLE $name IS '$name is a scratch table of pgraftctl drill: process 1/1 on elsewhere since 1'");
	my $session = PgraftSession->new($one->connstr('postgres'));

	$session->say("BEGIN; LOCK $name;");
	holds($one, "count(*) = 1 FROM pg_locks WHERE relation = '$name'::regclass");
	is((pgraftctl('drill', '--duration', 1, '--timeout', 20, '-d', $app))[0], 0, 'a locked table of an earlier drill does not hold up the next');
	sql($one, "SELECT pg_terminate_backend($session->{pid}, 60000)");
	$session->end;

	sql($one, q{ALTER SCHEMA pgraft_drill OWNER TO guest});
	like(PgraftDrill->new($one->connstr('postgres'))->report('INT')->{table}, qr/^public\./, "a superuser's drill avoids another role's schema");
	is(table_on($one), $name, "a superuser's drill leaves another role's table alone");

	my ($grant) = (pgraftctl('drill', '--duration', 1, '-d', $app))[2] =~ /as its owner: (.*)$/s;

	ok($grant, "the privilege to create tables in another role's schema is not enough");
	sql($one, $grant // '');
	is((pgraftctl('drill', '--duration', 1, '-d', $app))[0], 0, "the hint works although that schema has the drill's name");
	sql($one, "ALTER SCHEMA pgraft_drill OWNER TO current_user; DROP TABLE IF EXISTS $name");
	return;
}

sub slow_login
{
	my $silent = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 100) or die "could not listen: $!\n";
	my $drill = PgraftDrill->new($app =~ s/host=/host=127.0.0.1,/r =~ s/port=/'port=' . $silent->sockport . ','/er . ' connect_timeout=3');
	my $report = $drill->report('INT');

	cmp_ok($report->{longest_outage_seconds}, '<', $report->{seconds} - 1.5, 'the first login is no outage, even if it waits for a silent host');
	return;
}

# Runs PL/pgSQL before each further row of a route.  The final check writes as route -1.
sub on_write
{
	my ($route, $code) = @_;

	return sql($one, "CREATE OR REPLACE FUNCTION on_write() RETURNS trigger LANGUAGE plpgsql AS \$\$ BEGIN $code; RETURN NEW; END \$\$;"
		  . 'CREATE TRIGGER t BEFORE INSERT ON ' . table_on($one) . " FOR EACH ROW WHEN (NEW.route = $route) EXECUTE FUNCTION on_write()");
}

sub slow_check
{
	my $drill = PgraftDrill->new("$app options=-cstatement_timeout=5s", '--timeout', 120);

	sql($one, 'CREATE SEQUENCE attempts; GRANT ALL ON attempts TO PUBLIC');
	on_write(-1, q{PERFORM pg_sleep(CASE nextval('public.attempts') WHEN 1 THEN 600 ELSE 5.5 END)});
	is(($drill->verdict('INT'))[0], '0|passed|0|not checked', "after Ctrl-C, the final check has --timeout, and not the role's statement_timeout");
	is(table_on($one), '', 'an attempt that was given up does not block the drop');
	return;
}

sub no_recovery
{
	my $drill = PgraftDrill->new($app);

	on_write(0, 'RAISE read_only_sql_transaction');
	$drill->tells(qr/error 25006/);
	my ($verdict, $report) = $drill->verdict('INT');
	is($verdict, '3|inconclusive|0|not checked', 'a drill whose application never writes again does not pass');
	like($report->{reason}, qr/did not write again/, 'the report gives that reason');
	unlike("@{ $report->{notes} }", qr/keepalives/, 'it does not advise keepalives after errors');
	return;
}

sub no_answer
{
	my $drill = PgraftDrill->new($app);

	on_write(0, 'PERFORM pg_sleep(600)');
	$one->poll_query_until('postgres', "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND now() - query_start > '2 s'")
	  or die 'the commit does not hang';
	my ($verdict, $report) = $drill->verdict('INT');
	is($verdict, '3|inconclusive|0|not checked', 'a drill whose application hangs does not pass');
	like("@{ $report->{notes} }", qr/neither an answer nor an error.*keepalives_idle=1/, 'the report advises keepalives');
	sql($one, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'; DROP TABLE " . table_on($one));
	return;
}

sub no_table
{
	sql($two, q{REVOKE CREATE ON SCHEMA pgraft_drill FROM "o'app"});
	my $drill = PgraftDrill->new(at($one, $two));

	PgraftEventually::poll(sub { $drill->errors =~ /STALE READ/ });
	is(($drill->verdict('INT'))[0], '1|failed|0|not checked', "a writable server without the drill's table is stale");
	sql($two, q{GRANT CREATE ON SCHEMA pgraft_drill TO "o'app"});
	return;
}

sub deleted_rows
{
	my $drill = PgraftDrill->new($app);

	writes($one, 0);
	sql($one, 'DELETE FROM ' . table_on($one) . ' WHERE number IN (1, 3, 4)');
	is(($drill->verdict('TERM'))[0], '1|failed|3|not checked', 'the final check finds old rows that have vanished');
	is(table_on($one), '', 'the table is gone after a failed drill');
	return;
}

sub dropped_table
{
	my $drill = PgraftDrill->new($app);
	my $table = table_on($one);
	my ($rows) = sql($one, "BEGIN; LOCK $table; SELECT count(*) FROM $table; DROP TABLE $table; COMMIT") =~ /(\d+)/;

	writes($one, 0);
	my ($verdict, $report) = $drill->verdict('INT');
	is($verdict, "1|failed|$rows|not checked", 'the rows of a vanished table are lost, and later ones are not');
	is("$report->{errors}[0]{sqlstate} $report->{failed_commits}", '42P01 1', 'the commit that found no table has failed');
	cmp_ok($report->{stale_reads}, '>', 0, 'the next read is stale');
	return;
}

sub two_primaries
{
	sql($two, <<'SQL');
CREATE TABLE dropped (n bigint);
CREATE FUNCTION count_rows() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE t regclass := (SELECT oid FROM pg_class WHERE relname ~ '^pgraft_drill_' AND relkind = 'r');
BEGIN EXECUTE format('INSERT INTO public.dropped SELECT count(*) FROM %s', t); END $$;
CREATE EVENT TRIGGER count_rows ON ddl_command_start WHEN TAG IN ('DROP TABLE') EXECUTE FUNCTION count_rows();
SQL
	my $drill = PgraftDrill->new(at($one, $two) . ' target_session_attrs=read-write');

	$drill->tells(qr/SECOND PRIMARY/);
	writes($two, 2);
	my ($verdict, $report) = $drill->verdict('INT');
	my $lost = sql($two, 'SELECT n FROM dropped') - $report->{unknown_commits} + $report->{unknown_committed};
	is($verdict, "1|failed|$lost|found", 'two writable servers fail, and the commits of the second are lost');
	is(table_on($one) . table_on($two), '', 'the table is gone on both primaries');
	sql($two, 'DROP EVENT TRIGGER count_rows');
	return;
}

# The second server becomes what a former primary is whose standbys have left: it reads, and its commits hang.
sub former_primary
{
	sql($two, q{ALTER SYSTEM SET default_transaction_read_only = on; SELECT pg_reload_conf()});
	holds($two, q{current_setting('default_transaction_read_only')::bool});
	my $drill = PgraftDrill->new(at($two, $one) . ' target_session_attrs=read-write');

	writes($one, 2);
	is(($drill->verdict('INT'))[0], '0|passed|0|none', 'a read-only server is neither stale nor a second primary');

	$drill = PgraftDrill->new(at($two, $one) . ' target_session_attrs=read-write');
	my $table = table_on($one);

	writes($one, 2);
	sql($two, qq{SET default_transaction_read_only = off;\nCREATE TABLE $table (route int, number bigint);\nALTER TABLE $table OWNER TO "o'app"});
	$two->append_conf('postgresql.auto.conf', "default_transaction_read_only = off\nsynchronous_standby_names = 'gone'");
	$two->restart;
	$drill->tells(qr/STALE READ/);
	holds($two, q{count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'});
	my ($verdict, $report) = $drill->verdict('INT');
	is($verdict, '1|failed|0|none', 'a server that cannot commit is no second primary, and does not answer the final check');
	is($report->{unknown_commits} > 0 && $report->{stale_reads} > 0, 1, 'its commit is unknown, and its reads are stale');
	$two->stop('immediate');
	return;
}

sub frozen_server
{
	my $drill = PgraftDrill->new($app);
	my @pids = $one->processes;

	kill('STOP', @pids);
	my $frozen = time();
	$drill->tells(qr/no commit for 1 s/);
	my $seconds = time() - $frozen;
	kill('CONT', @pids);
	$drill->tells(qr/after an outage/);

	my $session = PgraftSession->new($one->connstr('postgres'));
	my $blocked = q{FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query ~ 'INSERT'};

	$session->say('BEGIN; LOCK ' . table_on($one) . ';');
	holds($one, "count(*) = 1 $blocked");
	sql($one, "SELECT pg_terminate_backend(pid, 60000) $blocked; SELECT pg_terminate_backend($session->{pid})");
	$session->end;
	$drill->tells(qr/"error .*after an outage/s);

	my ($verdict, $report) = $drill->verdict('INT');
	is($verdict, '0|passed|0|not checked', 'outages without a loss pass');
	cmp_ok($report->{longest_outage_seconds}, '>', $seconds - 0.1, 'a hanging commit is an outage, during which the progress goes on');
	is("$report->{unknown_commits} $report->{errors}[0]{sqlstate}", '1 57P01', 'the commit of a terminated session is unknown, with its SQLSTATE');
	return;
}

sub no_final_check
{
	my $drill = PgraftDrill->new($app, '--timeout', 5);
	my @pids = $one->processes;

	kill('STOP', @pids);
	$drill->tells(qr/no commit for/);
	my ($verdict, $report) = $drill->verdict('INT');
	kill('CONT', @pids);
	is($verdict, '3|inconclusive|null|not checked', 'Ctrl-C ends a drill whose server hangs, without a verdict');
	ok(!$report->{outages}[-1]{ended}, 'its last outage has not ended');
	like($drill->errors, qr/could not drop table \Q$report->{table}\E/, 'it names the table that remains');
	return;
}
