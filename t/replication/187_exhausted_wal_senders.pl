# Copyright (c) 2026, pgraft contributors

# Members get a WAL sender although other clients have taken all of max_wal_senders: to be
# copied, to reconnect, and to follow a new primary.  The others keep what no member needs.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

use constant SENDERS => 3;

my @clients;
END { local $?; $_->kill_kill(grace => 1) for @clients; }

set_up('senders');
$cluster->expect_failovers(crash => 2);
succeeds([ 'init', member_options(1), '--no-start' ], qr/is the primary/, 'init');
append_to_file("$data{1}/postgresql.conf", 'max_wal_senders = ' . SENDERS . "\nmax_replication_slots = 3\npgraft.election_timeout = 3s\n");
system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
add_member(2);
$cluster->wait_stable(primary => 1, standbys => [2]);

fill(1, 1);
my $said = '';
ok(!IPC::Run::run([ 'psql', '-X', '-c', 'IDENTIFY_SYSTEM', $cluster->connection(1) . ' replication=database' ], '>&', \$said),
	'a client is refused when all WAL senders are taken');
like($said, qr/exceeds "max_wal_senders" \(currently 3\).*HINT:  Raise "max_wal_senders"/s, 'the refusal names max_wal_senders');
reconnects(1, 2);

$cluster->wait_until('only the slot of member 2 is left', sub { $cluster->query(1, "SELECT string_agg(slot_name, ' ') FROM pg_replication_slots") eq 'pgraft_node2' });
$cluster->query(1, "SELECT pg_create_physical_replication_slot('other' || n) FROM generate_series(1, 2) n");
add_member(3);
like(slurp_file("$data{1}.log"), qr/pgraft terminates walsender \d+: a member needs its slot/, 'the log says why clients were ended');
$cluster->query(1, "SELECT pg_drop_replication_slot('other' || n) FROM generate_series(1, 2) n");
my $old = $cluster->wait_stable;
my @standbys = grep { $_ != $old } 1 .. 3;

fill($_, 0) for @standbys;
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$old});
my $new = $cluster->wait_primary(not => $old);
$cluster->wait_stable(primary => $new, standbys => [ grep { $_ != $new } @standbys ]);
is(others($new), SENDERS - 1, 'the standby follows the new primary, and only one client had to go');
done_testing();

sub add_member
{
	my ($id) = @_;

	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/streams from the primary/, "join of member $id");
	return;
}

sub others
{
	my ($id) = @_;

	return $cluster->query($id, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'other'");
}

sub receive
{
	my ($id, $login) = @_;

	push @clients,
	  IPC::Run::start([ 'pg_receivewal', '--no-loop', '--no-sync', '-D', PostgreSQL::Test::Utils::tempdir(), '-d', $cluster->connection($id) . " $login" ],
		'>&', \my $output);
	return;
}

sub fill
{
	my ($id, $members) = @_;

	receive($id, 'application_name=other') for 1 .. SENDERS - $members;
	$cluster->wait_until("clients have all WAL senders of server $id that no member uses", sub { others($id) == SENDERS - $members });
	return;
}

# A program with the member's secret stands for a connection that broke without the primary's knowledge.
sub reconnects
{
	my ($primary, $id) = @_;
	my $secret = slurp_file("$data{$id}.pgraft/standby_secret");
	my $receiver = $cluster->walreceiver($id);
	my $names = "SELECT string_agg(application_name, ' ' ORDER BY application_name) FROM pg_stat_replication";

	kill('STOP', $receiver);
	receive($primary, "application_name=dead options='-c pgraft.standby=$id:$secret'");
	my $replaced = eval { $cluster->wait_until('the dead connection has the place', sub { $cluster->query($primary, $names) eq 'dead other other' }) };
	kill('CONT', $receiver);
	die $@ if !$replaced;
	$cluster->wait_stable(primary => $primary, standbys => [$id]);
	is($cluster->query($primary, $names), "node$id other other", 'a member takes the place of its own older connection');
	return;
}
