# Copyright (c) 2026, pgraft contributors

# Kubernetes accepts the Helm chart and the plain manifests, at the Pod Security level "restricted".  A real
# API server, controller manager and scheduler run on the loopback of a network namespace.  They create
# and place the pods, but there is no kubelet to run them.  "make test-helm" runs this file.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCommands;
use File::Temp qw(tempdir);
use JSON::PP qw(encode_json);
use MIME::Base64 qw(decode_base64);
use PgraftEventually;
use PgraftKubernetes;
use PgraftSystem qw(append slurp spawn);
use PgraftYaml;
use Test::More;

my $directory = tempdir(CLEANUP => 1);
my @programs;

# helm and kubectl must know no other cluster
delete @ENV{ grep { /^(?:HELM_|KUBE|ETCD_)/ } keys %ENV };
@ENV{qw(HOME KUBECONFIG)} = ($directory, "$directory/kubeconfig");

without_cluster();
monitoring();
start_control_plane();
pool_modes();
printed_connections();
pod_security();
placement_and_eviction();
all_values();
restore_tests();
changed_storage();
from_old_release();
unnamed_pool_mode();
done_testing();

END
{
	my $status = $?;

	kill('KILL', @programs);
	waitpid($_, 0) for @programs;
	diag(map { "---- end of $_\n" . substr(slurp($_), -1500) } glob("$directory/*.log")) if $status != 0;
	$? = $status;
}

# ----------------------------------------------------------------
# What is tested
# ----------------------------------------------------------------

sub without_cluster
{
	my @refusals = (
		[ 'member.count=5', qr/member/ ], [ 'members.count=0', qr/count/ ], [ 'members.antiAffinity=hard', qr/antiAffinity/ ],
		[ 'fullnameOverride=1st', qr/must begin with a letter/ ], [ 'fullnameOverride=' . 'a' x 53, qr/at most 52/ ],
		[ 'application.role=postgres', qr/reserved/ ], [ 'application.database=shop', qr/set application.role/ ],
		[ "hba[0]=one\ntwo", qr/hba/ ], [ "settings.work_mem=1\n2", qr/work_mem/ ],
		[ 'backup.s3.bucket=b,backup.claimName=c', qr/cannot both be set/ ], [ 'backup.s3.bucket=b,backup.s3.endpoint=http://s3', qr/must use HTTPS/ ],
		[ 'restore.targetTime=2030-01-31 14:30:00+00', qr/restore needs a repository/ ],
		[ 'restore.mode=copy,restore.claimName=c,restore.targetTime=2030-01-31 14:30:00', qr/time with a zone/ ],
		[ 'restore.mode=copy,restore.claimName=c,restore.targetXid=742,restore.targetName=x', qr/only one of/ ], [ 'restore.targetLsn=7', qr/targetLsn/ ],
		[ 'members.storage.size=10GB', qr/size/ ], [ 'proxy.poolMode=statement', qr/poolMode/ ],
		[ 'proxy.sessionPort=6434,proxy.transactionPort=6434', qr/must differ/ ],
		[ 'restore.mode=clone', qr/mode/ ], [ 'restore.mode=copy,backup.claimName=c', qr/restore needs a repository/ ],
		[ 'restore.mode=copy,restore.claimName=c,backup.claimName=c', qr/backup.path to another/ ],
		[ 'restore.mode=replace', qr/describe it under "backup"/ ],
		[ 'restore.mode=replace,backup.claimName=c,restore.path=/old', qr/describe it under "backup"/ ],
		[ 'restore.mode=replace,backup.claimName=c', qr/set restore.oldMembersGoneAsOf/ ],
		[ 'restore.claimName=c', qr/set restore.mode/ ], [ 'restore.s3.bucket=b', qr/set restore.mode/ ],
		[ 'restore.mode=copy,restore.s3.bucket=b,backup.s3.bucket=b', qr/backup.path to another/ ]);

	is((attempt(qw(helm lint --strict), CHART))[0], 0, 'helm lint finds nothing');
	for my $refusal (@refusals)
	{
		my ($status, $said) = attempt(qw(helm template pgraft), CHART, '--set', $refusal->[0]);

		ok($status != 0 && $said =~ $refusal->[1], ($refusal->[0] =~ tr/\n/ /r) . ' is refused') or diag($said);
	}

	my @template = (qw(helm template pgraft), CHART, qw(--set application.role=shop));
	is(must(@template), must(@template), '"helm template" gives the same text each time');
	like(must(@template), qr/allow-data-loss: "false"/, 'a restore accepts no loss by default');
	like(must(@template, '--set', 'restore.mode=copy,restore.claimName=c,restore.allowDataLoss=true'), qr/allow-data-loss: "true"/, 'the Job gets restore.allowDataLoss');
	like(must(@template, '--set', "restore.mode=copy,restore.claimName=c,restore.$_->[0]"), $_->[1], "the Job gets restore.$_->[0]")
	  for [ 'targetXid=7000000', qr/TARGET\W+value\W+7000000\W.*TARGET_EXCLUSIVE\W+value\W+y\W.*TYPE\W+value\W+xid/s ],
	  [ 'targetLsn=0/A0', qr/TYPE\W+value\W+lsn/ ], [ 'targetName=done', qr/TYPE\W+value\W+name/ ];

	for my $own ('/other', '/var/spool/pgbackrest/')
	{
		my $text = must(@template, '--set', "backup.claimName=c,members.extraVolumeMounts[0].mountPath=$own");

		is(scalar(() = $text =~ m{/var/spool/pgbackrest}g), 1,
			"with a volume at $own, there is one spool directory");
	}

	must('cp', '-R', qw(deploy scripts), $directory);
	must("$directory/scripts/update-manifests");
	is_deeply([ attempt(qw(diff -r deploy/kubernetes), "$directory/deploy/kubernetes") ], [ 0, '' ], 'the plain manifests are what the chart gives');
	return;
}

