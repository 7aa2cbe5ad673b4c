# Copyright (c) 2026, pgraft contributors

# What comes from the declarations of pgraftctl's commands: help, refusals, examples, the man
# page, and completion in bash and zsh.  No server runs.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl qw(pgraftctl refused);
use PostgreSQL::Test::Utils;
use Test::More;
use Text::ParseWords qw(shellwords);

my $directory = PostgreSQL::Test::Utils::tempdir();
my $markdown = (pgraftctl('help', '--as=markdown'))[1];
my %usage = $markdown =~ /^####? (.*)\n\n`pgraftctl \1 \[OPTION\]\.\.\. ?(.*)`$/mg;

is((pgraftctl('help'))[1], (pgraftctl('--help'))[1], 'help without a command lists the commands');
is((pgraftctl('help', 'kv', 'put'))[1], (pgraftctl('kv', 'put', '--help'))[1], 'help describes a subcommand');
refused([ 'help', 'status', 'put' ], 2, qr/unrecognized command "put"/, 'help for a subcommand that does not exist');
cmp_ok(scalar keys %usage, '>', 40, 'the reference has the commands and subcommands');

# The first error of a line is reported, so all options before the unknown one are known.
# It must stand before "--", or the example would run.
for my $example ($markdown =~ /^Example: `pgraftctl ([^`>]*)/mg)
{
	like((pgraftctl(shellwords($example =~ s/ -- .*//r), '--nonsense'))[2], qr/unrecognized option \\?"--nonsense/,
		"the options of \"$example\" exist");
}
for my $command (sort keys %usage)
{
	my @words = split(' ', $command);
	my ($section) = $markdown =~ /^####? \Q$command\E\n(.*?)(?=^##|\z)/ms;

	# a command with subcommands has no example, and leaves its options to them
	if ($section =~ /^Example:/m)
	{
		my %named = map { $_ => 1 } (map { /`--([\w-]+)/g } $section =~ /^(\| `-.*? \||\[\w+ options\].*)/mg),
		  $section =~ /\(#connect\)/ ? qw(dbname host pg-port port username pgdata cluster) : ();
		my @options = (pgraftctl(@words, '--help'))[1] =~ /^  (?:-.,|   ) --([\w-]+)/mg;

		# no command declares these two
		is_deeply([ sort keys %named ], [ sort grep { !/^(?:help|no-password)$/ } @options ], "the reference names the options of $command");
	}
	refused(\@words, 2, qr/^pgraftctl: error: \S/, "$command without what it needs") if $usage{$command} =~ /^[^[]/;
	refused([ @words, 1 .. 4 ], 2, qr/^pgraftctl: error: \S/, "$command with too many arguments")
	  if $usage{$command} !~ /\.\.\./;
}
refused([ 'upgrade', '-D', 'x', '--transfer', 'move' ], 2, qr/error: unrecognized transfer: "move".*link, clone or copy/s,
	'a wrong choice');
refused([ 'log', '1x' ], 2, qr/error: invalid value for a log position: "1x"/, 'a position with a letter');
refused([ 'status', '--nonsense', '--format', 'JSON' ], 2, qr/^\{"error": "unrecognized option/, 'an error before --format');
refused([ 'kv', 'get', '-x' ], 2, qr/hint: .* put "--" between/, 'a key that looks like an option');
refused([ 'status', '--host', $directory, '--port', 1 ], 1, qr/\Q$directory\E\/\.s\.PGSQL\.1"/, "psql's --host and --port");
refused([ 'join', '-D', "$directory/x", '-i', 2, '-h', $directory, '-d', 'port=2' ], 1, qr/\Q$directory\E\/\.s\.PGSQL\.2"/,
	"psql's options in place of --from");

# A word that is mistyped, or that belongs to patronictl.
my %suggested = (
	'stauts' => 'Did you mean "pgraftctl status"?',
	'stat' => '"pgraftctl status" or "pgraftctl start"?',
	'switch-over' => '"pgraftctl switchover"?',
	'config-set' => '"pgraftctl config set"?',
	'help topolgy' => '"pgraftctl topology"?',
	'config shwo --yes' => '"pgraftctl config show"?',
	'kv delete k' => '"pgraftctl kv del"?',
	'--verison' => '"--version"?',
	'status --fromat=json' => '"--format"?',
	'remove 3 -yes' => '"--yes"?',
	'init --pg' => '"--pgdata", "--pg-address" or "--pg-port"?',
	'edit-config' => 'pgraftctl config edit',
	'show-config' => 'pgraftctl config show',
	'reload' => 'pg_ctl reload',
	'flush' => 'switchover --cancel',
	'dsn' => 'pgraftctl list',
	'version' => 'pgraftctl --version',
	'-c patroni.yml list' => 'no configuration file',
	'switchover --force' => '--yes',
	'switchover --candidate db2' => 'pgraftctl switchover NAME',
	'switchover --leader db1' => 'finds the primary itself',
	'switchover --scheduled now' => '--at',
	'failover --candidate db2' => '--allow-data-loss',
	'pause --wait' => 'Omit it',
	'list -e' => 'Omit it',
	'config edit -s ttl=30' => 'config set');
refused([ split(' ') ], 2, qr/\A(?!.*begins with a dash).*hint: [^\n]*\Q$suggested{$_}\E/s, $_) for sort keys %suggested;
refused($_, 2, qr/\A[^\n]*unrecognized[^\n]*\n[^\n]*hint: Try[^\n]*\n\z/, "no suggestion for @$_") for ['nonsense'], [ 'remove', '--nonsense' ];
refused([ 'join', '-D', "$directory/x", '--from', 'db1' ], 2, qr/error: option --node-id is required/, 'join without a number');
refused([ 'join', '-D', "$directory/x", '--node-id', 2 ], 2, qr/error: option --from is required/, 'join without a source');

sub output_of
{
	my (@command) = @_;
	my $said = '';

	IPC::Run::run(\@command, '<', \'', '>&', \$said, IPC::Run::timeout($PostgreSQL::Test::Utils::timeout_default));
	return $said;
}

sub installed
{
	my ($program) = @_;

	return grep { -x "$_/$program" } split(/:/, $ENV{PATH});
}

append_to_file("$directory/pgraftctl.1", (pgraftctl('help', '--as=man'))[1]);
append_to_file("$directory/pgraftctl.bash", (pgraftctl('completion', 'bash'))[1]);
append_to_file("$directory/_pgraftctl", (pgraftctl('completion', 'zsh'))[1]);
SKIP:
{
	skip('groff is not installed', 1) if !installed('groff');
	is(output_of('groff', '-man', '-ww', '-z', '-Tascii', "$directory/pgraftctl.1"), '', 'the man page has no warnings');
}

# The last word is the one at the cursor.
my @completions = (
	[ 'swi', 'switchover' ], [ 'kv -h get d', 'del dump' ], [ 'kv dump --pre', '--prefix' ],
	[ 'status -f y', 'yaml' ], [ 'join --role = w', 'witness' ], [ 'maintenance --host = a 2 of', 'off' ],
	[ 'help topo', 'topology' ]);
for my $case (@completions)
{
	my ($line, $expected) = @$case;

	is(output_of('bash', '-c', '. "$0"; COMP_WORDS=(pgraftctl "$@") COMP_CWORD=$#; _pgraftctl; echo "${COMPREPLY[*]}"',
			"$directory/pgraftctl.bash", split(' ', $line)), "$expected\n", "bash completes \"$line\"");
}

# zsh completes only at a terminal.  Each line is completed, and then printed instead of run.
SKIP:
{
	skip('zsh is not installed', 1) if !installed('zsh');
	append_to_file("$directory/.zshrc", <<'EOT');
fpath=($ZDOTDIR $fpath)
autoload -U compinit && compinit -u -D
pgraftctl() { print -r -- "$*" >>$ZDOTDIR/completed }
EOT
	local $ENV{ZDOTDIR} = $directory;
	local $ENV{TERM} = 'xterm';
	output_of('zsh', '-f', '-c', 'zmodload zsh/zpty; zpty shell zsh -d -i; for line; zpty -w shell "pgraftctl $line"$\'\t\';'
		  . ' zpty -w shell exit; zpty -r shell', 'zsh', 'swi', 'kv -h get dump --pre', 'join --role=w', 'maintenance 2 of');
	is(slurp_file("$directory/completed"), "switchover\nkv -h get dump --prefix\njoin --role=witness\nmaintenance 2 off\n",
		'zsh completes commands, options and values');
}
done_testing();
