# Copyright (c) 2026, pgraft contributors

# Members of the last release and of this one work together.  Under load, one member after
# the other gets this release, one of them goes back in between, and the primary moves from
# the old release to the new one.  Nothing that was acknowledged is lost.  New contents of
# the log begin when all members can read them, and not while pgraft.hold_level is on.  From
# then on the older release refuses the log and says why.
#
# "make test-older" runs this test with the real library of the last release.
# Without it, the older members are of this release, but read only the minimum format version.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PgraftRelease;
use PgraftReport qw(report);
use PostgreSQL::Test::Utils;
use Test::More;

my $older = $ENV{PGRAFT_OLDER} ? PgraftRelease::install((PgraftRelease::supported())[0]) : undef;
my $path = $ENV{PATH};
my $raised = qr/the cluster has format version (?!8 )\d+ now/;

$ENV{PATH} = "$older:$path" if $older;
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n" . ($older ? '' : "pgraft.developer_level = 8\n"));
$cluster->expect_failovers(switchover => 1);
$cluster->form;
$ENV{PATH} = $path;
age_extension(1, '1.6');
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 50);
$cluster->eventually_is($_, 'SELECT max(cluster_level) FROM pgraft_releases()', 8, "server $_ is ready for a rolling upgrade") for 1 .. 3;

# ----------------------------------------------------------------
# A rolling upgrade
# ----------------------------------------------------------------
restart(3, 'new');

# a release need not bring a format version
my $has_new_format = $cluster->query(3, 'SELECT max(level) FROM pgraft_releases()') > 8;
note('this release has ' . ($has_new_format ? 'a new' : 'the same') . ' format version');
restart(3, 'old');
restart(3, 'new');
restart(2, 'new');
eventually(sub { $cluster->ask(1, q{SELECT string_agg(status, ' ') FROM pgraft_health WHERE status <> 'ok'}) }, '', 'the old primary sees no problem');
for my $change ([ 'pause', 1 ], [ 'resume', 2 ])
{
	my $node = $cluster->node($change->[1]);

	command_checks_all([ 'pgraftctl', $change->[0], '--reason', 'upgrade', '-h', $node->host, '-p', $node->port ], 0, [qr/^(Paused|Resumed)/],
		[qr/the reason is not recorded/], "pgraftctl $change->[0] --reason works on server $change->[1] of a mixed cluster, and warns");
}
my $checks = q{SELECT check_name FROM pgraft_health WHERE check_name <> 'clocks' ORDER BY 1};
is($cluster->query(2, $checks), $cluster->query(1, $checks), 'the new release answers the functions of the old one');
my $report = report('a report on both releases', '-h', $cluster->node(1)->host, '-p', $cluster->node(1)->port);
is_deeply([ grep { !$report->{$_} } qw(differences.txt 1-node1/status.txt 1-node1/health.txt 1-node1/settings.txt 2-node2/messages.log) ], [],
	'a report has the views of both releases');
