# Copyright (c) 2026, pgraft contributors

# Real applications with concurrent clients get the same results at the address of the production page as on
# plain PostgreSQL, except for what the manual lists.  Those without session state also do at a transaction port.
# Runs alone: keepalived has the timers that "apply" gives it.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftApplications;
use PgraftEventually qw(poll);
use PgraftSystem qw(slurp);
use POSIX ();
use Test::More;

use constant TRANSACTION_PORT => 6435;

my $setup = production_setup(name => 'results', proxy_options => [ '--transaction-port', TRANSACTION_PORT ]);
my $cluster = $setup->{cluster};
my $plain = start_plain();
my $primary = $cluster->connection($cluster->wait_stable);
my $pgbouncer = PgraftProxy::pgbouncer_version();

# The manual lists that PgBouncer before 1.20 refuses these startup settings.
my %is_refused = map { $_ => $pgbouncer < 120 } 'schema from server_settings', 'startup options';

compare($_, 'check', 'the production address') for applications();
compare('lib/pq', 'check', 'a transaction port', port => TRANSACTION_PORT);
SKIP:
{
	skip('transaction mode has named prepared statements from PgBouncer 1.21 on', 2) if $pgbouncer < 121;
	compare('PDO', 'commits', 'a transaction port', port => TRANSACTION_PORT);
	compare('ActiveRecord', 'new_column', 'a transaction port', port => TRANSACTION_PORT);
}
done_testing();

# Returns a server without pgraft, with a certificate from the proxies' CA.
sub start_plain
{
	my $server = PgraftCluster->new(%$cluster{qw(area network)}, name => 'plain', plain => 1, nodes => 1);
	my $ca = "$cluster->{directory}/front";

	$server->run('pgraftctl', 'tls', $ca, 'plain=' . $server->address(1));
	$server->start_plain("ssl = on\nssl_cert_file = '$ca/plain.crt'\nssl_key_file = '$ca/plain.key'\n");
	$server->query(1, PgraftProduction::ROLE);
	return $server;
}

# Waits for the end of an application, and returns its results by name.
sub results
{
	my ($run) = @_;
	my $has_ended = poll(sub { waitpid($run->{pid}, POSIX::WNOHANG()) > 0 }, 120);

	return (status => $has_ended ? $? : 'hangs', slurp($run->{output}) =~ /^(.+): (\d+ of \d+)$/mg);
}

sub compare
{
	my ($name, $task, $place, %changes) = @_;
	my $control = start_application($name, $task, $plain->connection(1), %{ $setup->{login} }{qw(user password sslmode sslrootcert)},
		host => $plain->address(1), port => $plain->node(1)->port);
	my $run = start_application($name, $task, $primary, %{ $setup->{login} }, %changes);
	my %expected = results($control);
	my %found = results($run);

	ok(keys %expected > 1 && !grep({ !/^(?:0|(\d+) of \1)$/ } values %expected), "$name has only right results on plain PostgreSQL")
	  or diag(explain(\%expected), substr(slurp($control->{errors}), 0, 2000));
	note("$name at $place, $_: $found{$_}") for sort keys %found;
	for my $result (grep { $is_refused{$_} } sort keys %expected)
	{
		$expected{$result} =~ s/^\d+/0/;
		like(slurp($run->{errors}), qr/^\Q$result\E .*unsupported startup parameter/m, "$name is told why \"$result\" fails");
	}
	is_deeply(\%found, \%expected, "$name has the same results at $place") or diag(substr(slurp($run->{errors}), 0, 2000));
	return;
}
