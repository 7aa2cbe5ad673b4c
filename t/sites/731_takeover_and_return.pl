# Copyright (c) 2026, pgraft contributors

# The link is cut, the old site writes on, and the other site takes over with its best member.  The old
# site stops when the link returns, and its supervisors rewind it.  The history then has the exact
# loss, and a restore from the archive of both sites has the new site's rows.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

use constant CLOCK_MARGIN => 5;

my $archive = "$directory/archive";
mkdir($_) or die "could not make \"$_\": $!" for $archive, "$archive.fetched";
form_sites([ 1, 2 ], [ 3, 4 ], <<"CONF");
archive_mode = on
archive_command = 'test ! -e $archive/%f && cp %p $archive/%f.\$\$ && mv $archive/%f.\$\$ $archive/%f || cmp %p $archive/%f'
restore_command = 'cp $archive/%f %p && touch $archive.fetched/%f'
CONF
$cluster->expect_failovers(crash => 'any', operator => 1);
system_or_bail('pg_basebackup', '-D', "$directory/backup", '-c', 'fast', '--no-sync', '-d', $cluster->connection(1));

bad_input();
my $old_revision = lose_link();
take_over();
restart_old_primary();
old_site_returns();
restore();
done_testing();

sub bad_input
{
	my @failover = ('failover', '-D', $cluster->node(3)->data_dir, '--yes');
	my $epoch = $cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha');

	for my $case (
		[ 'an unknown site', 1, qr/no member is at site "north".*The sites are: east, west/s, qw(--site north --allow-data-loss) ],
		[ "the primary's site", 1, qr/site "east" is the site of the primary, member 1/, qw(--site east --allow-data-loss) ],
		[ 'a site without --allow-data-loss', 2, qr/--site needs --allow-data-loss/, qw(--site west) ],
		[ 'a site together with a member', 2, qr/--site cannot be used together with a member/, qw(3 --site west --allow-data-loss) ])
	{
		my ($name, $code, $error, @arguments) = @$case;
		my ($status, $output) = ctl_at(3, @failover, @arguments);

		is($status, $code, "$name is refused with exit code $code");
		like($output, $error, "the error explains $name");
	}
	is($cluster->query(1, 'SELECT pgraft_take_over(3)'), 'f', 'a member that hears a leader does not take over');
	is($cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha'), $epoch, 'bad input begins no epoch');
	return;
}

# Member 3 lacks row 2, and both members of west lack rows 3 to 5.  The last checkpoint before the fork is in a
# segment that no other member needs, and the old site has checkpoints afterwards.
sub lose_link
{
	mark(1, 1);
	$cluster->query(1, 'CHECKPOINT');
	archive_wal(1) for 1, 2;
	$cluster->wait_replayed;
	$cluster->wait_stable;
	$cluster->stop(3, 'fast');
	mark(1, 2);
	$cluster->wait_replayed_from(1, 4);
	$cluster->cut_link;
	$cluster->start_node(3);
	mark(1, 3 .. 5);
	my $last_commit = time();

	$cluster->query($_, 'CHECKPOINT') for 1, 2;
	$cluster->query(1, "SELECT pgraft_kv_put('fence', '$_')") for 1 .. 3;
	my $revision = $cluster->query(1, "SELECT mod_revision FROM pgraft_kv_list('fence')");

	$cluster->wait_until('the last commit is older than two clocks may differ', sub { time() > $last_commit + CLOCK_MARGIN });
	return $revision;
}

sub take_over
{
	$cluster->eventually_is(4, "SELECT hint ~ 'failover -D \\S+ --site west --allow-data-loss' FROM pgraft_health_findings() WHERE code = 'majority_lost'",
		't', 'health advises a takeover at the standby site');
	my ($status, $output) = ctl_at(3, failover_command(3, 'west'));

	is($status, 0, 'the takeover succeeds') or die 'no takeover';
	like($output, qr/member 4 has WAL up to .*Member 3 \(node3\) has WAL up to \S+ \d+ bytes less/s, 'the command shows what each member of the site has');
	like($output, qr/old site may still accept writes until it is reached or switched off/, 'the command warns of the old site');
	like($output, qr/site "west" has taken over, and member 4 is the primary/, 'the member with the most WAL takes over');
	is($cluster->query(4, 'SELECT takeover, lost_commits IS NULL FROM pgraft_history ORDER BY epoch DESC LIMIT 1'),
		't|t', 'the history shows the takeover, and its loss as unknown');
	wait_votes(4, 3, 4);
	mark(4, 6);
	$cluster->wait_stable(primary => 4, standbys => [3]);
	is(marks(3), '1 2 6', 'the other member of the site follows without a repair');
	unlike($cluster->query(4, 'SHOW pgraft.member_state'), qr/rival=on/, 'the members that stop for the takeover are no split brain');
	$cluster->query(4, "SELECT pgraft_kv_put('fence', 'west')");
	cmp_ok($cluster->query(4, "SELECT mod_revision FROM pgraft_kv_list('fence')"), '>', $old_revision, "fencing numbers are above the old site's");
	like((ctl_at(3, failover_command(3, 'west')))[1], qr/Nothing to do: site "west" has taken over/, 'a repeated command changes nothing');
	return;
}

# The old site takes the next timeline, although it finds the placeholders of the takeover in the archive.
sub restart_old_primary
{
	my $old_timeline = timeline_of(1);
	my $history = sprintf('%08X.history', timeline_of(4));

	cmp_ok(timeline_of(4), '>', $old_timeline + 16, "the takeover leaves a gap after the old site's timeline");
	$cluster->wait_until('the new site has archived its history', sub { -e "$archive/$history" });
	$cluster->wait_until('the old site has asked the archive for the next timeline',
		sub { -e sprintf('%s.fetched/%08X.history', $archive, $old_timeline + 1) });
	$cluster->stop(1, 'immediate');
	$cluster->start_node(1);
	my $primary = $cluster->wait_primary(not => 4);
	my $file = $cluster->query($primary, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');

	is(timeline_of($primary), $old_timeline + 1, "the old site stays below the new site's timeline");
	$cluster->wait_until('the old site has archived its new timeline', sub { -e "$archive/$file" });
	return;
}

sub old_site_returns
{
	my $old = $cluster->wait_primary(not => 4);

	$cluster->start_run($_) for 1, 2;
	$cluster->heal_link;
	$cluster->wait_until('the old primary stops', sub { $cluster->node($old)->log_content =~ /has stopped, because another site has taken over/ }, 10);
	is($cluster->ask($old, 'INSERT INTO marks VALUES (99) RETURNING n') // '', '', 'the old site acknowledges no write after its first contact');
	$cluster->wait_stable(primary => 4);
	for my $id (1, 2)
	{
		my ($copy) = glob($cluster->node($id)->data_dir . '.before-epoch-*');

		is(marks($id), '1 2 6', "member $id of the old site has the new site's rows");
		ok($cluster->said($id) =~ /Rewinding/ && $cluster->said($id) !~ /Cloning/, "the supervisor has rewound member $id") or diag($cluster->said($id));
		is(marks_in_copy($copy, 'restore_command='), '1 2 3 4 5', "member $id keeps a copy with the lost rows");
		ok(-e $cluster->node($id)->data_dir . '.pgraft/before-takeover/identity', "member $id keeps its old consensus log");
	}
	is($cluster->query(4, 'SELECT lost_commits FROM pgraft_history WHERE takeover'), 3, 'the history has the exact number of lost commits');
	like((ctl_at(4, 'history', '-D', $cluster->node(4)->data_dir))[1], qr/3 commits, \d+ bytes/, 'pgraftctl history shows the loss');
	my (undef, $timeline) = ctl_at(4, 'history', '-D', $cluster->node(4)->data_dir, '--epoch', $cluster->query(4, 'SELECT epoch FROM pgraft_history WHERE takeover'));
	note($timeline);
	like($timeline, qr/last known to work.*take over with node4.*takeover by an operator.*lost commits: 3, in \d+ bytes/s, 'so does the timeline of the takeover');
	return;
}

sub restore
{
	mark(4, 7);
	my $file = $cluster->query(4, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');

	$cluster->wait_until('the new primary has archived its WAL', sub { -e "$archive/$file" });
	append_to_file("$directory/backup/recovery.signal", '');
	is(marks_in_copy("$directory/backup", 'shared_preload_libraries='), '1 2 6 7', "a restore to the latest timeline has the new site's rows");
	return;
}
