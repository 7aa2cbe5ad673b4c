# Copyright (c) 2026, pgraft contributors

# pgraft.on_role_change: which command each server runs at a switchover and at a failover,
# and which environment the command gets.  A command that hangs delays neither the cluster
# nor the next server in the same data directory.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $directory = PostgreSQL::Test::Utils::tempdir();
my $secret = 'not-for-hooks';

# what it does besides taking notes, the test says by making files
append_to_file("$directory/hook.sh", <<"SH");
cd $directory
{ env; ls -l /proc/\$PPID/fd /proc/\$\$/fd; cat /proc/\$PPID/maps; } > seen.\$PGRAFT_NODE_ID 2>&1
echo "\$PGRAFT_OLD_ROLE>\$PGRAFT_ROLE \$PGRAFT_EPOCH \$PGRAFT_NAME \$PGRAFT_PRIMARY_PORT" >> told.\$PGRAFT_NODE_ID
[ ! -e fail ] || exit 7
[ ! -e hang ] || [ \$PGRAFT_ROLE = rewind ] || { sleep 100000 & echo \$\$ \$! > pids.\$PGRAFT_NODE_ID.tmp; mv pids.\$PGRAFT_NODE_ID.tmp pids.\$PGRAFT_NODE_ID; wait; }
SH

# a command that hangs is left to the test until it says otherwise
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<"CONF");
wal_keep_size = 512MB
pgraft.on_role_change = 'exec sh $directory/hook.sh'
pgraft.on_role_change_timeout = 1h
CONF
$cluster->{environment}{$_} = { PGRAFT_TEST_SECRET => $secret } for 1 .. 3;

