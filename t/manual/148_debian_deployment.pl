# Copyright (c) 2026, pgraft contributors

# A DBA's year, on machines whose servers Debian's own commands have made: adoption, standbys,
# settings, backups, a minor upgrade, a lost machine, two point-in-time recoveries, a major
# upgrade, and the way out.  All steps come from programs/debian-steps.  The test only adds a
# client that writes, the loss of the machine, and a check after each section.
#
# The major upgrade needs two versions of PostgreSQL: "make test-upgrade" runs it.

use strict;
use warnings FATAL => 'all';

use List::Util qw(max);
use PgraftNetwork;
use PgraftCtl qw($cluster);
use PgraftDebian;
use PgraftEventually;
use PgraftManual;
use PgraftWriter;
use PostgreSQL::Test::Utils;
use Test::More;

plan skip_all => $_ for PgraftDebian::refusal();
plan skip_all => 'there is no pgbackrest; "scripts/install-deps backup" installs it' if !-e '/etc/pgbackrest.conf';

my $from = $ENV{PGRAFT_UPGRADE_FROM};
my $new = PgraftDebian::major();
my ($old) = $from ? (glob("$from/usr/lib/postgresql/*"))[0] =~ /(\d+)$/ : $new;
my $area = $ENV{TESTDIR};
my @servers = (1);
my %orders;    # acknowledged, by name

my %before = (
	'Add two standbys' => \&delete_unused_cluster,
	'Replace a machine' => sub { lose_machine(3); @servers = (1, 2); });
my %after = (
	'Adopt the database' => sub { is(starts(), 2, 'adopt has restarted the server once'); },
	'Add two standbys' => \&check_standbys,
	'Change a setting' => sub { is(ask($_, 'SHOW work_mem'), '16MB', "server $_ has the new setting") for @servers; },
	'Replace a machine' => \&check_replacement,
	'Restore one table' => \&check_restored_table,
	'Restore the whole cluster' => \&check_restored,
	'Upgrade to a major version' => sub { like(ask($_, 'SHOW server_version'), qr/^$new\D/, "server $_ runs PostgreSQL $new") for @servers; },
	'Leave' => \&check_left);

