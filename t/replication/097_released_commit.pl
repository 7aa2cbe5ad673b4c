# Copyright (c) 2026, pgraft contributors

# A commit that waits for a lost standby ends when the next sync set has it.  That must not
# depend on a message of a standby: here no standby has a reason for one.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, name => 'released', conf => <<'END');
pgraft.election_timeout = 1s
pgraft.synchronous_standbys = 2
wal_receiver_status_interval = 1h
wal_receiver_timeout = 0
wal_sender_timeout = 0
autovacuum = off
END
$cluster->form;
my $primary = $cluster->wait_primary;
my ($lost) = grep { $_ != $primary } $cluster->ids;

$cluster->node($primary)->poll_query_until('postgres', "SELECT current_setting('synchronous_standby_names') ~ '^ANY 2'")
  or die "commits do not wait for two standbys\n";
$cluster->query($primary, 'CHECKPOINT');

# the background writer adds a WAL record every 15 s
my $writer = $cluster->query($primary, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'");
kill('STOP', $writer);
$cluster->kill9($lost);
my ($acknowledged) = $cluster->try_query($primary, "INSERT INTO writes VALUES ('waits', 1)");
kill('CONT', $writer);
ok($acknowledged, 'the commit ends without further writes of any client');
like($cluster->query($primary, 'SHOW synchronous_standby_names'), qr/^ANY 1/, 'commits still wait for the other standby');
done_testing();
