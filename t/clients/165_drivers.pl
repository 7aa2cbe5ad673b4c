# Copyright (c) 2026, pgraft contributors

# The functions in docs/connect/clients.md, taken from the page as they are, store each row once through
# a switchover and a kill -9 of the primary, all drivers at the same time.  They repeat after the
# errors that the page names, on another connection, and after no other.  Drivers that this
# machine lacks are left out; "make drivers" installs and demands all.
#
# On the same servers keepalived, with the file in docs/connect/load-balancers.md, moves an address to
# each new primary.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftNetwork;
use PgraftCluster;
use PgraftNamespaces;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $java = join(':', map { "/usr/share/java/$_.jar" } qw(postgresql HikariCP slf4j-api slf4j-nop));
my $python = -x '/usr/bin/python3' ? '/usr/bin/python3' : 'python3';
local $ENV{NODE_PATH} = join(':', $ENV{NODE_PATH} // (), qw(/usr/local/lib/node_modules /usr/lib/node_modules /usr/share/nodejs));

# Each program: the titles of its blocks on the page, which are the drivers' names, the file
# that runs them, and how.  The last one succeeds where the driver is installed.
my @programs = (
	[ ['psycopg 3'], 'writer.py', [$python], [ $python, '-c', 'import psycopg' ] ],
	[ ['psycopg 2'], 'writer.py', [$python], [ $python, '-c', 'import psycopg2' ] ],
	[ ['SQLAlchemy'], 'writer.py', [$python], [ $python, '-c', 'import sqlalchemy, psycopg2' ] ],
	[ [ 'JDBC', 'HikariCP' ], 'Writer.java', [ qw(java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx64m -cp), $java ],
		[ 'sh', '-c', 'javac -version && ls ' . $java =~ tr/:/ /r ] ],
	[ ['node-postgres'], 'writer.js', ['node'], [ 'node', '-e', 'require("pg")' ] ],
	[ ['PDO'], 'writer.php', ['php'], [ 'php', '-r', 'exit(extension_loaded("pdo_pgsql") ? 0 : 1);' ] ],
	[ ['DBI'], 'writer.pl', [$^X], [ $^X, '-MDBD::Pg', '-e', '1' ] ]);

my $page = slurp_file("$ENV{PGRAFT_SOURCE}/docs/connect/clients.md");
my $area = PostgreSQL::Test::Utils::tempdir();
my %repeated = ('57P01' => 'stored', '25006' => 'stored', '08006' => 'stored', '23514' => 'raised', twice => 'stored');
my (@running, @drivers);

my @here = grep { is_installed($_) } @programs;
plan(skip_all => 'no driver is installed') if !@here;
my $cluster = ManualCluster->new(ha => 1, network => 1, nodes => 3, conf => "log_connections = on\npgraft.http_port = 8008\npgraft.http_listen_addresses = '127.0.0.1'\n");
$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
make_shop();
my @keepalived = start_keepalived();
start($_) for @here;
$cluster->wait_until("$_ has repeated what it should", sub { keys %{ heard()->{$_}{outcome} } == keys %repeated }) for @drivers;
is_deeply(heard()->{$_}{outcome}, \%repeated, "$_ repeats after the errors that the page names, and after no other") for @drivers;
is(shop($cluster->wait_primary, q{SELECT count(*) FROM orders WHERE item = 'twice'}), scalar @drivers, 'a repeated row is there once');
failed_host_is_last();
interrupted('a switchover', sub { $cluster->query($_[0] == 1 ? 2 : 1, 'SELECT pgraft_switchover()') });
$cluster->wait_stable(repair => 1);
locked_job(sub { interrupted('kill -9', sub { $cluster->kill9($_[0]) }) });
nothing_lost();
done_testing();

sub is_installed
{
	my ($program) = @_;
	my ($drivers, undef, undef, $check) = @$program;
	my $said = '';
	my $found = eval { IPC::Run::run($check, '<', \undef, '>&', \$said) };
	my $name = join(' and ', @$drivers);

	return 1 if $found;
	note("$name: not on this machine");
	fail("$name can be tried") || diag($said) if ($ENV{PGRAFT_DRIVERS} // '') eq 'all';
	return 0;
}

# ----------------------------------------------------------------
# The database of the page
# ----------------------------------------------------------------

sub shop { my ($id, $sql) = @_; return $cluster->node($id)->safe_psql('shop', $sql); }

sub make_shop
{
	my ($table) = $page =~ /^```sql\n(.*?)^```$/ms;
	my $primary = $cluster->wait_primary;

	$cluster->query($primary, 'CREATE ROLE app LOGIN');
	$cluster->query($primary, 'CREATE DATABASE shop OWNER app');

	# A row that asks for it is refused once, and must come again on another connection.  A
	# sequence keeps the number of the process although the transaction is rolled back.
	shop($primary, "SET ROLE app; $table; RESET ROLE;" . <<'SQL');
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
	code text := substring(new.item FROM '^refuse (\w+)');
	memory text := format('%I', substring(new.item FROM '^refuse \w+ (.*)'));
	before bigint;
BEGIN
	EXECUTE 'SELECT last_value FROM ' || memory INTO before;
	IF before = pg_backend_pid() THEN
		RAISE 'this connection has refused the row before';
	ELSIF before > 1 THEN
		PERFORM setval(memory, 1);
		RETURN new;
	END IF;
	PERFORM setval(memory, pg_backend_pid());
	IF code = '57P01' THEN
		PERFORM pg_terminate_backend(pg_backend_pid());
		PERFORM pg_sleep(10);
	END IF;
	RAISE 'refused' USING ERRCODE = code;
END $$;
CREATE TRIGGER refuse BEFORE INSERT ON orders FOR EACH ROW WHEN (new.item LIKE 'refuse %') EXECUTE FUNCTION refuse();
SQL
	return;
}

# ----------------------------------------------------------------
# Programs
# ----------------------------------------------------------------

sub start
{
	my ($program) = @_;
	my ($titles, $file, $command) = @$program;
	my $directory = "$area/" . $titles->[0] =~ s/\W//gr;
	my $text = slurp_file("$ENV{PGRAFT_SOURCE}/t/clients/drivers/$file");
	my $blocks = '';

	for my $driver (@$titles)
	{
		my ($block) = $page =~ /^```\w+ title="\Q$driver\E"\n(.*?)^```$/ms or die "the page has no block \"$driver\"";

		$blocks .= $block;
		shop($cluster->wait_primary, "CREATE SEQUENCE \"$driver\"");
		push @drivers, $driver;
	}
	$text =~ s/^.*<the manual>.*\n/$blocks/m or die "$file has no place for the page's blocks";
	mkdir($directory) or die "could not make \"$directory\": $!";
	append_to_file("$directory/$file", $text);
	local $ENV{PGAPPNAME} = $titles->[0];
	push @running, { run => IPC::Run::start([ @$command, "$directory/$file", $titles->[0] ], '<', '/dev/null', '>', "$directory/said", '2>', "$directory/errors"), directory => $directory };
	return;
}

# What each driver has said so far: { outcome => { what => "stored" or "raised" }, rows => [ keys ] }
sub heard
{
	my %heard = map { $_ => { outcome => {}, rows => [] } } @drivers;

	for my $program (@running)
	{
		my $errors = slurp_file("$program->{directory}/errors");

		$program->{run}->pumpable or die "$program->{directory} has ended: $errors";

		# the last line may be half written
		for my $line (slurp_file("$program->{directory}/said") =~ /(.*)\n/g)
		{
			my ($driver, $event, $what) = split /\t/, $line;

			push @{ $heard{$driver}{rows} }, $what if $event eq 'row';
			$heard{$driver}{outcome}{$what} = $event if $event ne 'row';
		}
	}
	return \%heard;
}

sub count_rows { my $heard = heard(); return map { $_ => scalar @{ $heard->{$_}{rows} } } @drivers; }

# ----------------------------------------------------------------
# Changes of the primary
# ----------------------------------------------------------------

# Each driver writes before and after it.
sub interrupted
{
	my ($what, $change) = @_;
	my $old = $cluster->wait_primary;
	my $start;
	my %took;

	$cluster->wait_until('all drivers write', sub { my %rows = count_rows(); return !grep { $_ < 5 } values %rows });
	$change->($old);
	$start = time();
	$cluster->wait_until("there is another primary after $what", sub { $cluster->wait_primary != $old });

	# of the rows before, one may still be on its way
	my %before = count_rows();
	$cluster->wait_ok("all drivers write again after $what", sub {
		my %rows = count_rows();

		$took{$_} //= time() - $start for grep { $rows{$_} > $before{$_} + 1 } @drivers;
		return keys %took == @drivers;
	});
	if (@keepalived)
	{
		$cluster->wait_ok("the virtual address leads to the new primary after $what", sub { at_virtual_address() eq $cluster->wait_primary });
		$took{keepalived} = time() - $start;
	}
	note(sprintf('%s after %s: %.1f s', $_, $what, $took{$_})) for sort keys %took;
	return;
}

# One at each server, which asks the server at 127.0.0.1.  Without privileges scripts can only
# run as the user of the test.
sub start_keepalived
{
	my ($conf) = slurp_file("$ENV{PGRAFT_SOURCE}/docs/connect/load-balancers.md") =~ /^```keepalived\n(.*?)^```$/ms;
	my $user = getpwuid($<);

	$ENV{PATH} .= ':/usr/sbin:/sbin';
	if (grep { my $program = $_; !grep { -x "$_/$program" } split /:/, $ENV{PATH} } qw(keepalived curl))
	{
		note('there is no keepalived or no curl');
		return;
	}
	$conf =~ s/script_user nobody/script_user $user/;
	append_to_file("$area/keepalived.conf", $conf);
	local $ENV{LD_PRELOAD} = "$ENV{PGRAFT_PRELOAD}/pgraft_groups.so";
	my @started = map {
		IPC::Run::start([ PgraftNamespaces::inside($_, qw(keepalived --vrrp --dont-fork --log-console -f), "$area/keepalived.conf", '-p', "/run/keepalived$_", '-r', "/run/vrrp$_", '-b', "/run/bfd$_", '-c', "/run/checkers$_") ],
			'<', '/dev/null', '>&', "$area/keepalived$_.log")
	} $cluster->ids;
	$cluster->wait_until('the virtual address leads to the primary', sub { at_virtual_address() eq $cluster->wait_primary });
	return @started;
}

# the id of the server that answers there
sub at_virtual_address
{
	my ($said, $errors) = ('', '');

	IPC::Run::run([ 'psql', '-XAtc', 'SHOW pgraft.node_id', 'host=10.77.0.100 port=5432 dbname=shop user=app connect_timeout=2' ],
		'<', '/dev/null', '>', \$said, '2>', \$errors);
	return $said =~ s/\n\z//r;
}

# The primary is the first host, so only a client that changes the order logs in at another.
sub failed_host_is_last
{
	my $log = slurp_file($cluster->node(2)->logfile);

	is($cluster->wait_primary, 1, 'the primary is the first host');
	ok($log =~ /connection authorized: .* application_name=\Q$_\E$/m, "$_ tries the other hosts before the one that has ended its session")
	  for grep { /psycopg|SQLAlchemy|DBI/ } @drivers;
	return;
}

# What the page says of job queues: the lock of a worker is lost with the primary.
sub locked_job
{
	my ($failover) = @_;
	my $take = 'SELECT id FROM jobs FOR UPDATE SKIP LOCKED';
	my $old = $cluster->wait_primary;

	$cluster->query($old, 'CREATE TABLE jobs AS SELECT 7 AS id');
	my $worker = $cluster->session($old);
	$worker->say("BEGIN; $take");
	ok($worker->heard(qr/^7$/m, 10), 'a worker takes a job');
	is($cluster->query($old, $take), '', 'no other worker gets it');
	$failover->();
	is($cluster->query($cluster->wait_primary, $take), '7', 'after a failover another worker gets the same job');
	$worker->end;
	return;
}

sub nothing_lost
{
	my $heard = heard();
	my $rows = 'SELECT id FROM orders ORDER BY id';

	$_->{run}->kill_kill(grace => 2) for splice(@running);
	my $found = shop($cluster->wait_primary, $rows);
	my %there = map { $_ => 1 } split /\n/, $found;
	for my $driver (@drivers)
	{
		my @lost = grep { !$there{$_} } @{ $heard->{$driver}{rows} };

		is(scalar @lost, 0, "$driver: each acknowledged row is there") or diag("for example $lost[0]");
	}

	# the last commit of a program may end after the program
	for my $id ($cluster->running)
	{
		$cluster->wait_until("server $id has the same rows", sub { shop($id, $rows) eq shop($cluster->wait_primary, $rows) });
	}
	return;
}

END { local $?; $_->kill_kill(grace => 1) for @keepalived, map { $_->{run} } @running; }

# Servers with the addresses and the port that the manual has.  With one port for all, their
# sockets need directories of their own.
package ManualCluster;

use parent -norequire, 'PgraftCluster';

sub configure
{
	my ($self, $id, $conf) = @_;
	my $node = $self->node($id);

	$node->{port} = 5432;
	$node->{host} = $self->{sockets}{$id} ||= PostgreSQL::Test::Utils::tempdir_short();
	return $self->SUPER::configure($id, "listen_addresses = '*'\n" . ($conf // ''));
}
