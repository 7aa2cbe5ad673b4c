# Copyright (c) 2026, pgraft contributors

# The power of all members is cut during a major upgrade with prepared standbys, and right after it.  The
# same commands then complete the upgrade, and no row is lost.

use strict;
use warnings FATAL => 'all';

use PgraftBackground;
use PgraftCtl qw(:DEFAULT upgrade_programs);
use PgraftPowerCuts;
use PostgreSQL::Test::Utils;
use Test::More;

PgraftPowerCuts::begin('upgrade');
my ($old_bin, $new_bin) = upgrade_programs();
my ($major) = (run_command([ "$new_bin/postgres", '--version' ]))[0] =~ /PostgreSQL\) (\d+)/;
local $ENV{PATH} = "$old_bin:$ENV{PATH}";

at_each_cut('the upgrade of the primary', sub { upgrade(0, @_) });
at_each_cut('the upgrade of a standby', sub { upgrade(1, @_) });
done_testing();

# One trial, in which the steps of the primary or of a standby count.
sub upgrade
{
	my ($counts_standby, $step, $name) = @_;

	form_cluster(1 .. 3);
	my $primary = $cluster->wait_stable;
	my @standbys = grep { $_ != $primary } 1 .. 3;
	my %old = %data;
	my %upgrade = map { $_ => [ 'upgrade', '--yes', '--no-trial', '-D', $data{$_}, '--to', $new_bin ] } 1 .. 3;
	my %job;
	my $begin = sub {
		my ($id, @more) = @_;
		local %ENV = (%ENV, %{ $cluster->{environment}{$id} });
		return $job{$id} = PgraftBackground->new(@{ $upgrade{$id} }, @more);
	};

	$begin->($_, '--prepare')->prints(qr/Waiting for the upgrade of the primary/) for @standbys;
	my $counted = $counts_standby ? $standbys[0] : $primary;
	my $steps = cut_during($counted, $step, sub { $begin->($primary); return sub { $job{$counted}->has_ended }; }, 1 .. 3);

	is($job{$counted}->finish, 0, "$name: the upgrade has succeeded") if $step == 0;
	$_->finish for values %job;

	# with one version of PostgreSQL, a supervisor would clone a standby before the operator upgrades it
	boot($primary);
	pgraftctl('start', '-D', $old{$_}) for @standbys;
	pgraftctl('start', '-D', "$old{$_}-$major") for grep { -e "$old{$_}-$major.pgraft" } @standbys;

	# each member may need another one to be back first
	my @left = (@standbys, $primary);
	my $said;
	$cluster->wait_until(
		sub { "$name: the same commands upgrade the members (@left): $said" },
		sub {
			@left = grep { (my $status, undef, $said) = pgraftctl(@{ $upgrade{$_} }, '--timeout', 20); $status != 0 } @left;
			return !@left;
		},
		180);
	$data{$_} = "$old{$_}-$major" for 1 .. 3;
	check_rows($name, 1 .. 3);
	return $steps;
}
