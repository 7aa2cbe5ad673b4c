# Copyright (c) 2026, pgraft contributors

# No command starts or changes a member that another one has left unfinished.  test/gate/answers.txt has all
# answers.  This file checks that the commands ask, and that real files lead to those conditions.

use strict;
use warnings FATAL => 'all';

use Fcntl qw(:flock);
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('gate');
my @server = ('-D', $data{2});
my %commands = (
	(map { $_ => [ $_, @server ] } qw(start run)),
	(map { $_ => [ $_, @server, '--yes' ] } qw(rejoin recover restore adopt leave upgrade)),
	init => [ 'init', member_options(2) ],
	join => [ 'join', member_options(2), '--from', "host=$sockets port=$port{1} dbname=postgres" ]);

sub all_refuse
{
	my ($state, $message, @names) = @_;
	my $log = -s "$data{2}.log";

	refused($commands{$_}, 1, $message, "$_ with $state") for @names;
	is(-s "$data{2}.log", $log, "no server was started with $state");
	return;
}

# Adds text to a file while the commands run.
sub all_refuse_file
{
	my ($suffix, $text, @expected) = @_;
	my $path = "$data{2}$suffix";
	my $size = -s $path;

	append_to_file($path, $text);
	all_refuse(@expected);
	succeeds([ 'stop', @server ], qr/is stopped/, "stop with $expected[0]");
	($size ? truncate($path, $size) : unlink($path)) or die "could not restore \"$path\": $!\n";
	return;
}

sub upgrade_journal
{
	my ($state) = @_;

	return "state $state\nfollows yes\npaused no\n" . join('', map { "$_ $directory/new\n" }
		  qw(new_directory bindir old_bindir old_major major mode user old_unit unit configuration new_configuration consensus new_consensus));
}

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ @{ $commands{join} }, '--role', 'learner' ], qr/streams from/, 'join');

my @restart = ('restart', '-d', $cluster->connection(1), '--yes', 2);
append_to_file("$data{2}/postgresql.auto.conf", "shared_preload_libraries = ''\n");
refused(\@restart, 1, qr/without HA mode/, 'restart with an unmet claim');
ok(-e "$data{2}/postmaster.pid", 'a server that could not start again keeps running');
system_or_bail('pg_ctl', 'restart', @server, '-l', "$data{2}.log", '-o', '--shared-preload-libraries=pgraft');
$cluster->wait_until('the member streams again', sub { $cluster->query(1, q{SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'}) });
succeeds(\@restart, qr/restart/i, 'restart of a server whose command line meets the claim');
truncate("$data{2}/postgresql.auto.conf", 0) or die "could not truncate postgresql.auto.conf: $!\n";
succeeds([ 'stop', @server ], qr/is stopped/, 'stop');

my @starters = qw(start rejoin recover restore);
all_refuse_file('.leave', "standby\n", 'an unfinished leave', qr/begun to leave.*leave -D/s, @starters, qw(run init adopt upgrade));
all_refuse_file('.leave', '', 'an empty journal of leave', qr/leave" is damaged/, @starters, qw(run init adopt leave upgrade));
all_refuse_file('.upgrade', upgrade_journal($_), "an upgrade at step $_", qr/has begun.*upgrade -D/s, @starters, qw(init join adopt leave)) for 1, 2;
all_refuse_file('.upgrade', upgrade_journal(4), 'an unfinished rollback', qr/upgrade --back -D/, @starters);
all_refuse_file('.upgrade', upgrade_journal(1) . "later yes\n", 'a newer journal of upgrade', qr/"later" is unknown/, @starters, qw(run init join upgrade));
all_refuse_file('.join', "--later yes\n", 'a newer journal of join', qr/"later" is unknown/, qw(init join));
all_refuse_file('.pgraft/rejoin', "begun\n", 'an unfinished rewind', qr/was interrupted.*rejoin -D/s, qw(start recover restore));
all_refuse_file('/postgresql.auto.conf', "shared_preload_libraries = ''\n", 'an unmet claim', qr/without HA mode/, @starters, 'run');
all_refuse_file('/postgresql.conf', "include 'missing'\n", 'a missing include', qr/could not read the conf/, @starters, qw(init join adopt leave));

my $control = "$data{2}/global/pg_control";
rename($control, "$control.old") or die "could not rename pg_control: $!\n";
all_refuse_file('.upgrade', upgrade_journal(3), 'a finished upgrade', qr/upgrade has replaced/, @starters, qw(init adopt));
rename("$control.old", $control) or die "could not rename pg_control: $!\n";

mkdir("$data{2}/pgsql_tmp.half") or die "could not create a partial copy: $!\n";
open(my $lock, '>>', "$data{2}.lock") or die "could not open the lock: $!\n";
flock($lock, LOCK_EX) or die "could not take the lock: $!\n";
all_refuse('a repair under way', qr/is working on/, @starters, qw(run init join));
close($lock) or die "could not release the lock: $!\n";
ok(-d "$data{2}/pgsql_tmp.half", 'no command removes the copy of a repair that is under way');
succeeds($commands{start}, qr/is running/, 'start with a partial copy');
ok(!-e "$data{2}/pgsql_tmp.half", 'start removes an abandoned copy');

# pgraftctl runs the programs next to it, so a copy of it can have a "postgres" that records its arguments
my ($programs) = run_command([ 'pg_config', '--bindir' ]);
my $counting = "$directory/bin";
mkdir($counting) or die "could not create \"$counting\": $!\n";
system_or_bail('cp', "$programs/pgraftctl", $counting);
append_to_file("$counting/postgres", qq{#!/bin/sh\necho "\$*" >>"$directory/calls"\nexec "$programs/postgres" "\$@"\n});
chmod(0755, "$counting/postgres") or die "could not make the script executable: $!\n";
system_or_bail('ln', '-s', (grep { !m{/(?:postgres|pgraftctl)$} } glob("$programs/*")), $counting);
command_ok([ "$counting/pgraftctl", @{ $commands{rejoin} }, '--force', '--no-start' ], 'rejoin clones a running member');
my %reads;
$reads{$_}++ for slurp_file("$directory/calls") =~ / -C (\S+)/g;
note(explain(\%reads));
ok($reads{'pgraft.data_dir'}, 'the reads of settings are counted');
is_deeply([ grep { $reads{$_} > 2 } sort keys %reads ], [], 'rejoin reads no setting more than twice');

succeeds($commands{join}, qr/streams from/, 'join of the stopped member');
succeeds($commands{leave}, qr/ordinary PostgreSQL/, 'leave');
all_refuse('a finished leave', qr/is not a member/, qw(rejoin recover restore));
append_to_file("$data{2}.leave", "standby\n");
all_refuse('a leave that has promoted the server', qr/begun to leave/, @starters, qw(run init adopt));
succeeds($commands{leave}, qr/ordinary PostgreSQL/, 'the command of that hint');

# A bad line in pg_hba.conf ends this join at its start, when the server has the settings of a member again.
append_to_file("$data{2}.leave", "standby\n");
append_to_file("$data{2}/pg_hba.conf", "nonsense\n");
refused($commands{join}, 1, qr/could not start/, 'join of a server that cannot start');
ok(!-e "$data{2}.leave", 'an unfinished join has replaced the unfinished leave');
all_refuse('an unfinished join', qr/begun to join/, 'init');

system_or_bail('rm', '-r', $data{2});
append_to_file("$data{2}.leave", "standby\n");
append_to_file("$data{2}.upgrade", upgrade_journal(1));
succeeds([ @{ $commands{init} }, '--cluster-id', 'other' ], qr/is the primary/, 'init with the journals of removed data');
done_testing();
