# Copyright (c) 2026, pgraft contributors

# "pgraftctl proxy" follows its own cluster through recover, a PITR and an upgrade.  It does not use
# another cluster at the same address, unless --from has changed.
# Runs alone: the proxy has timeouts of its own.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCtl qw(:DEFAULT upgrade_programs);
use PgraftEventually;
use PgraftProxy;
use PostgreSQL::Test::Utils;
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();
my ($old_bin, $new_bin) = upgrade_programs();
plan(skip_all => 'the tested programs are not in a directory of their own') if !$new_bin;
local $ENV{PATH} = "$old_bin:$ENV{PATH}";

set_up('identity');
$cluster->expect_failovers(crash => 'any', operator => 3);
$cluster->{wanted} = 2;    # server 3 is no member
my $shop = 'user=shop password=one';

create_cluster(1, 'own');
my $proxy = PgraftProxy->new(
	from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", more_ports => ['http'],
	options => [ '--pool-mode', 'transaction', '--directory', "$sockets/proxy" ]);
is(reached(), 'own', 'the proxy leads to its cluster');
recover();
restore();
upgrade();
other_cluster();
done_testing();

# Returns the label of the cluster to which a client can write.
sub reached { return $proxy->ask('write', $shop, 'UPDATE label SET text = text RETURNING text'); }
sub stop_server { my ($id) = @_; return system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$id}); }
sub start_server { my ($id) = @_; return system_or_bail('pg_ctl', 'start', '-s', '-D', $data{$id}, '-l', "$data{$id}.log"); }

sub create_cluster
{
	my ($id, $label) = @_;

	succeeds([ 'init', member_options($id), '--networks', '127.0.0.0/8' ], qr/Member $id/, "init of cluster \"$label\"");
	$cluster->query($id, PgraftProxy::ROLE . "; CREATE ROLE shop LOGIN PASSWORD 'one';"
		  . " CREATE TABLE label AS SELECT '$label' AS text; GRANT ALL ON label TO shop");
	return;
}

sub recover
{
	my $uid = 'SELECT cluster_uid FROM pg_stat_pgraft';
	my $before = $cluster->query(1, $uid);

	succeeds([ 'join', member_options(2), '--from', "host=$sockets port=$port{1}" ], qr/Member 2/, 'join');
	$cluster->wait_stable(primary => 1);
	stop_server(2);
	rmtree([ $data{2}, "$data{2}.pgraft" ]);
	succeeds([ 'recover', '--yes', '-D', $data{1} ], qr/\S/, 'recover');
	isnt($cluster->query(1, $uid), $before, 'the cluster has another identity');
	eventually(\&reached, 'own', 'the proxy follows its cluster after recover');
	return;
}

sub restore
{
	my $backup = "$directory/backup";

	system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', $backup, '-c', 'fast', '--no-sync');
	$cluster->query(1, "UPDATE label SET text = 'mistake'");
	stop_server(1);
	rmtree($data{1});
	rename($backup, $data{1}) or die "could not move the backup: $!";
	append_to_file("$data{1}/postgresql.conf", "restore_command = 'false'\nrecovery_target = immediate\nrecovery_target_action = promote\n");
	append_to_file("$data{1}/recovery.signal", '');
	succeeds([ 'restore', '--yes', '-D', $data{1} ], qr/is the primary/, 'a PITR');
	eventually(\&reached, 'own', 'the proxy follows the restored data');
	return;
}

sub upgrade
{
	my $identifier = 'SELECT system_identifier FROM pg_control_system()';
	my $before = $cluster->query(1, $identifier);

	succeeds([ 'upgrade', '--yes', '--no-trial', '-D', $data{1}, '--to', $new_bin, '--new-data', "$directory/upgraded" ], qr/Done/, 'upgrade');
	$data{1} = "$directory/upgraded";
	isnt($cluster->query(1, $identifier), $before, 'the cluster has another system identifier');
	eventually(\&reached, 'own', 'the proxy follows the upgraded cluster');
	return;
}

# Server 3 has the same roles and passwords, and gets the port of server 1.
sub other_cluster
{
	local $ENV{PATH} = "$new_bin:$ENV{PATH}";

	create_cluster(3, 'other');
	stop_server($_) for 1, 3;
	append_to_file("$data{3}/postgresql.auto.conf", "port = $port{1}\n");
	start_server(3);
	for my $when ('while it runs', 'after its restart')
	{
		eventually(sub { $proxy->said }, qr/belongs to another cluster; to use that one, change --from/, "the proxy notices another cluster $when");
		is($proxy->leads_to('primary') . $proxy->leads_to('readers'), '', 'no port of the proxy leads to another cluster');
		eventually(sub { $proxy->get('/readiness')->{status} }, 503, 'the proxy is not ready while it sees only another cluster');
		$proxy->stop;
		$proxy->start;
	}

	stop_server(3);
	append_to_file("$data{3}/postgresql.auto.conf", "port = $port{3}\n");
	start_server($_) for 1, 3;
	eventually(\&reached, 'own', 'the proxy returns to its own cluster');
	$proxy->stop;
	$proxy->{from} = "127.0.0.1:$port{3}";
	$proxy->start;
	is(reached(), 'other', 'a changed --from wins over the remembered members');
	return;
}
