# Copyright (c) 2026, pgraft contributors

# A server of release 1.5 gets one clear error from each command and from the proxy.  This release can still
# stop it, and start it with the new library.  "make test-older" runs this.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftPoolers;
use PgraftProxy;
use PgraftRelease;
use Test::More;

plan(skip_all => 'this test needs a build of an older release') if !$ENV{PGRAFT_OLDER};
set_up('old_server');
$cluster->expect_failovers(crash => 'any');
my $older = PgraftRelease::install(grep { $_->{sql_version} eq '1.5' } PgraftRelease::all());
my @at = ('-h', $sockets, '-p', $port{1});

$cluster->run("$older/pgraftctl", 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->query(1, PgraftProxy::ROLE);
refused($_, 1, qr/\Apgraftctl: error: the server at .* runs pgraft 1\.5\.0, but .* needs 1\.6 or later\npgraftctl: hint: Stop all members.*\n\z/, $_->[0])
  for [ 'status', @at ], [ qw(kv get a), @at ], [ qw(failover --yes), @at ], [ qw(recover --yes -D), $data{1} ], [ qw(dump save -D), $data{1} ],
  [ 'join', member_options(2), '--from', $cluster->connection(1) ];

my $proxy = PgraftPoolers::missing() ? undef :
  PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", options => [ '--directory', "$sockets/proxy" ]);
eventually(sub { $proxy->said }, qr/cannot use server .*: it runs pgraft 1\.5\.0/, 'a proxy does not use the old server') if $proxy;

succeeds([ 'stop', '-D', $data{1} ], qr/./, 'stop of the old server');
succeeds([ 'start', '-D', $data{1} ], qr/./, 'start with this release');
$cluster->wait_primary;
refused([ 'status', @at ], 1, qr/the extension has version 1\.5/, 'status before the update');
eventually(sub { $proxy->said }, qr/cannot use server .*: .*version 1\.5.*ALTER EXTENSION pgraft UPDATE/, 'the proxy asks for the update') if $proxy;
$cluster->query(1, q{ALTER EXTENSION pgraft UPDATE; CREATE ROLE client LOGIN PASSWORD 'one'});
succeeds([ 'status', @at ], qr/node1 .* primary/, 'status after the update');
eventually(sub { $proxy->ask('write', 'user=client password=one') }, 'client', 'the proxy then serves a client') if $proxy;
done_testing();
