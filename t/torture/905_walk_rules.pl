# Copyright (c) 2026, pgraft contributors

# Tests how the torture test judges a step of operators' commands, and which hints it pastes
# (t/lib/PgraftWalk/Rules.pm).

use strict;
use warnings FATAL => 'all';

use PgraftWalk::Rules;
use Test::More;

my $reinit = { name => 'reinit', stops_member => 1 };
my $remove = { name => 'remove', has_removed => 1, fails_if_done => 1 };
my $replace = { name => 'replace', loses_machine => 1 };
my %switchover = (is_interrupted => 1, commands => [ { name => 'switchover', needs_candidate => 1 } ]);
my ($passes, $stalls) = (qr/^$/, qr/no commit for 9.0 s/);

for my $row (
	[ 'a short pause', $passes ],
	[ 'a long pause', $stalls, gap => 9 ],
	[ 'a long pause after Ctrl-C', $stalls, gap => 9, is_interrupted => 1 ],
	[ 'a long pause after a fault', $passes, gap => 9, fault => 'kill' ],
	[ 'a long pause after two reinits', $stalls, gap => 9, commands => [ $reinit, $reinit ] ],
	[ 'a long pause after a reinit during a replacement', $stalls, gap => 9, commands => [ $replace, $reinit ] ],
	[ 'a long pause after a removal during a replacement', $stalls, gap => 9, commands => [ $replace, $remove ] ],
	[ 'a long pause after a reinit in a cluster of two', $passes, gap => 9, voters => 2 ],
	[ 'a long pause after a reinit in a cluster that shrinks to two', $passes, gap => 9, commands => [ $remove, $reinit ] ],
	[ 'a long pause in mode strict with a spare standby', $stalls, gap => 9, strict_standbys => 1 ],
	[ 'a long pause in mode strict without a spare standby', $passes, gap => 9, strict_standbys => 1, copies => 2 ],
	[ 'a failover', qr/a failover without a fault/, failovers => 'dead' ],
	[ 'a failed command', qr/failed without a fault/, code => 1 ],
	[ 'a refusal because of a second command', $passes, code => 1, has_effect => 0, commands => [ $reinit, $reinit ] ],
	[ 'a success without an effect', qr/no effect/, has_effect => 0 ],
	[ 'a long pause after a reinit and a refused removal', $stalls, gap => 9, commands => [ $reinit, { name => 'remove' } ] ],
	[ 'a long pause after a removal beside a stopped member', $stalls, gap => 9, commands => [ $reinit, { %$remove, meets_stopped_member => 1 } ] ],
	[ 'a repeated removal that finds its job done', $passes, code => 1, is_interrupted => 1, commands => [$remove] ],
	[ 'a repeated reinit that is refused', qr/failed without a fault/, code => 1, is_interrupted => 1 ],
	[ 'a repeated reinit that is refused without a candidate', qr/failed without a fault/, code => 1, is_interrupted => 1, lacks_candidate => 1 ],
	[ 'a repeated switchover that fails with a candidate', qr/failed without a fault/, %switchover, code => 1 ],
	[ 'a repeated switchover that is refused without a candidate', $passes, %switchover, code => 1, has_effect => 0, lacks_candidate => 1 ],
	[ 'a repeated switchover that succeeds without a candidate', qr/not refused/, %switchover, lacks_candidate => 1 ],
	[ 'a repeated switchover with an unknown outcome without a candidate', qr/not refused/, %switchover, code => 3, lacks_candidate => 1 ],
	[ 'a repeated command that leaves its job undone', qr/no effect/, is_interrupted => 1, has_effect => 0 ])
{
	my ($name, $expected, %facts) = @$row;
	my %step = (commands => [$reinit], gap => 1, code => 0, has_effect => 1, %facts, before => { voters => 3, copies => 3, strict_standbys => 0, %facts });

	like(eval { PgraftWalk::Rules::judge(\%step, 3); '' } // $@, $expected, "$name " . ($expected == $passes ? 'passes' : 'fails the step'));
}

for my $row (
	[ '"pgraftctl rejoin -D /data" repairs this server.', 'pgraftctl rejoin -D /data' ],
	[ 'To repair it, run: /bin/pgraftctl rejoin -D /data', '/bin/pgraftctl rejoin -D /data' ],
	[ 'Run "DROP ROLE pgraft_node2" here.', 'DROP ROLE pgraft_node2' ],
	[ '"pgraftctl config set max_connections=VALUE" sets it, and "pgraftctl restart --rolling" applies it.', 'pgraftctl restart --rolling' ],
	['To accept that, run "pgraftctl config set pgraft.commit_alone=on".'],
	['If it is permanently lost, "pgraftctl remove 2" removes it.'],
	['Run "pgraftctl rejoin --force -D /data", or "pgraftctl failover 2 --allow-data-loss".'])
{
	my ($hint, @expected) = @$row;

	is_deeply([ PgraftWalk::Rules::commands_in($hint) ], \@expected, "what the operator pastes of: $hint");
}
done_testing();
