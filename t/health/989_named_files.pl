# Copyright (c) 2026, pgraft contributors

# A member that lacks a file which a catalog, a slot or a rule names is unfit, until the file is there.
# Rules, user maps and dictionaries are compared by what they mean, by health and by "pgraftctl check".

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use POSIX qw(mkfifo);
use PostgreSQL::Test::Utils;
use Test::More;

use constant FITNESS => q{FROM pgraft_health_findings() WHERE check_name = 'fitness'};
use constant FINDINGS => q{SELECT coalesce(string_agg(node_id || ' ' || code, ','), '') } . FITNESS;
use constant DETAILS => q{SELECT string_agg(detail, ' ') } . FITNESS;

my ($libraries, $words) = split /\n/, (run_command([ 'pg_config', '--pkglibdir', '--sharedir' ]))[0];

$words .= '/tsearch_data';
plan(skip_all => "\"$words\" is not writable") if !-w $words;

# Each server finds libraries and dictionaries in its data directory, which is its working directory.
my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_level = logical\npgraft.developer_level = 8\n"
	  . "dynamic_library_path = '/proc/self/cwd:\$libdir'\nkrb_server_keyfile = 'FILE:/proc/self/cwd/keytab'\n");
my %contents = (
	'shop.syn' => "pg postgres\n", 'shop.stop' => "the\n", 'shop.ths' => "big cat : lion\n", 'shop.rules' => "a b\n",
	'shop.dict' => "book/S\n", 'shop.affix' => "suffixes\nflag *S:\n    . > S\n", 'publisher.pass' => '', keytab => '',
	'own_plugin.so' => slurp_file("$libraries/pgoutput.so"), map { $_ => slurp_file("$libraries/plpgsql.so") } 'own_function.so', 'own_login.so');

symlink("/proc/self/cwd/$_", "$words/$_") for grep { /^shop/ } keys %contents;
$cluster->expect_failovers(switchover => 2);
$cluster->form;
$cluster->wait_stable(primary => 1);
for my $id ($cluster->ids) { put($id, $_, $contents{$_}) for keys %contents }

my $major = int($cluster->query(1, 'SHOW server_version_num') / 10000);
my $lists_plugins = $cluster->query(1, q{SELECT count(*) FROM pg_settings WHERE name = 'output_plugin_libraries'});

older_members();
new_objects();
missing_files();
harmless_objects();
stale_settings();
crashing_load();
loads_once();
rules_and_maps();
shared_rules();
unlink(glob("$words/shop.*"));
done_testing();

sub path { my ($id, $name) = @_; return $cluster->node($id)->data_dir . "/$name"; }

# Replaces a file of a member, or removes it if the text is undefined.
sub put
{
	my ($id, $name, $text) = @_;

	return unlink(path($id, $name)) if !defined $text;
	append_to_file(path($id, 'new'), $text);
	chmod(0600, path($id, 'new'));
	return rename(path($id, 'new'), path($id, $name));
}

sub pgraftctl
{
	my ($command, @arguments) = @_;

	return join "\n", run_command([ 'pgraftctl', $command, '-h', $cluster->node(1)->host, '-p', $cluster->node(1)->port, @arguments ]);
}

sub check { return pgraftctl('check', '--format', 'tsv'); }

sub after_reload
{
	my ($findings, $name) = @_;

	$cluster->node($_)->reload for $cluster->ids;
	return $cluster->eventually_is(1, FINDINGS, $findings, $name);
}

sub switch_to
{
	my ($id) = @_;

	$cluster->query($id, "SELECT pgraft_switchover($id)");
	return $cluster->wait_stable(primary => $id, repair => 1);
}

sub upgrade
{
	my ($id) = @_;

	$cluster->node($id)->adjust_conf('postgresql.conf', 'pgraft.developer_level', undef);
	$cluster->stop($id, 'fast');
	$cluster->start_node($id);
	return $cluster->wait_stable;
}

# A primary of release 1.6 could not report that it lacks the file, too.
sub older_members
{
	$cluster->query(1, 'CREATE TEXT SEARCH DICTIONARY synonyms (TEMPLATE = synonym, SYNONYMS = shop)');
	$cluster->wait_replayed;
	put(2, 'shop.syn', undef);
	is(switch_to(2), 2, 'a dictionary does not count during a rolling upgrade');
	upgrade($_) for 1, 3;
	switch_to(1);
	upgrade(2);
	after_reload('2 library_missing', 'it counts afterwards');
	like(($cluster->try_query(1, 'SELECT pgraft_switchover(2)'))[2], qr/unfit/, 'a switchover is refused');
	put(2, 'shop.syn', $contents{'shop.syn'});
	$cluster->eventually_is(1, FINDINGS, '', 'the finding ends by itself');
	return;
}

