# Copyright (c) 2026, pgraft contributors

# Kubernetes accepts the Helm chart and the plain manifests, at the Pod Security level "restricted".  A real
# API server, controller manager and scheduler run on the loopback of a network namespace.  They create
# and place the pods, but there is no kubelet to run them.  "make test-helm" runs this file.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCommands;
use File::Temp qw(tempdir);
use JSON::PP qw(decode_json encode_json);
use MIME::Base64 qw(decode_base64);
use PgraftEventually;
use PgraftSystem qw(append slurp spawn);
use Test::More;

use constant CHART => 'deploy/helm/pgraft';

my $directory = tempdir(CLEANUP => 1);
my @programs;

# helm and kubectl must know no other cluster
delete @ENV{ grep { /^(?:HELM_|KUBE|ETCD_)/ } keys %ENV };
@ENV{qw(HOME KUBECONFIG)} = ($directory, "$directory/kubeconfig");

without_cluster();
start_control_plane();
pod_security();
placement_and_eviction();
secrets();
all_values();
from_last_release();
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
		[ 'fullnameOverride=1st', qr/must begin with a letter/ ], [ 'fullnameOverride=' . 'a' x 53, qr/at most 52/ ]);

	is((attempt(qw(helm lint --strict), CHART))[0], 0, 'helm lint finds nothing');
	for my $refusal (@refusals)
	{
		my ($status, $said) = attempt(qw(helm template pgraft), CHART, '--set', $refusal->[0]);

		ok($status != 0 && $said =~ $refusal->[1], "$refusal->[0] is refused") or diag($said);
	}

	must('cp', '-R', qw(deploy scripts), $directory);
	must("$directory/scripts/update-manifests");
	is_deeply([ attempt(qw(diff -r deploy/kubernetes), "$directory/deploy/kubernetes") ], [ 0, '' ], 'the plain manifests are what the chart gives');
	return;
}

