# PgraftReference/Sources.pm
#
# Names that no server can list, from the C sources.  They only serve to find what the reference lacks.
# Each function dies if it finds nothing, so that a change of the code's form cannot switch a check off.

package PgraftReference::Sources;

use strict;
use warnings FATAL => 'all';

use File::Find ();
use List::Util qw(uniq);
use PgraftSystem qw(slurp);

my %text;

# Returns the distinct matches of the pattern in the files whose path contains $place.
sub found
{
	my ($place, $pattern) = @_;

	File::Find::find(sub { $text{$File::Find::name} = slurp($_) if /\.[ch]$/ }, map { "$ENV{PGRAFT_SOURCE}/$_" } qw(src include))
	  if !%text;
	my @found = uniq sort grep { defined } map { $text{$_} =~ /$pattern/g } grep { index($_, "/$place") >= 0 } keys %text;

	die "no file \"$place\" has $pattern\n" if !@found;
	return @found;
}

sub metrics { return found('src/http/metrics', qr/"((?:pgraft|patroni)_\w+)"/); }
sub variables { return found('src/', qr/(?:getenv\(|ctl_pass_variable\(&child, )"(\w+)"|"(PGRAFT_\w+)=/); }
sub body_keys { return found('src/http/body.c', qr/\{"(\S+)", PGRAFT_HTTP_\w+_KEYS/); }

# Returns the names that begin with "pgraft.".  Each is a setting or a file.
sub dotted_names { return found('', qr/"(pgraft(?:\.[a-z_]+)+)"/); }

# Returns pairs of a setting's name or pattern, and its owner.
sub setting_owners
{
	return map { split /", pgraft_setting_/, lc } found('src/common/setting_owners.c', qr/\{"(\S+", PGRAFT_SETTING_\w+)/);
}

sub reserved_names
{
	return map { /"(\w+)"/g } found('src/bin/pgraftctl/provision/join_checks.c', qr/reserved\[\] = \{(.*?)\}/s);
}

# Returns "METHOD /path" for each request that changes something.
sub changing_routes
{
	return map { s/, "/ /r } found('src/http/change.c', qr{\{PGRAFT_HTTP_(\w+, "/\w+)"});
}

# Returns the paths that can be read.  A health check is also recognized by a part of its path.
sub reading_paths
{
	return uniq(map({ found("src/http/$_.c", qr{"(/[a-z_-]*)"}) } qw(answer health)),
		map { "/$_" } found('src/http/health.c', qr/strstr\(path, "([a-z_-]+)"\)/));
}

# Returns the files of the consensus storage, and the endings of those beside the data directory.
sub files
{
	return (found('src/', qr/pgraft_path\(path, directory, "(\w+)"\)/),
		map { "DATADIR.$_" } found('src/', qr/pgraft_own_path\([\w>-]+, "([\w.]+)"\)|"%s\.(\w+)", data_directory\)/));
}

# Returns SQLSTATE => condition for the codes that pgraft raises.  pgraft's own codes have no condition.
sub sqlstates
{
	my ($errcodes) = @_;
	my %known = slurp($errcodes) =~ /^(\w{5}) +E +(ERRCODE_\w+ +\w+)/mg;
	my %raised = map { $_ => 1 } found('src/', qr/(?<!case )(?<![=!]= )\b(ERRCODE_\w+)/);
	my @own = map { tr/', //dr } found('', qr/#define ERRCODE_PGRAFT_\w+\s+MAKE_SQLSTATE\((.*?)\)/);

	return (map({ $_ => '' } @own), map { $known{$_} =~ /(\w+) +(\w+)/ && $raised{$1} ? ($_ => $2) : () } keys %known);
}

1;
