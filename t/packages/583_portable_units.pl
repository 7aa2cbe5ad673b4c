# Copyright (c) 2026, pgraft contributors

# The files in deploy/systemd suit old and new distributions: the units need nothing that is newer
# than systemd 239 of RHEL 8, and sudoers-main needs no pattern, which sudo-rs refuses.
# "make test-systemd" runs them.

use strict;
use warnings FATAL => 'all';

use File::Basename qw(basename);
use PostgreSQL::Test::Utils;
use Test::More;

my $source = $ENV{PGRAFT_SOURCE};

# Before you add a name, look up in systemd's NEWS that version 239 has it.  That version skips
# OOMPolicy=, and behaves as with "continue".
my %is_known = map { $_ => 1 } qw(
  After Description Documentation DynamicUser Environment EnvironmentFile ExecReload ExecStart ExecStartPre ExecStop
  KillMode LimitNOFILE OOMPolicy=continue OOMScoreAdjust PartOf ReloadPropagatedFrom RequiresMountsFor Restart RestartSec
  RuntimeDirectory RuntimeDirectoryMode StateDirectory StateDirectoryMode TimeoutSec Type=notify User WantedBy Wants
  %I %S %t);

for my $name (map { basename($_) } glob("$source/deploy/systemd/*.service"))
{
	my $text = without_comments($name);

	is_deeply([ grep { !$is_known{$_} } $text =~ /(^(?:Type|OOMPolicy)=.*|^\w+|%.)/mg ], [], "systemd 239 can run $name");
}

for my $name (qw(pgraft@.service pgraft.service))
{
	like(without_comments($name), qr{^OOMScoreAdjust=-\d+\nEnvironment=PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj$}m,
		"$name protects the postmaster from the OOM killer, but not its children");
}

my @wanted;
for my $major (split ' ', slurp_file("$source/debian/pgversions"))
{
	for my $action (map { ($_, "$_ --no-block") } qw(start stop restart))
	{
		push @wanted, map { "/usr/bin/systemctl $action $_\@$major-main" } qw(postgresql pgraft);
	}
}
is_deeply([ sort(without_comments('sudoers-main') =~ m{(/[^,\n]+)}g) ], [ sort @wanted ],
	'sudoers-main spells out the commands for each version of PostgreSQL, and permits no others');

my ($pattern) = without_comments('sudoers') =~ m{ /usr/bin/systemctl (\^.*\$)$}m or die "sudoers has no regular expression\n";
is_deeply([ grep { !/$pattern/ } map { s/^\S+ //r =~ s/main/my_shop/r } @wanted ], [], 'sudoers permits the same for a cluster of any name');
done_testing();

sub without_comments
{
	my ($name) = @_;

	return slurp_file("$source/deploy/systemd/$name") =~ s/^#.*\n//mgr;
}
