# Copyright (c) 2026, pgraft contributors

# A cluster that pgraftctl makes with the certificates of two intermediate CAs.  init, adopt
# and join name what is wrong with certificates.  A bad renewal harms neither the members nor the
# standbys' logins, and revocation needs only the list of the issuing CA.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCtl;
use PgraftEventually;
use PgraftPki;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('ha_certificates');
$cluster->expect_failovers(crash => 1);
my $root = authority('root');
my %issuers = map { $_ => authority($_, by => 'root') } 'east', 'west';
my %files = map { $_ => "$directory/certificates$_" } 1 .. 3;
my @from = ('--from', "host=127.0.0.1 port=$port{1} user=$user passfile='$data{1}.superuser.pgpass'");

mkdir($_) or die "could not make \"$_\": $!" for values %files;
refused_init();
refused_adopt();
install(1);
succeeds([ 'init', options(1), '--no-start' ], qr/is the primary/, 'init with an intermediate CA');
append_to_file("$data{1}/postgresql.conf", "pgraft.election_timeout = 3s\n");
control('start', 1);
$cluster->wait_primary;
refused_join();
put_file("$files{2}/node2.crt", issue('node2', by => 'east'));
put_file("$files{2}/node2.key", key_of('node2'));
put_file("$files{2}/ca.crt", $issuers{east} . $root);
succeeds([ 'join', options(2), @from ], qr/Member 2/, 'join with the chain in the CA file');
install(3, by => 'west');
my ($status, undef, $warnings) = pgraftctl('join', options(3), @from);
is($status, 0, 'join with another intermediate CA') or diag($warnings);
like($warnings, qr/warning: the primary has revocation lists/, 'join reminds of the revocation list');
$cluster->wait_stable(primary => 1);
refused([ 'config', 'set', '-h', $sockets, '-p', $port{1}, 'ssl=off' ], 1, qr/lock clients out of member 1.*"hostssl".*rolled back/s,
	'config set ssl=off with hostssl rules');
is($cluster->ask(1, 'SHOW ssl'), 'on', 'a refused change of ssl is rolled back');
eventually(sub { $cluster->ask($_, 'SHOW ssl') }, 'on', "member $_ has its old value") for 2, 3;
$cluster->query($_, 'ALTER SYSTEM SET ssl = on') for 1 .. 3;
refused([ 'config', 'set', '-h', $sockets, '-p', $port{1}, 'ssl=off' ], 1, qr/lock clients out of member 1.*rolled back/s,
	'config set ssl=off behind a value of ALTER SYSTEM');
like(slurp_file("$data{$_}/postgresql.auto.conf"), qr/^ssl = 'on'/m, "member $_ has its own value again") for 1 .. 3;
$cluster->query($_, 'ALTER SYSTEM RESET ssl') for 1 .. 3;
eventually(sub { $cluster->ask($_, 'SHOW ssl') }, 'on', "member $_ has SSL") for 2, 3;
bad_renewals();
revocation();
done_testing();

