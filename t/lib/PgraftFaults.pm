# PgraftFaults.pm
#
# The faults of the torture test.  Each does its harm at once and puts what ends
# it on $lab->{undo}; what is left is put right by PgraftTorture::settle.  It notes in
# $lab->{states} which members it harms (PgraftProgress).

package PgraftFaults;

use strict;
use warnings FATAL => 'all';

use File::Path qw(remove_tree);
use PgraftDamage;
use PgraftTortureChecks;
use Time::HiRes qw(time usleep);

# Name, what it is, how likely, who does it.  'network' needs PgraftNamespaces;
# 'alone' is never the second fault; 'sites' needs two sites, and 'one site' forbids them.
my @faults = (
	[ 'kill', 'kill -9 of a postmaster', 4, \&kill_postmaster ],
	[ 'power', 'a server loses power', 6, \&power_off ],
	[ 'clone', 'a standby loses power while it is cloned', 2, \&interrupt_clone, 'alone' ],
	[ 'freeze', 'SIGSTOP of all processes of a server', 4, \&freeze ],
	[ 'worker', 'SIGSTOP of the consensus worker alone', 2, \&freeze_worker ],
	[ 'standbys', 'SIGSTOP of all processes of all standbys', 2, \&freeze_standbys ],
	[ 'postmaster', 'SIGSTOP of a postmaster alone', 2, \&freeze_postmaster ],
	[ 'receiver', 'SIGSTOP of a walreceiver', 3, \&freeze_receiver ],
	[ 'disk', 'no flush completes on a server', 3, sub { return break_disk(@_, 'hung'); } ],
	[ 'wal', 'no flush of WAL completes on a server', 2, sub { return break_disk(@_, 'hung_wal'); } ],
	[ 'full', 'the disk of a server is full', 1, sub { return break_disk(@_, 'full'); } ],
	[ 'port', "PostgreSQL's port is blocked between a server and the other members", 3, \&block_port, 'network' ],
	[ 'link', 'one member does not hear one other', 2, \&cut_link, 'network' ],
	[ 'crash', 'kill -9 of a backend, after which PostgreSQL reinitialises', 3, \&crash_backend ],
	[ 'fast', 'fast shutdown', 2, sub { return shut_down(@_, 'fast'); } ],
	[ 'immediate', 'immediate shutdown', 2, sub { return shut_down(@_, 'immediate'); } ],
	[ 'cut', 'a server is cut off from members and clients', 4, \&cut_from_all, 'network' ],
	[ 'split', 'a server is cut off from the other members, clients reach all', 4, \&cut_from_members, 'network' ],
	[ 'oneway', 'a server hears no other member, or is heard by none', 3, \&cut_one_way, 'network' ],
	[ 'switchover', 'switchover to another server', 4, \&switchover ],
	[ 'promote', 'pg_ctl promote of a standby by hand', 2, \&promote_manually ],
	[ 'cancel', 'pg_cancel_backend of all that wait for standbys, then the primary may lose power', 3,
		sub { return end_waits(@_, 'pg_cancel_backend'); } ],
	[ 'terminate', 'the same with pg_terminate_backend', 2, sub { return end_waits(@_, 'pg_terminate_backend'); } ],
	[ 'client', 'the same with kill -9 of the client, and another takes its place', 2, sub { return end_waits(@_, 'kill'); } ],
	[ 'paused', 'the primary dies while the cluster is paused', 1, \&die_while_paused, 'alone' ],
	[ 'anew', 'a standby is removed, loses its data and joins anew', 1, \&lose_data, 'alone' ],
	[ 'damaged', 'WAL that only one standby has confirmed is damaged there, then the primary may lose power', 2,
		sub { return lose_wal(@_, grep { $_ ne 'deleted' } PgraftDamage::forms()); }, 'alone', 'one site' ],
	[ 'deleted', 'the same with a deleted WAL segment', 1, sub { return lose_wal(@_, 'deleted'); }, 'alone', 'one site' ],
	[ 'blackout', 'all servers lose power during a failover', 2, \&blackout, 'alone' ],
	[ 'size', 'two more members join, or two leave for good', 1, \&change_size, 'alone', 'one site' ],
	[ 'restart', 'pg_ctl restart, fast or immediate', 2, sub { return restart(@_, rand() < 0.5 ? 'fast' : 'immediate'); } ],
	[ 'smart', 'pg_ctl restart -m smart, while clients stay connected', 1, sub { return restart(@_, 'smart'); } ],
	[ 'settings', 'max_connections and its like are raised and lowered, with a restart', 2, \&change_settings, 'alone' ],
	[ 'archive', 'the archive fails, hangs, or stalls in the middle of a segment, and another fault comes', 2, \&break_archive, 'alone' ],
	[ 'calm', 'nothing for a while', 1, sub { usleep(3_000_000); return ''; } ],
	[ 'syncset', 'pgraft.synchronous_standbys changes, and another fault comes', 2, \&change_standbys, 'alone', 'one site' ],
	[ 'wan', 'the link between the sites is cut', 16, \&cut_sites, 'network', 'sites' ],
	[ 'throttle', 'the link between the sites is throttled', 4, \&throttle_sites, 'network', 'sites' ],
	[ 'region', 'all servers of the standby site lose power', 6, \&lose_site, 'network', 'sites' ],
	[ 'move', 'pgraftctl switchover to the other site', 20, \&move_primary, 'network', 'sites' ],
);

