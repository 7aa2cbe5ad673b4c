# Copyright (c) 2026, pgraft contributors

# The keys of the cluster file and the values of the Helm chart are those of their reference pages.  What
# both can describe has the same name in both.

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(decode_json);
use PostgreSQL::Test::Utils;
use Test::More;

my @keys = sort map { s/[.]$//r } source('src/bin/pgraftctl/bundle/spec_keys.c') =~ /^\t[{]"([\w.*]+)", CTL_SPEC_/mg;
my $schema = decode_json(source('deploy/helm/pgraft/values.schema.json'));
my @values = sort grep { $_ ne 'global' } leaves($schema, '');

# "backup = none" is described in the text
is_deeply([ sort 'backup', map { s/[.]NAME$//r =~ s/[.](?:MEMBER|SITE|APP)[.]/.*./r } listed(source('docs/reference/cluster-file.md'), 'key') ],
	\@keys, 'the reference lists the keys of the cluster file');
is_deeply([ sort(documented_values()) ], \@values, 'the reference lists the values of the chart');

my $common = qr/^(?:settings|hba|application[.]|backup[.]|proxy[.])/;
my %as_key = map { (s/([A-Z])/_\l$1/gr => $_) } grep { /$common/ } @values;
my %is_key = map { $_ => 1 } @keys;
my $of_pods = join '|', qw(existingSecret claimName antiAffinity resources nodeSelector tolerations priorityClassName
  podAnnotations extra\w+ service[.]\w+ count);

is_deeply([ grep { /$common/ && !$as_key{$_} } @keys ],
	[qw(application.networks backup.from_standby backup.stanza proxy.address proxy.advert_interval proxy.interface proxy.pool_size proxy.router_id)],
	'the chart lacks only these keys');
is_deeply([ sort grep { !/[.](?:$of_pods)$/ } map { $as_key{$_} } grep { !$is_key{$_} } keys %as_key ],
	[qw(backup.timeZone proxy.httpPort proxy.logLogins proxy.options proxy.pgbouncerSettings)],
	'apart from those for Kubernetes, the cluster file lacks only these values');
done_testing();

sub source { my ($path) = @_; return slurp_file("$ENV{PGRAFT_SOURCE}/$path"); }

# Returns the names of the values below a node of the schema.
sub leaves
{
	my ($node, $prefix) = @_;

	$node = $schema->{definitions}{ $node->{'$ref'} =~ s{.*/}{}r } if $node->{'$ref'};
	return $prefix =~ s/[.]$//r if !$node->{properties};
	return map { leaves($node->{properties}{$_}, "$prefix$_.") } keys %{ $node->{properties} };
}

# Returns the names in the first column of the tables that have this heading.
sub listed
{
	my ($text, $heading) = @_;

	return map { /`([^`]+)`/g } map { /^[|]([^|]*)[|]/mg } $text =~ /^[|] $heading [|].*\n((?:[|].*\n)+)/mg;
}

# The later tables each describe two groups, and a sentence describes the Jobs.
sub documented_values
{
	my ($single, $pods, $repositories) = split /^Both /m, source('docs/reference/helm-chart.md');
	my ($jobs) = $pods =~ /^`jobs` accepts (.*?)[.] /m;

	return (listed($single, 'value'),
		(map { ("members.$_", "proxy.$_") } listed($pods, 'value')),
		(map { "jobs.$_" } $jobs =~ /`(\w+)`/g),
		(map { /^(?:backup|restore)[.]/ ? $_ : ("backup.$_", "restore.$_") } listed($repositories, 'value')));
}
