# Copyright (c) 2026, pgraft contributors

# "pgraftctl join --site" copies from the relay of a standby site, and from the primary if that fails.
# Takes 15 s.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(append);
use Test::More;

set_up('relay');
my @west = ('--from', "host=$sockets port=$port{1}", '--site', 'west');

succeeds([ 'init', member_options(1), '--site', 'east' ], qr/is the primary/, 'init at a site');
$cluster->query(1, $_) for 'ALTER SYSTEM SET pgraft.standby_sites = on', 'SELECT pg_reload_conf()';
$cluster->eventually_is(1, 'SHOW pgraft.standby_sites', 'on', 'standby sites are on');

succeeds([ 'join', member_options(2), @west ], qr/Cloning .*port=\D?@{[ $port{1} ]}\b/, 'the first member of a site copies the primary');
$cluster->eventually_is(1, 'SELECT state, tags FROM pg_stat_pgraft_ha_members WHERE node_id = 2', 'streaming|nofailover,nosync,site=west', 'it streams');
append("$data{2}/only_here", "a file\n");
succeeds([ 'join', member_options(3), @west ], qr/Cloning .*port=\D?@{[ $port{2} ]}\b/, 'the second member copies the first');
ok(-e "$data{3}/only_here", 'it has the files of the first');
$cluster->eventually_is(1, 'SELECT count(*) FROM pgraft_cascaded_standbys()', 1, 'one of them streams from the other');
my $cascaded = $cluster->query(1, 'SELECT node_id FROM pgraft_cascaded_standbys()');
succeeds([ 'join', member_options($cascaded), @west ], qr/Member $cascaded /, 'a cascaded member can repeat its join');

# pg_basebackup fails at a file that it cannot read.
my $relay = 5 - $cascaded;
append("$data{$relay}/unreadable", "a file\n");
chmod(0, "$data{$relay}/unreadable");
$cluster->shut_down($cascaded);
system('rm', '-rf', $data{$cascaded}, "$data{$cascaded}.pgraft");
my ($status, undef, $errors) = pgraftctl('join', member_options($cascaded), @west);
like("$status $errors", qr/^0 .*could not copy the relay, copying the primary instead/s, 'a member copies the primary if it cannot copy the relay');
ok(!-e "$data{$cascaded}/only_here", 'it has the files of the primary');
done_testing();
