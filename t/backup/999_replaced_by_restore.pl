# Copyright (c) 2026, pgraft contributors

# A cluster that a restore has replaced during a break stops when it returns, until an operator accepts it.  Neither
# a rehearsal beside a serving cluster nor a repository that cannot be read stops it.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftBackups;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $stopped = "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'cluster_replaced' AND detail ~ 'a restore'";

require_pgbackrest();
set_up('replaced');
$cluster->expect_failovers(crash => 'any');
form_with_backups(2);
like(back_up(1), qr/^0 /, 'backup');
$cluster->wait_until("member $_ has recorded that the cluster serves", sub { -e "$data{$_}.pgraft/service" }) for 1, 2;

replace();
continues('beside a rehearsal');
for my $count ('first', 'second')
{
	lose_power();
	start_members();
	continues("after a rehearsal and a $count power cut");
}

my $primary = $cluster->wait_primary;
on_member($primary, sub { succeeds([ qw(repository claim --yes -D), $data{$primary} ], qr/full backup/, 'claim after the rehearsal') });
archive_all($primary);
lose_power();
replace();
chmod(0, "$directory/repo1") or die "could not lock the repository: $!";
start_members();
continues('while the repository cannot be read');
$primary = $cluster->wait_primary;
lose_power();
chmod(0750, "$directory/repo1") or die "could not unlock the repository: $!";

# The standby leads, because it gets the repository's answer before the primary has caught up.
my %logged = map { $_ => -s "$data{$_}.log" } 1, 2;
append_to_file("$data{$primary}/postgresql.auto.conf", "pgraft.election_timeout = '10s'\n");
start_members();
$cluster->eventually_is($_, $stopped, 1, "member $_ of the replaced cluster stops") for 1, 2;
unlike(slurp_file("$data{$_}.log", $logged{$_}), qr/accepts writes as the primary/, "member $_ has never had a lease") for 1, 2;

succeeds([ qw(accept --yes -D), $data{$_} ], qr/Accepted/, "accept of member $_") for 1, 2;
continues('after accept');
lose_power();
start_members();
continues('after accept and a power cut');
is($cluster->query($cluster->wait_primary, 'SELECT count(*) FROM kept'), 6, 'the cluster has kept its data');
done_testing();

sub replace
{
	rmtree($data{3});
	on_member(3, sub { succeeds([ qw(restore-backup --as replacement --address 127.0.0.1 --yes -D), $data{3} ], qr/locked out/, 'restore of a replacement') });
	return;
}

sub lose_power { $cluster->kill_all($_) for 1, 2; return; }
sub start_members { system_or_bail('pg_ctl', 'start', '-s', '-D', $data{$_}, '-l', "$data{$_}.log") for 1, 2; return; }

sub continues
{
	my ($when) = @_;
	my $id = $cluster->wait_primary;

	$cluster->query($id, "SET client_min_messages = error; CREATE TABLE IF NOT EXISTS kept (); INSERT INTO kept DEFAULT VALUES; SELECT pgraft_kv_put('when', '$when')");
	$cluster->eventually_is($_, "SELECT pgraft_kv_get('when')", $when, "member $_ continues $when") for 1, 2;
	$cluster->wait_until('both members have checked the repository', sub { (() = glob("$directory/*.pgraft/outlived")) == 2 }) if $when =~ /first/;
	return;
}
