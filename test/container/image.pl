# Copyright (c) 2026, pgraft contributors

# The image works as the Helm chart, the plain manifests of this release and the last one, and the compose
# file run it.  runc runs the containers, and PgraftKubelet.pm stands in for Kubernetes.
# "make test-image" builds the image, and runs this file with its bundle.

use strict;
use warnings FATAL => 'all';

use PgraftCommands;
use PgraftKubelet;
use MIME::Base64 qw(encode_base64);
use PgraftEventually;
use PgraftSystem qw(append slurp);
use PgraftYaml;
use PgraftRunc;
use Test::More;

use constant { CHART => 'deploy/helm/pgraft', VOLUME => '/var/lib/postgresql' };

my $runc = PgraftRunc->new($ARGV[0]);
my @proxies = qw(pgraft-proxy-a1 pgraft-proxy-b2);
my ($kubelet, @members);

contents();
subtest 'the chart' => sub {
	$kubelet = PgraftKubelet->new($runc, 'chart');
	@members = map { "pgraft-$_" } 0 .. 2;
	$kubelet->apply(rendered());
	first_start();
	restricted($_) for $members[0], $proxies[0];
	logins_to_other_members();
	proxies();
	failover();
	replaced_pods();
	changed_permissions();
	is_deeply([ $kubelet->remove($proxies[0]) ], [ 0, 0 ], 'a proxy exits in order');
	stop_all();
};
subtest 'the plain manifests' => sub {
	$kubelet = PgraftKubelet->new($runc, 'plain');
	manifest_of_last_release();
	later_proxies();
	more_and_fewer_members();
	stop_all();
};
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
# The chart
# ----------------------------------------------------------------

sub first_start
{
	$kubelet->create($_) for @members, @proxies;
	wait_until("$_ waits", sub { $runc->said($_) =~ /waiting for a primary to copy/ }) for @members;
	ok($kubelet->passes($members[0], 'liveness') && !$kubelet->passes($members[0], 'readiness'), 'an empty member is alive, and not ready');
	wait_until('the proxy listens', sub { $runc->said($proxies[0]) =~ /listening on \*: port/ });
	ok(!$kubelet->passes($proxies[0], 'readiness'), 'a proxy without a cluster is not ready');
	like(in($members[0], qw(pgraft init)), qr/is the primary.*proxies can log in/s, 'one command creates the cluster and admits the proxies');
	settle();
	ok($kubelet->passes($_, 'liveness'), "$_ has joined, and is alive") for @members;
	unlike($runc->said($_), qr/Read-only file system|Permission denied|Operation not permitted|^pgraft: /m, "$_ lacks no privilege")
	  for @members, @proxies;

	my $started = sql($members[0], 'SELECT pg_postmaster_start_time()');
	like(in($members[0], qw(pgraft init)), qr/already exists/, 'a second "pgraft init" finds the cluster');
	is(sql($members[0], "SELECT pg_postmaster_start_time() = '$started'"), 't', "a second \"pgraft init\" does not stop its server");
	return;
}

sub restricted
{
	my ($pod) = @_;
	my %status = in($pod, qw(cat /proc/1/status)) =~ /^(\w+):\s+(\w+)/mg;

	is("@status{qw(Uid CapEff CapBnd NoNewPrivs Seccomp)}", "999 @{[ '0' x 16, '0' x 16 ]} 1 2",
		"$pod runs without root, capabilities and new privileges, and with seccomp");
	like(in($pod, qw(cat /proc/1/mounts)), qr{^overlay / overlay ro,}m, 'the root file system of the pod is read-only');
	return;
}

# A busy machine must not end the pause of a switchover.
sub logins_to_other_members
{
	is_deeply([ try_in($_, qw(pgraftctl check)) ], [ 0, "No differences were found between the members that answer.\n" ], "check in $_ reaches all members") for @members;
	my ($status, $said) = try_in((standbys())[0], qw(pgraftctl config set --yes --restart shared_buffers=24MB pgraft.pooler_timeout=10s));

	is($status, 0, 'config set works in a standby, with a rolling restart') or diag($said);
	unlike($said, qr/could not connect/, "config set in a standby's pod logs in to all members");
	settle();
	is(sql($_, 'SHOW shared_buffers'), '24MB', "$_ has the value") for @members;

	my $host = "$members[1].pgraft.chart.svc.cluster.local";
	is(in($members[0], qw(psql -XAtw -c), 'SELECT 1', "host=$host sslmode=verify-full sslrootcert=/run/secrets/pgraft/ca.crt"),
		1, 'the generated certificate of a member has its host name');
	return;
}

