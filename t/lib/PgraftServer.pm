# PgraftServer.pm
#
# One PostgreSQL server of a test, the demo or a benchmark: its files, its processes and its SQL.
#
# The methods have the names that they have in PostgreSQL::Test::Cluster.  That class serves only
# TAP tests, and only servers that it has started itself.  It also ends all tests at one failed start.

package PgraftServer;

use strict;
use warnings FATAL => 'all';

use constant IN_TEST => scalar($0 =~ /\.pl$/);

# It sends the output of a test to its log file.
use if IN_TEST, 'PostgreSQL::Test::Utils';

use Carp qw(croak);
use File::Basename qw(basename);
use File::Temp ();
use IPC::Run ();
use PgraftEventually qw(poll);
use PgraftInit;
use PgraftSql;
use PgraftSystem qw(append children exit_code free_port slurp succeeded);
use Time::Local qw(timegm);

my ($test_sockets, @test_servers);

INIT
{
	if (IN_TEST)
	{
		$test_sockets = File::Temp::tempdir(CLEANUP => 1);
		@ENV{qw(PGHOST PGDATABASE)} = ($test_sockets, 'postgres');

		# otherwise only the log file would have the message
		$SIG{__DIE__} = sub { Test::More::diag("died: $_[0]") if defined $^S && !$^S; };
	}
}

# A test leaves no server behind, also if it dies.
END
{
	local $? = 0;
	$_->shut_down for grep { $_->{owner} == $$ } @test_servers;
}

