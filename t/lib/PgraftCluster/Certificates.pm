# PgraftCluster/Certificates.pm
#
# Methods of PgraftCluster: a CA, and certificates for the members.

package PgraftCluster::Certificates;

use strict;
use warnings FATAL => 'all';

use PgraftSystem qw(append);

# The settings for the certificate of $name; made when first asked for.
sub tls_conf
{
	my ($self, $name) = @_;
	my $directory = $self->certificates;

	$self->make_certificates($directory, $name) if !-e "$directory/$name.crt";
	return <<"CONF";
pgraft.ssl_cert_file = '$directory/$name.crt'
pgraft.ssl_key_file = '$directory/$name.key'
pgraft.ssl_ca_file = '$directory/ca.crt'
CONF
}

sub certificates
{
	my ($self) = @_;

	$self->{certificates} ||= $self->tempdir;
	return $self->{certificates};
}

# A CA in $directory, unless it has one, and a certificate per name.
sub make_certificates
{
	my ($self, $directory, @names) = @_;

	$self->run($self->source('scripts/make-test-certs'), $directory, @names);
	return;
}

# Makes a revocation list with the certificate of $name, and returns its path.
sub revoke
{
	my ($self, $name) = @_;
	my $certificates = $self->certificates;
	my $file = "$certificates/$name.crl";
	my $work = $self->tempdir;

	append("$work/index", '');
	append("$work/conf", <<"CONF");
[ca]
default_ca = authority
[authority]
database = $work/index
certificate = $certificates/ca.crt
private_key = $certificates/ca.key
default_md = sha256
default_crl_days = 30
CONF
	$self->run('openssl', 'ca', '-batch', '-config', "$work/conf", '-revoke', "$certificates/$name.crt");
	$self->run('openssl', 'ca', '-batch', '-config', "$work/conf", '-gencrl', '-out', $file);
	return $file;
}

1;
