# Copyright (c) 2026, pgraft contributors

# Both sites archive into one repository of pgBackRest, also after a takeover and a restart of the old
# site.  A backup from before the takeover, restored to the latest timeline, has the new site's rows.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use PostgreSQL::Test::Utils;
use Test::More;

plan skip_all => 'there is no pgbackrest; "scripts/install-deps backup" installs it' if system('pgbackrest version >/dev/null 2>&1') != 0;
my ($release) = `pgbackrest version` =~ /(\d+\.\d+)/;
my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => "pgBackRest $release knows no PostgreSQL after 15" if $major > 15 && $release < 2.46;

my @pgbackrest = ('pgbackrest', "--config=$directory/pgbackrest.conf", '--stanza=main');
append_to_file("$directory/pgbackrest.conf", <<"CONF");
[global]
repo1-path=$directory/repository
repo1-retention-full=1
lock-path=$directory/lock
spool-path=$directory/spool
log-level-console=warn
log-level-file=off
compress-type=none
start-fast=y
CONF
form_sites([1], [2], "archive_mode = on\narchive_command = 'true'\n");
$cluster->expect_failovers(crash => 'any', operator => 1);
my $first = $cluster->node(1);
my @at_first = ('--pg1-path=' . $first->data_dir, '--pg1-socket-path=' . $first->host, '--pg1-port=' . $first->port);

command_ok([ @pgbackrest, @at_first, 'stanza-create' ], 'pgBackRest creates its stanza');
archive_with(qq{@pgbackrest --pg1-path="\$PWD" archive-push %p}, qq{@pgbackrest --pg1-path="\$PWD" archive-get %f "%p"});
command_ok([ @pgbackrest, @at_first, 'backup' ], 'pgBackRest takes a backup before the takeover');
write_at_both_sites_and_archive(sub { });
command_ok([ @pgbackrest, "--pg1-path=$directory/restored", 'restore' ], 'pgBackRest restores the backup');
is(marks_in_copy("$directory/restored", 'shared_preload_libraries='), '1 2', "a restore to the latest timeline has the new site's rows");
done_testing();
