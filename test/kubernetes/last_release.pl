# Copyright (c) 2026, pgraft contributors

# The chart and the image of the last release are upgraded under load as the manual says, and can be rolled
# back while pgraft.hold_level is on.  Its cluster has no checksums, and still gains and repairs members.

use strict;
use warnings FATAL => 'all';

use PgraftCommands;
use PgraftKubernetes;
use PgraftSystem qw(slurp);
use Test::More;

my $shop = PgraftKubernetes->new('last');
my $page = slurp('docs/deploy/kubernetes.md');
my $old = last_version();
my %new_values = (image => IMAGE, proxy => { poolMode => 'transaction' });
my ($level, $secrets);

subtest 'the old release' => \&installation;
subtest 'an upgrade and its rollback' => \&rollback;
subtest 'the final upgrade' => \&upgrade;
subtest 'members of a cluster without checksums' => \&more_members;
done_testing();

sub installation
{
	local $shop->{chart} = released_chart(last_release());

	$shop->create_claim('backups');
	$shop->helm('install', {
			image => 'localhost/pgraft:' . last_release(), application => { role => 'shop' },
			members => { storage => { size => '1.5Gi' } }, proxy => { count => 1 },
			initOptions => ['--no-data-checksums'],
			backup => { claimName => 'backups' } });
	$shop->await_setup;
	is($shop->ask('CREATE TABLE orders AS SELECT 1 AS n'), 'SELECT 1', 'the application writes');
	is(releases(), $old, "all members run release $old");
	($level, $secrets) = (level(), $shop->secrets);
	return;
}

sub rollback
{
	type(qr/pgraft.hold_level=on/);

	# a replaced proxy closes its connections
	$shop->run(qw(rollout pause deployment/pgraft-proxy));
	$shop->under_load('an upgrade with --reuse-values',
		sub { $shop->upgrade(\%new_values); $shop->settle });
	$shop->run(qw(rollout resume deployment/pgraft-proxy));
	$shop->await_setup;
	unlike(releases(), qr/^\Q$old\E\b/, 'no member runs the old release');
	is(level(), $level, 'the format version is held');

	must(qw(helm rollback pgraft -n last));
	$shop->await_setup;
	is(releases(), $old, '"helm rollback" brings back the old release');
	is($shop->ask('INSERT INTO orders VALUES (2)'), 'INSERT 0 1', 'the application writes');
	return;
}

sub upgrade
{
	$shop->upgrade(\%new_values);
	$shop->await_setup;
	type(qr/--reset pgraft.hold_level/);
	ok(wait_until('the format version rises', sub { level() > $level }), 'the format version rises');
	is(type(qr/ALTER EXTENSION/), 'ALTER EXTENSION', 'the extension is updated');
	is_deeply($shop->secrets, $secrets, 'the Secrets are the same');
	is(($shop->try_in($shop->primary, qw(pgbackrest check)))[0], 0, 'WAL is still archived');
	like($shop->in($shop->primary, qw(pgraftctl repository check)), qr/belongs to this cluster/,
		'the cluster is still the owner of its repository');
	return;
}

sub more_members
{
	$shop->lose_volumes('pgraft-0');
	$shop->{count} = 4;
	$shop->upgrade({ members => { count => 4 } });
	$shop->await_setup;
	is($shop->in($_, qw(psql -XAt shop -c),
			q{SELECT count(*), current_setting('data_checksums') FROM orders}),
		'2|off', "$_ has the rows, and no checksums")
	  for $shop->members;
	return;
}

# Runs the manual's command that matches, and returns its output.
sub type
{
	my ($pattern) = @_;
	my ($words) = $page =~ /^ +kubectl (exec .*$pattern.*)$/m
	  or die "the manual has no command with $pattern";

	return must('sh', '-c', 'kubectl -n last ' . $words =~ s/PRIMARY/$shop->primary/er);
}

sub level { return $shop->sql($shop->primary, 'SELECT max(cluster_level) FROM pgraft_releases()'); }

sub releases
{
	return $shop->in($shop->primary, qw(psql -XAtc),
		q{SELECT DISTINCT substring(release FROM '\d+[.]\d+') FROM pgraft_releases() ORDER BY 1});
}
