# PgraftTortureTakeover.pm
#
# A takeover in the torture test, and the return of the old site.  It is a segment of its own, because only
# here may acknowledged rows be lost, and two primaries work at once.  Each site has its own writers.

package PgraftTortureTakeover;

use strict;
use warnings FATAL => 'all';

use File::Path qw(remove_tree);
use List::Util qw(max);
use PgraftFaults;
use PgraftTortureChecks;
use Time::HiRes qw(time usleep);

use constant WRITERS => 2;

# What happens to the old site after the link is cut.  Each function gets the lab and that site's members.
my %disasters = (
	'loses power' => sub { my ($lab, @old) = @_; $lab->power_off(@old); },
	'writes on' => \&await_rows,
	'archives, then loses power' => sub {
		my ($lab, @old) = @_;

		await_rows($lab, @old);
		archive($lab);
		await_rows($lab, @old);
		$lab->power_off(@old);
	},
	'writes on after a crash' => sub {
		my ($lab, @old) = @_;

		await_rows($lab, @old);
		$lab->power_off($lab->{primary});
		$lab->bring_back($lab->{primary});
		await_rows($lab, @old);
	});

# Lets the standby site of a stable cluster take over, brings the old site back, and checks the rows.
sub run_segment
{
	my ($lab) = @_;
	my $start = time();
	my $epoch = $lab->query($lab->settle, 'SELECT epoch FROM pg_stat_pgraft_ha');
	my $site = PgraftFaults::standby_site($lab);
	my @old = $lab->members_at($lab->site_of($lab->{primary}));
	my @new = $lab->members_at($site);
	my $disaster = (sort keys %disasters)[ ($lab->{seed} + $lab->{times}{takeover}++) % keys %disasters ];

	printf "%7.1f s  takeover by %s; the old site %s\n", $start - $lab->{started}, $site, $disaster;
	$lab->{samples} = [];
	start_writers($lab, 'old', @old);
	await_rows($lab, @old);
	$lab->cut_link;
	$lab->{saved} = max(map { $lab->query($_, "SELECT pg_last_wal_replay_lsn() - '0/0'") } @new);
	$disasters{$disaster}->($lab, @old);
	take_over($lab, $site, $new[ rand @new ]);
	start_writers($lab, 'new', @new);
	await_rows($lab, @new);
	bring_old_site_back($lab, @old);
	await_rows($lab, @new);
	$lab->end_clients;
	my $figures = judge($lab, $epoch, @old);

	printf "%7.1f s  the old site has returned: %s\n", time() - $lab->{started}, $figures;
	remove_tree(map { glob($lab->node($_)->data_dir . '.before-epoch-*') } $lab->ids);
	return;
}

sub start_writers
{
	my ($lab, $name, @ids) = @_;
	local $lab->{nodes} = { map { $_ => $lab->node($_) } @ids };

	$lab->start_client('set', "s$lab->{segment}.$name$_") for 1 .. WRITERS;
	return;
}

# Waits until these members have acknowledged some more rows, and samples their WAL position meanwhile.
sub await_rows
{
	my ($lab, @ids) = @_;
	my ($writer) = grep { $_->{ids}[0] == $ids[0] } @{ $lab->{clients} };
	my $wanted = $writer->acknowledged + 10 + rand(40);

	$lab->wait_until(
		"one of the servers (@ids) acknowledges rows",
		sub {
			my ($row) = grep { $_->{outcome} eq 'ack' } reverse $writer->record or return 0;
			my $start = time();
			my $lsn = $lab->ask($row->{server}, "SELECT pg_current_wal_flush_lsn() - '0/0'");

			push @{ $lab->{samples} }, { server => $row->{server}, start => $start, end => time(), lsn => $lsn } if $lsn;
			return $writer->acknowledged >= $wanted;
		});
	return;
}

# Waits until the archive has the primary's WAL, which the takeover must then keep.
sub archive
{
	my ($lab) = @_;
	my ($file, $lsn) = split /\|/, $lab->query($lab->{primary}, "SELECT pg_walfile_name(lsn), lsn - '0/0' FROM pg_switch_wal() lsn");

	$lab->wait_until("the archive has $file", sub { -e "$lab->{directory}/archive/$file" });
	$lab->{saved} = $lsn;
	return;
}

