# PgraftBackups.pm
#
# For tests of "pgraftctl backup", "restore" and "scratch", with the servers of PgraftCtl.  The members archive
# to pgBackRest repositories in the test's directory, and have a table t.

package PgraftBackups;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw(require_pgbackrest form_with_backups configure_backups on_member back_up backups next_second archive_all
  backup_findings restore_test test_health scratch_query);

sub require_pgbackrest
{
	my ($release) = `pgbackrest version 2>/dev/null; true` =~ /(\d+\.\d+)/;
	my ($major) = `pg_config --version` =~ /(\d+)/;

	plan skip_all => 'there is no pgbackrest for this PostgreSQL' if !$release || ($major > 15 && $release < 2.46);
	return;
}

# Creates so many members, and the stanza.  The options are those of configure_backups().
sub form_with_backups
{
	my ($members, %options) = @_;
	my $tool = 'pgbackrest --pg1-path="$PWD"';

	@ENV{qw(PGBACKREST_CONFIG PGBACKREST_STANZA)} = ("$directory/pgbackrest.conf", 'main');	## no critic (RequireLocalizedPunctuationVars)
	configure_backups(%options);
	init_with_archive("$tool archive-push %p", "$tool archive-get %f %p");
	on_member(1, sub { succeeds([ qw(repository setup -D), $data{1} ], qr/belongs to this cluster/, 'repository setup') });
	succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2 .. $members;
	$cluster->wait_stable(primary => 1, standbys => [ 2 .. $members ]) if $members > 1;
	return;
}

# Writes pgBackRest's configuration, with these options in addition to or in place of the usual ones.
sub configure_backups
{
	my (%given) = @_;
	my %options = ('repo1-path' => "$directory/repo1", 'repo1-retention-full' => 9, 'repo1-bundle' => 'y', 'start-fast' => 'y',
		'compress-type' => 'lz4', 'lock-path' => "$directory/lock", 'spool-path' => "$directory/spool", 'log-level-file' => 'off', %given);

	unlink("$directory/new.conf");
	append_to_file("$directory/new.conf", join('', "[global]\n", map { "$_=$options{$_}\n" } sort keys %options) . "[main]\npg1-socket-path=$sockets\n");
	rename("$directory/new.conf", "$directory/pgbackrest.conf") or die "could not replace the configuration: $!";
	return;
}

# Calls a function with the options that a member's own machine would give pgBackRest.
sub on_member
{
	my ($id, $function) = @_;
	local @ENV{qw(PGBACKREST_PG1_PATH PGBACKREST_PG1_PORT)} = ($data{$id}, $port{$id});

	return $function->();
}

# Runs the job on a member, and returns its exit code and all of its output.
sub back_up
{
	my ($id, @options) = @_;
	my ($status, @output) = on_member($id, sub { pgraftctl('backup', '-D', $data{$id}, @options) });

	return "$status " . join('', @output);
}

# Returns the labels of the backups in a repository, oldest first.
sub backups
{
	my ($repository) = @_;

	return map { s{.*/}{}r } glob("$directory/repo$repository/backup/main/2*");
}

# Waits for the next second, and returns it.  Backups and timelines are chosen by whole seconds.
sub next_second
{
	my ($id) = @_;

	return $cluster->query($id, "SELECT t FROM date_trunc('second', now() + '1 s') t, pg_sleep_until(t)");
}

# Completes a segment on the primary, waits until all are archived, and returns its name.
sub archive_all
{
	my ($id) = @_;
	my $segment = $cluster->query($id, "SELECT pg_walfile_name(pg_switch_wal() - 1) FROM pg_create_restore_point('any')");

	$cluster->wait_until("$segment is archived",
		sub { $cluster->query($id, "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'") == 0 });
	return $segment;
}

# Returns the codes of the health check "backups", as a member sees them.
sub backup_findings
{
	my ($id) = @_;

	return $cluster->query($id, "SELECT coalesce(string_agg(code, ' ' ORDER BY code), '') FROM pgraft_health_findings() WHERE code ~ '^(backup|repository)_'");
}

# Runs "pgraftctl restore-test" on a member, and returns its exit code and all of its output.
sub restore_test
{
	my ($id, @options) = @_;
	my ($status, @output) = pgraftctl('restore-test', '-D', $data{$id}, @options);

	return "$status " . join('', @output);
}

# Returns the code or "ok", and the detail, of the health check "restore test".  The member first catches up.
sub test_health
{
	my ($id) = @_;

	$cluster->query($id, 'SELECT pgraft_kv_revision()');
	return $cluster->query($id, "SELECT coalesce(max(coalesce(code, status) || ' ' || detail), '') FROM pgraft_health WHERE check_name = 'restore test'");
}

# Returns the answer of a scratch server.
sub scratch_query
{
	my ($scratch, $sql) = @_;

	return join('', run_command([ qw(psql -XAtq -p 5499 -d postgres -h), $scratch, '-c', $sql ]));
}

1;
