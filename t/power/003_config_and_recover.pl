# Copyright (c) 2026, pgraft contributors

# The power of all members is cut during "config set" and "recover", and right after each.  What has
# succeeded stays, and the same command completes the rest.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftPowerCuts;
use PostgreSQL::Test::Utils;
use Test::More;

PgraftPowerCuts::begin('commands');
form_cluster(1 .. 3);

my $megabytes = 10;
at_each_cut(
	'config set',
	sub {
		my ($step, $name) = @_;
		my $primary = $cluster->wait_stable;
		my $value = ++$megabytes . 'MB';
		my @set = ('config', 'set', '--yes', '-D', $data{$primary}, "work_mem=$value");
		my $steps = cut_during($primary, $step, \@set, 1 .. 3);

		boot(1 .. 3);
		check_rows($name, 1 .. 3);
		is((pgraftctl(@set))[0], 0, "$name: the same command succeeds") if $step > 0;
		$cluster->eventually_is($_, 'SHOW work_mem', $value, "$name: member $_ has the value") for 1 .. 3;
		return $steps;
	});

at_each_cut(
	'recover',
	sub {
		my ($step, $name) = @_;

		form_cluster(1, 2);
		my $id = $cluster->wait_primary;

		power_off(3 - $id);
		my @recover = ('recover', '--yes', '-D', $data{$id});
		$cluster->wait_until('the member has lost its majority', sub { ($cluster->ask($id, 'SELECT pgraft_is_primary()') // '') eq 'f' });
		my $steps = cut_during($id, $step, \@recover, $id);

		boot($id);
		$cluster->wait_until('the server answers', sub { $cluster->ask($id, 'SELECT 1') });
		$cluster->wait_until("$name: the cluster has a primary, or the same command makes one",
			sub { ($cluster->ask($id, 'SELECT pgraft_is_primary()') // '') eq 't' || ($step > 0 && (pgraftctl(@recover))[0] == 0) });
		check_rows($name, $id);
		return $steps;
	});
done_testing();
