# PgraftProxy.pm
#
# A running "pgraftctl proxy" on this machine, for tests, the demo and benchmarks.

package PgraftProxy;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use HTTP::Tiny;
use IPC::Run ();
use PgraftEventually qw(poll);
use PgraftSystem qw(children free_port slurp spawn);
use POSIX ();

use constant PASSWORD => 'choose-a-password';
use constant ROLE => "ALTER ROLE pgraft_proxy LOGIN PASSWORD '" . PASSWORD . "'";

# Options: from, the value of --from; log, a file; options, more words for the command; program, if
# that is not in the PATH; password, if it is not that of ROLE; more_ports, a list of "session", "transaction" and "http".
sub new
{
	my ($class, %options) = @_;
	my $self = bless { owner => $$, ports => { write => free_port(), read => free_port() }, %options }, $class;

	$self->{ports}{$_} = free_port() for @{ $self->{more_ports} || [] };
	$self->start;
	return $self;
}

# Returns the version of the PgBouncer that a proxy finds, as 118 for 1.18, or 0 if there is none.
sub pgbouncer_version
{
	my ($program) = grep { -x } map { ("$_/pgbouncer", "$_/../sbin/pgbouncer") } split /:/, $ENV{PATH};
	my $said = '';

	IPC::Run::run([ $program, '--version' ], '>', \$said) if $program;
	return $said =~ /PgBouncer (\d+)\.(\d+)/ ? $1 * 100 + $2 : 0;
}

# Runs a program, and returns its output and errors without the last line break.
sub output
{
	my @command = @_;
	my $out = '';

	IPC::Run::run(\@command, '<', \'', '>&', \$out, IPC::Run::timeout(120));
	chomp $out;
	return $out;
}

# Returns what a new client of this port sees, an answer or an error.
sub ask
{
	my ($self, $which, $login, $sql) = @_;

	return output('psql', '-XAtwq', '-d', $self->connection($which, $login), '-c', $sql // 'SELECT current_user');
}

# Returns the response of its HTTP port.
sub get
{
	my ($self, $path) = @_;

	return HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("http://127.0.0.1:$self->{ports}{http}$path");
}

# Returns the value of a metric, whose labels after the proxy's name are given as text.
sub metric
{
	my ($self, $name, $labels) = @_;

	$labels = defined $labels ? ",$labels" : '';
	return ($self->get('/metrics')->{content} =~ /^pgraft_proxy_$name\{name="[^"]*"\Q$labels\E\} (\S+)$/m)[0] // 'none';
}

# Returns when the proxy listens.
sub start
{
	my ($self) = @_;
	local $ENV{PGPASSWORD} = $self->{password} // PASSWORD;

	$self->{offset} = -s $self->{log} || 0;
	$self->{pid} = spawn($self->{log}, $self->{program} // 'pgraftctl', 'proxy', '--from', $self->{from},
		(map { ("--$_-port", $self->{ports}{$_}) } sort keys %{ $self->{ports} }), @{ $self->{options} || [] });
	poll(sub { $self->said =~ /port \d+ for the primary/ || waitpid($self->{pid}, POSIX::WNOHANG()) != 0 });
	croak 'the proxy does not start: ' . $self->said if $self->said !~ /port \d+ for the primary/;
	return;
}

# Returns the log since the last start.
sub said { my ($self) = @_; return -e $self->{log} ? substr(slurp($self->{log}), $self->{offset}) : ''; }

# Returns the ports of the servers to which "primary" or "readers" leads now, sorted and with blanks.
sub leads_to
{
	my ($self, $name) = @_;
	my $last = ($self->said =~ /^pgraftctl: $name: (.*)$/mg)[-1] // '';

	return join ' ', sort { $a <=> $b } $last =~ /:(\d+)/g;
}

# Waits until the proxy has acted on the present roles and databases of a member.  It reads them between two waits.
sub wait_for_roles
{
	my ($self, $cluster, $id) = @_;

	for (1 .. 2)
	{
		my $now = $cluster->wait_until("member $id answers", sub { $cluster->ask($id, 'SELECT now()') });

		$cluster->wait_until('the proxy has asked again', sub {
			$cluster->query($id, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgraftctl proxy' AND query_start > '$now' AND query ~ 'proxy_wa(it|tch)'");
		});
	}
	return;
}

# Returns a connection string for the port "write", "read" or "session".
sub connection
{
	my ($self, $which, $login) = @_;

	return "host=127.0.0.1 port=$self->{ports}{$which} dbname=postgres " . ($login // '');
}

# Returns what the console of the PgBouncer before the primary answers.  The proxy must have --directory.
sub console
{
	my ($self, $command) = @_;
	my @options = @{ $self->{options} };
	my ($directory) = map { $options[ $_ + 1 ] } grep { $options[$_] eq '--directory' } 0 .. $#options;

	open(my $in, '-|', 'psql', '-XAtwc', $command, '-h', $directory, '-p', $self->{ports}{write}, '-U', 'pgbouncer', 'pgbouncer')
	  or croak "could not run psql: $!";
	my $answer = join '', <$in>;
	close($in) or croak "$command failed";
	return $answer;
}

# Returns the pids of the programs with this name.
sub programs
{
	my ($self, $name) = @_;

	return grep { slurp("/proc/$_/comm") eq "$name\n" } children($self->{pid});
}

# Returns the status of the exit.
sub stop
{
	my ($self, $signal) = @_;
	my $pid = delete $self->{pid} or return 0;

	kill($signal // 'TERM', $pid);
	kill('CONT', $pid);
	waitpid($pid, 0);
	return $?;
}

sub DESTROY
{
	my ($self) = @_;
	local $? = 0;

	$self->stop if $self->{owner} == $$;
	return;
}

1;
