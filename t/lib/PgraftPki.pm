# PgraftPki.pm
#
# Certificate authorities as companies run them: roots, intermediate CAs and revocation lists.
# Each function returns PEM text, so that a test can put it into any file in any order.

package PgraftPki;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use Exporter 'import';
use IPC::Run;
use POSIX qw(strftime);
use PostgreSQL::Test::Utils;

our @EXPORT = qw(DAY authority issue key_of expiry_of revocation_list as_der put_file);

use constant DAY => 86400;

my $directory;
my %expiry;

sub openssl
{
	my (@arguments) = @_;
	my ($said, $error) = ('', '');

	IPC::Run::run([ 'openssl', @arguments ], '<', \'', '>', \$said, '2>', \$error) or croak "openssl @arguments: $error";
	return $said;
}

sub run_ca
{
	my ($issuer, @arguments) = @_;

	put_file("$directory/conf", "[ca]\ndefault_ca = d\n[d]\ndatabase = $directory/index\nnew_certs_dir = $directory\nrand_serial = yes\n"
		  . "unique_subject = no\ndefault_md = default\npolicy = p\n[p]\ncommonName = optional\n");
	return openssl(qw(ca -batch -notext -config), "$directory/conf", '-keyfile', "$directory/$issuer.key", @arguments);
}

sub date { my ($seconds) = @_; return strftime('%y%m%d%H%M%SZ', gmtime($seconds)); }

# Options: by (the issuer; none = itself), subject (the name), from and until (seconds from
# now), key (the arguments of "openssl req" for it), key_of (another certificate's key).
sub sign
{
	my ($name, $extensions, %options) = @_;
	my $issuer = $options{by} // $name;

	$directory //= PostgreSQL::Test::Utils::tempdir();
	$expiry{$name} = time() + ($options{until} // 400 * DAY);
	put_file("$directory/index", '');
	put_file("$directory/extensions", $extensions);
	put_file("$directory/$name.key", key_of($options{key_of})) if $options{key_of};
	openssl(qw(req -new -nodes -subj), '/CN=' . ($options{subject} // $name), '-out', "$directory/request",
		$options{key_of} ? '-key' : ('-newkey', split(' ', $options{key} // 'ec -pkeyopt ec_paramgen_curve:P-256'), '-keyout'), "$directory/$name.key");
	run_ca($issuer, $options{by} ? ('-cert', "$directory/$issuer.crt") : '-selfsign', '-in', "$directory/request", '-out', "$directory/$name.crt",
		'-extfile', "$directory/extensions", '-startdate', date(time() + ($options{from} // -10 * DAY)), '-enddate', date($expiry{$name}));
	return slurp_file("$directory/$name.crt");
}

sub authority
{
	my ($name, %options) = @_;

	return sign($name, "basicConstraints = critical, CA:TRUE\nkeyUsage = critical, keyCertSign, cRLSign\n", until => 1000 * DAY, %options);
}

# More options: names (DNS names; the subject), purposes.
sub issue
{
	my ($name, %options) = @_;
	my $names = join(',', map { "DNS:$_" } @{ $options{names} // [ $options{subject} // $name ] });

	return sign($name, "subjectAltName = $names\nextendedKeyUsage = " . ($options{purposes} // 'serverAuth,clientAuth') . "\n", %options);
}

sub key_of { my ($name) = @_; return slurp_file("$directory/$name.key"); }
sub expiry_of { my ($name) = @_; return $expiry{$name}; }

# Options: revoked (names), from and until (seconds from now).  expiry_of("$issuer list") has its end.
sub revocation_list
{
	my ($issuer, %options) = @_;
	my @issuer = ($issuer, '-cert', "$directory/$issuer.crt");

	$expiry{"$issuer list"} = time() + ($options{until} // 90 * DAY);
	put_file("$directory/index", '');
	run_ca(@issuer, '-revoke', "$directory/$_.crt") for @{ $options{revoked} // [] };
	return run_ca(@issuer, '-gencrl', '-crl_lastupdate', date(time() + ($options{from} // -10 * DAY)), '-crl_nextupdate', date($expiry{"$issuer list"}));
}

sub as_der
{
	my ($pem) = @_;

	require MIME::Base64;
	return MIME::Base64::decode_base64($pem =~ s/^-----.*$//gmr);
}

# Replaces the file at once, as agents that renew certificates do.
sub put_file
{
	my ($path, $contents) = @_;

	open(my $out, '>:raw', "$path.new") or croak "could not create \"$path.new\": $!";
	chmod(0600, "$path.new") or croak "could not protect \"$path.new\": $!";
	print $out $contents;
	close($out) or croak "could not write \"$path.new\": $!";
	rename("$path.new", $path) or croak "could not replace \"$path\": $!";
	return;
}

1;
