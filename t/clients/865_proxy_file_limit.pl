# Copyright (c) 2026, pgraft contributors

# The proxy raises its limit of open files.  If that is still low, it refuses further clients while it
# has descriptors for the servers, so that the connected clients can continue.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftProxy;
use PgraftSession;
use PgraftSystem qw(append);
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();

set_up('files');
$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->query(1, PgraftProxy::ROLE . "; CREATE ROLE shop LOGIN PASSWORD 'one'");
append("$directory/limited", "#!/bin/sh\nulimit -Sn 48 && ulimit -Hn 64 && exec pgraftctl \"\$\@\"\n");
chmod(0755, "$directory/limited") or die "could not make the script executable: $!";

my $shop = 'user=shop password=one dbname=postgres';
my $proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", program => "$directory/limited",
	options => [ '--directory', "$sockets/proxy", '--pgbouncer-setting', 'max_client_conn=2000' ]);

is($proxy->ask('write', $shop), 'shop', 'a client can log in');
eventually(sub { scalar(() = $proxy->said =~ /limit of 64 open files allows 14 clients for each PgBouncer, instead of 2000/g) },
	1, 'the proxy raises the soft limit, and says once what the hard one allows');

# the proxy's two consoles count as clients
my @clients = map { PgraftSession->new($proxy->connection('write', $shop)) } 1 .. 12;
$_->say("SELECT 'at ' || 'work'") for @clients;
is(scalar(grep { $_->heard(qr/at work/, 60) } @clients), 12, 'each admitted client gets a server connection');
like($proxy->ask('write', $shop), qr/max_client_conn/, 'the next client is refused');
unlike($proxy->said, qr/Too many open files/, 'PgBouncer never lacks a descriptor');
$_->end for @clients;
$proxy->stop;
done_testing();
