# Copyright (c) 2026, pgraft contributors

# Clients of the HTTP service that are slow, many, huge or hostile: health checks pass all the
# same, and PostgreSQL takes no notice, not even when the process that talks to them dies.

use strict;
use warnings FATAL => 'all';

use Cwd ();
use File::Copy ();
use PgraftCluster;
use PgraftSystem qw(children);
use POSIX ();
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

use constant CROWD => 500;      # connections of one process
use constant PLACES => 128;     # PGRAFT_HTTPD_MAX_CLIENTS

my $cluster = PgraftCluster->new(ha => 1, http => 1, nodes => 1);
my $started;

$cluster->expect_failovers(crash => 'any');
$cluster->form;
$cluster->wait_codes(1, '/primary' => 200);
$started = $cluster->query(1, 'SELECT pg_postmaster_start_time()');
cost();
crowd();
slow();
hostile();
crash();
missing_library();
replaced_library();
shutdown_at_once();
done_testing();

# the process that talks to clients, and what it has of memory for itself, in kB
sub front
{
	my $worker = $cluster->worker_pid(1, 'pgraft http');
	my ($pid) = children($worker);

	return $pid // 0;
}

sub own_memory
{
	my ($pid) = @_;

	# clean pages are the libraries' files, which count as private while no other process maps them
	return (slurp_file("/proc/$pid/smaps_rollup") =~ /^Private_Dirty:\s+(\d+) kB$/m)[0];
}

# seconds of processor time that both processes have had
sub processor_time
{
	my $sum = 0;

	for my $pid ($cluster->worker_pid(1, 'pgraft http'), front())
	{
		$sum += (split ' ', slurp_file("/proc/$pid/schedstat"))[0] / 1e9;
	}
	return $sum;
}

# Three balancers that check each 100 ms, and a scrape each 5 s
sub cost
{
	my $began = processor_time();
	my $good = grep { $cluster->status_of(1, '/primary', method => 'HEAD') == 200 } 1 .. 300;
	my $check = (processor_time() - $began) / 300;

	is($good, 300, 'many consecutive health checks pass');
	$began = processor_time();
	$cluster->http(1, '/metrics') for 1 .. 50;
	my $scrape = (processor_time() - $began) / 50;

	note(sprintf('processor time: %.0f us for a health check, %.0f us for a scrape', $check * 1e6, $scrape * 1e6));
	# half of it, when nothing else disturbs the caches
	cmp_ok(30 * $check + $scrape / 5, '<', 0.01, 'the usual checks take less than 1 % of a core');
	return;
}

# 1,000 connections that say nothing, from two processes
sub crowd
{
	my $area = PostgreSQL::Test::Utils::tempdir();
	my @pids;

	pipe(my $end, my $hold) or die "could not make a pipe: $!";

	for (1 .. 2)
	{
		my $pid = fork() // die "could not fork: $!";

		if ($pid == 0)
		{
			my @sockets = grep { defined } map { $cluster->http_connect(1) } 1 .. CROWD;

			append_to_file("$area/crowd.$$", scalar @sockets);

			# until the test closes its end, or dies
			close($hold);
			sysread($end, my $nothing, 1);
			POSIX::_exit(0);
		}
		push @pids, $pid;
	}
	$cluster->wait_until('the crowd is there', sub { 2 == grep { -s "$area/crowd.$_" } @pids });

	# these take all places, and have all their time before them
	my @silent = map { $cluster->http_connect(1) } 1 .. PLACES;
	my $good = grep { $cluster->status_of(1, '/primary') == 200 } 1 .. 50;
	is($good, 50, 'health checks pass while 1,000 connections say nothing');
	ok(!IO::Select->new($silent[-1])->can_read(0), 'health checks do not wait for the timeout of silent connections');
	close($hold);
	waitpid($_, 0) for @pids;
	cmp_ok(own_memory(front()), '<', 3000, 'the HTTP process has less than 3 MB of private memory');
	return;
}

# One that sends a byte now and then, and one that does not read
sub slow
{
	my $slow = $cluster->http_connect(1);
	my $began = time();

	local $SIG{PIPE} = 'IGNORE';
	$slow->autoflush(1);
	print $slow "GET /primary HTTP/1.1\r\nX: ";
	while (time() - $began < 20 && !IO::Select->new($slow)->can_read(0.1))
	{
		print $slow 'x';
	}
	ok(scalar IO::Select->new($slow)->can_read(0), 'a request that never ends is cut off, although bytes keep coming');
	is($cluster->status_of(1, '/primary'), 200, 'other clients are served during a request that never ends');
	return;
}

