# Copyright (c) 2026, pgraft contributors

# Health checks on Patroni's paths, with its codes: on a primary, on each kind of standby, on a
# primary without a lease, on a server that starts, and on one that cannot follow.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PgraftServer;
use PostgreSQL::Test::Utils;
use Test::More;

my @paths = qw(/ /primary /master /read-write /leader /standby-leader /standby_leader /replica /read-only
  /sync /synchronous /read-only-sync /read-only-synchronous /quorum /read-only-quorum /async /asynchronous
  /health /liveness /readiness /patroni /nonsense);
my @primary = qw(/ /primary /master /read-write /leader /read-only /read-only-sync /read-only-synchronous
  /read-only-quorum /health /liveness /readiness /patroni);
my @standby = qw(/replica /read-only /health /liveness /readiness /patroni);

my $cluster = PgraftCluster->new(ha => 1, http => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;

gets_codes($primary, 'the primary', @primary);
gets_codes($standby, 'a standby of a quorum', @standby, qw(/quorum /read-only-quorum));
page();
parameters();
no_primary();
synchronous();
asynchronous();
removed();
fenced();
starting();
done_testing();

# These paths are 200 on a server and the others 503, whatever the method.
sub has_codes
{
	my ($id, $what, @good) = @_;
	my %expected = map { $_ => 503 } @paths;
	my %found;

	$expected{$_} = 200 for @good;
	for my $method (qw(GET HEAD OPTIONS))
	{
		$found{$_} = $cluster->status_of($id, $_, method => $method) for @paths;
		is_deeply(\%found, \%expected, "$what: each path answers $method with the expected status");
	}
	return;
}

# The same, for a server that may still be on its way there.
sub gets_codes
{
	my ($id, $what, @good) = @_;

	wait_code($id, $_, 200) for @good;
	return has_codes($id, $what, @good);
}

# Until one of them has changed, all may.
sub wait_code
{
	my ($id, $path, $code) = @_;

	$cluster->wait_until("server $id answers $path with $code", sub { $cluster->status_of($id, $path) == $code });
	return;
}

# what a browser gets
sub page_of
{
	my ($id) = @_;
	return $cluster->http($id, '/', head => "Accept: text/html,application/xhtml+xml,*/*;q=0.8\r\n");
}

# A browser gets a page where a program gets a health check.
sub page
{
	my $page;

	$cluster->wait_until('the standby knows that the cluster is complete',
		sub { ($page = page_of($standby))->{text} !~ /is not streaming/ && $page->{text} =~ /failure of 1 more member.*No problems were found/s });
	like($page->{head}, qr{^Content-Type: text/html}m, 'a browser gets the status page');
	like($page->{text}, qr{<html lang="en">.*<title>\S+ works</title>}s, 'the status page has a language and a title');
	like($page->{text}, qr/Clients can write to node$primary, the primary\.  The cluster tolerates the failure of 1 more member\.</,
		'the status page names the primary and the fault tolerance');
	like($page->{text}, qr/No problems were found\./, 'the status page of a healthy cluster reports no problems');
	is(scalar(() = $page->{text} =~ /streams from the primary</g), 2, 'the status page lists the standbys');
	like($page->{text}, qr/>the first primary</, 'the status page does not repeat the cause of an epoch');
	is(scalar(() = $page->{text} =~ m{(?:src|(?<!<a )href)="(?!/)}g), 0, 'the status page loads nothing from other hosts');
	is($cluster->status_of($standby, '/', head => "Accept: */*\r\n"), 503,
		'a client that is not a browser gets the health check instead of the page');
	return;
}

sub parameters
{
	my $conf = $cluster->node($standby);
	my %codes = (
		'/replica?lag=10MB' => 200,
		'/replica?lag=1.5+gb' => 200,
		'/replica?lag=much' => 400,
		'/readiness?mode=wrote' => 400,
		'/replica?replication_state=streaming' => 200,
		'/replica?replication_state=in%20archive%20recovery' => 503,
		'/replica?tag_zone=a' => 200,
		'/%72eplica?tag_zon%65=%61&tag_backup=+true&' => 200,
		'/replica?tag_zone=a%00' => 400,
		'/replica?tag_zone%00=a' => 400,
		'/replica?tag_zone=' . 'a' x 128 => 400,
		'/replica?tag_zone=b' => 503,
		'/replica?tag_rack=1' => 503,
		'/read-only?tag_zone=b' => 503,
		'/health?tag_backup=true' => 200,
		'/health?tag_backup=True' => 200,
		'/readiness?lag=1&mode=write' => 200);

	$conf->append_conf('postgresql.conf', "pgraft.http_tags = ' Zone = \"a\", backup,'\n");
	$conf->reload;
	$cluster->wait_codes($standby, %codes);

	# without a commit, the flushed WAL can end within a record, which no standby can replay
	eventually(sub {
			$cluster->query($primary, q{SELECT pg_logical_emit_message(true, 'test', 'flush')});
			return $cluster->status_of($standby, '/replica?lag=0');
		}, 200, 'a standby that has replayed the last commit has no lag');
	like($cluster->http($standby, '/replica?lag=much')->{text}, qr/^invalid parameter "lag": use a size/,
		'the answer to an invalid query string explains the error');
	is($cluster->status_of($primary, '/primary?lag=much'), 200, 'an invalid query string does not affect a check that ignores it');
	is_deeply($cluster->json_of($standby, '/patroni')->{tags}, { Zone => 'a', backup => JSON::PP::true }, 'a member shows its tags');
	like(($cluster->try_query($standby, q{ALTER SYSTEM SET pgraft.http_tags = 'zone=a, nofailover=true'}))[2], qr/no effect.*primary_candidate/s,
		'a tag that would promise what does not hold is refused');

	# replay that stands still lags, what was received does not
	$cluster->query($standby, 'SELECT pg_wal_replay_pause()');
	$cluster->query($primary, q{SELECT pg_logical_emit_message(true, 'test', repeat('x', 200000))});
	$cluster->wait_codes($standby, '/replica?lag=100kB' => 503, '/replica?lag=1MB' => 200, '/readiness?lag=100kB' => 503,
		'/readiness?lag=100kB&mode=write' => 200);
	$cluster->query($standby, 'SELECT pg_wal_replay_resume()');

	$conf->append_conf('postgresql.conf', "pgraft.http_tags = 'noloadbalance'\n");
	$conf->reload;
	$cluster->wait_codes($standby, '/replica' => 503, '/read-only' => 503, '/health' => 200);
	$conf->append_conf('postgresql.conf', "pgraft.http_tags = ''\n");
	$conf->reload;
	wait_code($standby, '/replica', 200);
	return;
}

# Nobody replaces the primary of a paused cluster, or records that its standbys have lost it.
sub no_primary
{
	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->kill9($primary);
	eventually(sub { [ map { $_->{state} } @{ $cluster->json_of($standby, '/cluster')->{members} } ] },
		[qw(running running)], 'without a primary, /cluster shows no standby as streaming');
	$cluster->start_node($primary);
	$cluster->wait_until('the cluster is resumed', sub { defined $cluster->ask($standby, 'SELECT pgraft_resume()') });
	$primary = $cluster->wait_stable(repair => 1);
	($standby, $other) = grep { $_ != $primary } $cluster->ids;
	return;
}

# When only one standby is left, each commit waits for it.
sub synchronous
{
	my $members = sub { return [ map { "$_->{name} $_->{role} $_->{state}" } @{ $cluster->json_of($primary, '/cluster')->{members} } ] };

	eventually($members, [ map { "node$_ " . ($_ == $primary ? 'leader running' : 'quorum_standby streaming') } $cluster->ids ],
		'the primary lists all members');
	eventually(sub { [ map { $_->{api_url} =~ m{:(\d+)/} } @{ $cluster->json_of($primary, '/cluster')->{members} } ] },
		[ map { $cluster->http_port($_) } $cluster->ids ], 'each member is listed with its own HTTP port');
	$cluster->kill9($other);
	wait_code($standby, '/sync', 200);
	gets_codes($standby, 'the only standby', @standby, qw(/sync /synchronous /read-only-sync /read-only-synchronous));
	is($cluster->status_of($other, '/health'), 0, 'a stopped server does not answer');
	eventually(sub { page_of($standby)->{text} }, qr{cannot tolerate another failure.*node$other \(has not answered.*<code>pgraftctl remove $other</code>.*also causes: .*no_spare_member}s,
		'the status page says what to do about a stopped server');
	eventually($members, [ map { "node$_ " . ($_ == $primary ? 'leader running' : 'sync_standby streaming') } sort $primary, $standby ],
		'the primary lists the members that answer');
	$cluster->start_node($other);
	$cluster->wait_stable;
	return;
}

sub asynchronous
{
	$cluster->query($primary, q{ALTER SYSTEM SET pgraft.synchronous_mode = 'async'});
	$cluster->node($primary)->reload;
	wait_code($standby, '/async', 200);
	gets_codes($standby, 'a standby that no commit waits for', @standby, qw(/async /asynchronous));
	$cluster->query($primary, 'ALTER SYSTEM RESET pgraft.synchronous_mode');
	$cluster->node($primary)->reload;
	wait_code($standby, '/quorum', 200);
	return;
}

# It continues running, and its data grows old.
sub removed
{
	$cluster->query($primary, "SELECT pgraft_remove_node($other)");
	wait_code($other, '/replica', 503);
	has_codes($other, 'a server that was removed', qw(/liveness /patroni));
	is($cluster->json_of($other, '/patroni')->{state}, 'start failed', '/patroni does not report a server that failed to start as running');
	return;
}

# While paused it stays a primary, and accepts nothing.
sub fenced
{
	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->node($standby)->backup('without WAL', backup_options => [ '-X', 'none' ]);
	$cluster->kill9($standby);
	$cluster->wait_until('the primary misses its standby', sub { ($cluster->metric($primary, 'pgraft_member_up', "member=\"node$standby\"") // 1) == 0 });
	is($cluster->status_of($primary, '/primary'), 503, 'a primary fails its health check as soon as it loses its majority');
	has_codes($primary, 'a primary without a lease', qw(/health /liveness /patroni));
	my $state = $cluster->json_of($primary, '/patroni');
	is("$state->{role} $state->{state}", 'demoted running', '/patroni reports a primary without a majority as demoted');
	ok($state->{cluster_unlocked} && $state->{pause}, '/patroni reports a paused cluster without a primary');
	like(page_of($primary)->{text}, qr{Nobody can write.*primary</td><td [^>]*>(?:does not accept writes|unknown)<}s,
		'the status page of a primary without a majority says that it accepts no writes');
	$cluster->wait_until('the page does not claim to know the cluster',
		sub { page_of($primary)->{text} =~ m{<title>\S+ accepts no writes</title>.*no contact with a majority}s });
	return;
}

# Its backup lacks the WAL that makes it consistent, and there is no primary to have it from.
sub starting
{
	my $node = PgraftServer->new('starting');

	$node->init_from_backup($cluster->node($standby), 'without WAL');
	$cluster->{nodes}{4} = $node;
	$cluster->configure(4);
	{
		local $ENV{PGCTLTIMEOUT} = 1;
		ok(!$node->start(fail_ok => 1), 'a server starts and does not accept connections');
		wait_code(4, '/liveness', 200);
		$node->note_pid;
	}
	gets_codes(4, 'a server that starts', qw(/liveness /patroni));
	is($cluster->json_of(4, '/patroni')->{state}, 'starting', '/patroni reports a server that does not yet accept connections as starting');
	like($cluster->http(4, '/metrics')->{text}, qr/^patroni_postgres_state\{.*\} 6$/m, 'patroni_postgres_state reports a server that is starting');
	$node->stop('immediate');
	eventually(sub { $cluster->status_of(4, '/liveness') }, 0, 'a server that was stopped does not answer');
	return;
}