is($cluster->query(2, 'SELECT pgraft_switchover(2)'), 2, 'a member of the new release becomes the primary');
$cluster->wait_stable;
$cluster->wait_writes($writer, 50);
$cluster->query(2, 'ALTER SYSTEM SET pgraft.hold_level = on');
$cluster->query(2, 'SELECT pg_reload_conf()');
$cluster->wait_until('server 2 holds the level', sub { ($cluster->ask(2, 'SHOW pgraft.hold_level') // '') eq 'on' });
restart(1, 'new');
unlike(log_of($_), $raised, "server $_: the format version of the cluster stays while one member holds it back") for 1 .. 3;

$cluster->query(2, 'ALTER SYSTEM RESET pgraft.hold_level');
$cluster->query(2, 'SELECT pg_reload_conf()');
for my $id ($has_new_format ? (1 .. 3) : ())
{
	$cluster->wait_until("server $id has the new level", sub { log_of($id) =~ $raised });
}

# ----------------------------------------------------------------
# The SQL objects
# ----------------------------------------------------------------
my $health = q{SELECT string_agg(check_name, ', ') FROM pgraft_health WHERE status <> 'ok'};
my @at_primary = ('-h', $cluster->node(2)->host, '-p', $cluster->node(2)->port);
is($cluster->query(2, q{SELECT extversion FROM pg_extension WHERE extname = 'pgraft'}), '1.6', 'the database has the released objects');
$cluster->eventually_is(2, $health, '', 'the health view of the released objects works with the new library');
command_like([ 'pgraftctl', @$_, @at_primary ], qr/node2/, "pgraftctl @$_ works with the released objects")
  for ['status'], [ 'status', '--json' ], ['history'], ['list'];

# a cluster of the last release can still have much older objects
age_extension(2, '1.1');
$cluster->query(2, "CREATE VIEW my_$_ AS SELECT * FROM $_") for qw(pgraft_health pgraft_history pg_stat_pgraft_ha);
$cluster->query(2, 'CREATE ROLE watcher; GRANT SELECT ON pgraft_health TO watcher; GRANT EXECUTE ON FUNCTION pgraft_problems() TO watcher');

# whoever may create objects in the extension's schema must not get a superuser to run them
$cluster->query(2, q{CREATE FUNCTION trap(oid, regclass) RETURNS boolean LANGUAGE plpgsql AS 'BEGIN RAISE ''trapped''; END'});
$cluster->query(2, 'CREATE OPERATOR = (LEFTARG = oid, RIGHTARG = regclass, FUNCTION = trap)');
$cluster->query(2, 'ALTER EXTENSION pgraft UPDATE');
is($cluster->query(2, "SELECT count(*) > 0 FROM my_$_"), 't', "a user's view of $_ works after the update")
  for qw(pgraft_health pgraft_history pg_stat_pgraft_ha);
$cluster->eventually_is(2, 'SET ROLE watcher; SELECT count(code) FROM pgraft_health', 0, 'a privilege outlasts the update');
is($cluster->query(2, 'SELECT count(*) FROM pgraft_history WHERE cause IS NULL'), 0, 'each epoch has a cause');
is($cluster->query(2, q{SELECT string_agg(code, ' ' ORDER BY step) FROM pgraft_history_steps WHERE epoch = 2 AND event IN ('chosen', 'loss')}),
	'unknown unknown', 'an epoch of the older format has no reasons and no proof');

is($cluster->query(2, 'SELECT count(DISTINCT release), min(level) = max(cluster_level), count(*) FROM pgraft_releases()'), '1|t|3',
	'after the update, all members have one release and use what it can read');
$cluster->wait_converged;

# ----------------------------------------------------------------
# Too late to go back
# ----------------------------------------------------------------
$cluster->query(3, 'SELECT pgraft_snapshot()');
if (!$has_new_format)
{
	# the same format version must mean the same format
	restart(3, $_) for qw(old new);
}
for my $id ($has_new_format ? (1, 3) : ())
{
	start_as($id, 'old');
	$cluster->wait_until("the worker of server $id stops", sub { ($cluster->ask($id, 'SELECT pgraft_get_worker_state()') // '') eq 'failed' });
	like($cluster->failure($id), qr/was written by a newer release of pgraft than/,
		"server $id refuses with the older release what the newer one wrote");
	start_as($id, 'new');
	$cluster->wait_stable;
}
$cluster->wait_writes($writer, 50);
$cluster->check_same_rows('in the end', $writer->stop);

# "pgraftctl restart --rolling" waits for this, also when nobody writes
$cluster->query(2, q{SELECT pg_logical_emit_message(false, 'test', repeat('x', 2000000))});
$cluster->check_rows('before the last restart');
start_as(3, 'new');
$cluster->wait_until('a standby works again after a restart of an idle cluster', sub { ($cluster->ask(1, 'SELECT works FROM pgraft_node_task(3)') // '') eq 't' }, 20);
done_testing();

sub log_of { my ($id) = @_; return slurp_file($cluster->node($id)->logfile); }

sub start_as
{
	my ($id, $release) = @_;
	my $node = $cluster->node($id);

	$node->stop('fast');
	local $ENV{PATH} = $release eq 'old' && $older ? "$older:$path" : $path;
	$node->adjust_conf('postgresql.conf', 'pgraft.developer_level', undef) if !$older;
	$node->append_conf('postgresql.conf', 'pgraft.developer_level = 8') if !$older && $release eq 'old';
	$cluster->start_node($id);
	return;
}

# Until everything works again
sub restart
{
	my ($id, $release) = @_;

	start_as($id, $release);
	$cluster->wait_stable;
	$cluster->wait_ok("server $id works with the $release release", sub { $cluster->wait_writes($writer, 50) });
	return;
}

# Gives the database the SQL objects of a release.
sub age_extension
{
	my ($primary, $version) = @_;

	$cluster->query($primary, "DROP EXTENSION pgraft; CREATE EXTENSION pgraft VERSION '$version'");
	return;
}
