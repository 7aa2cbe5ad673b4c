# Copyright (c) 2026, pgraft contributors

# A member verifies its certificate files at each load.  It takes what real CAs issue, keeps
# its certificates if the new ones would fail, and health describes those in use.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PgraftPki;
use PostgreSQL::Test::Utils;
use Test::More;

use constant MARK => "\xEF\xBB\xBF";
use constant FINE => qr/^ok\|\|/;

my $volume = PostgreSQL::Test::Utils::tempdir();
my $version = 0;
my $root = authority('root');
my $policy = authority('policy', by => 'root');
my $issuing = authority('issuing', by => 'policy');
my $new_root = authority('new root');
my $own = issue('node1', by => 'issuing');
my $list = revocation_list('issuing');
my %good = (crt => $own . $issuing . $policy, key => key_of('node1'), ca => $root, crl => $list);

mount();
symlink("data/$_", "$volume/$_") or die "could not make a link: $!" for keys %good;
my $cluster = PgraftCluster->new(nodes => 1, conf => <<"CONF");
pgraft.ssl_cert_file = '$volume/crt'
pgraft.ssl_key_file = '$volume/key'
pgraft.ssl_ca_file = '$volume/ca'
pgraft.ssl_crl_file = '$volume/crl'
CONF
$cluster->start;
$cluster->form;
eventually(\&health, FINE, 'two intermediate CAs with the list of only one are healthy');

accepted_forms();
refused_forms();
expiry();
waiting_files();
starts();
done_testing();

