# Copyright (c) 2026, pgraft contributors

# A member's data is restored to a point in time, with recovery.signal and a target.
# Recovery ends at the target, also after another restart.  The server can be read but
# accepts no writes.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCluster;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

my $archive = PostgreSQL::Test::Utils::tempdir();
my $cluster = PgraftCluster->new(
	ha => 1,
	nodes => 1,
	conf => "archive_mode = on\narchive_command = '@{[ archive_command($archive) ]}'\nrestore_command = 'cp \"$archive/%f\" \"%p\"'\n");
$cluster->expect_failovers(crash => 2);
$cluster->form;
my $node = $cluster->node(1);

$node->backup('old');
$cluster->query(1, "INSERT INTO writes VALUES ('before', 1)");
$cluster->query(1, "SELECT pg_create_restore_point('here')");
$cluster->query(1, "INSERT INTO writes VALUES ('after', 2)");
my $file = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
$cluster->wait_until("$file is archived", sub { -e "$archive/$file" });
$node->stop('fast');

rmtree($node->data_dir);
system('cp', '-a', $node->backup_dir . '/old', $node->data_dir) == 0 or die 'could not restore the backup';
append_to_file($node->data_dir . '/recovery.signal', '');
$node->append_conf('postgresql.conf', "recovery_target_name = 'here'\nrecovery_target_action = promote\n");
$node->start;
$cluster->wait_until('the server is a standby with the old data',
	sub { ($cluster->ask(1, "SELECT own_role = 'sealed' AND phase = 'sealing' AND timeline > 2 FROM pg_stat_pgraft_ha") // '') eq 't' });
is($cluster->query(1, 'SELECT name FROM writes'), 'before', 'recovery has ended at the target');
$cluster->kill9(1);
$cluster->start_node(1);
is($cluster->query(1, 'SELECT name FROM writes'), 'before', 'a restart replays nothing beyond the target');
is($cluster->query(1, 'SELECT pg_is_in_recovery()'), 't', 'a server that stopped at its target does not become the primary');
done_testing();
