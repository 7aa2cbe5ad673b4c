# Copyright (c) 2026, pgraft contributors

# "restore", "scratch", "apply" and "join" search for the primary in one way, and each decides what a doubt means.
# The table has the states of the primary's address.  Member 2 is a standby, which cannot take over alone.
#
# "apply" needs root and systemd, so a driver calls its search.  Its port and socket directory are fixed, and so the
# test has a network and a /run of its own.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;

use IPC::Run;
use PgraftCtl;
use PgraftNamespaces;
use PostgreSQL::Test::Utils;
use Test::More;

# A restore that gets past the search calls pgBackRest, whose stand-in ends it.
my $CONTINUES = qr/.*error: [^\n]*.*the stand-in was called/s;
my $NOT_ASKED = qr/\A[^\n]*no primary could be asked[^\n]*\n/;
my $REFUSES = qr/.*a restore might delete WAL.*nothing was modified/s;
my $NO_SOURCE = qr/could not find a running primary.*port=5432: /s;
my $OLD = qr/\A[^\n]*error: [^\n]*runs pgraft 1\.5\.0[^\n]*\n[^\n]*hint: [^\n]*\n(?:[^\n]*nothing was modified\n)?\z/;
my %FOUND = (
	restore => qr/\A(?!.*warning: )$CONTINUES/s,
	scratch => qr/\A(?!.*warning: )$CONTINUES/s,
	apply => qr/\Afound 127\.0\.0\.1/,
	join => qr/belongs to cluster "shop"/);

PgraftNamespaces->new;
set_up('primary_search');
$port{1} = $port{3} = 5432;
local $ENV{PGPASSWORD} = 'secret';
local $ENV{PATH} = "$directory:$ENV{PATH}";
append_to_file("$directory/pgbackrest", "#!/bin/sh\necho 'ERROR: the stand-in was called' >&2\nexit 1\n");
chmod(0755, "$directory/pgbackrest") or die "could not create the stand-in: $!\n";
succeeds([ 'tls', "$directory/tls", 'node1', 'node2' ], qr/Certificates are in/, 'tls');
create_cluster(1);
succeeds([ 'join', member(2), '--from', 'host=127.0.0.1 port=5432' ], qr/Member 2/, 'join');
$cluster->wait_stable(primary => 1, standbys => [2]);

check('a running primary', %FOUND);
with_unreadable_endpoints(sub { check('unreadable endpoints, and a running primary', %FOUND) });

$cluster->suspend(1, $cluster->node(1)->pid);
check('a silent primary', in_doubt(qr/it does not answer/));
$cluster->thaw(1);

my $definition = $cluster->query(1, "SELECT pg_get_functiondef('pgraft_get_version'::regproc)");
define_version("CREATE OR REPLACE FUNCTION pgraft_get_version() RETURNS text RETURN '1.5.0'");
check('a release that is too old', map { $_ => $OLD } keys %FOUND);
define_version($definition);

$cluster->query(1, 'SET synchronous_commit = local; ' . join('; ', map { qq(ALTER ROLE "$_" PASSWORD 'other') } $user, 'postgres'));
replace_rules(1, "local all all reject\nhost all,replication all all scram-sha-256\n");
$cluster->wait_until('the new rules apply', sub { (run_command([ qw(psql -Xc SELECT -d postgres -h), $sockets, qw(-p 5432) ]))[1] =~ /rejects/ });
check('a wrong password', in_doubt(qr/[^\n]*password authentication failed/));

system_or_bail(qw(pg_ctl stop -s -m immediate -D), $data{1});
check('a stopped primary',
	restore => qr/$NOT_ASKED$CONTINUES/,
	scratch => qr/$NOT_ASKED(?![^\n]*detail)$CONTINUES/,
	apply => qr/\Anot found\n.*127\.0\.0\.1 port=5432: [^\n]*refused/s,
	join => qr/$NO_SOURCE[^\n]*refused/);
with_unreadable_endpoints(
	sub {
		check('unreadable endpoints, and a stopped primary',
			restore => qr/could not read the members' addresses$REFUSES/,
			scratch => qr/$NOT_ASKED[^\n]*could not read the members' addresses$CONTINUES/,
			apply => qr/\Anot found\n/,
			join => $NO_SOURCE);
	});