sub pool_modes
{
	my @rows = (

		# the values of "proxy", its options, and the ports of the Service
		[ {}, '--pool-mode=session', '5432' ],
		[ { poolMode => undef, transactionPort => undef, options => undef }, '--pool-mode=session', '5432' ],
		[ { sessionPort => 7000 }, '--pool-mode=session --session-port=7000', '5432 7000' ],
		[ { transactionPort => 6434 }, '--pool-mode=session --transaction-port=6434', '5432 6434' ],
		[ { options => ['--pool-mode=transaction'] }, '--pool-mode=transaction', '5432' ],
		[ { poolMode => 'session' }, '--pool-mode=session', '5432' ],
		[ { poolMode => 'session', transactionPort => 6435 }, '--pool-mode=session --transaction-port=6435', '5432 6435' ],
		[ { poolMode => 'transaction' }, '--pool-mode=transaction', '5432' ],
		[ { options => ['--pool-mode=session'] }, '--pool-mode=session', '5432' ],
		[ { options => [qw(--pool-mode session)] }, '--pool-mode session', '5432' ]);

	for my $row (@rows)
	{
		my ($proxy, @expected) = @$row;
		my $values = JSON::PP->new->canonical->encode({ proxy => $proxy });
		my ($manifest, $notes) = must(\$values, qw(helm install pgraft --dry-run=client -f -), CHART) =~ /^MANIFEST:\n(.*)^NOTES:\n(.*)/ms;
		my %spec = map { ("$_->{kind} $_->{metadata}{name}" => $_->{spec}) } yaml_documents($manifest);
		my @options = grep { /pool-mode|session|transaction/ } @{ $spec{'Deployment pgraft-proxy'}{template}{spec}{containers}[0]{command} };
		my @ports = map { $_->{port} } @{ $spec{'Service pgraft-primary'}{ports} };

		is_deeply([ "@options", "@ports", $notes =~ /host=\S+ port=(\d+) .*keepalives_idle=1/ ], [ @expected, 5432 ], "the pool modes of $values");
	}
	return;
}

