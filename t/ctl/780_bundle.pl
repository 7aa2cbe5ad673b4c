# Copyright (c) 2026, pgraft contributors

# "pgraftctl bundle" with the file of the production page: secrets, renewal and bad input.  It needs no
# server.  scripts/test-apply tests what "apply" does to machines.

use strict;
use warnings FATAL => 'all';

use PostgreSQL::Test::Utils;
use Test::More;

my ($example) = slurp_file("$ENV{PGRAFT_SOURCE}/docs/deploy/production.md") =~ /^```ini\n(.*?)^```/ms;
my @bundle = qw(pgraftctl bundle shop.conf secrets/);

local $ENV{TMPDIR} = PostgreSQL::Test::Utils::tempdir_short();
chdir(PostgreSQL::Test::Utils::tempdir()) or die "could not change the directory: $!\n";

put('shop.conf', $example =~ s/^members/membres/mr =~ s/02:30/2.30/r =~ s/8GB/8gb/r . "settings.work_men = 1MB\nsettings.port = 1\n");
command_checks_all(
	\@bundle, 1, [qr/\A\z/],
	[   qr/line 2: unknown key "membres"\n.*Did you mean "members"/, qr/line 8: invalid value/, qr/line 9: invalid value/,
		qr/line 10: .*\n.*Did you mean "work_mem"/, qr/line 11: "port" cannot be set/ ],
	'all mistakes are reported at once');
my @documented = slurp_file("$ENV{PGRAFT_SOURCE}/docs/reference/settings.md") =~ /^### (pgraft\.\w+)/mg;
put('shop.conf', $example . join '', map { "settings.$_ = 1\n" } 'pgraft.synchronus_mode', @documented);
my (undef, $mistakes) = run_command(\@bundle);
is_deeply([ $mistakes =~ /has no setting "(.*)"/g ], ['pgraft.synchronus_mode'], "only a mistyped setting of pgraft is unknown");
like($mistakes, qr/Did you mean "pgraft.synchronous_mode".*"pgraft.site" cannot be set/s, "a member's own setting is refused too");

command_fails_like([qw(pgraftctl machines shop.conf)], qr/has no setting/, 'a file with mistakes has no list of machines');
put('shop.conf', $example . "witnesses = 'a=w.example.com'\n");
command_like(
	[qw(pgraftctl machines shop.conf)],
	qr/\A\{"cluster": "shop", "machines": \[\{"name": "a", "address": "w.example.com"\}(, \{"name": "db(\d)", "address": "10.77.0.\2"\}){3}\]\}\n\z/,
	'the list of machines has the witnesses too');

