# Copyright (c) 2026, pgraft contributors

# The reference (docs/reference) names everything that pgraft offers, and nothing else.  Its generated
# parts are up to date, and its examples work.  Each metric in deploy/ exists.
#
# With PGRAFT_REWRITE the test writes the generated parts first.  "make reference" uses that.

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(decode_json);
use List::Util qw(uniq);
use PgraftCluster;
use PgraftReference qw(fill handwritten);
use PgraftReference::Catalog;
use PgraftReference::Programs;
use PgraftReference::Sources;
use PgraftScale::Rows;
use PostgreSQL::Test::Utils;
use Test::More;

use constant LOGIN => 'admin:secret';

my $password_file = PostgreSQL::Test::Utils::tempdir() . '/password';
append_to_file($password_file, LOGIN . "\n");
chmod(0600, $password_file);

# Some metrics exist only with certificates, and after a change of the primary.
my $cluster = PgraftCluster->new(ha => 1, small => 1, http => 1, tls => 1,
	conf => "pgraft.http_password_file = '$password_file'\n");
$cluster->expect_failovers(switchover => 3);
$cluster->form;
$cluster->query(2, 'SELECT pgraft_switchover(2)');
$cluster->wait_stable(repair => 1);

my $catalog = PgraftReference::Catalog->new(sub { $cluster->query(2, @_) });
my @rules = PgraftReference::Programs::health_rules($cluster);
my %metrics = scrape();

generated('sql', $catalog->function_entries);
generated('views', $catalog->view_entries);
generated('settings', $catalog->setting_entries);
generated('pgraftctl', PgraftReference::Programs::command_entries($cluster));
generated('patroni', settings => PgraftReference::Programs::patroni_table(slurp_file($cluster->source('src/bin/pgraftctl/cli/patroni.c'))));
generated('metrics', PgraftReference::Programs::metric_entries(%metrics));
generated('health-checks', PgraftReference::Programs::health_entries(@rules));
generated('files-and-ports', state_files => join('', $cluster->output($cluster->built('reference/member_files'))));

none('each function, view and column has a comment', $catalog->undescribed);
none('each health rule has a meaning, and advice without placeholders',
	map { $_->{code} } grep { !$_->{meaning} || !$_->{advice} || $_->{advice} =~ /\$\d/ } @rules);
none('no meaning of a health rule refers to the entry before it',
	map { $_->{code} } grep { $_->{meaning} =~ /\bsuch an?\b|^(?:the same|likewise|that|these|those)\b/i } @rules);
same('the metrics of a server', [ grep { $metrics{$_}{sampled} } keys %metrics ], [ PgraftReference::Sources::metrics() ]);
metrics_of_deploy();
hidden_settings();
error_codes();
files_and_names();
routes();
none('bench/scale times each command, view, function and route', PgraftScale::Rows->new($cluster->source('bench/scale.rows'))->faults($cluster));
sql_examples($_) for qw(sql views);
http_examples();
done_testing();

sub path { my ($name) = @_; return $cluster->source("docs/reference/$name.md"); }
sub page { my ($name) = @_; return slurp_file(path($name)); }
sub none { my ($what, @faults) = @_; return is(join('; ', @faults), '', $what); }

sub same
{
	my ($what, $listed, $existing) = @_;
	my %listed = map { $_ => 1 } @$listed;
	my @missing = grep { !delete $listed{$_} } uniq sort @$existing;

	return none("$what are those of the sources", (map { "$_ is missing" } @missing), map { "$_ does not exist" } sort keys %listed);
}

sub names
{
	my ($page, $what, @names) = @_;
	my $text = page($page);

	return none("$page.md names each $what", grep { index($text, "`$_`") < 0 } @names);
}

# ----------------------------------------------------------------
# Generated parts
# ----------------------------------------------------------------

sub generated
{
	my ($name, @entries) = @_;
	my ($text, @faults) = fill(page($name), @entries);

	none("the markers of $name.md name each entry once", @faults);
	if ($ENV{PGRAFT_REWRITE})
	{
		unlink(path($name));
		append_to_file(path($name), $text);
	}
	is_deeply([ split /^/, page($name) ], [ split /^/, $text ], "$name.md is what \"make reference\" writes");
	return;
}

