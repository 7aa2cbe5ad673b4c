# Copyright (c) 2026, pgraft contributors

# The view pgraft_changes records each change that a person makes by SQL or HTTP: once, on all members, and
# only if it was made.  A change without a majority is recorded later.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $password_file = PostgreSQL::Test::Utils::tempdir() . '/http_password';
append_to_file($password_file, "operator:planted\n");
chmod(0600, $password_file);
my $cluster = PgraftCluster->new(ha => 1, http => 1, small => 1,
	conf => "pgraft.http_password_file = '$password_file'\npgraft.hold_level = on\npgraft.max_store_size = 1MB\n");
my $undelivered;
my $ALL = 'SELECT * FROM pgraft_changes';

$cluster->expect_failovers(switchover => 2, operator => 1, crash => 'any');
$cluster->form;
my $primary = $cluster->wait_stable;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;

older_format();
who();
refused();
texts();
sources();
settings();
by_http();
epochs();
without_majority();
bounded();
full_store();
own_removal();
$cluster->shut_down;

$cluster = PgraftCluster->new(name => 'second', nodes => 2, small => 1, timers => { election => '10s' }, conf => "pgraft.hold_level = on\n");
$cluster->start;
$cluster->form;
old_outbox();
cancelled();
done_testing();

# Returns a query for these columns of the newest change.
sub newest { my ($columns) = @_; return "SELECT $columns FROM pgraft_changes ORDER BY number DESC LIMIT 1"; }

sub outbox_of { my ($id) = @_; return $cluster->node($id)->data_dir . '.pgraft/audit_outbox'; }

# Runs psql in another database or as another role, and returns its output and errors.
sub psql
{
	my ($id, $options, @statements) = @_;

	return join('', run_command([ 'psql', '-XAtq', '-d', $cluster->connection($id) . " $options", map { ('-c', $_) } @statements ]));
}

sub older_format
{
	like(psql($primary, '', q{SET pgraft.reason = 'early'}, 'SELECT pgraft_pause()', 'SELECT pgraft_resume()'),
		qr/^t\nt.*the reason is not recorded/s, 'at format 8 a change works, and warns that its reason is lost');
	is($cluster->query($primary, $ALL), '', 'at format 8 nothing is recorded');
	raise_format();
	return;
}

sub raise_format
{
	for my $id ($cluster->ids)
	{
		$cluster->node($id)->append_conf('postgresql.conf', "pgraft.hold_level = off\n");
		$cluster->node($id)->reload;
	}
	$cluster->wait_until('the format rises', sub { !grep { ($cluster->ask($_, 'SELECT min(cluster_level) FROM pgraft_releases()') || 0) < 9 } $cluster->ids });
	return;
}

sub who
{
	$cluster->query($primary, 'CREATE ROLE alice LOGIN IN ROLE pgraft_admin; CREATE ROLE nobody LOGIN');
	$cluster->wait_replayed($standby);
	psql($standby, 'user=alice', 'SET ROLE pgraft_admin', q{SET pgraft.reason = 'disk swap'}, 'SELECT pgraft_pause()');
	is($cluster->query($standby, newest(q{number, action, role_name, interface, client_addr, via_node_id, reason, abs(extract(epoch FROM now() - changed_at)) < 600})),
		"1|pause|alice|sql|local|$standby|disk swap|t", 'a change is recorded at once, with the role that logged in');
	like(psql($standby, 'user=nobody', $ALL), qr/permission denied/, 'a role without pgraft_monitor cannot read the view');
	like(psql($standby, 'user=nobody', 'SELECT pgraft_change_list()'), qr/permission denied/, 'such a role cannot call its function');
	return;
}

sub refused
{
	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->try_query($primary, $_)
	  for "SELECT pgraft_switchover($primary)", 'SELECT pgraft_remove_node(77)', q{SELECT pgraft_set_hba('local all all trust', 987654)};
	$cluster->query($primary, 'SELECT pgraft_resume()');
	is($cluster->query($primary, newest('number, action, reason')), '2|resume|', 'a refused or idle request is not recorded');
	return;
}

sub texts
{
	my $change = 'SELECT pgraft_pause() AND pgraft_resume()';

	like(psql($primary, '', q{SELECT set_config('pgraft.reason', repeat('x', 501), false)}), qr/^ERROR: +the reason is too long\n.*500 bytes/, 'a long reason is refused');
	$cluster->query($primary, "CREATE DATABASE $_ ENCODING '$_' LOCALE 'C' TEMPLATE template0") for qw(latin1 utf8);
	psql($primary, "dbname=$_", 'CREATE EXTENSION pgraft') for qw(latin1 utf8);
	psql($primary, 'dbname=utf8', q{SET pgraft.reason = E'a\nb\x1b[2J\u009b\u202e \u00e4\u20ac'}, $change);
	is(psql($primary, 'dbname=utf8 client_encoding=utf8', newest('reason')), "a b?[2J?? \xC3\xA4\xE2\x82\xAC", 'control characters are replaced');
	is(psql($primary, 'dbname=latin1 client_encoding=utf8', newest('reason')), "a b?[2J?? \xC3\xA4\\u20AC", 'another encoding shows what it can');
	psql($primary, 'dbname=latin1', q{SET pgraft.reason = E'\xf6'}, $change);
	is(psql($primary, 'dbname=utf8 client_encoding=utf8', newest('reason')), "\xC3\xB6", 'a reason is converted from the encoding of its database');
	return;
}

