# Copyright (c) 2026, pgraft contributors

# The internal commands with which the Helm chart applies its values.  test/kubernetes runs them in pods.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PgraftRepairs qw(:backups);
use PgraftSystem qw(exit_code);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('chart_values');
$cluster->expect_failovers(crash => 'any');
unlike((pgraftctl(@$_))[1], qr/apply-values|\binternal\b/, "\"@$_\" omits the internal commands")
  for ['--help'], [qw(help --as man)], [qw(help --as markdown)], [qw(completion bash)], [qw(completion zsh)];

volume();
local $ENV{PGPASSFILE} = "$data{1}.superuser.pgpass";
settings();
rules();
roles();
stopped_member();
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable(primary => 1, standbys => [ 2, 3 ]);
rollout();
done_testing();

# Runs an internal command with this input.  Returns its exit code and all of its output.
sub internal
{
	my ($input, @words) = @_;

	IPC::Run::run([ qw(pgraftctl internal), @words ], '<', \$input, '>&', \my $said);
	return exit_code($?) . " $said";
}

sub step
{
	my ($id, $step, %entries) = @_;

	return internal(join('', map { "$_=$entries{$_}\0" } sort keys %entries) . "end=\0", qw(apply-values -D), $data{$id}, $step);
}

sub shared
{
	return $cluster->query(1, "SELECT string_agg(name || '=' || value, ' ' ORDER BY lower(name)) FROM pgraft_common_settings()"
		  . " WHERE name !~ '^pgraft[.]'");
}

sub volume
{
	my $volume = sub { internal('', qw(volume -D), $_[0]) };

	is($volume->("$directory/new"), "0 empty\n", 'a new volume is empty');
	internal('', qw(begin-init --address localhost -D), "$directory/new");
	is($volume->("$directory/new"), "0 unfinished\n", 'a restore can reserve it for "init"');
	succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
	is($volume->($data{1}), "0 data\n", 'a member has data');
	return;
}

sub settings
{
	my $library = "shared_preload_libraries=pgraft,auto_explain\nauto_explain.log_min_duration=7s";

	succeeds([ qw(config set --yes jit=off -D), $data{1} ], qr/Done/, "an administrator's setting");
	step(1, 'settings', settings => "work_mem=5MB\nTimeZone=UTC", owned => '', backups => 'true');
	is(shared(), 'jit=off TimeZone=UTC work_mem=5MB', 'the settings are applied');
	is($cluster->query(1, "SELECT pgraft_kv_get('pgraft/apply/settings')"), 'work_mem, TimeZone', 'a dump gets their names');

	like(internal("owned=work_mem\0backups=false\0", qw(apply-values -D), $data{1}, 'settings'), qr/^1 .*lacks the entry "end"/,
		'truncated input is refused');
	like(step(1, 'settings', settings => 'work_mem=much', owned => 'timezone', backups => 'false'), qr/^1 .*work_mem/,
		'an invalid value is refused');
	is(shared(), 'jit=off TimeZone=UTC work_mem=5MB', 'neither has changed a setting');

	supervise(1, '-D', $data{1});
	step(1, 'settings', settings => $library, owned => 'work_mem,timezone', backups => 'false');
	is(shared(), 'jit=off shared_preload_libraries=pgraft,auto_explain', "only owned settings are reset, and a library's wait");
	like(step(1, 'restart'), qr/^0 /, 'the restart succeeds');
	$cluster->query(1, "ALTER SYSTEM SET shared_preload_libraries = pgraft");
	step(1, 'settings', settings => $library, owned => '', backups => 'false', restarted => '');
	unlike(slurp_file("$data{1}/postgresql.auto.conf"), qr/shared_preload/, "an unchanged value removes a member's own");
	is($cluster->query(1, 'SHOW auto_explain.log_min_duration'), '7s', "afterwards the library's settings are applied");
	like(step(1, 'settings', settings => "$library\nadded.mistyped=1", owned => '', backups => 'false', restarted => ''),
		qr/^1 .*mistyped/s, 'a setting that stays unknown fails');
	$cluster->stop_run(1, 'TERM');
	succeeds([ qw(start -D), $data{1} ], qr/./, 'start');
	$cluster->wait_stable(primary => 1, standbys => []);
	return;
}

sub rules
{
	my $rules = sub { (pgraftctl(qw(hba show --text -D), $data{1}))[1] };
	my $block = sub { "# BEGIN Helm values\n$_[0]\n# END Helm values\n" };
	my ($own, $first, $second) = map { "host all $_ all reject" } qw(own first second);

	append_to_file("$directory/rules", "$own\nhost all nobody all reject # until the restore is complete\n" . $block->($first));
	succeeds([ qw(hba edit --yes -D), $data{1}, "$directory/rules" ], qr/./, 'the rules of a restore');
	step(1, 'rules');
	is($rules->(), "$own\n" . $block->($first), 'without values, only the rules of the restore are removed');
	step(1, 'rules', hba => $second);
	is($rules->(), $block->($second) . "$own\n", 'the values replace their block, and come first');
	like(step(1, 'rules', hba => 'host all all all guess'), qr/^1 .*guess/s, 'an invalid rule is refused');
	step(1, 'rules', hba => '');
	is($rules->(), "$own\n", "empty values remove the block, and the administrator's rule stays");
	return;
}

