# Copyright (c) 2026, pgraft contributors

# A member is restored to a point in time to get lost rows back, and an operator makes it
# the primary.  The other member has more WAL.  It returns and follows after a rewind.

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
	nodes => 2,
	conf => "wal_level = replica\nwal_log_hints = on\nwal_keep_size = 256MB\narchive_mode = on\n"
	  . "archive_command = '@{[ archive_command($archive) ]}'\nrestore_command = 'cp \"$archive/%f\" \"%p\"'\n");
$cluster->expect_failovers(crash => 'any', operator => 1);
$cluster->form;
my $witness = $cluster->add_witness(3);
my $restored = $cluster->wait_primary;
my ($other) = grep { $_ != $restored } $cluster->ids;
my $node = $cluster->node($restored);

$node->backup('old');
$cluster->query($restored, "INSERT INTO writes VALUES ('before', 1)");
$cluster->query($restored, "SELECT pg_create_restore_point('here')");
$cluster->query($restored, 'DELETE FROM writes');
my $file = $cluster->query($restored, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
$cluster->wait_until("$file is archived", sub { -e "$archive/$file" });
$cluster->node($_)->stop('fast') for $restored, $other;

rmtree($node->data_dir);
system_or_bail('cp', '-a', $node->backup_dir . '/old', $node->data_dir);
append_to_file($node->data_dir . '/recovery.signal', '');
$node->append_conf('postgresql.conf', "recovery_target_name = 'here'\nrecovery_target_action = promote\n");
$cluster->start_node($restored);
$cluster->wait_until('the server is a standby with the old data',
	sub { ($cluster->ask($restored, "SELECT own_role = 'sealed' AND phase = 'sealing' AND timeline > 2 FROM pg_stat_pgraft_ha") // '') eq 't' });

is($cluster->query($restored, "SELECT pgraft_failover($restored, true)"), $restored, 'an operator makes the restored server the primary');
is($cluster->wait_primary, $restored, 'the restored server is the primary');
is($cluster->query($restored, 'SELECT name FROM writes'), 'before', 'the new primary has the restored row');
$cluster->query($restored, "INSERT INTO writes VALUES ('after', 2)");
$cluster->start_node($other);
isnt($cluster->follows_or_rewound($other), 'standby', 'the other server must be rewound or cloned');
$cluster->wait_stable(repair => 1);
$cluster->wait_ok('the other server follows after the repair',
	sub { ($cluster->ask($other, "SELECT string_agg(name, ' ' ORDER BY value) FROM writes") // '') eq 'before after' });
done_testing();
