# Copyright (c) 2026, pgraft contributors

# pgraftctl lock and kv watch continue through a switchover, and while their member freezes and dies.  Their role
# is only a writer.  They are given one member, and learn the others.

use strict;
use warnings FATAL => 'all';

use PgraftBackground;
use PgraftCluster;
use PgraftEventually qw(eventually);
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1);
$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
$cluster->query(1, 'CREATE ROLE app LOGIN IN ROLE pgraft_writer');
$cluster->wait_replayed;
my @at = ('-h', $cluster->node(1)->host, '-p', $cluster->node(1)->port, '-U', 'app', '-d', 'postgres');
my @command = ('sh', '-c', 'echo $PGRAFT_FENCE; exec sleep 300');

my $holder = PgraftBackground->new('lock', @at, qw(--ttl 17 job --), @command);
my ($fence) = $holder->prints(qr/^(\d+)$/m);
my $waiter = PgraftBackground->new('lock', @at, qw(job -- printenv PGRAFT_FENCE));
my $watch = PgraftBackground->new('kv', 'watch', @at, 'w/');
my ($expected) = $watch->prints(qr/\A(\d+\tposition\t\t\n)/);
$cluster->wait_until('both wait', sub { $cluster->ask(1, "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'CALL%'") eq '2' });

# Writes a key once, whatever becomes of single attempts.
sub change
{
	my ($id, $key) = @_;
	my $revision = $cluster->wait_until("$key is written", sub {
		$cluster->ask($id, "SELECT pgraft_kv_cas('w/$key', 0, 'v')");
		return $cluster->ask($id, "SELECT mod_revision FROM pgraft_kv_entry('w/$key')");
	});

	$expected .= "$revision\tput\tw/$key\tv\n";
	return;
}

change(3, 'first');
$cluster->ask(2, 'SELECT pgraft_switchover(2)');
change(3, 'switchover');
$cluster->wait_stable;
$watch->prints(qr/switchover/);

# the holder's member falls silent, so its next renewal hangs
my $renewed = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT %.pgraft_renew(\$1%' AND state = 'idle'";
my $renewing = sub { (grep { $cluster->ask($_, $renewed) } $cluster->awake)[0] };
my $silent = $cluster->wait_until('the holder renews', $renewing);
my $other = $silent % 3 + 1;
$cluster->freeze_all($silent);
change($other, 'frozen');
eventually(sub { $renewing->() ? 1 : 0 }, 1, 'the holder leaves a silent member, and renews elsewhere');
$cluster->kill_all($silent);
delete $cluster->{frozen}{$silent};
change($other, 'killed');
$watch->prints(qr/killed/);

is($cluster->query($other, 'SELECT lease FROM pgraft_leases'), $fence, 'the holder still has its lease');
is($waiter->output, '', 'the waiter still waits after the failover');
$holder->signal('HUP');
is($holder->finish, 129, 'the command has run all the time') or diag($holder->errors);
is($waiter->finish, 0, 'the waiter gets the lock after the release') or diag($waiter->errors);
$watch->signal('TERM');
is($watch->finish, 0, 'the watcher has run all the time') or diag($watch->errors);
is($watch->output, $expected, 'the watcher has printed each change once and in order');
done_testing();
