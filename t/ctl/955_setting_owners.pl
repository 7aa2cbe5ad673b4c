# Copyright (c) 2026, pgraft contributors

# The rules of src/common/setting_owners.c agree with pg_settings.  "pgraftctl bundle" rejects a setting
# of pgraft that has no rule, and a misspelled rule would let a member's own setting be set for all.

use strict;
use warnings FATAL => 'all';

use List::Util qw(any none);
use PgraftCluster;
use PgraftReference::Sources;
use Test::More;

my $cluster = PgraftCluster->new(nodes => 1, ha => 1, small => 1);
$cluster->form;

my %rules = PgraftReference::Sources::setting_owners();
my @listed = split /\n/, $cluster->query(1, 'SELECT name FROM pg_settings');
my @own = grep { /^pgraft\./ } @listed;
cmp_ok(scalar @own, '>', 40, 'pg_settings lists the settings of pgraft');

# "bundle" looks up the full name of each setting that it may set
my @refused = grep { $rules{$_} =~ /^(?:member|pgraft)$/ } keys %rules;
is(join(' ', grep { !$rules{$_} && !is_covered($_, @refused) } @own), '', 'each setting of pgraft has a rule');

my $dotted = join(',', PgraftReference::Sources::dotted_names());
my @hidden = split /\n/,
  $cluster->query(1, "SELECT name FROM unnest('{$dotted}'::text[]) name WHERE 'NO_SHOW_ALL' = ANY (pg_settings_get_flags(name))");
my $version = $cluster->query(1, 'SHOW server_version_num');
is( join(' ', grep { covers_none($_, @listed, @hidden) } sort keys %rules),
	join(' ', $version >= 160_000 ? 'promote_trigger_file' : (), $version < 170_000 ? 'synchronized_standby_slots' : ()),
	'each rule names a setting, except those for other versions of PostgreSQL');

is(join(' ', grep { $cluster->query(1, "SELECT pgraft_setting_owner('$_')") ne $rules{$_} } sort keys %rules),
	'', 'no earlier rule overrides a later one');

done_testing();

sub is_covered
{
	my ($name, @patterns) = @_;

	return any { $name =~ /^$_$/ } map { quotemeta($_) =~ s/\\\*/.*/r } @patterns;
}

sub covers_none
{
	my ($pattern, @names) = @_;

	return none { is_covered($_, $pattern) } @names;
}
