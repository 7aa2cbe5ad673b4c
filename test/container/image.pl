# Copyright (c) 2026, pgraft contributors

# The image has what it should, and works as the compose file runs it.  runc runs the containers.
# "make test-image" builds the image, and runs this file with its bundle.

use strict;
use warnings FATAL => 'all';

use PgraftCommands;
use PgraftSystem qw(slurp);
use PgraftYaml;
use PgraftRunc;
use Test::More;

use constant CHART => 'deploy/helm/pgraft';

my $runc = PgraftRunc->new($ARGV[0]);
my @members;

contents();
subtest 'the compose file' => \&compose;
done_testing();

# runc removes the control groups of a container only if it sees its exit.
END
{
	my $status = $?;

	stop_all($status != 0) if $runc;
	$runc->stop($_, 'KILL') for $runc ? $runc->running : ();
	$? = $status;
}

# ----------------------------------------------------------------
# The image by itself
# ----------------------------------------------------------------

sub contents
{
	my ($chart) = yaml_documents(slurp(CHART . '/Chart.yaml'));

	$runc->connect_host('client', 'client');
	$runc->start('client', command => [qw(sleep infinity)]);
	is(in('client', qw(id -u)), 999, 'the image does not run as root');
	like(in('client', qw(pgraftctl --version)), qr/ \Q$chart->{appVersion}\E\b/, 'the image has the version that the chart names');
	is_deeply([ glob("$ARGV[0]/rootfs/etc/ssl/private/*") ], [], 'the image has no private key');
	return;
}

# ----------------------------------------------------------------
# Compose
# ----------------------------------------------------------------

sub compose
{
	my $services = (yaml_documents(slurp('deploy/container/compose.yaml')))[0]{services};
	my $secrets = $services->{secrets};

	$runc->connect_host('secrets', 'secrets');
	$runc->start('secrets', mounts => compose_mounts($secrets), command => [ 'sh', '-c', "cd $secrets->{working_dir} && $secrets->{command}" ]);
	is($runc->stop('secrets'), 0, 'one service creates the secrets') or diag($runc->said('secrets'));

	@members = map { "pgraft$_" } 1 .. 3;
	for my $service (@$services{@members})
	{
		$runc->connect_host($service->{hostname}, $service->{hostname});
		$runc->start($service->{hostname}, environment => $service->{environment}, mounts => compose_mounts($service));
	}
	wait_until("$_ waits", sub { $runc->said($_) =~ /waiting for a primary to copy/ }) for @members;
	in($members[0], qw(pgraft init --data-checksums --networks 10.77.0.0/24));
	all_stream();
	is((try_in($members[1], qw(pgraftctl check)))[0], 0, 'three members run, and check reaches them');
	is(sql($members[1], 'SHOW data_checksums'), 'on', '"pgraft init" takes the options of pgraftctl');
	is(sql($members[1], q{SELECT string_agg(address, ' ') FROM pg_hba_file_rules WHERE database = '{all}' AND user_name = '{all}'}
			  . q{ AND address NOT IN ('127.0.0.1', '::1')}), '10.77.0.0', "--networks of \"pgraft init\" replaces \"all\"");
	stop_all();
	return;
}

# A new named volume has the owner and the mode of its place in the image.
sub compose_mounts
{
	my ($service) = @_;
	my @mounts = map { [ split /:/, PgraftRunc::AREA . "/volume-$_" ] } @{ $service->{volumes} };

	must('cp', '-a', "$ARGV[0]/rootfs$_->[1]", $_->[0]) for grep { !-e $_->[0] } @mounts;
	return \@mounts;
}

# ----------------------------------------------------------------
# Helpers
# ----------------------------------------------------------------

sub in { my ($host, @command) = @_; return must($runc->inside($host, @command)); }
sub try_in { my ($host, @command) = @_; return attempt($runc->inside($host, @command)); }

# Returns the answer, or the error.
sub sql
{
	my ($host, $statement) = @_;

	return (try_in($host, qw(psql -XAtc), $statement))[1] =~ s/\n\z//r;
}

sub primary
{
	my %runs = map { $_ => 1 } $runc->running;

	for my $member (grep { $runs{$_} } @members)
	{
		return $member if sql($member, 'SELECT pgraft_is_primary()') eq 't';
	}
	return undef;
}

# Waits until the cluster survives the loss of any member.
sub all_stream
{
	my $complete = q{SELECT count(*) FROM pg_stat_pgraft_ha h, pgraft_get_nodes() n WHERE n.role = 'voter'}
	  . q{ AND n.node_id = ANY (h.sync_members) AND h.next_sync_members IS NULL};
	my $streaming = q{SELECT count(*) + 1 FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'};

	wait_until('all standbys stream', sub { my $primary = primary(); $primary && sql($primary, $streaming) eq @members });
	wait_until("$_ knows that all vote and count for commits", sub { sql($_, $complete) eq @members }) for @members;
	return;
}

# Also shows the logs after a failure.
sub stop_all
{
	my ($has_died) = @_;

	for my $host (grep { $_ ne 'client' } $runc->running)
	{
		diag("---- end of the log of $host\n" . substr($runc->said($host), -2000)) if $has_died || !Test::More->builder->is_passing;
		$runc->stop($host, 'KILL');
		$runc->disconnect_host($host);
	}
	return;
}
