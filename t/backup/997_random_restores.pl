# Copyright (c) 2026, pgraft contributors

# Mixes commits, backups, expiry, changes of the primary, and restores to random times, also into abandoned timelines
# and twice in a row.  Each restore must return exactly the rows that the cluster had at its target, or refuse for a
# reason that the test can confirm.  PGRAFT_RESTORES sets their number, and PGRAFT_SEED the seed.

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(decode_json);
use List::Util qw(max);
use PgraftBackups;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $ROWS = "SELECT coalesce(string_agg(n::text, ' ' ORDER BY n), '') FROM t";
my $seed = $ENV{PGRAFT_SEED} // 1;
my $restores = $ENV{PGRAFT_RESTORES} // 3;

# The model.  A branch begins with each restore, and leaves its parent at the target.  The parent of the first is undef.
my $branch = {};
my (@rows, @moments, %branch_of, %outcomes);
my $counter = 0;

require_pgbackrest();
set_up('random_restores');
srand($seed);
$cluster->expect_failovers(crash => 'any', operator => 'any', switchover => 'any');
form_with_backups(3, 'repo1-retention-full' => 3);

# PostgreSQL restarts its archiver only 10 s after a restore, and the standbys must be able to retain that backlog
for my $id (1, 2, 3)
{
	$cluster->query($id, $_) for "ALTER SYSTEM SET max_slot_wal_keep_size = '1GB'", 'SELECT pg_reload_conf()';
}
$cluster->start_run($_) for 1, 2, 3;
my $scratch = "$sockets/scratch";
my $primary = $cluster->wait_stable;
take_backup('full');
commit();
for my $round (1 .. $restores)
{
	my @steps = ((\&commit) x 4, sub { take_backup('full') }, sub { take_backup('incr') }, \&fail_over, \&switch_over);

	$steps[ rand @steps ]->() for 1 .. (rand() < 0.25 ? 0 : 1 + int(rand(4)));
	restore($round, $moments[ rand() < 0.2 ? rand @moments : max(0, $#moments - int(rand(8))) ]);
}
diag("seed $seed: " . join(', ', map { "$outcomes{$_} $_" } sort keys %outcomes)) if $ENV{PGRAFT_RESTORES};
$cluster->stop_run($_, 'TERM') for 1, 2, 3;
done_testing();

END
{
	local $? = 0;
	pgraftctl(qw(scratch remove), $scratch) if $scratch;
}

# Inserts a row, and records a moment after it.  The moment is in a later second than any backup.
sub commit
{
	push(@rows, ++$counter);
	$cluster->query($primary, "INSERT INTO t VALUES ($counter)");
	next_second($primary);
	my ($text, $seconds) = split(/\|/, $cluster->query($primary, 'SELECT now(), extract(epoch FROM now())'));
	push(@moments, { text => $text, seconds => $seconds, rows => [@rows], branch => $branch });
	return;
}

sub take_backup
{
	my ($type) = @_;

	like(back_up($primary, '--type', $type), qr/^0 /, "a backup of type $type");
	$branch_of{ (stored_backups())[-1]{label} } = $branch;
	return;
}

sub stored_backups { return @{ decode_json(`pgbackrest info --output=json`)->[0]{backup} }; }

sub fail_over
{
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$primary});
	$primary = $cluster->wait_stable;
	return;
}

sub switch_over
{
	succeeds([ qw(switchover --yes -D), $data{$primary} ], qr/./, 'a switchover');
	$primary = $cluster->wait_stable;
	return;
}

# Returns whether the repository has a backup in the past of a moment.
sub has_backup_for
{
	my ($moment) = @_;
	my @backups = stored_backups();

	for (my $at = $moment; $at->{branch}; $at = $at->{branch}{target} // {})
	{
		return 1 if grep { $branch_of{ $_->{label} } == $at->{branch} && $_->{timestamp}{stop} < int($at->{seconds}) } @backups;
	}
	return 0;
}

# Restores a random member in place, or now and then opens a scratch server.
sub restore
{
	my ($round, $moment) = @_;
	my $id = 1 + int(rand(3));
	my $in_place = rand() < 0.8;
	my $name = "seed $seed, restore $round";
	my $is_possible = has_backup_for($moment);
	my ($status, @said) = pgraftctl($in_place ? qw(restore --yes) : (qw(scratch open), $scratch), '-D', $data{$id}, '--target-time', $moment->{text});

	if (!$is_possible)
	{
		like("$status @said", qr/^1 .*(no backup ended before the target|no backup before the target is in the history)/s, "$name: its backups have expired");
		is($cluster->query($primary, $ROWS), "@rows", "$name: the cluster keeps its rows");
		$outcomes{'refused'}++;
		return;
	}
	is($status, 0, "$name succeeds") or die "@said";
	$outcomes{ ($in_place ? 'in place' : 'scratch') . ($said[0] =~ /has abandoned/ ? ' on an abandoned timeline' : '') }++;
	return is(scratch_query($scratch, $ROWS), "@{ $moment->{rows} }", "$name: the scratch server has the rows of the target") if !$in_place;

	@rows = @{ $moment->{rows} };
	$branch = { target => $moment };
	$cluster->wait_until("the supervisor of server $id has ended", sub { !$cluster->supervised($id) });
	$cluster->start_run($id);
	$primary = $cluster->wait_stable(primary => $id);
	$cluster->eventually_is($_, $ROWS, "@rows", "$name: member $_ has the rows of the target") for 1, 2, 3;
	return;
}
