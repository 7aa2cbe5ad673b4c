# PgraftApplications.pm
#
# Runs the programs in t/applications/programs, each in a database of its own.  See t/applications/README.md.
# A test uses PgraftNetwork before this module.

package PgraftApplications;

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use Exporter 'import';
use File::Basename qw(dirname);
use PgraftCommands;
use PgraftProduction;
use PgraftSystem qw(free_port slurp spawn);
use PostgreSQL::Test::Utils ();
use Test::More;

our @EXPORT = qw(applications manual_page production_setup start_application);

my $source = dirname(dirname(dirname(abs_path(__FILE__))));
my $programs = "$source/t/applications/programs";
my $fetched = "$source/" . ($ENV{BUILD} || 'build') . '/applications';
my $jars = join ':', $fetched, map { "/usr/share/java/$_.jar" } qw(HikariCP postgresql slf4j-api slf4j-nop);
my %commands = (
	'lib/pq' => ["$fetched/libpq"],
	Miniflux => [ '/usr/bin/python3', "$programs/miniflux_app.py", "$fetched/miniflux/usr/bin/miniflux" ],
	PDO => [ 'php', "$programs/pdo.php" ],
	ActiveRecord => [ 'ruby', "$programs/activerecord.rb" ],
	HikariCP => [ 'java', '-cp', $jars, 'Hikari' ],
	(map { $_ => [ '/usr/bin/python3', "$programs/" . lc($_) . '_app.py' ] } qw(Django asyncpg psycopg)),
	(map { $_ => [ 'node', "$programs/node.js", $_ ] } qw(postgres.js knex graphile-worker)));
my @started;

sub applications { my @names = sort keys %commands; return @names; }
sub manual_page { return slurp("$source/docs/connect/applications.md"); }

# Returns a PgraftProduction with these options, or skips the test if the applications are not installed.
sub production_setup
{
	my (%options) = @_;

	plan(skip_all => 'run "make test-applications"') if !$ENV{PGRAFT_APPLICATIONS};
	return PgraftProduction->new(
		area => { directory => dirname($source), bindir => must('pg_config', '--bindir') }, network => 1,
		timers => { failover => PgraftCluster::Timers::NEVER, stall => PgraftCluster::Timers::NEVER }, %options);
}

# Creates a database on a server, and starts an application's task, which connects with libpq's parameters %login.
# Returns { pid, database, output, errors }.  The last two are files.
sub start_application
{
	my ($name, $task, $server, %login) = @_;
	my $database = $login{dbname} = lc($name =~ s/\W//gr) . '_' . @started;
	my $file = "$PostgreSQL::Test::Utils::log_path/$database";

	must('psql', '-Xq', '-v', 'ON_ERROR_STOP=1', '-d', $server, '-c', "CREATE DATABASE $database OWNER shop", '-c', "\\connect $database",
		'-c', 'SET ROLE shop', '-f', "$programs/schema.sql");
	local %ENV = (
		%ENV{qw(PATH HOME LANG)},
		NODE_PATH => "$fetched/node_modules",
		HTTP_PORT => free_port(),
		CONNINFO => join(' ', map { "$_=$login{$_}" } sort keys %login),
		DATABASE_URL => "postgresql://$login{host}:$login{port}/$database?" . join('&', map { "$_=$login{$_}" } grep { !/^(?:host|port|dbname)$/ } sort keys %login));
	push @started, spawn("$file.err", 'setsid', 'sh', '-c', 'exec "$@" >>"$0"', "$file.out", @{ $commands{$name} }, $task);
	return { pid => $started[-1], database => $database, output => "$file.out", errors => "$file.err" };
}

# Kills all applications, with their children.
sub stop_all { return kill('-KILL', splice(@started)); }

END { stop_all(); }

1;
