# Copyright (c) 2026, pgraft contributors

# The option --site of init, join and switchover: what it sets, what is refused, and the warnings
# and health findings of a primary that depends on another site.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(free_port);
use Test::More;

use constant VOTERS => "SELECT array_agg(node_id ORDER BY node_id) FROM pgraft_get_nodes() WHERE role = 'voter'";
use constant FINDINGS => "SELECT string_agg(code || ' ' || node_id, ', ') FROM pgraft_health_findings() WHERE code IN ('votes_elsewhere', 'site_missing')";

set_up('sites');
my @from = ('--from', "host=$sockets port=$port{1}");

refused([ 'init', member_options(1), '--site', 'far east' ], 2, qr/invalid site name "far east"/, 'init with a bad site name');
succeeds([ 'init', member_options(1), '--site', 'east' ], qr/is the primary/, 'init at a site');
is($cluster->query(1, 'SHOW pgraft.site'), 'east', 'init sets the site');
$cluster->expect_failovers(switchover => 4);

joining();
refusals();
weak_site();
votes_left_behind();
missing_site();
done_testing();

sub at { my ($id, @command) = @_; return [ @command, '--yes', '-D', $data{$id} ]; }

sub set_own
{
	my ($id, $setting) = @_;

	$cluster->query($id, $_) for "ALTER SYSTEM SET pgraft.$setting", 'SELECT pg_reload_conf()';
	return;
}

sub share
{
	my ($primary, $name, $value) = @_;

	succeeds(at($primary, 'config', 'set', "pgraft.$name=$value"), qr/is in effect/, "config set $name=$value");
	$cluster->eventually_is($primary, "SHOW pgraft.$name", $value, "the primary has $name=$value");
	return;
}

sub joining
{
	share(1, 'standby_sites', 'on');
	refused([ 'join', member_options(2), @from ], 1, qr/option --site is required.*--site east/s, 'join without a site');
	ok(!-e $data{2}, 'a refused join creates no data directory');

	my $generation = $cluster->query(1, 'SELECT sync_generation FROM pg_stat_pgraft_ha');
	succeeds([ 'join', member_options($_), @from, '--site', 'west' ], qr/streams from the primary/, "join of member $_ at a standby site") for 2, 3;
	$cluster->eventually_is(1, "SELECT count(*) FROM pg_stat_pgraft_ha_members WHERE state = 'streaming' AND tags ~ 'site=west'", 2, 'both members announce their site');
	is($cluster->query(1, "SELECT DISTINCT role, target_role FROM pg_stat_pgraft_members WHERE node_id > 1"), 'learner|learner', 'members of a standby site are learners');
	unlike($cluster->node(1)->log_content, qr/makes member \d a learner/, 'members of a standby site never had a vote');
	is($cluster->query(1, 'SELECT sync_generation FROM pg_stat_pgraft_ha'), $generation, 'members of a standby site never enter the sync set');
	like($cluster->node($_)->log_content, qr/\A(?:(?!this server streams from).)*a new site \(member $_\)/s, "member $_ announces its site before it streams") for 2, 3;

	$cluster->shut_down(3);
	system('rm', '-rf', $data{3}, "$data{3}.pgraft");
	succeeds([ 'join', member_options(3), @from ], qr/Member 3 stays at site "west"/, 'join of a replacement without a site');
	is($cluster->query(3, 'SHOW pgraft.site'), 'west', "a replacement gets its predecessor's site");
	return;
}

