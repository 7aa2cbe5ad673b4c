# Copyright (c) 2026, pgraft contributors

# Silent members cost a command one short wait in all, and are named as unknown.  A slow member is awaited.
#
# The limits are wide, for a busy machine.  Without the shared wait, each command here takes 30 s or more.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;

use IO::Socket::INET;
use IPC::Run;
use PgraftCluster;
use PgraftSystem qw(exit_code);
use Test::More;
use Time::HiRes qw(time);

use constant LIMIT_SECONDS => 15;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 5, network => 1);
$cluster->form;
$cluster->let_primary_lead;
my @first = hosts(1);

$cluster->node(3)->append_conf('postgresql.conf', "pre_auth_delay = 3\n");
$cluster->node(3)->reload;
$cluster->eventually_is(3, 'SHOW pre_auth_delay', '3s', 'logins to member 3 are slow');
check('a slow member',
	[ [ qw(config show work_mem), hosts(3, 1) ], 0, qr/\A(?!.*could not connect)/s ],
	[ [ qw(list), hosts(3) ], 0, qr/node3/ ]);
$cluster->node(3)->append_conf('postgresql.conf', "pre_auth_delay = 0\n");
$cluster->node(3)->reload;

# Nobody has noticed yet that these two are silent.
$cluster->freeze_all(4);
$cluster->cut(5);
my $both = qr/could not connect to member 4\n.*does not answer.*could not connect to member 5\n.*does not answer/s;
my @listeners = map { IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 50) // die "could not listen: $!\n" } 1 .. 10;
my @many = ('-d', 'dbname=postgres host=' . '127.0.0.1,' x @listeners . $cluster->address(1)
	  . ' port=' . join(',', (map { $_->sockport } @listeners), $cluster->node(1)->port));

check('two silent members',
	[ [ qw(config set work_mem=6MB), @first ], 0, qr/$both.*member 5 applies the change as soon as it can/s ],
	[ [ qw(hba add --yes), 'host all all 192.0.2.0/24 reject', hosts(4, 5, 2) ], 0, qr/in effect on the members that answer/ ],
	[ [ qw(check), hosts(5, 4, 1) ], 1, $both ],
	[ [ qw(report), $cluster->tempdir . '/report.tar', @first ], 0, qr/3 of 5 .*node4 [^\n]*does not answer.*node5 [^\n]*does not answer/s ]);
check('silent hosts in a list',
	[ [ qw(list), @many ], 0, qr/node3/ ],
	[ [ qw(kv put key value), hosts(4, 5, 2) ], 0, qr/\A(?!.*error)/s ],
	[ [ qw(join --node-id 6 --cluster-id other -D), $cluster->tempdir . '/new', '--from', (hosts(4, 5, 2))[1] ], 1, qr/belongs to cluster/ ],
	[ [ qw(list), hosts(4, 5) ], 1, qr/does not answer/ ]);
$cluster->thaw(4);
done_testing();

# Returns the options that connect to the first of these members that answers.
sub hosts
{
	my (@ids) = @_;

	return ('-d', 'host=' . join(',', map { $cluster->address($_) } @ids) . ' port=' . join(',', map { $cluster->node($_)->port } @ids));
}

# Runs commands at the same time.  Each is given with its exit code and its output.
sub check
{
	my ($name, @commands) = @_;
	my $began = time();
	my @said;
	my @running = map { IPC::Run::start([ 'pgraftctl', @{ $commands[$_][0] } ], '<', \'', '>&', \$said[$_], IPC::Run::timeout(300)) } 0 .. $#commands;

	for my $i (0 .. $#commands)
	{
		my ($words, $code, $output) = @{ $commands[$i] };

		$running[$i]->finish;
		is(exit_code($running[$i]->full_result), $code, "$name: $words->[0] exits with code $code");
		like($said[$i], $output, "$name: $words->[0] prints the expected output");
		cmp_ok(time() - $began, '<', LIMIT_SECONDS, sprintf('%s: %s has ended after %.1f s', $name, $words->[0], time() - $began));
	}
	return;
}