sub new_objects
{
	if ($lists_plugins)
	{
		$cluster->query($_, 'ALTER SYSTEM SET output_plugin_libraries = pgoutput, own_plugin') for $cluster->ids;
		after_reload('', 'the plugin is allowed');
	}
	put(2, 'own_plugin.so', undef);
	$cluster->query(1, q{SELECT FROM pg_create_logical_replication_slot('capture', 'own_plugin')});
	$cluster->eventually_is(1, FINDINGS, '2 library_missing', 'a standby checks the plugin of a new slot');
	put(2, 'own_plugin.so', $contents{'own_plugin.so'});
	after_reload('', 'it is installed');
	if ($lists_plugins)
	{
		$cluster->query(2, 'ALTER SYSTEM RESET output_plugin_libraries');
		after_reload('2 library_missing', 'a plugin that is installed must be allowed, too');
		$cluster->query(1, $_) for 'CREATE ROLE consumer LOGIN', 'ALTER ROLE consumer SET output_plugin_libraries = own_plugin';
		$cluster->wait_replayed;
		after_reload('', 'at least for a role');
		$cluster->query(2, 'ALTER SYSTEM SET output_plugin_libraries = pgoutput, own_plugin');
	}
	$cluster->query(1, $_) for 'CREATE EXTENSION unaccent',
	  'CREATE TEXT SEARCH DICTIONARY stops (TEMPLATE = simple, STOPWORDS = shop)',
	  'CREATE TEXT SEARCH DICTIONARY spelling (TEMPLATE = ispell, DICTFILE = shop, AFFFILE = shop)',
	  'CREATE TEXT SEARCH DICTIONARY phrases (TEMPLATE = thesaurus, DICTFILE = shop, DICTIONARY = stops)',
	  'CREATE TEXT SEARCH DICTIONARY accents (TEMPLATE = unaccent, RULES = shop)',
	  q{CREATE FUNCTION handler() RETURNS language_handler AS 'own_function', 'plpgsql_call_handler' LANGUAGE C},
	  'CREATE ROLE clerk LOGIN', 'ALTER ROLE clerk SET session_preload_libraries = own_login',
	  q{CREATE SUBSCRIPTION orders CONNECTION 'host=/nowhere passfile=publisher.pass' PUBLICATION orders WITH (connect = false)},
	  'ALTER SUBSCRIPTION orders ENABLE', q{CREATE DATABASE latin TEMPLATE template0 ENCODING LATIN1 LOCALE 'C'};
	$cluster->wait_replayed;
	return;
}

sub missing_files
{
	my @rows = (
		[ 'shop.stop', qr/dictionary "stops": .*shop\.stop/ ],
		[ 'shop.affix', qr/dictionary "spelling": .*shop\.affix/ ],
		[ 'shop.ths', qr/dictionary "phrases": .*shop\.ths/ ],
		[ 'shop.rules', qr/dictionary "accents": .*shop\.rules/ ],
		[ 'shop.syn', qr/dictionary "synonyms": invalid byte sequence.*shop\.syn/, "caf\xe9 coffee\n" ],
		[ 'own_plugin.so', qr/plugin of replication slot "capture" needs "own_plugin"/ ],
		[ 'own_function.so', qr/function "handler" needs "own_function"/ ],
		[ 'own_login.so', qr/role "clerk": .*"own_login"/ ],
		[ 'publisher.pass', qr/subscription "orders" needs "publisher\.pass"/ ]);

	for my $row (@rows)
	{
		my ($file, $cause, $damaged) = @$row;

		put(2, $file, $damaged);
		$cluster->node(2)->reload;
		$cluster->wait_ok("$file: the member names the cause", sub { $cluster->query(2, DETAILS) =~ $cause });
		$cluster->wait_until('the primary has the report', sub { $cluster->query(1, FINDINGS) =~ /2 library_missing/ });
		like(check(), qr/^fitness\tlibrary_missing\t.*$cause/m, "$file: and so does check");
		put(2, $file, $contents{$file});
	}
	$cluster->query(1, 'ALTER SUBSCRIPTION orders DISABLE');
	after_reload('', 'the files are back, and another encoding is no defect');

	put(2, 'shop.syn', "pg elephant\n");
	after_reload('2 member_differs', 'a dictionary with other words');
	like(check(), qr/^dictionary\tshop\.syn\tchecksum/m, 'check names its file');
	put(2, 'shop.syn', $contents{'shop.syn'});
	after_reload('', 'the same words again');
	return;
}

