# Copyright (c) 2026, pgraft contributors

# Standbys load the primary's pages into free buffers and the page cache.  Only the target of a switchover
# evicts pages for them.

use strict;
use warnings FATAL => 'all';

use File::Temp ();
use PgraftCluster;
use PgraftPrewarm qw(buffered create_table drop_page_cache warmth);
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "shared_buffers = 48MB\nautovacuum = off\npgraft.prewarm = off\n");
$cluster->expect_failovers(switchover => 3);
$cluster->form;
$cluster->query(1, 'CREATE EXTENSION pg_buffercache; CREATE EXTENSION pg_prewarm;' . create_table('reports', 6200) . create_table('hot', 2000));
$cluster->query(1, 'CHECKPOINT');
$cluster->wait_replayed;

# tests may run on a tmpfs, whose files never leave the page cache
my $disk = File::Temp->newdir(DIR => '/var/tmp');
my $file = $cluster->node(3)->data_dir . '/' . $cluster->query(3, "SELECT pg_relation_filepath('hot')");
restart_cold(2);
restart_cold(3, sub { $cluster->run('mv', $file, "$disk/hot"); $cluster->run('ln', '-s', "$disk/hot", $file); });

is($cluster->query(2, 'SELECT pgraft_switchover(2)'), 2, 'a switchover works with the setting off');
$cluster->wait_stable;
is($cluster->query(2, buffered('hot')), 0, 'and its target is cold');
$cluster->eventually_is(3, warmth(1, 'state, warm_percent IS NULL'), 'off|t', 'the view shows no figures then');

# member 1 has free buffers, and the readers of member 3 have filled theirs
$cluster->query(2, "SELECT pg_prewarm('hot')");
$cluster->query(3, "SELECT pg_prewarm('reports')");
set($_, 'pgraft.prewarm' => 'on') for $cluster->ids;
$cluster->eventually_is(1, buffered('hot'), 2000, 'a standby loads the pages into its free buffers');
is($cluster->query(1, buffered('reports')), 0, 'but none that the primary does not use');
$cluster->eventually_is(1, warmth(3, 'state, warm_percent >= 99, cached_pages >= 2000'),
	'idle|t|t', 'a standby without free buffers uses the page cache, as any member shows');
is($cluster->query(3, buffered('hot')), 0, 'and evicts nothing');

set(3, 'pgraft.prewarm_rate' => '1MB');
is($cluster->query(1, 'SELECT pgraft_switchover(3)'), 3, 'a third member requests a switchover to it');
cmp_ok($cluster->query(3, buffered('hot')), '>=', 1900, 'the new primary has the pages in its buffers');
$cluster->wait_stable;

# in the background, this would take over 15 seconds
set(1, 'pgraft.prewarm_rate' => '1MB');
restart_cold(1);
$cluster->query(3, "SELECT pg_prewarm('hot'), pgraft_switchover(1, now() + interval '4 s')");
is($cluster->wait_primary(not => 3), 1, 'a scheduled switchover happens');
cmp_ok($cluster->query(1, buffered('hot')), '>=', 1900, 'and its target has loaded the pages before');
$cluster->wait_stable;

$cluster->stop(2);
$cluster->eventually_is(1, warmth(2, 'state, pages IS NULL'), 'unknown|t', 'the warmth of a stopped member is unknown');
done_testing();

sub restart_cold
{
	my ($id, $meanwhile) = @_;

	$cluster->query($id, 'CHECKPOINT');
	$cluster->stop($id);
	$meanwhile->() if $meanwhile;
	drop_page_cache($cluster, $id);
	$cluster->start($id);
	$cluster->wait_stable;
	return;
}

sub set
{
	my ($id, $name, $value) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', "$name = $value");
	$cluster->query($id, 'SELECT pg_reload_conf()');
	return;
}
