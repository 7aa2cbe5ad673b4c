# PgraftRelease.pm
#
# The releases in test/releases/list, and what is recorded of each.  test/releases/record.pl calls these
# functions with the release itself.  The tests call them with the present library, and compare.

package PgraftRelease;

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use version;

# What a member has stored, in columns that each release has.  Later epochs and entries add lines.
# PostgreSQL 19 pads an LSN with zeros.
use constant MEMBER_STATE => q{
	SELECT concat_ws(' ', 'system', system_identifier) FROM pg_control_system()
	UNION ALL SELECT concat_ws(' ', 'identity', node_id, cluster_id, cluster_uid) FROM pg_stat_pgraft
	UNION ALL SELECT concat_ws(' ', 'member', node_id, name, role, incarnation) FROM pg_stat_pgraft_members
	UNION ALL SELECT concat_ws(' ', 'store', keys, bytes, revision, log_entries) FROM pgraft_kv_get_stats()
	UNION ALL SELECT concat_ws(' ', 'key', key, md5(value), create_revision, mod_revision, version) FROM pgraft_kv
	UNION ALL SELECT concat_ws(' ', 'entry', index, term, kind, key, md5(data))
		FROM pgraft_log_get_stats(), pgraft_log_entries(first_index, applied_index) WHERE kind <> 'ha'
	UNION ALL SELECT concat_ws(' ', 'epoch', epoch, reason, old_primary, new_primary, timeline,
		regexp_replace(fork_lsn::text, '/0+(.)', '/\1'), extract(epoch FROM began_at), round(duration)) FROM pgraft_history
	UNION ALL SELECT concat_ws(' ', 'document', paused, sync_mode, wanted_sync_standbys) FROM pg_stat_pgraft_ha
	UNION ALL SELECT concat_ws(' ', 'setting', name, setting) FROM pg_settings
		WHERE name LIKE 'pgraft.%' AND source = 'configuration file' AND name !~ 'port|address|file|timeout'};

# What a member knows without a leader.  It applies no further entry then, so the hash can be compared.
use constant REPLAYED_STATE => q{
	SELECT concat_ws(' ', 'hash', applied_index, state_hash) FROM pgraft_kv_get_stats()
	UNION ALL SELECT concat_ws(' ', 'identity', node_id, cluster_id, cluster_uid) FROM pg_stat_pgraft
	UNION ALL SELECT concat_ws(' ', 'member', node_id, name, role, incarnation) FROM pg_stat_pgraft_members
	UNION ALL SELECT concat_ws(' ', 'store', keys, bytes, revision, log_entries, sessions) FROM pgraft_kv_get_stats()
	UNION ALL SELECT concat_ws(' ', 'epoch', epoch, reason, old_primary, new_primary, timeline,
		regexp_replace(fork_lsn::text, '/0+(.)', '/\1'), extract(epoch FROM began_at), round(duration)) FROM pgraft_history
	UNION ALL SELECT concat_ws(' ', 'document', epoch, phase, primary_id, paused, sync_mode, wanted_sync_standbys) FROM pg_stat_pgraft_ha
	UNION ALL SELECT concat_ws(' ', 'sync set', sync_generation, sync_standbys, sync_members, next_sync_standbys, next_sync_members)
		FROM pg_stat_pgraft_ha};

# Returns the releases, oldest first: { name, directory, sql_version, upgrade }
sub all
{
	my @releases;

	for my $line (grep { /^\w/ } split /\n/, slurp_file("$ENV{PGRAFT_SOURCE}/test/releases/list"))
	{
		my %release;

		@release{qw(commit sql_version upgrade)} = split ' ', $line;
		$release{name} = substr($release{commit}, 0, 7);
		$release{directory} = "$ENV{PGRAFT_SOURCE}/test/releases/$release{name}";
		push @releases, \%release;
	}
	die "test/releases/list is empty\n" if !@releases;
	return @releases;
}

# Returns the releases whose programs and SQL objects work beside this one.  Of the others, only the data opens.
sub supported
{
	return grep { $_->{upgrade} eq 'rolling' } all();
}

# Returns whether a release is the given one or a later one.
sub is_at_least
{
	my ($release, $version) = @_;

	return version->parse("v$release->{sql_version}") >= version->parse("v$version");
}