sub roles
{
	my $role = q{It's "$(HOME)"};
	my $verifier = sub { $cluster->query(1, "SELECT rolpassword FROM pg_authid WHERE rolname = \$q\$$role\$q\$") };
	my $apply = sub { step(1, 'role', role => $role, password => $_[0], 'other-password' => $_[1], database => 'shop') };

	succeeds([ qw(config set --yes log_statement=all log_transaction_sample_rate=1 -D), $data{1} ], qr/Done/, 'logging');
	like($apply->('one', 'refuse'), qr/^0 changed +role.*changed +database shop/s, 'a role and its database are created');
	$cluster->query(1, "SELECT 'a logged statement'");
	for my $row ([qw(one replace 0 keeps)], [qw(one refuse 0 keeps)], [qw(two keep 0 keeps)], [qw(two refuse 2 keeps)],
		[qw(two replace 0 changes)])
	{
		my ($password, $policy, $code, $effect) = @$row;
		my $before = $verifier->();

		is(substr($apply->($password, $policy), 0, 2) . ($verifier->() eq $before ? 'keeps' : 'changes'), "$code $effect",
			"\"$password\" with \"$policy\" $effect the verifier");
	}

	is(internal("\xEF\xBB\xBF caf\xE9\r\nmore", 'password'), "0  caf\xE9\n", 'the scripts get a password without a byte order mark or a CR');
	my $statements = internal("\xEF\xBB\xBFthree\r\n", qw(password-sql), $role) =~ s/^0 //r;
	IPC::Run::run([ qw(psql -Xq -d postgres -h), $sockets, '-p', $port{1} ], '<', \$statements, '>', \my $ignored);
	like($apply->('three', 'refuse'), qr/^0 unchanged +role/, 'the printed SQL sets a password');
	is_deeply([ $cluster->node(1)->log_content =~ /(a logged statement|SCRAM-SHA-256\$)/g ], ['a logged statement'],
		'the log has statements, but no verifier');
	succeeds([ qw(config set --yes --reset log_statement log_transaction_sample_rate -D), $data{1} ], qr/Done/, 'no logging');
	return;
}

# As after the rollback of an image that had a library and a file
sub stopped_member
{
	my $path = "$data{1}/pgraft.cluster.conf";
	my $owned = 'shared_preload_libraries,auto_explain.log_min_duration,ssl,ssl_ca_file';

	succeeds([ qw(stop -D), $data{1} ], qr/./, 'stop');
	my $broken = slurp_file($path) =~ s/pgraft,auto_explain/pgraft,missing/r . "ssl = on\nssl_ca_file = '/absent/ca.crt'\n";
	unlink($path);
	append_to_file($path, $broken);
	for my $settings ('work_mem=much', map { "shared_preload_libraries=$_" } 'pgraft,mistyped', 'auto_explain')
	{
		like(step(1, 'rollout', settings => $settings, owned => $owned), qr/would not start.*detail/s, 'a trial fails');
		is(slurp_file($path), $broken, "a stopped member does not get $settings");
	}
	like(step(1, 'rollout', settings => '', owned => $owned), qr/^0 .*the server did not start/, 'it gets valid settings');
	succeeds([ qw(start -D), $data{1} ], qr/./, 'its start');
	$cluster->wait_stable(primary => 1, standbys => []);
	step(1, 'rollout', settings => '', owned => $owned);
	is(shared(), 'jit=off', 'then the cluster gets them, also the reset for a library that is gone');
	return;
}

# As if a rollout had restarted only one member with a new library
sub partly_loaded
{
	my %values = (settings => 'shared_preload_libraries=pgraft,auto_explain', owned => '', backups => 'false');

	step(1, 'settings', %values);
	succeeds([ $_, '-D', $data{2} ], qr/./, "$_ of one member") for qw(stop start);
	like(step(2, 'settings', %values, settings => "$values{settings}\nauto_explain.log_analyze=on"), qr/^0 /,
		"a library's setting waits although this member knows it");
	step(1, 'settings', %values, settings => '', owned => 'shared_preload_libraries');
	return;
}

# Only member 2 has the file, as if it were the only new pod.
sub rollout
{
	my $settings = "work_mem=6MB\nsession_preload_libraries=added";

	mkdir("$directory/libraries");
	chomp(my $installed = `pg_config --pkglibdir`);
	symlink("$installed/auto_explain.so", "$directory/libraries/added.so") or die "could not add a library: $!";
	$cluster->query(2, "ALTER SYSTEM SET dynamic_library_path = '\$libdir:$directory/libraries'");
	like(step(2, 'rollout', settings => "$settings\nfsync=maybe", owned => 'jit'), qr/^1 .*fsync/, 'a value is invalid');
	is(shared(), 'jit=off', 'then no other one is applied');
	like(step(2, 'rollout', settings => $settings, owned => 'jit'), qr/^0 .*changed +settings/s, 'a new pod changes the settings');
	is(shared(), 'work_mem=6MB', 'the one that an old pod refuses waits');

	partly_loaded();
	succeeds([ qw(stop -D), $data{2} ], qr/./, 'stop of a standby');
	like(step(1, 'rollout', settings => 'work_mem=7MB', owned => ''), qr/^0 .*could not connect to member 2/s,
		'a member does not answer');
	is(shared(), 'work_mem=6MB', 'it gets no setting that it has not checked');
	return;
}
