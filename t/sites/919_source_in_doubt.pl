# Copyright (c) 2026, pgraft contributors

# A standby cluster takes the settings that its source has outside the data directory, but no unused rules for
# logins.  It stays with its source when a standby there is promoted, and its relay is a member that gets in.
# After it has followed the wrong primary, it returns to the right one.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSource;
use PgraftSystem qw(append);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('doubt');
$cluster->expect_failovers(source => 3);
my $first = plain_primary('first');
my $second = plain_standby('second', $first);
my $rules = "$directory/rules.conf";

append("$directory/more.conf", "work_mem = 33MB\n");
append($rules, slurp_file($first->data_dir . '/pg_hba.conf'));
append($first->data_dir . '/pg_hba.conf', "host all all all trust\n");
$first->append_conf('postgresql.conf', "hba_file = '$rules'\ninclude_if_exists = '$directory/more.conf'\n");
$first->restart;
system_or_bail('pg_ctl', 'restart', '-s', '-D', $first->data_dir, '-l', $first->logfile, '-o', '-c temp_buffers=1234');

my ($status, undef, $warnings) = pgraftctl('init', member_options(1), '--source', address_of($first->port, $second->port));
is($status, 0, 'init with a source') or diag($warnings);
like($warnings, qr/does not have the source's rules for logins/, 'init says what it has not taken');
unlike(slurp_file("$data{1}/pg_hba.conf"), qr/trust/, 'the unused rules are not active');
like(slurp_file("$data{1}/postgresql.conf"), qr/^work_mem = '33MB'$/m, 'the member has a setting from outside the data directory');
like(slurp_file("$data{1}/postgresql.conf"), qr/^temp_buffers = '?1234/m, "the member has a setting from the source's command line");

# members join with the superuser's login
append("$data{1}/pg_hba.conf", "host all,replication $user 127.0.0.1/32 trust\n");
system_or_bail('pg_ctl', 'reload', '-s', '-D', $data{1});
join_member($_) for 2, 3;
is(relay(1), 1, 'member 1 is the relay');

$second->promote;
findings_are(2, 'source', 'source_split', 'health reports the second primary');
$first->safe_psql('postgres', "INSERT INTO t VALUES ('b')");
all_have('ab', 'the cluster stays with its source');
$cluster->eventually_is(2, "SELECT count(*) FROM pgraft_health WHERE detail ~ 'will not follow even if'", 1, 'health reports the lasting refusal');

$first->stop;
succeeds([ 'stop', '-D', $data{1} ], qr//, 'stop of the relay');
my $relay = $cluster->wait_until('there is a new relay',
	sub { $cluster->ask(2, "SELECT max(substring(detail, 'node([23]) is its relay')) FROM pgraft_health") });
findings_are($relay, 'source', 'source_silent source_split', 'a new relay refuses the second primary while the first is down');
is($cluster->query($relay, 'SELECT max(timeline) FROM pgraft_history'), 1, 'the cluster keeps its timeline');
$second->safe_psql('postgres', 'CHECKPOINT');
succeeds([ 'rejoin', '--force', '--yes', '--no-start', '-D', $data{1} ], qr/Cloning/, 'a repair meanwhile');
like(slurp_file("$data{1}/backup_label"), qr/^START TIMELINE: 1$/m, 'it does not copy the refused primary');
$first->start;
succeeds([ 'start', '-D', $data{1} ], qr//, 'start of the former relay');
$second->stop;
$first->poll_query_until('postgres', "SELECT count(*) = 1 FROM pg_stat_replication WHERE usename = 'pgraft_node$relay' AND state = 'streaming'")
  or die 'the relay does not stream';

$first->safe_psql('postgres', "SET application_name = pgraftctl; ALTER ROLE pgraft_node$relay NOLOGIN; INSERT INTO t VALUES ('c')");
all_have('abc', 'the relay still streams');
$first->safe_psql('postgres', "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'pgraft_node$relay'; INSERT INTO t VALUES ('d')");
all_have('abcd', 'a member that gets in becomes the relay', grep { $_ != $relay } 1 .. 3);
$first->safe_psql('postgres', "SET application_name = pgraftctl; ALTER ROLE pgraft_node$relay LOGIN");

my $stray = plain_standby('stray', $first);
$cluster->start_run($_) for 1 .. 3;
$stray->promote;
$stray->safe_psql('postgres', "INSERT INTO t VALUES ('x'); CHECKPOINT");
follow([$stray]);
all_have('abcdx', 'the cluster follows the wrong primary');
$first->safe_psql('postgres', "INSERT INTO t VALUES ('e')");
unlike(follow([ $first, $stray ], '--allow-data-loss'), qr/returns to/, 'the cluster keeps its timeline while a listed host has it');
findings_are(2, 'source_split', 'source_split', 'health reports the primary on the older timeline');
succeeds([ 'status', '-D', $data{$_} ], qr/The source is 127.0.0.1:\d+, .*last replayed transaction is [\d.]+ s old/, "status on member $_") for 1, 2;

like(follow([$first]), qr/add --allow-data-loss/, 'demote names the option for a return');
findings_are(2, 'source_forked', 'source_forked', 'health reports the older timeline');
is($cluster->query(1, 'SELECT max(epoch) FROM pgraft_history'), 2, 'without the option, only the hosts change');
like(follow([$first], '--allow-data-loss'), qr/returns to timeline 1, and discards/, 'demote says what the way back discards');
$cluster->eventually_is(1, q{SELECT DISTINCT claimed_command FROM pgraft_changes WHERE action = 'demote'}, 'pgraftctl demote', 'demote is recorded');
all_have('abcde', 'the cluster has returned to the right primary');
$first->safe_psql('postgres', "INSERT INTO t VALUES ('f')");
all_have('abcdef', 'the cluster streams again');
ok(-d "$data{$_}.before-epoch-3", "member $_ has saved its data") for 1 .. 3;
$cluster->eventually_is(1, 'SELECT kind, timeline, loss_accepted FROM pgraft_history WHERE epoch = 3', 'source|1|t', 'the history shows the return');
$cluster->stop_run($_, 'INT') for 1 .. 3;
done_testing();

# Names these servers as the source, and returns the warnings.
sub follow
{
	my ($servers, @options) = @_;
	my ($code, undef, $errors) = pgraftctl('demote', '--yes', '-D', $data{1}, '--source', address_of(map { $_->port } @$servers), @options);

	is($code, 0, 'demote changes the source') or diag($errors);
	return $errors;
}