install();
my $page = qx($ENV{PGRAFT_SOURCE}/t/manual/programs/debian-steps $old $new);
die "debian-steps has failed\n" if $? != 0;
my (undef, @sections) = split /^## /m, $page;
my ($delete) = pop(@sections) =~ /^    (pg_dropcluster .*) VERSION NAME$/m or die "the last section deletes no cluster\n";
follow(shift @sections);
for my $section (@sections)
{
	my ($title) = $section =~ /\A(.*)/;
	my ($first, $check) = map { delete $_->{$title} // sub { } } \%before, \%after;

	next if $title =~ /major/ && !$from;
	under_load($title, sub { $first->(); follow($section); });
	$check->();
}
is_deeply([ keys %before, keys %after ], [], 'the page has each section that this test checks');
done_testing();

# ----------------------------------------------------------------
# Machines
# ----------------------------------------------------------------

# On each machine we are the user "postgres".  The search path leads to the newest pgraftctl.
sub install
{
	my ($group) = split ' ', $(;

	append_to_file("$area/passwd", "postgres:x:$<:${group}::/var/lib/postgresql:/bin/bash\n");
	append_to_file("$area/group", "postgres:x:$group:\nadm:x:$group:\n");
	system_or_bail('bash', '-ec', PgraftDebian::install($area, $from // ()) . <<"END");
mkdir $area/bin $area/repository
ln -s /usr/lib/postgresql/$new/bin/pgraftctl $area/bin
mount --bind $area/passwd /etc/passwd
mount --bind $area/group /etc/group
mount --bind $area/repository /var/lib/pgbackrest
END

	# pg_ctlcluster does not pass LD_LIBRARY_PATH on
	system_or_bail('bash', '-ec', "/sbin/ldconfig -X -C $area/ld.so.cache $from/libraries && mount --bind $area/ld.so.cache /etc/ld.so.cache") if $from;

	# these machines have no systemd: "make test-systemd" has it
	system_or_bail('bash', '-ec', PgraftDebian::stand_in_for_sudo("$area/bin"));
	$ENV{PATH} = "$area/bin:/usr/bin:/bin";
	delete @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE PGAPPNAME)};
	make_machines(\&equip);
	return;
}

# A machine as the packages leave it.  Only server 3 has a cluster: its PostgreSQL was installed earlier.
sub equip
{
	my ($directory) = @_;
	my $create = $directory =~ /3$/ ? "pg_createcluster --start $old main -- --no-sync >&2\n" : '';

	return "set -e\n" . PgraftDebian::own_directories($directory, qw(/var/log/pgbackrest /var/spool/pgbackrest)) . <<"END" . $create . PgraftDebian::old_password_file();
mount --bind $directory/home /var/lib/postgresql
touch $directory/pgbackrest.conf
mount --bind $directory/pgbackrest.conf /etc/pgbackrest.conf
export HOME=/var/lib/postgresql USER=postgres LOGNAME=postgres
cd
END
}

sub follow
{
	my ($section) = @_;

	for my $block (blocks($section))
	{
		step('debian', { %$block, where => "server $_" }) for meant($block->{where});
	}
	return;
}

# Runs the block that matches a pattern, at a time or on a server for which it is not meant.
sub misplace
{
	my ($number, $pattern) = @_;

	print((run_in("server $number", block_with($page, $pattern)))[1]);    # into the log of the test
	return;
}

sub succeed
{
	my ($number, $command) = @_;

	return step('debian', { where => "server $number", text => "$command\n", wanted => [] });
}

sub delete_unused_cluster { return succeed(3, "$delete $old main"); }

# numbers of the servers that a block's title means
sub meant
{
	my ($title) = @_;

	return $title =~ /\d/g if $title =~ /^server \d/;
	return @servers if $title eq 'each server';
	my $primary = primary();
	return $title eq 'the primary' ? $primary : grep { $_ != $primary } @servers;
}

# undef when the server does not answer
sub ask
{
	my ($number, $statement) = @_;
	my ($status, $said) = run_in("server $number", "/usr/lib/postgresql/$new/bin/psql -XAtq shop -c \"$statement\"\n");

	chomp $said;
	return $status eq '0' ? $said : undef;
}

sub primary
{
	return $cluster->wait_until('there is a primary', sub { (grep { (ask($_, 'SHOW transaction_read_only') // '') eq 'off' } @servers)[0] });
}

sub starts
{
	return scalar(() = slurp_file(directory_of('server 1') . "/var/log/postgresql/postgresql-$old-main.log") =~ /starting PostgreSQL/g);
}

# ----------------------------------------------------------------
# Checks
# ----------------------------------------------------------------

sub under_load
{
	my ($title, $work) = @_;
	my $name = $title =~ tr/ /_/r;
	my $writer = PgraftWriter->new(
		program => $ENV{PGRAFT_WRITER},
		file => "$area/$name",
		prefix => $name,
		options => [ '--table', 'orders', '--pause', 20, '--retry-pause', 100, '--connect-timeout', 5000 ],
		servers => [ map { [ $_, "host=10.77.0.$_ port=5432 dbname=shop user=shop password=change-me target_session_attrs=read-write" ] } @servers ]);

	$cluster->wait_until('orders come in', sub { $writer->acknowledged });
	$work->();
	my $count = $writer->acknowledged;
	$cluster->wait_until('orders come in again', sub { $writer->acknowledged > $count });
	my @new = grep { $_->{outcome} eq 'ack' } $writer->stop;
	diag(sprintf '%s: writes were interrupted for %.1f s', $title, max(map { $new[$_]{end} - $new[ $_ - 1 ]{end} } 1 .. $#new));

	# these two sections are behind the point to which the cluster goes back
	$orders{ $_->{name} } = 1 for $title =~ /^Restore/ ? () : @new;
	my %stored = map { $_ => 1 } split(/\n/, ask(primary(), 'SELECT name FROM orders'));
	is(scalar(grep { !$stored{$_} } keys %orders), 0, "$title: no acknowledged order is missing");
	return;
}

sub check_standbys
{
	@servers = (1, 2, 3);
	misplace(2, qr/\Atouch ~\/.pgpass/);
	is(ask(2, 'SELECT count(*) > 0 FROM orders'), 't', 'a member keeps its data when its preparation is repeated');
	is((run_in('server 2', "tail -n 1 ~/.pgpass\n"))[1], "*:*:*:postgres:stale\n", 'the password file keeps the line that it had');
	is(ask(2, 'SHOW config_file'), "/etc/postgresql/$old/main/postgresql.conf", 'a new member has its configuration where Debian has it');
	is(ask(2, "SELECT count(*) FROM pg_file_settings WHERE name = 'max_slot_wal_keep_size' AND sourcefile LIKE '/etc/%'"),
		0, "the limit for the primary's disk does not become a setting of the new member");
	is(ask(2, "SELECT count(*) FROM pg_file_settings WHERE name = 'shared_preload_libraries' AND setting ~ 'pgraft' AND sourcefile !~ '/pgraft.conf'"),
		0, 'a new member preloads pgraft only through the file that leave removes');
	return;
}

sub check_replacement
{
	@servers = (1, 2, 4);
	is(ask(4, "SELECT setting, sourcefile ~ 'cluster.conf' FROM pg_file_settings WHERE name = 'work_mem'"),
		'16MB|t', 'the new machine has the setting of all members, and not as its own');
	return;
}

sub check_restored_table
{
	my $primary = primary();
	my $scratch = "/var/lib/postgresql/$old/scratch";

	is(ask($primary, 'TABLE prices'), 42, 'the dropped table is back');
	succeed($primary, "pg_createcluster $old scratch -- --no-sync && touch $scratch/mine");
	misplace($primary, qr/scratch/);
	is((run_in("server $primary", "test -e $scratch/mine\n"))[0], 0, 'the restore keeps an existing cluster named scratch');
	succeed($primary, "$delete $old scratch");
	return;
}

sub check_restored
{
	for my $number (@servers)
	{
		$cluster->wait_until("server $number has the restored data", sub { (ask($number, "SELECT count(*) FROM orders WHERE name ~ '^Restore_the.*-1\\\$'") // '') eq '0' });
		eventually(sub { ask($number, 'TABLE prices') }, 42, "server $number has the table from before the accident");
	}
	return;
}

sub check_left
{
	is(ask(1, 'SHOW shared_preload_libraries'), '', 'the last server runs without pgraft');
	is(ask(1, 'SHOW archive_mode'), 'on', 'the last server still archives');

	succeed(1, "pg_ctlcluster $new main stop");
	misplace(1, $_) for qr/pgraftctl leave/, qr/pg_control\.old/, qr/--address 10.77.0.4/;
	succeed(1, "pg_ctlcluster $new main start");
	is(ask(1, 'TABLE prices'), 42, 'the blocks for leaving, upgrading and replacing keep the data of a stopped server');
	return;
}