# also when the test dies
END
{
	my $status = $?;

	# the number of a process that has ended may belong to another test by now
	kill('KILL', grep { (readlink("/proc/$_/cwd") // '') eq $directory } map { pids($_) } 1 .. 3) if defined $directory;
	$? = $status;
}

# ----------------------------------------------------------------
# each role, in its order
# ----------------------------------------------------------------

$cluster->expect_failovers(crash => 1, switchover => 6);
$cluster->form;
my %port = map { $_ => $cluster->node($_)->port } 1 .. 3;
wait_told(1, '>primary');
wait_told($_, '>standby') for 2, 3;
is(told(1), ">primary 1 node1 $port{1}", 'the command of the first primary gets the epoch, its name and its address');
is(told(2), ">standby 1 node2 $port{1}", 'the command of a standby gets the address of its primary');

my $seen = slurp_file("$directory/seen.2");
like($seen, qr/^PGRAFT_NODE_ID=2$/m, 'the environment has the node id');
like($seen, qr/^PGDATA=\Q@{[ $cluster->node(2)->data_dir ]}\E$/m, 'the environment has the data directory');
like($seen, qr/^PATH=/m, 'the environment has a path');
unlike($seen, qr/\Q$secret\E/, 'the environment has no other variables of the server');
unlike($seen, qr/socket:|anon_inode/, 'the command and its keeper have no socket of the server');
unlike($seen, qr{SYSV|/dev/zero}, 'the command and its keeper have no shared memory of the server');

wait_ended(1, 'primary');
switchover(2, 'switchover to server 2');
wait_told(1, 'demoting>standby');
wait_told(2, 'standby>primary');
is(told(1, -2), 'primary>demoting 1 node1 ', 'the old primary runs the command for the role demoting');
is(told(1), "demoting>standby 2 node1 $port{2}", 'the old primary runs the command for the role standby');
is(told(2), "standby>primary 2 node2 $port{2}", 'the new primary runs the command for the role primary');
$cluster->wait_stable;
is(told(3), ">standby 1 node3 $port{1}", 'the third server runs the command only for its first role');
$cluster->eventually_logs(2, qr/"pgraft.on_role_change" command for role primary succeeded/,
	'the log says that the command ended');

# ----------------------------------------------------------------
# a command that hangs
# ----------------------------------------------------------------

# killed before that checkpoint it would come back as a fenced primary, and be told so
wait_log(2, qr/the checkpoint after the promotion is complete/, 'that the promotion is complete');
wait_ended($_, 'standby') for 1, 3;
append_to_file("$directory/hang", '');
$cluster->kill_primary;
my $new = $cluster->wait_primary(not => 2);
is($cluster->query($new, "INSERT INTO writes VALUES ('while it hangs', 1) RETURNING value"), 1, 'another server is the primary after the kill');
wait_told($new, 'standby>primary');
wait_hanging($new);
$cluster->start_node(2);

# even a query can leave WAL that only the killed server has; "rewind" may be told first then
wait_told(2, $cluster->follows_or_rewound(2) eq 'rewind' ? '>standby' : 'primary>standby');
wait_hanging(2);
$cluster->wait_ok('a killed primary is told when it has become a standby', sub { $cluster->wait_stable });

my ($target) = grep { $_ != $new && $_ != 2 } 1 .. 3;
switchover($target, 'a switchover while the command for the last role hangs');
$cluster->wait_streaming($new);
ok(is_hanging($new), 'the command hangs, and outlives its server process');
like(told($new), qr/^standby>primary/, 'no other command runs while one hangs');

# processes that had the sockets, files or shared memory would keep it from starting
$cluster->kill9(2);
$cluster->start_node(2);
$cluster->wait_streaming(2);
ok(is_hanging(2), 'a server restarts while its old command still runs');
wait_hanging($target);

unlink("$directory/hang");
unlink("$directory/fail");
end_hanging($new);
wait_told($new, 'primary>standby');
is(scalar(grep { />demoting/ } all_told($new)), $new == 1 ? 1 : 0, 'only the newest of the due roles is reported');
wait_log($new, qr/"pgraft.on_role_change" command for role primary failed with exit code 137/, 'that the command was killed');
end_hanging($_) for grep { is_hanging($_) } 1 .. 3;

# ----------------------------------------------------------------
# a deadline, a failure
# ----------------------------------------------------------------

set('pgraft.on_role_change_timeout', '2s');
$cluster->wait_stable;
append_to_file("$directory/hang", '');
my $old = $cluster->wait_primary;
unlink("$directory/pids.$new");
switchover($new, 'a switchover with a command that hangs');
wait_log($new, qr/"pgraft.on_role_change" command for role primary was killed after \d+ ms/, 'that it was killed at its deadline');
$cluster->wait_until('all of its processes are gone', sub { !grep { kill(0, $_) } pids($new) });
wait_told($old, '>standby');

unlink("$directory/hang");
append_to_file("$directory/fail", '');
set('pgraft.on_role_change_timeout', '1h');
$cluster->wait_stable;
switchover($old, 'a switchover with a command that fails');
wait_log($old, qr/"pgraft.on_role_change" command for role primary failed with exit code 7/, 'that it failed');
$cluster->wait_streaming($new);
is($cluster->query($old, 'SELECT pgraft_is_primary()'), 't', 'a failed command does not keep the server from being the primary');

# ----------------------------------------------------------------
# no command
# ----------------------------------------------------------------

unlink("$directory/fail");
wait_told($new, 'demoting>standby');
wait_ended($new, 'standby');
my $before = () = all_told($new);
set('pgraft.on_role_change', '');
$cluster->wait_stable;
switchover($new, 'a switchover without a command');
$cluster->wait_streaming($old);
$cluster->wait_primary(not => $old);
wait_ended($new, 'primary');
set('pgraft.on_role_change', "exec sh $directory/hook.sh");
$cluster->wait_stable;
switchover($old, 'a switchover with a command after one without');
wait_told($new, 'demoting>standby', $before);
like((all_told($new))[$before], qr/^primary>demoting/, 'the previous role is known although no command ran for it');

# ----------------------------------------------------------------
# a reboot
# ----------------------------------------------------------------

wait_ended($new, 'standby');
$cluster->wait_stable;
$cluster->stop($new, 'fast');
$before = () = all_told($new);
system_or_bail('sed', '-i', '-E', 's/ boot [0-9]+/ boot 2/', $cluster->node($new)->data_dir . '.pgraft/role_change');
$cluster->start_node($new);
wait_told($new, '>standby', $before);
like(told($new), qr/^>standby/, 'the command runs again after a boot, although the role is the same');
done_testing();

# ----------------------------------------------------------------
# tools
# ----------------------------------------------------------------

# asked there, because the old primary's sessions end
sub switchover
{
	my ($target, $name) = @_;

	is($cluster->query($target, "SELECT pgraft_switchover($target)"), $target, $name);
	return;
}

sub all_told
{
	my ($id) = @_;
	my $file = "$directory/told.$id";

	return -e $file ? split(/\n/, slurp_file($file)) : ();
}

# the last one, or another by a negative number
sub told { my ($id, $which) = @_; return (all_told($id))[ $which // -1 ]; }

# until the last role that was told, behind the first $from, is this one
sub wait_told
{
	my ($id, $roles, $from) = @_;

	$cluster->wait_until("server $id is told $roles",
		sub { my @all = all_told($id); @all > ($from // 0) && $all[-1] =~ /^[a-z]*\Q$roles\E |^\Q$roles\E / });
	return;
}

# Until the server is done with the command for that role.  A command that still runs sees
# files that are meant for the next one, and a role that passes meanwhile is not told.
sub wait_ended
{
	my ($id, $role) = @_;
	my $file = $cluster->node($id)->data_dir . '.pgraft/role_change';

	$cluster->wait_until("server $id is done with the role $role", sub { slurp_file($file) =~ /role $role epoch \d+ state logged/ });
	return;
}

sub pids
{
	my ($id) = @_;
	my $file = "$directory/pids.$id";

	return -e $file ? split(' ', slurp_file($file)) : ();
}

sub is_hanging { my ($id) = @_; my @pids = pids($id); return @pids == 2 && kill(0, @pids) == 2; }

sub wait_hanging
{
	my ($id) = @_;

	$cluster->wait_until("a command hangs on server $id", sub { is_hanging($id) });
	return;
}

sub end_hanging
{
	my ($id) = @_;

	kill('KILL', pids($id));
	return;
}

sub set
{
	my ($name, $value) = @_;

	for my $id ($cluster->ids)
	{
		my $node = $cluster->node($id);

		$node->append_conf('postgresql.conf', "$name = '$value'");
		$node->reload;
		$cluster->wait_until("server $id has the setting", sub { ($cluster->ask($id, "SHOW $name") // '') eq $value });
	}
	return;
}

sub wait_log
{
	my ($id, $pattern, $what) = @_;

	$cluster->wait_ok("the log says $what", sub { slurp_file($cluster->node($id)->logfile) =~ $pattern });
	return;
}
