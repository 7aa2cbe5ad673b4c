# Copyright (c) 2026, pgraft contributors

# The status page and "pgraftctl status" say the same: whether anybody can write, each cause once,
# and what is unknown.  A member that is cut off does not claim that nobody can write.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use JSON::PP qw(decode_json);
use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, http => 1, small => 1, network => 1, nodes => 3, timers => { election => '500ms' });

$cluster->form;
$cluster->wait_stable(primary => 1);
both_say(2, qr/^Clients can write to node1, the primary\.  The cluster tolerates the failure of 1 more member\.\n\z/, 'a healthy cluster');
paused_replay();
paused_cluster();
cut_off();
stopped_members();
done_testing();

sub status
{
	my ($id, @options) = @_;

	return (run_command([ 'pgraftctl', 'status', '-d', $cluster->connection($id), @options ]))[0];
}

sub page { my ($id) = @_; return $cluster->http($id, '/', head => "Accept: text/html\r\n")->{text}; }

# The machine's disk may be nearly full, the harness gives each member other rules, and an age changes.
sub steady { my (@lines) = @_; return join('', map { s/\d+ s old/N s old/gr . "\n" } grep { !/of the disk|member_differs/ } @lines); }

# Both return the verdict, a line for each cause, and one for the unknown checks.
sub of_status
{
	my ($id) = @_;
	my $text = status($id);

	return steady($text =~ /\A(.*)/, map { s/^(warning|critical): [^:]*: /$1: /r } $text =~ /^((?:warning|critical|unknown): .*)/mg);
}

sub of_page
{
	my ($id) = @_;
	my $html = page($id) =~ s/&quot;/"/gr;

	return steady($html =~ /class="verdict \w+" role="status"><span>([^<]*)/,
		map { s{^(\w+):</strong>}{\l$1:}r =~ s{ \([^(]*, <code>(\w+)</code>\).*|</li>}{defined $1 ? " [$1]" : ''}er }
		  $html =~ /^<li><strong[^>]*>(.*)/mg);
}

sub both_say
{
	my ($id, $expected, $name) = @_;

	eventually(sub { my ($status, $page) = (of_status($id), of_page($id)); $status eq $page ? $page : "status: $status\npage: $page" },
		$expected, "status and the page of server $id agree on $name");
	note(status($id));
	return;
}

sub paused_replay
{
	$cluster->query($_, 'SELECT pg_wal_replay_pause()') for 2, 3;
	$cluster->query(1, q{SELECT pg_logical_emit_message(true, 'filler', repeat('x', 12000000))});
	both_say(1, qr/^Clients can write.*\nwarning: Each of node2 and node3 has paused replay[^\n]*\[paused\]\n\z/, 'one line for two members');
	eventually(sub { status(1) }, qr/Receive lag \| Replay lag.*node3 [^\n]*\| +0 bytes \| +1[12] MB \|/s, 'status has both lags');
	eventually(sub { page(1) }, qr{node3</th>.*"Receive lag">0 bytes</td><td[^>]*"Replay lag">1[12] MB<}, 'the page has the same lags');
	my $member = decode_json(status(1, '--json'))->{members}[2];
	ok($member->{'Lag (bytes)'} < 1e6 && $member->{'Replay lag (bytes)'} > 1e7, 'JSON keeps the meaning of its lag, and has the other');
	$cluster->query($_, 'SELECT pg_wal_replay_resume()') for 2, 3;
	return;
}

# The cluster stays paused, so that no member changes its role.
sub paused_cluster
{
	$cluster->query(1, 'SELECT pgraft_pause()');
	both_say(2, qr/^Clients can write to node1, the primary\.\nwarning: The cluster is paused.*\n\z/, 'a pause');
	like(status(2), qr/^    "pgraftctl resume --dbname .*port=.*" ends the pause/m, 'the command of a hint has the connection');
	unlike(page(2), qr/A failover would take/, 'a paused cluster promises no failover');

	$cluster->query(1, 'CREATE ROLE stranger');
	is($cluster->query(1, q{SET ROLE stranger; SELECT set_config('pgraft.health_summary', 'on', true)}), '', 'the summary needs pgraft_monitor');
	return;
}

# The other two keep their majority.
sub cut_off
{
	my $unknown = qr/^It is unknown whether anybody can write: node\d refuses writes.*\ncritical: .*\n.*\[cluster_paused\]\nunknown: .*\n\z/;

	for my $way ([ 1, 'packets are dropped', sub { $cluster->cut(1, 2, 3) } ],
		[ 3, 'a firewall refuses its connections', sub { $cluster->reject($_, 3) for 1, 2 } ])
	{
		my ($id, $name, $cut) = @$way;

		$cut->();
		$cluster->wait_until("server $id has long been without a majority",
			sub { $cluster->ask($id, q{SELECT count(*) FROM pgraft_health WHERE code = 'majority_lost'}) });
		both_say($id, $unknown, "a member that does not know because $name");
		$cluster->heal;
		$cluster->wait_stable(primary => 1);
	}
	return;
}

sub stopped_members
{
	$cluster->node(3)->stop;
	both_say(1, qr/^Clients can write to node1, the primary\.  The cluster cannot tolerate.*\nwarning: node3 .*\[member_down\]\n.*\[cluster_paused\]\n\z/,
		'one stopped member');
	like(status(1), qr/"pgraftctl start -D .*\n    This also causes: .*\[no_spare_member\]/, 'the cause has a command, and the codes of its effects');
	like($cluster->query(1, q{SELECT detail FROM pgraft_health WHERE check_name = 'replay'}), qr/unknown for node3/,
		'a passed check says whom it could not see');

	$cluster->kill9(2);
	my $cause = qr/critical: [^\n]*node2 and node3 do not answer\. \[(?:no_majority|majority_lost)\]/;
	both_say(1, qr/^Nobody can write: .*\n$cause\n.*\[cluster_paused\]\nunknown: What node1 knows of the cluster is N s old.*failover time.*\n\z/,
		'two stopped members');
	unlike(page(1), qr/A failover would take|that stream|[Mm]ember \d/, 'the page has no old news, and no ids for names');
	is($cluster->query(1, q{SELECT DISTINCT status, code FROM pgraft_health WHERE check_name IN ('waiting commits', 'failover time')}),
		'warning|members_unknown', 'the view has unknown checks with a status that monitors know');
	is(decode_json(status(1, '--json'))->{summary}{writable}, 'no', 'JSON says that nobody can write');
	return;
}
