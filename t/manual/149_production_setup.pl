# Copyright (c) 2026, pgraft contributors

# The blocks of docs/deploy/manual-adoption.md, and those of manual-setup.md with which it continues, take
# three Debian machines to production, as printed.
# The test then checks what the pages promise: the nightly backup, the metrics, the restart of a crashed server, and
# writes through the one address after the loss of a machine.  It also rotates the members' passwords as
# docs/operate/maintenance.md says.
#
# One user is both root and postgres here.  useradd does nothing, and apt-get and systemctl are the stand-ins
# in programs/.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use PgraftNetwork;
use PgraftCtl qw($cluster);
use PgraftDebian;
use PgraftEventually;
use PgraftManual;
use PostgreSQL::Test::Utils;
use Test::More;

plan skip_all => $_ for PgraftDebian::refusal();
for my $program (qw(pgbackrest pgbouncer keepalived promtool curl))
{
	plan skip_all => "there is no $program; \"scripts/install-deps backup http\" installs it"
	  if !grep { -x "$_/$program" } qw(/usr/bin /usr/sbin);
}

my $major = PgraftDebian::major();
my $area = $ENV{TESTDIR};
my $adoption = page('deploy/manual-adoption');
my ($address, $completion) = page('deploy/manual-setup') =~ /^(## Give applications one address.*)^(## Supervise the servers.*)/ms;
my $page = $adoption . $address . $completion;
my @servers = (3, 2, 1);    # the primary changes its service last

install();
create_database();
follow('manual-adoption', $adoption);
follow('manual-setup', $address);
is(primary(), 1, 'the address works before the primary has moved');
supervise();
follow('manual-setup', $completion);
await_standbys('the setup');
check_repeated_secrets();
check_repeated_installation();
check_backup_job();
check_monitoring();
check_password_rotation();
check_supervision();
check_lost_machine();
done_testing();

sub page
{
	my ($name) = @_;

	return slurp_file("$ENV{PGRAFT_SOURCE}/docs/$name.md") =~ s/\b17\b/$major/gr;
}

sub follow
{
	my ($name, $part) = @_;

	for my $block (blocks($part))
	{
		step($name, { %$block, where => "server $_" }) for meant($block->{where});
	}
	return;
}

sub create_database
{
	output(1, <<"END") // die "could not create the database\n";
pg_createcluster --start $major main -o listen_addresses='*' -- --data-checksums
psql -c "CREATE ROLE shop LOGIN PASSWORD 'change-me'" -c 'CREATE DATABASE shop OWNER shop'
psql shop -c 'SET ROLE shop' -c 'CREATE TABLE orders (id int)'
END
	return;
}

sub supervise
{
	my ($commands) = page('operate/supervision') =~ /^### With systemd\n.*?((?:^    [^\n]*\n)+)/ms;

	for my $number (@servers)
	{
		step('supervision', { where => "server $number", text => $commands, wanted => [] });
		await_standbys("the change of member ${number}'s service");
	}
	return;
}

# ----------------------------------------------------------------
# Machines
# ----------------------------------------------------------------

# Installs pgraft as its packages do, and prepares a writable /etc for the machines to copy.
sub install
{
	my ($group) = split ' ', $(;

	system_or_bail('bash', '-ec', PgraftDebian::install($area) . <<"END");
cd $area
mkdir bin repository share
ln -s /usr/lib/postgresql/$major/bin/pgraftctl $ENV{PGRAFT_SOURCE}/t/manual/programs/{apt-get,systemctl} bin
ln -s /bin/true bin/useradd
mount --bind repository /var/lib/pgbackrest

mkdir share.real
mount --rbind /usr/share share.real
ln -s $area/share.real/* share
ln -sfn $ENV{PGRAFT_SOURCE}/deploy share/pgraft
mount --bind share /usr/share

mkdir -p etc/{sudoers.d,cron.d,keepalived}
cp -RP /etc/{alternatives,hosts,ld.so.cache,nsswitch.conf,postgresql-common} etc
[ ! -e /etc/keepalived/keepalived.config-opts ] || cp /etc/keepalived/keepalived.config-opts etc/keepalived
rm -rf etc/postgresql-common/createcluster.d
for user in postgres pgraft-proxy nobody root; do echo "\$user:x:$<:${group}::/var/lib/postgresql:/bin/bash"; done >etc/passwd
printf '%s:x:$group:\\n' postgres adm >etc/group
END
	system_or_bail('bash', '-ec', PgraftDebian::stand_in_for_sudo("$area/bin"));
	$ENV{PATH} = "$area/bin:/usr/bin:/bin:/usr/sbin:/sbin";
	delete @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE PGAPPNAME)};
	make_machines(\&equip);
	return;
}

# Returns the commands that set up a new machine, and start its shell.
sub equip
{
	my ($directory) = @_;
	my ($number) = $directory =~ /(\d)$/;
	my $password_file = PgraftDebian::old_password_file();

	return "set -e\ncp -RP $area/etc $directory/etc.own\nmount --bind $directory/etc.own /etc\n"
	  . PgraftDebian::own_directories($directory, qw(/var/log/pgbackrest /var/spool/pgbackrest)) . <<"END";
mount --bind $directory/home /var/lib/postgresql
export HOME=/var/lib/postgresql USER=postgres LOGNAME=postgres
cd
$password_file
exec unshare --uts bash -c 'hostname db$number && exec bash 2>&1'
END
}

# Returns the numbers of the servers that a block's title means.
sub meant
{
	my ($title) = @_;

	return $title =~ /\d/g if $title =~ /^server \d/;
	return @servers if $title =~ /^each machine,/;
	return primary() if $title eq 'the primary';
	die "no server is \"$title\"\n";
}

# Returns the output of a command, or undef if it fails.
sub output
{
	my ($number, $command) = @_;
	my ($status, $said) = run_in("server $number", "$command\n");

	chomp $said;
	return $status eq '0' ? $said : undef;
}

sub ask
{
	my ($number, $statement) = @_;

	return output($number, "psql -XAtqc \"$statement\"") // '';
}

sub primary
{
	return $cluster->wait_until('there is a primary', sub { (grep { ask($_, 'SELECT pgraft_is_primary()') eq 't' } @servers)[0] });
}

sub await_standbys
{
	my ($after) = @_;
	my $count = "SELECT count(*) FROM pgraft_ha_members() WHERE synchronous AND state = 'streaming'";
	my $health = "SELECT detail FROM pgraft_health WHERE status <> 'ok'";

	return $cluster->wait_until(sub { "both standbys stream after $after: " . ask(primary(), $health) }, sub { ask(primary(), $count) eq '2' });
}

# ----------------------------------------------------------------
# Checks
# ----------------------------------------------------------------

sub check_repeated_secrets
{
	my $create = join '', map { block_with($page, $_) =~ s/^password=.*//msr } qr{tls ~/certs}, qr{tls ~/proxies};
	my $read = 'cat ~/certs/* ~/proxies/* /etc/pgraft/* /etc/pgbackrest.conf | cksum';
	my $read_standby = 'cat ~/certs/* /etc/pgraft/* | cksum';

	output(1, 'sed -i s/retention-full=7/retention-full=30/ /etc/pgbackrest.conf');
	my $before = output(1, $read) // die "could not read the secrets\n";
	my $standby_before = output(2, $read_standby) // die "could not read the standby's secrets\n";

	output(1, $create);
	is(output(1, $read), $before, 'creating the secrets again keeps the passwords and CA keys');
	output(1, "mkdir safe && mv certs proxies safe\n$create" . block_with($page, qr/>certs.tar/) . block_with($page, qr/>proxy.tar/));
	output(1, 'rm -r certs proxies && mv safe/* .');
	output(2, block_with($page, $_)) for qr/<certs.tar/, qr/<proxy.tar/;
	is(output(2, $read_standby), $standby_before, "files from a second CA do not replace a member's certificates and passwords");
	output(1, block_with($page, qr/repo1-path/));
	is(output(1, $read), $before, 'setting up backups again keeps a longer retention');
	return;
}

sub check_repeated_installation
{
	my $install = block_with($page, qr/apt-get install/);

	for my $number (@servers)
	{
		ok(defined output($number, $install), "the installation can be repeated on member $number");
		is(output($number, "psql shop -XAtc 'SELECT count(*) FROM orders'"), 0, "member $number keeps its database");
	}
	output(4, "rm ~/.pgpass && pg_createcluster --start $major main -- --no-sync && psql -c 'CREATE TABLE mine AS SELECT 42'");
	output(4, "${install}pg_ctlcluster $major main stop\n${install}pg_ctlcluster $major main start");
	is(ask(4, 'TABLE mine'), 42, 'the installation keeps the data of an ordinary server, running or stopped');
	return;
}

sub check_backup_job
{
	output($_, q{sh -c "$(grep -v restore-test /etc/cron.d/pgbackrest | cut -s -d ' ' -f 7-)"}) for @servers;
	is(output(1, "pgbackrest info | grep -c 'full backup'"), 2, 'the nightly job of three machines adds one backup');
	is(output(1, 'find /var/lib/pgbackrest/backup -name "pgraft.dump*" | wc -l'), 2, 'both backups have a dump of the store');
	output(1 + primary() % 3, q{sh -c "$(grep restore-test /etc/cron.d/pgbackrest | cut -s -d ' ' -f 7-)"});
	eventually(sub { ask(primary(), "SELECT detail FROM pgraft_health WHERE check_name = 'restore test'") },
		qr/^The last proof/, 'the weekly job of a standby proves the backup');
	return;
}

sub check_monitoring
{
	my ($configuration) = $page =~ /^```yaml\n(.*?)^```$/ms;
	my @targets = $configuration =~ /"([\d.]+:\d+)"/g;

	append_to_file("$area/prometheus.yml", $configuration);
	copy('/usr/share/pgraft/prometheus/pgraft.rules.yml', $area) or die "could not copy the rules: $!\n";
	command_ok([ qw(promtool check config), "$area/prometheus.yml" ], 'Prometheus accepts the configuration and the rules');
	is(scalar @targets, 6, 'Prometheus scrapes three members and three proxies');
	like(output(1, "curl -fs http://$_/metrics"), qr/^pgraft_/m, "$_ serves metrics") for @targets;
	eventually(sub { ask(primary(), "SELECT code FROM pgraft_health WHERE status <> 'ok' UNION ALL SELECT 'end'") },
		'end', 'no health check reports a problem');
	return;
}

# On the adopted member and on one that has joined.  A restart would also end the member's supervisor.
sub check_password_rotation
{
	my ($block) = blocks(page('operate/maintenance') =~ s{/etc/pgraft/apply/member}{~/certs}gr =~ /^## Rotate passwords\n(.*)/ms);

	output(3, $block->{text});
	ok(defined output(3, "test -s ~/$major/main.pgpass"), "the rotation for another member keeps this member's password");
	for my $number (1, 2)
	{
		my $verifier = "SELECT rolpassword FROM pg_authid WHERE rolname = 'pgraft_db$number'";
		my $before = ask(primary(), $verifier);
		my $text = $block->{text} =~ s/(--node-id |db|--address 10\.77\.0\.)2/$1$number/gr;

		ok(defined output($number, 'pgraftctl switchover --yes'), "member $number becomes a standby") if primary() == $number;
		await_standbys('a switchover');
		my $started = ask($number, 'SELECT pg_postmaster_start_time()') or die "member $number does not answer\n";

		step('maintenance', { %$block, where => "server $number", text => $text });
		isnt(ask(primary(), $verifier), $before, "member $number has a new password");
		is(ask($number, 'SELECT pg_postmaster_start_time()'), $started, "member $number was not restarted");
	}
	ok(defined output(1, 'pgraftctl restart --rolling --yes'), 'the members log in with their new passwords');
	await_standbys('a rolling restart');
	return;
}

sub check_supervision
{
	my $old = primary();

	output($old, "kill -9 \$(head -n 1 /var/lib/postgresql/$major/main/postmaster.pid)");
	await_standbys("the crash of member $old");
	is(ask($old, 'SELECT 1'), '1', 'the supervisor restarts a killed primary');
	return;
}

# The lost machine has both the primary and the virtual IP.
sub check_lost_machine
{
	my $insert = "PGPASSWORD=change-me psql 'host=10.77.0.100 port=6432 user=shop connect_timeout=2' -XAtqc"
	  . " 'INSERT INTO orders VALUES (1) RETURNING id'";
	my ($holder) = grep { defined output($_, 'ip address show eth0 | grep -F 10.77.0.100') } @servers;

	ok(defined output($holder, "pgraftctl switchover --yes $holder"), 'the primary moves to the virtual IP') if primary() != $holder;
	await_standbys('the switchover to the virtual IP');
	@servers = grep { $_ != $holder } @servers;
	eventually(sub { output($servers[0], $insert) }, 1, 'a client writes through the virtual IP');
	lose_machine($holder);
	eventually(sub { output($servers[0], $insert) }, 1, 'a client writes through the virtual IP after the loss of its machine');
	return;
}
