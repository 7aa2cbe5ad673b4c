# Copyright (c) 2026, pgraft contributors

# "pgraftctl proxy --site" sends readers to the servers of its site, and to others only if those cannot serve.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftProxy;
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();

set_up('site');
$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->install_timers($data{1});
$cluster->query(1, "CREATE ROLE client LOGIN PASSWORD 'one'; " . PgraftProxy::ROLE);
$cluster->run('pgraftctl', 'join', member_options($_), '--from', "host=$sockets port=$port{1}") for 2, 3;
configure(1, 'site', 'east');
configure(2, 'site', 'east');
configure(3, 'site', 'west');
$cluster->wait_stable;
$cluster->eventually_is(1, 'SELECT sum(members) FROM pg_stat_pgraft_sites', 3, 'all members have a site');

my %proxy = map { $_ => PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/$_.log", options => [ '--site', $_ ]) } qw(east west north);

reads_at('east', [2], 'readers use the standby of their site');
reads_at('west', [3], 'readers at the other site use the standby there');
is($proxy{west}->ask('write', 'user=client password=one', 'SHOW port'), $port{1}, 'writers reach the primary at another site');
reads_at('north', [ 2, 3 ], 'readers of an unknown site use all standbys');
is(scalar(() = $proxy{north}->said =~ /no member is at site "north"/g), 1, 'the proxy warns once of an unknown site');

configure(2, 'readers', 'off');
reads_at('east', [1], 'readers prefer the primary at their site to a standby elsewhere');
configure(2, 'readers', 'on');
configure(3, 'readers', 'off');
reads_at('west', [2], 'readers use another site if their own cannot serve them');

my ($status, undef, $error) = pgraftctl('proxy', '--from', '127.0.0.1', '--site', 'a:b');
like("$status $error", qr/^2 .*option --site takes the name of a site/s, 'an invalid site is refused');
done_testing();

sub configure
{
	my ($id, $name, $value) = @_;

	$cluster->query($id, $_) for "ALTER SYSTEM SET pgraft.$name = '$value'", 'SELECT pg_reload_conf()';
	return;
}

# Checks that the readers' port of a site's proxy comes to lead to these members.
sub reads_at
{
	my ($site, $ids, $name) = @_;
	my $ports = join ' ', sort { $a <=> $b } @port{@$ids};

	$cluster->wait_until("the readers of $site use $ports", sub { $proxy{$site}->leads_to('readers') eq $ports });
	like($proxy{$site}->ask('read', 'user=client password=one', 'SHOW port'), qr/^(@{[ $ports =~ tr{ }{|}r ]})$/, $name);
	return;
}
