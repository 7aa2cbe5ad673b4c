# Copyright (c) 2026, pgraft contributors

# pgraftctl history explains each change of primary: a shutdown, a crash, silence with a failed attempt,
# a switchover, and those that may lose commits.  The servers' clocks differ by hours.  Each member
# gives the same answer, also after a snapshot and a restart.

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(decode_json);
use PgraftCluster;
use PgraftCtl qw(pgraftctl refused);
use Test::More;

my $STEPS = 'SELECT last_epoch, step, epoch, event, extract(epoch FROM happened_at), clock, name, code, lsn, duration, timeout, detail
	FROM pgraft_history_steps';

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, small => 1, clocks => 1, timers => { election => '2s' }, conf => "wal_keep_size = 64MB\n");
$cluster->expect_failovers(crash => 7, silent => 1, switchover => 1, operator => 1);
$cluster->form;
$cluster->set_clock($_, 7200 * ($_ - 2)) for $cluster->ids;

shutdown_in_mode($_) for qw(smart fast immediate);
crash();
failed_attempt();
switchover();
losses();
same_everywhere();
old_objects();
done_testing();

sub at { my ($id) = @_; return ('-d', $cluster->connection($id)); }
sub history { my ($id, @options) = @_; return (pgraftctl('history', at($id), @options))[1]; }
sub timeline { my ($id, $epoch) = @_; return @{ decode_json(history($id, '--json', '--epoch', $epoch // 'last')) }; }
sub events { my (@steps) = @_; return join(' ', map { $_->{event} } @steps); }
sub step { my ($event, @steps) = @_; return (grep { $_->{event} eq $event } @steps)[0]; }
sub last_row { my ($id) = @_; return (grep { /^\| +\d+ \|/ } split(/\n/, history($id)))[-1]; }

sub shutdown_in_mode
{
	my ($mode) = @_;
	my $old = $cluster->wait_stable(repair => 1);

	$cluster->stop($old, $mode);
	my $new = $cluster->wait_primary(not => $old);
	is($cluster->query($new, 'SELECT cause, strikes FROM pgraft_history JOIN pg_stat_pgraft_ha USING (epoch)'),
		'shutdown|0', "a shutdown in mode $mode is called a shutdown, and is no strike");
	$cluster->start_node($old);
	return;
}

sub crash
{
	my $old = $cluster->wait_stable(repair => 1);
	my ($other) = grep { $_ != $old } $cluster->ids;

	$cluster->kill9($old);
	my $new = $cluster->wait_primary(not => $old);
	my @steps = timeline($new);
	note(history($new, '--epoch=last'));
	is(events(@steps), 'last_sign evidence report report chosen passed_over passed_over resumed loss scope', 'the steps of a crash');
	is(step('evidence', @steps)->{code}, 'dead', 'a killed primary is dead');
	like(step('evidence', @steps)->{detail}, qr/had received no announcement of a shutdown/, 'the evidence claims only what the observer knows');
	like(step('chosen', @steps)->{detail}, qr/^node$new was chosen: it had the (lowest id|most WAL)/, 'the timeline says why that member won');
	is(join(' ', map { $_->{node_id} } grep { ($_->{code} // '') eq 'no_report' } @steps), $old, 'and why the old primary did not');
	is(step('resumed', @steps)->{clock}, "node$new", 'a time has the name of its clock');
	cmp_ok(step($_, @steps)->{duration}, '<', 600_000, "the duration of the step $_ is not across two clocks") for qw(evidence resumed);
	like(step('loss', @steps)->{detail}, qr/^no commit lost: each commit was on 2 of the sync set's 3 members/, 'the reports are the proof');
	like(last_row($new), qr/node$old .* node$new .* no commit lost .* dead/, 'the list has names and the proof');
	$cluster->start_node($old);

	$old = $cluster->wait_stable(repair => 1);
	kill('KILL', $cluster->worker_pid($old, 'checkpointer'));
	$cluster->wait_until('the crash of a process begins an epoch', sub { ($cluster->ask($other, 'SELECT max(epoch) FROM pgraft_history') || 0) > $steps[0]{epoch} });
	like(step('evidence', timeline($cluster->wait_stable(repair => 1)))->{code}, qr/^(dead|restarted)$/, 'the crash of a process is no shutdown');
	return;
}

# The primary falls silent, and the member that is chosen dies before its promotion.
sub failed_attempt
{
	my $old = $cluster->wait_stable;
	my @standbys = grep { $_ != $old } $cluster->ids;

	$cluster->pause_at($_, 'promote') for @standbys;
	$cluster->silence_primary('freeze_all');
	my $lost = $cluster->wait_paused('promote', @standbys);
	my ($third) = grep { $_ != $lost } @standbys;
	is((timeline($lost))[-1]{event}, 'waiting', 'a failover is explained while it runs');
	$cluster->kill_all($lost);
	$cluster->pause_at($third);
	$cluster->kill_frozen($old);
	$cluster->start_node($old);
	my $new = $cluster->wait_primary(not => $lost);
	my @steps = timeline($new);
	my $silence = step('evidence', @steps);
	note(history($new, '--epoch=last'));
	like(events(@steps), qr/^last_sign evidence .* failed evidence .* resumed loss/, 'one timeline has the failed attempt and the next');
	is("$silence->{code} $silence->{timeout}", 'silent 2000', 'the evidence has the timeout');
	like($silence->{detail}, qr/the leader $silence->{name} had no sign of life from node$old for [\d.]+ m?s/, 'and the observer');
	is_deeply([ timeline($new, $silence->{epoch}) ], \@steps, 'the epoch of the failed attempt gives the same timeline');
	$cluster->pause_at($lost);
	$cluster->start_node($lost);
	return;
}

sub switchover
{
	my $old = $cluster->wait_stable(repair => 1);
	my ($new) = grep { $_ != $old } $cluster->ids;

	$cluster->query($new, "SET pgraft.reason = 'kernel patch'; SELECT pgraft_switchover($new)");
	$cluster->wait_stable(primary => $new);
	$cluster->query($new, 'SELECT pgraft_pause(); SELECT pgraft_resume()');
	my @steps = timeline($new);
	note(history($new), history($new, '--epoch=last'));
	like($steps[0]{detail}, qr/^switchover to node$new by \S+ .*reason: kernel patch/s, 'the timeline of a switchover begins with its request');
	is(step('loss', @steps)->{code}, 'none', 'a switchover is a proof');
	is(step('last_sign', @steps)->{detail}, "the primary node$old stopped accepting writes", 'the start of its outage is known, however short the handover');
	like(history($new), qr/silent .* switchover\ to\ node$new\ by .* kernel\ patch .* no\ commit\ lost .* pause\ by .* resume\ by/sx,
		'the list has the changes by people in order');

	my $epochs = decode_json(history($new, '--json'));
	is(join(' ', map { $_->{epoch} } @$epochs), join(' ', 1 .. $steps[0]{epoch}), 'JSON has one object for each epoch');
	is(join('|', @{ $epochs->[-1] }{qw(loss requested_by request_reason)}), 'none|' . $cluster->query($new, 'SELECT user') . '|kernel patch',
		'with its proof and its request');
	my @lines = split(/\n/, history($new, '--format=csv'));
	is($lines[0], 'epoch,reason,old_primary,new_primary,promoted,began_at,ended_at,duration,timeline,fork_lsn,possible_loss,cause,'
		  . 'loss_accepted,takeover,lost_commits,kind,archive_replay,new_primary_name', 'CSV has the columns of release 1.6');
	is(scalar(@lines), @$epochs + 1, 'and one line for each epoch');
	like(history($new, '--actions', '--format=csv'), qr/,switchover,.*,kernel patch\n/, '--actions has the changes by people as CSV');
	return;
}

sub losses
{
	my $old = $cluster->wait_stable;
	my ($new) = grep { $_ != $old } $cluster->ids;

	$cluster->query($new, "SELECT pgraft_failover($new, allow_data_loss => true)");
	$cluster->wait_primary(not => $old);
	claims_no_proof($new, 'a forced failover', qr/commits may be lost, as an operator has accepted/);
	like(events(timeline($new)), qr/^request evidence /, 'its timeline begins with the request, not with a last sign of life');

	$old = $cluster->wait_stable(repair => 1);
	$cluster->query($old, "ALTER SYSTEM SET pgraft.synchronous_mode = 'async'; SELECT pg_reload_conf()");
	$cluster->eventually_is($old, 'SELECT sync_mode, sync_standbys, next_sync_standbys FROM pg_stat_pgraft_ha', 'async|0|', 'mode async is in force');
	$cluster->kill9($old);
	claims_no_proof($cluster->wait_primary(not => $old), 'a failover in mode async', qr/commits may be lost, in mode async/);
	return;
}

sub claims_no_proof
{
	my ($id, $what, $known) = @_;
	my $text = history($id, '--epoch', 'last');

	note($text);
	like($text, $known, "$what says what is known");
	unlike($text . last_row($id), qr/no commit lost/, "$what claims no proof");
	return;
}

sub same_everywhere
{
	my $primary = $cluster->wait_primary;
	my ($standby) = grep { $_ != $primary } $cluster->running;
	my $steps = $cluster->query($primary, $STEPS);

	$cluster->query($standby, 'SELECT pgraft_snapshot()');
	$cluster->stop($standby, 'fast');
	$cluster->start_node($standby);
	$cluster->wait_ok('a standby has the same steps after a snapshot and a restart', sub { ($cluster->ask($standby, $STEPS) // '') eq $steps });
	refused([ 'history', at($standby), '--epoch', 99 ], 1, qr/the history has no epoch 99.*oldest epoch is 1,/s, 'an unknown epoch');
	refused([ 'history', at($standby), '--epoch', $_ ], 2, qr/use --epoch=last/, "the epoch \"$_\"") for 0, 'newest';
	return;
}

sub old_objects
{
	my $primary = $cluster->wait_primary;

	$cluster->query($primary, 'SET synchronous_commit = local; CREATE ROLE monitor LOGIN IN ROLE pgraft_monitor; CREATE ROLE watcher LOGIN;
		GRANT SELECT ON pgraft_history, pg_stat_pgraft_members TO watcher; GRANT EXECUTE ON FUNCTION pgraft_ha_history, pgraft_stat_members TO watcher');
	like(history($primary, '-U', 'monitor'), qr/no commit lost.*kernel patch/s, 'a member of pgraft_monitor sees everything');
	like(history($primary, '-U', 'watcher'), qr/shut down .* proof unknown/, 'a role with grants on the older views still gets the list');
	like((pgraftctl('history', at($primary), '-U', 'watcher', "--format=$_"))[2], qr/not available.*pgraft_monitor/s, "it is warned in format $_")
	  for qw(pretty json);
	is((pgraftctl('history', at($primary), '-U', 'watcher', '--format=csv'))[2], '', 'but not in CSV, which lacks nothing');
	$cluster->query($primary, "SET synchronous_commit = local; DROP EXTENSION pgraft CASCADE; CREATE EXTENSION pgraft VERSION '1.6'");
	like(history($primary), qr/the primary was shut down .* proof unknown/, 'the list works with the objects of 1.6');
	like(history($primary, '--epoch', 2), qr/the evidence is unknown.*writes resumed on node/s, 'so does the timeline');
	is(decode_json(history($primary, '--json'))->[1]{loss}, 'unknown', 'and JSON');
	return;
}
