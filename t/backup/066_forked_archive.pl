# Copyright (c) 2026, pgraft contributors

# A primary that is cut off continues to write checkpoints.  Meanwhile the others have a
# new primary, whose timeline is in the archive.  PostgreSQL alone would not start with
# that archive, because it looks for the newest timeline, which does not belong to this
# server.  With pgraft the server starts as a standby and reports what it needs: after its
# demotion, after each restart, and if it was killed before it heard of the new primary.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $archive = PostgreSQL::Test::Utils::tempdir();
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<"CONF");
wal_keep_size = 512MB
archive_mode = on
archive_command = 'cp "%p" "$archive/%f.new" && mv "$archive/%f.new" "$archive/%f"'
restore_command = 'cp "$archive/%f" "%p"'
CONF
$cluster->expect_failovers(crash => 1, silent => 2);
$cluster->form;

my $old = $cluster->wait_primary;
go_on_alone($old);
$cluster->thaw($old);
must_be_rewound($old, 'after its demotion');
is($cluster->query($old, 'SHOW restore_command'), qq{cp "$archive/%f" "%p"}, 'the deposed primary keeps its restore_command');
$cluster->node($old)->stop('fast');

# as when it has looked for a newer timeline meanwhile
my ($history) = reverse sort glob("$archive/*.history");
copy($history, $cluster->node($old)->data_dir . '/pg_wal') or die "could not copy \"$history\": $!";
$cluster->start_node($old);
must_be_rewound($old, 'started again');
is($cluster->follows_or_rewound($old), 'rewind', 'the deposed primary must be rewound');

$old = $cluster->wait_primary;
go_on_alone($old);
$cluster->kill_all($old);
$cluster->thaw($old);
$cluster->start_node($old);
must_be_rewound($old, 'killed before it heard of the other');
$cluster->wait_stable(repair => 1);

# A standby that a person promotes gives its timeline the number that the next failover
# takes, too.  Only that one may be in the archive.
my $primary = $cluster->wait_primary;
my ($promoted, $other) = grep { $_ != $primary } $cluster->ids;
$cluster->query($promoted, 'SELECT pg_promote(false)');
must_be_rewound($promoted, 'promoted by hand');
my $stray = newest_history($promoted);
is($cluster->follows_or_rewound($promoted), 'rewind', 'the server that was promoted manually must be rewound');
$cluster->wait_streaming($promoted);
ok(!-e "$archive/$stray", 'the archive does not have the timeline of the server that was promoted manually');

$cluster->wait_stable;
$cluster->kill_all($primary);
my $new = $cluster->wait_primary(not => $primary);
is(newest_history($new), $stray, 'the next failover uses the same timeline number');
$cluster->wait_until('that timeline is in the archive', sub { -f "$archive/$stray" });
is(slurp_file("$archive/$stray"), slurp_file($cluster->node($new)->data_dir . "/pg_wal/$stray"), 'the archive has the history file of the primary');
is($cluster->query($new, 'SHOW archive_command'),
	qq{cp "%p" "$archive/%f.new" && mv "$archive/%f.new" "$archive/%f"}, 'the setting is as it was written');
$cluster->start_node($primary);
$cluster->wait_stable(repair => 1);
done_testing();

# Its workers are stopped, so the others replace it, and it is not demoted before its checkpoint.
sub go_on_alone
{
	my ($id) = @_;

	$cluster->silence_primary('freeze_workers', primary => $id);
	my $new = $cluster->wait_primary(not => $id);
	$cluster->query($id, 'CHECKPOINT');
	my $timeline = $cluster->query($new, 'SELECT timeline FROM pg_stat_pgraft_ha');
	$cluster->wait_until('the new timeline is in the archive', sub { -f sprintf('%s/%08X.history', $archive, $timeline) });
	return;
}

sub newest_history
{
	my ($id) = @_;

	return (sort map { m{([0-9A-F]{8}\.history)$} } glob($cluster->node($id)->data_dir . '/pg_wal/*.history'))[-1];
}

sub must_be_rewound
{
	my ($id, $when) = @_;

	$cluster->wait_ok("$when: server $id is up, and reports that it must be rewound",
		sub { ($cluster->ask($id, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'rewind' });
	return;
}