PgraftNamespaces::run(qw(iptables -w -A INPUT -p tcp --dport 5432 -j REJECT --reject-with icmp-host-unreachable));
check('an unreachable machine', in_doubt(qr/[^\n]*No route to host/));
PgraftNamespaces::run(qw(iptables -w -F INPUT));

# A new member has no cluster yet, so only an existing one can refuse to join.
create_cluster(3);
check('another cluster of the same name', in_doubt(qr/it belongs to another cluster/), join => undef);
refused([ 'join', member(2), '--from', 'host=127.0.0.1 port=5432' ], 1, qr/belongs to another database/,
	'another cluster of the same name: join');
done_testing();

sub member { my ($id) = @_; return (member_options($id), '--address', '127.0.0.1', '--certificates', "$directory/tls"); }

# Creates a cluster whose member 1 has this place.
sub create_cluster
{
	my ($id) = @_;

	succeeds([ 'init', member($id), qw(--node-id 1 --cluster-id shop) ], qr/Member 1/, 'init');
	$cluster->query($id, 'CREATE ROLE postgres SUPERUSER LOGIN') if $user ne 'postgres';
	$cluster->query($id, qq(ALTER ROLE "$_" PASSWORD 'secret')) for $user, 'postgres';
	replace_rules($id, slurp_file("$data{$id}/pg_hba.conf") . "host all postgres all scram-sha-256\n");
	return;
}

sub define_version
{
	my ($sql) = @_;

	$cluster->query(1, $sql);
	$cluster->wait_replayed(2);
	return;
}

sub replace_rules
{
	my ($id, $rules) = @_;

	unlink("$data{$id}/pg_hba.conf") or die "could not remove the rules: $!\n";
	append_to_file("$data{$id}/pg_hba.conf", $rules);
	system_or_bail(qw(pg_ctl reload -s -D), $data{$id});
	return;
}

# The link leads to itself.  Permissions would not stop the owner of a user namespace.
sub with_unreadable_endpoints
{
	my ($test) = @_;
	my $path = "$data{2}.pgraft/places";

	rename($path, "$path.hidden") or die "could not move \"$path\": $!\n";
	symlink($path, $path) or die "could not create a link: $!\n";
	$test->();
	rename("$path.hidden", $path) or die "could not move \"$path\" back: $!\n";
	return;
}

# Returns what each command prints if member 1 cannot be asked for this reason.
sub in_doubt
{
	my ($reason) = @_;

	return (
		restore => qr/member 1, which may be the primary: $reason$REFUSES/,
		scratch => qr/$NOT_ASKED[^\n]*member 1, which may be the primary: $reason$CONTINUES/,
		apply => qr/\Anot found\n.*127\.0\.0\.1 port=5432: $reason/s,
		join => qr/$NO_SOURCE$reason/);
}

# Runs the commands at the same time, and compares their output.  The wrong name ends "join" after its search.
sub check
{
	my ($name, %expected) = @_;
	my %commands = (
		restore => [ qw(pgraftctl restore --yes --target-time), '2020-01-01 00:00+00', '-D', $data{2} ],
		scratch => [ qw(pgraftctl scratch open), "$sockets/scratch", '-D', $data{2} ],
		apply => [ $cluster->built('unit/apply_search'), "cluster = shop\nmembers = 'node1=127.0.0.1,'\n", "$data{2}.pgraft", "$directory/tls/ca.crt", 'secret' ],
		join => [ qw(pgraftctl join --node-id 3 --cluster-id other --timeout 1 --pg-port 5433 -D), "$directory/new",
			'--socket-directory', $sockets, '--from', 'host=127.0.0.1 port=5432' ]);
	my @names = grep { $expected{$_} } sort keys %expected;
	my %said;
	my %running = map { $_ => IPC::Run::start($commands{$_}, '<', \'', '>&', \$said{$_}, IPC::Run::timeout(300)) } @names;

	$running{$_}->finish for @names;
	like($said{$_}, $expected{$_}, "$name: $_") for @names;
	return;
}
