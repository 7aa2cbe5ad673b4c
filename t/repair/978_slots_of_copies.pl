# Copyright (c) 2026, pgraft contributors

# The slot that retains WAL for a copy is dropped when its member is removed.  It stays for a server that is
# not a member yet, or that replaces one.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

use constant SLOTS => q{SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots WHERE slot_name ~ '^pgraft_copy[37]'};

set_up('slots');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ 'join', member_options($_), '--from', $cluster->connection(1) ], qr/Member $_/, "join of $_") for 2, 3;
$cluster->wait_stable(primary => 1);
$cluster->eventually_is(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name ~ '^pgraft_copy'", 0, 'slots are dropped when their members stream');

# member 3 is lost during a repair, while server 7 copies the data to join
$cluster->stop(3, 'fast');
$cluster->eventually_is(1, 'SELECT count(*) FROM pg_stat_replication', 1, 'member 3 does not stream');
create_slot($_) for 'pgraft_copy3', 'pgraft_copy7';
await_check();

$cluster->query(1, 'SET pgraft.replace_member = on; SELECT pgraft_remove_node(3)');
$cluster->eventually_is(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgraft_node3'", 0, 'member 3 is gone');
await_check();
is($cluster->query(1, SLOTS), 'pgraft_copy3 pgraft_copy7', 'the slot stays while its member is being replaced');

$cluster->query(1, 'SELECT pgraft_remove_node(3)');
$cluster->eventually_is(1, SLOTS, 'pgraft_copy7', 'it is dropped when the member is removed for good');

create_slot('pgraft_copy3');
await_check();
is($cluster->query(1, SLOTS), 'pgraft_copy3 pgraft_copy7', 'a new server with the same id keeps its slot');

# the copy of member 2 still streams when that member is removed
create_slot('pgraft_copy2');
my $wal = PostgreSQL::Test::Utils::tempdir();
my $copy = IPC::Run::start([ 'pg_receivewal', '--no-loop', '--slot=pgraft_copy2', '-D', $wal, '-d', $cluster->connection(1) ], '>&', \my $said);
$cluster->eventually_is(1, "SELECT active FROM pg_replication_slots WHERE slot_name = 'pgraft_copy2'", 't', 'a copy uses its slot');
await_check();
succeeds([ 'remove', 2, '--yes', '-d', $cluster->connection(1) ], qr/Removed/, 'remove during a copy');
await_check();
$copy->kill_kill;
$cluster->eventually_is(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgraft_copy2'", 0, 'the slot is dropped when that copy ends');
done_testing();

sub create_slot
{
	my ($name) = @_;

	return $cluster->query(1, "SELECT pg_create_physical_replication_slot('$name', true)");
}

# Waits until the primary has completed a check of its slots.  Each check begins by dropping those of nonmembers.
sub await_check
{
	for (1, 2)
	{
		create_slot('pgraft_node9');
		$cluster->wait_until('the slots are checked',
			sub { $cluster->query(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgraft_node9'") eq '0' });
	}
	return;
}
