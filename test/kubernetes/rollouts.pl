# Copyright (c) 2026, pgraft contributors

# An upgrade or a rollback completes if its settings need the new pods, if the new pods need its settings,
# and if each needs the other.

use strict;
use warnings FATAL => 'all';

use PgraftCommands;
use PgraftKubernetes;
use Test::More;

my $shop = PgraftKubernetes->new('rollouts');
my %values = (image => IMAGE, application => { role => 'shop' }, proxy => { count => 1, poolMode => 'transaction' });
my %vector = (image => 'localhost/pgraft:extended',
	settings => { shared_preload_libraries => 'pgraft,vector', 'hnsw.ef_search' => 50 });

subtest 'a library' => \&library;
subtest 'probes with TLS, and a file that moves' => \&probes_and_file;
subtest 'a single member' => \&single_member;
done_testing();

sub library
{
	$shop->helm('install', \%values);
	$shop->await_setup;
	$shop->in('pgraft-0', qw(pgraftctl config set --yes work_mem=7MB));
	$shop->upgrade(\%vector);
	$shop->await_setup;
	has_settings($shop, %{ $vector{settings} });

	must(qw(helm rollback pgraft 1 -n rollouts));
	$shop->await_setup;
	has_settings($shop, shared_preload_libraries => 'pgraft', work_mem => '7MB');
	is($shop->sql('pgraft-0', 'SELECT name FROM pgraft_common_settings()'), 'work_mem',
		"the rollback has reset all settings but the administrator's");
	return;
}

sub probes_and_file
{
	for my $directory (qw(/first /second))
	{
		my %settings = ('pgraft.http_ssl' => 'on', ssl_ca_file => "$directory/ca.crt");
		my %members =
		  (probeScheme => 'HTTPS', extraVolumeMounts => [ { name => 'secrets', mountPath => $directory } ]);

		$shop->under_load("an upgrade with a file in $directory", sub {
				$shop->upgrade({ settings => \%settings, members => \%members });
				$shop->await_setup;
			});
		has_settings($shop, %settings);
	}
	must(qw(helm uninstall pgraft -n rollouts));
	return;
}

# No other member can change the settings.
sub single_member
{
	my $single = PgraftKubernetes->new('single');

	$single->{count} = 1;
	$single->helm('install', { %values, members => { count => 1 } });
	$single->await_setup;
	$single->upgrade({ %vector, settings => { %{ $vector{settings} }, session_preload_libraries => 'vector' } });
	$single->await_setup;
	has_settings($single, %{ $vector{settings} }, session_preload_libraries => 'vector');

	must(qw(helm rollback pgraft 1 -n single));
	$single->await_setup;
	has_settings($single, shared_preload_libraries => 'pgraft', session_preload_libraries => '');

	$single->upgrade({ settings => { work_mem => 'much' }, members => { podAnnotations => { note => 'new' } } });
	like($single->setup_failure, qr/rejected the values under "settings"/, 'the Job refuses an invalid setting');
	$single->settle;
	is($single->sql('pgraft-0', 'SHOW work_mem'), '4MB', 'the replaced pod runs without it');
	return;
}

sub has_settings
{
	my ($release, %wanted) = @_;

	for my $member ($release->members)
	{
		is_deeply({ map { $_ => $release->sql($member, "SHOW $_") } keys %wanted }, \%wanted,
			"$member has the settings");
	}
	return;
}