sub proxies
{
	create_shop($kubelet->secret('pgraft-proxy', 'ca.crt'));
	eventually(sub { sql(primary(), q{SELECT string_agg(name, ' ' ORDER BY name) FROM pg_stat_pgraft_proxies}) },
		"@proxies", 'each proxy shows under the name of its pod');
	for my $proxy (@proxies)
	{
		eventually(sub { $kubelet->passes($proxy, 'readiness') }, 1, "$proxy is ready");
		is(through($proxy, 'primary', 'INSERT INTO orders VALUES (0)'), 'INSERT 0 1',
			'the proxy routes the Service for the primary to the primary, with verify-full');
		eventually(sub { through($proxy, 'readers', 'SELECT pg_is_in_recovery()') }, 't', 'the proxy routes the Service for readers to a standby');
	}
	is(in($proxies[0], qw(ls /run/secrets/pgraft)), "ca.crt\nfront.crt\nfront.key\npassword", 'a proxy has no key of a member');
	isnt(in($proxies[0], qw(cat /run/secrets/pgraft/password)), $kubelet->secret('pgraft', 'password'),
		"a proxy does not have the superuser's password");
	return;
}

sub failover
{
	my $old = primary();

	is(through($proxies[0], 'primary', 'INSERT INTO orders SELECT 1 FROM generate_series(1, 100)'), 'INSERT 0 100', 'rows are acknowledged');
	$runc->stop($old, 'KILL');
	wait_until('there is another primary', sub { primary() });
	eventually(sub { through($proxies[0], 'primary', 'UPDATE orders SET n = 1 WHERE n = 1') }, 'UPDATE 100',
		'after the primary was killed, the proxy leads to a new one that has them all');
	$kubelet->start($old);
	settle();
	is(sql($old, 'SELECT pg_is_in_recovery()'), 't', 'the killed container returns as a standby, despite its old sockets');
	return;
}

# As for a new image.  Each new pod has another address.
sub replaced_pods
{
	my $rows = sub { sql(primary(), 'SELECT count(*) FROM orders WHERE n = 2') };

	append(PgraftRunc::AREA . '/insert.sql', 'INSERT INTO orders VALUES (2)');
	$runc->connect_host('writer', 'writer');
	$runc->start('writer', mounts => [ [ PgraftRunc::AREA . '/insert.sql', '/insert.sql', 1 ] ],
		command => [ qw(pgbench -n -c 2 -R 50 -T 3600 -f /insert.sql), connection($proxies[0], 'primary', 'require') ]);
	wait_until('the client writes', sub { $rows->() });
	for my $pod (standbys(), primary())
	{
		is_deeply([ $kubelet->remove($pod) ], [ 0, 0 ], "$pod exits in order");
		$kubelet->create($pod);
		settle();
	}
	my $before = $rows->();
	wait_until('the client still writes', sub { $rows->() > $before || $runc->has_exited('writer') });
	is($runc->stop('writer', 'ALRM'), 0, 'the replacement of all pods has failed no transaction') or diag($runc->said('writer'));
	is($rows->(), ($runc->said('writer') =~ /actually processed: (\d+)/)[0], 'each one is in the table');
	return;
}

