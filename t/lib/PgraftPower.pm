# PgraftPower.pm
#
# Disks that can really lose power: all that was not flushed is gone afterwards.  Each is a loop image
# with ext4, which EXT4_IOC_SHUTDOWN halts.  A cut tears and reorders no write.
#
# Only root may do that, and servers do not run as root.  So supply() leaves a process behind that keeps
# the privilege, and the other functions send it requests.  The images are in memory, and end with the run.

package PgraftPower;

use strict;
use warnings FATAL => 'all';

use Fcntl qw(O_DIRECTORY O_NOFOLLOW O_RDONLY);
use File::Temp ();
use IO::Socket::UNIX;
use PgraftEventually qw(poll);
use PgraftSystem qw(append run slurp);
use POSIX ();

use constant {
	CLONE_NEWNS => 0x20000,
	EXT4_IOC_SHUTDOWN => 0x8004587D,
	# what a halt still commits: names and sizes but no contents, or nothing
	FLUSH_JOURNAL => 1,
	FLUSH_NOTHING => 2,
	LOOP_MAJOR => 7,
	# The image is sparse.  pgraft lets slots keep little WAL unless there is room for several times max_wal_size.
	DISK_SIZE => 16 << 30,
};

my ($home, $owner, $supplier);

# ----------------------------------------------------------------
# The side of root
# ----------------------------------------------------------------

# Offers disks to this process and its descendants, which belong to $user.  Returns undef, or why it cannot.
sub supply
{
	my ($user) = @_;
	local $ENV{PATH} = "$ENV{PATH}:/usr/sbin:/sbin";

	return 'only root can mount disks' if $> != 0;
	return 'this machine allows no mount namespace' if !PgraftSystem::call('unshare', CLONE_NEWNS);
	($home, $owner) = (File::Temp::tempdir('pgraft-power.XXXXXX', DIR => '/tmp'), $$);
	my $works = eval {
		run(qw(mount --make-rprivate /));
		run(qw(mount -t tmpfs -o), 'mode=755,size=90%', 'tmpfs', $home);
		run(qw(mount --make-shared), $home);
		mkdir("$home/images", 0700) or die "could not create \"$home/images\": $!\n";

		# a flush by any other program can spoil one trial
		loses_unflushed_data($user) || loses_unflushed_data($user) || die "a cut loses nothing here\n";
	};

	return "no disk can lose power: $@" =~ s/\n$//r if !$works;
	my $listener = IO::Socket::UNIX->new(Local => "$home/socket", Listen => 16) or die "could not listen in \"$home\": $!\n";

	chmod(0600, "$home/socket");
	chown($user->{uid}, $user->{gid}, "$home/socket");
	$supplier = fork() // die "could not fork: $!\n";
	serve($listener, $user) if $supplier == 0;
	$ENV{PGRAFT_POWER} = $home;    ## no critic (RequireLocalizedPunctuationVars)
	return;
}

END
{
	local $? = 0;
	if ($owner && $owner == $$)
	{
		kill('KILL', $supplier) if $supplier;
		system('umount', '--lazy', $home);
		rmdir($home);
	}
}

