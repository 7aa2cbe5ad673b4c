# Copyright (c) 2026, pgraft contributors

# pgraftctl treats a cluster of postgresql-common as pg_ctlcluster does.  The server gets the same
# variables.  Under "pgraftctl run --cluster" or under systemd, it stays stopped after a shutdown, and is
# still restarted after a crash.  Any other supervisor says that it undoes the shutdown.
#
# The test has its own /etc/postgresql and /var/lib/postgresql, in a mount namespace.

use strict;
use warnings FATAL => 'all';

use PgraftDebian;
use Test::More;

# Before PostgreSQL::Test::Utils redirects our output.
BEGIN { PgraftDebian::enter() if !$ENV{PGRAFT_IN_NETWORK}; }

use PgraftCtl qw(:DEFAULT %run);
use PgraftEventually;
use PostgreSQL::Test::Utils;

my $version = PgraftDebian::major();
my $configuration = "/etc/postgresql/$version/shop";
my @shop = ('--cluster', "$version/shop");

set_up('debian_cluster');
$cluster->expect_failovers(crash => 'any');
$sockets = '/var/run/postgresql';
$data{1} = "/var/lib/postgresql/$version/shop";
$ENV{PGUSER} = $user;

system_or_bail('pg_createcluster', '-p', $port{1}, $version, 'shop', '--', '--no-sync');
append_to_file("$configuration/environment", <<'END' . join('', map { "MY_$_ = $_\n" } 1 .. 10));
MY_PLAIN = 3ab/c+d.e    # a comment
  my_lower 'it''s $HOME # \'a\' \\ \n'
MY_EMPTY = ''
MY_TWICE = first
include 'keys'
END
append_to_file("$configuration/keys", "MY_TWICE='second'\r\n");
pg_ctlcluster('start');
succeeds([ 'adopt', @shop, '--port', $consensus_port{1}, '--yes' ], qr/./, 'adopt');
my $wanted = variables();
is(scalar(keys %$wanted), 15, 'pg_ctlcluster passes the variables of the file, and LANG');

pg_ctlcluster('stop');
succeeds([ 'start', '-D', $data{1} ], qr/is running/, 'start');
is_deeply(variables(), $wanted, 'pgraftctl start passes the same variables');

supervise(@shop);
pg_ctlcluster('stop');
stays_stopped('a server that was taken over');

append_to_file("$configuration/keys", "export MY_SHELL=1\n");
supervise(@shop);
is_deeply(variables(), $wanted, 'pgraftctl run passes the same variables');
like($cluster->said(1), qr/ignoring line 2 of ".*keys"/, 'pgraftctl run warns of a line that it cannot read');
system_or_bail('sed', '-i', '/^export/d', "$configuration/keys");

# as systemd does after a failed start of postgresql@.service
unlink("/var/run/postgresql/$version-shop.pid") or die "could not remove the PID file: $!\n";
eventually(sub { -e "/var/run/postgresql/$version-shop.pid" ? slurp_file("/var/run/postgresql/$version-shop.pid") : '' },
	$cluster->postmaster(1) . "\n", 'the supervisor restores the PID file on which postgresql-common relies');

comes_back('a killed server', sub { kill('KILL', $cluster->postmaster(1)); });
comes_back('a server that pg_ctlcluster restarts', sub { pg_ctlcluster('restart'); });
comes_back('a killed server that was taken over', sub { kill('KILL', $cluster->postmaster(1)); });

# An upgrade can fail and be rolled back before the supervisor sees that it has stopped the server.
append_to_file("$data{1}.upgrade", "state 0\nfollows no\npaused no\n" . join('', map { "$_ \n" }
	qw(new_directory bindir old_bindir old_major major mode user old_unit unit configuration new_configuration consensus new_consensus)));
comes_back('a server whose upgrade is being undone', sub { pg_ctlcluster('stop'); });
unlink("$data{1}.upgrade") or die "could not remove the journal: $!\n";

pg_ctlcluster('stop', '-m', 'immediate');
stays_stopped('an immediate shutdown');

{
	local $ENV{NOTIFY_SOCKET} = "$directory/notify";
	supervise('-D', $data{1});
}
pg_ctlcluster('stop');
stays_stopped('a data directory under systemd');

supervise(@shop);
pg_ctlcluster('stop');
succeeds([ 'start', @shop ], qr/is running/, 'start directly after pg_ctlcluster stop');

supervise('-D', $data{1});
comes_back('a stopped server outside a service', sub { pg_ctlcluster('stop'); });
like($cluster->said(1), qr/hint: To keep the server stopped, run: \S*pgraftctl stop -D/, 'a supervisor that undoes a shutdown says so');
$cluster->stop_run(1, 'TERM');
done_testing();

sub pg_ctlcluster
{
	my ($action, @options) = @_;

	system_or_bail('pg_ctlcluster', @options, $version, 'shop', $action);
	return;
}

# Returns the variables of the server that come from postgresql-common.
sub variables
{
	$cluster->wait_primary;
	return { slurp_file('/proc/' . $cluster->postmaster(1) . '/environ') =~ /(?:^|\0)(my_\w+|LANG)=([^\0]*)/gi };
}

# Waits until the supervisor has logged a new server after the first $seen bytes, and that server is the primary.
sub await_supervised
{
	my ($seen) = @_;

	$cluster->wait_until('the supervisor has a server', sub { substr($cluster->said(1), $seen) =~ /(?:starting|taking over) the server/ });
	$cluster->wait_primary;
	return;
}

sub supervise
{
	my (@options) = @_;
	my $seen = length($cluster->said(1) // '');

	$run{1} = $cluster->launch(1, 'pgraftctl', 'run', @options);
	await_supervised($seen);
	return;
}

sub comes_back
{
	my ($name, $action) = @_;
	my $seen = length($cluster->said(1));

	$action->();
	await_supervised($seen);
	ok($cluster->supervised(1), "$name runs under its supervisor again");
	return;
}

sub stays_stopped
{
	my ($name) = @_;

	$cluster->wait_until('the supervisor exits or starts the server', sub { !$cluster->supervised(1) || -e "$data{1}/postmaster.pid" });
	is($?, 0, "$name: the supervisor exits with code 0");
	ok(!-e "$data{1}/postmaster.pid", "$name: the server stays stopped") or die "the later steps need a stopped server\n";
	return;
}
