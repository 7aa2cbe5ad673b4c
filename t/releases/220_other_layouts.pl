# Copyright (c) 2026, pgraft contributors

# A build of pgraft meets a server whose private structures differ, as after a minor update.
# test/layouts changes PostgreSQL's headers for such builds.  The server refuses to start and
# says what to do.  It starts if the change moves nothing that pgraft uses.

use strict;
use warnings FATAL => 'all';

use File::Basename qw(basename);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 1, name => 'layout');
my $node = $cluster->node(1);
my @changed = grep { /-/ } map { basename($_) } glob("$ENV{PGRAFT_PRELOAD}/layouts/*");

cmp_ok(scalar @changed, '>', 0, 'there are builds for other layouts');
for my $build (@changed)
{
	my ($structure) = split /-/, $build;
	my $offset = -s $node->logfile // 0;

	use_build($build);
	ok(!$node->start(fail_ok => 1), "$build: the server does not start") or $node->stop('immediate');
	like(slurp_file($node->logfile, $offset),
		qr/FATAL: .* is not compatible with .*\n.*DETAIL:  The structure $structure differs .*\n.*HINT:  Rebuild pgraft/,
		"$build: the log names the structure and the remedy");
}

use_build('harmless');
ok($node->start(fail_ok => 1), 'a harmless change: the server starts');
$node->stop('immediate');
done_testing();

sub use_build
{
	my ($build) = @_;

	$node->append_conf('postgresql.conf', "dynamic_library_path = '$ENV{PGRAFT_PRELOAD}/layouts/$build:\$libdir'");
	return;
}