# Only samples show labels.  A member in maintenance gives the metrics of problems a sample.
sub scrape
{
	my @wanted = PgraftReference::Sources::metrics();
	my %found;

	$cluster->query(2, 'SELECT pgraft_maintain_node(3, true)');
	$cluster->query(2, q{SELECT pgraft_kv_put('pgraft/backup/test/passed', '1900000000 2500 20300317-040000F pg_amcheck')});
	set_site(2, 'east');
	set_site(3, 'west');

	# the caller names what is still missing
	eval {
		$cluster->wait_until('each metric has a sample',
			sub {
				%found = PgraftReference::Programs::read_metrics(map { $cluster->http($_, '/metrics')->{text} } 2, 3);

				# only a standby cluster or one that archives has samples of these, and they have no labels
				$found{$_}{sampled} = 1 for grep { /^pgraft_(?:source_lag|archive_age)_/ } keys %found;
				return !grep({ !($found{$_} && $found{$_}{sampled}) } @wanted)
				  && grep { $_ eq 'member' } @{ $found{pgraft_health_finding}{labels} };
			});
	} or diag($@);
	set_site($_, '') for 2, 3;
	$cluster->wait_until('no member has a site', sub { !grep { $cluster->query($_, 'SHOW pgraft.member_tags') =~ /site=/ } $cluster->ids });
	$cluster->query(2, 'SELECT pgraft_maintain_node(3, false)');
	$cluster->wait_stable;
	return %found;
}

sub set_site
{
	my ($id, $site) = @_;

	$cluster->query($id, $_) for "ALTER SYSTEM SET pgraft.site = '$site'", 'SELECT pg_reload_conf()';
	return;
}