sub accepted_forms
{
	my $rsa_pss = authority('pss', key => 'rsa-pss -pkeyopt rsa_keygen_bits:2048');
	my $ed448 = authority('ed448', key => 'ed448');

	loads('the chain in the CA file', FINE, crt => $own, ca => $issuing . $root . $policy);
	loads('a chain in another order, with its root', FINE, crt => $own . $root . $policy . $issuing);
	loads('CRLF and a byte order mark', FINE, map { $_ => MARK . $good{$_} =~ s/\n/\r\n/gr } keys %good);
	loads('a CA that is commented out', FINE, ca => $root . $new_root =~ s/^/# /gmr);
	loads('a list in DER', FINE, crl => as_der($list));
	loads('lists in DER and PEM', FINE, crl => as_der(revocation_list('root')) . revocation_list('policy') . as_der($list));
	loads('lists with byte order marks', FINE, crl => MARK . revocation_list('root') . MARK . $list);
	loads('a list that is not yet valid', FINE, crl => revocation_list('issuing', from => DAY));
	loads('many long names', FINE, renewed(subject => 'db', names => [ (map { "s$_." . 'long-label.' x 15 . 'example' } 1 .. 100), 'node1' ]));
	loads('RSA-PSS', FINE, renewed(by => 'pss', key => 'rsa-pss -pkeyopt rsa_keygen_bits:2048'), ca => $rsa_pss, crl => revocation_list('pss'));
	loads('Ed448 and Ed25519', FINE, renewed(by => 'ed448', key => 'ed25519'), ca => $ed448, crl => revocation_list('ed448'));
	loads('a new CA without its list', qr/^warning\|crl_missing\|/, renewed(by => 'new root'), ca => $root . $new_root);
	loads('the first files', FINE);
	return;
}

sub refused_forms
{
	my $old_ca = authority('old', by => 'root', until => -DAY);
	my @forms = (
		[ 'serverAuth only', qr/does not allow clientAuth/, renewed(purposes => 'serverAuth') ],
		[ 'clientAuth only', qr/does not allow serverAuth/, renewed(purposes => 'clientAuth') ],
		[ 'another name', qr/is for "node9", but this member is "node1"/, renewed(subject => 'node9') ],
		[ 'an expired certificate', qr/has expired: the certificate of "CN=node1"/, renewed(until => -DAY) ],
		[ 'a certificate that is not yet valid', qr/is not yet valid/, renewed(from => DAY) ],
		[ 'an expired intermediate CA', qr/has expired: the certificate of CA "CN=old"/, renewed(by => 'old'), ca => $root . $old_ca ],
		[ 'a missing intermediate CA', qr/CA "CN=policy" is missing/, crt => $own . $issuing ],
		[ 'a CA file without its root', qr/CA "CN=root" is missing/, ca => $issuing . $policy ],
		[ 'the old root removed too early', qr/CA "CN=root" is missing/, ca => $new_root ],
		[ 'a key that does not match', qr/does not match certificate file/, key => key_of('root') ],
		[ 'the CA before the certificate', qr/Put the member's certificate first/, crt => $issuing . $own . $policy ],
		[ 'a curve that TLS does not offer', qr/a TLS handshake with certificate file .* fails/, renewed(key => 'ec -pkeyopt ec_paramgen_curve:secp256k1') ],
		[ 'a certificate in DER', qr/DER format.*"openssl x509 -inform DER -in '\Q$volume\E\/crt'"/, crt => as_der($own) ],
		[ 'a CA behind a byte order mark', qr/certificate that OpenSSL does not read/, ca => $root . "# new\n" . MARK . $new_root ],
		[ 'an indented CA', qr/certificate that OpenSSL does not read/, ca => $root . $new_root =~ s/^/  /gmr ],
		[ 'half of a list', qr/could not load certificate revocation list/, crl => $list . substr($list, 0, 100) ],
		[ 'the list of another CA', qr/has no list of the CA that issued/, crl => revocation_list('new root') ],
		[ 'its own revocation', qr/"CN=node1" is revoked/, crl => revocation_list('issuing', revoked => ['node1']) ],
		[ 'a revoked intermediate CA', qr/"CN=policy" is revoked/, crl => $list . revocation_list('root', revoked => ['policy']) ]);

	for my $form (@forms)
	{
		my ($what, $cause, %files) = @$form;

		loads($what, qr/^warning\|tls_refused\|node1 has refused new certificate files, and keeps the old ones.*$cause/, %files);
	}
	mount();
	like(health(), FINE, 'the refusal ends when the files in use are back');

	authority('sibling', by => 'root');
	issue('stolen', by => 'sibling');
	loads('the list of another intermediate CA', FINE, crl => $list . revocation_list('sibling', revoked => ['stolen']));
	loads('a file that drops that list', qr/^warning\|tls_refused\|.*no longer has the list of CA "CN=sibling"/);
	loads('a newer list of that CA', FINE, crl => $list . revocation_list('sibling'));
	return;
}

sub expiry
{
	my $brief = authority('brief', by => 'root', until => DAY);
	my %files = (renewed(by => 'brief'), crl => revocation_list('brief'));

	loads('an intermediate CA that expires, in the CA file', qr/^critical\|authority\|.*CA "CN=brief"/, %files, ca => $brief . $root);
	loads('the same in the certificate file', qr/^critical\|certificate\|.*CA "CN=brief"/, %files, crt => $files{crt} . $brief);
	loads('the same beside its renewal', FINE, %files, ca => $brief . $root . authority('again', subject => 'brief', by => 'root', key_of => 'brief'));
	loads('an old root that the chain does not use', FINE, ca => authority('ending', until => DAY) . $root);
	loads('an old root that the chain uses', qr/^critical\|authority\|/, renewed(by => 'ending'),
		ca => authority('ending again', subject => 'ending', key_of => 'ending', until => DAY) . $new_root, crl => revocation_list('ending'));
	loads('an expired list', qr/^critical\|crl\|.*it has expired/, crl => $list . as_der(revocation_list('root', until => -DAY)));
	return;
}

sub waiting_files
{
	loads('a certificate that expires', qr/^critical\|certificate\|/, renewed(until => DAY));
	mount();
	like(health(), qr/^critical\|certificate\|.*need a reload \("pgraft.ssl_cert_file", "pgraft.ssl_key_file"\): "\Q$volume\E\/crt", "\Q$volume\E\/key"/,
		'a renewal without a reload keeps the warning, and names the files');
	loads('the renewal', FINE);
	mount();
	like(health(), FINE, 'new files with the same contents need no reload');

	my %next = renewed();
	loads('the certificate before its key', qr/^warning\|tls_refused\|.*does not match/, crt => $next{crt});
	mount(%next);
	like(health(), qr/^warning\|tls_reload\|/, 'the pair waits for a reload when the key has come');
	loads('the pair', FINE, %next);
	return;
}

# A member has no other files at its start, and older releases started with these.
sub starts
{
	my %files = renewed(purposes => 'serverAuth');

	mount(%files);
	$cluster->node(1)->restart;
	$cluster->wait_leader;
	like(health(), qr/^critical\|tls_fault\|.*does not allow clientAuth/, 'a member starts with a faulty certificate, and health reports the fault');
	loads('a new list in spite of that fault', qr/^critical\|tls_fault\|.*has a certificate revocation list/, %files,
		crl => revocation_list('issuing', until => 20 * DAY));
	loads('a second fault behind that one', qr/^critical\|tls_fault\|.*has refused new certificate files.*is for "node9"/,
		renewed(purposes => 'serverAuth', subject => 'node9'));

	mount(renewed(from => 4));
	$cluster->node(1)->restart;
	eventually(\&health, FINE, 'a certificate becomes valid without a reload');
	return;
}

# The files of a new certificate, by default from the issuing CA.
sub renewed
{
	my (%options) = @_;
	my $certificate = issue('renewed', subject => 'node1', by => 'issuing', %options);

	return (crt => $certificate . ($options{by} ? '' : $issuing . $policy), key => key_of('renewed'));
}

# Replaces all files as Kubernetes does: a link then points to another directory.
sub mount
{
	my (%changed) = @_;
	my %files = (%good, %changed);

	$version++;
	mkdir("$volume/$version") or die "could not make a directory: $!";
	put_file("$volume/$version/$_", $files{$_}) for keys %files;
	symlink($version, "$volume/next") or die "could not make a link: $!";
	rename("$volume/next", "$volume/data") or die "could not replace the link: $!";
	return;
}

sub health
{
	return $cluster->ask(1, "SELECT status, code, detail, hint FROM pgraft_health WHERE check_name = 'certificates'");
}

# Until the reload is done, health says that the files wait for it.
sub loads
{
	my ($what, $expected, %files) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	mount(%files);
	$cluster->query(1, 'SELECT pg_reload_conf()');
	$cluster->wait_until("the member has read $what", sub { (health() // 'need a reload') !~ /need a reload/ });
	return like(health(), $expected, "health gives the expected finding after a reload with $what");
}
