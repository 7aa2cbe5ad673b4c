# Copyright (c) 2026, pgraft contributors

# "pgraftctl init" waits for a disk that needs longer than pgraft.request_timeout to create the consensus log.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use File::Basename qw(basename);
use PgraftBackground;
use PgraftCtl;
use Test::More;

use constant IS_OVERDUE => q{SELECT 1 FROM pg_stat_activity WHERE query ~ 'pgraft_init' AND state = 'active'
	AND now() - query_start > current_setting('pgraft.request_timeout')::interval + '1s'};

set_up('slow');
$cluster->make_disk('log', undef, abs_path($directory) . '/' . basename($data{1}) . '.pgraft');
$cluster->disk('log', stall => 1);
my $init = do { local %ENV = (%ENV, %{ $cluster->{environment}{log} }); PgraftBackground->new('init', member_options(1)) };

$cluster->wait_until('init has waited longer than a request may take, or has failed', sub { $init->has_ended || $cluster->ask(1, IS_OVERDUE) });
ok($cluster->disk_count('log', 'waiting'), 'the disk holds up the creation of the log');
$cluster->disk('log', stall => 0);
is($init->finish, 0, 'init succeeds') or diag($init->errors);
is($cluster->query(1, 'SELECT pgraft_is_primary()'), 't', 'its server is the primary');
done_testing();
