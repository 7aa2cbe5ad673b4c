# Copyright (c) 2026, pgraft contributors

# "pgraftctl drill" passes on a healthy cluster: directly through a crash, and with switchovers directly and
# through the proxy in both modes.  It asks before the switchovers, and goes back after one that is refused.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftDrill;
use PgraftProxy;
use PgraftServer;
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();

set_up('drill');
$cluster->expect_failovers(crash => 1, switchover => 10);
$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->install_timers($data{1});
$cluster->query(1, "CREATE ROLE app LOGIN PASSWORD 'one'; GRANT CREATE ON SCHEMA public TO app; " . PgraftProxy::ROLE);
$cluster->run('pgraftctl', 'join', member_options($_), '--from', "host=$sockets port=$port{1}") for 2, 3;
$cluster->wait_stable(repair => 1);

my $login = 'user=app password=one';
my $direct = "host=127.0.0.1,127.0.0.1,127.0.0.1 port=$port{1},$port{2},$port{3} dbname=postgres $login target_session_attrs=read-write";
my @switch = ('--switchover', '--admin', "host=$sockets port=$port{1}");

refusals();
tour('directly', $direct, 'none', 2, 3, 1);
is($cluster->query(1, q{SELECT string_agg(node_name, ' ' ORDER BY number) FROM pgraft_changes WHERE reason = 'drill'}),
	'node2 node3 node1', 'the cluster records the drill as the reason of its switchovers');
$cluster->run('pgraftctl', 'maintenance', 3, 'on', '-h', $sockets, '-p', $port{1});
$cluster->eventually_is(1, q{SELECT tags ~ 'maintenance' FROM pg_stat_pgraft_ha_members WHERE node_id = 3}, 't', 'a member is in maintenance');
through_proxy($_) for qw(session transaction);
$cluster->run('pgraftctl', 'maintenance', 3, 'off', '-h', $sockets, '-p', $port{1});
$cluster->eventually_is(1, q{SELECT count(*) FROM pg_stat_pgraft_ha_members WHERE tags ~ 'maintenance'}, 0, 'the maintenance has ended');
$cluster->wait_stable(repair => 1);
refused_switchover();
early_interruption();
interruption();
crash();
done_testing();

sub stops { my ($report) = @_; return join ' ', map { "$_->{member}:$_->{outcome}" } @{ $report->{switchovers} }; }

sub refusals
{
	my ($code, $said, $error) = pgraftctl('drill', '-d', $direct, @switch);

	is($code, 3, 'switchovers need a confirmation');
	like("$said$error", qr/to node2, node3 and back to node1.*sessions.*unlogged tables.*--yes/s, 'the question says what they do');
	refused([ 'drill', '-d', $direct, '--switchover', '--yes' ], 3, qr/permission denied.*--admin/s, "switchovers with the application's role");

	my $other = PgraftServer->new('other');
	$other->init('plain');
	$other->start;
	refused([ 'drill', '-d', $other->connstr('postgres'), @switch, '--yes' ], 3, qr/not lead to the same cluster/, 'switchovers of another cluster');
	refused([ 'drill', '-d', $other->connstr('postgres'), '--switchover', '--yes' ], 3, qr/\A[^\n]*lacks the extension[^\n]*\n[^\n]*--admin/,
		'switchovers through a database without pgraft');
	$other->stop('immediate');
	is($cluster->query(1, 'SELECT count(*) ' . PgraftDrill::TABLES), 0, 'a drill that was not confirmed leaves no table');
	return;
}

sub tour
{
	my ($how, $conninfo, $second, @ids) = @_;
	my $drill = PgraftDrill->new($conninfo, @switch, '--yes');
	my ($verdict, $report) = $drill->verdict;

	is($verdict, "0|passed|0|$second", "the drill passes $how") or diag($drill->errors);
	is(stops($report), join(' ', map { "node$_:done" } @ids), "it goes to each candidate $how");
	is($cluster->wait_primary, 1, "it returns to the first primary $how");
	is($cluster->query(1, 'SELECT count(*) ' . PgraftDrill::TABLES), 0, "it drops its table $how");
	return $report;
}

