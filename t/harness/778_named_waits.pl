# Copyright (c) 2026, pgraft contributors

# A wait that is a test reports its outcome under the test's name, and a timeout also ends the file.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use Test::More;

my $out = run_waits('sub { 0 }');
like($out, qr/^ok 1 - first\nnot ok 2 - second$/m, 'a timeout fails the test with its name');
like($out, qr/^timed out while waiting until second/m, 'the error names the test');
unlike($out, qr/third/, 'no step follows a timeout');

$out = run_waits(q{sub { $cluster->wait_until('inner', sub { 0 }, 0.01) }});
like($out, qr/^not ok 2 - second$/m, 'the timeout of an inner wait fails the test with its name');
like($out, qr/^timed out while waiting until inner/m, 'the error names the inner wait');
done_testing();

# Runs three waits on a cluster without servers, and returns the results followed by the errors.
sub run_waits
{
	my ($second) = @_;
	my $program = <<"PERL";
my \$cluster = bless { nodes => {} }, 'PgraftCluster';
\$cluster->wait_ok('first', sub { 1 });
\$cluster->wait_ok('second', $second, 0.01);
\$cluster->wait_ok('third', sub { 1 });
PERL

	IPC::Run::run([ $^X, (map { "-I$_" } @INC), '-MPgraftCluster', '-e', $program ], '>', \my $results, '2>', \my $errors);
	return $results . $errors;
}