sub sources
{
	my $note = unpack('H*', "eve\nher command\nher words");

	$cluster->query($primary, "ALTER DATABASE utf8 SET pgraft.reason = 'default'; ALTER DATABASE utf8 SET pgraft.client_note = '$note'");
	for my $case (
		[ '', 'SELECT', '|', 'the defaults of a database are ignored' ],
		[ 'options=-cpgraft.reason=startup', 'SELECT', '|startup', 'a reason can be in the startup packet' ],
		[ '', "SET pgraft.client_note = '$note'; SET pgraft.reason = 'own'", 'eve|own', 'pgraft.reason overrides the reason of a note' ])
	{
		my ($options, $statement, $expected, $name) = @$case;

		psql($primary, "dbname=utf8 $options", $statement, 'SELECT pgraft_pause() AND pgraft_resume()');
		is($cluster->query($primary, newest('claimed_user, reason')), $expected, $name);
	}
	return;
}

sub settings
{
	$cluster->query($primary, q{SELECT pgraft_set_settings('{syslog_ident,work_mem}', '{planted,NULL}')});
	is($cluster->query($primary, newest('action, details')), 'set_settings|syslog_ident, work_mem (reset)', 'settings are recorded by name');
	$cluster->query($primary, q{SELECT pgraft_set_hba(convert_to(E'local all planted reject\n', 'UTF8'), revision) FROM pgraft_hba()});
	is($cluster->query($primary, newest('action, details')), 'set_hba|', 'rules are recorded without their text');
	return;
}

sub by_http
{
	my $patch = sub { return $cluster->status_of($standby, '/config', method => 'PATCH', body => $_[0], login => 'operator:planted') };

	is($patch->('{"pause": true, "reason": "' . 'x' x 501 . '"}'), 400, 'HTTP refuses a long reason');
	is($patch->('{"pause": true, "reason": "confidential"}'), 200, 'HTTP accepts a reason');
	is($cluster->query($standby, newest('action, role_name, interface, client_addr, reason')), 'pause|operator|http|127.0.0.1|confidential',
		'a change by HTTP has the login and the address of its client');
	is($patch->('{"reason": "alone"}'), 501, 'a reason alone does not resume');
	unlike($cluster->http($standby, $_)->{text}, qr/confidential|alice/, "$_ does not show the record") for qw(/ /history /cluster /patroni /config /metrics);
	$patch->('{"pause": false}');
	unlike($cluster->query($standby, $ALL), qr/planted/, 'the record has no value, rule or password');
	return;
}