# Copies the installation, with the build of that release (scripts/older-release) in place of pgraft.
# Returns the directory of its programs.
sub install
{
	my ($release) = @_;
	my ($copy, $programs) = copy_installation('pgraft*');

	system_or_bail('cp', '-R', "$ENV{PGRAFT_OLDER}/$release->{name}/.", $copy);
	return $programs;
}

# Copies the installation as users have it, without the install scripts of old releases.  Returns the directory of
# its programs.
sub install_as_packaged
{
	return (copy_installation(map { s{.*/}{}r } glob("$ENV{PGRAFT_SOURCE}/test/releases/extension/*.sql")))[1];
}

# Copies the installation except for the files of these names.  Returns its root and the directory of its programs.
sub copy_installation
{
	my (@names) = @_;
	my $copy = PostgreSQL::Test::Utils::tempdir() . '/stage';
	my ($bin) = grep { index($_, $ENV{PGRAFT_STAGE}) == 0 } split /:/, $ENV{PATH};

	system_or_bail('cp', '-al', $ENV{PGRAFT_STAGE}, $copy);
	system_or_bail('find', $copy, '-name', $_, '!', '-type', 'd', '-delete') for @names;
	return ($copy, $copy . substr($bin, length $ENV{PGRAFT_STAGE}));
}

# Returns the query for what the key-value store holds, in the columns that the release has.
sub store_query
{
	my ($release) = @_;

	return q{SELECT concat_ws(' ', 'key', key, md5(value), create_revision, mod_revision, version) FROM pgraft_kv WHERE key NOT LIKE 'pgraft/%'}
	  . (is_at_least($release, '1.1') ? q{ UNION ALL SELECT concat_ws(' ', 'setting', name, value) FROM pgraft_common_settings()} : '')
	  . (is_at_least($release, '1.2') ? q{
		UNION ALL SELECT concat_ws(' ', 'lease', lease, ttl, keys) FROM pgraft_get_leases()
		UNION ALL SELECT concat_ws(' ', 'grant', prefix, role, privilege) FROM pgraft_kv_get_grants()
		UNION ALL SELECT concat_ws(' ', 'rules', md5(rules)) FROM pgraft_hba()} : '');
}

# Returns the lines of the first text that the second one lacks.
sub missing
{
	my ($recorded, $present) = @_;
	my %present = map { $_ => 1 } split /\n/, $present;

	return grep { !$present{$_} } split /\n/, $recorded;
}

# Returns the lines with "-" and "+" in that part of the release's file of superseded behaviour.
sub superseded
{
	my ($release, $part) = @_;
	my $file = "$release->{directory}.superseded";
	my ($text) = (-e $file ? slurp_file($file) : '') =~ /^== \Q$part\E\n(.*?)(?=^== |\z)/ms;

	return join('', ($text // '') =~ /^([-+].*\n)/mg);
}

# Runs the SQL tests in $directory on a new server, with the SQL objects of the release.  Returns the name
# and the output of each.  Messages may be reworded, so only their SQLSTATEs are printed.
sub run_sql_tests
{
	my ($release, $directory) = @_;
	my $conf = slurp_file("$directory/regress.conf") . "pgraft.developer_small_revisions = on\n";
	my $cluster = PgraftCluster->new(nodes => 1, name => "sql_$release->{name}_", conf => $conf);
	my $node = $cluster->node(1);
	my @results;

	$cluster->start;
	$node->safe_psql('postgres', q{CREATE DATABASE contrib_regression TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C'});
	local @ENV{qw(PGTZ PGDATESTYLE PGCLIENTENCODING)} = ('UTC', 'ISO', 'UTF8');
	for my $name (split ' ', slurp_file("$directory/schedule"))
	{
		my $script = slurp_file("$directory/$name.sql");

		$script =~ s/^CREATE EXTENSION pgraft\b\K/ VERSION '$release->{sql_version}'/mg;
		$script =~ s/^\\set VERBOSITY \K.*/sqlstate/mg;
		IPC::Run::run([ 'psql', '-XAaq', '-v', 'VERBOSITY=sqlstate', '-d', $node->connstr('contrib_regression') ],
			'<', \$script, '>&', \my $output);

		# the tests also print messages themselves
		$output =~ s/^(?:DETAIL|HINT): .*\n//mg;
		$output =~ s/^(?=\w*\d)\w{5}\K: .*//mg;
		push @results, [ $name, $output ];
	}
	$node->stop;
	return @results;
}

1;
