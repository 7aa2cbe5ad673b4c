# PgraftCluster/Aged.pm
#
# Methods of PgraftCluster: servers that look as if they had been in use for a long time.
#
# The option aged => 1 gives a cluster all parts of age.  A hash gives it only the parts that it names:
#	spare_wal	megabytes of recycled WAL segments on each server.  Sparse files stand for them.
#	databases	so many further databases: aged1, aged2 and so on.
#	tables		so many empty tables, spread over these databases.
#	buffers		full shared buffers.  A sparse table in aged1 fills them.
#	archive		a WAL archive that all servers share, with a restore_command.
#	summarizer	summarize_wal, from PostgreSQL 17 on.
#	report		a query on a standby that blocks replay.
#	flush_ms	each flush in the data directory and in the consensus directory takes so much longer.
#
# A failover uses up spare WAL, buffers and the report, and renew_age() brings them back.

package PgraftCluster::Aged;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use Cwd qw(abs_path);
use File::Basename qw(basename dirname);
use IO::Handle;
use PgraftSystem qw(archive_command spawn);
use POSIX qw(ceil);

use constant ALL_PARTS =>
  (spare_wal => 4096, databases => 20, tables => 10_000, buffers => 1, archive => 1, summarizer => 1, report => 1, flush_ms => 3);

use constant REPORTED_TABLE => 'CREATE TABLE reported (n int)';

# ----------------------------------------------------------------
# Creation
# ----------------------------------------------------------------

# Turns the option into a hash with all parts, and puts their settings before the caller's.
sub plan_age
{
	my ($self) = @_;
	my %all = ALL_PARTS;
	my %age = ((map { $_ => 0 } keys %all), ref $self->{aged} ? %{ $self->{aged} } : %all);
	my $conf = '';

	exists $all{$_} or croak "age has no part \"$_\"" for keys %age;
	croak 'tables and buffers need databases' if !$age{databases} && ($age{tables} || $age{buffers});
	$self->{aged} = \%age;
	$conf .= "max_wal_size = $age{spare_wal}MB\n" if $age{spare_wal};

	# a test's server has only 1 MB
	$conf .= "shared_buffers = 32MB\n" if $age{buffers} && !$self->{area};
	$conf .= "summarize_wal = on\n" if $age{summarizer} && $self->has_summarizer;
	if ($age{archive})
	{
		my $archive = $self->{archive} = abs_path($self->tempdir);

		$conf .= "archive_mode = on\narchive_command = '" . archive_command($archive) . "'\nrestore_command = 'cp $archive/%f %p'\n";
	}
	$self->{conf} = $conf . $self->{conf};
	return;
}

sub has_summarizer
{
	my ($self) = @_;
	my ($version) = $self->output(($self->{bindir} ? "$self->{bindir}/" : '') . 'postgres', '--version');

	return ($version =~ /(\d+)/)[0] >= 17;
}

# Gives a new server a disk with its data directory and its consensus directory.
sub make_aged_disk
{
	my ($self, $id, $node) = @_;

	$self->make_disk($id, $node, abs_path(dirname($node->data_dir)) . '/' . basename($node->data_dir));
	$self->{environment}{$id}{PGRAFT_FAULT_BESIDE} = '.pgraft';
	return;
}

# Creates the databases and tables on server 1, before the others copy it.
sub age_first_server
{
	my ($self) = @_;
	my $age = $self->{aged} or return;
	my $node = $self->node(1);

	$self->query(1, REPORTED_TABLE) if $age->{report};
	return if !$age->{databases};

	# one flush at the end takes much less time than one for each file
	$self->set_fsync('SET fsync = off', 'off');
	$self->query(1, 'CREATE DATABASE aged1 STRATEGY file_copy');
	$node->safe_psql('aged1', sprintf q{DO $$ BEGIN FOR i IN 1..%d LOOP EXECUTE format('CREATE TABLE aged_%%s (id int)', i); END LOOP; END $$},
		ceil($age->{tables} / $age->{databases}));
	$self->query(1, "CREATE DATABASE aged$_ TEMPLATE aged1 STRATEGY file_copy") for 2 .. $age->{databases};
	$self->create_filler if $age->{buffers};
	$self->query(1, 'CHECKPOINT');
	$self->set_fsync('RESET fsync', 'on');
	$self->run('sync', '--file-system', $node->data_dir) if $self->{area};
	return;
}

sub set_fsync
{
	my ($self, $change, $value) = @_;

	$self->query(1, $_) for "ALTER SYSTEM $change", 'SELECT pg_reload_conf()';
	$self->wait_until("fsync is $value", sub { $self->query(1, 'SHOW fsync') eq $value });
	return;
}

# Creates a table of the size of the shared buffers.  Pages of zeros are valid, and need no WAL.
sub create_filler
{
	my ($self) = @_;
	my $node = $self->node(1);
	my ($file, $bytes) = split /\|/, $node->safe_psql('aged1', <<'SQL');
CREATE EXTENSION pg_buffercache;
CREATE EXTENSION pg_prewarm;
CREATE TABLE filler (n int) WITH (autovacuum_enabled = off);
SELECT pg_relation_filepath('filler'), pg_size_bytes(current_setting('shared_buffers'))
SQL

	croak 'the filler has one file, so shared_buffers may be 1GB at most' if $bytes > 1 << 30;
	truncate($node->data_dir . "/$file", $bytes) or croak "could not extend \"$file\": $!";
	return;
}

