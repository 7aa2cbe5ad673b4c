# Copyright (c) 2026, pgraft contributors

# Health names the settings with which acknowledged commits can be lost: of any member, and of
# roles and databases.  Each hint ends its warning.  In mode strict an asynchronous commit is
# critical, and in mode async it is no problem.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $sync = "FROM pgraft_health WHERE check_name = 'synchronous standbys'";
my $cluster = PgraftCluster->new(ha => 1, http => 1);
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby) = grep { $_ != $primary } $cluster->ids;

of_members();
of_roles();
modes();
done_testing();

sub set
{
	my ($id, @settings) = @_;

	$cluster->query($id, "ALTER SYSTEM SET $_") for @settings;
	$cluster->query($id, 'SELECT pg_reload_conf()');
	return;
}

sub has_metric
{
	my ($id, $code) = @_;

	return ok($cluster->wait_until("the metrics have $code", sub { $cluster->http($id, '/metrics')->{text} =~ /^pgraft_health_finding\{.*code="$code"/m }),
		"the metrics of server $id have $code");
}

sub of_members
{
	set($standby, 'synchronous_commit = local', 'fsync = off', 'full_page_writes = off');
	$cluster->eventually_is($primary, "SELECT status, code, detail ~ 'node$standby has \"synchronous_commit\"' $sync",
		'warning|local_commit|t', 'the primary names the synchronous_commit of a standby');
	$cluster->eventually_is($primary, "SELECT status, detail ~ '\"fsync\" off.*\"full_page_writes\" off' FROM pgraft_health WHERE check_name = 'settings'",
		'warning|t', 'health names fsync and full_page_writes if they are off');
	has_metric($primary, $_) for qw(local_commit no_fsync torn_pages);
	$cluster->eventually_logs($standby, qr/WARNING:  acknowledged commits can be lost because of the setting "fsync"/, 'the log of the standby warns');
	set($standby, map { "$_ = on" } qw(synchronous_commit fsync full_page_writes));
	$cluster->eventually_is($primary, "SELECT count(*) FROM pgraft_health WHERE status <> 'ok'", 0,
		'the warnings about durability end when the settings are corrected');
	return;
}

sub of_roles
{
	my %cases = (
		'ROLE "An App"' => [ 'off', 'role "An App"' ],
		'DATABASE template1' => [ "'LOCAL'", 'database template1' ],
		'ROLE "An App" IN DATABASE postgres' => [ '0', 'role "An App" in database postgres' ],
		'ROLE ALL' => [ "'no'", 'all roles' ]);

	$cluster->query($primary, 'CREATE ROLE "An App"; ALTER ROLE "An App" SET work_mem = 100; ALTER ROLE "An App" SET synchronous_commit = remote_apply');
	$cluster->query($primary, "SET synchronous_commit = off; INSERT INTO writes VALUES ('own choice', 1)");
	is($cluster->query($primary, "SELECT status $sync"), 'ok', "health does not warn of remote_apply or of a session's own setting");
	for my $object (sort keys %cases)
	{
		my ($value, $name) = @{ $cases{$object} };

		$cluster->query($primary, "ALTER $object SET synchronous_commit = $value");
		$cluster->eventually_is($standby, "SELECT status, code, starts_with(detail, 'Commits of $name do not wait') $sync", 'warning|local_default|t',
			"health names the synchronous_commit of $name");
		my ($command) = $cluster->query($primary, "SELECT hint $sync") =~ /"(ALTER .* synchronous_commit)"/;
		$cluster->query($primary, $command);
		is($cluster->query($primary, "SELECT status $sync"), 'ok', "the hint for $name ends the warning");
	}
	return;
}

sub modes
{
	$cluster->query($primary, 'ALTER DATABASE postgres SET synchronous_commit = off');
	$cluster->node($primary)->safe_psql('postgres', "INSERT INTO writes VALUES ('by default', 1)");
	has_metric($standby, 'local_sessions');
	set($primary, 'pgraft.synchronous_mode = strict');
	$cluster->eventually_is($primary, "SELECT status, code $sync", 'critical|local_default', 'in mode strict the setting of a database is critical');
	$cluster->query($primary, 'ALTER DATABASE postgres RESET synchronous_commit');
	set($primary, 'synchronous_commit = off');
	$cluster->eventually_is($primary, "SELECT status, code $sync", 'critical|local_commit', 'in mode strict the setting of a server is critical');
	set($primary, 'pgraft.synchronous_mode = async');
	$cluster->eventually_is($primary, "SELECT status $sync", 'ok', 'mode async promises nothing that the setting could void');
	return;
}
