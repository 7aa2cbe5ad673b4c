# Copyright (c) 2026, pgraft contributors

# A restore warns before it asks if its target is in a period in which the primary's clock was wrong, also
# when no server runs.  A machine whose clock is ahead expires no backups.

use strict;
use warnings FATAL => 'all';

use POSIX qw(strftime);
use PgraftBackups;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $WARNING = qr/primary's clock was wrong.*member 1 was up to 10 min behind.*--target-xid.*drops --since/s;

require_pgbackrest();
set_up('wrong_clock');
$cluster->expect_failovers(crash => 'any', operator => 'any');
$cluster->set_clock(1, 0);
form_with_backups(3, 'repo1-retention-full' => 1);
$cluster->query(1, 'SELECT pgraft_pause()');
system_or_bail(qw(pg_ctl stop -s -D), $data{1});
with_clock(sub { system_or_bail(qw(pg_ctl start -s -D), $data{1}, '-l', "$data{1}.log") });
$cluster->wait_stable(primary => 1);
like(back_up(1), qr/^0 /, 'a backup');

$cluster->set_clock(1, -600);
$cluster->eventually_is(2, q{SELECT pgraft_kv_get('pgraft/clock/periods') ~ 'last 0'}, 't', 'the period begins');
my $during = next_second(2);
$cluster->set_clock(1, 0);
$cluster->eventually_is(2, q{SELECT pgraft_kv_get('pgraft/clock/periods') ~ 'last [1-9]'}, 't', 'the period ends');
my $after = $cluster->query(2, q{SELECT t FROM to_timestamp(substring(pgraft_kv_get('pgraft/clock/periods'), 'last (\d+)')::bigint + 1) t,
	pg_sleep_until(t + '1 s')});

like(restore_to($during), qr/$WARNING.*--yes/s, 'a restore warns of a target by the right clock, before it asks');
like(restore_to(strftime('%F %T+00', gmtime(time() - 400))), $WARNING, 'and of one by the wrong clock');
unlike(restore_to($after), qr/primary's clock/, 'but not of a later one');
like((pgraftctl(qw(scratch open), "$sockets/scratch", '-D', $data{2}, '--target-time', $during, qw(--backup none)))[2], $WARNING,
	'so does a scratch server');

fast_clock();

system_or_bail(qw(pg_ctl stop -s -m immediate -D), $data{$_}) for 1 .. 3;
like(restore_to($during), $WARNING, 'a restore warns although no server runs');
append_to_file("$data{2}/recovery.signal", '');
append_to_file("$data{2}/postgresql.auto.conf", "recovery_target_time = '$during'\n");
like((pgraftctl(qw(restore -D), $data{2}))[2], qr/$WARNING.*--yes/s, "so does one with the administrator's own target");
done_testing();

# Calls a function whose programs have the clock of member 1.
sub with_clock
{
	my ($function) = @_;
	local %ENV = (%ENV, %{ $cluster->{environment}{1} });

	return $function->();
}

# Returns the messages of a restore that nobody confirms.
sub restore_to
{
	my ($time) = @_;

	return (on_member(2, sub { pgraftctl(qw(restore -D), $data{2}, '--target-time', $time) }))[2];
}

sub fast_clock
{
	$cluster->set_clock(1, 3600);
	$cluster->eventually_is(1, q{SELECT code FROM pgraft_health WHERE check_name = 'clocks'}, 'clocks_differ', 'the primary is ahead');
	like(with_clock(sub { back_up(1) }), qr/keeping all backups, because this machine's clock is 60 min ahead/, 'its job expires nothing');
	is(scalar(my @labels = backups(1)), 2, 'the backup from before stays');
	return;
}