sub through_proxy
{
	my ($mode) = @_;
	my $proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/$mode.log", options => [ '--pool-mode', $mode ]);

	$cluster->wait_until('the proxy admits the role', sub { $proxy->ask('write', $login) eq 'app' });
	my $report = tour("through the proxy in $mode mode", $proxy->connection('write', $login), 'not checked', 2, 1);

	like("@{ $report->{not_checked} }", qr/switchover to node3: .*maintenance/, "it names the member that it left out in $mode mode");
	$proxy->stop;
	return;
}

sub refused_switchover
{
	$cluster->query(1, q{ALTER FUNCTION pgraft_switchover SET role = app});
	my $drill = PgraftDrill->new($direct, @switch, '--yes');
	my ($verdict, $report) = $drill->verdict;

	is($verdict, '3|inconclusive|0|none', 'a refused switchover leaves the drill without a verdict') or diag($drill->errors);
	is(stops($report), 'node2:failed node3:skipped node1:done', 'after it, the drill only makes sure of the first primary');
	$cluster->query(1, 'ALTER FUNCTION pgraft_switchover RESET role');
	return;
}

sub locked
{
	my ($what) = @_;
	my $session = $cluster->session(1);

	$session->say("BEGIN; LOCK $what; SELECT 'locked';");
	$session->heard(qr/^locked/m, 60) or die "could not lock $what: $session->{out}\n";
	return $session;
}

# The first lock stops the drill after its plan.  The second keeps it waiting for the target to follow the primary.
sub early_interruption
{
	my $comments = locked('pg_description IN SHARE MODE');
	my $drill = PgraftDrill->start($direct, @switch, '--yes');

	$cluster->wait_until('the drill creates its table',
		sub { $cluster->query(1, q{SELECT count(*) FROM pg_locks WHERE relation = 'pg_description'::regclass AND NOT granted}) });
	my $state = locked('pg_stat_pgraft_ha');

	$comments->say('ROLLBACK;');
	$drill->tells(qr/switching over/);
	is(stops($drill->report('INT')), 'node2:skipped node3:skipped node1:skipped', 'Ctrl-C stops a switchover that has not begun');
	$state->say('ROLLBACK;');
	$_->end for $comments, $state;
	return;
}

sub interruption
{
	my $drill = PgraftDrill->new($direct, '--switchover', '--admin', $cluster->connection(1) . ' password=unused', '--yes');

	$drill->tells(qr/node2 is the primary/);
	my ($verdict, $report) = $drill->verdict('INT');
	is($verdict, '3|inconclusive|0|none', 'Ctrl-C among the switchovers leaves the drill without a verdict');
	is($report->{switchovers}[-1]{outcome}, 'skipped', 'it does not switch back');
	like("@{ $report->{notes} }", qr/pgraftctl switchover 1 --dbname (?!.*unused).*port=@{[ $port{1} ]}/, 'it prints the command that does, without the password');
	return;
}

sub crash
{
	my $old = $cluster->wait_stable(repair => 1);
	my $drill = PgraftDrill->new($direct);
	my $table = $cluster->query($old, 'SELECT relname ' . PgraftDrill::TABLES);

	$cluster->wait_until('the drill has written 30 rows', sub { $cluster->query($old, "SELECT count(*) FROM $table") >= 30 });
	$cluster->kill9($old);
	$drill->tells(qr/writing to 127.0.0.1:(?!$port{$old})\d+ after an outage/);
	my ($verdict, $report) = $drill->verdict('INT');
	is($verdict, '0|passed|0|none', 'the drill passes a crash of the primary');
	ok((grep { $_->{errors} && $_->{ended} } @{ $report->{outages} }), 'it reports that outage with its errors');
	return;
}
