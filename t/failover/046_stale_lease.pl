# Copyright (c) 2026, pgraft contributors

# The workers of a primary are stopped while another server becomes the primary.  When
# they continue, the old primary hears the new leader before it has that leader's log
# entries.  If its disk does not answer, it never gets them.  Hearing the leader alone
# gives no lease, so the server serves no table.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, timers => { election => '1s' }, small => 1, disk_faults => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(silent => 2);
$cluster->form;
for my $stall (0, 1)
{
	my $what = $stall ? 'with a stalled disk' : 'with a good disk';
	my $old = $cluster->wait_primary;

	$cluster->wait_until("$what: the primary leads", sub { ($cluster->ask($old, 'SELECT pgraft_is_leader()') // '') eq 't' });
	my $reader = $cluster->session($old);
	$reader->say('SELECT count(*) FROM writes');
	ok($reader->heard(qr/^\d+$/m, 10), "$what: the primary serves reads");
	$cluster->silence_primary('freeze_workers');
	my $new = $cluster->wait_primary(not => $old, seconds => 30);
	$cluster->query($new, "INSERT INTO writes VALUES ('new $stall', 1)");
	my ($ok) = $cluster->try_query($old, 'SELECT count(*) FROM writes');
	ok(!$ok, "$what: the primary is fenced while its workers are stopped");
	$cluster->disk($old, stall => 1) if $stall;
	$cluster->thaw($old);

	# until it is demoted, which may be at once; on the stalled disk it never is, and four
	# lengths of its lease will do
	my ($stale, $asked) = (0, 0);
	my $until = time() + 2;
	while (time() < $until || !$stall || (!$asked && time() < $until + PgraftCluster::DEFAULT_DEADLINE))
	{
		$reader->say("SELECT 'rows ' || count(*) FROM writes WHERE name = 'new $stall'");
		$reader->heard(qr/^rows \d|ERROR|LOST/m, 10) or die "no answer: $reader->{out}";
		if ($reader->{out} =~ /LOST/)
		{
			# a server without lease ends its sessions; a superuser may look again
			last if !$stall;
			$reader->end;
			$reader = $cluster->session($old);
			next;
		}
		$asked++;
		$stale++ if $reader->{out} =~ /^rows 0/m;
	}
	cmp_ok($asked, '>', 0, "$what: the old primary was asked for rows") if $stall;
	is($stale, 0, "$what: the old primary never served outdated rows");
	$cluster->disk($old, stall => 0) if $stall;
	$reader->end;
	$cluster->wait_stable(repair => 1);
}
done_testing();
