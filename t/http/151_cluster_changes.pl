# Copyright (c) 2026, pgraft contributors

# Switchovers and the like by HTTP: who may, what is refused in which words, and what happens.
# The certificates of the members encrypt it, and tell who asks.

use strict;
use warnings FATAL => 'all';

use IO::Socket::INET;
use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, http => 1, nodes => 3, tls => 1);
my $login = 'admin:a secret';
my $password_file = PostgreSQL::Test::Utils::tempdir() . '/http_password';

$cluster->expect_failovers(switchover => 2);
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;

access();
faults();
switchover($standby);
switchover($cluster->wait_primary);
schedule();
maintenance();
encrypted();
done_testing();

# The answer to a change, as "status text".
sub change
{
	my ($id, $method, $path, $body, %options) = @_;
	my $answer = $cluster->http($id, $path, method => $method, body => $body, login => $login, seconds => 60, %options);

	return "$answer->{status} $answer->{text}";
}

sub set
{
	my ($id, $conf) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', $conf);
	$cluster->node($id)->reload;
	return;
}

sub access
{
	my $reload = sub { return change($standby, 'POST', '/reload', undef, @_) };

	like($reload->(), qr/^403 changes need the certificate of a member, or a password/, 'without a setting nobody may change anything');
	append_to_file($password_file, "\xEF\xBB\xBF\r\n$login\r\n");
	chmod(0644, $password_file);
	set($_, "pgraft.http_password_file = '$password_file'\n") for $cluster->ids;
	$cluster->wait_ok('a password file that others can read is not used', sub { $reload->() =~ /^403 the password file .* cannot be used/ });
	chmod(0600, $password_file);
	like($reload->(login => undef), qr/^401 /, 'a change without a password gets 401');
	like($reload->(login => 'admin:a secreT'), qr/^401 /, 'a change with a wrong password gets 401');
	like($reload->(login => 'admin:a secret '), qr/^401 /, 'a change with a trailing blank in the password gets 401');
	like($reload->(login => undef, head => "Authorization: $_\r\n"), qr/^401 /, "a change with the login \"$_\" gets 401")
	  for 'Basic', 'Basic YWRtaW4=', 'Basic ****', 'Bearer YWRtaW46YSBzZWNyZXQ=';
	like($cluster->http($standby, '/reload', method => 'POST')->{head}, qr/^WWW-Authenticate: Basic realm="Patroni"\r?$/m,
		'the answer 401 asks for basic authentication');
	is($reload->(), "202 reload scheduled\n", 'a change with the right password is accepted');
	eventually(sub { slurp_file($cluster->node($standby)->logfile) }, qr{HTTP client "127\.0\.0\.1" requests a change: /reload},
		'the server log names the client that made the change');
	is($cluster->status_of($standby, '/health'), 200, 'reading needs no password');
	return from_elsewhere();
}

# Another address of this machine counts as another machine.
sub from_elsewhere
{
	my $probe = IO::Socket::INET->new(Proto => 'udp', PeerAddr => '192.0.2.1', PeerPort => 9);
	my $address = $probe ? $probe->sockhost : '127.0.0.1';

  SKIP:
	{
		skip('this machine has one address only', 1) if $address =~ /^(127|0)\./;
		$cluster->node($other)->append_conf('postgresql.conf', "pgraft.http_listen_addresses = '$address,127.0.0.1'\n");
		$cluster->node($other)->restart;
		local $cluster->{http_address} = $address;
		$cluster->wait_until('the service answers', sub { $cluster->status_of($other, '/health') });
		like(change($other, 'POST', '/reload'), qr/^403 changes are accepted only over HTTPS or on a loopback address/,
			'a password is not accepted over a connection that others can read');
	}
	$cluster->wait_stable(repair => 1);
	return;
}

