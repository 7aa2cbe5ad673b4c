# Copyright (c) 2026, pgraft contributors

# Each kind of drift on a standby is a finding.  A switchover to that standby is refused, a failover avoids
# it, and the hint cures it.  If it must be promoted, it hands over.  Probes hold up no statement.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $FINDINGS = "SELECT coalesce(string_agg(node_id || ' ' || code, ','), '') FROM pgraft_health_findings() WHERE check_name = 'fitness'";
my $LOGIN = 'admin:secret';
my $LOCALE = 'xx_XX.utf8';

my $libraries = PostgreSQL::Test::Utils::tempdir();
my $primary;

set_up('fitness');
$cluster->expect_failovers(crash => 8, switchover => 15);

# each server looks for locales in its data directory, too
local $ENV{LOCPATH} = 'locales';
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile='$data{1}.superuser.pgpass'" ],
	qr/streams from the primary/, "join of member $_") for 2, 3;
$primary = $cluster->wait_stable;
create_databases();

# {drift} runs on the standby's machine, and {repair} before the hint's command.  With {ask_member}, the
# primary's hint refers to that of the standby.  {restore} undoes the part of the drift that is no defect.
my @drifts = (
	{
		name => 'a template of pg_hba.conf', code => 'logins_refused', cause => qr/refuses the replication logins of (?:node\d|the other members).*pg_hba\.conf/,
		drift => sub { edit(data_file($_[0], 'pg_hba.conf'), sub { s/^.*\+pgraft_replication.*\n//gmr }) },
		command => qr/Run "(pgraftctl hba add [^"]+)"/
	},
	{
		name => 'a template without the proxies', code => 'logins_refused', cause => qr/no rule admits role "pgraft_proxy"/, ask_member => 1,
		drift => sub { edit(data_file($_[0], 'pg_hba.conf'), sub { s/^(?=host\w*\s+all\s+all)/#gone /gmr }) },
		restore => sub { edit(data_file($_[0], 'pg_hba.conf'), sub { s/^#gone //gmr }) },
		command => qr/Run "(pgraftctl hba add [^"]+)"/
	},
	{
		name => 'a rule that rejects all', code => 'logins_refused', cause => qr/refuses the replication logins of (?:node\d|the other members)/,
		drift => sub { edit(data_file($_[0], 'pg_hba.conf'), sub { "host all all 0.0.0.0/0 reject\n$_" }) },
		repair => sub { edit(data_file($_[0], 'pg_hba.conf'), sub { s/.*\n//r }) },
		command => qr/If an earlier line .*"(SELECT pg_reload_conf\(\))"/
	},
	{
		name => 'a typo in pg_hba.conf', code => 'logins_refused', cause => qr/the file is invalid/, ask_member => 1,
		drift => sub { edit(data_file($_[0], 'pg_hba.conf'), sub { "host all all 10.0.0.0/8 scram-sha256\n$_" }) },
		repair => sub { edit(data_file($_[0], 'pg_hba.conf'), sub { s/.*\n//r }) },
		command => qr/pg_hba_file_rules.*"(SELECT pg_reload_conf\(\))"/
	},
	{
		name => 'a missing locale', code => 'database_unusable', cause => qr/database "shop": .*"\Q$LOCALE\E"/,
		drift => sub { rename(data_file($_[0], 'locales'), "$libraries/locales") }, repair => sub { rename("$libraries/locales", data_file($_[0], 'locales')) },
		command => qr/"(pgraftctl restart \d+)"/
	},
	{
		name => 'a missing library', code => 'library_missing', cause => qr/database "shop" needs: extension "plpgsql" needs "extra"/,
		drift => sub { rename("$libraries/$_[0]", "$libraries/removed") }, repair => sub { rename("$libraries/removed", "$libraries/$_[0]") },
		command => qr/"(SELECT pg_reload_conf\(\))"/
	},
	{
		name => 'a missing file of a database', code => 'database_unusable', cause => qr/database "shop": .*PG_VERSION/,
		drift => sub { unlink(data_file($_[0], 'base/' . $cluster->query($_[0], "SELECT oid FROM pg_database WHERE datname = 'shop'") . '/PG_VERSION')) },
		command => qr/"(pgraftctl reinit \d+)"/
	});

try_drift($_) for @drifts;
unnoticed_drift();
probed_databases();
overrides();
handover();
done_testing();

sub data_file { my ($id, $name) = @_; return $cluster->node($id)->data_dir . "/$name"; }
sub standbys { return grep { $_ != $primary } $cluster->ids; }
sub at { my ($id) = @_; return ('-D', $cluster->node($id)->data_dir); }

sub start
{
	my ($id) = @_;

	$cluster->wait_until("member $id starts", sub { (pgraftctl('start', at($id)))[0] == 0 || $cluster->ask($id, 'SELECT 1') });
	return;
}

sub edit
{
	my ($file, $change) = @_;
	local $_ = slurp_file($file);

	unlink($file);
	append_to_file($file, $change->());
	return;
}

sub reload_with
{
	my ($id, $setting) = @_;

	$cluster->query($id, "ALTER SYSTEM SET $setting");
	$cluster->query($id, 'SELECT pg_reload_conf()');
	return;
}

# Each member finds the library "extra" in a directory of its own.
sub create_databases
{
	chomp(my $installed = `pg_config --pkglibdir`);

	for my $id ($cluster->ids)
	{
		# only the members' own rules admit them
		edit(data_file($id, 'pg_hba.conf'), sub { s/^host\w*\s+replication\s+all.*\n//gmr });
		mkdir($_) for "$libraries/$id", data_file($id, 'locales');
		system_or_bail('cp', '-R', '/usr/lib/locale/C.utf8', data_file($id, "locales/$LOCALE"));
		copy("$installed/plpgsql.so", "$libraries/$id/extra.so") or die "could not copy a library: $!";
		reload_with($id, "dynamic_library_path = '\$libdir:$libraries/$id'");
	}
	$cluster->query($primary, "CREATE DATABASE $_") for 'unused STRATEGY file_copy', "shop TEMPLATE template0 ENCODING UTF8 LOCALE '$LOCALE'";
	$cluster->query($primary, 'ALTER ROLE pgraft_proxy LOGIN');
	$cluster->wait_replayed;

	my ($lacking) = standbys();
	rename("$libraries/$primary", "$libraries/removed");
	add_function('first');
	$cluster->query($primary, 'SELECT pg_reload_conf()');
	$cluster->eventually_is($primary, $FINDINGS, "$primary library_missing", 'the primary checks itself after a reload');
	is($cluster->query($primary, "SELECT pg_stat_have_stats('database', oid, 0) FROM pg_database WHERE datname = 'unused'"), 'f',
		'an unused database has no statistics, which would attract autovacuum');
	rename("$libraries/removed", "$libraries/$primary");

	rename("$libraries/$lacking", "$libraries/removed");
	add_function('second');
	$cluster->eventually_is($primary, $FINDINGS, "$lacking library_missing", 'a standby checks a new function of an extension without a reload');
	rename("$libraries/removed", "$libraries/$lacking");
	$cluster->eventually_is($primary, $FINDINGS, '', 'the finding ends by itself');
	return;
}

sub add_function
{
	my ($name) = @_;

	$cluster->node($primary)->safe_psql('shop', "SET check_function_bodies = off; BEGIN;"
		  . " CREATE FUNCTION $name() RETURNS language_handler AS 'plpgsql', 'plpgsql_call_handler' LANGUAGE C;"
		  . " UPDATE pg_proc SET probin = 'extra' WHERE proname = '$name'; ALTER EXTENSION plpgsql ADD FUNCTION $name(); COMMIT");
	return;
}

sub prefer
{
	my ($id) = @_;

	reload_with($_, 'pgraft.failover_priority = ' . ($_ == $id ? 9 : 1)) for $cluster->ids;
	$cluster->eventually_is($primary, "SELECT string_agg(node_id::text, ',') FROM pgraft_ha_members() WHERE priority = 9", $id, "member $id is preferred");
	return;
}

# Kills the primary, waits for its successor, and returns the old one.
sub fail_over
{
	my $old = $primary;

	$cluster->wait_replayed;
	$cluster->kill9($old);
	$primary = $cluster->wait_primary(not => $old);
	return $old;
}

sub bring_back
{
	my ($old) = @_;

	start($old);
	return $cluster->wait_stable(repair => 1);
}

sub try_drift
{
	my ($row) = @_;
	my ($unfit, $fit) = standbys();
	my $name = $row->{name};

	$row->{drift}->($unfit);
	prefer($unfit);
	$cluster->eventually_is($primary, $FINDINGS, "$unfit $row->{code}", "$name: the primary shows the finding");
	like($cluster->query($unfit, "SELECT detail FROM pgraft_health WHERE check_name = 'fitness'"), $row->{cause}, "$name: the member names the cause");
	like((pgraftctl('check', at($primary)))[1], qr/$row->{code}.*endangers a failover/, "$name: check agrees");
	refused([ 'switchover', at($primary), '--yes', $unfit ], 1, qr/member $unfit is unfit.*--allow-unfit/s, "$name: a switchover");

	my $old = fail_over();
	is($primary, $fit, "$name: a failover prefers the fit standby");
	bring_back($old);

	my ($command) = $cluster->query($row->{ask_member} ? $unfit : $primary, "SELECT hint FROM pgraft_health WHERE check_name = 'fitness'") =~ $row->{command};
	$row->{repair}->($unfit) if $row->{repair};
	paste($command, $unfit);
	if ($row->{restore})
	{
		$cluster->eventually_is($primary, $FINDINGS, "$unfit member_differs", "$name: the hint leaves only the difference in other rules");
		$row->{restore}->($unfit);
		$cluster->query($unfit, 'SELECT pg_reload_conf()');
	}
	$cluster->eventually_is($primary, $FINDINGS, '', "$name: the hint cures it");
	unlike((pgraftctl('check', at($primary)))[1], qr/endangers a failover/, "$name: check agrees again");
	$cluster->wait_stable;
	switch_to($unfit);
	return;
}

sub paste
{
	my ($command, $id) = @_;

	return $cluster->query($id, $command) if $command =~ /^SELECT/;
	local $ENV{PGDATA} = $cluster->node($command =~ /reinit/ ? $id : $primary)->data_dir;
	return system_or_bail('sh', '-c', "$command --yes -D \"\$PGDATA\"");
}

sub switch_to
{
	my ($id, @options) = @_;

	succeeds([ 'switchover', at($id), '--yes', @options, $id ], qr/member $id is the primary/, "a switchover to member $id @options");
	$primary = $cluster->wait_stable(primary => $id, repair => 1);
	return;
}

# Nothing tells the member that its library is gone.
sub unnoticed_drift
{
	my ($unfit) = standbys();

	rename("$libraries/$unfit", "$libraries/removed");
	like(($cluster->try_query($primary, "SELECT pgraft_switchover($unfit)"))[2], qr/55000.*member $unfit is unfit.*pgraft.allow_unfit/s,
		'a switchover has its target checked first');
	rename("$libraries/removed", "$libraries/$unfit");
	$cluster->eventually_is($primary, $FINDINGS, '', 'the member is fit again');
	return;
}

# Each reload starts probes in the databases that the next statements need for themselves.
sub probed_databases
{
	my $reload = 'SELECT pg_reload_conf();';
	my %logged = map { $_ => -s $cluster->node($_)->logfile } $cluster->ids;

	for (1 .. 10)
	{
		$cluster->query($_, $reload) for standbys();
		$cluster->node($primary)->safe_psql('postgres',
			"$reload CREATE DATABASE copy TEMPLATE unused; $reload ALTER DATABASE copy RENAME TO gone; $reload DROP DATABASE gone");
	}
	switch_to((standbys())[0]);
	unlike(slurp_file($cluster->node($_)->logfile, $logged{$_}), qr/cannot serve as the primary/, "databases that come and go are no defect of member $_")
	  for $cluster->ids;
	return;
}

sub overrides
{
	my $first = $primary;
	my ($unfit) = standbys();
	my $body = "\"leader\": $first, \"candidate\": $unfit";
	my %ways = (
		command => sub { switch_to($unfit, '--allow-unfit') },
		SQL => sub { $cluster->query($unfit, "SET pgraft.allow_unfit = on; SELECT pgraft_switchover($unfit)") },
		HTTP => sub { $cluster->http($unfit, '/switchover', method => 'POST', body => "{$body, \"allow_unfit\": true}", login => $LOGIN) });

	append_to_file("$libraries/password", "$LOGIN\n");
	chmod(0600, "$libraries/password");
	$cluster->node($unfit)->append_conf('postgresql.auto.conf', $cluster->http_conf($unfit) . "pgraft.http_password_file = '$libraries/password'");
	succeeds([ 'restart', at($primary), '--yes', $unfit ], qr/Done/, 'a restart for the HTTP service');
	$cluster->wait_stable;
	$cluster->wait_codes($unfit, '/replica' => 200);
	rename("$libraries/$unfit", "$libraries/removed");
	like(join(' ', @{ $cluster->http($unfit, '/switchover', method => 'POST', body => "{$body}", login => $LOGIN) }{qw(status text)}),
		qr/^412 member $unfit is unfit.*"allow_unfit": true/s, 'HTTP refuses the switchover');
	for my $way (sort keys %ways)
	{
		$ways{$way}->();
		is($primary = $cluster->wait_stable(primary => $unfit, repair => 1), $unfit, "$way can promote an unfit member");
		switch_to($first);
	}
	rename("$libraries/removed", "$libraries/$unfit");
	return;
}

sub handover
{
	my @unfit = standbys();

	rename("$libraries/$_", "$libraries/removed$_") for @unfit;
	my $old = fail_over();
	start($old);
	$cluster->wait_until('the fit member is the primary again', sub { $cluster->repair_if_needed($old); $cluster->ask($old, 'SELECT pgraft_is_primary() OR NULL') });
	is($cluster->query($old, 'SELECT reason FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), 'switchover from an unfit primary',
		'a primary that turns out to be unfit hands over');
	return;
}
