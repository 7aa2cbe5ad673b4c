# Copyright (c) 2026, pgraft contributors

# Whoever follows the manual gets session mode: each example of the proxy's command, of a cluster file,
# of the chart's values and of a manifest sets it.

use strict;
use warnings FATAL => 'all';

use PgraftSystem qw(slurp);
use Test::More;

chdir($ENV{PGRAFT_SOURCE}) or die "could not enter the source tree: $!";
my @files = grep { !/release-notes/ } glob('README.md docs/*.md docs/*/*.md deploy/*.md deploy/systemd/*proxy* deploy/kubernetes/*.yaml');
my $in_block = qr/(?:(?!```).*\n)*/;

check('command', qr/(?:pgraftctl proxy |OPTIONS=)[^`\n]*--from (?![A-Z])[^`\n]*/, qr/--pool-mode[ =]session/);
check('cluster file', qr/^```ini.*\n${in_block}members *=.*\n$in_block/m, qr/^proxy\.pool_mode = '?session/m);
check('file of values', qr/^```yaml.*\n${in_block}image:.*\n$in_block/m, qr/poolMode: session/);
check('chart installation', qr/^ *helm install .*/m, qr/ -f |proxy\.poolMode=session/);
check('manifest', qr/^kind: Deployment\n(?:(?!---).*\n)*/m, qr/--pool-mode\W+session/);
done_testing();

sub check
{
	my ($kind, $example, $sets_mode) = @_;
	my $count = 0;

	for my $file (@files)
	{
		for my $text ((slurp($file) =~ s/\\\n//gr) =~ /$example/g)
		{
			like($text, $sets_mode, "$kind " . ++$count . ", in $file, sets session mode");
		}
	}
	ok($count > 0, "there is an example of a $kind");
	return;
}
