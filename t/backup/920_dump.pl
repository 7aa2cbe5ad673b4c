# Copyright (c) 2026, pgraft contributors

# "dump save" puts the store, its grants, and the shared settings and rules into a backup.  "dump load"
# gives them to a new cluster.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use PgraftCluster;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('dump');
$cluster->expect_failovers(crash => 'any');
my @load = ('dump', 'load', '-D', $data{2});
my $rule = 'host all app 192.0.2.0/24 reject';

# ---- the old cluster ----

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$directory/names", "app\n");
set_shared(1, 'pgraft.max_entry_size=2MB', 'shared_preload_libraries=pgraft,auto_explain');
restart(1);
set_shared(1, 'work_mem=7MB', 'temp_buffers=9MB', 'auto_explain.log_analyze=on', q{log_line_prefix=%m it's \\ "x"},
	'archive_command=true', 'pgraft.on_role_change=true', 'random_page_cost=2');
succeeds([ 'hba', 'add', '-D', $data{1}, $rule ], qr/Done/, 'a shared rule');
$cluster->query(1, <<'SQL');
CREATE ROLE app;
SELECT pgraft_kv_put('app/a', 'saved'), pgraft_kv_put('app/large', repeat('x', 1500000)),
	pgraft_kv_put('pgraft/apply/settings', 'jit, random_page_cost'), pgraft_kv_grant('app/', 'app', 'read'),
	pgraft_lock('app/lock', 'me', '1h');
SQL
succeeds([ 'dump', 'save', '-D', $data{1} ], qr/^$/, 'dump save');
is((stat "$data{1}/pgraft.dump")[2], (stat "$data{1}/global/pg_control")[2], 'the dump has the permissions of the data');
my $saved = slurp_file("$data{1}/pgraft.dump");
my $revision = $cluster->query(1, q{SELECT pgraft_kv_put('app/a', 'later')});
command_ok([ 'psql', '-Xd', "host=$sockets port=$port{1} dbname=postgres application_name='pgBackRest [backup]'",
		'-c', "\\! pgraftctl dump save -D '$data{1}'" ], 'dump save during a backup');
ok(slurp_file("$data{1}/pgraft.dump") eq $saved, 'a running backup keeps its dump');
succeeds([ 'hba', 'add', '-D', $data{1}, "host all \@$directory/names 192.0.2.0/24 reject" ], qr/Done/, 'a rule with a file');
succeeds([ 'dump', 'save', '-D', $data{1} ], qr/^$/, 'a second dump');
system_or_bail('pgraftctl', 'stop', '-D', $data{1});
refused([ 'dump', 'save', '-D', $data{1} ], 1, qr/no server is running/, 'dump save without a server');
unlink "$directory/names";

# ---- a missing and a damaged dump ----

succeeds([ 'init', member_options(2) ], qr/Member 2/, 'init of the new cluster');
my ($status, $out, $err) = pgraftctl(@load, '--as=copy', '--yes');
is($status, 0, 'a backup without a dump can be restored');
like($err, qr/warning: the backup has no dump/, 'the missing dump causes a warning');
cmp_ok($cluster->query(2, q{SELECT pgraft_kv_put('app/a', 'new')}), '>', $revision, 'revisions rise without a dump');

for my $length (0, 20, length($saved) - 10)
{
	put_dump(substr $saved, 0, $length);
	refused([ @load, '--as=copy', '--yes' ], 1, qr/move it away/, "a dump that ends after $length bytes");
}
is(shared_settings(), '', 'a damaged dump sets nothing');

# ---- a copy ----

put_dump($saved);
refused([ 'dump', 'save', '-D', $data{2} ], 1, qr/has not loaded/, 'dump save before the load');
ok(slurp_file("$data{2}/pgraft.dump") eq $saved, 'a dump stays until it has been loaded');
set_shared(2, 'temp_buffers=11MB');
succeeds([ @load, '--settings-only' ], qr/needs a restart/, 'the settings alone');
refused(\@load, 1, qr/"auto_explain.log_analyze" is not restored.*max_entry_size/s, 'the keys before the restart');
restart(2);
succeeds(\@load, qr/as of \d{4}-\d\d-\d\d \d\d:\d\d:\d\d\+00.*Restored 2 keys/s, 'the repeated load');
is( shared_settings(),
	q{auto_explain.log_analyze=on log_line_prefix=%m it's \\ "x" pgraft.max_entry_size=2MB }
	  . 'shared_preload_libraries=pgraft,auto_explain temp_buffers=11MB work_mem=7MB',
	'a copy keeps its own settings, and gets none for archiving, callbacks or from the old cluster file');
is($cluster->query(2, 'SELECT pgraft_kv_list_keys()'), "app/a\napp/large", q{locks and pgraft's keys are left out});
is($cluster->query(2, q{SELECT pgraft_kv_get('app/a')}), 'saved', 'a key has its dumped value');
is($cluster->query(2, 'TABLE pgraft_kv_grants'), 'app/|app|read', 'the grants are restored');
succeeds([ 'hba', 'show', '--text', '-D', $data{2} ], qr/\A\Q$rule\E\n\z/, 'the restored rules');
$cluster->query(2, q{SELECT pgraft_kv_put('app/a', 'newer')});
succeeds(\@load, qr/Nothing to do/, 'a load after the restore');
is($cluster->query(2, q{SELECT pgraft_kv_get('app/a')}), 'newer', 'a finished restore overwrites no key');

# ---- a replacement whose machine lacks a file ----

copy("$data{1}/pgraft.dump", "$data{2}/pgraft.dump") or die "could not copy the dump: $!";
($status, $out, $err) = pgraftctl(@load, '--as=replacement', '--yes');
is($status, 0, 'refused rules do not prevent a restore') or diag($err);
like($err, qr/warning: the shared rules are not restored/, 'refused rules cause a warning');
like(slurp_file("$data{2}/pg_hba.refused.conf"), qr{/names}, 'refused rules are kept in a file');
like(shared_settings(), qr/pgraft.on_role_change=true/, 'a replacement gets the callback');
is($cluster->query(2, q{SELECT pgraft_kv_get('app/a')}), 'later', 'the second dump has the later value');
done_testing();

sub set_shared
{
	my ($id, @settings) = @_;

	succeeds([ 'config', 'set', '--yes', '-D', $data{$id}, @settings ], qr/Done|restart/, "config set $settings[0]");
	return;
}

sub restart
{
	my ($id) = @_;

	succeeds([ 'restart', '--yes', '--force', '-D', $data{$id}, $id ], qr/Done/, "restart of member $id");
	return;
}

sub put_dump
{
	my ($text) = @_;

	unlink "$data{2}/pgraft.dump";
	append_to_file("$data{2}/pgraft.dump", $text);
	return;
}

sub shared_settings
{
	return $cluster->query(2, q{SELECT string_agg(name || '=' || value, ' ' ORDER BY name COLLATE "C") FROM pgraft_common_settings()});
}