sub metrics_of_deploy
{
	my @queries = map { slurp_file($_) =~ /\b(?:expr|query|series)"?: (.*)/g }
	  glob($cluster->source('deploy/{prometheus/*.yml,grafana/*.json}'));
	my @used = uniq map { /\b((?:pgraft|patroni)_(?!proxy_)\w+)/g } @queries;    # t/clients/860 has those of proxies

	cmp_ok(scalar @used, '>', 10, 'the alert rules and the dashboard use metrics');
	none('a server has each of them', grep { !$metrics{$_} && !$metrics{ s/_(?:bucket|sum|count)$//r } } @used);
	return;
}

# ----------------------------------------------------------------
# Parts that are written manually
# ----------------------------------------------------------------

sub dotted_names
{
	my ($condition) = @_;
	my $names = join(',', PgraftReference::Sources::dotted_names());

	return split /\n/, $cluster->query(2, "SELECT name FROM unnest('{$names}'::text[]) name, pg_settings_get_flags(name) flags WHERE $condition");
}

sub hidden_settings
{
	my $text = slurp_file($cluster->source('src/shared/README.md'));

	same('the hidden settings of src/shared/README.md', [ $text =~ /^\| `(pgraft\.\w+)` \|/mg ], [ dotted_names(q{'NO_SHOW_ALL' = ANY (flags)}) ]);
	return;
}

# A row of a table has a code, its anchor, and its condition.
sub error_codes
{
	my $errcodes = $cluster->query(2, q{SELECT setting || '/errcodes.txt' FROM pg_config WHERE name = 'SHAREDIR'});
	my %raised = PgraftReference::Sources::sqlstates($errcodes);
	my %conditions = slurp_file($errcodes) =~ /^(\w{5}) +E +\w+ +(\w+)/mg;
	my %listed = page('error-codes') =~ /^(?:### |\| )(\w{5})\b\s*(?:\| )?`(\w*)`/mg;

	$listed{$_} = '' for page('error-codes') =~ /^### (RF\d+)$/mg;
	same('the codes of error-codes.md', [ keys %listed ], [ keys %raised, $catalog->sqlstates ]);
	none('each code has its condition', grep { $listed{$_} ne ($conditions{$_} // '') } sort keys %listed);
	none('each code of a function has a heading', grep { page('error-codes') !~ /^### $_$/m } $catalog->sqlstates);
	return;
}

sub files_and_names
{
	names('files-and-ports', 'file', PgraftReference::Sources::files(), dotted_names('flags IS NULL'));
	names('files-and-ports', 'environment variable', PgraftReference::Sources::variables());
	names('files-and-ports', 'reserved member name', PgraftReference::Sources::reserved_names());
	names('files-and-ports', 'role', split /\n/, $cluster->query(2, q{SELECT rolname FROM pg_roles WHERE rolname LIKE 'pgraft\_%'}));
	return;
}

sub routes
{
	my $text = page('http-api');
	my @changing = PgraftReference::Sources::changing_routes();
none('bench/scale times each command, view, function and route', PgraftScale::Rows->new($cluster->source('bench/scale.rows'))->faults($cluster));
	my @paths = (PgraftReference::Sources::reading_paths(), map { (split)[1] } @changing);

	same('the changes of http-api.md', [ $text =~ m{^### ((?!GET)[A-Z]+ /\w+)$}mg ], \@changing);
	same('the paths of http-api.md', [ $text =~ m{(?:`|^### [A-Z]+ )(/[a-z_-]*)(?:`|$)}mg ], \@paths);
	names('http-api', 'key of a body', PgraftReference::Sources::body_keys());
	return;
}

# ----------------------------------------------------------------
# Examples
# ----------------------------------------------------------------

# An administrator's function would change the cluster, so its example is only planned.
sub sql_examples
{
	my ($name) = @_;
	my $administrative = join('|', $catalog->administrative);
	my @statements = map { split /;\s*(?:--.*)?\n/ } handwritten(page($name)) =~ /^```sql\n(.*?)^```$/msg;
	my @faults;

	for my $statement (@statements)
	{
		my ($ok, undef, $errors) = $cluster->try_query(2, $statement =~ /\b($administrative)\(/ ? "EXPLAIN $statement" : $statement);

		push @faults, "$statement: $errors" if !$ok;
	}
	cmp_ok(scalar @statements, '>', 2, "$name.md has examples");
	none("the examples of $name.md work", @faults);
	return;
}

# An example is a command of curl, the status line, and the body.  10.77.0.N is member N.
sub http_examples
{
	my @examples = page('http-api') =~ /^```console\n(.*?)^```$/msg;

	cmp_ok(scalar @examples, '>', 10, 'http-api.md has examples');
	for my $example (@examples)
	{
		my ($options, $id, $path, $status, $body) = $example =~ m{\A\$ curl -i (.*?)'?https?://10\.77\.0\.(\d):8008(/[^\s']*)'?\nHTTP/1\.1 (\d+) [^\n]*\n\n?(.*)\z}s
		  or die "not an example: $example";
		my %request = (method => ($options =~ /-X (\w+)/)[0] // 'GET', body => ($options =~ /-d '(.*?)'/)[0] // undef);
		my $expected = "$status " . shape($body, $body);
		my $ask = sub {
			my $answer = $cluster->http($id, $path, %request, seconds => 60, $options =~ /-u admin/ ? (login => LOGIN) : ());

			return "$answer->{status} " . shape($answer->{text}, $body);
		};

		# a member learns of the end of the maintenance a moment later
		eval { $cluster->wait_until("$path is as printed", sub { $ask->() eq $expected }) } if $request{method} eq 'GET';
		is($ask->(), $expected, "$request{method} $path answers as printed");
		$cluster->wait_stable(repair => 1) if $body =~ /^Successfully/;
	}
	return;
}

# Returns what must be equal in two answers: a text, or the keys of JSON.  If the example has no body,
# or "...", only the status counts.
sub shape
{
	my ($text, $printed) = @_;

	return '' if $printed =~ /\A(\.\.\.\n)?\z/;
	return $text =~ /\A[\[{]/ ? join(' ', uniq sort(key_paths(decode_json($text), ''))) : $text;
}

sub key_paths
{
	my ($value, $path) = @_;

	return map { key_paths($value->{$_}, "$path.$_") } keys %$value if ref $value eq 'HASH';
	return map { key_paths($value->[$_], ref $value->[$_] ? "${path}[]" : "${path}[$_]") } 0 .. $#$value if ref $value eq 'ARRAY';
	return $path;
}
