# PgraftArchive.pm
#
# The backups of the torture test: a WAL archive that all members share, a pg_receivewal as Barman
# runs it, and a base backup from before the first fault.  Each check dies with what is wrong.

package PgraftArchive;

use strict;
use warnings FATAL => 'all';

use File::Basename qw(basename);
use File::Compare qw(compare);
use List::Util qw(min);
use PgraftServer;
use PgraftSystem qw(append free_port slurp spawn);
use PgraftTortureChecks;

use constant RESTORE_SECONDS => 1800;

# The command takes a file again only if that is the same.  It is atomic, and works, unless a file says otherwise.
my $archive_command = <<'SHELL';
#!/bin/sh
# archive put PATH NAME, or archive get NAME PATH
own=$(dirname "$0")
while [ -e "$own/archive.hangs" ]; do sleep 0.2; done
[ ! -e "$own/archive.fails" ] || exit 1
if [ "$1" = get ]; then
	exec cp "$own/archive/$2" "$3"
elif [ -e "$own/archive/$3" ]; then
	exec cmp "$2" "$own/archive/$3"
elif [ -e "$own/archive.stalls" ] && [ ${#3} = 24 ]; then
	head -c 100000 "$2" >"$own/archive/$3"
	while [ -e "$own/archive.stalls" ]; do sleep 0.2; done
	exec cp "$2" "$own/archive/$3"
fi
cp "$2" "$own/archive/new.$$" && mv "$own/archive/new.$$" "$own/archive/$3"
SHELL

my $receiver = <<'SHELL';
# receiver PROGRAM CONNECTION DIRECTORY
while kill -0 $PPID; do
	"$1" -d "$2" --slot receiver --create-slot --if-not-exists
	"$1" -d "$2" --slot receiver -D "$3" --no-loop
	sleep 0.5
done
SHELL

# Creates the archive, and returns the settings for the first member.
sub configuration
{
	my ($lab) = @_;
	my $program = "$lab->{directory}/archive.sh";

	mkdir("$lab->{directory}/$_") or die "could not create the directory \"$_\": $!\n" for qw(archive received);
	append($program, $archive_command);
	return <<"CONF";
archive_mode = on
archive_command = 'sh "$program" put "%p" "%f"'
restore_command = 'sh "$program" get "%f" "%p"'
CONF
}

# Takes the base backup, unless there is one.
sub take_backup
{
	my ($lab) = @_;

	return if -d "$lab->{directory}/restored";
	$lab->run("$lab->{bindir}/pg_basebackup", '-d', $lab->connection($lab->wait_primary), '-D', "$lab->{directory}/restored",
		'--checkpoint=fast', '--no-sync');
	return;
}

# Starts pg_receivewal, which follows the primary until check_received() ends it.
sub start_receiver
{
	my ($lab) = @_;
	my @servers = (values %{ $lab->{nodes} }, values %{ $lab->{left} });
	my $connection = sprintf 'host=%s port=%s target_session_attrs=read-write connect_timeout=2',
	  join(',', map { $_->host } @servers), join(',', map { $_->port } @servers);

	$lab->{receiver} = spawn("$lab->{directory}/receiver.log",
		'setsid', 'sh', '-c', $receiver, 'receiver', "$lab->{bindir}/pg_receivewal", $connection, "$lab->{directory}/received");
	$lab->wait_until('pg_receivewal gets WAL', sub { files($lab, 'received') });
	return;
}

# Checks that the archive has each segment of the cluster's history since the last check, and returns a figure to print.
sub check_archive
{
	my ($lab) = @_;
	my ($size, @segments) = finish_segments($lab, 'archive');
	my @short = grep { -s "$lab->{directory}/archive/$_" != $size } @segments;

	replace_short_segment($lab, $_, $size) for @short;
	return @segments . ' segments archived' . (@short ? ', ' . @short . ' of them incomplete at first' : '');
}

# Checks that pg_receivewal has each segment as the archive has it, ends it, and returns a figure to print.
sub check_received
{
	my ($lab) = @_;
	my (undef, @segments) = finish_segments($lab, 'received');

	kill('KILL', -$lab->{receiver});
	waitpid(delete $lab->{receiver}, 0);
	check_archive($lab);
	PgraftTortureChecks::complain('pg_receivewal has other segments than the archive',
		grep { compare("$lab->{directory}/received/$_", "$lab->{directory}/archive/$_") != 0 } @segments);
	unlink(map { "$lab->{directory}/received/$_" } grep { $_ lt $segments[-1] } files($lab, 'received'));
	return @segments . ' segments received';
}

# Restores the base backup to the latest timeline, without pgraft, and checks that it has all that was acknowledged.
sub check_restore
{
	my ($lab) = @_;
	my $server = PgraftServer->at(
		data => "$lab->{directory}/restored", host => $lab->{directory}, port => free_port(), bindir => $lab->{bindir},
		commands => "$lab->{directory}/commands.log", foreign => 1);

	$server->append_conf('recovery.signal', '');
	$server->append_conf('postgresql.auto.conf', <<"CONF");
port = @{[ $server->port ]}
listen_addresses = ''
shared_preload_libraries = ''
synchronous_standby_names = ''
archive_mode = off
hot_standby = off
max_logical_replication_workers = 0
fsync = off
CONF
	$server->start;

	local $lab->{nodes}{restored} = $server;
	$lab->wait_until('the restore ends',
		sub { defined $lab->ask('restored', 'SELECT 1') || !$server->postmaster && die 'the restore failed; see ' . $server->logfile . "\n" },
		RESTORE_SECONDS);
	PgraftTortureChecks::check_acknowledged($lab, 'restored');
	$server->stop('immediate');
	print 'the first base backup and the archive have all ' . @{ $lab->{acknowledged} } . " acknowledged rows\n";
	return;
}

# Returns the names of the segments in a directory, unfinished ones of pg_receivewal included.
sub files
{
	my ($lab, $directory) = @_;

	return grep { /^[0-9A-F]{24}(?:\.partial)?$/ } map { basename($_) } glob("$lab->{directory}/$directory/*");
}

# Switches to a new segment, and waits until the directory has each one since the last call, on the timeline
# that it belongs to.  Returns the size of a segment, and their names.
sub finish_segments
{
	my ($lab, $directory) = @_;
	my $primary = $lab->wait_primary;
	my $size = $lab->query($primary, "SELECT setting FROM pg_settings WHERE name = 'wal_segment_size'");

	# from PostgreSQL 17 on, a position at a boundary names the next segment
	my $last = $lab->query($primary, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	my $number = sub { my ($name) = @_; return hex(substr($name, 8, 8)) * 2**32 / $size + hex(substr($name, 16, 8)); };
	my @timelines = timelines($lab, $primary, substr($last, 0, 8));
	my (@segments, @missing);

	$lab->wait_until("segment $last is in \"$directory\"", sub { -e "$lab->{directory}/$directory/$last" });
	for my $n (($lab->{checked_segment}{$directory} // min(map { $number->($_) } files($lab, $directory))) .. $number->($last))
	{
		my ($timeline) = map { $_->[0] } grep { $_->[1] < ($n + 1) * $size } @timelines;

		push @segments, sprintf('%08X%08X%08X', $timeline, $n * $size / 2**32, $n % (2**32 / $size));
	}
	$lab->wait_until(sub { "\"$directory\" has the segments @missing" },
		sub { !(@missing = grep { !-e "$lab->{directory}/$directory/$_" } @segments) });
	$lab->{checked_segment}{$directory} = $number->($last);
	return ($size, @segments);
}

# Demands that health warns of a segment that a killed command has left incomplete, and then does what the manual says.
sub replace_short_segment
{
	my ($lab, $name, $size) = @_;
	my $path = "$lab->{directory}/archive/$name";
	my $keeper;

	$lab->wait_until(
		"segment $name is complete in the archive, or a member has a copy and warns",
		sub {
			($keeper) = grep {
				-e $lab->node($_)->data_dir . ".pgraft/archive_refused/$name"
				  && $lab->ask($_, "SELECT count(*) FROM pgraft_health WHERE code = 'archive_refused'")
			} $lab->ids;
			return $keeper || -s $path == $size;
		});
	return if !$keeper;
	unlink($path);

	# The command fails while other files are left, such as those of a lost timeline.
	waitpid($lab->launch($keeper, "$lab->{bindir}/pgraftctl", 'archive', 'retry', '-D', $lab->node($keeper)->data_dir), 0);
	die "\"pgraftctl archive retry\" did not archive segment $name\n" if (-s $path // 0) != $size;
	return;
}

# Returns [timeline, where it begins] for a timeline and its ancestors, the newest first.
sub timelines
{
	my ($lab, $id, $newest) = @_;
	my @found;
	my $begin = 0;

	for my $line (split /\n/, slurp($lab->node($id)->data_dir . "/pg_wal/$newest.history"))
	{
		my ($timeline, $high, $low) = $line =~ m{^\s*(\d+)\s+([0-9A-F]+)/([0-9A-F]+)} or next;

		unshift @found, [ $timeline, $begin ];
		$begin = hex($high) * 2**32 + hex($low);
	}
	return ([ hex($newest), $begin ], @found);
}

1;
