# Copyright (c) 2026, pgraft contributors

# The power is cut during "init" and "join", and right after each.  The same command then completes the
# work.  After a success, a supervisor alone brings the member back.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftPowerCuts;
use PostgreSQL::Test::Utils;
use Test::More;

PgraftPowerCuts::begin('setup');

at_each_cut(
	'init',
	sub {
		my ($step, $name) = @_;

		new_disks(1 .. 3);
		my @init = ('init', member_options(1), '--networks', '127.0.0.0/8');
		my $steps = cut_during(1, $step, \@init, 1);

		succeeds(\@init, qr/[Mm]ember 1/, "$name: the same command") if $step > 0;
		boot(1);
		check_rows($name, 1);
		return $steps;
	});

at_each_cut(
	'join',
	sub {
		my ($step, $name) = @_;

		form_cluster(1, 2);
		my @join = join_command(3);
		my $steps = cut_during(3, $step, \@join, $step > 0 ? 3 : (1 .. 3));

		succeeds(\@join, qr/[Mm]ember 3/, "$name: the same command") if $step > 0;
		boot(1 .. 3);
		check_rows($name, 1 .. 3);
		return $steps;
	});
done_testing();