# As Patroni answers them.
sub faults
{
	my $leader = "\"leader\": \"node$primary\"";
	my @cases = (
		[ undef, qr/^411 / ],
		[ '', qr/^400 / ],
		[ '["leader"]', qr/^400 / ],
		[ "{$leader", qr/^400 / ],
		[ '{}', qr/^400 .* specific leader$/ ],
		[ "{\"candidate\": \"node$standby\"}", qr/^400 .* specific leader$/ ],
		[ "{$leader, \"candidate\": \"node$primary\"}", qr/^400 .* are the same$/ ],
		[ "{\"leader\": \"node$standby\"}", qr/^412 leader name does not match$/ ],
		[ "{$leader, \"candidate\": \"node9\"}", qr/^412 candidate does not exists$/ ],
		[ "{$leader, \"scheduled_at\": \"2099-01-01T12:00\"}", qr/^400 Timezone information is mandatory/ ],
		[ "{$leader, \"scheduled_at\": \"2001-01-01T12:00Z\"}", qr/^422 / ],
		[ "{$leader, \"scheduled_at\": \"2099-13-01T12:00Z\"}", qr/^422 / ],
		[ "{$leader, \"scheduled_at\": \"junk\"}", qr/^422 / ],
		[ "{$leader, \"scheduled_at\": \"2099-Jan-01 12:00\"}", qr/^400 Timezone information is mandatory/ ],
		[ "{$leader, \"scheduled_at\": \"01/02/2099 12:00 UTC\"}", qr/^422 the order of day and month/ ],
		[ "{$leader, \"scheduled_at\": \"2099-01-01 12:00 GMT+1\"}", qr/^422 the sign of the offset/ ],
		[ "{$leader, \"scheduled\": \"2099-01-01T12:00Z\"}", qr/^400 key "scheduled" is not supported/ ],
		[ "{$leader, \"candidate\": $primary}", qr/^400 .* are the same$/ ],
		[ "{$leader, \"candidate\": \"\\ud83d\\ude00\"}", qr/^412 candidate does not exists$/ ],
		[ '{"leader": "' . ('x' x 5000) . '"}', qr/^413 / ]);

	for my $case (@cases)
	{
		like(change($standby, 'POST', '/switchover', $case->[0]), $case->[1],
			'switchover: ' . substr($case->[0] // 'no body', 0, 60));
	}
	like(change($standby, split(/ /), '{"node": 1}'), qr/^(400|501) key "node" is not supported/, "$_ refuses an unknown key")
	  for 'POST /failover', 'POST /reload', 'POST /restart', 'POST /reinitialize', 'PATCH /config', 'DELETE /switchover', 'DELETE /restart';
	like(change($standby, 'POST', '/switchover?scheduled_at=2099-01-01Z', "{$leader}"), qr/^400 parameter "scheduled_at"/,
		'a query string in a change request is not ignored');

	my $socket = $cluster->http_connect($standby);
	syswrite($socket, "POST /reload HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n" . ("1000\r\n" . ('x' x 4096) . "\r\n") x 2);
	like(PgraftCluster::Http::read_all($socket, 30), qr{^HTTP/1\.1 413 .*too large\n\z}s, 'a large body in chunks is refused before its end');
	like(change($standby, 'POST', '/failover', '{}'), qr/^400 .* specific candidate$/, 'a failover without a candidate gets 400');
	like(change($standby, 'DELETE', '/switchover'), qr/^404 no switchover is scheduled$/,
		'DELETE /switchover without a scheduled switchover gets 404');
	like(change($standby, 'POST', '/restart', '{"schedule": "2099-01-01T12:00Z"}'), qr/^501 .*begins at once/,
		'a request that pgraft does not support is refused');
	like(change($standby, 'PUT', '/config', '{}'), qr/^501 .*ALTER SYSTEM/, 'the refusal of an unsupported request says what to use instead');
	like(change($standby, 'POST', '/restart', $_->[0]), $_->[1], "POST /restart gives the expected answer for $_->[0]")
	  for [ '[]', qr/^400 / ], [ '{"role": "boss"}', qr/^400 PostgreSQL role should be/ ],
	  [ '{"role": "primary"}', qr/^503 restart conditions are not satisfied$/ ], [ '{"restart_pending": true}', qr/^503 restart conditions/ ];
	like(change($standby, 'DELETE', '/restart'), qr/^404 no restart is scheduled$/, 'DELETE /restart without a scheduled restart gets 404');
	like(change($primary, 'POST', $_), qr/^503 member $primary is the primary/, "POST $_ on the primary gets 503") for '/restart', '/reinitialize';
	is($cluster->wait_primary, $primary, 'the refused requests have not changed the primary');
	return;
}

# Asked on a standby, and on the primary, which ends its processes with its role.
sub switchover
{
	my ($asked) = @_;
	my $old = $cluster->wait_primary;
	my ($target) = grep { $_ != $old && $_ != $asked } $cluster->ids;
	my $path = $asked == $old ? '/failover' : '/switchover';
	my $body = $asked == $old ? "{\"candidate\": \"node$target\"}" : "{\"leader\": \"node$old\", \"candidate\": \"node$target\"}";

	my $answer = change($asked, 'POST', $path, $body);

	note("server $asked: $answer");
	like($answer,
		$asked == $old ? qr/^(200 Successfully failed over to "node$target"|202 it has begun)/ : qr/^200 Successfully switched over to "node$target"$/,
		$asked == $old ? 'a switchover that the primary is asked for' : 'a switchover that a standby is asked for');
	is($cluster->wait_primary, $target, 'the target of a switchover over HTTP becomes the primary');
	$cluster->wait_codes($old, '/primary' => 503, '/replica' => 200);
	$cluster->wait_stable(repair => 1);
	return;
}

sub schedule
{
	my $old = $cluster->wait_primary;
	my ($target) = grep { $_ != $old } $cluster->ids;

	like(change($target, 'POST', '/switchover', "{\"leader\": \"node$old\", \"candidate\": \"node$target\", \"scheduled_at\": \"2099-01-01T12:00:00+01:00\"}"),
		qr/^202 Switchover scheduled for 2099-01-01 11:00:00\+00$/, 'POST /switchover schedules a switchover');
	is_deeply($cluster->json_of($target, '/cluster')->{scheduled_switchover},
		{ at => '2099-01-01T11:00:00.000000+00:00', from => "node$old", to => "node$target" }, '/cluster shows the scheduled switchover');
	for my $time ('2099-01-01T12:00:00.5\u002B01:00', '2099-01-01 11:00:00.500000000 UTC', '2099-01-01 12:00:00.5 Europe\/Paris',
		'2099-01-01 12:00:00.5 cet', '2099-01-01T11:00:00,5z')
	{
		is(change($target, 'POST', '/switchover', "\xEF\xBB\xBF{\r\n \"leader\": $old,\r\n \"candidate\": null,\r\n \"scheduled_at\": \"$time\"\r\n}\r\n"),
			"202 Switchover scheduled for 2099-01-01 11:00:00.5+00\n", "POST /switchover accepts the time $time");
	}
	like(change($old, 'DELETE', '/switchover'), qr/^200 scheduled switchover deleted$/, 'DELETE /switchover cancels the scheduled switchover');
	ok(!exists $cluster->json_of($old, '/cluster')->{scheduled_switchover}, '/cluster no longer shows a cancelled switchover');
	return;
}

sub maintenance
{
	my $id = $cluster->wait_primary;

	like(change($id, 'PATCH', '/config', '{"pause": true}'), qr/^200 \{.*"pause": true/, 'PATCH /config begins maintenance mode');
	is($cluster->query($id, 'SELECT paused FROM pg_stat_pgraft_ha'), 't', 'the cluster is paused after PATCH /config');
	like(change($id, 'PATCH', '/config', '{"ttl": 20}'), qr/^501 /, 'PATCH /config refuses keys other than pause');
	like(change($id, 'PATCH', '/config', '{"pause": null}'), qr/^200 (?!.*"pause")/, 'PATCH /config ends maintenance mode');
	return;
}

# From a reload on, with the sockets that were there.
sub encrypted
{
	my $directory = $cluster->certificates;
	my $id = $cluster->wait_primary;
	my @tls = ('-CAfile', "$directory/ca.crt", '-verify_return_error', '-verify_hostname', "node$id");
	my $known = sub { return ('-cert', "$directory/$_[0].crt", '-key', "$directory/$_[0].key") };

	$cluster->make_certificates($directory, 'application');
	set($id, "pgraft.http_ssl = on\n");
	$cluster->wait_ok('the service is encrypted with the certificate of the member', sub { $cluster->http($id, '/primary', tls => \@tls)->{status} == 200 });
	is($cluster->status_of($id, '/primary'), 0, 'the encrypted service does not answer plain HTTP');
	is(join(' ', map { $cluster->status_of($id, '/primary', method => 'HEAD', tls => \@tls) } 1, 2), '200 200',
		'repeated health checks are answered over TLS');
	like(change($id, 'POST', '/reload', undef, tls => [ @tls, $known->("node$other") ], login => undef), qr/^202 /, 'the certificate of a member needs no password');
	like(change($id, 'POST', '/reload', undef, tls => [ @tls, $known->('application') ], login => undef), qr/^401 /,
		"a certificate that is not a member's needs a password");
	like(change($id, 'POST', '/reload', undef, tls => \@tls), qr/^202 /, 'a password without a client certificate is accepted over TLS');
	like(change($id, 'POST', '/reload', 'x' x 5000, tls => \@tls), qr/^413 /, 'a large body is refused with 413 over TLS');

	my $foreign = PostgreSQL::Test::Utils::tempdir();
	$cluster->make_certificates($foreign, "node$other");
	like(change($id, 'POST', '/reload', undef, tls => [ @tls, '-cert', "$foreign/node$other.crt", '-key', "$foreign/node$other.key" ], login => undef),
		qr/^401 /, 'a certificate from another CA needs a password');

	# a second certificate of that member, so that its revocation does not cut the member off
	system_or_bail('cp', "$directory/ca.crt", "$directory/ca.key", $foreign);
	$cluster->make_certificates($foreign, "node$other");
	system_or_bail('cp', "$foreign/node$other.$_", "$directory/stolen.$_") for 'crt', 'key';
	my $is_refused = sub { change($id, 'DELETE', '/restart', undef, tls => [ @tls, $known->('stolen') ], login => undef) =~ /^401 / };
	ok(!$is_refused->(), 'a certificate is accepted before it is revoked');
	set($id, "pgraft.ssl_crl_file = '" . $cluster->revoke('stolen') . "'\n");
	ok(eval { $cluster->wait_until('the revocation list is loaded', $is_refused, 20) }, 'a revoked certificate needs a password');
	set($id, "pgraft.http_ssl = off\n");
	$cluster->wait_codes($id, '/primary' => 200);
	return;
}