sub pod_security
{
	create_namespace('shop', 'restricted');
	my ($status, $said) = attempt(qw(helm install pgraft), CHART, qw(-n shop --set members.antiAffinity=required));

	is($status, 0, 'the chart is installed') or BAIL_OUT($said);
	unlike($said, qr/warning|violate/i, 'the chart is installed without a warning');
	like($said, qr/^ +kubectl exec -n shop pgraft-0 -- pgraft init$/m, "the chart's installation names the next command");
	eventually(sub { pod_names('shop') }, qr/^pgraft-0 pgraft-1 pgraft-2 pgraft-proxy-\S+ pgraft-proxy-\S+$/,
		'the level "restricted" admits the pods of three members and two proxies');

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

sub secrets
{
	my $all = sub { +{ map { $_->{metadata}{name} => $_->{data} } @{ get(qw(shop secrets -l app.kubernetes.io/name=pgraft))->{items} } } };
	my $first = $all->();
	my @upgrade = (qw(helm upgrade pgraft), CHART, qw(-n shop --reuse-values));

	is_deeply([ sort keys %$first ], [qw(pgraft pgraft-ca pgraft-proxy pgraft-proxy-ca)], 'the chart generates four Secrets');
	unlike(encode_json([ map { $_->{spec}{volumes} } @{ get(qw(shop pods))->{items} } ]), qr/-ca"/, 'no pod mounts the key of a CA');
	ok(!is_valid($first->{pgraft}{'ca.crt'}, $first->{'pgraft-proxy'}{'front.crt'}, 'pgraft-primary'), "a proxy's certificate is not of the members' CA");

	must(@upgrade, qw(--set image=other:1));
	is_deeply($all->(), $first, 'an upgrade changes no Secret');

	must(@upgrade, '--set', 'members.count=5,proxy.hostNames={db.example.com}');
	my $more = $all->();
	my %kept = map { $_ => $more->{pgraft}{$_} } keys %{ $first->{pgraft} };

	is_deeply(\%kept, $first->{pgraft}, 'more members change no password and no old certificate');
	ok(is_valid($first->{pgraft}{'ca.crt'}, $more->{pgraft}{'node5.crt'}, $_), "the old CA has issued a certificate for $_") for qw(node5 pgraft-4.pgraft.shop);
	ok(is_valid($first->{'pgraft-proxy'}{'ca.crt'}, $more->{'pgraft-proxy'}{'front.crt'}, 'db.example.com'), 'the proxies get a certificate with a new host name');

	must(qw(helm uninstall pgraft -n shop));
	is(get(qw(shop pvc data-pgraft-0))->{metadata}{ownerReferences}, undef, 'the volumes outlive the release');
	must(qw(helm install pgraft), CHART, qw(-n shop));
	is_deeply($all->()->{pgraft}, $more->{pgraft}, 'a new release has the Secret that belongs to the kept volumes');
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
		members => { %pods, count => 1, existingSecret => 'mine', probeScheme => 'HTTPS', storage => { size => '1Ti', className => 'fast' } },
		proxy => { %pods, count => 1, existingSecret => 'theirs', options => ['--pool-mode=session'],
			sessionPort => 6434, httpPort => 9000, logLogins => \1, pgbouncerSettings => { max_packet_size => 100_000_000 },
			service => { type => 'LoadBalancer', annotations => { internal => 'true' } } });

	create_namespace('values', 'restricted');
	must(qw(kubectl create priorityclass high --value 1000));
	must(\encode_json(\%values), qw(helm install other), CHART, qw(-n values -f -));
	eventually(sub { pod_names('values') }, qr/^a{52}-0 a{52}-\S+$/, 'pods with all values are admitted');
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
	is_deeply(get(qw(values secrets -l app.kubernetes.io/name=pgraft))->{items}, [], 'with existing Secrets, none is generated');

	must(qw(helm upgrade other), CHART, qw(-n values --reuse-values --set proxy.enabled=false));
	is(scalar @{ get(qw(values services))->{items} }, 1, "without proxies, only the members' Service is left");
	return;
}

# Kubernetes refuses a change of most fields of a StatefulSet.
sub from_last_release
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

	like((attempt(@adopt))[1], qr/--set members.existingSecret=pgraft/, 'the chart does not replace a Secret that it has not generated');
	($status, $said) = attempt(@adopt, qw(--set members.existingSecret=pgraft));
	is($status, 0, 'with that hint, it takes over the objects of the last release') or diag($said);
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
	$start->('kube-controller-manager', @client, '--controllers=statefulset,deployment,replicaset,serviceaccount,disruption,persistentvolume-binder',
		'--pvclaimbinder-sync-period=1s', "--flex-volume-plugin-dir=$directory/plugins");
	$start->('kube-scheduler', @client);
	note(must(qw(kubectl version)), "\n", must(qw(helm version --short)));
	return;
}

sub kubectl { my ($namespace, @words) = @_; return must('kubectl', '-n', $namespace, @words); }
sub get { my ($namespace, @words) = @_; return decode_json(kubectl($namespace, 'get', @words, qw(-o json))); }
sub create { my (%object) = @_; return must(\encode_json({ apiVersion => 'v1', %object }), qw(kubectl create -f -)); }
sub pod_names { my ($namespace) = @_; return kubectl($namespace, qw(get pods -o jsonpath={.items[*].metadata.name})); }

sub create_namespace
{
	my ($name, $level) = @_;

	create(kind => 'Namespace', metadata => { name => $name, labels => { map { ("pod-security.kubernetes.io/$_" => $level) } qw(enforce warn) } });
	wait_until('the namespace has its service account', sub { (attempt(qw(kubectl get serviceaccount default -n), $name))[0] == 0 });
	return;
}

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

# Takes the certificates as a Secret has them.
sub is_valid
{
	my ($authority, $certificate, $host) = @_;

	unlink("$directory/ca.crt");
	append("$directory/ca.crt", decode_base64($authority));
	return (attempt(\decode_base64($certificate), qw(openssl verify -verify_hostname), $host, '-CAfile', "$directory/ca.crt"))[0] == 0;
}