sub refused_init
{
	$issuers{$_} = authority($_, by => 'root', key => $_) for 'ed25519', 'ed448';
	$issuers{ended} = authority('ended', by => 'root', until => -DAY);
	for my $form (
		[ 'serverAuth only', qr/does not allow clientAuth.*hint: Ask the CA/s, purposes => 'serverAuth' ],
		[ 'Ed25519', qr/signed with ED25519.*hint: Use an issuing CA with an RSA or ECDSA key/s, by => 'ed25519' ],
		[ 'Ed448', qr/signed with ED448/, by => 'ed448' ],
		[ 'an expired intermediate CA', qr/has expired: the certificate of CA "CN=ended"/, by => 'ended' ],
		[ 'another root', qr/the certificate of CA "CN=root" is missing/, trusts => authority('other') ],
		[ 'a CA file in DER', qr/ca.crt": it is in DER format.*openssl x509 -inform DER/s, trusts => as_der($root) ])
	{
		my ($what, $cause, %options) = @$form;

		install(1, %options);
		refused([ 'init', options(1) ], 1, $cause, "init with $what");
	}
	ok(!-e $data{1}, 'a refused init leaves no files');
	return;
}

sub refused_adopt
{
	system_or_bail('initdb', '-D', $data{1}, '-A', 'trust', '--no-sync');
	append_to_file("$data{1}/postgresql.conf", "port = $port{1}\nunix_socket_directories = '$sockets'\nlisten_addresses = ''\n");
	control('start', 1);
	install(1, purposes => 'serverAuth');
	refused([ 'adopt', '-D', $data{1}, '--port', $consensus_port{1}, '--username', $user, '--certificates', $files{1}, '--yes' ],
		1, qr/does not allow clientAuth/, 'adopt with serverAuth only');
	ok(!-e "$data{1}/pgraft.conf", 'a refused adopt changes nothing');
	control('stop', 1);
	rmtree($data{1});
	return;
}

sub refused_join
{
	$issuers{foreign} = authority('foreign');
	install(2, purposes => 'clientAuth');
	refused([ 'join', options(2), @from ], 1, qr/does not allow serverAuth/, 'join with clientAuth only');
	install(2, by => 'foreign', trusts => $issuers{foreign} . $root);
	refused([ 'join', options(2), @from ], 1, qr/primary would refuse this member's certificate.*CA "CN=foreign" is missing/,
		'join with a CA that the primary does not trust');
	install(2);
	use_list(as_der(revocation_list('east', revoked => ['node2'])), 1);
	refused([ 'join', options(2), @from ], 1, qr/primary would refuse .*"CN=node2" is revoked/, 'join with a revoked certificate');
	ok(!-e $data{2}, 'a refused join copies nothing');
	return;
}

# PostgreSQL would load each of them, and the standbys could not log in again.
sub bad_renewals
{
	for my $form ([ 'has expired', until => -DAY ], [ 'no SCRAM channel binding', by => 'ed25519' ])
	{
		my ($cause, %options) = @$form;
		my $before = $cluster->walreceiver(2);

		install(1, %options);
		$cluster->query(1, 'SELECT pg_reload_conf()');
		eventually(sub { health(2) }, qr/^tls_refused\|node1 has refused new certificate files, and keeps the old ones \([^)]*$cause\)\.$/,
			"another member shows the refusal ($cause)");
		$cluster->query(1, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name = 'node2'");
		eventually(sub { $cluster->ask(2, "SELECT status FROM pg_stat_wal_receiver WHERE pid <> $before") }, 'streaming',
			"a standby logs in with the certificate that PostgreSQL has kept ($cause)");
	}
	like(slurp_file("$data{1}.log"), qr/PostgreSQL keeps its certificate: certificate file .* has expired/,
		'the log says that the new certificate has expired');

	install(1);
	eventually(sub { health(2) }, qr/^tls_reload\|node1 .* need a reload \("pgraft.ssl_cert_file", "pgraft.ssl_key_file", "ssl_cert_file"\)\.$/,
		'another member names the files that wait');
	$cluster->query(1, 'SELECT pg_reload_conf()');
	eventually(sub { health(2) }, qr/^\|No certificate expires/, 'a good renewal is loaded');
	return;
}

# Members 1 and 2 know the CA "west" only from member 3's handshake.
sub revocation
{
	my $connected = 'SELECT string_agg(node_id::text, $$,$$ ORDER BY node_id) FROM pg_stat_pgraft_network WHERE connected';

	use_list(revocation_list('east') . revocation_list('west', revoked => ['node3'], from => DAY), 1, 2);
	eventually(sub { $cluster->ask(1, $connected) }, '2', 'the list of an intermediate CA cuts off the revoked member, and no other');
	control('restart', 2);
	eventually(sub { $cluster->ask(2, $connected) }, '1', 'a member that starts with the lists reaches the other one');
	eventually(sub { $cluster->ask($cluster->wait_primary(not => 3), 'CREATE TABLE IF NOT EXISTS written (); SELECT 1') }, 1,
		'writes continue after the revocation');
	return;
}

sub options { my ($id) = @_; return (member_options($id), '--address', '127.0.0.1', '--certificates', $files{$id}); }
sub control { my ($action, $id) = @_; return system_or_bail('pg_ctl', $action, '-s', '-D', $data{$id}, '-l', "$data{$id}.log"); }
sub health { my ($id) = @_; return $cluster->ask($id, "SELECT code, detail FROM pgraft_health WHERE check_name = 'certificates'"); }

# Options as of issue(), and trusts: the CA file.
sub install
{
	my ($id, %options) = @_;

	$options{by} //= 'east';
	put_file("$files{$id}/node$id.crt", issue("node$id", %options) . $issuers{ $options{by} });
	put_file("$files{$id}/node$id.key", key_of("node$id"));
	put_file("$files{$id}/ca.crt", $options{trusts} // $root);
	return;
}

sub use_list
{
	my ($list, @ids) = @_;

	put_file("$directory/revoked", $list);
	for my $id (@ids)
	{
		$cluster->query($id, "ALTER SYSTEM SET pgraft.ssl_crl_file = '$directory/revoked'");
		$cluster->query($id, 'SELECT pg_reload_conf()');
		$cluster->wait_until("server $id has the list", sub { $cluster->ask($id, 'SHOW pgraft.ssl_crl_file') });
	}
	return;
}