sub hostile
{
	my %requests = (
		'no HTTP' => "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" . ("\0" x 500),
		'a long path' => 'GET /' . ('x' x 100_000) . " HTTP/1.1\r\n\r\n",
		'many headers' => "GET / HTTP/1.1\r\n" . ("X: y\r\n" x 100_000) . "\r\n",
		'a body without an end' => "POST /reload HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" . ("1000\r\n" . ('x' x 4096) . "\r\n") x 100,
		'an impossible length' => "POST /reload HTTP/1.1\r\nContent-Length: 99999999999999999999\r\n\r\n",
		'a NUL' => "GET /primary%00 HTTP/1.1\r\nHost: x\r\n\r\n",
		'a broken encoding' => "GET /replica?lag=%zz%&&=&tag_=%f HTTP/1.1\r\nHost: x\r\n\r\n",
		'a path with brackets' => "GET /../../etc/passwd HTTP/1.1\r\nHost: x\r\n\r\n",
		'an unknown method' => "BREW /primary HTTP/1.1\r\nHost: x\r\n\r\n");

	for my $name (sort keys %requests)
	{
		my $socket = $cluster->http_connect(1);

		local $SIG{PIPE} = 'IGNORE';
		print $socket $requests{$name};
		my $status = PgraftCluster::Http::parse_answer(PgraftCluster::Http::read_all($socket, 10))->{status};
		ok($status != 200, "$name: the request is not answered with 200 (status $status)");
	}
	for ([ 1, 8192, 200 ], [ 200, 36, 200 ], [ 1, 40_000, 431 ])
	{
		my ($n, $length, $status) = @$_;
		my $socket = $cluster->http_connect(1);

		print $socket "GET /primary HTTP/1.0\r\nCookie: " . join('; ', map { "c$_=" . 'x' x $length } 1 .. $n) . "\r\n\r\n";
		is(PgraftCluster::Http::parse_answer(PgraftCluster::Http::read_all($socket, 10))->{status}, $status, "$n cookies of $length bytes get status $status");
	}
	is($cluster->status_of(1, '/primary'), 200, 'health checks pass after all invalid requests');
	return;
}

# As a fault in a library would end it.  The sockets stay, so that nobody is refused.
sub crash
{
	my $front = front();
	my $refused = 0;

	kill('SEGV', $front) == 1 or die "could not signal the process that talks to clients: $!";
	$cluster->wait_until('there is another process', sub {
		$refused += $cluster->status_of(1, '/primary') != 200;
		my $pid = front();
		return $pid && $pid != $front;
	});
	cmp_ok($refused, '<=', 1, 'a crash of the HTTP process affects only the client that was being served');
	is($cluster->query(1, 'SELECT pg_postmaster_start_time()'), $started, 'the server has not been restarted');
	unlike(slurp_file($cluster->node(1)->logfile), qr/terminating any other active server processes/,
		'a crash of the HTTP process ends no other process of the server');
	return;
}

# With clients connected, and the port is free at once
sub shutdown_at_once
{
	my @idle = map { $cluster->http_connect(1) } 1 .. 10;
	my $front = front();

	# a process that stands still never gets rid of its clients
	is($cluster->status_of(1, '/primary'), 200, 'the idle clients have been accepted');
	kill('STOP', $front);
	ok($cluster->node(1)->stop('fast', fail_ok => 1), 'clients do not hold up a shutdown');
	kill('KILL', $front);
	$cluster->start_node(1);
	$cluster->wait_codes(1, '/primary' => 200);

	@idle = map { $cluster->http_connect(1) } 1 .. 10;
	$front = front();
	$cluster->node(1)->stop('fast');
	$cluster->wait_until('the process that talks to clients ends', sub { !kill(0, $front) });
	$cluster->start_node(1);
	$cluster->wait_codes(1, '/primary' => 200);

	$front = front();
	$cluster->kill9(1);
	$cluster->wait_ok('the HTTP process ends when the postmaster is killed', sub { !kill(0, $front) });
	return;
}

# As after a package upgrade.  Other tests use the staged installation, so the server runs in a copy.
sub replaced_library
{
	my $copy = Cwd::abs_path(PostgreSQL::Test::Utils::tempdir()) . '/stage';

	return Test::More->builder->skip("a copy of conda-forge's programs uses the original's libraries")
	  if index(`pg_config --pkglibdir`, $ENV{PGRAFT_STAGE}) != 0;
	system_or_bail('cp', '-al', $ENV{PGRAFT_STAGE}, $copy);
	local $ENV{PATH} = $ENV{PATH} =~ s/\Q$ENV{PGRAFT_STAGE}\E/$copy/r;
	$cluster->node(1)->stop('fast');
	$cluster->start_node(1);
	$cluster->wait_codes(1, '/primary' => 200);

	my $front = front();
	my ($library) = slurp_file("/proc/$front/maps") =~ m{(\Q$copy\E/.*/pgraft_httpd\.so)$}m or die "the server does not run in the copy\n";
	unlink($library);
	append_to_file($library, 'of another release');
	kill('KILL', $front);
	$cluster->wait_until('there is another process', sub { (front() || $front) != $front });
	is($cluster->status_of(1, '/primary'), 200, 'a running server keeps its library when the file is replaced');
	return;
}

# As where libmicrohttpd was not there when pgraft was built
sub missing_library
{
	my $node = $cluster->node(1);
	my $directory = PostgreSQL::Test::Utils::tempdir();
	my ($libraries) = PostgreSQL::Test::Utils::run_command([ 'pg_config', '--pkglibdir' ]);

	File::Copy::copy("$libraries/pgraft.so", $directory) or die "could not copy the library: $!";
	chmod(0755, "$directory/pgraft.so");
	$node->stop('fast');
	$node->append_conf('postgresql.conf', "shared_preload_libraries = '$directory/pgraft'\n");
	ok(!$node->start(fail_ok => 1), 'a server that is to have a port and lacks the library does not start');
	like(slurp_file($node->logfile), qr/"pgraft\.http_port" is set, but the library .* could not be read.*HINT:.*libmicrohttpd/s,
		'the log names the missing HTTP library and what to install');
	$node->append_conf('postgresql.conf', "shared_preload_libraries = 'pgraft'\n");
	$cluster->start_node(1);
	$cluster->wait_codes(1, '/primary' => 200);
	return;
}
