# Copyright (c) 2026, pgraft contributors

# An encrypted pgBackRest repository belongs to one cluster.  A copy of the same name archives nothing until it
# claims the repository, which locks the owner out.  A missing, stale or unreadable repository is a finding,
# also on a standby.  Two clusters that shared a repository before it had an owner both continue.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

plan skip_all => 'there is no pgbackrest; "scripts/install-deps backup" installs it' if system('pgbackrest version >/dev/null 2>&1') != 0;
my ($release) = `pgbackrest version` =~ /(\d+\.\d+)/;
my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => "pgBackRest $release knows no PostgreSQL after 15" if $major > 15 && $release < 2.46;

set_up('repository');
$cluster->expect_failovers(crash => 1, operator => 'any');
my ($primary, $standby, $copy) = (1, 2, 3);
my $mount = "$directory/mount";
my $owner_file = "$directory/shared/archive/main/$major-1/pgraft.owner";
local $ENV{PGBACKREST_CONFIG} = "$directory/pgbackrest.conf";
append_to_file($ENV{PGBACKREST_CONFIG}, <<"CONF");
[global]
repo1-path=$mount
repo1-cipher-type=aes-256-cbc
repo1-cipher-pass=secret
lock-path=$directory/lock
log-level-file=off
compress-type=lz4
[main]
pg1-socket-path=$sockets
CONF
mkdir("$directory/$_") for qw(shared local);
mount('shared');

# two clusters with one system identifier
system_or_bail('initdb', '--no-sync', '--wal-segsize=1', '-D', $data{$primary});
append_to_file("$data{$primary}/postgresql.conf",
	"archive_mode = on\narchive_command = 'test ! -e $mount/archive || pgbackrest --stanza=main archive-push \"\$PWD/%p\"'\n");
system_or_bail('cp', '-a', $data{$primary}, $data{$copy});
succeeds([ 'init', member_options($primary) ], qr/Member 1/, 'init');
succeeds([ 'join', member_options($standby), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ], qr/Member 2/, 'join');
succeeds([ 'init', member_options($copy) ], qr/Member 3/, 'init of the copy');

like(repository($standby, 'setup'), qr/^1 .*not the primary/, 'a standby creates no stanza');
like(repository($primary, 'setup'), qr/^0 /, 'the setup creates the stanza');
ok(archives($primary), 'the owner archives');
is(finding($standby), 'ok', 'its standby sees the same repository');

subtest 'a member sees something else' => sub {
	mount('local');
	is(finding($standby), 'repository_missing', 'a missing mount is a finding');
	like(repository($primary, 'setup'), qr/^1 .*is empty/, 'the setup fails without the mount');
	is_deeply([ glob("$directory/local/*") ], [], 'the setup has created nothing on the local disk');
	command_ok([ @{ backup_command($primary) }, "--repo1-path=$directory/shared" ], 'a backup to another path still works');
	mount('shared');

	system_or_bail('cp', '-aT', "$directory/shared", "$directory/local");
	ok(archives($primary), 'the real repository grows');
	repository($primary, 'check');
	mount('local');
	is(finding($standby), 'repository_differs', 'a copy of the repository is a finding');
	for my $mode (qw(0 500))
	{
		system_or_bail('chmod', $mode, "$directory/local/backup/main");
		is(finding($standby), 'repository_unavailable', "a repository with mode $mode is a finding");
	}
	system_or_bail('chmod', '700', "$directory/local/backup/main");
	unlink("$directory/local/archive/main/$major-1/pgraft.owner") or die "could not remove the owner file: $!";
	like(repository($primary, 'verify'), qr/^1 .*another backup repository/, 'nothing is written to a stanza that was left below the mount');
	like(repository($primary, 'check'), qr/^1 .*another backup repository/, 'such a stanza gets no owner file');
	$cluster->query($standby, 'SELECT pg_reload_conf()');
	$cluster->eventually_is($primary, "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'archiver_unusable' AND node_id = $standby",
		1, 'a standby that sees it could not archive');
	mount('shared');
	repository($primary, 'check');

	$cluster->query($primary, "SELECT pgraft_kv_put('pgraft/backup/repository/$standby', '1 ok')");
	is(finding($primary), 'repository_unchecked', 'an old report does not count as good');
	is(finding($standby), 'ok', 'the next check ends the finding');
};

subtest 'a lifecycle rule deletes the owner file' => sub {
	my $owner = repository_owner();

	unlink($owner_file) or die "could not remove the owner file: $!";
	ok(archives($primary), 'the archiver continues');
	is(repository_owner(), $owner, 'it has written the same file again');
	unlink($owner_file) or die "could not remove the owner file: $!";
	is(finding($primary), 'ok', 'the check of an idle primary does so, too');
	is(repository_owner(), $owner, 'it has written the same file');
};

