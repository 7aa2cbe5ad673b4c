# Copyright (c) 2026, pgraft contributors

# README's commands for the trial cluster work as printed: they create it, open psql on the
# primary, and stop it.  The quick start's commands then start the same cluster, and delete it.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftEventually qw(eventually);
use PgraftManual;
use PostgreSQL::Test::Utils;
use Test::More;

my ($create, $stop) = section('README.md', 'Run a trial cluster');
my (undef, $start, $delete) = section('docs/start/quick-start.md', 'Stop and start the cluster');
my ($psql) = $create->{text} =~ /^(psql .*)$/m;

make_machines();
step('README', $create);
is(answer("$psql -Atqc 'CREATE TABLE trial AS SELECT 42'"), '', "README's psql can write");
is(answer("$psql -Atc \"SELECT count(*) FROM pg_stat_pgraft_ha_members\""), '3', 'the cluster has three members');

step('README', $stop);
is(answer('find ~/ha -name postmaster.pid'), '', 'all servers are stopped');

step('quick-start', $start);
eventually(sub { answer("$psql -Atc 'TABLE trial'") }, '42', 'after a start a primary has the data');

step('quick-start', $delete);
is(answer('ls -A ~'), '', 'no file is left');
done_testing();

# Returns the blocks of commands below a heading.
sub section
{
	my ($file, $heading) = @_;
	my ($text) = slurp_file("$ENV{PGRAFT_SOURCE}/$file") =~ /^## \Q$heading\E\n(.*?)^## /ms
	  or die "$file has no section \"$heading\"\n";

	return blocks($text);
}

sub answer { my ($command) = @_; return (run_in('one machine', "$command\n"))[1] =~ s/\n\z//r; }
