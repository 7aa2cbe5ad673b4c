# Copyright (c) 2026, pgraft contributors

# The page "A second site without a cluster file" works as printed, on five machines: from the cluster of
# "Manual setup" to two sites, through a drill, to the other site and back.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftEventually qw(poll);
use PgraftManual;
use PostgreSQL::Test::Utils;
use Test::More;

# each machine's user may change its firewall
make_machines(sub { return qq{sudo() { "\$@"; }; export -f sudo\n}; });
for my $page (qw(deploy/manual-setup deploy/manual-sites))
{
	my @blocks = blocks(page($page));

	ok(@blocks > 0, "$page.md has commands");
	for my $block (@blocks)
	{
		await_candidate($block->{where}, $1) if $block->{text} =~ /^pgraftctl switchover .*--site (\w+)/;
		step($page, $block);
		check_first_site() if $block->{text} =~ /\Apgraftctl join .*--node-id 5/;
		await_demotion('server 1') if $block->{text} =~ /^pgraftctl switchover .*--site west/;
		next if $block->{text} !~ /^pgraftctl switchover .*--site east/;
		await_demotion("server $_") for 4, 5;
	}
}
check_misplaced_deletions();
check_misplaced_drill();
is(ask('shop', 'SELECT count(*) FROM orders'), "1\n", 'the row that was written at the second site is back at the first');
is(ask('postgres', "SELECT to_regclass('drill') IS NULL"), "t\n", 'the drill has left nothing in the production database');
is(ask('postgres', "SELECT string_agg(cause, ' ') FROM pgraft_history WHERE epoch > 1"), "switchover switchover\n", 'only the two switchovers have changed the primary');
done_testing();

# Returns a page without the steps that need systemd, and with the members in the directory of the trial cluster.
sub page
{
	my ($name) = @_;

	return slurp_file("$ENV{PGRAFT_SOURCE}/docs/$name.md") =~ s/^## Give applications one address.*//msr =~ s{~/17/main}{~/ha}gr;
}

# Commits still wait for the members of the first site.
sub check_first_site
{
	my @rows = ('| 1 | db1 | 10.77.0.1:5432 | primary | steady | 2 | | | t | | site=east |',
		map { "| $_ | db$_ | 10.77.0.$_:5432 | standby | streaming | 2 | 0 bytes | 0 bytes | t | | site=east |" } 2, 3);

	return step('deploy/manual-sites', { where => 'server 1', text => "pgraftctl status -D ~/ha\n", wanted => \@rows });
}

# The trial and the drill use the same directory as these members.
sub check_misplaced_deletions
{
	for my $page (qw(deploy/manual-sites start/quick-start start/tutorial))
	{
		my $delete = block_with(page($page), qr/\brm -r/);

		for my $where ('server 5', 'server 1')
		{
			run_in($where, "touch ~/ha/mine\n$delete");
			is((run_in($where, "rm ~/ha/mine && pg_isready -h localhost\n"))[0], 0, "the cleanup of $page.md leaves the member on $where running, with its data");
		}
	}
	return;
}

sub check_misplaced_drill
{
	run_in('server 1', block_with(page('deploy/manual-sites'), qr/iptables -I/));
	unlike((run_in('server 1', "iptables -S; cat ~/ha/postgresql.auto.conf\n"))[1], qr/multiport|archive_command/,
		'the first block of the drill changes nothing on the primary');
	return;
}

# A reader is slower than the members, which stream again a moment after a switchover.
sub await_candidate
{
	my ($where, $site) = @_;
	my $command = qq{psql -h localhost postgres -Atc "SELECT pgraft_site_candidate('$site')"\n};

	poll(sub { (run_in($where, $command))[1] =~ /^\d+$/ }) or die "site $site has no candidate";
	return;
}

# The old primary restarts a moment after a switchover.  That breaks a login in progress, and psql does not retry.
sub await_demotion
{
	my ($where) = @_;

	poll(sub { (run_in($where, qq{psql -h localhost postgres -Atc "SELECT pg_is_in_recovery()"\n}))[1] eq "t\n" }) or die "$where is no standby";
	return;
}

sub ask
{
	my ($database, $sql) = @_;
	my $login = $database eq 'shop' ? 'user=shop password=change-me' : '';

	return (run_in('server 1', qq{psql -At "host=10.77.0.1,10.77.0.2,10.77.0.3 dbname=$database $login target_session_attrs=read-write" -c "$sql"\n}))[1];
}
