# PgraftInterface.pm
#
# Lists what the installed pgraft offers, one fact in each line.  A release is compatible with an earlier
# one if it has all of its lines.  So each line includes what must not change, such as the position of a
# column, and leaves out what may, such as a description.

package PgraftInterface;

use strict;
use warnings FATAL => 'all';

use HTTP::Tiny;
use MIME::Base64 qw(encode_base64);
use PgraftCtl;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;

use constant LOGIN => 'admin:secret';

use constant SQL_OBJECTS => q{
	WITH own AS (SELECT objid FROM pg_depend JOIN pg_extension e ON e.oid = refobjid WHERE extname = 'pgraft' AND deptype = 'e'),
		f AS (SELECT p.*, 'function ' || proname AS title FROM pg_proc p JOIN own ON objid = p.oid),
		v AS (SELECT c.*, 'view ' || relname AS title FROM pg_class c JOIN own ON objid = c.oid WHERE relkind = 'v'),
		parameters AS (
			SELECT title, CASE mode WHEN 'o' THEN 'column' ELSE 'argument' END AS kind, name, type,
				row_number() OVER (PARTITION BY f.oid, mode ORDER BY n) AS n
			FROM f, unnest(coalesce(proallargtypes, proargtypes::oid[]), proargmodes, proargnames) WITH ORDINALITY a (type, mode, name, n)),
		roles AS (SELECT unnest('{public,pgraft_monitor,pgraft_reader,pgraft_writer,pgraft_admin}'::name[]) AS role)
	SELECT concat_ws(' ', title, 'takes', generate_series(pronargs - pronargdefaults, pronargs::integer), 'arguments') FROM f
	UNION SELECT concat_ws(' ', title, 'returns', CASE WHEN proretset THEN 'setof' END,
		CASE typtype WHEN 'c' THEN 'record' ELSE prorettype::regtype::text END) FROM f JOIN pg_type t ON t.oid = prorettype
	UNION SELECT concat_ws(' ', title, kind, n, name, type::regtype) FROM parameters
	UNION SELECT concat_ws(' ', title, 'column', attnum, attname, atttypid::regtype)
		FROM f JOIN pg_type t ON t.oid = prorettype JOIN pg_attribute ON attrelid = typrelid AND attnum > 0
	UNION SELECT concat_ws(' ', title, 'column', attnum, attname, atttypid::regtype) FROM v JOIN pg_attribute ON attrelid = v.oid AND attnum > 0
	UNION SELECT title || ' for ' || role FROM f, roles WHERE has_function_privilege(role, f.oid, 'EXECUTE')
	UNION SELECT title || ' for ' || role FROM v, roles WHERE has_table_privilege(role, v.oid, 'SELECT')
	UNION SELECT 'health check ' || check_name FROM pgraft_health
	UNION SELECT concat_ws(' ', 'setting', name, 'value', unnest(enumvals)) FROM pg_settings WHERE name LIKE 'pgraft.%'
	UNION SELECT concat_ws(' ', 'setting', name, 'unit', unit) FROM pg_settings WHERE name LIKE 'pgraft.%' AND unit IS NOT NULL};

my %http_port;

# Creates a primary (1) and a standby (2) with pgraftctl.  Both answer HTTP, if the release can.
sub form_cluster
{
	set_up('cluster');
	%http_port = map { $_ => free_port() } 1, 2;
	append_to_file("$directory/http_password", LOGIN . "\n");
	chmod(0600, "$directory/http_password");
	succeeds([ 'init', member_options(1) ], qr/primary/, 'init');

	# the standby copies postgresql.conf, and has a pgraft.conf of its own
	my $has_http = $cluster->query(1, q{SELECT count(*) FROM pg_settings WHERE name = 'pgraft.http_port'});
	my $http = "pgraft.http_port = $http_port{2}\npgraft.http_listen_addresses = '127.0.0.1'\n"
	  . "pgraft.http_password_file = '$directory/http_password'\n";
	$cluster->expect_failovers(crash => 1);
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	my $conf = slurp_file("$data{1}/postgresql.conf");
	unlink("$data{1}/postgresql.conf");
	append_to_file("$data{1}/postgresql.conf", "pgraft.election_timeout = 3s\n" . ($has_http ? $http : '') . $conf);
	append_to_file("$data{1}/pgraft.conf", "pgraft.http_port = $http_port{1}\n") if $has_http;
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->wait_primary;
	succeeds([ 'join', member_options(2), '--from', $cluster->connection(1) ], qr/Member 2/, 'join');
	$cluster->wait_stable(primary => 1, standbys => [2]);
	%http_port = () if !$has_http;
	return;
}

# Returns the lines for that cluster.  Hidden settings, routes and commands cannot be listed, so those
# that $mentions names are tried.
sub of_cluster
{
	my ($mentions) = @_;
	my @lines = (split(/\n/, $cluster->query(1, SQL_OBJECTS)), settings($mentions), commands($mentions), exit_codes());

	push @lines, routes($mentions), metrics() if %http_port;
	return unique(@lines);
}

sub unique
{
	my (@lines) = @_;
	my %seen = map { $_ => 1 } @lines;
	my @sorted = sort keys %seen;

	return @sorted;
}

sub settings
{
	my ($mentions) = @_;
	my $names = join(',', unique($mentions =~ /\b(pgraft\.[a-z_]+)/g));

	return split /\n/, $cluster->query(1, qq{
		SELECT 'setting ' || name FROM (SELECT unnest('{$names}'::text[]) UNION SELECT name FROM pg_settings) s (name)
			WHERE name ~ '^pgraft\\.(?!developer_)' AND current_setting(name, true) IS NOT NULL});
}

