# Copyright (c) 2026, pgraft contributors

# Both sites archive to one Barman, also after a takeover and a restart of the old site.  A backup from
# before the takeover, restored to the latest timeline, has the new site's rows.  A script that runs the
# command here takes the place of ssh.
# Runs only with "make test-neighbours".

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use PostgreSQL::Test::Utils;
use Test::More;

plan(skip_all => '"make test-neighbours" runs this test') if !$ENV{PGRAFT_NEIGHBOURS};
delete $ENV{PGAPPNAME};
my $user = getpwuid($>);
append_to_file("$directory/ssh", qq{#!/bin/sh\nwhile [ "\$1" = "\${1#*\@}" ]; do shift; done\nshift\nexec sh -c "\$*"\n});
chmod(0700, "$directory/ssh");
$ENV{HOME} = $directory;
$ENV{PATH} = "$directory:$ENV{PATH}";

form_sites([1], [2], "archive_mode = on\narchive_command = 'true'\n");
$cluster->expect_failovers(crash => 'any', operator => 1);
my $connection = sprintf 'host=%s port=%d user=%s', $cluster->node(1)->host, $cluster->node(1)->port, $user;
append_to_file("$directory/.barman.conf", <<"CONF");
[barman]
barman_user = $user
barman_home = $directory/home
log_file = $directory/barman.log
immediate_checkpoint = true
check_timeout = 180
[main]
conninfo = $connection dbname=postgres
streaming_conninfo = $connection
backup_method = postgres
archiver = on
CONF
archive_with('barman-wal-archive backuphost main %p', 'barman-wal-restore -U barman backuphost main %f %p');
archive_wal(1);
barman('archive-wal', 'main');
barman('backup', '--wait', '--wait-timeout', 180, 'main');
write_at_both_sites_and_archive(sub { barman('archive-wal', 'main') });
barman('recover', '--get-wal', '--remote-ssh-command', 'ssh postgres@member', '--target-tli', 'latest', 'main', 'first', "$directory/restored");
is(marks_in_copy("$directory/restored", 'shared_preload_libraries='), '1 2', "a restore to the latest timeline has the new site's rows");
done_testing();

sub barman { my @arguments = @_; return command_ok([ 'barman', @arguments ], "barman $arguments[0] succeeds"); }
