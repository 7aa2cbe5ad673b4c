# Copyright (c) 2026, pgraft contributors

# Real applications keep running at the address of the production page through a switchover, a crash of the
# primary, and the loss of the machine with the primary and the virtual IP.  Each client writes again, and no
# acknowledged write is lost.  Where the manual's table says "no error" for a switchover, there is none.
# Runs alone: short sessions must finish within pgraft.pooler_timeout.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use List::Util qw(uniq);
use PgraftApplications;
use PgraftCommands;
use PgraftEventually qw(poll);
use PgraftSystem qw(slurp);
use Test::More;

use constant { CLIENTS => 4, WRITES => 5 };

my $setup = production_setup(name => 'changes');
my $cluster = $setup->{cluster};
my $first = $cluster->connection($cluster->wait_stable);
my %runs = map { $_ => start_application($_, 'serve', $first, %{ $setup->{login} }) } applications();

my %errors = survive('the start', sub { wait_writes(2 * WRITES) });
is($errors{$_}, 0, "$_ has no error without a fault") for applications();

%errors = survive('a switchover', sub { $setup->ctl('switchover') });
for my $name (applications())
{
	my ($promise) = manual_page() =~ /^\| [^|]*\Q$name\E[^|]*\|[^|]*\| ([^|]*)\|[^|]*\|$/m;

	ok($promise, "the manual says what $name sees in a switchover") or next;
	is($errors{$name}, 0, "$name has no error in a switchover") if $promise =~ /^No error/;
}

survive('a crash', sub {
	my $old = $cluster->kill_primary;

	$cluster->wait_primary(not => $old);
	$cluster->start($old);
});

my $holder;
survive('the move of the primary to the virtual IP', sub { $holder = $setup->move_primary_to_virtual_ip });
$cluster->set_timers(failover => '3s');
survive('the loss of a machine', sub { $setup->lose_machine($holder) });

PgraftApplications::stop_all();
check_stored($_) for applications();
done_testing();

sub output_sizes { return map { $_ => -s $runs{$_}{output} || 0 } applications(); }

# Waits until each client has made so many more writes.  Returns the applications in which one has not.
sub wait_writes
{
	my ($wanted) = @_;
	my %offset = output_sizes();
	my @waiting = applications();
	my $lags = sub {
		my ($name) = @_;
		my @writes = (0) x CLIENTS;

		$writes[$_]++ for slurp($runs{$name}{output}, $offset{$name}) =~ /^ok (\d+)-/mg;
		return scalar grep { $_ < $wanted } @writes;
	};

	poll(sub { !(@waiting = grep { $lags->($_) } @waiting) }, 60, 0.2);
	return @waiting;
}

# Tests that all clients write after an event.  Returns the number of errors of each application.
sub survive
{
	my ($what, $event) = @_;
	my %offset = output_sizes();
	my %count;

	$event->();
	my %is_stuck = map { $_ => 1 } wait_writes(WRITES);
	for my $name (applications())
	{
		my @messages = slurp($runs{$name}{output}, $offset{$name}) =~ /^error \S+ (.*)/mg;

		ok(!$is_stuck{$name}, "each client of $name writes after $what") or diag(slurp($runs{$name}{errors}) =~ /(.{0,1500})\z/s);
		note("$name, $what: " . join(' | ', @messages . ' errors', uniq @messages));
		$count{$name} = @messages;
	}
	return %count;
}

sub check_stored
{
	my ($name) = @_;
	my $database = $cluster->connection($cluster->wait_primary) . " dbname=$runs{$name}{database}";
	my $query = $name eq 'Miniflux' ? 'SELECT title FROM categories' : 'SELECT name FROM orders';
	my %is_stored = map { $_ => 1 } split /\n/, must('psql', '-XAt', '-d', $database, '-c', $query);

	is_deeply([ grep { !$is_stored{$_} } slurp($runs{$name}{output}) =~ /^ok (\S+)\n/mg ], [], "each acknowledged write of $name is stored");
	return;
}