# [name, what it is] of all
sub list { return map { [ $_->[0], $_->[1] ] } @faults; }

# Does one of those that are allowed; gives [name, to whom].
sub inflict
{
	my ($lab) = @_;
	my @only = @{ $lab->{only} };

	return one_of($lab, grep { my $name = $_->[0]; !@only || grep { $_ eq $name } @only } @faults);
}

sub inflict_another
{
	my ($lab) = @_;
	my @only = @{ $lab->{only} };
	my @fitting = grep { ($_->[4] // '') ne 'alone' } @faults;
	my @wanted = grep { my $name = $_->[0]; grep { $_ eq $name } @only } @fitting;

	return one_of($lab, @wanted ? @wanted : @fitting);
}

sub one_of
{
	my ($lab, @choice) = @_;

	@choice = grep { ($_->[5] // '') ne ($lab->{sites} ? 'one site' : 'sites') } @choice;
	@choice = grep { $lab->{network} || ($_->[4] // '') ne 'network' } @choice or die "none of these faults is possible here\n";
	my $total = 0;
	$total += $_->[2] for @choice;
	my $drawn = rand($total);
	for my $fault (@choice)
	{
		$drawn -= $fault->[2];
		next if $drawn >= 0;
		my $whom = $fault->[3]->($lab);
		harm($lab, 'impaired', $lab->ids) if $fault->[0] =~ /^(paused|anew|blackout|size|settings)$/;
		$lab->{times}{ $fault->[0] }++;
		return [ $fault->[0], $whom ];
	}
	die 'not reached';
}

# {victim} if that is set; else the primary as of the last time that all was well, or now and then another
sub victim
{
	my ($lab, $state) = @_;
	my $id = $lab->{victim} // (rand() < 0.7 ? $lab->{primary} : standby($lab));

	harm($lab, $state // 'impaired', $id);
	return $id;
}

sub harm
{
	my ($lab, $state, @ids) = @_;

	$lab->{states}{$_} = $state for grep { ($lab->{states}{$_} // '') ne 'impaired' } @ids;
	return;
}

sub standby
{
	my ($lab) = @_;
	my @others = grep { $_ != $lab->{primary} } $lab->ids;

	return $others[ rand @others ];
}

sub on
{
	my ($lab, $id) = @_;
	return ($id == $lab->{primary} ? 'primary ' : 'standby ') . $id;
}

# ----------------------------------------------------------------
# Processes
# ----------------------------------------------------------------

sub kill_postmaster
{
	my ($lab) = @_;
	my $id = victim($lab);
	my $pid = $lab->up($id);

	kill('KILL', $pid) if $pid;
	return on($lab, $id);
}

sub power_off
{
	my ($lab) = @_;
	my $id = victim($lab);

	# a machine without power closes no connection
	$lab->cut($id) if $lab->{network} && rand() < 0.5;
	$lab->power_off($id);
	return on($lab, $id);
}

sub interrupt_clone
{
	my ($lab) = @_;
	my $id = standby($lab);

	harm($lab, 'impaired', $id);
	$lab->start_run($id) if !$lab->supervised($id);
	$lab->ask_aside($lab->{primary}, "SELECT pgraft_reinit_node($id)");
	usleep(1_000_000 + rand(4_000_000));
	$lab->power_off($id);

	# half a copy does not start without a supervisor
	push @{ $lab->{undo} }, sub { $lab->start_run($id) if !$lab->supervised($id); };
	return on($lab, $id);
}

sub freeze
{
	my ($lab) = @_;
	my $id = victim($lab);

	stop_processes($lab, $lab->processes($id)) if $lab->up($id);
	# those that it had just started
	stop_processes($lab, $lab->processes($id)) if $lab->up($id);
	return on($lab, $id);
}

sub freeze_worker
{
	my ($lab) = @_;
	my $id = victim($lab);
	my $pid = $lab->up($id) ? $lab->node($id)->child('pgraft consensus') : undef;

	stop_processes($lab, $pid) if $pid;
	return on($lab, $id);
}

sub stop_processes
{
	my ($lab, @pids) = @_;

	kill('STOP', @pids);
	$lab->{stopped}{$_} = 1 for @pids;
	return;
}

sub freeze_standbys
{
	my ($lab) = @_;
	my @ids = grep { $_ != $lab->{primary} } $lab->ids;

	harm($lab, 'impaired', @ids);
	stop_processes($lab, $lab->processes($_)) for grep { $lab->up($_) } @ids;
	return "@ids";
}

sub freeze_postmaster
{
	my ($lab) = @_;
	my $id = victim($lab);

	stop_processes($lab, $lab->up($id) || ());
	return on($lab, $id);
}

sub freeze_receiver
{
	my ($lab) = @_;
	my $id = standby($lab);

	harm($lab, 'unreplicated', $id);
	stop_processes($lab, $lab->ask($id, 'SELECT pid FROM pg_stat_wal_receiver') || ());
	return on($lab, $id);
}

sub break_disk
{
	my ($lab, $state) = @_;
	my $id = victim($lab);

	$lab->disk_state($id, $state);
	return on($lab, $id);
}

sub crash_backend
{
	my ($lab) = @_;
	my $id = victim($lab);
	my $pid = $lab->up($id) ? $lab->ask($id,
		"SELECT pid FROM pg_stat_activity WHERE usename = 'client' OR backend_type IN ('walsender', 'startup') ORDER BY random() LIMIT 1") : undef;

	kill('KILL', $pid) if $pid;
	return on($lab, $id);
}

sub shut_down
{
	my ($lab, $mode) = @_;
	my $id = victim($lab);
	my $pid = $lab->up($id) or return on($lab, $id);

	kill($mode eq 'fast' ? 'INT' : 'QUIT', $pid);
	$lab->node($id)->{ending} = $pid;
	return on($lab, $id);
}

# ----------------------------------------------------------------
# WAL
# ----------------------------------------------------------------

# Replay is paused, so the damage lies in WAL that the standby needs.  $lab->{damages} tells the
# final checks where the server's log must name the loss.
sub lose_wal
{
	my ($lab, @forms) = @_;
	my ($primary, $id, $form) = ($lab->{primary}, standby($lab), $forms[ rand @forms ]);
	my ($crashes, $dies) = (rand() < 0.5, rand() < 0.7);
	my $place = confirm_alone($lab, $id) or return "$id confirmed nothing";
	my $log = "$lab->{directory}/server$id.log";

	harm($lab, 'impaired', $id, $dies ? $primary : ());
	push @{ $lab->{damages} }, { id => $id, what => "$form at $place", log => $log, from => -s $log };
	$lab->kill_all($id) if $crashes;
	PgraftDamage::damage($lab->node($id)->{data}, $place, $form);
	$lab->power_off($primary) if $dies;
	$lab->start_run($id) if $crashes;

	# it may accept no connections before it is cloned, and that needs a primary
	push @{ $lab->{undo} }, sub {
		if (!PgraftTortureChecks::names_loss($lab->{damages}[-1]))
		{
			$lab->kill_all($id) if $lab->up($id);
		}
		$lab->bring_back($_) for grep { $_ != $id } $lab->ids;
		$lab->wait_until("server $id is repaired", sub { $lab->supervised($id) or $lab->start_run($id); $lab->ask($id, 'SELECT 1'); },
			$lab->settle_seconds);
	};
	return "$form on $id" . ($crashes ? ' after a crash' : '') . ($dies ? ", power off of $primary" : '');
}

# Returns the place of a record that this standby has confirmed and not replayed, and that the
# others lack.  Clients commit meanwhile.
sub confirm_alone
{
	my ($lab, $id) = @_;
	my $primary = $lab->{primary};
	my $senders = 'FROM pg_stat_replication r JOIN pg_stat_pgraft_members m ON m.name = r.application_name WHERE m.node_id';

	# blocked replay does not pause
	$lab->end_reports;
	$lab->query($id, 'SELECT pg_wal_replay_pause()');
	$lab->wait_until("server $id pauses", sub { $lab->query($id, 'SELECT pg_get_wal_replay_pause_state()') eq 'paused' });
	harm($lab, 'unreplicated', grep { $_ != $primary } $lab->ids);
	stop_processes($lab, split /\n/, $lab->query($primary, "SELECT r.pid $senders <> $id"));
	my $place = $lab->query($primary, 'SELECT * FROM pg_walfile_name_offset(pg_current_wal_insert_lsn())');
	usleep(rand(1_000_000));
	my $end = $lab->query($primary, "SELECT pg_logical_emit_message(true, 'damage', '')");

	return $place if eval { $lab->wait_until("server $id confirms", sub { $lab->ask($primary, "SELECT 1 $senders = $id AND flush_lsn >= '$end'") }, 10) };
	$lab->ask($id, 'SELECT pg_wal_replay_resume()');
	return;
}

# ----------------------------------------------------------------
# Network
# ----------------------------------------------------------------

sub cut_from_all
{
	my ($lab) = @_;
	my $id = victim($lab);

	$lab->cut($id);
	return on($lab, $id);
}

sub cut_from_members
{
	my ($lab) = @_;
	my $id = victim($lab);

	$lab->cut($id, grep { $_ != $id } $lab->ids);
	return on($lab, $id);
}

sub block_port
{
	my ($lab) = @_;
	my $id = victim($lab, 'unreplicated');

	$lab->block_postgres_port($id);
	return on($lab, $id);
}

# Without the standby at one end, all others still hear each other.
sub cut_link
{
	my ($lab) = @_;
	my $id = standby($lab);
	my @others = grep { $_ != $id } $lab->ids;
	my @ends = ($id, $others[ rand @others ]);

	@ends = reverse @ends if rand() < 0.5;
	harm($lab, 'impaired', $id);
	$lab->deafen(@ends);
	return "from $ends[1] to $ends[0]";
}

sub cut_one_way
{
	my ($lab) = @_;
	my $id = victim($lab);
	my @others = grep { $_ != $id } $lab->ids;
	my $deaf = rand() < 0.5;

	if ($deaf)
	{
		$lab->deafen($id, @others);
	}
	else
	{
		$lab->deafen($_, $id) for @others;
	}
	return on($lab, $id) . ($deaf ? ' is deaf' : ' is mute');
}

# ----------------------------------------------------------------
# Sites
# ----------------------------------------------------------------

sub standby_site
{
	my ($lab) = @_;

	return (grep { $_ ne $lab->site_of($lab->{primary}) } keys %{ $lab->{sites} })[0];
}

sub cut_sites
{
	my ($lab) = @_;

	harm($lab, 'impaired', $lab->members_at(standby_site($lab)));
	$lab->cut_link;
	return 'to ' . standby_site($lab);
}

sub throttle_sites
{
	my ($lab) = @_;
	my $kilobytes = 20 + int(rand(200));

	harm($lab, 'impaired', $lab->members_at(standby_site($lab)));
	$lab->throttle_link(1000 * $kilobytes);
	return "to $kilobytes kB/s";
}

sub lose_site
{
	my ($lab) = @_;
	my @ids = $lab->members_at(standby_site($lab));

	harm($lab, 'impaired', @ids);
	$lab->power_off(@ids);
	return standby_site($lab);
}

# Another fault may make the command fail, so its exit code is ignored.
sub move_primary
{
	my ($lab) = @_;
	my ($id, $site) = (standby($lab), standby_site($lab));
	my $node = $lab->node($id);
	my $pid = $lab->launch($id, $node->program('pgraftctl'), qw(switchover --yes --site), $site, '-D', $node->data_dir);

	push @{ $lab->{undo} }, sub { waitpid($pid, 0); };
	return "to $site";
}

# ----------------------------------------------------------------
# People
# ----------------------------------------------------------------

sub switchover
{
	my ($lab) = @_;
	my $target = standby($lab);
	my @ids = $lab->ids;

	$lab->ask_aside($ids[ rand @ids ], "SELECT pgraft_switchover($target)");
	return "to $target";
}

sub promote_manually
{
	my ($lab) = @_;
	my $id = standby($lab);

	harm($lab, 'impaired', $id);
	eval { $lab->run($lab->at($id), "$lab->{bindir}/pg_ctl", '-D', $lab->node($id)->{data}, '-W', 'promote') } if $lab->up($id);
	return $id;
}

# Standbys receive nothing, sessions wait for them; the waits are ended from outside.
# A client that is told COMMIT all the same has been told wrong when the primary then
# dies.  Clients that read are spared: PostgreSQL shows others what a cancelled wait
# committed, which no answer has promised to anybody.
sub end_waits
{
	my ($lab, $how) = @_;
	my $primary = $lab->{primary};
	my @receivers = grep { $_ } map { $lab->ask($_, 'SELECT pid FROM pg_stat_wal_receiver') } grep { $_ != $primary } $lab->ids;
	my $end = time() + 0.3 + rand(0.7);
	my %seen;

	stop_processes($lab, @receivers);
	# a client that takes the place of another one is spared
	while (time() < $end && !($how eq 'kill' && %seen))
	{
		for my $wait (waits($lab, $primary, $how eq 'kill' ? 'pid' : "$how(pid)"))
		{
			my ($since, $client, $statement) = split /\|/, $wait;

			next if $seen{"$client $since"}++;
			replace_client($lab, $client) if $how eq 'kill';
			$lab->{ended_waits}{ ($how eq 'kill' ? 'kill -9 of the client' : $how) . " during $statement" }++;
		}
	}
	my $dies = rand() < 0.6;
	$lab->power_off($primary) if $dies;
	harm($lab, 'unreplicated', grep { $_ != $primary } $lab->ids);
	harm($lab, 'impaired', $primary) if $dies;
	return keys(%seen) . ' waits' . ($dies ? ", then power off of primary $primary" : '');
}

# Since when, whose, in which statement; $action is done to each.
sub waits
{
	my ($lab, $primary, $action) = @_;

	return split /\n/, $lab->ask($primary, <<"SQL") // '';
SELECT query_start, application_name, CASE WHEN query ~ 'PREPARE TRANSACTION' THEN 'PREPARE TRANSACTION'
	ELSE substring(query FROM '^\\w+(?: PREPARED)?') END, $action
FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND application_name ~ '^s\\d+[.](set|two)'
SQL
}

sub replace_client
{
	my ($lab, $prefix) = @_;
	my ($client) = grep { $_->{prefix} eq $prefix && defined $_->{pid} } @{ $lab->{clients} } or return;

	$client->end('KILL');
	$client->{killed} = 1;
	$lab->start_client($client->{kind}, "${prefix}x");
	return;
}

sub die_while_paused
{
	my ($lab) = @_;
	my $primary = $lab->{primary};

	$lab->ask($primary, 'SELECT pgraft_pause()');
	kill('KILL', $lab->up($primary)) if $lab->up($primary);
	push @{ $lab->{undo} }, sub {
		# another fault may have left one of them without new clients
		$lab->wait_until('the cluster is resumed',
			sub { grep { $_ != $primary && defined $lab->ask($_, 'SELECT pgraft_resume()') } $lab->ids });
	};
	return "primary $primary";
}

sub lose_data
{
	my ($lab) = @_;
	my $id = standby($lab);

	remove_member($lab, $id, 'absent');
	return $id;
}

# It goes to $lab->{absent}, whose members join again, or to $lab->{left}.
sub remove_member
{
	my ($lab, $id, $where) = @_;
	my $server = $lab->node($id);

	$lab->wait_until(
		"server $id is removed",
		sub {
			my $primary = $lab->wait_primary;
			$lab->ask($primary, "SELECT pgraft_remove_node($id)");
			return ($lab->ask($primary, "SELECT count(*) FROM pgraft_get_nodes() WHERE node_id = $id") // 1) == 0;
		});
	my $postmaster = $lab->postmaster($id);
	$lab->kill_all($id) if $lab->up($id);

	# a killed postmaster owns its socket until its parent has collected it
	$lab->wait_until("the postmaster of server $id is gone", sub { !kill(0, $postmaster) }) if $postmaster;
	remove_tree($server->{data}, "$server->{data}.pgraft", { safe => 0 });
	$lab->{$where}{$id} = delete $lab->{nodes}{$id};
	return;
}

sub change_size
{
	my ($lab) = @_;
	my @joining = sort keys %{ $lab->{left} };

	if (@joining)
	{
		$lab->{absent}{$_} = delete $lab->{left}{$_} for @joining;
		return 'with ' . join(' and ', @joining);
	}
	my @leaving = map { my $id = standby($lab); remove_member($lab, $id, 'left'); $id; } 1 .. 2;
	return 'without ' . join(' and ', @leaving);
}

sub blackout
{
	my ($lab) = @_;

	$lab->power_off($lab->{primary});
	usleep(rand(1_500_000));
	$lab->power_off($lab->ids);
	return 'of all';
}

# The other fault comes at a random moment of the change.
sub change_standbys
{
	my ($lab) = @_;
	my $n = $lab->ids - 1;

	$lab->set_standbys($_, $n) for $lab->ids;
	$lab->{standbys_changed} = 1;
	$lab->{wants_another} = 1;
	return "to $n";
}

# ----------------------------------------------------------------
# Upkeep
# ----------------------------------------------------------------

sub restart
{
	my ($lab, $mode) = @_;
	my $id = victim($lab);
	my $postmaster = $lab->up($id);

	# A standby waits for its clients, as in PostgreSQL, and ours may stay.  Its operator then asks for a fast shutdown.
	my $impatient = $mode eq 'smart' && on($lab, $id) =~ /standby/;
	restart_aside($lab, $id, $mode, sub { kill('INT', $postmaster) if $impatient && $lab->up($id) == $postmaster; }) if $postmaster;
	return on($lab, $id) . " -m $mode";
}

# What is done meanwhile is not for the one who waits for pg_ctl.
sub restart_aside
{
	my ($lab, $id, $mode, $hurry) = @_;
	my $pid = $lab->launch($id, "$lab->{bindir}/pg_ctl", '-D', $lab->node($id)->{data}, '-m', $mode, '-t', '60', 'restart');

	push @{ $lab->{undo} }, sub { $hurry->() if $hurry; waitpid($pid, 0); };
	return;
}

# A standby needs what its primary had, so the order matters to plain PostgreSQL.
my %values = (
	max_connections => [ 60, 100, 150 ],
	max_worker_processes => [ 16, 20, 24 ],
	max_wal_senders => [ 16, 20, 24 ],
	max_prepared_transactions => [ 20, 50, 80 ],
	max_locks_per_transaction => [ 32, 64, 128 ]);

sub change_settings
{
	my ($lab) = @_;
	my @ids = $lab->ids;
	my @names = sort keys %values;
	my @changes;

	for my $id ($ids[ rand @ids ], rand() < 0.5 ? $lab->{primary} : ())
	{
		my $name = $names[ rand @names ];
		my $value = $values{$name}[ rand 3 ];

		$lab->ask($id, "ALTER SYSTEM SET $name = $value");
		push @changes, "$name = $value on $id";
		restart_aside($lab, $id, 'fast') if $lab->up($id);
	}
	return join(', ', @changes);
}

sub break_archive
{
	my ($lab) = @_;
	my $how = (qw(fails hangs stalls))[ rand(3) ];
	my $file = "$lab->{directory}/archive.$how";

	open(my $out, '>', $file) or die "could not write \"$file\": $!\n";
	close($out);
	$lab->ask($lab->{primary}, 'SELECT pg_switch_wal()');
	$lab->{wants_another} = 1;
	push @{ $lab->{undo} }, sub { usleep(rand(3_000_000)); unlink($file); };
	return $how;
}

1;
