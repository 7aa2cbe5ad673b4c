# PgraftTortureChecks.pm
#
# What is true after some minutes of torture: what clients were told against what
# every server has, and the servers against each other.  Each check dies with what
# is wrong.

package PgraftTortureChecks;

use strict;
use warnings FATAL => 'all';

use Digest::SHA qw(sha256_hex);
use List::Util qw(max min);
use Time::HiRes qw(time usleep);

use constant {
	# a deposed primary reads no longer than its lease, half of the default
	# pgraft.election_timeout
	LEASE_SECONDS => 0.5,
	# a session whose client has gone may still commit while members are compared
	LATE_SECONDS => 3,
	EXAMPLES => 5,
};

# The clients have stopped, the servers have settled.  Returns figures to print.
# What the primary has is compared with what clients were told, then the others with it.
sub judge
{
	my ($lab) = @_;
	my $primary = $lab->wait_primary;
	my @figures = judge_clients($lab, $primary);

	resolve_prepared($lab, $primary);

	# A standby keeps the locks of a transaction that a failover has ended while an older one is prepared, and
	# until the primary next logs its running transactions.
	$lab->query($primary, 'CHECKPOINT');
	remember_pairs($lab, $primary);
	$lab->wait_replayed($_) for $lab->ids;
	push @figures, same_data($lab);
	same_origin($lab);
	no_rollback($lab);
	push @figures, lost_wal($lab);
	indexes($lab);
	return @figures;
}

# What clients were told, against what this server has.
sub judge_clients
{
	my ($lab, $primary) = @_;
	my @rows = rows($lab, $primary);
	my @figures = (scalar(@rows) . ' rows', two_phase($lab, $primary), numbers($lab, $primary), changes($lab, $primary));
	my @operations = operations($lab);
	my @answers = with_epochs(@rows, grep { defined $_->{end} } @operations);

	one_primary_at_a_time(grep { $_->{kind} ne 'read' } @answers);
	push @{ $lab->{acknowledged} }, map { $_->{name} } @rows;
	$lab->{total}{rows} += @rows;
	return (@figures, registers($lab, successors(@answers), @operations));
}

# At the end: what was acknowledged in any segment is still there, and no page is damaged.
sub check_everything_again
{
	my ($lab) = @_;

	earlier_segments($lab);
	$lab->kill_run($_) for $lab->ids;
	for my $id ($lab->ids)
	{
		$lab->stop($id);
		$lab->run("$lab->{bindir}/pg_checksums", '--check', '-D', $lab->node($id)->{data});
	}
	print "data checksums are right on all servers\n";
	return;
}

sub earlier_segments
{
	my ($lab) = @_;

	for my $id ($lab->ids)
	{
		$lab->wait_replayed($id);
		check_acknowledged($lab, $id);
	}
	return;
}

# Checks that a server has what was acknowledged in all segments so far.
sub check_acknowledged
{
	my ($lab, $id) = @_;
	my %found = map { $_ => 1 } split /\n/, $lab->query($id, 'SELECT name FROM writes');
	my $parts = parts($lab, $id, 's');

	complain("server $id lacks rows that were acknowledged in an earlier segment", grep { !$found{$_} } @{ $lab->{acknowledged} });
	complain("server $id differs in two-phase transactions of an earlier segment",
		grep { ($parts->{$_} || 0) != $lab->{pairs}{$_} } sort keys %{ $lab->{pairs} });
	return;
}

sub complain
{
	my ($what, @examples) = @_;

	return if !@examples;
	my $n = @examples;
	splice(@examples, EXAMPLES) if $n > EXAMPLES;
	die "$what: $n, for example " . join('; ', @examples) . "\n";
}