sub printed_connections
{
	for my $row ([ 'true', 'pgraft-proxy' ], [ 'false', 'pgraft' ])
	{
		my ($has_proxy, $secret) = @$row;

		like(must(qw(helm install pgraft --dry-run=client --set), "proxy.enabled=$has_proxy", CHART),
			qr/^NOTES:.* sslmode=verify-full sslrootcert=ca\.crt .*get secret -n \S+ $secret -o .*>ca\.crt$/ms,
			"the printed connection verifies the server with the CA in the Secret $secret");
	}
	return;
}

# The last release's default was transaction mode.
sub unnamed_pool_mode
{
	my @upgrade = (qw(helm upgrade pgraft), CHART, qw(-n modes));
	my $versions = sub { join ' ', map { $_->{metadata}{generation} } @{ get('modes', 'statefulsets,deployments')->{items} } };
	my $asks = qr/name no pool mode.*proxy\.poolMode=session.*proxy\.poolMode=transaction/s;

	create_namespace('modes', 'restricted');
	must(qw(helm install pgraft -n modes), released_chart('b44608cd'));
	my $before = $versions->();

	like((attempt(@upgrade))[1], $asks, 'an upgrade of proxies without a pool mode asks for one');
	like((attempt(@upgrade, '--reuse-values'))[1], $asks, 'an upgrade with --reuse-values asks, too');
	like((attempt(qw(helm template pgraft --is-upgrade), CHART))[1], $asks, 'an upgrade that cannot read the cluster asks, too');
	is($versions->(), $before, 'those upgrades have changed nothing');
	is((attempt(@upgrade, qw(--set proxy.poolMode=session)))[0], 0, 'an upgrade with a pool mode succeeds');
	is((attempt(@upgrade, '--reset-values'))[0], 0, 'proxies that have had a pool mode need none');
	must(@upgrade, qw(--set proxy.enabled=false));
	is((attempt(@upgrade, '--reset-values'))[0], 0, 'new proxies of an existing release need no pool mode');
	must(qw(helm uninstall pgraft -n modes));
	return;
}

# promtool evaluates the alerts with the series of kube-state-metrics.
sub monitoring
{
	my @template = (qw(helm template pgraft -n shop --set), 'monitoring.enabled=true,monitoring.labels.release=main,backup.claimName=backups', CHART);
	my @objects = yaml_documents(must(@template));
	my %kind = map { $_->{kind} => $_ } grep { $_->{metadata}{name} ne 'pgraft-backup-test' } @objects;
	my $labels = sprintf('{namespace="shop", cronjob="%s"}', $kind{CronJob}{metadata}{name});
	my $series = sub { +{ series => "kube_cronjob_$_[0]$labels", values => $_[1] } };
	my $expect = sub {
		my ($hour, $alert, @input) = @_;
		my $samples = $alert ? [ { labels => qq{{alertname="$alert"}}, value => 1 } ] : [];

		return { interval => '1m', input_series => \@input, promql_expr_test => [
				{ expr => 'count by (alertname) (ALERTS{alertstate="firing", scope="shop/pgraft"})', eval_time => "${hour}h", exp_samples => $samples } ] };
	};
	my ($created, $succeeded) = ($series->('created', '0x3000'), $series->('status_last_successful_time', '36000x3000'));

	append("$directory/rules.yml", encode_json($kind{PrometheusRule}{spec}));
	append("$directory/alerts.yml", encode_json({ rule_files => ['rules.yml'], tests => [
					$expect->(25, '', $created), $expect->(27, 'PgraftBackupOverdue', $created),
					$expect->(35, '', $created, $succeeded), $expect->(37, 'PgraftBackupOverdue', $created, $succeeded),
					$expect->(1, 'PgraftBackupAgeUnknown') ] }));
	my ($status, $said) = attempt(qw(promtool test rules), "$directory/alerts.yml");

	is($status, 0, 'an alert fires 26 hours after the last backup, also if there was none, and another if its time is unknown') or diag($said);
	is($kind{$_}{metadata}{labels}{release}, 'main', "the $_ has the label") for qw(PodMonitor PrometheusRule);

	my @pods = map { $kind{$_}{spec}{template} } qw(StatefulSet Deployment);
	is_deeply($kind{PodMonitor}{spec}{selector}{matchExpressions}[0]{values}, [ map { $_->{metadata}{labels}{app} } @pods ], 'the PodMonitor selects members and proxies');
	is_deeply([ map { $_->{port} } @{ $kind{PodMonitor}{spec}{podMetricsEndpoints} } ],
		[ map { $_->{name} } grep { $_->{containerPort} =~ /^800/ } map { @{ $_->{spec}{containers}[0]{ports} } } @pods ], 'and their ports for metrics');
	return;
}

