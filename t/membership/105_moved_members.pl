# Copyright (c) 2026, pgraft contributors

# The directory or the address of members has changed: a directory that was moved to
# another disk, a copy beside its original, all directories restored from a cold copy, and
# a cluster whose members all have other addresses.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PgraftServer;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(timers => { election => '1s' }, conf => "pgraft.heartbeat_interval = 100ms\npgraft.request_timeout = 10s\n");
$cluster->start;
$cluster->form;
$cluster->query(1, "SELECT pgraft_kv_put('a', 'precious')");

moved_one();
copy_beside();
restored_all();
other_addresses();
done_testing();

sub directory { return $cluster->node($_[0])->data_dir . '.pgraft'; }

# The directory of a stopped member becomes another one with the same files.
sub replace_directory
{
	my ($id) = @_;
	my $directory = directory($id);

	rename($directory, "$directory.before") or die "could not rename: $!";
	system_or_bail('cp', '-a', "$directory.before", $directory);
	system_or_bail('rm', '-r', "$directory.before");
	return;
}

sub reads
{
	my ($id) = @_;

	return ($cluster->ask($id, "SELECT pgraft_kv_get('a')") // '') eq 'precious';
}

sub state_of
{
	my ($id) = @_;

	return $cluster->ask($id, "SELECT worker_state || ': ' || coalesce(failure, '') FROM pg_stat_pgraft") // '';
}

sub moved_one
{
	$cluster->node(3)->stop;
	$cluster->query(1, "SELECT pgraft_kv_put('b', 'meanwhile')");
	replace_directory(3);
	my $logged = -s $cluster->node(3)->logfile;
	$cluster->start_node(3);
	$cluster->wait_until('the moved directory is taken',
		sub { slurp_file($cluster->node(3)->logfile, $logged) =~ /continues in directory/ });
	ok(reads(3), 'a member whose directory was moved continues');
	$cluster->node(3)->restart;
	$cluster->wait_until('the moved member answers reads', sub { reads(3) });
	unlike(slurp_file($cluster->node(3)->logfile, $logged) =~ s/.*?continues in directory//sr,
		qr/moved or copied/, 'a moved member no longer reports the move after a restart');
	return;
}

# The original is where the others look for it, so nobody finds the copy.
sub copy_beside
{
	my $original = $cluster->node(2);
	my $copy = PgraftServer->new('copy');

	$original->stop;
	system_or_bail('cp', '-a', $original->data_dir . $_, $copy->data_dir . $_) for '', '.pgraft';
	$cluster->start_node(2);
	$copy->append_conf('postgresql.conf', "port = @{[ $copy->port ]}\nunix_socket_directories = '@{[ $copy->host ]}'\n"
		  . 'pgraft.port = ' . free_port() . "\n");
	$copy->start;
	$cluster->wait_voters(3);
	my $seen = sub { $copy->safe_psql('postgres', "SELECT worker_state || ': ' || failure FROM pg_stat_pgraft") };
	eventually($seen, qr/^failed: .*was moved or copied/, 'a copy alongside its original takes no part in the cluster');
	ok(reads(2), 'the original of a copied member continues');
	$copy->stop('immediate');
	return;
}

# With all of them in doubt nobody can lead: people know that there are no others.
sub restored_all
{
	$cluster->node($_)->stop for 1 .. 3;
	replace_directory($_) for 1 .. 3;
	$cluster->start_node($_) for 1 .. 3;
	$cluster->wait_until('all wait', sub { 3 == grep { state_of($_) =~ /^failed: .*moved or copied/ } 1 .. 3 });
	accept_directory(1);

	# people go from machine to machine, and member 1 is faster
	$cluster->wait_until('the first one finds the others', sub { 3 == grep { state_of($_) =~ /^running/ } 1 .. 3 });

	# with a leader, member 3 would accept its directory by itself
	$cluster->freeze(1);
	accept_directory($_) for 2, 3;
	$cluster->thaw(1);
	$cluster->wait_until('the members continue', sub { reads(1) });
	command_like([ 'pgraftctl', 'accept', '--yes', '-D', $cluster->node(1)->data_dir ],
		qr/Nothing to do/, 'a second pgraftctl accept has nothing to do');
	return;
}

sub accept_directory
{
	my ($id) = @_;

	command_like([ 'pgraftctl', 'accept', '--yes', '-D', $cluster->node($id)->data_dir ],
		qr/Accepted/, "directory $id is accepted");
	return;
}

sub other_addresses
{
	my %new = map { $_ => free_port() } 1 .. 3;

	$cluster->node($_)->stop for 1 .. 3;
	$cluster->node($_)->append_conf('postgresql.conf', "pgraft.port = $new{$_}\n") for 1 .. 3;
	$cluster->start_node($_) for 1 .. 3;
	$cluster->wait_until('the members run', sub { 3 == grep { state_of($_) =~ /^running/ } 1 .. 3 });
	for my $id (1 .. 3)
	{
		$cluster->node($id)->append_conf('postgresql.conf',
			"pgraft.initial_cluster = '" . join(',', map { "node$_=127.0.0.1:$new{$_}" } 1 .. 3) . "'\n");
		$cluster->node($id)->reload;
	}
	$cluster->wait_ok('a reload tells members where the others are', sub { reads(1) && reads(2) && reads(3) });
	return;
}
