# PgraftPrewarm.pm
#
# What the tests and benchmarks of prewarming share.

package PgraftPrewarm;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';

our @EXPORT_OK = qw(buffered create_table drop_page_cache warmth);

# Returns statements that create a table of that many pages, and read it into shared buffers.
sub create_table
{
	my ($name, $pages) = @_;

	return "CREATE TABLE $name WITH (fillfactor = 10, autovacuum_enabled = off) AS"
	  . " SELECT n, repeat('x', 500) FROM generate_series(1, $pages) n; SELECT pg_prewarm('$name');";
}

# Returns a query for the number of a table's pages in shared buffers.
sub buffered
{
	my ($table) = @_;

	return "SELECT count(*) FROM pg_buffercache WHERE relfilenode = pg_relation_filenode('$table') AND relforknumber = 0";
}

# Returns a query for an expression on a member's row of the view.
sub warmth
{
	my ($id, $expression) = @_;

	return "SELECT $expression FROM pg_stat_pgraft_prewarm WHERE node_id = $id";
}

# Removes a server's data files of more than 1 MB from the operating system's page cache.
sub drop_page_cache
{
	my ($cluster, $id) = @_;

	$cluster->run('find', '-L', $cluster->node($id)->data_dir . '/base', qw(-ignore_readdir_race -type f -size +1M),
		qw(-exec sync {} ; -exec dd if={} iflag=nocache count=0 status=none ;));
	return;
}

1;