sub pod_security
{
	create_namespace('shop', 'restricted');
	my ($status, $said) = attempt(qw(helm install pgraft), CHART, qw(-n shop));

	is($status, 0, 'the chart is installed') or BAIL_OUT($said);
	unlike($said, qr/warning|violate/i, 'the chart is installed without a warning');
	like($said, qr{^ +kubectl logs -n shop -f job/@{[ get(qw(shop jobs))->{items}[0]{metadata}{name} ]}$}m, "the chart's installation names the next command");
	eventually(sub { pod_names('shop') }, qr/^pgraft-0 pgraft-1 pgraft-2 pgraft-proxy-\S+ pgraft-proxy-\S+ pgraft-setup-\S+$/,
		'the level "restricted" admits the pods of three members, two proxies and the setup');

	for my $service ([ 'pgraft', 3 ], [ 'pgraft-primary', 2 ], [ 'pgraft-readers', 2 ])
	{
		my $spec = get('shop', 'service', $service->[0])->{spec};
		my @pods = @{ get('shop', 'pods', '-l', "app=$spec->{selector}{app}")->{items} };
		my %ports = map { $_->{containerPort} => 1 } @{ $pods[0]{spec}{containers}[0]{ports} };

		ok(@pods == $service->[1] && !grep({ !$ports{ $_->{targetPort} } } @{ $spec->{ports} }), "the Service $service->[0] leads to ports of its pods");
	}

	my $pod = { apiVersion => 'v1', kind => 'Pod', metadata => { name => 'trial' }, spec => get(qw(shop pod pgraft-0))->{spec} };
	my @create = qw(kubectl create -n shop --dry-run=server -f -);

	is((attempt(\encode_json($pod), @create))[0], 0, 'a copy of a pod is admitted');
	delete $pod->{spec}{containers}[0]{securityContext}{capabilities};
	like((attempt(\encode_json($pod), @create))[1], qr/Forbidden.*violates PodSecurity "restricted.*capabilities/s, 'one that keeps its capabilities is refused');
	return;
}

sub placement_and_eviction
{
	my $nodes = sub { join ' ', sort map { $_->{spec}{nodeName} // () } @{ get(qw(shop pods -l app=pgraft))->{items} } };
	my $refused = sub { join '', map { $_->{message} // '' } map { @{ $_->{status}{conditions} // [] } } @{ get(qw(shop pods -l app=pgraft))->{items} } };

	add_volume($_) for 1 .. 3;
	add_node($_) for qw(a b);
	eventually($nodes, 'a b', 'two nodes get one member each');
	eventually($refused, qr/anti-affinity/, 'the third member waits, because of the anti-affinity');
	add_node('c');
	eventually($nodes, 'a b c', 'the third member gets the third node');

	kubectl(qw(shop patch pod), "pgraft-$_", qw(--subresource=status -p),
		'{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}') for 0 .. 2;
	wait_until('the budget is known', sub { get(qw(shop pdb pgraft))->{status}{currentHealthy} == 3 });
	is((evict('pgraft-0'))[0], 0, 'a drain may evict one member');
	like((evict('pgraft-1'))[1], qr/disruption budget/, 'a drain may not evict a second member');
	return;
}

sub restore_tests
{
	my @release = (qw(helm upgrade --install pgraft), CHART, qw(-n proofs --set backup.claimName=c));
	my $schedule = sub {
		must(@release, map { ('--set', "backup.restoreTestSchedule=$_") } @_);
		return join('', map { $_->{spec}{schedule} } grep { $_->{metadata}{name} eq 'pgraft-backup-test' } @{ get(qw(proofs cronjobs))->{items} });
	};

	create_namespace('proofs', 'restricted');
	is($schedule->(), '0 6 * * 0', 'a new release has a weekly restore test');
	must(qw(kubectl create configmap pgraft-state -n proofs --from-literal created=2026-01-01T00:00:00Z));
	is($schedule->(), '', 'the cluster of an older chart gets none unasked');
	is($schedule->('0 1 * * 6'), '0 1 * * 6', 'it can ask for one');
	must(qw(kubectl patch configmap pgraft-state -n proofs -p), '{"data": {"default-restore-test": "weekly"}}');
	is($schedule->(), '0 6 * * 0', 'an upgrade keeps the test of a cluster that this chart has created');
	is($schedule->('none'), '', 'it can be turned off');
	push @release, qw(--set members.count=1);
	is($schedule->(), '', 'a cluster without a standby has none');
	must(qw(helm uninstall pgraft -n proofs));
	return;
}

# The name is the longest one that the chart takes.
sub all_values
{
	my %pods = (
		antiAffinity => 'required', resources => { limits => { memory => '1Gi' } }, nodeSelector => { disk => 'ssd' },
		tolerations => [ { key => 'database', operator => 'Exists' } ], priorityClassName => 'high', podAnnotations => { note => 'a: "b"' });
	my %values = (
		image => 'registry.example.com/pgraft:1', imagePullPolicy => 'Always', imagePullSecrets => [ { name => 'login' } ], fullnameOverride => 'a' x 52,
		jobs => { map { $_ => $pods{$_} } qw(resources priorityClassName podAnnotations) },
		backup => { claimName => 'backups', incrementalSchedule => '0 * * * *', restoreTestSchedule => '0 6 * * 0', timeZone => 'Europe/Berlin' },
		members => { %pods, count => 1, existingSecret => 'mine', probeScheme => 'HTTPS', storage => { size => '1Ti', className => 'fast' } },
		proxy => { %pods, count => 1, existingSecret => 'theirs', options => ['--pool-mode=session'],
			sessionPort => 6434, httpPort => 9000, logLogins => \1, pgbouncerSettings => { max_packet_size => 100_000_000 },
			service => { type => 'LoadBalancer', annotations => { internal => 'true' } } });

	create_namespace('values', 'restricted');
	must(qw(kubectl create priorityclass high --value 1000));
	must(\encode_json(\%values), qw(helm install other), CHART, qw(-n values -f -));
	eventually(sub { pod_names('values') }, qr/^a{47}-setup-\S+ a{52}-0 a{52}-\S+$/, 'pods with all values are admitted');
	is_deeply([ map { $_->{spec}{timeZone} } @{ get(qw(values cronjobs))->{items} } ], [ ('Europe/Berlin') x 3 ], 'and so are all schedules');
	for my $pod (@{ get(qw(values pods))->{items} })
	{
		my $spec = $pod->{spec};
		my $container = $spec->{containers}[0];

		is_deeply([ @$container{qw(image imagePullPolicy)}, $container->{resources}{limits}, @$spec{qw(imagePullSecrets nodeSelector priorityClassName)},
				$spec->{tolerations}[0], $pod->{metadata}{annotations} ],
			[ @values{qw(image imagePullPolicy)}, $pods{resources}{limits}, $values{imagePullSecrets}, @pods{qw(nodeSelector priorityClassName)},
				$pods{tolerations}[0], $pods{podAnnotations} ], "the container $container->{name} has the configured values");
	}
	my $proxy = get(qw(values deployments))->{items}[0]{spec}{template}{spec}{containers}[0];

	is_deeply([ @{ $proxy->{command} }[ -5 .. -1 ], $proxy->{readinessProbe}{httpGet}{port} ],
		[ qw(--session-port=6434 --http-port=9000 --log-logins --pgbouncer-setting=max_packet_size=100000000 --pool-mode=session), 9000 ],
		'the proxy has its options, and its probe asks the HTTP port');
	is_deeply([ map { $_->{port} } @{ get('values', 'service', 'a' x 52 . '-primary')->{spec}{ports} } ], [ 5432, 6434 ],
		'the Service for the primary has the session port');
	is(get(qw(values pvc))->{items}[0]{spec}{storageClassName}, 'fast', 'the volume claim has the configured storage class');
	is_deeply([ @{ get('values', 'configmap', get(qw(values jobs))->{items}[0]{metadata}{name})->{data} }{qw(member-certificates proxy-certificate)} ],
		[ '', '' ], 'with existing Secrets, none is to be generated');

	must(qw(helm upgrade other), CHART, qw(-n values --reuse-values --set proxy.enabled=false));
	is(scalar @{ get(qw(values services))->{items} }, 1, "without proxies, only the members' Service is left");
	return;
}

# The release of all_values() has 1Ti of the class "fast".
sub changed_storage
{
	my @upgrade = (qw(helm upgrade other), CHART, qw(-n values --reuse-values --set-string));
	my $change = sub { (attempt(@upgrade, "members.storage.$_[0]"))[1] };

	like($change->("size=$_"), qr/has been upgraded/, "$_ is the same size")
	  for qw(1024Gi 1099.511627776G 1.0Ti);
	like($change->('size=1.5Ti'), qr/ patch .*"1.5Ti".*--cascade=orphan/s, 'a larger size has two steps');
	like($change->('size=1T'), qr/has 1Ti[.]\nFor new volumes/, 'a smaller size applies only to new volumes');
	like($change->('className=slow'), qr/has "fast"[.]\nFor new volumes/, 'so does another class');
	return;
}

# Kubernetes refuses a change of most fields of a StatefulSet.
sub from_old_release
{
	my $old = released('deploy/kubernetes/pgraft.yaml');
	my $uid = sub { get($_[0], qw(statefulset pgraft))->{metadata}{uid} };
	my @adopt = (qw(helm install pgraft), CHART, qw(-n adopted --take-ownership --server-side=false));

	for my $namespace (qw(plain adopted))
	{
		create_namespace($namespace, 'baseline');
		kubectl($namespace, qw(create secret generic pgraft --from-literal password=mine));
		must(\$old, qw(kubectl apply -f - -n), $namespace);
	}
	my @before = map { $uid->($_) } qw(plain adopted);

	my ($status, $said) = attempt(qw(kubectl apply -n plain -f deploy/kubernetes));
	is($status, 0, 'the plain manifests can be applied over those of the last release') or diag($said);
	kubectl(qw(plain label --overwrite namespace plain pod-security.kubernetes.io/enforce=restricted));
	eventually(sub { pod_names('plain') }, qr/^pgraft-0 pgraft-1 pgraft-2 pgraft-proxy-\S+ pgraft-proxy-\S+$/,
		'the pods of the plain manifests exist');
	kubectl(qw(plain delete pods --all --force));
	eventually(sub { pod_names('plain') }, qr/^pgraft-0 pgraft-1 pgraft-2 pgraft-proxy-\S+ pgraft-proxy-\S+$/,
		"new pods of the plain manifests meet the level \"restricted\"");

	($status, $said) = attempt(@adopt, qw(--set members.existingSecret=pgraft));
	is($status, 0, 'the chart takes over the objects of the last release') or diag($said);
	ok(get(qw(adopted statefulset pgraft))->{spec}{template}{spec}{containers}[0]{securityContext}{readOnlyRootFilesystem},
		'the chart updates the objects that it takes over');
	is_deeply([ map { $uid->($_) } qw(plain adopted) ], \@before, 'no StatefulSet was replaced');
	is(decode_base64(get(qw(adopted secret pgraft))->{data}{password}), 'mine',
		'the chart does not replace the password of the objects that it takes over');
	return;
}

# ----------------------------------------------------------------
# Kubernetes
# ----------------------------------------------------------------

sub start_control_plane
{
	my $start = sub { push @programs, spawn("$directory/$_[0].log", @_); };
	my @client = ("--kubeconfig=$ENV{KUBECONFIG}", qw(--leader-elect=false --secure-port=0));

	must(qw(ip link set lo up));
	must(qw(openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1),
		'-keyout', "$directory/key", '-out', "$directory/certificate");
	append("$directory/tokens", "test,admin,admin,system:masters\n");
	append($ENV{KUBECONFIG}, encode_json({
				apiVersion => 'v1', kind => 'Config', 'current-context' => 'test',
				clusters => [ { name => 'test', cluster => { server => 'https://127.0.0.1:6443', 'certificate-authority' => "$directory/certificate" } } ],
				users => [ { name => 'test', user => { token => 'test' } } ],
				contexts => [ { name => 'test', context => { cluster => 'test', user => 'test' } } ] }));
	chmod(0600, $ENV{KUBECONFIG});

	$start->('etcd', "--data-dir=$directory/etcd", map { "--$_-client-urls=http://127.0.0.1:2379" } qw(listen advertise));

	# nodes without a kubelet would be tainted as not ready
	$start->('kube-apiserver', qw(--etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=127.0.0.1),
		qw(--endpoint-reconciler-type=none --service-cluster-ip-range=10.77.1.0/24 --disable-admission-plugins=TaintNodesByCondition),
		"--token-auth-file=$directory/tokens", "--tls-cert-file=$directory/certificate", '--service-account-issuer=https://127.0.0.1:6443',
		map { "--$_-file=$directory/key" } qw(tls-private-key service-account-key service-account-signing-key));
	wait_until('the API server is ready', sub { (attempt(qw(kubectl get --raw /readyz)))[0] == 0 });
	$start->('kube-controller-manager', @client, '--controllers=job,statefulset,deployment,replicaset,serviceaccount,disruption,persistentvolume-binder',
		'--pvclaimbinder-sync-period=1s', "--flex-volume-plugin-dir=$directory/plugins");
	$start->('kube-scheduler', @client);
	note(must(qw(kubectl version)), "\n", must(qw(helm version --short)));
	return;
}

sub create { my (%object) = @_; return must(\encode_json({ apiVersion => 'v1', %object }), qw(kubectl create -f -)); }
sub pod_names { my ($namespace) = @_; return kubectl($namespace, qw(get pods -o jsonpath={.items[*].metadata.name})); }

sub add_node
{
	my ($name) = @_;

	return create(kind => 'Node', metadata => { name => $name, labels => { 'kubernetes.io/hostname' => $name } },
		status => { capacity => { cpu => 8, memory => '8Gi', pods => 100 } });
}

sub add_volume
{
	my ($number) = @_;

	return create(kind => 'PersistentVolume', metadata => { name => "volume$number" },
		spec => { capacity => { storage => '10Gi' }, accessModes => ['ReadWriteOnce'], hostPath => { path => "$directory/volume$number" } });
}

sub evict
{
	my ($pod) = @_;

	return attempt(\encode_json({ apiVersion => 'policy/v1', kind => 'Eviction', metadata => { name => $pod } }),
		qw(kubectl create -f - --raw), "/api/v1/namespaces/shop/pods/$pod/eviction");
}