subtest 'a copy of the cluster' => sub {
	like(repository($copy, 'setup'), qr/^1 .*belongs to another cluster/, 'its setup is refused');
	is(finding($copy), 'repository_foreign', 'it has a finding');
	ok(!archives($copy), 'it archives nothing');
	command_fails_like(backup_command($copy), qr/belongs to another cluster/, 'its manual backup is refused');
	like($cluster->query($copy, "SELECT (pg_backup_stop(false)).labelfile FROM pg_backup_start('snapshot', true)"),
		qr/LABEL: snapshot/, 'other tools can still back it up');
	like(repository($copy, 'claim'), qr/^[12] .*--yes/s, 'a claim needs a confirmation');

	$cluster->query($copy, $_) for "ALTER SYSTEM SET archive_command = 'true'", 'SELECT pg_reload_conf()';
	like(repository($copy, 'claim', '--yes'), qr/^0 /, 'one command reassigns the repository');
	like(repository($primary, 'setup'), qr/^1 .*belongs to another cluster/, 'the former owner does not take it back');
	like(repository($standby, 'verify'), qr/^5 .*belongs to another cluster/, 'all its members are locked out');
};

subtest 'two clusters have used a repository without an owner' => sub {
	unlink($owner_file) or die "could not remove the owner file: $!";
	$cluster->query($_, "SELECT pgraft_kv_delete_prefix('pgraft/backup/')") for $primary, $copy;
	like(repository($copy, 'setup', '--in-use'), qr/^0 .*belongs to this cluster/, 'the first becomes its owner');
	like(repository($primary, 'setup', '--in-use'), qr/^0 .*may be using/, 'the second gets a warning');
	ok(archives($primary), 'the second still archives');
	is(finding($_), 'repository_unclaimed', "member $_ reports the doubt") for $primary, $copy;
	repository($primary, 'claim', '--yes');
	is(finding($copy), 'repository_foreign', 'a claim settles it');
};

succeeds([ 'stop', '-D', $data{$_} ], qr/stopped/, "stop of member $_") for $copy, $standby, $primary;
succeeds([ 'recover', '--yes', '-D', $data{$primary} ], qr/Done/, 'recover');
is(finding($primary), 'ok', 'the recovered cluster owns the repository');

subtest 'the stanza is upgraded manually' => sub {
	my @pgbackrest = (qw(pgbackrest --stanza=main), "--pg1-path=$directory/upgraded");

	# its archiver would race with this test
	succeeds([ 'stop', '-D', $data{$primary} ], qr/stopped/, 'stop');
	system_or_bail(qw(initdb --no-sync --wal-segsize=1 -D), "$directory/upgraded");
	system_or_bail(@pgbackrest, qw(--no-online stanza-upgrade));
	system_or_bail(@pgbackrest, 'archive-push', (glob("$directory/upgraded/pg_wal/0*"))[0]);
	like(repository($copy, 'verify'), qr/^5 /, 'the copy is still locked out');
	{
		local @ENV{qw(PGBACKREST_ARCHIVE_ASYNC PGBACKREST_ARCHIVE_PUSH_QUEUE_MAX)} = ('y', '1GB');
		is(repository($primary, 'verify'), '0  ', 'the owner may write, also with a queue');
	}
	system_or_bail('rm', '-r', "$directory/shared/archive/main/$major-1");
	like(repository($copy, 'verify'), qr/^5 /, 'the owner file outlasts the WAL of the old version');
};
done_testing();

sub mount
{
	my ($name) = @_;

	unlink($mount);
	symlink("$directory/$name", $mount) or die "could not create a link: $!";
	return;
}

# Runs "pgraftctl repository" on a member, and returns its exit code and messages as one text.
sub repository
{
	my ($id, @arguments) = @_;

	local @ENV{qw(PGBACKREST_PG1_PATH PGBACKREST_PG1_PORT)} = ($data{$id}, $port{$id});
	return join(' ', pgraftctl('repository', @arguments, '-D', $data{$id}));
}

sub repository_owner
{
	return (run_command([ qw(pgbackrest repo-get --stanza=main), "archive/main/$major-1/pgraft.owner" ]))[0];
}

# Returns the command for a backup that does not wait for its WAL, as if the archive had files of those names.
sub backup_command
{
	my ($id) = @_;

	return [ qw(pgbackrest backup --stanza=main --start-fast --no-archive-check --log-level-stderr=error),
		"--pg1-path=$data{$id}", "--pg1-port=$port{$id}" ];
}

# Lets a member check the repository, and returns the code that its cluster's primary then shows.
sub finding
{
	my ($id) = @_;
	my $asked = $id == $copy ? $copy : $primary;

	note repository($id, 'check');
	$cluster->query($asked, "SELECT pgraft_kv_get('a read waits for earlier writes')");
	return $cluster->query($asked, "SELECT coalesce(string_agg(DISTINCT code, ' '), 'ok') FROM pgraft_health_findings() WHERE code ~ '^repository_'");
}

# Completes a segment.  Returns true when it is archived, and false when the gate has held it back.
sub archives
{
	my ($id) = @_;

	$cluster->query($id, "SELECT pg_create_restore_point('more WAL')");
	my $file = $cluster->query($id, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	my $is_done = sub { -e "$data{$id}/pg_wal/archive_status/$file.done" };

	$cluster->wait_until("member $id tries to archive $file",
		sub { $is_done->() || slurp_file("$data{$id}.log") =~ /does not archive "$file", because/ });
	return $is_done->();
}
