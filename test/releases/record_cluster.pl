# Copyright (c) 2026, pgraft contributors

# Runs three members of a release through failovers, and records two of them: the primary, which has a snapshot, and
# a standby, which has none.  It also records dumps, the owner of a backup repository, the journal of an interrupted
# join, and a bundle.  scripts/record-release calls this.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftOldCluster;
use PgraftRelease;
use PgraftSystem qw(free_port spawn);
use PostgreSQL::Test::Utils;
use Test::More;

my ($release) = grep { $_->{name} eq $ENV{PGRAFT_RECORD} } PgraftRelease::all();
my ($source, $record) = map { "$ENV{PGRAFT_RECORD_IN}/$_" } qw(source record);
my $programs = PgraftRelease::install($release);

local $ENV{PATH} = "$programs:$ENV{PATH}";
set_up('cluster');
my $packed = "$directory/primary";
mkdir($packed) or die "could not create \"$packed\": $!\n";

form();
for my $part (qw(snapshot log))
{
	fill_store($part);
	fail_over();
	force_failover();
	$cluster->query(1, 'SELECT pgraft_snapshot()') if $part eq 'snapshot';
}
record_backup() if has('1.5');
succeeds([ qw(kv dump -d), $cluster->connection(1), "$packed/keys.dump" ], qr/^/, 'kv dump') if has('1.1');
record_interrupted_join();
append_to_file("$record/primary.txt", $cluster->query(1, PgraftRelease::store_query($release)) . "\n");
my ($index) = $cluster->wait_converged =~ /(\d+)/;
$cluster->stop($_) for 3, 2, 1;
record_member(1, 'primary', $index);
record_member(2, 'standby', $index);
record_bundle() if has('1.4');
done_testing();

sub has { my ($version) = @_; return PgraftRelease::is_at_least($release, $version); }

sub form
{
	PgraftOldCluster::form("archive_mode = on\narchive_command = 'true'\n");
	$cluster->query(1, 'CREATE ROLE app');
	succeeds([ qw(config set work_mem=7MB --yes -d), $cluster->connection(1) ], qr/./, 'a shared setting') if has('1.1');
	succeeds([ qw(hba add -d), $cluster->connection(1), 'host all app 192.0.2.0/24 reject' ], qr/./, 'a shared rule') if has('1.2');
	return;
}

sub fill_store
{
	my ($part) = @_;

	$cluster->query(1, qq{SELECT pgraft_kv_put('$part/' || n % 3, repeat(U&'\\00E4', n * n)) FROM generate_series(0, 5) n});
	$cluster->query(1, qq{SELECT pgraft_kv_delete('$part/1'), pgraft_kv_cas('$part/new', 0, ''), pgraft_log_append('$part')});
	return if !has('1.2');
	$cluster->query(1, "SELECT $_")
	  for "pgraft_kv_put('$part/leased', 'value', pgraft_lease('1 hour'))", "pgraft_lock('$part/lock', 'holder', '2 hours')",
	  "pgraft_release(pgraft_lock('$part/released', 'holder', '1 hour'))", "pgraft_kv_grant('$part/', 'app', 'read')";
	return;
}

sub fail_over
{
	$cluster->kill9(1);
	return_to_first($cluster->wait_primary(not => 1));
	return;
}

# Member 3 votes but sends no report, so the failover waits until it is forced.
sub force_failover
{
	my $epoch = $cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha');

	$cluster->suspend(3, $cluster->worker_pid(3, 'pgraft ha'));
	$cluster->kill9(1);
	$cluster->wait_sealed($epoch, 2);
	$cluster->wait_until('member 2 has reported',
		sub { $cluster->ask(2, 'SELECT 1 FROM pg_stat_pgraft_ha_members WHERE node_id = 2 AND reported_lsn IS NOT NULL') });
	is($cluster->query(2, 'SELECT pgraft_failover(2, allow_data_loss => true)'), 2, 'the failover is forced');
	$cluster->thaw(3);
	return_to_first(2);
	return;
}

sub return_to_first
{
	my ($primary) = @_;

	$cluster->start(1);
	$cluster->wait_stable(primary => $primary, repair => 1);
	PgraftOldCluster::switch_over($primary, 1);
	return;
}

# The rest of a backup is PostgreSQL's and pgBackRest's, and belongs to one major version.
sub record_backup
{
	local $ENV{PGBACKREST_CONFIG} = "$directory/pgbackrest.conf";
	append_to_file($ENV{PGBACKREST_CONFIG}, "[global]\nrepo1-path=$directory/repository\nlock-path=$directory/lock\nlog-level-file=off\n"
		  . "[main]\npg1-path=$data{1}\npg1-port=$port{1}\npg1-socket-path=$sockets\n");
	succeeds([ qw(repository setup -D), $data{1} ], qr/belongs to this cluster/, 'repository setup');
	succeeds([ qw(dump save -D), $data{1} ], qr/^$/, 'dump save');
	system_or_bail('cp', glob("$directory/repository/archive/main/*/pgraft.owner"), $packed);
	return;
}