# A server of a test, with directories and a log named after $name.  Options: port, and own_host
# for a directory of its own for its socket.
sub new
{
	my ($class, $name, %options) = @_;
	my $test = basename($0, '.pl');
	my ($data, $logs) = ($PostgreSQL::Test::Utils::tmp_check, $PostgreSQL::Test::Utils::log_path);
	my $base = "$data/t_${test}_${name}_data";
	my $self = $class->at(
		name => $name,
		base => $base,
		data => "$base/pgdata",
		log => "$logs/${test}_$name.log",
		host => $options{own_host} ? "$test_sockets/$name" : $test_sockets,
		port => $options{port} // free_port());

	mkdir($base) or croak "could not create \"$base\": $!";
	mkdir($_) for $self->backup_dir, $self->host;
	push @test_servers, $self;
	return $self;
}

# A server at the given place: data, host (the directory of its socket) and port.  Optional are
# bindir, log, commands (a file for the output of pg_ctl), and foreign, which says that other
# programs start and stop it, too.
sub at
{
	my ($class, %place) = @_;

	return bless { owner => $$, address => '127.0.0.1', %place }, $class;
}

sub port { my ($self) = @_; return $self->{port}; }
sub host { my ($self) = @_; return $self->{host}; }
sub basedir { my ($self) = @_; return $self->{base}; }
sub data_dir { my ($self) = @_; return $self->{data}; }
sub backup_dir { my ($self) = @_; return "$self->{base}/backup"; }
sub logfile { my ($self) = @_; return $self->{log} // "$self->{data}.log"; }
sub program { my ($self, $name) = @_; return $self->{bindir} ? "$self->{bindir}/$name" : $name; }

sub connstr
{
	my ($self, $database) = @_;

	return "port=$self->{port} host=$self->{host}" . (defined $database ? " dbname='" . ($database =~ s/([\\'])/\\$1/gr) . "'" : '');
}

# Runs a program of this server's installation, and dies if it fails.
sub run
{
	my ($self, $program, @arguments) = @_;

	succeeded($self->{commands}, $self->program($program), @arguments) or croak "failed: $program @arguments";
	return;
}

# ----------------------------------------------------------------
# Files
# ----------------------------------------------------------------

# Creates the data directory from a template (PgraftInit), with small and fast settings for tests.
# The option allows_streaming is 1 or 'logical'.
sub init
{
	my ($self, $template, %options) = @_;
	my $streaming = $options{allows_streaming};

	PgraftInit::copy_template($template, $self->{data});

	# loading LLVM takes longer than any query of a test
	$self->append_conf('postgresql.conf', <<'CONF' . ($streaming ? <<"STREAMING" : "wal_level = minimal\nmax_wal_senders = 0"));
fsync = off
jit = off
restart_after_crash = off
log_line_prefix = '%m [%p] %q%a '
log_statement = all
log_replication_commands = on
wal_retrieve_retry_interval = '500ms'
CONF
wal_level = @{[ $streaming eq 'logical' ? 'logical' : 'replica' ]}
max_wal_senders = 10
max_replication_slots = 10
wal_log_hints = on
hot_standby = on
shared_buffers = 1MB
max_connections = 10
max_wal_size = 128MB
STREAMING
	$self->configure_socket("listen_addresses = ''");
	return;
}

# Sets the port and the socket's directory, and adds $more.
sub configure_socket
{
	my ($self, $more) = @_;

	$self->append_conf('postgresql.conf', "port = $self->{port}\nunix_socket_directories = '$self->{host}'\n" . ($more // ''));
	return;
}

# Takes a base backup into backup_dir.  The option backup_options is a list for pg_basebackup.
sub backup
{
	my ($self, $name, %options) = @_;

	$self->run('pg_basebackup', '-D', $self->backup_dir . "/$name", '-h', $self->{host}, '-p', $self->{port},
		'--checkpoint', 'fast', '--no-sync', @{ $options{backup_options} || [] });
	return;
}

sub init_from_backup
{
	my ($self, $source, $name) = @_;

	succeeded(undef, 'cp', '-a', $source->backup_dir . "/$name", $self->{data}) or croak "could not copy the backup \"$name\"";
	$self->configure_socket;
	return;
}

# Adds lines to a file in the data directory.
sub append_conf
{
	my ($self, $file, $text) = @_;

	append("$self->{data}/$file", "$text\n");
	chmod(0600, "$self->{data}/$file");
	return;
}

# Removes the lines of a setting, and adds one if $value is defined.
sub adjust_conf
{
	my ($self, $file, $setting, $value) = @_;
	my $others = slurp("$self->{data}/$file") =~ s/^\Q$setting\E\W.*\n//mgr;

	truncate("$self->{data}/$file", 0) or croak "could not write \"$file\": $!";
	$self->append_conf($file, $others . (defined $value ? "$setting = $value" : ''));
	return;
}

# Returns the text of the log behind $offset.
sub log_content { my ($self, $offset) = @_; return slurp($self->logfile, $offset); }

# Returns [time, text] of the lines of the log between two times.  The log must be in UTC.
sub log_between
{
	my ($self, $from, $to) = @_;
	my @found;

	for my $line (split /\n/, $self->log_content)
	{
		my ($year, $month, $day, $hour, $minute, $seconds, $text) = $line =~ /^(\d+)-(\d+)-(\d+) (\d+):(\d+):(\d+\.\d+) \S+ \[\d+\] (.*)/
		  or next;
		my $time = timegm(0, $minute, $hour, $day, $month - 1, $year) + $seconds;

		push @found, [ $time, $text ] if $time >= $from && $time <= $to;
	}
	return @found;
}

# ----------------------------------------------------------------
# Processes
# ----------------------------------------------------------------

# Returns the pid in the lock file, or undef.  A server that stops removes the file at any moment.
sub postmaster
{
	my ($self) = @_;

	return slurp("$self->{data}/postmaster.pid") =~ /^(\d+)/ ? $1 : undef;
}

# Returns the postmaster's pid, or undef if the server was stopped or killed.
sub pid { my ($self) = @_; return $self->{foreign} ? $self->postmaster : $self->{_pid}; }

# Takes note of a postmaster that another program has started, or of its end.
sub note_pid
{
	my ($self) = @_;
	my $pid = $self->postmaster;

	return $self->{_pid} = $pid && kill(0, $pid) ? $pid : undef;
}

# Returns the pids of the postmaster and its children.
sub processes
{
	my ($self) = @_;
	my $pid = $self->pid // return;

	return ($pid, children($pid));
}

# Returns the pid of the child with that title, or undef.  A frozen or failed server answers no query.
sub child
{
	my ($self, $title) = @_;
	my (undef, @children) = $self->processes;
	my ($pid) = grep { slurp("/proc/$_/cmdline") =~ /$title/ } @children;

	return $pid;
}

# Runs pg_ctl behind the words in @$prefix, and returns whether it succeeded.
sub pg_ctl
{
	my ($self, $prefix, @arguments) = @_;
	local %ENV = (%ENV, $self->{name} ? (PGHOST => $self->{host}, PGPORT => $self->{port}) : ());

	# a standby would take it for its application_name
	delete $ENV{PGAPPNAME};
	return succeeded($self->{commands}, @{ $prefix || [] }, $self->program('pg_ctl'), '-D', $self->{data}, @arguments);
}

# Returns whether the server runs afterwards, and dies if not, unless the option fail_ok is set.  The
# option prefix is a list of words before the command.
sub start
{
	my ($self, %options) = @_;

	croak "the server in \"$self->{data}\" is already running" if !$self->{foreign} && defined $self->{_pid};
	my $started = $self->pg_ctl($options{prefix}, '-l', $self->logfile, $self->{name} ? ('-o', "--cluster-name=$self->{name}") : (), 'start');

	# from 17 on, pg_ctl reports success when a standby that was shut down does not start
	return 1 if $self->note_pid && $started;
	croak 'the server did not start; see ' . $self->logfile if !$options{fail_ok};
	return 0;
}

# Returns whether the server is down afterwards, and dies if not, unless the option fail_ok is set.
sub stop
{
	my ($self, $mode, %options) = @_;

	return 1 if !defined $self->pid;
	my $stopped = $self->pg_ctl(undef, '-m', $mode // 'fast', 'stop');

	$self->note_pid;
	croak 'the server did not stop; see ' . $self->logfile if !$stopped && !$options{fail_ok};
	return $stopped ? 1 : 0;
}

sub restart
{
	my ($self) = @_;

	croak 'the server did not restart; see ' . $self->logfile if !$self->pg_ctl(undef, '-l', $self->logfile, 'restart') || !$self->note_pid;
	return;
}

sub reload { my ($self) = @_; return $self->pg_ctl(undef, 'reload') || croak 'pg_ctl reload failed'; }
sub promote { my ($self) = @_; return $self->pg_ctl(undef, 'promote') || croak 'pg_ctl promote failed'; }

# Stops the server at once if it runs, also a frozen one.
sub shut_down
{
	my ($self) = @_;

	kill('CONT', $self->processes);
	return $self->stop('immediate', fail_ok => 1);
}

# ----------------------------------------------------------------
# SQL
# ----------------------------------------------------------------

# Returns (success, output, errors).  Options: seconds, connect_seconds, database, and whole, which
# sends several statements as one message.
sub execute
{
	my ($self, $sql, %options) = @_;
	my @answer = PgraftSql::run({ %options, host => $self->{host}, port => $self->{port} },
		$options{whole} ? $sql : PgraftSql::statements($sql));

	return @answer if @answer;
	my ($status, @said) = $self->psql(
		$options{database} // 'postgres', $options{whole} ? '' : $sql,
		seconds => $options{seconds},
		login => 'connect_timeout=' . int($options{connect_seconds} // $options{seconds}),
		extra_params => [ '-v', 'VERBOSITY=verbose', $options{whole} ? ('-c', $sql) : () ]);
	return ($status == 0, @said);
}

# Runs a script in psql, and returns (exit code, output, errors).  Options: seconds, extra_params (a
# list for psql), and login (more of the connection string).
sub psql
{
	my ($self, $database, $script, %options) = @_;
	my ($out, $errors) = ('', '');
	my $run = IPC::Run::harness(
		[
			$self->program('psql'), qw(-XAtq -v ON_ERROR_STOP=1), '-d', $self->connstr($database) . ' ' . ($options{login} // ''),
			'-f', '-', @{ $options{extra_params} || [] }
		],
		'<', \$script, '>', \$out, '2>', \$errors, IPC::Run::timeout($options{seconds} // 180));

	# psql that finds no server may exit before it has read the script
	local $SIG{PIPE} = 'IGNORE';
	my $status = eval { $run->run; exit_code($?) };

	$run->kill_kill(grace => 1) if !defined $status;
	chomp($out, $errors);
	return ($status // 2, $out, $errors);
}

# Returns the output, and dies at an error.
sub safe_psql
{
	my ($self, $database, $sql) = @_;
	my ($ok, $out, $errors) = $self->execute($sql, database => $database, seconds => 180);

	return $ok ? $out : croak '"' . substr($sql, 0, 200) . "\": $errors";
}

# Returns whether the query comes to give true.
sub poll_query_until
{
	my ($self, $database, $sql) = @_;
	local $PgraftSql::kept = $PgraftSql::kept || {};

	return poll(sub { ($self->execute($sql, database => $database, seconds => 10))[1] eq 't' });
}

1;
