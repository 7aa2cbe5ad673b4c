# Copyright (c) 2026, pgraft contributors

# Before version 17, pg_rewind does not support tablespaces inside the data directory.  It makes a link that
# points to itself, and reports success.  Such a server could not start.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('rewound');
$cluster->expect_failovers(crash => 1);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->wait_stable(primary => 1);

# it dies with WAL that nobody else has
my @senders = split /\n/, $cluster->query(1, 'SELECT pid FROM pg_stat_replication');
kill('STOP', @senders) == 2 or die 'could not stop the walsenders';
$cluster->query(1, 'SET synchronous_commit = local; CREATE TABLE own AS SELECT generate_series(1, 1000)');
my ($postmaster) = slurp_file("$data{1}/postmaster.pid") =~ /^(\d+)/;
kill('KILL', $postmaster, @senders);
$cluster->wait_until('the killed postmaster has ended', sub { !kill(0, $postmaster) });

my $new = $cluster->wait_primary(not => 1);
system_or_bail('psql', '-Xq', '-d', $cluster->connection($new) . " options='-c allow_in_place_tablespaces=on'", '-c', "CREATE TABLESPACE apart LOCATION ''");
rmdir($_) or die "could not remove \"$_\": $!" for glob("$data{$new}/pg_tblspc/*/PG_*");
append_to_file("$data{1}/postgresql.conf", "allow_in_place_tablespaces = on\n");
$cluster->start_run(1);
$cluster->wait_stable(primary => $new, standbys => [1]);
$cluster->wait_until('the repaired server answers', sub { $cluster->ask(1, 'SELECT 1') });
like($cluster->said(1), qr/Rewinding.*points to a missing directory.*cloning instead/s, 'the supervisor clones the server after an unusable rewind')
  if $cluster->query(1, 'SHOW server_version_num') < 170000;
is($cluster->query(1, "SELECT count(*) FROM pg_tablespace WHERE spcname = 'apart'"), 1, 'the repaired server has the tablespace');
$cluster->stop_run(1, 'TERM');
done_testing();