# With fsGroupChangePolicy "Always", or after a restore of the volumes from snapshots
sub changed_permissions
{
	my $own_line = 'pooler:6432:*:admin:secret';
	my $mode = sub { join ' ', map { sprintf '%o', (stat $kubelet->claim($members[0]) . "/$_")[2] & 07777 } @_ };

	in($members[0], 'sh', '-c', "install -m 600 /run/secrets/pgraft/node1.key ~/own.key; echo '$own_line' >>~/.pgpass");
	sql($members[0], "ALTER SYSTEM SET $_ = '@{[ VOLUME ]}/own.key'") for qw(ssl_key_file pgraft.ssl_key_file);
	my $rows = sql(primary(), 'SELECT count(*) FROM orders');

	for my $pod (standbys(), primary())
	{
		$runc->stop($pod, 'TERM');
		PgraftKubelet::give_to_group($kubelet->claim($pod), 999, 0660);
	}
	is($mode->(qw(data data.pgpass own.key .pgpass)), '2770 660 660 660', 'the kubelet has opened data, keys and passwords to the group');
	$kubelet->start($_) for @members;
	settle();
	is(sql(primary(), "SELECT count(*) = $rows FROM orders"), 't', 'the members start and stream all the same');
	is(sql($members[0], 'SHOW ssl_key_file'), VOLUME . '/own.key', 'one of them with a key on its volume');
	is((try_in($members[0], qw(pgraftctl check)))[0], 0, 'check logs in to the others');
	is($mode->('.'), '2775', 'the top directory still tells the kubelet that its work is done');
	like(in($members[0], 'cat', VOLUME . '/.pgpass'), qr/\A\Q$own_line\E\n#.*\n.*:postgres:.*\z/, "an administrator's line in .pgpass stays");
	return;
}

# ----------------------------------------------------------------
# The plain manifests, with Secrets as the manual creates them
# ----------------------------------------------------------------

sub manifest_of_last_release
{
	in('client', qw(pgraftctl tls /tmp/secret node1 node2 node3 node4));
	$kubelet->apply(secret('pgraft', "it's a:\\ \$ecret\r\n", '/tmp/secret', 'ca.crt', map { ("node$_.crt", "node$_.key") } 1 .. 4),
		yaml_documents(released('deploy/kubernetes/pgraft.yaml')));
	$kubelet->create($_) for @members;
	wait_until("$_ waits", sub { $runc->said($_) =~ /waiting for a primary to copy/ }) for @members;
	in($members[0], qw(pgraft init));
	settle();
	is((try_in($members[2], qw(pgraftctl check)))[0], 0, "the last release's manifest runs this image, with any characters in the password");

	$kubelet->apply(yaml_documents(slurp('deploy/kubernetes/pgraft.yaml')));
	for my $pod (reverse @members)
	{
		$kubelet->remove($pod);
		$kubelet->create($pod);
		settle();
	}
	restricted($members[0]);
	return;
}

sub later_proxies
{
	like((try_in($members[0], qw(pgraft admit-proxy)))[1], qr/is missing or empty/, 'admit-proxy needs the Secret of the proxies');
	in('client', qw(pgraftctl tls /tmp/front-ca), 'front=pgraft-primary,pgraft-readers');
	$kubelet->apply(secret('pgraft-proxy', qq{"it's" \\ `another`\n}, '/tmp/front-ca', qw(front.crt front.key)),
		yaml_documents(slurp('deploy/kubernetes/proxy.yaml')));
	$kubelet->create($proxies[0]);
	in((standbys())[0], qw(pgraft admit-proxy));
	create_shop(in('client', qw(cat /tmp/front-ca/ca.crt)));
	eventually(sub { through($proxies[0], 'primary', 'INSERT INTO orders VALUES (0)') }, 'INSERT 0 1', 'a running cluster gets a proxy');
	return;
}

sub more_and_fewer_members
{
	$kubelet->apply(rendered('members.count=4', 'members.existingSecret=pgraft', 'proxy.existingSecret=pgraft-proxy'));
	push @members, 'pgraft-3';
	$kubelet->create('pgraft-3');
	settle();
	is(sql('pgraft-3', 'SELECT count(*) FROM orders'), 1, 'a fourth pod joins');
	in($members[0], qw(pgraftctl remove --yes 4));
	is_deeply([ $kubelet->remove(pop @members) ], [ 0, 0 ], 'the fourth pod exits cleanly after its removal');
	settle();
	is(sql(primary(), 'SELECT count(*) FROM pgraft_get_nodes()'), 3, 'three members are left');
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

sub rendered
{
	my (@values) = @_;

	return yaml_documents(must(qw(helm template pgraft), CHART, '--namespace', $kubelet->{namespace}, map { ('--set', $_) } @values));
}

# Returns a Secret with the password, and with files of the container "client".
sub secret
{
	my ($name, $password, $directory, @files) = @_;
	my %data = (password => $password, map { $_ => in('client', 'cat', "$directory/$_") . "\n" } @files);

	return { kind => 'Secret', metadata => { name => $name }, data => { map { $_ => encode_base64($data{$_}) } keys %data } };
}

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

sub standbys { my $primary = primary(); return grep { $_ ne $primary } @members; }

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

sub settle
{
	wait_until("$_ is ready", sub { $kubelet->passes($_, 'readiness') }) for @members;
	all_stream();
	return;
}

sub create_shop
{
	my ($authority) = @_;

	in(primary(), qw(psql -Xc), q{CREATE ROLE shop LOGIN PASSWORD 'one'; CREATE TABLE orders (n int); GRANT ALL ON orders TO shop});
	must(\$authority, $runc->inside('client', qw(tee /tmp/ca.crt)));
	return;
}

# Returns a connection string for the Service "primary" or "readers", if it chooses this proxy.
sub connection
{
	my ($proxy, $service, $mode) = @_;
	my $port = $kubelet->object('Service', "pgraft-$service")->{spec}{ports}[0]{targetPort};

	return "host=pgraft-$service hostaddr=@{[ $runc->address($proxy) ]} port=$port dbname=postgres user=shop password=one sslmode=$mode";
}

sub through
{
	my ($proxy, $service, $statement) = @_;

	return (try_in('client', qw(psql -XAtw -c), $statement, connection($proxy, $service, 'verify-full sslrootcert=/tmp/ca.crt')))[1] =~ s/\n\z//r;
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