# ----------------------------------------------------------------
# Renewal
# ----------------------------------------------------------------

# Gives the servers back what a failover has used up.  Does nothing unless the cluster is aged.  The cluster must be
# stable, and the fault comes next, because wait_stable() ends the report.  The option "reports" lists the standbys
# that get a report, by default the last one.
sub renew_age
{
	my ($self, $primary, %options) = @_;
	my $age = $self->{aged} or return;
	my @standbys = grep { $_ != $primary } $self->awake;

	for my $id ($primary, @standbys)
	{
		$self->add_spare_segments($id, $primary) if $age->{spare_wal};
		$self->node($id)->safe_psql('aged1', "SELECT pg_prewarm('filler') WHERE EXISTS (SELECT FROM pg_buffercache WHERE relfilenode IS NULL)")
		  if $age->{buffers};
		$self->disk($id, latency_ms => $age->{flush_ms}) if $age->{flush_ms};
	}
	$self->start_reports($primary, $options{reports} ? @{ $options{reports} } : $standbys[-1] // ()) if $age->{report};
	return;
}

# Returns the name of the segment that the primary writes, and the size of a segment.
sub current_segment
{
	my ($self, $primary) = @_;

	return split /\|/, $self->query($primary, "SELECT pg_walfile_name(pg_current_wal_insert_lsn()), setting FROM pg_settings WHERE name = 'wal_segment_size'");
}

# Creates the segments after the primary's current one that a server lacks.  The server may need one at any moment,
# so each appears with its full size, and replaces no file.
sub add_spare_segments
{
	my ($self, $id, $primary) = @_;
	my $wal = $self->node($id)->data_dir . '/pg_wal';
	my $temporary = "$wal/xlogtemp.aged";
	my ($current, $size) = $self->current_segment($primary);
	my ($timeline, $high, $low) = map { hex } unpack('(A8)3', $current);
	my $per_high = 2**32 / $size;

	for my $number (map { $high * $per_high + $low + $_ } 1 .. $self->{aged}{spare_wal} * 2**20 / $size)
	{
		my $path = sprintf('%s/%08X%08X%08X', $wal, $timeline, $number / $per_high, $number % $per_high);

		next if -e $path;
		open(my $out, '>', $temporary) or croak "could not create \"$temporary\": $!";
		chmod(0600, $out);
		truncate($out, $size) or croak "could not extend \"$temporary\": $!";
		close($out);
		link($temporary, $path) or $!{EEXIST} or croak "could not create \"$path\": $!";
		unlink($temporary) or croak "could not remove \"$temporary\": $!";
	}

	# otherwise the next flush of the server would write these names
	open(my $directory, '<', $wal) or croak "could not open \"$wal\": $!";
	$directory->sync or croak "could not flush \"$wal\": $!";
	close($directory);
	return;
}

# Returns how many segments a server has after the primary's current one.
sub spare_segments
{
	my ($self, $id, $primary) = @_;
	my ($current) = $self->current_segment($primary);

	return $self->query($id, "SELECT count(*) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}\$' AND name > '$current' COLLATE \"C\"");
}

# ----------------------------------------------------------------
# Reports
# ----------------------------------------------------------------

# Starts a query on each of these standbys, and returns when it blocks replay there: it has locked REPORTED_TABLE, and
# the primary locks that exclusively.
sub start_reports
{
	my ($self, $primary, @ids) = @_;
	my $sleeps = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'report' AND wait_event = 'PgSleep'";

	$self->end_reports;
	return if !@ids;
	for my $id (@ids)
	{
		$self->{reports}{$id} = spawn('/dev/null', $self->node($id)->program('psql'), '-X', '-d', $self->connection($id) . ' application_name=report',
			'-c', 'BEGIN; TABLE reported; SELECT pg_sleep(600)');
		$self->wait_until("the report on server $id runs", sub { $self->ask($id, $sleeps) });
	}
	$self->query($primary, 'TRUNCATE reported');

	# replay may wait for something else first, and cancel the report for that
	for my $id (@ids)
	{
		$self->wait_until("the report on server $id blocks replay", sub { $self->is_replay_blocked($id) || !$self->ask($id, $sleeps) });
	}
	return;
}

sub is_replay_blocked
{
	my ($self, $id) = @_;

	return $self->ask($id, "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'startup' AND (wait_event_type = 'Lock' OR wait_event ~ '^RecoveryConflict')");
}

# Ends the reports that replay has not cancelled.
sub end_reports
{
	my ($self) = @_;
	my $reports = delete $self->{reports} or return;
	local $? = 0;

	for my $id (keys %$reports)
	{
		$self->ask($id, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'report'") if $self->node($id);
		kill('KILL', $reports->{$id});
		waitpid($reports->{$id}, 0);
	}
	return;
}

1;