# A missing library on member 2 shows when a probe has seen the new objects.
sub harmless_objects
{
	my $subscribe = q{CREATE SUBSCRIPTION %1$s CONNECTION '%2$s' PUBLICATION p WITH (connect = false); ALTER SUBSCRIPTION %1$s ENABLE};
	my %connections = (
		with_password => 'host=/nowhere password=secret passfile=absent sslcert=absent',
		unverified => 'host=/nowhere,/nowhere sslmode=require sslrootcert=absent');

	$cluster->query(1, $_) for 'CREATE ROLE retired', 'ALTER ROLE retired SET session_preload_libraries = absent',
	  'CREATE SCHEMA words', 'CREATE TEXT SEARCH DICTIONARY words.plain (TEMPLATE = simple)',
	  'SET search_path = words; CREATE TEXT SEARCH DICTIONARY idioms (TEMPLATE = thesaurus, DICTFILE = shop, DICTIONARY = plain)',
	  map { sprintf($subscribe, $_, $connections{$_}) } keys %connections;
	$cluster->wait_replayed;
	put(2, 'own_function.so', undef);
	after_reload('2 library_missing', 'the members check the new objects');
	put(2, 'own_function.so', $contents{'own_function.so'});
	after_reload('', 'a role without logins, files that libpq ignores, and a subdictionary in a schema are no defects');
	$cluster->query(1, "ALTER SUBSCRIPTION $_ DISABLE") for keys %connections;
	return;
}

sub stale_settings
{
	$cluster->query(1, join '', map { "CREATE ROLE stale$_ LOGIN; ALTER ROLE stale$_ SET local_preload_libraries = absent;" } 1 .. 100);
	$cluster->wait_replayed;
	put(2, 'own_function.so', undef);
	after_reload('1 library_missing,2 library_missing,3 library_missing', 'all members lack a library of many roles');
	like(($cluster->try_query(1, 'SELECT pgraft_switchover(2)'))[2], qr/unfit/, 'that hides no other defect');
	put(2, 'own_function.so', $contents{'own_function.so'});
	$cluster->query(1, 'DROP ROLE ' . join ', ', map { "stale$_" } 1 .. 100);
	$cluster->wait_replayed;
	after_reload('', 'the roles are gone');
	return;
}

# Returns the process that loads a dictionary on member 2, once it waits for a writer of the pipe.
sub blocked_probe
{
	my $pid;

	$cluster->wait_until('the probe waits in the load', sub {
		$pid = ($cluster->try_query(2, q{SELECT pid FROM pg_stat_activity WHERE backend_type = 'pgraft fitness probe'
			AND backend_start < now() - interval '1 s'}))[1];
		return $pid && (() = glob(path(2, 'pgsql_tmp.dictionary_*')));
	});
	return $pid;
}

sub crashing_load
{
	put(2, 'shop.syn', undef);
	mkfifo(path(2, 'shop.syn'), 0600) or die "could not create a pipe: $!";
	$cluster->node(2)->reload;
	blocked_probe();
	$cluster->stop(2, 'immediate');
	is_deeply([ glob(path(2, 'pgsql_tmp.dictionary_*')) ], [], 'an immediate shutdown during a load blames no dictionary');
	$cluster->start_node(2);
	kill('KILL', blocked_probe());
	$cluster->wait_ok('a load that has crashed the server is a defect, and is not repeated',
		sub { ($cluster->try_query(2, DETAILS))[1] =~ /"synonyms": loading it has crashed/ });
	put(2, 'shop.syn', $contents{'shop.syn'});
	after_reload('', 'another file is tried');
	return;
}

