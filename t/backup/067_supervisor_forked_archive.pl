# Copyright (c) 2026, pgraft contributors

# A primary that is cut off writes a checkpoint after the others have a new timeline.  The
# archive from which it restores has that timeline.  "pgraftctl run" makes it a standby
# again without an operator.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(children);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('run_archive');
$cluster->expect_failovers(crash => 3, silent => 1);
my $archive = "$directory/archive";
mkdir($archive) or die "could not make \"$archive\": $!";

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds(
		[ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->wait_stable(primary => 1);
for my $id (1 .. 3)
{
	append_to_file("$data{$id}/pgraft.conf", <<"CONF");
archive_mode = on
archive_command = 'cp "%p" "$archive/%f.new" && mv "$archive/%f.new" "$archive/%f"'
restore_command = 'cp "$archive/%f" "%p"'
CONF
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$id});
	$cluster->start_run($id);
	$cluster->wait_stable;
}

# "pgraft ha" would end the session of the checkpoint, and demote the server
my $alone = $cluster->silence_primary('freeze_workers');
my $new = $cluster->wait_primary(not => $alone);
$cluster->query($alone, 'CHECKPOINT');
my $history = sprintf('%08X.history', $cluster->query($new, 'SELECT timeline FROM pg_stat_pgraft_ha'));
$cluster->wait_until('the new timeline is in the archive', sub { -f "$archive/$history" });
$cluster->thaw($alone);
$cluster->wait_stable(primary => $new, standbys => [$alone]);
like($cluster->said($alone), qr/cannot stream from the primary, repairing it with the primary's data/, 'a primary that continued alone is repaired');
ok($cluster->wait_until('the server has its role', sub { ($cluster->ask($alone, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'standby' }), 'the repaired server is a standby');
$cluster->stop_run($_, 'TERM') for grep({ $_ != $new } 1 .. 3), $new;
done_testing();
