# Copyright (c) 2026, pgraft contributors

# A release runs the manual's image with an extension and a locale.  It has checksums, archives
# asynchronously, follows a change of the superuser's Secret, and gets larger volumes as the chart says.

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(encode_json);
use PgraftCommands;
use PgraftEventually;
use PgraftKubernetes;
use Test::More;

my $shop = PgraftKubernetes->new('maintained');
my $image = 'localhost/pgraft:extended';
my %repository = (claimName => 'backups', options => { 'archive-async' => \1, 'process-max' => 2 });

subtest installation => \&installation;
subtest "the superuser's password" => \&password;
subtest 'larger volumes' => \&volumes;
subtest 'asynchronous archiving' => \&archiving;
subtest 'no checksums' => \&no_checksums;
done_testing();

sub installation
{
	$shop->create_claim('backups');
	$shop->helm('install', {
			image => $image, initOptions => ['--locale=en_US.UTF-8'], application => { role => 'shop' },
			members => { storage => { size => '1Gi' } }, proxy => { count => 1, poolMode => 'transaction' }, backup => \%repository });
	$shop->await_setup;
	is($shop->sql($_, 'SHOW data_checksums'), 'on', "$_ has checksums") for $shop->members;
	is($shop->ask(q{SELECT 'a' < 'B'}), 't', 'the database sorts by the added locale');
	$shop->in($shop->primary, qw(psql -X shop -c), 'CREATE EXTENSION vector');
	is($shop->ask(q{CREATE TABLE orders AS SELECT '[1]'::vector}), 'SELECT 1', 'the added extension works');
	return;
}

sub password
{
	my $password = q{it's a:\ $ecret};
	my ($lost, $other) = $shop->standbys;
	my $uid = $shop->uid($other);

	set_secret("\x{FEFF}$password\r\n");
	$shop->lose_volumes($lost);
	eventually(sub { $shop->log_of($lost) }, qr/refuses the superuser's password/,
		'before the upgrade, a member with a lost volume says why it cannot join');
	$shop->upgrade({ settings => { max_connections => 120 } });
	$shop->await_setup;
	ok(logs_in($password),
		'an upgrade applies the Secret, also together with a restart, and the member joins');
	is(($shop->try_in($_, qw(pgraftctl check)))[0], 0, "$_ logs in to the others") for $shop->members;
	is($shop->uid($other), $uid, 'the other pods keep running');
	unlike($shop->log_of($_), qr/\$ecret/, "the log of $_ does not have the password")
	  for $shop->members, 'job/' . $shop->setup_job->{metadata}{name};

	$shop->sql($shop->primary, q{ALTER ROLE postgres PASSWORD 'manual'});
	$shop->upgrade({});
	like($shop->setup_failure, qr/cannot log in with the password of the Secret.*No member can join/s,
		'the Job fails if the role has another password than the unchanged Secret');
	set_secret('');
	$shop->upgrade({});
	like($shop->setup_failure, qr/has no password/, 'the Job refuses an empty password');
	ok(logs_in('manual'), "neither has changed the administrator's password");
	set_secret('manual');
	return;
}

# The node's volumes have a fixed size, so this checks the claims.
sub volumes
{
	my %values = (members => { storage => { size => '5Gi' } });
	my $sizes = sub { $shop->run(qw(get pvc -l app=pgraft -o jsonpath={..requests.storage})) };
	my @uids = map { $shop->uid($_) } $shop->members;
	my (undef, $said) = $shop->try_helm('upgrade', \%values, '--reuse-values');

	like($said, qr/members.storage.size is 5Gi, but the StatefulSet has 1Gi/,
		'the chart notices the new size');
	must(qw(kubectl patch storageclass local -p), '{"allowVolumeExpansion": true}');
	$shop->under_load('the printed procedure', sub {
			must('sh', '-c', $_) for $said =~ /^ +(kubectl .*)$/mg;
			$shop->upgrade(\%values);
			$shop->await_setup;
		});
	is($sizes->(), '5Gi 5Gi 5Gi', 'the existing claims have the new size');
	is_deeply([ map { $shop->uid($_) } $shop->members ], \@uids, 'no pod was replaced');
	$shop->lose_volumes($shop->primary);
	$shop->settle;
	is($sizes->(), '5Gi 5Gi 5Gi', 'a replaced claim has the new size');
	return;
}

sub archiving
{
	my $primary = $shop->primary;

	$shop->ask(q{INSERT INTO orders VALUES ('[2]')});
	$shop->in($primary, qw(pgbackrest check));

	# pgBackRest writes the status file after the check has seen the segment
	eventually(sub { $shop->in($primary, qw(ls /var/spool/pgbackrest/archive/main/out)) }, qr/[.]ok$/m,
		'after a change of primary, WAL is archived through the spool directory');
	eventually(sub { $shop->sql($primary, q{SELECT code FROM pgraft_health WHERE status <> 'ok'}) }, '',
		'the cluster is healthy');
	install_single('restored', restore => { %repository, mode => 'copy', path => '/maintained/pgraft' });
	is($shop->in('restored-0', qw(psql -XAt shop -c), 'SELECT count(*) FROM orders'), 2,
		'a restore with the same options has all rows');
	must(qw(helm uninstall -n maintained pgraft restored));
	return;
}

sub no_checksums
{
	install_single('plain', initOptions => ['--no-data-checksums'], backup => { claimName => 'backups' });
	is($shop->sql('plain-0', 'SHOW data_checksums'), 'off', 'the values can decline checksums');
	install_single('copy', restore => { mode => 'copy', claimName => 'backups', path => '/maintained/plain' });
	is($shop->sql('copy-0', 'SHOW data_checksums'), 'off', 'a restored cluster is like its backup');
	return;
}

sub install_single
{
	my ($name, %values) = @_;
	my $text =
	  encode_json({ image => $image, members => { count => 1 }, proxy => { enabled => \0 }, %values });

	return must(\$text, qw(helm install -n maintained --wait --wait-for-jobs -f -), $name, CHART);
}

sub set_secret
{
	my ($password) = @_;

	return $shop->run(qw(patch secret pgraft -p), encode_json({ stringData => { password => $password } }));
}

sub logs_in
{
	my ($password) = @_;
	my @login = ('env', "PGPASSWORD=$password", qw(psql -Xw -h localhost -c), '');

	return ($shop->try_in($shop->primary, @login))[0] == 0;
}