# Runs the command on member $id.  Sometimes a first attempt is killed.
sub take_over
{
	my ($lab, $site, $id) = @_;
	my $node = $lab->node($id);
	my @command = ($node->program('pgraftctl'), qw(failover --allow-data-loss --yes --site), $site, '-D', $node->data_dir);

	if (rand() < 0.3)
	{
		my $pid = $lab->launch($id, @command);

		usleep(rand(8_000_000));
		kill('KILL', $pid);
		waitpid($pid, 0);
	}
	$lab->run($lab->at($id), @command);
	return;
}

# Restores the link and the power.  A member with commits from after the takeover needs an operator.
sub bring_old_site_back
{
	my ($lab, @old) = @_;
	my $epoch = $lab->query(($lab->members_at(PgraftFaults::standby_site($lab)))[0], 'SELECT max(epoch) FROM pgraft_history');

	$lab->heal_link if rand() < 0.5;
	$lab->bring_back($_) for @old;
	$lab->heal_link;
	for my $id (@old)
	{
		my $role = $lab->wait_until("server $id joins the new cluster",
			sub { $lab->ask($id, "SELECT own_role FROM pg_stat_pgraft_ha WHERE epoch >= $epoch AND own_role ~ 'rewind|clone|standby'") },
			$lab->settle_seconds);

		next if $role eq 'standby' || !-z $lab->node($id)->data_dir . '.pgraft/returned';
		$lab->kill_run($id);
		$lab->PgraftCluster::rejoin($id);
	}
	$lab->{forgiven_epoch} = undef;
	$lab->settle;
	return;
}

# Compares the writers' records with the primary, and with its history after $epoch.  Returns figures to print.
sub judge
{
	my ($lab, $epoch, @old) = @_;
	my $primary = $lab->wait_primary;
	my %found = map { $_ => 1 } split /\n/, $lab->query($primary, "SELECT name FROM writes WHERE name LIKE 's$lab->{segment}.%'");
	my @record = PgraftTortureChecks::record($lab, 'set');
	my @acknowledged = grep { $_->{outcome} eq 'ack' } @record;
	my @lost = grep { !$found{ $_->{name} } } @acknowledged;
	my %loss = (old => \@old, saved => $lab->{saved}, samples => $lab->{samples});

	@loss{qw(fork bytes commits)} = split /\|/, $lab->query($primary,
		"SELECT fork_lsn - '0/0', possible_loss, lost_commits FROM pgraft_history WHERE epoch > $epoch AND promoted AND loss_accepted ORDER BY epoch LIMIT 1");
	check_loss(\%loss, @lost);
	complain('the primary has refused rows', grep { $_->{outcome} eq 'refused' && $found{ $_->{name} } } @record);
	push @{ $lab->{acknowledged} }, grep { $found{$_} } map { $_->{name} } @acknowledged;
	$lab->{total}{rows} += @acknowledged;
	PgraftTortureChecks::earlier_segments($lab);
	PgraftTortureChecks::same_origin($lab);
	return sprintf('%d of %d rows lost, the history reports %d commits in %d bytes, %s', scalar @lost, scalar @acknowledged,
		@loss{qw(commits bytes)}, PgraftTortureChecks::same_data($lab));
}

# Dies unless the lost rows lie within the reported loss.  $loss has the history's fork, bytes and commits, the
# members of the old site, samples of the primaries' positions, and up to where the new site or the archive had
# saved the WAL.  A commit lies between the samples before and after it.
sub check_loss
{
	my ($loss, @lost) = @_;
	my %is_old = map { $_ => 1 } @{ $loss->{old} };

	die "the history does not report the loss of the takeover\n" if grep { ($_ // '') eq '' } @$loss{qw(fork bytes commits)};
	die "the takeover has forked at $loss->{fork}, although WAL up to $loss->{saved} was in reach\n" if $loss->{fork} < $loss->{saved};
	complain('rows of the new site are lost', grep { !$is_old{ $_->{server} } } @lost);
	complain("more rows are lost than the $loss->{commits} commits in the history", @lost) if @lost > $loss->{commits};
	for my $sample (@{ $loss->{samples} })
	{
		my @rows = grep { $_->{server} == $sample->{server} } @lost;

		complain('rows from before the fork are lost', grep { $_->{end} < $sample->{start} } @rows) if $sample->{lsn} <= $loss->{fork};
		complain("rows are lost beyond the $loss->{bytes} bytes in the history", grep { $_->{start} > $sample->{end} } @rows)
		  if $sample->{lsn} >= $loss->{fork} + $loss->{bytes};
	}
	return;
}

sub complain
{
	my ($what, @rows) = @_;

	return PgraftTortureChecks::complain($what, map { PgraftTortureChecks::text($_) } @rows);
}

1;
