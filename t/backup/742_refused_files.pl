# Copyright (c) 2026, pgraft contributors

# A file that the archive refuses is compared through restore_command, or a copy is kept.  Later
# files are archived.  Until the copy is archived or discarded, health warns and the member is not removed.  An archive
# that is down refuses nothing.  The manual's archive_command leaves no part of a file.

use strict;
use warnings FATAL => 'all';

use File::Compare qw(compare);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $archive = PostgreSQL::Test::Utils::tempdir();

# pgBackRest with archive-async takes all files that are marked as ready, which is right only for segments
my $is_visible = 'f=%f; test ${#f} = 24 -a -e pg_wal/archive_status/%f.ready -o "$PGBACKREST_ARCHIVE_ASYNC" = n';
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, small => 1, conf => <<"CONF");
archive_mode = on
archive_command = '$is_visible && test ! -e $archive/down && test ! -e $archive/%f && cp %p $archive/%f.\$\$ && mv $archive/%f.\$\$ $archive/%f'
wal_keep_size = 256MB
CONF
$cluster->expect_failovers(switchover => 2);
$cluster->form;
my $primary = $cluster->wait_stable;

manual_command();
archive_is_down();
without_restore_command();
with_restore_command();
with_library();
done_testing();

sub data { my ($id) = @_; return $cluster->node($id)->data_dir; }
sub copies { my ($id) = @_; return join(' ', map { s{.*/}{}r } glob(data($id) . '.pgraft/archive_refused/*')); }
sub is_complete { my ($id, $name) = @_; return compare("$archive/$name", data($id) . "/pg_wal/$name") == 0; }