sub refusals
{
	my $epoch = $cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha');

	refused(at(1, qw(switchover --site north)), 1, qr/there is no site "north".*The sites are: east, west\./s, 'switchover to an unknown site');
	like(($cluster->try_query(1, 'SELECT pgraft_site_candidate(NULL)'))[2], qr/site.* null/i, 'a null site is refused');
	refused(at(1, qw(switchover --site west 2)), 2, qr/--site cannot be used together with a member/, 'switchover to a site and a member');
	succeeds(at(2, qw(switchover --site east)), qr/Member 1 is already the primary.*the voters are at site "east"/s, "switchover to the primary's site");

	set_own($_, 'primary_candidate = off') for 2, 3;
	$cluster->wait_until('west has no candidate', sub { ($cluster->try_query(1, "SELECT pgraft_site_candidate('west')"))[2] =~ /no member/ });
	refused(at(1, qw(switchover --site west)), 1, qr/no member at site "west" can become the primary/, 'switchover to a site without a candidate');
	is($cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha'), $epoch, 'the refused switchovers have changed nothing');

	set_own($_, 'primary_candidate = on') for 2, 3;
	set_own(3, 'failover_priority = 7');
	$cluster->eventually_is(1, "SELECT pgraft_site_candidate('west')", 3, 'the candidate of a site is its member with the highest priority');
	return;
}

# One of two members at west is down, so the votes must stay until it is back.
sub weak_site
{
	$cluster->shut_down(2);
	$cluster->eventually_is(1, 'SELECT state FROM pg_stat_pgraft_ha_members WHERE node_id = 2', 'unreachable', 'the primary misses member 2');

	my ($status, undef, $errors) = pgraftctl(@{ at(1, qw(switchover --site west)) });
	like($errors, qr/warning: the members of site "west" cannot become the voters until more of them respond/, 'switchover warns of a site without a majority');
	like($errors, qr/member 3 became the primary, but still depends on another site.*start the missing ones/s, 'switchover says why the votes stay');
	is($status, 1, 'switchover fails if the votes stay');
	is($cluster->query(3, VOTERS), '{1}', 'the votes do not move to a site without a majority');
	is($cluster->query(3, FINDINGS), 'votes_elsewhere 3', 'health reports a primary that depends on the votes of another site');

	$cluster->start(2);
	succeeds(at(3, qw(switchover --site west)), qr/the voters are at site "west"/, 'repeated switchover');
	is($cluster->query(3, VOTERS), '{2,3}', 'the votes move once the site has a majority');
	is($cluster->query(3, FINDINGS), '', 'health is content once the votes have moved');

	$cluster->eventually_is(3, "SELECT pgraft_site_candidate('east')", 1, 'the old primary is a candidate');
	($status, undef, $errors) = pgraftctl(@{ at(3, qw(switchover node1)) });
	like($errors, qr/warning: site "east" cannot tolerate the loss of a member/, 'switchover warns of a small site');
	is($cluster->query(1, VOTERS), '{1}', 'a switchover to a named member also waits for the votes');
	return;
}

sub votes_left_behind
{
	share(1, 'synchronous_site', 'same');
	share(1, 'standby_sites', 'off');
	$cluster->eventually_is(3, 'SHOW pgraft.standby_sites', 'off', 'the next primary has no standby sites');
	$cluster->eventually_is(1, "SELECT pgraft_site_candidate('west')", 3, 'member 3 is a candidate again');

	# only the primary's value counts
	set_own(1, 'standby_sites = on');
	$cluster->eventually_is(1, 'SHOW pgraft.standby_sites', 'on', 'only the member that answers has standby sites');

	my ($status, undef, $errors) = pgraftctl(@{ at(1, qw(switchover --site west)) });
	is($status, 0, 'a switchover to another site works without standby sites');
	like($errors, qr/warning: the voters have not changed/, 'without standby sites, switchover warns of the votes');
	is($cluster->query(3, VOTERS), '{1}', 'without standby sites the votes stay');
	$cluster->wait_until('member 1 has restarted as a standby', sub { $cluster->ask(1, 'SELECT 1 WHERE pg_is_in_recovery()') });
	$cluster->query(1, $_) for 'ALTER SYSTEM RESET pgraft.standby_sites', 'SELECT pg_reload_conf()';

	$cluster->wait_until('member 1 streams again', sub { $cluster->ask(3, "SELECT pgraft_site_candidate('east')") });
	my $hint = $cluster->wait_until('health reports the votes',
		sub { $cluster->ask(3, "SELECT hint FROM pgraft_health_findings() WHERE code = 'votes_elsewhere'") });
	my ($setting, $way_back) = $hint =~ /"pgraftctl (.*?)"/g;
	succeeds(at(3, split ' ', $setting), qr/is in effect/, "the hint's first command");
	$cluster->eventually_is(3, VOTERS, '{2,3}', "the hint's first command moves the votes");
	$cluster->eventually_is(3, "SELECT pgraft_site_candidate('east')", 1, 'member 1 is a candidate again');
	succeeds(at(3, split ' ', $way_back), qr/the voters are at site "east"/, "the hint's second command");
	return;
}

sub missing_site
{
	set_own(1, "site = ''");
	$cluster->eventually_is(1, FINDINGS, 'site_missing 1', 'health reports a member without a site');
	($data{4}, $port{4}, $consensus_port{4}) = ("$directory/data4", free_port(), free_port());
	refused([ 'join', member_options(4), @from, '--site', 'west' ], 1, qr/the primary has no site/, 'join while the primary has no site');
	return;
}
