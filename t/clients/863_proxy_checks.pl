# Copyright (c) 2026, pgraft contributors

# keepalived's script reports a proxy as down after three failed checks in a row, and not before.  A check that
# hangs counts like one that fails, and the count outlasts the script.  The test plays the proxy.
# Runs alone: the script gives each answer one second.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use File::Temp qw(tempdir);
use IO::Socket::INET;
use PgraftSystem qw(append run slurp spawn);
use POSIX ();
use Test::More;

run(qw(ip link set lo up));
my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1:8009', Listen => 5, ReuseAddr => 1, Timeout => 1) or die "could not listen: $!";
my $prefix = tempdir(CLEANUP => 1) . '/proxy';
my ($script, $check, @unanswered);

append("$prefix.down", "1\n");
start_script();
is(states(qw(503 200)), '1 0', 'a proxy is down until a check passes');
is(states(qw(503 hang 200)), '0 0 0', 'two failed checks do not move the address');
is(states(qw(hang 503)), '0 0', 'a check that passes resets the count');
stop_script();
start_script();
is(states(qw(hang 200)), '1 0', 'the third failure counts in the next run of the script, and one success ends it');
done_testing();

# Answers a check with each status, or not at all.  Returns the contents of the tracked file after each.
sub states
{
	my (@answers) = @_;
	my @states;

	for my $answer (@answers)
	{
		$answer eq 'hang' ? push(@unanswered, $check) : print {$check} "HTTP/1.0 $answer -\r\n\r\n";
		await_check();
		push @states, slurp("$prefix.down") =~ s/\n//r;
	}
	return "@states";
}

# Accepts the next check of sessions, by which time the script has recorded the last one.  Logins always work.
sub await_check
{
	for (1 .. 60)
	{
		my $client = $listener->accept;

		if (!$client)
		{
			return start_script() if waitpid($script, POSIX::WNOHANG()) > 0;
			next;
		}
		return $check = $client if <$client> =~ /for=sessions/;
		print {$client} "HTTP/1.0 200 -\r\n\r\n";
	}
	die "the script has sent no check\n";
}

sub start_script
{
	$script = spawn("$prefix.log", "$ENV{PGRAFT_SOURCE}/deploy/apply/check-proxy", $prefix);
	return await_check();
}

sub stop_script
{
	kill('KILL', $script);
	waitpid($script, 0);
	return;
}

END { local $? = $?; stop_script() if $script; }
