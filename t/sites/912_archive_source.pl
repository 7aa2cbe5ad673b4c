# Copyright (c) 2026, pgraft contributors

# A standby cluster whose only source is an archive: it follows a new timeline there, shows its lag as
# unknown, and is promoted only with --allow-data-loss, after it has read the whole archive.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSource;
use PgraftSystem qw(append free_port);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('archive');
$cluster->expect_failovers(source => 1, operator => 1);
my $archive = "$directory/archive";

mkdir($archive);
my $source = plain_primary('source',
	"archive_mode = on\narchive_command = 'cp %p $archive/%f.new && mv $archive/%f.new $archive/%f'\nrestore_command = 'cp $archive/%f %p'");

$source->backup('base');
my $base = $source->backup_dir . '/base';
my $has_includes = slurp_file("$base/PG_VERSION") >= 16;
my $open_rule = "host all all 127.0.0.9 255.255.255.255 \\\n\"trust\"\n";

mkdir("$base/rules.d");
append($_, $open_rule) for "$base/rules.d/open.conf", "$directory/outside.conf";
append("$base/pg_hba.conf", "host trust trustee 127.0.0.1/32 scram-sha-256\n${open_rule}include $directory/outside.conf\n");
append("$base/pg_hba.conf", "include_dir rules.d\n") if $has_includes;
with_roles([ 'init', member_options(1), '--source', 'archive', '--with', 'cp -a ' . $source->backup_dir . '/base/. "$PGDATA"' ], 'init');
is($cluster->query(1, "SELECT count(*) FROM pg_hba_file_rules WHERE auth_method = 'trust' OR error IS NOT NULL"), 0, 'no trust rule is active');
is($cluster->query(1, "SELECT count(*) FROM pg_hba_file_rules WHERE user_name = '{trustee}'"), 1, 'the other rules stay');
is(slurp_file("$directory/outside.conf"), $open_rule, 'a file outside the data directory is not edited');

# pgraftctl reaches other members with the superuser's login
my $rules = slurp_file("$data{1}/pg_hba.conf");
unlink("$data{1}/pg_hba.conf");
append("$data{1}/pg_hba.conf", "host all,replication $user 127.0.0.1/32 trust\n$rules");
$cluster->query(1, 'SELECT pg_reload_conf()');
with_roles([ 'join', member_options($_), '--from', "host=$sockets port=$port{1} user=$user" ], "join of member $_") for 2, 3;
archive('b');
all_have('ab', 'WAL of the archive arrives');
findings_are(1, 'primary|relay|source|standby', '', 'there is no false alarm');
like($cluster->query(1, "SELECT h::text FROM pgraft_health h WHERE h::text ~ 'archive, so'"), qr/lag is unknown.  The last replayed transaction is [\d.]+ s old/,
	'the lag is unknown, and health shows the age of the last transaction');

unreadable_archive();

$source->stop;
let_follow($source, free_port());
$source->promote;
archive('c');
all_have('abc', 'the cluster follows a new timeline');

relay(1);
refused([ 'promote', '--yes', '-D', $data{1} ], 1, qr/an archive does not tell/, 'promote');
archive('d');
$source->stop;
succeeds([ 'promote', '--yes', '--allow-data-loss', '-D', $data{1} ], qr/Member \d is the primary/, 'promote with --allow-data-loss');
all_have('abcd', 'the cluster has all that was archived');
done_testing();

# The next segment exists, but cannot be read.  Then only the relay's restore_command fails.
sub unreadable_archive
{
	my $next = $source->safe_psql('postgres', "SELECT pg_walfile_name(pg_create_restore_point('next'))");

	symlink($next, "$archive/$next") or die "could not create a link: $!";
	findings_are(2, 'source', 'source_archive', 'health reports a segment that cannot be read');
	succeeds([ 'status', '-D', $data{2} ], qr/last replayed transaction is .*\[source_archive\]/s, 'status with an unreadable archive');
	unlink("$archive/$next");

	my $relay = relay(1);
	$cluster->query($relay, $_) for "ALTER SYSTEM SET restore_command = 'false'", 'SELECT pg_reload_conf()';
	send_through_archive('CREATE TABLE later ()');
	$cluster->eventually_is($relay, "SELECT to_regclass('later')", 'later', 'a member that can read the archive becomes the relay');
	$cluster->query($relay, $_) for 'ALTER SYSTEM RESET restore_command', 'SELECT pg_reload_conf()';
	findings_are(2, 'source', '', 'the finding ends');
	return;
}

# Runs SQL on the source, and waits until its WAL is in the archive.
sub send_through_archive
{
	my ($sql) = @_;

	$source->safe_psql('postgres', $sql);
	my $file = $source->safe_psql('postgres', 'SELECT pg_walfile_name(pg_switch_wal() - 1)');

	return $cluster->wait_until('the WAL is archived', sub { -e "$archive/$file" });
}

sub archive { my ($value) = @_; return send_through_archive("INSERT INTO t VALUES ('$value')"); }

# The command prints SQL for the source, and succeeds once that has arrived.
sub with_roles
{
	my ($command, $name) = @_;
	my ($status, $sql, $errors) = pgraftctl(@$command);

	is($status, 1, "$name stops at first");
	like($sql, qr/ROLE/, "$name prints the SQL for the source") or diag($errors);
	like($errors, qr/"trust" rules were disabled/, 'init says what it has disabled') if $command->[0] eq 'init';
	send_through_archive($sql =~ s/^(Restoring|Cloning|Starting).*\n//mgr);
	$cluster->wait_until('the role arrives', sub { $cluster->ask(1, "SELECT count(*) FROM pg_roles WHERE rolcanlogin AND rolreplication AND rolname ~ '^pgraft_'") >= $command->[4] }) if $command->[0] eq 'join';
	return succeeds($command, qr/Member \d/, "$name again");
}
