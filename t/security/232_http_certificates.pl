# Copyright (c) 2026, pgraft contributors

# The HTTP service uses the certificates that the member has in use, and verifies clients as
# the members' port does.  The metrics describe these certificates.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PgraftPki;
use PostgreSQL::Test::Utils;
use Test::More;

my $files = PostgreSQL::Test::Utils::tempdir();
my $root = authority('root');
my $issuing = authority('issuing', by => 'root', until => 100 * DAY);
my $other = authority('other', by => 'root');
my @verify = ('-CAfile', "$files/root", '-verify_return_error', '-verify_hostname', 'node1');

put_file("$files/root", $root);
put_file("$files/ca", "\xEF\xBB\xBF" . ($issuing . $root) =~ s/\n/\r\n/gr);
put_file("$files/crl", as_der(revocation_list('issuing', until => 50 * DAY)));
install(until => 200 * DAY);
my $cluster = PgraftCluster->new(ha => 1, small => 1, http => 1, nodes => 1, conf => <<"CONF");
pgraft.ssl_cert_file = '$files/crt'
pgraft.ssl_key_file = '$files/key'
pgraft.ssl_ca_file = '$files/ca'
pgraft.ssl_crl_file = '$files/crl'
pgraft.http_ssl = on
ssl = on
ssl_cert_file = '$files/crt'
ssl_key_file = '$files/key'
CONF
$cluster->form;

metrics();
versions();
clients();
renewals();
done_testing();

sub metrics
{
	my $first = expiry_of('node1');

	eventually(sub { expiry('member') }, $first, 'a client that has only the root verifies the service');
	is(expiry('authority'), expiry_of('issuing'), 'the CA that expires first counts');
	is(expiry('revoked'), expiry_of('issuing list'), 'a list in DER has an expiry');
	install(until => 300 * DAY);
	is(expiry($_), $first, "a renewal without a reload does not change the expiry of \"$_\"") for 'member', 'server';
	is(pending(), 'pgraft.ssl_cert_file pgraft.ssl_key_file ssl_cert_file', 'the metrics name the files that wait');

	# PostgreSQL itself keeps its certificate
	my $worker = $cluster->worker_pid(1);
	kill('TERM', $worker);
	eventually(sub { expiry('member') }, expiry_of('node1'), 'a new consensus worker loads the files');
	is(pending(), 'ssl_cert_file', 'PostgreSQL still waits for the reload');
	$cluster->node(1)->reload;
	eventually(sub { expiry('server') }, expiry_of('node1'), 'the reload changes its expiry');
	is(pending(), '', 'no file waits after the reload');
	$cluster->wait_primary;
	return;
}

# The client's own configuration must not be what refuses an old version.
sub versions
{
	local $ENV{OPENSSL_CONF} = '/dev/null';

	for my $version (qw(1 1_1 1_2 1_3))
	{
		my $status = $cluster->status_of(1, '/liveness', tls => [ @verify, "-tls$version", '-cipher', 'DEFAULT@SECLEVEL=0' ]);

		is($status == 200 ? 'answered' : 'refused', $version ge '1_2' ? 'answered' : 'refused', "the service's answer to -tls$version");
	}
	return;
}

sub clients
{
	my @many = ((map { "service$_.namespace.svc.cluster.local" } 1 .. 300), 'long-label.' x 20 . 'example');

	is(ask_as('many', names => [ @many, 'node1' ]), 202, 'the last of many names in a certificate identifies a member');
	is(ask_as('nameless', names => \@many), 403, "a certificate with many names but no member's name is refused");
	is(ask_as('server', purposes => 'serverAuth'), 403, 'a certificate for servers only does not identify a member');
	is(ask_as('expired', until => -DAY), 403, 'an expired certificate does not identify a member');
	is(ask_as('sibling', by => 'other'), 202, 'a certificate of another intermediate CA identifies a member');

	put_file("$files/crl", as_der(revocation_list('issuing', revoked => ['many'], until => -DAY)) . revocation_list('root', revoked => ['other']));
	$cluster->node(1)->reload;
	eventually(sub { change_as('many') }, 403, 'an expired list in DER revokes a certificate');
	is(change_as('sibling'), 403, 'the list of the root revokes an intermediate CA');
	is(ask_as('honest'), 202, 'the lists leave other certificates alone');
	return;
}

sub renewals
{
	my $offset = -s $cluster->node(1)->logfile;

	install(subject => 'node9');
	$cluster->node(1)->reload;
	$cluster->eventually_logs(1, qr/HTTP service keeps its certificates.*is for "node9"/, 'the service refuses a certificate with another name', $offset);
	is($cluster->status_of(1, '/liveness', tls => \@verify), 200, 'the service still presents the old certificate');
	for my $form ([ 'RSA-PSS', 'rsa-pss -pkeyopt rsa_keygen_bits:2048', 'rsa_pss_pss_sha256' ], [ 'Ed25519', 'ed25519', 'ed25519' ])
	{
		install(key => $form->[1]);
		$cluster->node(1)->reload;
		eventually(sub { $cluster->status_of(1, '/liveness', tls => [ @verify, '-sigalgs', $form->[2] ]) }, 200, "the service uses a key for $form->[0]");
	}
	return;
}

sub install
{
	my (%options) = @_;

	put_file("$files/crt", issue('node1', by => 'issuing', %options));
	put_file("$files/key", key_of('node1'));
	return;
}

sub scrape { return $cluster->http(1, '/metrics', tls => \@verify)->{text}; }
sub pending { return join(' ', scrape() =~ /^pgraft_certificate_reload_pending\{.*setting="(.*?)".*\} 1$/mg); }

sub expiry
{
	my ($label) = @_;
	my ($value) = scrape() =~ /^pgraft_certificate_expiry_timestamp_seconds\{.*certificate="$label".*\} (\d+)$/m;

	return $value;
}

# Makes a client's certificate, and returns the status of a change with it.
sub ask_as
{
	my ($name, %options) = @_;

	put_file("$files/$name.crt", issue($name, by => 'issuing', names => ['node1'], %options) . key_of($name));
	put_file("$files/$name.chain", $options{by} ? $other : $issuing);
	return change_as($name);
}

sub change_as
{
	my ($name) = @_;

	return $cluster->status_of(1, '/reload', method => 'POST', tls => [ @verify, '-cert', "$files/$name.crt", '-cert_chain', "$files/$name.chain" ]);
}
