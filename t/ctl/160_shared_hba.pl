# Copyright (c) 2026, pgraft contributors

# pgraftctl hba changes the shared rules of pg_hba.conf on all members, or on none if one of them
# refuses.  Witnesses, new members and members that were down get the rules, too.  A member that
# cannot load them keeps its file, and check and health say so.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use JSON::PP;
use PgraftCtl;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $reject = 'local all clerk reject';
my $secret = 'host shop "a b" 192.0.2.0/24 ident map=s3cret';

set_up('hba');
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
my @from = ('--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass");
$cluster->query(1, 'CREATE ROLE clerk LOGIN IN ROLE pgraft_admin, pgraft_reader, pg_read_all_settings');
replace(1, (slurp_file(path(1)) =~ s/^(?=local)/  local all clerk \\\r\n trust\r\n/mr) . '# no newline');
append_to_file("$data{1}/pg_ident.conf", "s3cret somebody clerk\n");
$cluster->query(1, 'SELECT pg_reload_conf()');
my $own = slurp_file(path(1));

first_rule();
new_members();
saved_file();
refusals();
shadowed_rules();
long_files();
two_administrators();
member_down();
lost_rules();
privileges();
leaving();
done_testing();

sub first_rule
{
	eventually(sub { (as_clerk(1, 'SELECT 1'))[0] }, '1', 'the own rule admits the role');
	eventually(sub { (pgraftctl(hba(1, 'add', '--dry-run', $reject)))[0] }, 0, 'a dry run succeeds once the cluster has the needed format version');
	is(slurp_file(path(1)), $own, 'a dry run changes nothing');
	succeeds([ hba(1, 'add', split(/ /, $reject)) ], qr/\A\+$reject\nDone/, 'hba add');
	like((as_clerk(1, 'SELECT 1'))[1], qr/rejects connection/, 'the rule is in force at once, and precedes the own rules');
	like(slurp_file(path(1)), qr/\A(?:host \w+ \+pgraft_replication .*\n){2}# BEGIN.*\n$reject\n# END/,
		'the shared rules follow the rules for members');
	succeeds([ hba(1, 'add', "$reject  # again") ], qr/Nothing was changed/, 'hba add of the same rule');

	my ($rest, $app) = ('host all all all reject', 'host app app 192.0.2.0/24 scram-sha-256');
	succeeds([ hba(1, 'add', $_) ], qr/Done/, "hba add $_") for $rest, $app;
	like(slurp_file(path(1)), qr/^$app\n$rest\n/m, 'a new rule precedes the one that rejects all others');
	succeeds([ hba(1, 'remove', $_) ], qr/Done/, "hba remove $_") for $rest, $app;
	return;
}

sub new_members
{
	succeeds([ 'join', member_options(2), @from ], qr/streams from the primary/, 'join');
	succeeds([ 'join', member_options(3), @from, '--role', 'witness' ], qr/is a witness/, 'join of a witness');
	is(block(2), "$reject\n", 'a new member has the rules');
	eventually(sub { block(3) }, "$reject\n", 'a witness gets the rules');
	like(slurp_file(path(3)), qr/^# END.*\n\z/m, 'the own rules of a witness come first');
	return;
}

sub saved_file
{
	my $saved = "\xEF\xBB\xBF# END pgraft shared rules\r\n\r\n\t$secret\r\nlocal all \\\r\n clerk reject # why \\";
	my $clean = "# # END pgraft shared rules\n\n\t$secret\nlocal all \\\n clerk reject # why \\\n\n";
	my $said;

	ok(IPC::Run::run([ 'pgraftctl', hba(2, 'edit', '--yes', '-') ], '<', \$saved, '>', \$said), 'hba edit of standard input');
	refused([ hba(2, 'edit', '--yes', '-') ], 1, qr/standard input is empty/, 'hba edit after a program that printed nothing');
	is_deeply([ block(1), block(2) ], [ $clean, $clean ], 'the members have the clean text');
	is(slurp_file(path(1)) =~ s/^# BEGIN.*?^# END.*?\n//msr, $own, 'the own lines are the same to the byte');
	is((pgraftctl(hba(1, 'show', '--text')))[1], $clean, 'hba show --text prints the shared rules');
	is_deeply(
		[ map { [ @$_{qw(Line Type User Address Method)} ] } @{ decode_json((pgraftctl(hba(1, 'show', '--json')))[1]) } ],
		[ [ 3, 'host', '"a b"', '192.0.2.0/24', 'ident' ], [ 4, 'local', 'clerk', undef, 'reject' ] ],
		'hba show --json prints the fields of each rule');
	return;
}

sub refusals
{
	my $before = block(1);
	my @cases = (
		[ 'hostssl all all all md5', qr/line 7 of the shared rules: hostssl record cannot match.*member 1 refused/s ],
		[ 'host all all all sspi', qr/line 7 of the shared rules: invalid authentication method "sspi"/ ],
		[ 'host all all 10.77.0.9 md5', qr{invalid IP mask.*hint: .*write "10.77.0.9/32" on line 7}s ],
		[ 'host all all fd00::9 md5', qr{write "fd00::9/128"} ],
		[ 'host all all all md5 map=x', qr/line 7 of the shared rules: authentication option "map" is only valid/ ],
		[ 'local all @names md5', qr/line 7 of the shared rules: could not open .*names.*member 2 refused the change, and no member was changed/s ],
		[ 'local all all reject', qr/would lock out your own login.*line 7 of the shared rules.*hint: Begin the shared rules with: local all "\Q$user\E" peer/s ],
		[ 'local postgres all scram-sha-256', qr/would lock out your own login/ ]);

	append_to_file("$data{1}/names", "ann\n");
	refused([ hba(1, 'add', $_->[0]) ], 1, $_->[1], "hba add $_->[0]") for @cases;
	refused([ hba(1, 'add', "$reject\n$reject") ], 2, qr/exactly one rule/, 'hba add of two rules');
	refused([ hba(1, 'remove', 5) ], 1, qr/no shared rule begins on line 5/, 'hba remove of a continuation line');
	{
		local $ENV{PGPASSFILE} = "$data{1}.superuser.pgpass";
		my @over_tcp = ('hba', 'add', '--dry-run', '-h', '127.0.0.1', '-p', $port{1});

		refused([ @over_tcp, 'host all all samehost reject' ], 1, qr/lock out your own login/, 'a lockout over TCP');
		succeeds([ @over_tcp, 'host all all 127.0.0.0/8 md5' ], qr/Dry run/, 'another method with the same password');
	}

	# an administrator has replaced the rules for members with those of initdb
	my $file = slurp_file(path(2));
	succeeds([ hba(1, 'add', '--dry-run', 'host replication all all reject') ], qr/Dry run/, 'a rule behind those for members');
	command_fails_like([ 'sh', '-c', 'exec pgraftctl "$@" >/dev/full', '-', hba(1, 'add', '--dry-run', 'host replication all all reject') ],
		qr/could not write to standard output/, 'a dry run fails on a full disk');
	replace(2, $file =~ s/^host \w+ \+pgraft_replication .*\n//mgr);
	refused([ hba(1, 'add', 'host replication all all reject') ], 1, qr/would lock out member \d.*stream WAL.*member 2 refused/s, 'a rule that cuts replication');
	replace(2, "# a comment\nhost all all 198.51.100.0/24 trust\n$file");
	like((pgraftctl(hba(1, 'add', '--dry-run', 'host all all 192.0.2.1/32 reject')))[2],
		qr/\AWARNING:  on member 2, line 2 of "[^"]+" takes precedence over the shared rules\nHINT: .*\n\z/, 'a warning names an own rule that comes first');
	like((pgraftctl(hba(1, 'add', '--dry-run', 'host all all 198.51.100.1/32 reject')))[2],
		qr/line 7 of the shared rules can never match\nDETAIL: .* line 2 of "[^"]+", with method "trust"/,
		'a warning names an own rule that shadows a shared one');
	replace(2, $file);
	is_deeply([ block(1), block(2) ], [ $before, $before ], 'no refused change was made');
	return;
}

# Each case has earlier rules, a later one, and whether that can never match.
sub shadowed_rules
{
	my @cases = (
		[ 'host all ann 10.0.0.0/8', 'host shop ann 10.1.0.0/16', 1 ],
		[ 'host all ann 10.1.0.0/16', 'host all ann 10.0.0.0/8', 0 ],
		[ 'host all ann 10.1.0.0/16', 'host all ann 10.2.0.0/16', 0 ],
		[ 'host all ann 10.0.0.0 255.0.0.0', 'hostnossl all "ann" 10.0.0.1/32', 1 ],
		[ 'host all ann fd00::/8', 'host all ann fd00::1/128', 1 ],
		[ 'host all ann 0.0.0.0/0', 'host all ann all', 0 ],
		[ 'host all ann 0.0.0.0/0', 'host all ann ::/0', 'host all ann all', 1 ],
		[ 'hostnossl all ann all', 'host all ann all', 0 ],
		[ 'host all ann all', 'local all ann', 0 ],
		[ 'local all ann', 'local shop ann', 1 ],
		[ 'host all ann all', 'host replication ann all', 0 ],
		[ 'host replication ann all', 'host "replication" ann all', 0 ],
		[ 'host "all" ann all', 'host all ann all', 0 ],
		[ 'host a ann all', 'host a,b ann all', 0 ],
		[ 'host a ann all', 'host b ann,bob all', 'host a,b ann all', 1 ],
		[ 'host sameuser ann all', 'host ann ann all', 1 ],
		[ 'host all +pgraft_admin all', 'host all clerk all', 1 ],
		[ 'host all +pgraft_admin all', 'host all +clerk all', 1 ],
		[ 'host all +pgraft_admin all', 'host all ann all', 0 ],
		[ 'host all clerk all', 'host all +clerk all', 0 ],
		[ 'host all ann .example.com', 'host all ann db.EXAMPLE.com', 1 ],
		[ 'host all ann .example.com', 'host all ann 10.0.0.1/32', 0 ],
		[ 'host all ann samenet', 'host all ann samehost', 1 ],
		[ 'host all ann samehost', 'host all ann samenet', 0 ],
		[ 'host all pgraft_node2 10.0.0.0/8', 1 ]);

	for my $case (@cases)
	{
		my @rules = @$case;
		my $shadowed = pop @rules;
		my $text = join('', map { "$_ reject\n" } @rules);
		my (undef, $warnings) = run_command([ 'psql', '-XAt', '-d', $cluster->connection(1), '-c', "SELECT pgraft_check_hba('$text')" ]);

		is($warnings =~ s/\n.*//sr, $shadowed ? 'WARNING:  line ' . @rules . ' of the shared rules can never match' : '', join(', then ', @rules));
	}
	my @add = ('add', '--dry-run', 'host shop "a b" 192.0.2.7/32 reject');
	like((pgraftctl(hba(1, @add)))[2], qr/\AWARNING:  line 7 .* can never match\nDETAIL: .* line 3 .*"ident"\.\nHINT: .*--before 3\.\n\z/,
		'hba add warns once, and says where the rule belongs');
	is((pgraftctl(hba(1, @add, '--before', 3)))[2], '', 'a rule that is added with --before causes no warning');
	return;
}

# The editor of the first one runs the command of the second one.
sub long_files
{
	append_to_file("$directory/rules", join('', map { "host d$_ u$_ 10.0.0.0/8 md5\n" } 1 .. 20_000));
	append_to_file("$directory/settings", join('', map { "app.s$_ = 1\n" } 1 .. 20_000));
	my ($status, undef, $error) = pgraftctl(hba(1, 'edit', '--dry-run', "$directory/rules"));

	is($status, 0, 'a file with 20,000 rules is accepted');
	is($error, '', 'and all are checked, since each has its own role');
	append_to_file("$directory/one_role", join('', map { "host d$_ u 10.0.0.0/8 md5\n" } 1 .. 4000));
	like((pgraftctl(hba(1, 'edit', '--dry-run', "$directory/one_role")))[2], qr/too many rules to check whether each one can match/,
		'for 4,000 rules of one role, the search for shadowed rules stops with a warning');
	refused([ 'config', 'edit', at(1), '--yes', "$directory/settings" ], 1, qr/at most 2000 different settings/, 'a file with 20,000 settings');
	append_to_file("$directory/rules", "host all all 10.9.0.0/16 reject\n" x 100_000);
	refused([ hba(1, 'edit', '--yes', "$directory/rules") ], 1, qr/rules are too large/, 'rules that fit no log entry');
	return;
}

sub two_administrators
{
	local $ENV{TMPDIR} = $directory;
	local $ENV{EDITOR} = join(' ', 'pgraftctl', hba(2, 'remove', 4)) . ' && echo local all ann reject >>';
	refused([ hba(1, 'edit', '--yes') ], 1, qr/someone else has changed the shared rules.*your text is in/s, 'hba edit of outdated rules');
	unlike(block(1), qr/clerk|ann/, 'only the change of the other administrator was made');

	my @adding = map { IPC::Run::start([ 'pgraftctl', hba($_, 'add', "local all user$_ reject") ], '>', \my $said) } 1, 2;
	is(scalar(grep { $_->finish } @adding), 2, 'two commands add a rule at the same time');
	is(scalar(() = block(2) =~ /user\d/g), 2, 'both concurrently added rules are present');
	return;
}

sub member_down
{
	my $file = slurp_file(path(2));
	my $health = "SELECT code FROM pgraft_health WHERE check_name = 'configuration files'";

	$cluster->wait_stable(primary => 1, standbys => [2]);
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
	$cluster->wait_until('a majority answers', sub { $cluster->ask(1, 'SELECT revision FROM pgraft_hba()') });
	succeeds([ hba(1, 'add', '--before', 3, 'local all @names reject') ], qr/in effect on the members that answer/, 'hba add without one member');
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{2}, '-l', "$data{2}.log");
	eventually(sub { $cluster->ask($_, $health) // '' }, 'hba', "health of member $_ shows that rules cannot be loaded") for 1 .. 3;
	is(slurp_file(path(2)), $file, 'the member keeps a file with which it can start');
	like((pgraftctl('check', at(1), '--format', 'tsv'))[1], qr/^pg_hba.conf\tthe shared rules\tnot in effect on member 2: line 3 of the shared rules: could not open/m,
		'check names the reason why the rules cannot be loaded');

	append_to_file("$data{2}/names", "ann\n");
	$cluster->query(2, 'SELECT pg_reload_conf()');
	eventually(sub { block(2) }, block(1), 'the member gets the rules when the cause is fixed');
	eventually(sub { $cluster->ask(1, $health) // 'unknown' }, '', 'health has no finding once the rules can be loaded');
	return;
}

# As on Debian, the file is elsewhere and has a mode of its own.
sub lost_rules
{
	my $rules = block(1);

	append_to_file("$directory/elsewhere.conf", $own);
	chmod(0640, "$directory/elsewhere.conf") or die "could not chmod: $!";
	symlink("$directory/elsewhere.conf", "$directory/link") or die "could not create a link: $!";
	rename("$directory/link", path(2)) or die "could not rename: $!";
	eventually(sub { block(2) }, $rules, 'a replaced file gets the rules again');
	ok(-l path(2) && ((stat(path(2)))[2] & oct(777)) == oct(640), 'a replaced pg_hba.conf keeps its link and its mode');

	my $revision = $cluster->query(1, 'SELECT revision FROM pgraft_hba()');
	$cluster->query(1, 'SELECT pgraft_kv_reset()');
	is($cluster->query(2, 'SELECT revision FROM pgraft_hba()'), $revision, 'pgraft_kv_reset() leaves the rules in the store');
	is((pgraftctl(hba(2, 'show', '--text')))[1], $rules, 'the rules survive an emptied store');
	return;
}

sub privileges
{
	$cluster->query(1, 'GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA public TO clerk');
	for my $call ('pgraft_hba()', 'pgraft_hba_status()', "pgraft_check_hba('')", "pgraft_set_hba('', 0)")
	{
		like((as_clerk(1, "SELECT $call"))[1], qr/permission denied to \w+ the shared rules/, "$call is refused");
	}
	$cluster->query(1, 'GRANT EXECUTE ON FUNCTION pg_hba_file_rules() TO clerk');
	like((as_clerk(1, "SELECT convert_from(rules, 'UTF8') FROM pgraft_hba()"))[0], qr/s3cret/, 'a role that may read pg_hba_file_rules may read the rules');
	return;
}

sub leaving
{
	my $rules = block(2);

	$cluster->wait_stable(primary => 1, standbys => [2]);
	succeeds([ 'leave', '--yes', '-D', $data{2}, '--from', "host=$sockets user=$user" ], qr/ordinary PostgreSQL server/, 'leave');
	is(slurp_file(path(2)), $rules . ($own =~ s/^.*pgraft_replication.*\n//mgr), 'a server that leaves keeps the rules as its own');
	return;
}

sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }
sub hba { my ($id, $command, @rest) = @_; return ('hba', $command, at($id), @rest); }
sub path { my ($id) = @_; return "$data{$id}/pg_hba.conf"; }
sub block { my ($id) = @_; return slurp_file(path($id)) =~ /^# BEGIN[^\n]*\n(.*?)^# END/ms ? $1 : ''; }

sub replace
{
	my ($id, $text) = @_;

	append_to_file("$directory/new.conf", $text);
	rename("$directory/new.conf", path($id)) or die "could not rename: $!";
	return;
}

# Returns the output and the errors.
sub as_clerk
{
	my ($id, $statement) = @_;

	return run_command([ 'psql', '-XAt', '-d', $cluster->connection($id) . ' user=clerk', '-c', $statement ]);
}