sub finish_segment
{
	$cluster->query($primary, "SELECT pg_logical_emit_message(true, 'fill', 'x')");
	return $cluster->query($primary, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
}

# The reload wakes an archiver that has given up for a minute.
sub wait_done
{
	my ($name) = @_;

	$cluster->node($primary)->reload;
	$cluster->wait_until("the archiver is done with $name", sub { -e data($primary) . "/pg_wal/archive_status/$name.done" }, 120);
	return;
}

# Leaves a part of the current segment in the archive, as a killed cp does, and finishes that segment.
sub refuse_segment
{
	wait_done(finish_segment());
	$cluster->query($primary, "SELECT pg_logical_emit_message(true, 'fill', 'x')");
	my $name = $cluster->query($primary, 'SELECT pg_walfile_name(pg_current_wal_insert_lsn())');
	append_to_file("$archive/$name", 'part');
	finish_segment();
	wait_done($name);
	return $name;
}

sub warns
{
	my ($expected, $what) = @_;

	return $cluster->eventually_is($primary, "SELECT count(*) > 0 FROM pgraft_health WHERE code = 'archive_refused'", $expected, $what);
}

sub configure
{
	my ($name, $value, $more) = @_;

	$cluster->node($primary)->append_conf('postgresql.conf', "$name = '$value'\n" . ($more // ''));
	$cluster->node($primary)->reload;
	$cluster->wait_until("$name is set", sub { ($cluster->ask($primary, "SHOW $name") // '') eq $value });
	return;
}

sub manual_command
{
	my ($command) = slurp_file($cluster->source('docs/operate/backups.md')) =~ /^\| no tool \| `([^`]+)`/m or die 'no command';
	my $area = PostgreSQL::Test::Utils::tempdir();

	$command =~ s{/archive}{$area}g;
	$command =~ s{%f}{archived}g;
	$command =~ s{%p}{$area/segment}g;
	append_to_file("$area/segment", 'x' x 100_000);
	isnt(system('sh', '-c', "ulimit -c 0; ulimit -f 8; $command"), 0, "the manual's command fails if cp is killed");
	ok(!-e "$area/archived", 'the killed archive command leaves no partial file under the final name');
	is(system('sh', '-c', $command), 0, "the manual's archive command accepts the file $_") for 'then', 'once more';
	append_to_file("$area/segment", 'y');
	isnt(system('sh', '-c', $command), 0, "the manual's archive command refuses a file with other contents");
	is(-s "$area/archived", 100_000, "the manual's archive command overwrites nothing");
	return;
}

sub archive_is_down
{
	wait_done(finish_segment());
	append_to_file("$archive/down", '');
	my @names = map { finish_segment() } 1 .. 2;
	$cluster->wait_until('archiving has failed twice', sub { ($cluster->ask($primary, 'SELECT failed_count FROM pg_stat_archiver') // 0) >= 2 });
	is(copies($primary), '', 'no copy is kept while the archive is down');
	unlink("$archive/down") or die "could not remove the file: $!";
	wait_done($names[-1]);
	ok(is_complete($primary, $_), "$_ is archived when the archive is back") for @names;
	return;
}

sub without_restore_command
{
	my $old = $primary;
	my $name = refuse_segment();

	is(copies($old), $name, 'an idle primary keeps a copy of the refused segment');
	my $later = finish_segment();
	$cluster->eventually_is($old, "SELECT last_archived_wal >= '$later' FROM pg_stat_archiver", 't', 'later segments are archived');
	ok(is_complete($old, $later), 'the archive has the later segment');
	warns('t', 'health warns of a refused segment');

	my ($new) = grep { $_ != $old } $cluster->ids;
	$primary = $cluster->query($new, "SELECT pgraft_switchover($new)");
	$cluster->wait_stable(primary => $primary);

	# the new primary may offer the same segments, and must not be the one that resolves them
	wait_done(finish_segment());
	my $timeline = substr(finish_segment(), 0, 8);
	ok(-e "$archive/$timeline.history", 'a history file is archived on its own');
	system_or_bail('pgraftctl', 'archive', 'discard', '--yes', '-D', data($primary));
	warns('t', 'health still warns after a switchover');
	command_checks_all([ 'pgraftctl', 'remove', $old, '-d', $cluster->node($primary)->connstr('postgres') ], 1, [],
		[qr/keeps copies of WAL files.*archive retry.*--yes/s], 'remove warns of the copies before it asks');
	$cluster->stop($old);
	$cluster->wait_until('the old primary counts as down',
		sub { ($cluster->ask($primary, "SELECT state FROM pg_stat_pgraft_ha_members WHERE node_id = $old") // '') eq 'unreachable' });
	warns('t', 'health still warns while that member is down');
	command_checks_all([ 'pgraftctl', 'remove', $old, '--yes', '-d', $cluster->node($primary)->connstr('postgres') ], 1, [],
		[qr/error: .*only copy of WAL files.*remove $old --force --yes/s], 'remove refuses a member that keeps copies');
	like(($cluster->try_query($primary, "SELECT $_"))[2], qr/55000.*only copy of WAL files/s, "$_ is refused")
	  for "pgraft_remove_node($old)", qq{pgraft_change_members('[{"action": "remove", "node_id": $old}]')};
	$cluster->start($old);
	$cluster->wait_stable(primary => $primary);
	command_checks_all([ 'pgraftctl', 'archive', 'retry', '-D', data($old) ], 1, [qr/^$name: archive_command fails/m],
		[qr/hint: .*archive discard -D/], 'archive retry fails while the archive has the partial segment');
	unlink("$archive/$name") or die "could not remove the part: $!";
	command_like([ 'pgraftctl', 'archive', 'retry', '-D', data($old) ], qr/^$name: archived/m, 'archive retry on a standby archives the kept copy');
	ok(is_complete($old, $name), 'the archive has the whole segment');
	warns('f', 'the warning ends when the kept copy is archived');
	return;
}

sub with_restore_command
{
	configure('restore_command', "cp $archive/%f %p");
	wait_done(finish_segment());
	append_to_file("$archive/down", '');
	my $name = finish_segment();
	system_or_bail('cp', data($primary) . "/pg_wal/$name", "$archive/same");
	rename("$archive/same", "$archive/$name") or die "could not rename the file: $!";
	unlink("$archive/down") or die "could not remove the file: $!";
	wait_done($name);
	is(copies($primary), '', 'no copy is kept of a segment that the archive has');

	$name = refuse_segment();
	is(copies($primary), $name, 'a copy is kept of a segment that differs');
	command_checks_all([ 'pgraftctl', 'archive', 'retry', '-D', data($primary) ], 1,
		[qr/^$name: the archive has a different file/m], [qr/archive_refused/], 'retry names the difference');
	unlink("$archive/$name") or die "could not remove the part: $!";
	$cluster->wait_until('the primary offers the copy again', sub { wait_done(finish_segment()); copies($primary) eq '' }, 120);
	is(-s "$archive/$name", -s data($primary) . '/pg_wal/' . finish_segment(), 'the primary archives the copy automatically');
	return;
}

sub with_library
{
	configure('archive_library', 'basic_archive', "archive_command = ''\nrestore_command = ''\nbasic_archive.archive_directory = '$archive'\n");
	my $name = refuse_segment();
	is(copies($primary), $name, 'a copy is kept of a segment that a library refuses');
	warns('t', 'health warns of a segment that a library refuses');
	command_like([ 'pgraftctl', 'archive', 'discard', '--yes', '-D', data($primary) ], qr/^$name$/m, 'discard names the copy');
	warns('f', 'discard ends the warning');

	my $old = $primary;
	my ($new) = grep { $_ != $old } $cluster->ids;
	refuse_segment();
	warns('t', 'health warns of another refused segment');
	$primary = $cluster->query($new, "SELECT pgraft_switchover($new)");
	$cluster->wait_stable(primary => $primary);
	command_checks_all([ 'pgraftctl', 'remove', $old, '--force', '--yes', '-d', $cluster->node($primary)->connstr('postgres') ], 0,
		[qr/Removed/], [qr/warning: .*keeps copies/], 'remove --force removes a member that keeps copies');
	return;
}
