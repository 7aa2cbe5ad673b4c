# Copyright (c) 2026, pgraft contributors

# Two members are told to add a third, and neither can write alone.  A witness tells the same as they do.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftRepairs qw(join_options);
use Test::More;

set_up('two');
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
succeeds([ 'join', join_options(2) ], qr/Member 2/, 'join');
eventually(sub { status(1) }, qr/^Clients can write to node1.*this one has 2\.  The third can be a witness/s, 'two members are told to add a third');
unlike(status(1), qr/missing members/, 'no member is missing');

for my $options ([], ['--force'])
{
	succeeds([ 'stop', '-D', $data{2} ], qr/stopped/, 'stop of the standby');
	eventually(sub { status(1) }, qr/^Nobody can write: .*node2 does not answer/s, 'the primary knows that nobody can write');
	my ($code, $output, $errors) = pgraftctl('rejoin', '--yes', '-D', $data{2}, @$options);
	is($code, 0, "rejoin @$options succeeds");
	unlike($errors, qr/error:/, "rejoin @$options prints no error");
	note($output, $errors);
	eventually(sub { status(2) }, qr/^Clients can write.*\| streaming /s, 'the standby is back');
}
my ($code, $output, $errors) = pgraftctl('rejoin', '--yes', '--force', '-D', $data{2});
is($code, 0, 'rejoin of the running standby succeeds');
unlike($errors, qr/error:/, 'rejoin of the running standby prints no error');
note($output, $errors);

succeeds([ 'join', join_options(3), '--role', 'witness' ], qr/Member 3/, 'join of a witness');
eventually(sub { status(3) }, qr/^Clients can write to node1, the primary\.  The cluster tolerates/, 'the witness has the same verdict');
succeeds([ 'stop', '-D', $data{3} ], qr/stopped/, 'stop of the witness');
eventually(sub { status(1) }, qr/^warning: members: node3 .*\n.*\n    This also causes: \[no_spare_member\]/m, 'a missing witness is one cause');
done_testing();

sub status { my ($id) = @_; return (pgraftctl('status', '-D', $data{$id}))[1]; }
