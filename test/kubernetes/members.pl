# Copyright (c) 2026, pgraft contributors

# "helm install" alone gives a cluster that applications can use, and no loss of a pod or a volume and no
# rollout stops it.  Lost volumes never give an empty database.

use strict;
use warnings FATAL => 'all';

use PgraftCommands;
use PgraftEventually;
use PgraftKubernetes;
use Test::More;

my $shop = PgraftKubernetes->new('shop');
my $role = q{It's "$(HOME)" Shop};
my %values = (
	image => IMAGE,
	proxy => { poolMode => 'transaction' },
	initOptions => ['--data-checksums'],
	settings => { shared_buffers => '24MB', work_mem => '5MB', log_line_prefix => '%m $$ $(HOME) ', 'pgraft.pooler_timeout' => '10s' },
	hba => ['hostssl all outsider all reject'],
	application => { role => $role, database => 'orders' },
	members => {
		extraEnv => [ { name => 'COLOUR', value => 'red' } ],
		extraVolumes => [ { name => 'extra', emptyDir => {} } ],
		extraVolumeMounts => [ { name => 'extra', mountPath => '/extra' } ] });

subtest installation => \&installation;
subtest privileges => \&privileges;
subtest 'changed values' => \&changed_values;
subtest 'lost pods and volumes' => \&losses;
subtest 'a rollout while a member is down' => \&member_down;
subtest 'a rolling update' => \&rolling_update;
subtest 'a proxy that cannot log in' => \&wrong_password;
subtest 'from 3 members to 5 and back' => \&scaling;
subtest 'a complete outage' => \&outage;
subtest 'all volumes are lost' => \&all_volumes_lost;
done_testing();

sub installation
{
	unlike($shop->helm('install', { %values, image => 'localhost/pgraft:mistyped' }), qr/warning|violate/i, 'the chart is installed without a warning');
	wait_until('the members exist', sub { $shop->pods('pgraft') == 3 });
	$shop->helm('upgrade', \%values, qw(--wait));
	is($shop->ask('CREATE TABLE orders AS SELECT generate_series(1, 100) AS n'), 'SELECT 100', 'after the correction of the image, the application can write at once');
	is($shop->ask('SELECT current_user, current_database()'), "$role|orders", 'it has its role and its database');
	eventually(sub { $shop->ask('SELECT pg_is_in_recovery()', 'readers') }, 't', 'the Service for readers leads to a standby');
	$shop->await_setup;
	is($shop->setup_job->{status}{failed}, undef, 'the setup has needed one attempt');
	is($shop->sql($_, q{SELECT string_agg(current_setting(n), '|') FROM unnest('{shared_buffers, data_checksums, log_line_prefix}'::text[]) n}),
		'24MB|on|%m $$ $(HOME) ', "$_ has the settings")
	  for $shop->members;
	is($shop->sql('pgraft-2', q{SELECT auth_method FROM pg_hba_file_rules WHERE user_name = '{outsider}'}), 'reject', 'a member has the rule');
	is($shop->in('pgraft-1', 'sh', '-c', 'touch /extra/file && echo $COLOUR'), 'red', 'it has the extra volume and variable');
	is($shop->in('pgraft-1', qw(pgraftctl check)), 'No differences were found between the members that answer.', 'it can log in to the others');
	is($shop->in('pgraft-0', qw(psql -XAtw -c), 'SELECT 1', 'host=pgraft-1.pgraft.shop.svc.cluster.local sslmode=verify-full sslrootcert=/run/secrets/pgraft/ca.crt'),
		1, 'the certificate of a member has its host name');
	eventually(sub { $shop->sql($shop->primary, q{SELECT string_agg(name, ' ' ORDER BY name COLLATE "C") FROM pg_stat_pgraft_proxies}) },
		join(' ', sort map { $_->{metadata}{name} } $shop->pods('pgraft-proxy')), 'each proxy shows under the name of its pod');

	my $started = $shop->sql('pgraft-0', 'SELECT pg_postmaster_start_time()');
	like($shop->in('pgraft-0', qw(pgraft init)), qr/already exists/, '"pgraft init" finds the cluster');
	is($shop->sql('pgraft-0', 'SELECT pg_postmaster_start_time()'), $started, 'and does not stop its server');
	like(($shop->try_in('pgraft-0', qw(pgraft init --networks 10.0.0.0/8)))[1], qr/put them into "initOptions"/, 'its options are not silently ignored');
	for my $proxy ($shop->pods('pgraft-proxy'))
	{
		my $ask = sub { (attempt(qw(psql -XAtwc), 'SELECT pg_is_in_recovery()', $shop->connection('primary') . " hostaddr=$proxy->{status}{podIP} port=$_[0]"))[1] };

		eventually(sub { $ask->(6432) . $ask->(6433) }, "f\nt\n", 'a proxy routes to the primary and to a standby');
	}
	return;
}

sub privileges
{
	my $proxy = ($shop->pods('pgraft-proxy'))[0]{metadata}{name};
	my @pods = @{ $shop->object('pods')->{items} };

	for my $pod ('pgraft-0', $proxy)
	{
		my %status = $shop->in($pod, qw(cat /proc/1/status)) =~ /^(\w+):\s+(\w+)/mg;

		is("@status{qw(Uid CapEff CapBnd NoNewPrivs Seccomp)}", "999 @{[ '0' x 16, '0' x 16 ]} 1 2",
			"$pod runs without root, capabilities and new privileges, and with seccomp");
		like($shop->in($pod, qw(cat /proc/1/mounts)), qr{^overlay / overlay ro,}m, 'its root file system is read-only');
		isnt(($shop->try_in($pod, qw(ls /var/run/secrets/kubernetes.io)))[0], 0, 'it has no token for the API');
		unlike($shop->log_of($pod), qr/Read-only file system|Permission denied|Operation not permitted|^pgraft: /m, 'it lacks no privilege');
	}
	is_deeply([ grep { $_->{status}{qosClass} ne 'Burstable' } @pods ], [], 'each pod has resource requests');
	is_deeply([ sort keys %{ $shop->secrets } ], [qw(pgraft pgraft-app pgraft-ca pgraft-proxy pgraft-proxy-ca)], 'the chart has generated five Secrets');
	unlike(JSON::PP::encode_json([ map { $_->{spec}{volumes} } @pods ]), qr/-ca"/, 'no pod mounts the key of a CA');
	isnt($shop->secret('pgraft-proxy', 'ca.crt'), $shop->secret('pgraft', 'ca.crt'), "the proxies do not have the members' CA");
	is($shop->in($proxy, qw(ls /run/secrets/pgraft)), "ca.crt\nfront.crt\nfront.key\npassword", 'a proxy has no key of a member');
	isnt($shop->in($proxy, qw(cat /run/secrets/pgraft/password)), $shop->secret('pgraft', 'password'), "nor the superuser's password");
	return;
}

sub changed_values
{
	my $secrets = $shop->secrets;
	my $rules = q{SELECT string_agg(user_name[1], ' ' ORDER BY line_number) FROM pg_hba_file_rules WHERE auth_method = 'reject'};
	my @uids = map { $shop->uid($_) } $shop->members;

	unlike($shop->in(($shop->standbys)[0], qw(sh -c), 'pgraftctl config set --yes --restart max_files_per_process=900 2>&1'), qr/could not connect/,
		'"config set" with a rolling restart works in a standby');
	$shop->in('pgraft-1', qw(pgraftctl hba add --yes), 'hostssl all manual all reject');
	$shop->upgrade({ settings => { work_mem => 'much' } });
	like($shop->setup_failure, qr/work_mem/, 'the Job names an invalid setting');
	ok(wait_until('the Job has failed', sub { grep { $_->{type} eq 'Failed' } @{ $shop->setup_job->{status}{conditions} // [] } })
		  && $shop->setup_job->{status}{failed} == 1, 'it does not try again');
	is($shop->ask('SHOW work_mem'), '5MB', 'the members keep the old value');

	delete $values{settings}{work_mem};
	$values{settings}{shared_buffers} = '32MB';
	$values{hba} = ['hostssl all stranger all reject'];
	$shop->under_load('an upgrade of the settings', sub { $shop->helm('upgrade', \%values); $shop->await_setup });
	is($shop->sql($_, q{SELECT string_agg(current_setting(n), ' ') FROM unnest('{shared_buffers, work_mem, max_files_per_process}'::text[]) n}),
		'32MB 4MB 900', "$_ has restarted for one setting, has reset a removed one, and keeps that of the administrator")
	  for $shop->members;
	is($shop->sql('pgraft-0', $rules), 'stranger manual', "the new rule has replaced the old one, and the administrator's stays");
	is_deeply([ map { $shop->uid($_) } $shop->members ], \@uids, 'no pod was replaced');
	is_deeply($shop->secrets, $secrets, 'no Secret has changed');
	return;
}

sub losses
{
	my $old = $shop->primary;

	$shop->under_load('the deletion of the primary', sub { $shop->run(qw(delete pod), $old); $shop->settle });
	isnt($shop->primary, $old, 'another member is the primary');
	unlike($shop->log_of($old), qr/--allow-data-loss|pgraftctl recover|pgraft_recover/, 'the new pod has no hint about "recover"');

	$old = $shop->primary;
	my $container = $shop->object('pod', $old)->{status}{containerStatuses}[0]{containerID} =~ s{.*/}{}r;
	must(qw(ctr -n k8s.io tasks kill --all --signal KILL), $container);
	eventually(sub { $shop->ask('UPDATE orders SET n = n') }, 'UPDATE 100', 'after the primary was killed, the Service leads to all rows');
	wait_until('the container is restarted', sub { $shop->object('pod', $old)->{status}{containerStatuses}[0]{restartCount} });
	$shop->settle;

	# the first member is the one that creates a cluster
	$shop->lose_volumes('pgraft-0');
	$shop->upgrade({});
	$shop->await_setup;
	is($shop->sql('pgraft-0', q{SELECT count(*) FROM pg_database WHERE datname = 'orders'}), 1, 'a member with a lost volume has the data again');
	return;
}

# On one node, a cordon keeps the pod pending, as the absence of its own node would.
sub member_down
{
	my %uid = map { $_ => $shop->uid($_) } $shop->members;
	my $is_held = sub { $shop->log_of($_[0]) =~ /keeps running while these members are down or stopping: pgraft-0$/m };

	$shop->under_load('a rollout with a mistyped image while a member is down, and its correction', sub {
			must(qw(kubectl cordon node1));
			$shop->run(qw(delete pod pgraft-0));
			$shop->run(qw(set image statefulset/pgraft pgraft=localhost/pgraft:mistyped));
			ok(wait_until('pgraft-2 waits', sub { $is_held->('pgraft-2') }), 'the pod that the rollout has deleted says why it keeps running');
			is($shop->ask('UPDATE orders SET n = n'), 'UPDATE 100', 'writes go on');
			is($shop->uid('pgraft-2'), $uid{'pgraft-2'}, 'with that pod');

			must(qw(kubectl uncordon node1));
			wait_until('pgraft-2 lacks its image',
				sub { ($shop->pods('pgraft'))[2] && $shop->run(qw(get pods --no-headers)) =~ /^pgraft-2 .*Image/m });
			is($shop->uid('pgraft-1'), $uid{'pgraft-1'}, 'when the member is back, the rollout stops at the first new pod');
			$shop->run(qw(set image statefulset/pgraft), 'pgraft=' . IMAGE);
			$shop->settle;
		});

	$shop->under_load('the deletion of two pods at once', sub { $shop->run(qw(delete pod pgraft-1 pgraft-2)); $shop->settle });

	must(qw(kubectl cordon node1));
	$shop->run(qw(delete pod pgraft-0));
	$shop->run(qw(delete pod pgraft-1 --wait=false));
	must(qw(sh -c), wait_until('pgraft-1 waits', sub { $shop->log_of('pgraft-1') =~ /To stop it anyway, run: (.*)/ && $1 }));
	ok(wait_until('pgraft-1 is replaced', sub { $shop->uid('pgraft-1') && !$shop->object(qw(pod pgraft-1))->{spec}{nodeName} }), 'the hint stops a pod that waits');
	must(qw(kubectl uncordon node1));
	$shop->settle;
	is($shop->ask('UPDATE orders SET n = n'), 'UPDATE 100', 'the cluster recovers from the loss of its majority');
	return;
}

# A replaced proxy closes its connections, so only clients that connect for each transaction outlast it.
sub rolling_update
{
	my $pods = sub { map { $_->{metadata}{uid} } map { $shop->pods($_) } qw(pgraft pgraft-proxy) };
	my %old = map { $_ => 1 } $pods->();

	# Until then the proxies may get the old address of a pod that was just replaced, and it could become the primary.
	wait_until('all members have been ready for minReadySeconds',
		sub { ($shop->object(qw(statefulset pgraft))->{status}{availableReplicas} // 0) == $shop->members });
	$shop->under_load('the replacement of all members and proxies', sub {
			$shop->upgrade({ map { $_ => { podAnnotations => { note => 'new' } } } qw(members proxy) });
			$shop->await_setup;
			wait_until('no old pod is left', sub { !grep { $old{$_} } $pods->() });
		}, '--connect');
	return;
}

sub wrong_password
{
	my %old = map { $_->{metadata}{name} => 1 } $shop->pods('pgraft-proxy');
	my $password = $shop->secret('pgraft-proxy', 'password');

	$shop->run(qw(patch secret pgraft-proxy -p), '{"stringData": {"password": "another"}}');
	$shop->run(qw(rollout restart deployment/pgraft-proxy));
	my $new = wait_until('there is a new proxy', sub { (grep { !$old{$_} } map { $_->{metadata}{name} } $shop->pods('pgraft-proxy'))[0] });

	wait_until('its probe has an answer', sub { $shop->run(qw(get events --field-selector), "involvedObject.name=$new") =~ /statuscode: 503/ });
	is_deeply({ map { $_->{metadata}{name} => 1 } grep { PgraftKubernetes::is_ready($_) } $shop->pods('pgraft-proxy') },
		\%old, 'the new proxy is not ready, and the old ones stay');
	is($shop->ask('SELECT count(*) FROM orders'), 100, 'they serve clients');

	$shop->upgrade({});
	$shop->await_setup;
	eventually(sub { $shop->ask('SELECT count(*) FROM orders') }, 100, 'the next upgrade gives the role the new password, and the rollout ends');
	isnt($shop->secret('pgraft-proxy', 'password'), $password, 'the Secret keeps it');
	return;
}

sub scaling
{
	my $voters = sub { $shop->sql($shop->primary, q{SELECT string_agg(node_id::text, ' ' ORDER BY node_id) FROM pgraft_get_nodes() WHERE role = 'voter'}) };
	my $scale = sub { $shop->{count} = $_[0]; $shop->upgrade({ members => { count => $_[0] } }); $shop->await_setup };

	$shop->under_load('scaling to 5 members', sub { $scale->(5) });
	is($voters->(), '1 2 3 4 5', 'five members vote');
	$shop->in('pgraft-0', qw(pgraftctl switchover --yes 5)) if $shop->primary ne 'pgraft-4';
	$shop->under_load('scaling to 3 members, with the primary among those that go,', sub { $scale->(3) });
	is($voters->(), '1 2 3', 'the others were removed');
	$scale->(4);
	is($voters->(), '1 2 3 4', 'a removed member joins again with its old volume');
	$scale->(3);
	return;
}

# A restore from snapshots, or fsGroupChangePolicy "Always", lets the group write all files.
sub outage
{
	my $own_line = 'pooler:6432:*:admin:secret';
	my $secrets = $shop->secrets;
	my $volume = get('shop', 'pv', $shop->object(qw(pvc data-pgraft-0))->{spec}{volumeName})->{spec}{local}{path};

	$shop->in('pgraft-0', 'sh', '-c', "install -m 600 /run/secrets/pgraft/node1.key ~/own.key; echo '$own_line' >>~/.pgpass");
	$shop->sql('pgraft-0', "ALTER SYSTEM SET $_ = '/var/lib/postgresql/own.key'") for qw(ssl_key_file pgraft.ssl_key_file);
	must(qw(helm uninstall pgraft -n shop));
	ok(wait_until('all pods are gone', sub { !$shop->pods('pgraft') }), 'the members do not wait for each other if all stop');
	must(qw(chmod -R g+rwX), $volume);

	$shop->helm('install', \%values);
	$shop->await_setup;
	is($shop->ask('UPDATE orders SET n = n'), 'UPDATE 100', 'a new release continues with the volumes');
	is_deeply($shop->secrets, $secrets, 'and with their Secrets');
	is($shop->sql('pgraft-0', 'SHOW ssl_key_file'), '/var/lib/postgresql/own.key', 'a member starts although the group could write its data and key');
	is(($shop->try_in('pgraft-0', qw(pgraftctl check)))[0], 0, 'it can log in to the others');
	is(sprintf('%o', (stat $volume)[2] & 02770), '2770', 'the top directory still tells the kubelet that its work is done');
	like($shop->in('pgraft-0', qw(cat /var/lib/postgresql/.pgpass)), qr/\A\Q$own_line\E\n#.*\n.*:postgres:.*\z/, "an administrator's line in .pgpass stays");
	return;
}

sub all_volumes_lost
{
	$shop->lose_volumes($shop->members);
	$shop->upgrade({});
	my $log = $shop->setup_failure;

	like($log, qr/all volumes are empty, but .* was created before/, 'the setup refuses to create a cluster');
	is_deeply([ map { $shop->in($_, qw(pgraft volume)) } $shop->members ], [ ('empty') x 3 ], 'the volumes stay empty');
	is_deeply([ grep { PgraftKubernetes::is_ready($_) } $shop->pods('pgraft') ], [], 'no member is ready');

	$shop->in('pgraft-2', qw(install -D /dev/null /var/lib/postgresql/data.pgraft/log));
	must(qw(sh -c), $_) for ($log =~ /"(kubectl [^"]+)"/g)[ 0, 1 ];
	$shop->upgrade({});
	wait_until('the setup waits', sub { $shop->log_of('job/' . $shop->setup_job->{metadata}{name}) =~ /Waiting for a primary, or for all members/ });
	is($shop->in('pgraft-0', qw(pgraft volume)), 'empty', 'without the marker, the setup still creates nothing beside a member with data');

	my $job = $shop->setup_job->{metadata}{name};
	$shop->run(qw(annotate job), $job, 'helm.sh/resource-policy=keep');
	$shop->upgrade({});
	eventually(sub { $shop->log_of("job/$job") }, qr/has newer values/, 'a Job that outlives its values ends');

	$shop->in('pgraft-2', qw(rm -r /var/lib/postgresql/data.pgraft));
	$shop->await_setup;
	is($shop->sql($shop->primary, q{SELECT count(*) FROM pg_database WHERE datname = 'orders'}), 1, 'when all are empty, it creates a new cluster');
	return;
}
