# Copyright (c) 2026, pgraft contributors

# "pgraftctl tls" creates all files or none, and never changes one.  Its certificates pass OpenSSL's strict
# checks, also beside another CA, and from the CA of an older release.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use IPC::Run;
use PgraftSystem qw(exit_code);
use PostgreSQL::Test::Utils;
use Test::More;

my $top = PostgreSQL::Test::Utils::tempdir();
my ($one, $two, $old) = map { "$top/$_" } qw(one two old);

sub run
{
	my (@command) = @_;

	IPC::Run::run(\@command, '<', \undef, '>&', \my $said);
	return exit_code($?) . " $said";
}

sub all_files
{
	return { map { $_ => -f $_ ? slurp_file($_) : '' } glob("$top/* $top/*/*") };
}

sub fails
{
	my ($command, $message, $what) = @_;
	my $before = all_files();

	like(run(@$command), $message, "$what is refused");
	is_deeply(all_files(), $before, "$what changes no file");
	return;
}

sub refuses
{
	my ($arguments, @rest) = @_;

	return fails([ 'pgraftctl', 'tls', @$arguments ], @rest);
}

sub is_valid
{
	my ($directory, $name, $what) = @_;

	return like(run(qw(openssl verify -x509_strict -CAfile), "$directory/ca.crt", "$directory/$name.crt"), qr/^0 /, $what);
}

sub move
{
	my ($from, $to) = @_;

	rename($from, $to) or die "could not rename \"$from\": $!";
	return;
}

refuses([ $one, 'node1', 'no good' ], qr/^2 .*invalid member name/, 'a bad last name');
refuses([ $one, 'node1', "node2\r" ], qr/^2 .*invalid member name/, 'a name from a file with CRLF');
refuses([ $one, 'node1', 'node2=a:1' ], qr/^2 .*invalid address/, 'a bad last address');
refuses([ $one, 'node1=10.0.0.999' ], qr/^2 .*invalid address/, 'a mistyped IP address');
refuses([ $one, 'node1=10.0.0.1, Node2', 'node2' ], qr/^2 .*name of another member/, "another member's name as an address");
refuses([ $one, 'node1', 'ca' ], qr/^2 .*reserved/, 'the name of the CA');
refuses([ $one, 'node1', 'node1=a' ], qr/^2 .*given twice/, 'a repeated name');

# the keys and the CA's certificate are below this limit of 1024 bytes, and the last certificate is above it
fails([ 'bash', '-c', 'trap "" XFSZ; ulimit -f 1; exec pgraftctl tls "$@"', '-', $one, 'node1', 'node2=' . join(',', ('host.example.com') x 50) ],
	qr/^1 .*could not write file ".*node2.crt"/, 'a disk that fills up');

like(run('pgraftctl', 'tls', $_, 'node1=127.0.0.1'), qr/^0 Certificates are in/, 'a CA is created') for $one, $two;
is_valid($one, $_, "$_.crt passes the strict checks") for 'ca', 'node1';
like(run(qw(openssl x509 -noout -text -in), "$one/node1.crt"), qr/Subject Key Identifier.*Authority Key Identifier/s,
	"a member's certificate has key identifiers");
isnt(run(qw(openssl x509 -noout -subject -in), "$one/ca.crt"), run(qw(openssl x509 -noout -subject -in), "$two/ca.crt"), 'each CA has its own name');
like(run('pgraftctl', 'tls', $one, 'node1=127.0.0.1,db1'), qr/^0 .*keeping.*warning: [^\n]* not valid for "db1"/s, 'an address that a kept certificate lacks is named');

move("$one/ca.key", "$top/safe");
refuses([ $one, 'node2' ], qr/^1 .*could not open file ".*ca.key"/, 'a new member without the key of the CA');
like(run('pgraftctl', 'tls', $one, 'node1'), qr/^0 .*keeping/, 'existing members need no key of the CA');
like(run('pgraftctl', 'tls', $one, 'node1'), qr/\A(?=.*No certificate was created or renewed).*node1\.crt", which expires on 2\d{3}-.*To renew/s,
	'a call that renews nothing reports the expiry and how to renew');
copy("$two/ca.key", "$one/ca.key") or die "could not copy: $!";
refuses([ $one, 'node2' ], qr/^1 .*ca.key" does not match/, 'the key of another CA');
move("$one/ca.crt", "$top/aside");
refuses([ $one, 'node2' ], qr/^1 .*ca.crt" is missing/, 'a key of a CA without its certificate');
unlink("$one/ca.key");
refuses([ $one, 'node2', 'node1' ], qr/^1 .*node1.crt" exists, but .*ca.crt" is missing/, 'a new CA for an existing member');
move("$top/aside", "$one/ca.crt");
move("$top/safe", "$one/ca.key");
for my $ending ('key', 'crt')
{
	move("$one/node1.$ending", "$top/aside");
	refuses([ $one, 'node2', 'node1' ], qr/^1 .*node1.$ending" is missing/, "a member without its .$ending file");
	move("$top/aside", "$one/node1.$ending");
}
copy("$one/node1.$_", "$two/node1.$_") or die "could not copy: $!" for 'key', 'crt';
refuses([ $two, 'node1' ], qr/^1 .*node1.crt" is not valid with/, 'a certificate from another CA');

my $both = slurp_file("$one/ca.crt") . slurp_file("$two/ca.crt");
unlink("$two/ca.crt");
append_to_file("$two/ca.crt", $both =~ s/\n/\r\n/gr);
like(run('pgraftctl', 'tls', $two, 'node1', 'node2'), qr/^0 /, 'the key belongs to the second CA of a file');
is_valid($two, $_, "the file with both CAs accepts $_") for 'node1', 'node2';

# as the releases create them: a fixed name, and no authority key identifier
mkdir($old) or die "could not create a directory: $!";
append_to_file("$top/old.cnf", "[req]\ndistinguished_name=req\n[ca]\nbasicConstraints=critical,CA:TRUE\n"
	  . "keyUsage=critical,keyCertSign,cRLSign\nsubjectKeyIdentifier=hash\n");
run(qw(openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -extensions ca -subj), '/CN=pgraft trial authority',
	'-config', "$top/old.cnf", '-keyout', "$old/ca.key", '-out', "$old/ca.crt");
like(run('pgraftctl', 'tls', $old, 'node4'), qr/^0 /, 'the CA of an older release issues a certificate');
is_valid($old, 'node4', 'a certificate from the CA of an older release passes the strict checks');
done_testing();