sub epochs
{
	my $linked = q{SELECT action, kind, c.epoch + 1 = h.epoch FROM pgraft_changes c JOIN pgraft_history h ON h.epoch = began_epoch ORDER BY number};

	$cluster->query($other, "SELECT pgraft_switchover($standby)");
	$cluster->wait_stable;
	$cluster->query($other, "SELECT pgraft_switchover($primary, now() + '1 day'); SELECT pgraft_cancel_switchover(); SELECT pgraft_switchover($primary, now() + '1 day')");
	$cluster->query($other, "SELECT pgraft_switchover($primary, now() + '1 s')");
	$cluster->wait_until('the schedule is carried out', sub { ($cluster->ask($primary, 'SELECT pgraft_is_primary()') // '') eq 't' });
	$cluster->wait_stable;
	$cluster->query($other, "SELECT pgraft_failover($primary, true)");
	$primary = $cluster->wait_stable(repair => 1);
	is($cluster->query($other, $linked), "switchover|switchover|t\nschedule_switchover|switchover|t\nforced_failover|forced_failover|t",
		'a change is linked to the epoch that it began, and a replaced schedule is not');
	is($cluster->query($other, q{SELECT count(*) FROM pgraft_changes WHERE action LIKE '%switchover'}), 5, 'a schedule that is due is no further change');
	return;
}

sub without_majority
{
	my $before = $cluster->query($standby, $ALL);

	$cluster->query($standby, 'SELECT pgraft_snapshot()');
	$cluster->stop($_) for $other, $primary;
	$cluster->query($standby, "SET pgraft.reason = 'alone'; SELECT pgraft_maintain_node($standby, true)");
	$cluster->stop($standby);
	$undelivered = slurp_file(outbox_of($standby));
	$cluster->start($standby);
	$cluster->eventually_is($standby, $ALL, $before, 'the trail is loaded from a snapshot, and shown without a majority');
	$cluster->start($primary, $other);
	$cluster->eventually_is($other, newest('action, node_id, reason'), "maintenance_on|$standby|alone", 'a change without a majority arrives, even after a restart');
	$cluster->query($other, "SELECT pgraft_maintain_node($standby, false)");
	$primary = $cluster->wait_stable(repair => 1);
	($standby, $other) = grep { $_ != $primary } $cluster->ids;
	$cluster->eventually_is($_, q{SELECT string_agg(action, ' ' ORDER BY number) FROM pgraft_changes WHERE action LIKE 'maint%'},
		'maintenance_on maintenance_off', "member $_ has each of those changes once") for $cluster->ids;
	return;
}

sub bounded
{
	my $range = 'SELECT count(*), max(number) - min(number) + 1, min(number) > 1 FROM pgraft_changes';
	my $revision = $cluster->query($primary, q{SELECT pgraft_kv_put('probe', '')});

	$cluster->query($primary, 'SELECT count(pgraft_pause() AND pgraft_resume() OR i = 0) FROM generate_series(1, 500) i');
	is($cluster->query($primary, $range), '1000|1000|t', 'the newest 1000 changes are kept');
	$cluster->query($primary, q{SET pgraft.reason = '} . 'x' x 500 . q{'; SELECT count(pgraft_pause() AND pgraft_resume() OR i = 0) FROM generate_series(1, 250) i});
	like($cluster->query($primary, $range), qr/^(4\d\d)\|\1\|t$/, 'fewer are kept if they are long');
	is($cluster->query($primary, q{SELECT pgraft_kv_put('probe', '')}), $revision + 1, 'records do not change the store');
	$cluster->eventually_is($standby, "SELECT md5(string_agg(c::text, '')) FROM pgraft_changes c",
		$cluster->query($primary, "SELECT md5(string_agg(c::text, '')) FROM pgraft_changes c"), 'members have the same trail');
	return;
}

sub full_store
{
	my ($n, $error) = (0, '');

	for my $size (100_000, 1000, 1)
	{
		$error = '';
		$error = ($cluster->try_query($primary, "SELECT pgraft_kv_put('key@{[ ++$n ]}', repeat('x', $size))"))[2] while !$error;
	}
	like($error, qr/max_store_size/, 'the store is full');
	$cluster->query($primary, "SET pgraft.reason = 'full'; SELECT pgraft_pause(), pgraft_resume(), pgraft_maintain_node($other, true)");
	$cluster->eventually_is($standby, q{SELECT string_agg(action, ' ' ORDER BY number) FROM pgraft_changes WHERE reason = 'full'},
		'pause resume maintenance_on', 'changes are recorded although the store is full');
	return;
}

sub own_removal
{
	$cluster->query($other, "SET pgraft.reason = 'retired'; SELECT pgraft_remove_node($other)");
	$cluster->eventually_is($primary, newest('action, node_id, via_node_id, reason'), "remove_member|$other|$other|retired",
		'a member that removes itself is recorded by the leader');
	return;
}

# Member 2 gets an undelivered record of the first cluster.
sub old_outbox
{
	$cluster->stop(2);
	unlink(outbox_of(2)) or die "could not remove the outbox: $!";
	append_to_file(outbox_of(2), $undelivered);
	$cluster->start(2);
	$cluster->wait_until('member 2 writes', sub { $cluster->ask(2, q{SELECT pgraft_kv_put('probe', '')}) }) for 1, 2;
	is($cluster->query(2, $ALL), '', 'at format 8 a member does not deliver its outbox');
	$cluster->query(2, 'SELECT pgraft_remove_node(2)');
	$cluster->add(1, 2);
	raise_format();
	$cluster->query(2, q{SELECT pgraft_kv_put('probe', '')}) for 1, 2;
	is($cluster->query(2, $ALL), '', 'the outbox ends with the membership');
	return;
}

sub cancelled
{
	$cluster->freeze(2);
	psql(1, '', q{SET statement_timeout = '1s'}, "SELECT pgraft_update_node(1, '@{[ $cluster->address(1) ]}', @{[ $cluster->port(1) ]}, 'renamed')");
	$cluster->wait_until('the request is given up', sub { $cluster->query(1, 'SELECT queue_depth FROM pg_stat_pgraft') == 0 });
	$cluster->thaw(2);
	$cluster->eventually_is(2, newest(q{action, node_name, split_part(details, ';', 1)}), 'update_member|renamed|outcome unknown',
		'a change whose session was cancelled is recorded');
	return;
}