sub text
{
	my ($entry, $why) = @_;
	return sprintf('%s sent %.6f answered %.6f by server %d%s', $entry->{name}, $entry->{start}, $entry->{end}, $entry->{server}, $why // '');
}

sub record
{
	my ($lab, $kind) = @_;
	return map { $_->record } grep { $_->{kind} eq $kind } @{ $lab->{clients} };
}

# ----------------------------------------------------------------
# Rows
# ----------------------------------------------------------------

# Acknowledged rows are there, refused ones are not.  Gives the acknowledged.
sub rows
{
	my ($lab, $id) = @_;
	my @record = record($lab, 'set');
	my @acknowledged = grep { $_->{outcome} eq 'ack' } @record;
	my %epoch;

	for my $line (split /\n/, $lab->query($id, "SELECT name, epoch FROM writes WHERE name LIKE 's$lab->{segment}.%'"))
	{
		my ($name, $epoch) = split /\|/, $line;
		$epoch{$name} = $epoch;
	}
	complain("server $id lacks acknowledged rows", map { text($_) } grep { !exists $epoch{ $_->{name} } } @acknowledged);
	complain("server $id has refused rows",
		map { text($_, " $_->{state}") } grep { $_->{outcome} eq 'refused' && exists $epoch{ $_->{name} } } @record);
	$_->{epoch} = $epoch{ $_->{name} } for @acknowledged;
	return @acknowledged;
}

# In the moment in which a server is deposed it answers, but names no epoch any more.
sub with_epochs
{
	my @answers = sort { $a->{start} <=> $b->{start} } @_;
	my %last;

	for my $entry (@answers)
	{
		$entry->{epoch} ||= $last{ $entry->{server} } || 0;
		$last{ $entry->{server} } = $entry->{epoch};
	}
	return @answers;
}

# What was sent after something else was acknowledged is of no older epoch, and all of
# an epoch was taken by one server.  The entries come in the order of being sent.
sub one_primary_at_a_time
{
	my (@acknowledged) = @_;
	my @by_end = sort { $a->{end} <=> $b->{end} } @acknowledged;
	my ($newest, $next) = (0, 0);
	my (%server_of, @wrong);

	for my $entry (@acknowledged)
	{
		my $own = $entry->{epoch};

		for (; $next < @by_end && $by_end[$next]{end} < $entry->{start}; $next++)
		{
			$newest = max($newest, $by_end[$next]{epoch});
		}
		push @wrong, text($entry, " in epoch $own, after an acknowledgement of epoch $newest") if $own < $newest;
		$server_of{$own} //= $entry->{server};
		push @wrong, text($entry, " in epoch $own, whose primary was server $server_of{$own}") if $server_of{$own} != $entry->{server};
	}
	complain('two servers acknowledged at a time', @wrong);
	return;
}

# ----------------------------------------------------------------
# Sequences and logical decoding
# ----------------------------------------------------------------

# The client draws one number after the other, so each is greater than the one before.
sub numbers
{
	my ($lab, $id) = @_;
	my @drawn = record($lab, 'numbers') or return;
	my @wrong;

	for my $entry (@drawn)
	{
		push @wrong, text($entry, ", after $lab->{last_number}") if $entry->{name} <= ($lab->{last_number} // 0);
		$lab->{last_number} = max($entry->{name}, $lab->{last_number} // 0);
	}
	complain('a sequence went back behind committed numbers', @wrong);
	complain("server $id would give out committed numbers again", $lab->{last_number})
	  if $lab->query($id, 'SELECT last_value FROM numbers') < $lab->{last_number};
	return scalar(@drawn) . ' numbers';
}

# Each row that the logical consumer saw is there, whatever its writer was told.
sub changes
{
	my ($lab, $id) = @_;
	my @seen = record($lab, 'changes') or return;
	my %found = map { $_ => 1 } split /\n/, $lab->query($id, 'SELECT name FROM writes');

	complain("server $id lacks rows that the logical consumer got", map { text($_) } grep { !$found{ $_->{name} } } @seen);
	return scalar(@seen) . ' decoded rows';
}

# ----------------------------------------------------------------
# Two-phase commit
# ----------------------------------------------------------------

# Each transaction is in a state that its client's answers allow.  To be asked before
# anybody decides what is left prepared.
sub two_phase
{
	my ($lab, $id) = @_;
	my %prepared = map { $_ => 1 } split /\n/, $lab->query($id, 'SELECT gid FROM pg_prepared_xacts');
	# afterwards, or one that is being committed would be in neither
	my $parts = parts($lab, $id, "s$lab->{segment}.");
	my (%steps, @wrong);

	push @{ $steps{ $_->{name} } }, $_ for record($lab, 'two-phase'), last_steps($lab);
	for my $name (sort keys %steps)
	{
		my $state = $prepared{$name} ? 'prepared' : $parts->{$name} ? 'committed' : 'absent';
		my $possible = possible_states(@{ $steps{$name} });

		push @wrong, "$name is $state after " . join(', ', map { "$_->{kind}: $_->{outcome} (server $_->{server}, $_->{end})" } @{ $steps{$name} })
		  if !$possible->{$state};
	}
	complain("server $id has two-phase transactions in another state than clients were told", @wrong);
	complain("server $id has halves of transactions", grep { $parts->{$_} != 2 } sort keys %$parts);
	my $ended = grep { $_->{outcome} eq 'ack' && $_->{kind} ne 'prepare' } map { @$_ } values %steps;
	$lab->{total}{pairs} += $ended;
	return "$ended two-phase transactions";
}

# That a transaction does not exist, the answer to a second attempt, promises nothing:
# PostgreSQL also says it when the wait of the first was cancelled.
sub possible_states
{
	my %after = (prepare => 'prepared', commit => 'committed', rollback => 'absent');
	my %possible = (absent => 1);

	for my $step (@_)
	{
		%possible = () if $step->{outcome} eq 'ack';
		$possible{ $after{ $step->{kind} } } = 1 if $step->{outcome} ne 'refused';
	}
	return \%possible;
}

# A client that was killed may have sent one more than it noted.
sub last_steps
{
	my ($lab) = @_;
	my @steps;

	for my $client (grep { $_->{kind} eq 'two-phase' && $_->{killed} } @{ $lab->{clients} })
	{
		my ($last) = reverse $client->record;
		push @steps, map { { %$last, kind => $_, outcome => 'unknown' } } qw(commit rollback)
		  if $last && !($last->{outcome} eq 'ack' && $last->{kind} ne 'prepare');
	}
	return @steps;
}

sub parts
{
	my ($lab, $id, $prefix) = @_;
	return { map { split /\|/ } split /\n/, $lab->query($id, "SELECT name, count(*) FROM pairs WHERE name LIKE '$prefix%' GROUP BY name") };
}

# What was prepared and is not decided is committed.
sub resolve_prepared
{
	my ($lab, $primary) = @_;

	# a session that ended without its client's knowledge may still be at it
	$lab->wait_until(
		'no transaction is left prepared',
		sub {
			my @gids = split /\n/, $lab->query($primary, 'SELECT gid FROM pg_prepared_xacts');
			$lab->ask($primary, "COMMIT PREPARED '$_'") for @gids;
			return @gids == 0;
		});
	return;
}

# for the end: what is committed now, and what was certainly rolled back
sub remember_pairs
{
	my ($lab, $primary) = @_;
	my $parts = parts($lab, $primary, "s$lab->{segment}.");

	$lab->{pairs}{$_} = $parts->{$_} for keys %$parts;
	$lab->{pairs}{ $_->{name} } = 0 for grep { $_->{kind} eq 'rollback' && $_->{outcome} eq 'ack' } record($lab, 'two-phase');
	return;
}

# ----------------------------------------------------------------
# Registers
# ----------------------------------------------------------------

# What test/torture/torture_client.c wrote, with times in seconds; one of unknown
# outcome has no end.
sub operations
{
	my ($lab) = @_;
	my @operations;

	for my $client (grep { $_->{kind} eq 'registers' } @{ $lab->{clients} })
	{
		open(my $in, '<', $client->{file}) or die "could not read \"$client->{file}\": $!\n";
		while (my $line = <$in>)
		{
			my %one;
			chomp $line;
			@one{qw(client start end kind key argument expected result server epoch)} = split /\t/, $line;
			$one{start} /= 1e6;
			$one{end} = $one{end} eq '-' ? undef : $one{end} / 1e6;
			$one{server} = $client->{ids}[ $one{server} ];
			$one{epoch} = 0 if $one{epoch} eq '-';
			$one{name} = "$one{client}: $one{kind} of $one{key}";
			push @operations, \%one;
		}
	}
	return @operations;
}

# For each epoch when the first answered statement of a newer one was sent, and when the
# first answer came.
sub successors
{
	my (@answers) = @_;
	my (%first, %next, $newer);

	for my $entry (@answers)
	{
		$first{ $entry->{epoch} } = earlier($first{ $entry->{epoch} }, $entry);
	}
	for my $epoch (sort { $b <=> $a } keys %first)
	{
		$next{$epoch} = $newer;
		$newer = earlier($newer, $first{$epoch});
	}
	return \%next;
}

sub earlier
{
	my ($one, $other) = @_;

	$one ||= $other;
	return { map { $_ => min($one->{$_}, $other->{$_}) } qw(start end) };
}

# Linearizable, but for reads of a primary that did not know yet that there was another
# one: they may show what was true when that began, until the lease has ended.
sub registers
{
	my ($lab, $successor, @operations) = @_;
	my %replaced;
	my (@late, @stale, @wrong);

	for my $one (grep { $_->{kind} eq 'cas' && defined $_->{end} } @operations)
	{
		$replaced{ $one->{expected} } = min($one->{end}, $replaced{ $one->{expected} } // $one->{end});
	}
	for my $read (grep { $_->{kind} eq 'read' } @operations)
	{
		my $next = $successor->{ $read->{epoch} };
		my $age = $read->{start} - ($replaced{ $read->{result} } // $read->{start});
		my $what = text($read, sprintf(' in epoch %d, stale by %.1f ms', $read->{epoch}, 1000 * max($age, 0)));

		push @late, $what if $next && $read->{start} > $next->{end} + LEASE_SECONDS;
		push @wrong, $what if $age > 0 && !$next;
		push @stale, $age if $age > 0;
		$read->{start} = min($read->{start}, $next->{start}) if $next;
	}
	complain('servers answered reads after their lease', @late);
	complain('stale reads of a server that no other had replaced', @wrong);
	check_history($lab, @operations);
	$lab->{total}{operations} += @operations;
	$lab->{total}{stale} += @stale;
	$lab->{total}{stalest} = max($lab->{total}{stalest} || 0, @stale);
	return (scalar(@operations) . ' register operations', @stale ? sprintf('%d stale reads up to %.1f ms', scalar @stale, 1000 * max(@stale)) : ());
}

sub check_history
{
	my ($lab, @operations) = @_;
	my $file = "$lab->{directory}/history-$lab->{segment}";

	open(my $out, '>', $file) or die "could not write \"$file\": $!\n";
	print $out join("\t", 'first', 0, $lab->{registers_since}, 'write', $_, "first-$_", '-', 'ok'), "\n"
	  for map { "s$lab->{segment}.r$_" } 0 .. $lab->KEYS - 1;
	for my $one (@operations)
	{
		my ($start, $end) = map { defined $_ ? sprintf('%.0f', 1e6 * $_) : '-' } @$one{qw(start end)};

		print $out join("\t", "$one->{client}\@$one->{server}", $start, $end, @$one{qw(kind key argument expected result)}), "\n";
	}
	close($out);
	my $said = `'$lab->{programs}/history/check_history' --quiet '$file'`;
	die "the history of the registers:\n$said" if $? != 0;
	unlink($file);
	return;
}

# ----------------------------------------------------------------
# Servers
# ----------------------------------------------------------------

sub all_equal
{
	my ($lab, $what, $sql) = @_;
	my $deadline = time() + LATE_SECONDS;

	while (1)
	{
		my %said;

		push @{ $said{ $lab->query($_, $sql) } }, $_ for $lab->ids;
		return (keys %said)[0] if keys %said == 1;
		die "$what differs: " . join('; ', map { "on @{ $said{$_} }: $_" } sort { $said{$a}[0] <=> $said{$b}[0] } keys %said) . "\n"
		  if time() > $deadline;
		usleep(100_000);
	}
}

sub same_data
{
	my ($lab) = @_;
	my $tables = all_equal($lab, 'the list of tables',
		"SELECT oid::regclass FROM pg_class WHERE relkind IN ('r', 'm') AND relpersistence = 'p'
			AND relnamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema') ORDER BY oid::regclass::text");

	for my $table (split /\n/, $tables)
	{
		all_equal($lab, "table $table", "SELECT count(*), md5(string_agg(t::text, E'\\n' ORDER BY t::text)) FROM $table t");
	}
	return 'all members the same';
}

# one cluster, one history
sub same_origin
{
	my ($lab) = @_;

	all_equal($lab, 'the system identifier', 'SELECT system_identifier FROM pg_control_system()');
	all_equal($lab, 'the history of epochs', 'SELECT sha256(string_agg(h::text, E\'\n\')::bytea) FROM pgraft_history h');
	my $timeline = $lab->query($lab->wait_primary, "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)");
	my %said;
	for my $id ($lab->ids)
	{
		open(my $in, '<', $lab->node($id)->{data} . "/pg_wal/$timeline.history") or next;
		push @{ $said{ sha256_hex(do { local $/ = undef; <$in> }) } }, $id;
	}
	die "history files of timeline $timeline differ: " . join('; ', map { "@$_" } values %said) . "\n" if keys %said > 1;
	return;
}

# No fault puts a member back to a snapshot, so none may report a rollback or a conflict of histories.
sub no_rollback
{
	my ($lab) = @_;

	for my $id ($lab->ids)
	{
		my $log = $lab->node($id)->log_content . $lab->said($id);

		die "the log of server $id has no message of pgraft\n" if $log !~ /pgraft member/;
		die "server $id reports a false rollback: $1\n"
		  if $log =~ /^(.*(?:(?:member \d+|this server) was rolled back|have different histories).*)$/m;
	}
	return;
}

# Each member whose WAL was damaged has noticed that, and no failover has given up commits.
sub lost_wal
{
	my ($lab) = @_;
	my @damages = splice(@{ $lab->{damages} //= [] }) or return;

	complain('damaged WAL went unnoticed', map { "$_->{what} on server $_->{id}" } grep { !names_loss($_) } @damages);
	complain('epochs with possible loss', split /\n/,
		$lab->query($lab->wait_primary, 'SELECT epoch FROM pgraft_history WHERE loss_accepted'));
	return @damages . ' losses of WAL noticed';
}

sub names_loss
{
	my ($damage) = @_;

	open(my $in, '<', $damage->{log}) or die "could not read \"$damage->{log}\": $!\n";
	seek($in, $damage->{from}, 0);
	return scalar grep { /older than the WAL that it has confirmed/ } <$in>;
}

sub indexes
{
	my ($lab) = @_;

	for my $id ($lab->ids)
	{
		$lab->run("$lab->{bindir}/pg_amcheck", '--heapallindexed', '-h', $lab->{socket_directory}, '-p', $lab->node($id)->{port}, 'postgres');
	}
	return;
}

1;