# Kills a join that has its copy of the primary and does not know that yet.  Its backup label stands for the copy.
sub record_interrupted_join
{
	my ($copied, $tool) = ("$directory/copied", "$programs/pg_basebackup");

	rename($tool, "$tool.real") or die "could not rename \"$tool\": $!\n";
	append_to_file($tool, qq{#!/bin/sh\n"\$0.real" "\$@" || exit\n[ "\$1" != -V ] && [ "\$1" != --version ] || exit 0\necho \$\$ >"$copied"\nexec sleep 600\n});
	chmod(0755, $tool);
	($data{4}, $port{4}, $consensus_port{4}) = ("$directory/joining", free_port(), free_port());
	my $join = spawn("$directory/join.log", 'pgraftctl', 'join', member_options(4), '--from', $cluster->connection(1));
	$cluster->wait_until('the copy is complete', sub { -s $copied });
	kill('KILL', $join);
	waitpid($join, 0);
	kill('KILL', slurp_file($copied) + 0);

	system_or_bail('find', $data{4}, qw(-mindepth 1 ! -name backup_label ! -type d -delete));
	system_or_bail('find', $data{4}, qw(-type d -empty -delete));
	system_or_bail('cp', '-R', grep({ !/\.log$/ } glob("$data{4}*")), $packed);
	delete $data{4};
	return;
}

# Records a stopped member.  PostgreSQL's own files stay behind, and paths become "@DIRECTORY@".
sub record_member
{
	my ($id, $name, $applied) = @_;
	my ($place, $state) = ("$directory/$name", replay($id, $applied));

	system_or_bail('mkdir', '-p', "$place/data/pg_wal");
	system_or_bail('cp', '-R', '--sparse=always', "$data{$id}.pgraft", "$place/data.pgraft");
	system_or_bail('cp', '-R', glob("$data{$id}/pgraft.*"), "$data{$id}/postgresql.auto.conf", "$place/data");
	system_or_bail('cp', glob("$data{$id}/pg_wal/*.history"), "$place/data/pg_wal");
	system_or_bail('sed', '-i', "s|$data{$id}|\@DIRECTORY\@/data|g; s|$directory|\@DIRECTORY\@|g; s|$sockets|\@DIRECTORY\@|g",
		grep { -f && -T } glob("$place/* $place/*/*"));
	archive($name, $place);

	# The hash covers the encoded cluster document, and later releases convert the document of 1.0 and 1.1 when they
	# read it.  Release 1.1 also counted shared settings as keys.  So these two get what 1.2 computes from their files.
	if (!has('1.2'))
	{
		local $ENV{PATH} = PgraftRelease::install(grep { $_->{sql_version} eq '1.2' } PgraftRelease::all()) . ":$ENV{PATH}";
		my %line = replay($id, $applied) =~ /^(hash|store) (.*)$/mg;

		$state =~ s/^(hash|store) \K.*/$line{$1}/mg;
	}
	append_to_file("$record/$name.txt", "$state\n");
	return;
}

# Returns the state of a member that starts without the others.  No further entry can change it then.
sub replay
{
	my ($id, $applied) = @_;

	$cluster->start($id);
	$cluster->wait_until("member $id has applied entry $applied again",
		sub { $cluster->ask($id, "SELECT 1 FROM pgraft_kv_get_stats() k, pg_stat_pgraft s WHERE k.applied_index >= greatest($applied, s.commit_index)") });
	my $state = $cluster->query($id, q{SELECT concat_ws(' ', 'system', system_identifier) FROM pg_control_system() UNION ALL} . PgraftRelease::REPLAYED_STATE);
	$cluster->stop($id);
	return $state;
}

# The secrets directory for the cluster file of the release's own manual
sub record_bundle
{
	my ($example) = slurp_file("$source/docs/deploy/production.md") =~ /^```ini\n(.*?)^```/ms;
	my $place = "$directory/bundle";

	mkdir($place) or die "could not create \"$place\": $!\n";
	append_to_file("$place/shop.conf", $example);
	succeeds([ 'bundle', "$place/shop.conf", "$place/secrets" ], qr/db1\.bundle/, 'bundle');
	archive('bundle', $place);
	return;
}

sub archive
{
	my ($name, $place) = @_;

	system_or_bail('tar', '-czSf', "$record/$name.tar.gz", '--owner=0', '--group=0', '--numeric-owner', '-C', $place, '.');
	return;
}