my $checked = $example . <<'CONF';
hba = 'hostssl a b all scrm'                          # bad
hba = 'hostssl a b 10.0.0.0/8 cert'
hba = 'host a b 10.0.0.0/33 md5'                      # bad
hba = 'hostssl a b all ldap'                          # bad
hba = 'hostssl a @file_of_members all md5'
settings.pgraft.synchronous_mode = strikt             # bad
settings.pgraft.poolers = 'host=a password=hunter2'   # bad
settings.pgraft.heartbeat_interval = 3s
settings.pgraft.election_timeout = 30s
settings.wal_level = minimal                          # bad
settings.statement_timeout = 30                       # bad
settings.max_replication_slots = 20
settings.min_wal_size = 20MB
settings.log_line_prefix = '%m '' $$ \\'
settings.shared_preload_libraries = 'pgraft, library_of_members'
settings.library_of_members.size = 1
settings.temp_tablespaces = tablespace_of_members
members.db1.settings.statement_timeout = 1min
members.db1.settings.max_replication_slots = 30       # bad
members.db1.settings.pgraft.synchronous_mode = async  # bad
members.db1.settings.pgraft.failover_priority = high  # bad
members.db2.settings.pgraft.failover_priority = 3
members.db2.settings.pgraft.primary_candidate = off
members.db2.settings.port = 5433                      # bad
members.db3.settings.recovery_min_apply_delay = 1h
members.db3.settings.work_mem = 1gb                   # bad
proxy.pool_sise = 1                                   # bad
CONF
my @lines = split(/^/, $checked);
put('shop.conf', $checked);
(undef, $mistakes) = run_command(\@bundle);
is_deeply([ $mistakes =~ /shop.conf, line (\d+)/g ], [ grep { $lines[ $_ - 1 ] =~ /# bad/ } 1 .. @lines ], 'bad rules and values are reported with their lines');
like($mistakes, qr/method "scrm".*Available values: .*strict/s, "the server's explanations are shown");
unlike($mistakes, qr/hunter2/, 'a refused value is not shown');
put('shop.conf', $example . "settings.pgraft.heartbeat_interval = 3s\n");
command_fails_like(\@bundle, qr/line 10: .*election_timeout/, 'settings are also checked against each other');
put('shop.conf', $example . "witnesses = '" . join(',', map { "w$_=10.77.1.$_" } 4 .. 16) . "'\n");
command_fails_like(\@bundle, qr/at most 15 machines/, 'witnesses count towards the limit of voters');
put('shop.conf', 'x' x (16 * 1024 * 1024 + 1));
command_fails_like(\@bundle, qr/"shop.conf" is too large/, 'a huge file is refused');
put('shop.conf', "work_mem = 4MB\n" x 1_000_000);
command_fails_like(\@bundle, qr/line 101: too many mistakes/, 'a wrong file is not read to its end');
put('shop.conf', join('', map { "settings.a.k$_ = 1\n" } 1 .. 500_000));
command_fails_like(\@bundle, qr/line 2001: a file can have at most 2000 keys/, 'the number of keys is limited');
is_deeply([ glob("$ENV{TMPDIR}/*") ], [], 'the temporary database is removed');
ok(!-e 'secrets', 'a bad file creates nothing');

put('shop.conf', $checked =~ s/^.*# bad\n//mgr);
command_checks_all([qw(pgraftctl bundle shop.conf other/)], 0, [qr/serial number 1/], [qr/\A\z/], 'the other lines are accepted');

my ($fast) = slurp_file("$ENV{PGRAFT_SOURCE}/docs/concepts/failover.md") =~ /^```ini title="fast profile"\n(.*?)^```/ms;
put('shop.conf', $example . $fast);
command_checks_all([qw(pgraftctl bundle shop.conf other/)], 0, [], [qr/\A\z/], 'the lines for a faster failover are accepted');

# without settings, no further command needs a temporary database
$example =~ s/^settings.*\n//m;
put('shop.conf', $example =~ s/^proxy.pool_mode.*\n//mr);
command_checks_all([qw(pgraftctl bundle shop.conf other/)], 0, [], [qr/\A\z/], 'a new cluster needs no pool mode');
put('other/manifest', slurp_file('other/manifest') =~ s/^default_pool_mode.*\n//mr);
command_checks_all([qw(pgraftctl bundle shop.conf other/)], 0, [], [qr/"apply" will refuse.*"proxy.pool_mode = session"/s],
	'bundle asks a cluster of release 1.6 for its pool mode');
for my $line ('proxy.pool_mode = transaction', 'proxy.enabled = off')
{
	put('shop.conf', $example =~ s/^proxy.*\n//mgr . "$line\n");
	command_checks_all([qw(pgraftctl bundle shop.conf other/)], 0, [], [qr/\A\z/], "there is no warning with $line");
}

put('shop.conf', $example);
command_like(\@bundle, qr/db3.bundle is for member 3 .*serial number 1\./s, 'the example gives three bundles');
my %first = secrets();
is((run_command([qw(tar -xOf secrets/db2.bundle shop.conf)]))[0] . "\n", $example, 'a bundle is a tar file with the cluster file');
is(join(' ', grep { /key$/ && index($first{'db2.bundle'}, $first{$_}) >= 0 } sort keys %first),
	'members/db2.key proxies/front.key', 'a bundle has no key of a CA or of another member');
is_deeply([ grep { !/crt$/ && (stat "secrets/$_")[2] & oct(77) } keys %first ], [], 'only the owner can read the secrets');
command_ok(\@bundle, 'the command can be repeated');
is(changed(), '', 'a second run changes nothing');

command_like([ @bundle, '--renew' ], qr/serial number 2\./, 'a renewal gives new bundles');
is(changed(), join(' ', grep { !/key$|password$/ } sort keys %first), 'a renewal keeps keys and passwords');
put('old-ca.crt', $first{'members/ca.crt'});
put('old.crt', $first{'members/db1.crt'});
command_ok([qw(openssl verify -CAfile old-ca.crt secrets/members/db1.crt)], 'the old CA file accepts a renewed certificate');
command_ok([qw(openssl verify -CAfile secrets/members/ca.crt old.crt)], 'the renewed CA accepts an old certificate');

put('shop.conf', $example =~ s/db1=10.77.0.1/a=10.77.0.9/r);
command_checks_all(\@bundle, 0, [qr/a.bundle is for member 4 .*db2.bundle is for member 2 /s], [qr/\A\z/], 'ids do not follow the list');

my ($sites) = slurp_file("$ENV{PGRAFT_SOURCE}/docs/deploy/second-site.md") =~ /^```ini\n(.*?)^```/ms;
my $two_sites = $example =~ s/^(?:members|proxy.address).*\n//mgr . $sites . "applications.CRM.networks = all\n";
%first = secrets();
put('shop.conf', $two_sites);
command_checks_all(\@bundle, 0, [qr/application.crm.password/], [qr/\A\z/], 'a second site and application are accepted');
command_like([qw(openssl x509 -noout -checkip 10.88.0.101 -in secrets/proxies/front.crt)], qr/does match/,
	"the proxies' certificate gets the new virtual IP unasked");
is(join(' ', grep { $first{$_} && !/bundle|manifest/ } split(' ', changed())), 'proxies/front.crt', 'no other secret changes');
ok(index(slurp_file('secrets/db6.bundle'), slurp_file('secrets/application.crm.password')) >= 0, 'the bundles have the new password');
put('shop.conf', $two_sites . "applications.shob.database = shop\n");
command_fails_like(\@bundle, qr/line \d+: application "shob" has no networks/, 'a named application must say from where it connects');
put('shop.conf', $two_sites . "hba = 'hostssl all all 10.9.0.0/16 scram-sha-256'\n");
command_fails_like(\@bundle, qr/line \d+: .* role "shop" from outside its networks\n.*"application.networks"/,
	"a rule for all roles cannot override an application's networks");
put('shop.conf', $two_sites . "members.db2.settings.pgraft.failover_priorty = 1\n");
command_fails_like(\@bundle, qr/Did you mean "pgraft.failover_priority"/, "a typo in a member's setting is named");
put('shop.conf', $two_sites =~ s/db2, db3/db2/r =~ s/'db5, db6'/'db3, db5, db6'/r);
command_checks_all(\@bundle, 0, [], [qr/cannot fail over.*standby site do not count/s], 'only the first site counts for a failover');

unlink(glob('secrets/*/ca.key'));
%first = secrets();
command_ok(\@bundle, 'certificates are accepted without the key of their CA');
command_fails_like([ @bundle, '--renew' ], qr/no key of a CA/, 'those cannot be renewed');
put('shop.conf', $example =~ s/cluster = shop/cluster = other/r);
command_fails_like(\@bundle, qr/belong to cluster "shop"/, 'another cluster cannot use these secrets');
put('shop.conf', $example);
put('secrets/backup.secrets', "# S3\r\nhunter2\r\n");
command_fails_like(\@bundle, qr/\A(?!.*hunter2).*backup.secrets, line 2/s, 'a bad line of secrets is reported without its text');
is(changed(), 'backup.secrets', 'these commands have changed nothing');
unlink('secrets/manifest');
command_fails_like(\@bundle, qr/records the members' ids/, 'a lost manifest does not lead to new ids');

put('cut.bundle', substr($first{'db2.bundle'}, 0, 3000));
command_fails_like([ qw(pgraftctl apply --check), $_ ], qr/not a valid bundle/, "apply refuses $_") for qw(cut.bundle shop.conf secrets);
command_fails_like([qw(pgraftctl apply --check secrets/db2.bundle)], qr/this command (needs|must be run as root)/, 'apply says what it needs');
chdir('/');
done_testing();

sub put
{
	my ($path, $text) = @_;

	unlink($path);
	return append_to_file($path, $text);
}

sub secrets
{
	return map { (s{^secrets/}{}r => slurp_file($_)) } grep { -f } glob('secrets/* secrets/*/*');
}

sub changed
{
	my %now = secrets();

	return join(' ', grep { $now{$_} ne ($first{$_} // '') } sort keys %now);
}