sub commands
{
	my ($mentions) = @_;
	my @lines;

	for my $command (unique($mentions =~ /^command ([a-z -]+)$/mg))
	{
		my ($status, $help) = pgraftctl(split(' ', $command), '--help');

		next if $status != 0;
		push @lines, "command $command";
		while ($help =~ /^ +(?:(-\w), )?(--[a-z-]+)(=?)/mg)
		{
			push @lines, "option $command: $2$3", defined $1 ? "option $command: $1 is $2" : ();
		}
	}
	return @lines;
}

# Returns "command NAME" for each command and subcommand in the help.
sub commands_in_help
{
	my $help = (pgraftctl('--help'))[1];
	my @lines;

	while ($help =~ /^  (?!pgraftctl)([a-z][a-z-]*) +([a-z]+\|[a-z|]+)?/mg)
	{
		my ($command, $subcommands) = ($1, $2 // '');

		push @lines, map { "command $_" } $command, map { "$command $_" } split /\|/, $subcommands;
	}
	return @lines;
}

sub exit_codes
{
	my @at_primary = ('-d', $cluster->connection(1));
	my %commands = (
		'status' => [ 'status', @at_primary ],
		'an unknown command' => ['nonsense'],
		'an unknown option' => [ 'status', '--nonsense' ],
		'no server' => [ 'status', '-h', "$directory/nowhere" ],
		'a refused request' => [ 'remove', 9, '--yes', @at_primary ],
		'a missing key' => [ 'kv', 'get', 'missing', @at_primary ],
		'an unknown outcome' => [ 'pause', @at_primary ]);
	my $real = $cluster->query(1, q{SELECT pg_get_functiondef('pgraft_pause'::regproc)});

	$cluster->query(1, q{CREATE OR REPLACE FUNCTION pgraft_pause() RETURNS boolean LANGUAGE plpgsql AS 'BEGIN RAISE SQLSTATE ''40003''; END'});
	my @lines = map { "exit code for $_: " . (pgraftctl(@{ $commands{$_} }))[0] } keys %commands;
	$cluster->query(1, $real);
	return @lines;
}

sub request
{
	my ($id, $method, $path, $body) = @_;

	return HTTP::Tiny->new(proxy => undef, http_proxy => undef, keep_alive => 0)->request($method, "http://127.0.0.1:$http_port{$id}$path",
		{ headers => { Authorization => 'Basic ' . encode_base64(LOGIN, '') }, defined $body ? (content => $body) : () });
}

# An unknown path is a health check that fails, and an unknown change is "not implemented".
sub routes
{
	my ($mentions) = @_;
	my @lines;

	$cluster->wait_until('the standby is ready', sub { request(2, 'GET', '/readiness')->{success} && request(2, 'GET', '/sync')->{success} });
	for my $path (unique('/', $mentions =~ m{(?:`|[A-Z] )(/[a-z_-]+)[`?\s]}g))
	{
		for my $method (qw(GET HEAD OPTIONS))
		{
			push @lines, map { "route $method $path on the " . ($_ == 1 ? 'primary' : 'standby') } grep { request($_, $method, $path)->{success} } 1, 2;
		}

		# the body is invalid, so no request changes the cluster
		push @lines, map { "route $_ $path exists" } grep { request(2, $_, $path, $_ eq 'DELETE' ? undef : '[')->{status} !~ /^(501|405|599)$/ } qw(POST PATCH DELETE);
	}
	return @lines;
}

sub metrics
{
	my $text = join('', map { request($_, 'GET', '/metrics')->{content} } 1, 2);
	my @lines = map { "metric $_" } $text =~ /^# TYPE (.*)$/mg;

	while ($text =~ /^(\w+)\{(.*)\} \S+$/mg)
	{
		my ($name, $labels) = ($1, $2);

		push @lines, map { "metric $name label $_" } $labels =~ /(\w+)="(?:[^"\\]|\\.)*"/g;
	}
	return @lines;
}

# Returns the lines for the text of raft.h: each field with its position, each constant with its value,
# and each function with its types.
sub of_header
{
	my ($text) = @_;
	my @lines;

	$text =~ s{/\*.*?\*/}{ }gs;
	push @lines, map { 'define ' . join(' ', split) } grep { !/^RAFT_MSG_MAX\b/ } $text =~ /^#define (RAFT_.*)/mg;
	$text =~ s/^#.*//mg;
	$text =~ s/\s+/ /g;

	# the names of parameters may change
	$text =~ s/(?<=[ *])\w+ ?(?=[,)])(?=[^{}]*\);)(?! ?\) ?\()//g;
	while ($text =~ s/\b(struct|enum) (\w+) \{([^{}]*)\};//)
	{
		my ($kind, $name, $body, $n) = ($1, $2, $3, 0);

		for my $part (grep { /\S/ } split $kind eq 'enum' ? qr/,/ : qr/;/, $body)
		{
			$n = $1 if $kind eq 'enum' && $part =~ s/= *(\S+)//;
			push @lines, join(' ', $kind, $name, $n++, split(' ', $part));
		}
	}
	push @lines, map { join(' ', 'declaration', split) } grep { /\S/ } split /;/, $text;
	return map { 'raft.h ' . s/ (?=[,)])//gr } @lines;
}

1;
