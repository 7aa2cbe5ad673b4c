# Copyright (c) 2026, pgraft contributors

# A new member keeps the TLS settings of ALTER SYSTEM together, or is refused before the copy.  A
# configuration that cannot be read is an error, and never a default.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use POSIX ();
use PostgreSQL::Test::Utils;
use Test::More;

set_up('inherited');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ 'tls', "$directory/company", 'db=127.0.0.1' ], qr/./, 'tls');
my @join = ('join', member_options(2), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass");

$cluster->query(1, "ALTER SYSTEM SET $_")
  for "ssl_cert_file = '$directory/company/db.crt'", "ssl_key_file = '$directory/company/db.key'", 'ssl = on', "ssl_min_protocol_version = 'TLSv1.3'";
$cluster->query(1, 'SELECT pg_reload_conf()');
$cluster->wait_until('the primary offers TLS', sub { $cluster->query(1, 'SHOW ssl') eq 'on' && system('psql', '-Xqc', '', "host=127.0.0.1 port=$port{1} sslmode=require passfile=$data{1}.superuser.pgpass dbname=postgres") == 0 });

rename("$directory/company/db.key", "$directory/db.key") or die "could not rename: $!";
refused(\@join, 1, qr/could not read ".*db.key", which the primary uses for TLS/, 'join without the key');
ok(!-e "$data{2}/base", 'nothing was copied');
rename("$directory/db.key", "$directory/company/db.key") or die "could not rename: $!";
succeeds(\@join, qr/Member 2/, 'join with the key');
is($cluster->query(2, "SELECT current_setting('ssl'), current_setting('ssl_min_protocol_version')"), 'on|TLSv1.3', 'the new member offers the same TLS');

my $before = join '', map { slurp_file("$data{2}/$_") } qw(pgraft.conf postgresql.auto.conf);
append_to_file("$data{2}/postgresql.conf", "include_if_exists = '$directory/more.conf'\n");
POSIX::mkfifo("$directory/more.conf", 0600) or die "could not create a FIFO: $!";
refused([ @join, '--timeout', 5 ], 1, qr/could not read the configuration.*hangs/, 'join with a file whose read blocks');
unlink("$directory/more.conf");

append_to_file("$directory/more.conf", "pgraft.data_dir = '$data{2}.pgraft'\n");
chmod(0, "$directory/more.conf");
append_to_file("$data{2}/postgresql.conf", "include = '$directory/more.conf'\n");
refused([ 'rejoin', '--yes', '--force', '-D', $data{2} ], 1, qr/could not read the configuration.*more.conf/, 'rejoin with an unreadable file');
unlink("$directory/more.conf");
refused([ 'rejoin', '--yes', '--force', '-D', $data{2} ], 1, qr/could not read the configuration.*more.conf/, 'rejoin with a missing include');
is($cluster->ask(2, 'SELECT 1'), 1, 'the server still runs');
is(join('', map { slurp_file("$data{2}/$_") } qw(pgraft.conf postgresql.auto.conf)), $before, 'its settings are unchanged');
succeeds([ 'stop', '-D', $data{2} ], qr/is stopped/, 'stop with a missing include');
done_testing();
