# Copyright (c) 2026, pgraft contributors

# Members restart at new addresses, as replaced pods do, while the others' name service keeps giving the
# old ones.  They return all the same, and can become the primary.  A server whose own name service gives
# another address may be a copy, so it has to wait.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftNamespaces;
use PostgreSQL::Test::Utils;
use Test::More;

my $directory = PostgreSQL::Test::Utils::tempdir();
my $last_number = 3;
my %number = map { $_ => $_ } 1 .. 3;

# A cluster whose members have host names, and each a file /etc/hosts of its own.
package NamedCluster    ## no critic (RequireFilenameMatchesPackage)
{
	use parent -norequire, 'PgraftCluster';

	sub number { my (undef, $id) = @_; return $number{$id}; }
	sub address { my (undef, $id) = @_; return "member$id.test"; }

	sub at
	{
		my ($self, $id) = @_;

		return ($self->SUPER::at($id), qw(unshare --mount sh -c), 'mount --bind "$0" /etc/hosts && exec "$@"', "$directory/hosts$id");
	}
}

write_hosts($_, $_) for 1 .. 3;
my $cluster = NamedCluster->new(ha => 1, small => 1, nodes => 3, network => 1);
$cluster->expect_failovers(switchover => 1, crash => 1);
$cluster->form;

$cluster->stop(3);
replace(3);
is($cluster->wait_stable, 1, 'a standby with a new address votes and streams');

$cluster->cut(2);
$cluster->kill_all(2);
replace(2);
$cluster->eventually_is($_, 'SELECT count(*) FROM pg_stat_pgraft_network WHERE connected', 2,
	"server $_ is connected to the others although two members have new addresses") for 1 .. 3;
is($cluster->wait_stable, 1, 'a standby whose machine has vanished returns at a new address');

is($cluster->query(2, 'SELECT pgraft_switchover(2)'), 2, 'a member with a new address is the target of a switchover');
is($cluster->wait_stable, 2, 'standbys stream from a primary with a new address');
$cluster->eventually_is($_, q{SELECT string_agg(code, ' ') FROM pgraft_health_findings() WHERE check_name = 'member progress' AND status <> 'ok'},
	'', "server $_ finds no member unreachable") for 1 .. 3;

$cluster->kill_primary;
isnt($cluster->wait_stable, 2, 'a primary with a new address is replaced after a crash');

$cluster->node(2)->append_conf('postgresql.conf', "pgraft.listen_address = '*'\nlisten_addresses = '*'\npgraft.election_timeout = 400ms\n");
my $logged = -s $cluster->node(2)->logfile;
replace(2, $number{2});
$cluster->eventually_logs(2, qr/has been without a leader.*\n.*HINT/, 'a server whose own name has another address finds no leader', $logged);
is($cluster->query(2, 'SELECT connected FROM pg_stat_pgraft_network WHERE node_id = 1'), 't', 'that server is connected to another member');
is($cluster->query(1, 'SELECT connected FROM pg_stat_pgraft_network WHERE node_id = 2'), 'f', 'the other member does not connect to that server');
is($cluster->query(2, q{SELECT count(*) FROM pgraft_health WHERE hint ~ 'pgraftctl recover|--allow-data-loss'}), 0,
	'pgraft_health does not advise recover on a member that reaches a majority');
unlike($cluster->node($_)->log_content, qr/--allow-data-loss|pgraftctl recover/, "the log of server $_ does not advise recover") for 1 .. 3;
done_testing();

# Writes the name service of a member.  The other members keep their first addresses in it.
sub write_hosts
{
	my ($id, $own_number) = @_;

	unlink("$directory/hosts$id");
	append_to_file("$directory/hosts$id",
		join('', "127.0.0.1 localhost\n", map { PgraftNamespaces::address($_ == $id ? $own_number : $_) . " member$_.test\n" } 1 .. 3));
	return;
}

# Starts a stopped member at a new address, and silences the old one.  By default its own name service is right.
sub replace
{
	my ($id, $own_number) = @_;

	$cluster->cut($id);
	$cluster->{network}->add($number{$id} = ++$last_number);
	write_hosts($id, $own_number // $number{$id});
	$cluster->start_node($id);
	return;
}