# The template's function is replaced by one that fails, which only another load could notice.
sub loads_once
{
	my $replace = q{UPDATE pg_ts_template SET tmplinit = '%s'::regproc WHERE tmplname = 'ispell'};

	$cluster->query(1, sprintf($replace, 'dsimple_init'));
	$cluster->wait_replayed;
	put(2, 'own_function.so', undef);
	after_reload('2 library_missing', 'the members check themselves');
	put(2, 'own_function.so', $contents{'own_function.so'});
	after_reload('', 'they do not load an unchanged dictionary again');
	put(2, 'shop.dict', $contents{'shop.dict'});
	after_reload('2 library_missing', 'but one whose file was replaced');
	$cluster->query(1, sprintf($replace, 'dispell_init'));
	$cluster->wait_replayed;
	after_reload('', 'a reload tries a failed one again');
	return;
}

# Each row has a file of member 2, the text that differs, and one that means the same as member 1's.
sub rules_and_maps
{
	my %own = map { $_ => slurp_file(path($_, 'pg_hba.conf')) } $cluster->ids;
	my $ldap = 'ldap ldapserver=directory.invalid ldapbasedn=dc ldapbinddn=me';
	my $rules = "host shop \@staff 192.0.2.0/24 ident map=apps\nhost shop all 192.0.2.0/24 $ldap ldapbindpasswd=hunter2\n";
	my %files = (staff => "ann\n\@temps\n", temps => "bob, \"all\"\n", 'pg_ident.conf' => "apps web ann\napps job bob\n");
	my @rows = (
		[ temps => "bob, cid, \"all\"\n", "# others\n\"all\"\n\"bob\", ann\n", qr/^pg_hba\.conf\thost shop cid 192/m ],
		[ temps => "bob, all\n", $files{temps}, qr/^pg_hba\.conf\thost shop all 192\S+ \S+ ident/m ],
		[ 'pg_ident.conf' => "apps web ann\n", "apps  \"job\" bob # nightly\napps web ann\nunused a b\n", qr/^pg_ident\.conf\tapps job bob\t/m ],
		[ 'pg_ident.conf' => "$files{'pg_ident.conf'}apps\n", $files{'pg_ident.conf'}, qr/^pg_ident\.conf\tan invalid/m ],
		[ 'pg_hba.conf' => $own{2} . $rules =~ s/hunter2/hunter3/r,
			"$own{2}host shop bob,ann,\"all\" 192.0.2.0 255.255.255.0 ident map=apps\nhost \"shop\" all 192.0.2.0/24 "
			  . $ldap =~ s/ / ldapbindpasswd="hunter2" /r . "\n", qr/\A(?!.*hunter).*ldapbindpasswd=\(hidden/s ],
		$major < 16 ? () : [ more => "apps web ann\n", $files{'pg_ident.conf'}, qr/^pg_ident\.conf\tapps job bob\t/m ]);

	for my $id ($cluster->ids)
	{
		put($id, $_, $files{$_}) for keys %files;
		put($id, 'pg_hba.conf', $own{$id} . $rules);
	}
	for my $row (@rows)
	{
		my ($file, $other, $same, $line) = @$row;

		put(2, $file, $other);
		put(2, 'pg_ident.conf', "include more\n") if $file eq 'more';
		after_reload('2 member_differs', "$file: health reports the difference");
		like(check(), qr/$line.*health code member_differs/, "$file: check shows it");
		put(2, $file, $same);
		after_reload('', "$file: the same meaning is no difference");
		like(check(), qr/\AWhat\t(?!.*endangers)/s, "$file: nor for check");
	}

	put(2, 'keytab', undef);
	append_to_file(path($_, 'pg_hba.conf'), "host all all 198.51.100.0/24 gss\n") for $cluster->ids;
	after_reload('2 library_missing', 'a rule needs a keytab');
	put($_, 'pg_hba.conf', $own{$_}) for $cluster->ids;
	after_reload('', 'the rule is gone');
	return;
}

sub shared_rules
{
	put(2, 'pg_ident.conf', undef);
	like(pgraftctl('hba', 'add', '--yes', 'local shop all peer map=apps'), qr/\A(?!.*member 1 lacks).*member 2 lacks the map "apps"/s,
		'hba add names the member that lacks a map');
	$cluster->eventually_is(1, FINDINGS, '2 member_differs', 'and so does health');
	put(2, 'temps', undef);
	like(pgraftctl('hba', 'add', '--yes', 'local shop @staff peer'), qr/temps.*member 2 refused the change/s, 'it refuses a list that one lacks');
	return;
}
