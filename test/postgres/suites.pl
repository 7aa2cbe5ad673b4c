# Copyright (c) 2026, pgraft contributors

# PostgreSQL with pgraft is still PostgreSQL.  Its own regression and isolation suites give the same
# results on the primary of three members as on a plain server, and after a switchover all members have
# the tables that the suites have left.  "make test-cassert" runs this.

use strict;
use warnings FATAL => 'all';

use File::Basename qw(dirname);
use PgraftCtl;
use PgraftServer;
use PgraftSystem qw(append slurp succeeded);
use PostgreSQL::Test::Utils;
use Test::More;

use constant SETTINGS => "max_prepared_transactions = 10\nrestart_after_crash = off\n";

# the tested pg_config is a copy, and the suites are beside the original
my $suites = dirname((run_command([ $ENV{PG_CONFIG}, '--bindir' ]))[0]) . '/share/suites';
my %suite = (
	regress => { program => $ENV{PG_REGRESS}, schedule => 'parallel_schedule', database => 'regression' },
	isolation => {
		program => dirname($ENV{PG_REGRESS}) . '/../isolation/pg_isolation_regress',
		schedule => 'isolation_schedule', database => 'isolation_regression' });

die "there is no $suites: run \"make test-cassert\"\n" if !-d $suites;
set_up('suites');
$cluster->expect_failovers(switchover => 1);
my %plain = on_plain_server();

form_cluster();
is($cluster->query(1, 'SHOW debug_assertions'), 'on', 'the server has assertions');
for my $name (qw(regress isolation))
{
	is_deeply(run_suite($name, 'primary', $cluster->node(1)), $plain{$name}, "$name: the primary has the results of a plain server");
}
compare_members();
unlike($cluster->node($_)->log_content, qr/TRAP:|PANIC:|terminated by signal/, "no process of member $_ has crashed") for 1 .. 3;
done_testing();

# Runs both suites without pgraft, and returns name => results.
sub on_plain_server
{
	my $server = PgraftServer->new('plain');

	$server->run('initdb', qw(-A trust -N -D), $server->data_dir);
	$server->configure_socket(SETTINGS . "listen_addresses = ''");
	$server->start;
	my %results = map { $_ => run_suite($_, 'plain', $server) } qw(regress isolation);

	$server->stop;
	return %results;
}

sub form_cluster
{
	succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
	append("$data{1}/postgresql.conf", SETTINGS);
	$cluster->node(1)->restart;
	succeeds([ 'join', member_options($_), '--from', "host=$sockets port=$port{1}" ], qr/Member $_/, "join of member $_") for 2, 3;
	$cluster->wait_stable(primary => 1);
	return;
}

# Runs a suite against a server, checks that all its tests pass, and returns { test => 'ok' or 'FAILED' }.
sub run_suite
{
	my ($name, $place, $server) = @_;
	my ($input, $output) = ("$suites/$name", "$directory/$name-$place");
	my $schedule = "$input/$suite{$name}{schedule}";
	my @tests = map { split } slurp($schedule) =~ /^test: (.*)/mg;

	mkdir($output) or die "could not create \"$output\": $!";
	my $passed = succeeded("$output/said", $suite{$name}{program}, '--bindir=', "--inputdir=$input", "--dlpath=$input", "--outputdir=$output",
		"--schedule=$schedule", '--host=' . $server->host, '--port=' . $server->port);
	my $said = slurp("$output/said");

	# "ok 1 - name" from 16 on, "name ... ok" before
	my %results = map { $_ => $said =~ /^ok \d+ +[-+] \Q$_\E | \Q$_\E +\.\.\. ok/m ? 'ok' : 'FAILED' } @tests;
	my @failed = grep { $results{$_} ne 'ok' } @tests;

	ok($passed && @tests && !@failed, "$name: all tests pass on the $place server")
	  or diag("failed: @failed\n", substr(slurp("$output/regression.diffs") || $said, 0, 20_000));
	diag("$name on the $place server: " . (@tests - @failed) . ' of ' . @tests . ' tests pass');
	return \%results;
}

sub compare_members
{
	$cluster->wait_stable(primary => 1);
	my $before = tables(1);

	cmp_ok(scalar keys %$before, '>', 100, 'the suites have left tables to compare');
	diag('comparing ' . keys(%$before) . ' tables');
	succeeds([ 'switchover', 2, '--yes', '-d', $cluster->connection(1) ], qr/primary/, 'switchover');
	$cluster->wait_stable(primary => 2);
	is_deeply(tables($_), $before, "after the switchover, member $_ has the rows that the old primary had") for 1 .. 3;
	return;
}

# Returns { table => its number of rows and their digest } for what replication carries: logged tables,
# materialized views and large objects.
sub tables
{
	my ($id) = @_;
	my %tables;

	for my $database (map { $_->{database} } values %suite)
	{
		my ($status, $rows, $errors) = $cluster->node($id)->psql($database, <<'SQL');
SELECT format('SELECT %L, count(*), md5(string_agg(digest, '''' ORDER BY digest)) FROM (SELECT md5(ROW(t.*)::text) digest FROM ONLY %s t) d',
	current_database() || '.' || oid::regclass, oid::regclass)
FROM pg_class WHERE relkind IN ('r', 'm') AND relpersistence = 'p' AND relispopulated AND (oid >= 16384 OR relname = 'pg_largeobject')
\gexec
SQL
		die "could not read the tables of member $id: $errors\n" if $status != 0;
		%tables = (%tables, $rows =~ /^(.*)\|(\d+\|\w*)$/mg);
	}
	return \%tables;
}
