# PgraftTakeover.pm
#
# For tests of takeovers: a cluster that pgraftctl creates at the sites east and west, 80 ms apart.
# Member 1 is the primary, and the table "marks" has one number in each row.

package PgraftTakeover;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use IPC::Run;
use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(exit_code free_port);
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw($cluster $directory form_sites ctl_at failover_command mark marks marks_in_copy timeline_of wait_votes wait_role
  archive_with archive_wal write_at_both_sites_and_archive);
our ($cluster, $directory);

# PostgreSQL's module sets tmp_check in a block like this one.
INIT
{
	$directory = "$PostgreSQL::Test::Utils::tmp_check/takeover";
	mkdir($directory) or die "could not make \"$directory\": $!";
}

END
{
	local $? = 0;
	$cluster->shut_down if $cluster && $cluster->{owner} == $$;
}

# Creates the cluster with these members and settings.  Only the test commits.
sub form_sites
{
	my ($east, $west, $conf) = @_;
	my $sockets = PostgreSQL::Test::Utils::tempdir_short();

	$cluster = PgraftCluster->new(
		ctl => 1, initdb => 1, network => 1, nodes => 0, sites => { east => $east, west => $west }, directory => $directory,
		timers => { election => '1s' }, prepare => 'CREATE TABLE marks (n int)',
		conf => "autovacuum = off\nshared_buffers = 16MB\n" . ($conf // ''));
	for my $id (@$east, @$west)
	{
		$cluster->{nodes}{$id} = PgraftServer->at(data => "$directory/server$id", host => $sockets, port => free_port(), foreign => 1);
		$cluster->connect_to_network($id, $cluster->node($id));
	}
	$cluster->{wanted} = @$east + @$west;
	$cluster->form;
	$cluster->enable_standby_sites;
	wait_votes(1, @$east);
	$cluster->wait_stable(primary => 1);
	$cluster->throttle_link(PgraftLink::ORDINARY_RATE);
	return;
}

# Runs pgraftctl on the machine of a member, and returns its exit code and all its output.
sub ctl_at
{
	my ($id, @arguments) = @_;
	my $output = '';

	IPC::Run::run([ $cluster->at($id), 'pgraftctl', @arguments ], '<', \'', '>&', \$output, IPC::Run::timeout(180));
	note("pgraftctl @arguments\n$output");
	return (exit_code($?), $output);
}

# Returns the arguments of a takeover by a site, for the machine of member $id.
sub failover_command
{
	my ($id, $site) = @_;

	return ('failover', '-D', $cluster->node($id)->data_dir, '--site', $site, '--allow-data-loss', '--yes');
}

# Commits each number in a transaction of its own.
sub mark
{
	my ($id, @numbers) = @_;

	$cluster->query($id, "INSERT INTO marks VALUES ($_)") for @numbers;
	return;
}

use constant MARKS => "SELECT string_agg(n::text, ' ' ORDER BY n) AS marks FROM marks";

sub marks { my ($id) = @_; return $cluster->ask($id, MARKS) // ''; }

# Returns the marks of a data directory that is no member, after its recovery.
sub marks_in_copy
{
	my ($data, @settings) = @_;
	my $output = '';

	unlink("$data/standby.signal");
	IPC::Run::run([ 'postgres', '--single', '-D', $data, map({ ('-c', $_) } 'archive_mode=off', 'hot_standby=off', @settings), 'postgres' ],
		'<', \(MARKS . "\n"), '>&', \$output);
	return $output =~ /marks = "(.*?)"/ ? $1 : $output;
}

sub timeline_of
{
	my ($id) = @_;

	return hex($cluster->query($id, 'SELECT substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8)'));
}

# Gives all members these commands for their archive.  They need archive_mode from form_sites().
sub archive_with
{
	my ($archive, $restore) = @_;

	for my $id ($cluster->ids)
	{
		$cluster->query($id, $_)
		  for "ALTER SYSTEM SET archive_command = '$archive'", "ALTER SYSTEM SET restore_command = '$restore'", 'SELECT pg_reload_conf()';
	}
	return;
}

# Completes the segment of a primary, and waits until its archiver has passed it on.
sub archive_wal
{
	my ($id) = @_;
	my $wal = $cluster->node($id)->data_dir . '/pg_wal';

	$cluster->query($id, "SELECT pg_create_restore_point('more WAL')");
	my $file = $cluster->query($id, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');

	$cluster->wait_until("server $id archives $file", sub { -e "$wal/archive_status/$file.done" || !-e "$wal/$file" }, 180);
	return;
}

# Lets member 2 take over from member 1, which then restarts and writes on.  Both have row 1.  Only the new
# site has row 2, and only the old site has row 3.  $collect runs when a site has archived its WAL.
sub write_at_both_sites_and_archive
{
	my ($collect) = @_;

	mark(1, 1);
	archive_wal(1);
	$cluster->wait_stable;
	$cluster->cut_link;
	is((ctl_at(2, failover_command(2, 'west')))[0], 0, 'the takeover succeeds') or die 'no takeover';
	mark(2, 2);
	archive_wal(2);
	$collect->();
	$cluster->stop(1, 'immediate');
	$cluster->start_node(1);
	$cluster->wait_primary(not => 2);
	cmp_ok(timeline_of(1), '<', timeline_of(2), "the restarted old site stays below the new site's timeline");
	mark(1, 3);
	archive_wal(1);
	$collect->();
	return;
}

# Waits until the primary has exactly these voters.
sub wait_votes
{
	my ($primary, @voters) = @_;
	my $sql = "SELECT string_agg(node_id::text, ' ' ORDER BY node_id) FROM pgraft_get_nodes() WHERE role = 'voter'";

	$cluster->wait_until("the voters are @voters", sub { ($cluster->ask($primary, $sql) // '') eq "@voters" });
	return;
}

sub wait_role
{
	my ($role, @ids) = @_;

	for my $id (@ids)
	{
		$cluster->wait_until("server $id has the role $role", sub { ($cluster->ask($id, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq $role });
	}
	return;
}

1;
