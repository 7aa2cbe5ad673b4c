# Copyright (c) 2026, pgraft contributors

# The timeline of a standby that somebody promoted manually does not reach the archive, with
# archive_library and with archive_mode = always.  In that mode standbys archive all else.
# A reload changes between library and command, and the settings show what was set.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $area = PostgreSQL::Test::Utils::tempdir();
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "archive_mode = always\narchive_command = 'true'\n");

$cluster->form;
for my $id (1 .. 3)
{
	mkdir("$area/$id") or die "could not make \"$area/$id\": $!";
	$cluster->node($id)->append_conf('postgresql.conf', $id == 3 ? library($id) : command($id));
	$cluster->node($id)->reload;
	$cluster->wait_until("server $id has its archive", sub { ($cluster->ask($id, 'SHOW archive_command') // 'true') ne 'true' });
}
is($cluster->query(2, 'SHOW archive_command'), "cp %p $area/2/%f", 'archive_command is shown as it was set');
is($cluster->query(2, 'SHOW archive_library'), '', 'archive_library is shown as it was set');
all_archive('the primary and its standbys archive');

$cluster->node(1)->append_conf('postgresql.conf', library(1));
$cluster->node(1)->reload;
$cluster->eventually_is(1, 'SHOW archive_library', 'basic_archive', 'a reload changes the library');
all_archive('the primary archives with its new library');

promote_manually($_) for 2, 3;
done_testing();

sub library { my ($id) = @_; return "archive_command = ''\narchive_library = 'basic_archive'\nbasic_archive.archive_directory = '$area/$id'\n"; }
sub command { my ($id) = @_; return "archive_command = 'cp %p $area/$id/%f'\n"; }

sub all_archive
{
	my ($what) = @_;

	$cluster->query(1, "SELECT pg_logical_emit_message(true, 'fill', 'x')");
	my $file = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->query(1, "SELECT pg_logical_emit_message(true, 'fill', 'x')");
	$cluster->wait_ok("$what: server $_ archives the last segment", sub { -e "$area/$_/$file" }) for 1 .. 3;
	return;
}

# pgraft makes the server a standby again, on its own timeline.  Its archiver tries in both lives.
sub promote_manually
{
	my ($id) = @_;
	my $node = $cluster->node($id);
	my $file = sprintf('%08X.history', 1 + hex($cluster->query(1, 'SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)')));
	my @before = glob("$area/$id/*");

	system_or_bail('pg_ctl', 'promote', '-s', '-W', '-D', $node->data_dir);
	$cluster->wait_until("server $id cannot follow", sub { ($cluster->ask($id, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') =~ /rewind|reclone/ });
	my $size = -s $node->logfile;

	# this wakes an archiver that has given up for a minute
	$node->reload;
	$cluster->wait_until("the archiver of server $id has tried",
		sub { -e "$area/$id/$file" || slurp_file($node->logfile, $size) =~ /pgraft does not archive "$file"/ });
	is_deeply([ glob("$area/$id/*") ], \@before, "nothing of the promotion of server $id is archived");
	return;
}