# Answers one request of one line for each connection, until the parent has ended.
sub serve
{
	my ($listener, $user) = @_;
	my %action = (create => sub { create($user, @_) }, halt => \&halt, replug => \&replug, remove => \&remove);
	local @SIG{qw(INT TERM)} = ('IGNORE') x 2;

	$listener->timeout(1);
	while (getppid() == $owner)
	{
		my $client = $listener->accept or next;
		my ($verb, @words) = split ' ', <$client> // '';
		my $done = eval {
			die "invalid request\n" if !$action{ $verb // '' } || grep { !/^[a-z0-9_]+\z/ || /^(images|socket)\z/ } @words;
			$action{$verb}->(@words);
			1;
		};

		print {$client} $done ? "ok\n" : $@;
	}
	return POSIX::_exit(0);
}

sub create
{
	my ($user, $name) = @_;

	mkdir("$home/$name") or die "could not create \"$home/$name\": $!\n";
	run('truncate', '-s', DISK_SIZE, "$home/images/$name");
	run(qw(mkfs.ext4 -q -E), "root_owner=$user->{uid}:$user->{gid}", "$home/images/$name");
	return plug($name);
}

sub plug { my ($name) = @_; return run(qw(mount -o), 'loop,discard', "$home/images/$name", "$home/$name"); }

sub unplug
{
	my ($name) = @_;

	poll(sub { system("umount '$home/$name' 2>/dev/null") == 0 }) or die "\"$home/$name\" stays busy\n";
	poll(sub { `losetup -j '$home/images/$name'` eq '' }) or die "the loop device of \"$name\" stays in use\n";
	return;
}

sub replug
{
	my (@names) = @_;

	for my $name (@names)
	{
		unplug($name);
		plug($name);
	}
	return;
}

sub remove
{
	my ($name) = @_;

	unplug($name);
	unlink("$home/images/$name");
	rmdir("$home/$name");
	return;
}

# This ioctl would halt any file system, so each open directory must prove to be on its own image first.
sub halt
{
	my ($flushes, @names) = @_;
	my @handles;

	for my $name (@names)
	{
		sysopen(my $handle, "$home/$name", O_RDONLY | O_DIRECTORY | O_NOFOLLOW) or die "could not open \"$home/$name\": $!\n";
		my $device = (stat $handle)[0];
		my ($major, $minor) = ($device >> 8 & 0xfff, $device & 0xff | $device >> 12 & 0xfff00);

		die "\"$name\" is not a disk of this run\n"
		  if $major != LOOP_MAJOR
		  || grep({ (stat $_)[0] == $device } '/', $home)
		  || slurp("/sys/dev/block/$major:$minor/loop/backing_file") ne "$home/images/$name\n";
		push @handles, $handle;
	}
	ioctl($_, EXT4_IOC_SHUTDOWN, my $flag = pack('L', $flushes == FLUSH_JOURNAL ? FLUSH_JOURNAL : FLUSH_NOTHING))
	  or die "could not halt a disk: $!\n"
	  for @handles;
	return;
}

# The control: a cut must keep what was flushed, and lose the rest.
sub loses_unflushed_data
{
	my ($user) = @_;
	my ($flushed, $unflushed) = map { "$home/control/$_" } qw(flushed unflushed);

	create($user, 'control');
	append($_, 'old') for $flushed, $unflushed;
	run('sync', '--file-system', $flushed);
	append($_, 'new') for $flushed, $unflushed;
	run('sync', $flushed);
	halt(FLUSH_NOTHING, 'control');
	replug('control');
	my $loses = slurp($flushed) eq 'oldnew' && slurp($unflushed) !~ /new/;

	remove('control');
	return $loses;
}

# ----------------------------------------------------------------
# The side of the tests
# ----------------------------------------------------------------

sub is_supplied { return !!$ENV{PGRAFT_POWER}; }

sub request
{
	my (@words) = @_;
	my $socket = IO::Socket::UNIX->new(Peer => "$ENV{PGRAFT_POWER}/socket") or die "could not reach the power supply: $!\n";

	print {$socket} "@words\n";
	my $answer = <$socket> // "no answer\n";

	die "@words: $answer" if $answer ne "ok\n";
	return;
}

# Creates an empty disk, and returns its directory.
sub new_disk
{
	my ($name) = @_;

	request('create', $name);
	return "$ENV{PGRAFT_POWER}/$name";
}

# Returns the pids of all other processes that work on these directories, or name them.
sub users
{
	my (@directories) = @_;
	my $pattern = join '|', map { quotemeta } @directories;
	my @found;

	for my $pid (grep { $_ != $$ } map { m{(\d+)$} } glob('/proc/[0-9]*'))
	{
		push @found, $pid if grep { m{(?:$pattern)(?:/|\0|$)} } readlink("/proc/$pid/cwd") // '', slurp("/proc/$pid/cmdline");
	}
	return @found;
}

# Cuts the power of the machines with these disks at once.  Afterwards the disks are as a boot finds them.
# Without a supply, they are plain directories, and only their processes end.
# With $commits_names, names and sizes survive without their contents, as they do every few seconds.
sub cut
{
	my ($commits_names, @directories) = @_;
	my @names = map { m{([^/]+)$} } @directories;
	my %stopped;

	# a process that is not stopped yet may start another one
	while (my @running = grep { !$stopped{$_}++ } users(@directories))
	{
		kill('STOP', @running);
	}
	request('halt', $commits_names ? FLUSH_JOURNAL : FLUSH_NOTHING, @names) if is_supplied();
	kill('KILL', keys %stopped);
	poll(sub { my @left = users(@directories); kill('KILL', @left); !@left }) or die "processes on @names do not end\n";
	request('replug', @names) if is_supplied();
	return;
}

# Ends the processes on a disk, and frees its memory.
sub remove_disk
{
	my ($directory) = @_;

	poll(sub { my @left = users($directory); kill('KILL', @left); !@left }) or die "processes on $directory do not end\n";
	return request('remove', $directory =~ m{([^/]+)$});
}

1;
