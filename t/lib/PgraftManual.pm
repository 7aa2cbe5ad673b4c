# PgraftManual.pm
#
# Runs the commands of the manual's pages on machines that are namespaces.  A block marked "sh"
# runs in the shell of the machine in its title, where "db1" is "server 1".  A "text" block after it
# shows lines that must appear in the output, with any numbers.
# A test uses PgraftNetwork before this module.

package PgraftManual;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use File::Path qw(make_path);
use IO::Handle;
use IPC::Open2;
use PgraftNamespaces;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

our @EXPORT = qw(make_machines lose_machine directory_of blocks block_with step run_in open_shell close_shell);

use constant WAIT_SECONDS => 120;

# commands that only look: a reader who comes too early looks again
my $looks = qr/^(?:sleep|grep|pgraftctl status|pgraftctl history)\b/;

my ($machines, $network, $equip, %shell);

# A machine starts when it is first used.  The optional function gets its directory, and returns
# shell commands that run before all others.
sub make_machines
{
	$equip = shift // sub { return ''; };
	$machines = "$ENV{TESTDIR}/machines";
	$network = PgraftNamespaces->new;
	make_ssh();
	return;
}

# The machine loses its power: no other one is told.
sub lose_machine
{
	my ($number) = @_;

	$network->unplug($number);
	kill('KILL', delete($shell{"server $number"})->[2]);
	return;
}

# A machine that the caller has made: the command starts bash there.
sub open_shell
{
	my ($where, @command) = @_;
	my $pid = open2(my $out, my $in, @command);

	$in->autoflush;
	return $shell{$where} = [ $in, $out, $pid ];
}

sub close_shell
{
	my ($where) = @_;
	my ($in, undef, $pid) = @{ delete $shell{$where} };

	close($in);
	waitpid($pid, 0);
	return;
}

sub directory_of { my ($where) = @_; return "$machines/" . $where =~ s/ //gr; }

# { where, text, wanted => lines }, in the order of the page
sub blocks
{
	my ($page) = @_;
	my @blocks;

	while ($page =~ /^```(sh|text)(?: title="(.*?)")?\n(.*?)^```$/gms)
	{
		my ($kind, $where, $text) = ($1, $2 // 'one machine', $3);

		push @blocks, { where => $where =~ s/^db(?=\d)/server /r, text => $text, wanted => [] } if $kind eq 'sh';
		$blocks[-1]{wanted} = [ split /\n/, $text ] if $kind eq 'text';
	}
	return @blocks;
}

# Returns the commands of the first block of a page that matches a pattern.
sub block_with
{
	my ($page, $pattern) = @_;
	my ($block) = grep { $_->{text} =~ $pattern } blocks($page);

	die "no block matches $pattern\n" if !$block;
	return $block->{text};
}

sub step
{
	my ($page, $block) = @_;
	my ($first) = split /\n/, $block->{text};
	my $end = time() + WAIT_SECONDS;
	my ($status, $said, @missing);

	do
	{
		($status, $said) = run_in($block->{where}, $block->{text});
		my %lines;

		# the lines of two standbys differ only in numbers, and both must be there
		$lines{ pattern($_) }++ for split /\n/, $said;
		@missing = grep { --$lines{ pattern($_) } < 0 } @{ $block->{wanted} };
	} while (($status ne '0' || @missing) && $block->{text} =~ $looks && time() < $end);

	print $said;    # into the log of the test
	is($status, 0, "$page.md, $block->{where}: $first") or diag($said);
	is_deeply(\@missing, [], "$page.md: the output has the lines that the page shows") or diag($said) if @{ $block->{wanted} };
	die "the steps after a failed one say nothing\n" if $status ne '0';
	return;
}

# a line without what differs from run to run
sub pattern
{
	my ($line) = @_;

	$line =~ s/(\d:\d\d)[.]\d+/$1/g;    # PostgreSQL omits a fraction of zero
	$line =~ s/(\d:\d\d) [A-Z]+\)/$1)/g;    # the name of a time zone
	$line =~ s/\d+/0/g;
	$line =~ s/-{2,}/-/g;
	$line =~ s/\s+/ /g;
	return $line =~ s/ $//r;
}

# Whether a command of it failed, as 0 or 1, and the output.  The shell continues, as one in a
# terminal does, and so does what runs in its background.
sub run_in
{
	my ($where, $text) = @_;
	my $shell = $shell{$where} // start_shell($where);
	my ($in, $out) = @$shell;
	my $said = '';

	# the trap misses a chain of "&&" that ends early
	print $in "failed=0\ntrap failed=1 ERR\n{\n$text} </dev/null\necho \"done \$((\$? || failed))\"\n";
	local $SIG{ALRM} = sub { die "timed out while waiting for: $text" };
	alarm(2 * WAIT_SECONDS);
	while (my $line = <$out>)
	{
		alarm(0), return ($1, $said) if $line =~ /^done (\d+)$/;
		$said .= $line;
	}
	alarm(0);
	return ('ended', $said);
}

# Each machine has an address, a /tmp and a home of its own.  Its processes are its own, too,
# so that they end with the shell.
sub start_shell
{
	my ($where) = @_;
	my $directory = directory_of($where);
	my ($number) = $where =~ /^server (\d)$/;
	my @network;
	my $enter = PgraftNamespaces::replace_tmp("$directory/tmp") . " || exit\n" . $equip->($directory) . "exec bash 2>&1";

	if ($number)
	{
		$network->add($number);
		@network = PgraftNamespaces::inside($number);
	}
	make_path("$directory/home", "$directory/tmp");
	local $ENV{HOME} = "$directory/home";
	local $ENV{PATH} = "$machines/bin:$ENV{PATH}";
	return open_shell($where, @network, qw(unshare --mount --ipc --pid --fork --kill-child --mount-proc bash -c), $enter);
}

# Provides "ssh 10.77.0.2 COMMAND", which works in that machine's home.
sub make_ssh
{
	make_path("$machines/bin");
	append_to_file("$machines/bin/ssh", <<"SCRIPT");
#!/bin/bash
home="$machines/server\${1##*.}/home"
mkdir -p "\$home" && cd "\$home" && exec bash -c "\$2"
SCRIPT
	chmod(0755, "$machines/bin/ssh");
	return;
}

1;
