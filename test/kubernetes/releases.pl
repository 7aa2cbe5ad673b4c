# Copyright (c) 2026, pgraft contributors

# Release 1.2's chart and image are upgraded under load, and so are its plain manifests.  Its
# procedures still work.

use strict;
use warnings FATAL => 'all';

use File::Temp qw(tempdir);
use PgraftCommands;
use PgraftEventually;
use PgraftKubernetes;
use PgraftSystem qw(append slurp);
use Test::More;

my $directory = tempdir(CLEANUP => 1);

subtest 'the chart' => \&chart;
subtest 'the plain manifests' => \&manifests;
subtest 'a cluster that an operator creates' => \&manual_creation;
subtest "an operator's certificate in a generated Secret" => \&own_certificate;
done_testing();

sub chart
{
	my $shop = PgraftKubernetes->new('older');

	$shop->{chart} = released_chart(old_release());
	$shop->helm('install', { image => 'localhost/pgraft:' . old_release() });
	delete $shop->{chart};
	create_cluster($shop);
	my $secrets = $shop->secrets;
	my %values = (image => IMAGE, proxy => { poolMode => 'transaction' });

	must(qw(kubectl cordon node1));
	$shop->run(qw(delete pod pgraft-0));
	wait_until('two members are ready', sub { $shop->object(qw(statefulset pgraft))->{status}{readyReplicas} == 2 });
	like(($shop->try_helm('upgrade', \%values))[1], qr/only 2 of 3 members are ready/, 'old pods are not upgraded while a member is down');
	must(qw(kubectl uncordon node1));
	$shop->settle;

	# a replaced proxy closes its connections
	$shop->run(qw(rollout pause deployment/pgraft-proxy));
	$shop->under_load('the upgrade of the members', sub { $shop->upgrade(\%values); $shop->settle });
	$shop->run(qw(rollout resume deployment/pgraft-proxy));
	$shop->await_setup;
	is_deeply($shop->secrets, $secrets, 'the Secrets are the same');
	ok($shop->object(qw(configmap pgraft-state))->{data}{created}, 'the existing cluster has its marker');
	$shop->under_load('before ALTER EXTENSION, the deletion of two pods', sub { $shop->run(qw(delete pod pgraft-0 pgraft-1)); $shop->settle });

	$shop->{count} = 4;
	$shop->upgrade({ members => { count => 4 }, proxy => { hostNames => ['db.example.com'] } });
	$shop->await_setup;
	my $more = $shop->secrets;

	is_deeply({ map { $_ => $more->{pgraft}{$_} } keys %{ $secrets->{pgraft} } }, $secrets->{pgraft},
		'a fourth member joins with a certificate of the old CA, and the old keys and the password stay');
	eventually(sub { (attempt(qw(psql -XAtw -c), 'SELECT 1', $shop->connection('primary') . ' host=db.example.com'))[1] },
		"1\n", 'the proxies have a certificate of their old CA with a new host name');
	must(qw(helm uninstall pgraft -n older));
	return;
}

# With Secrets as the manual creates them
sub manifests
{
	my $shop = PgraftKubernetes->new('plain');
	my $apply = sub { $shop->apply($_[0] =~ s/^( +image:) pgraft$/$1 @{[ IMAGE ]}/mgr) };
	my $create_secret = sub {
		my ($name, $password, @certificates) = @_;

		$shop->run(qw(run -q --restart Never --image), IMAGE, "make-$name", qw(-- sleep infinity));
		$shop->run(qw(wait --for condition=Ready pod), "make-$name");
		$shop->in("make-$name", qw(pgraftctl tls /tmp/tls), @certificates);
		$shop->run('cp', "make-$name:/tmp/tls", "$directory/$name");
		$shop->run(qw(delete pod --force), "make-$name");
		unlink("$directory/$name/ca.key");
		append("$directory/$name/password", $password);
		$shop->run(qw(create secret generic), $name, "--from-file=$directory/$name");
	};

	$shop->run(qw(label --overwrite namespace plain pod-security.kubernetes.io/enforce=baseline));
	$create_secret->('pgraft', "it's a:\\ \$ecret\r\n", qw(node1 node2 node3));
	$apply->(released('deploy/kubernetes/pgraft.yaml'));
	create_cluster($shop);
	is(($shop->try_in('pgraft-2', qw(pgraftctl check)))[0], 0, "release 1.2's manifest runs this image, with any characters in the password");
	like(($shop->try_in('pgraft-0', qw(pgraft admit-proxy)))[1], qr/is missing or empty/, 'admit-proxy needs the Secret of the proxies');

	$create_secret->('pgraft-proxy', qq{"it's" \\ `another`\n}, 'front=pgraft-primary,pgraft-readers');
	$apply->(on_one_node(slurp("deploy/kubernetes/$_.yaml"))) for qw(pgraft proxy);
	$shop->settle;
	$shop->in(($shop->standbys)[0], qw(pgraft admit-proxy));
	eventually(sub { $shop->ask('CREATE TABLE orders (n int)') }, 'CREATE TABLE', 'with the new manifests, the cluster gets proxies');
	$shop->run(qw(delete statefulset/pgraft deployment/pgraft-proxy));
	return;
}

# Removes the block "affinity", as the manual says for a trial.
sub on_one_node { my ($manifest) = @_; return $manifest =~ s/^( +)affinity:\n(?:\1 .*\n)+//mgr; }

sub manual_creation
{
	my $shop = PgraftKubernetes->new('manual');

	$shop->{count} = 2;
	$shop->helm('install', { image => IMAGE, createCluster => \0, members => { count => 2 }, proxy => { count => 1 } });
	wait_until('the proxy fails its probe', sub { $shop->run(qw(get events)) =~ /pod.pgraft-proxy.*statuscode: 503/ });
	wait_until('the member waits', sub { $shop->log_of('pgraft-0') =~ /waiting for a primary to copy/ });
	is_deeply([ grep { PgraftKubernetes::is_ready($_) } map { $shop->pods($_) } qw(pgraft pgraft-proxy) ], [], 'without a cluster, no member or proxy is ready');
	is(($shop->try_in('pgraft-0', qw(pgraft alive)))[0], 0, 'an empty member is alive');
	like(create_cluster($shop), qr/is the primary.*proxies can log in/s, 'one command creates the cluster and admits the proxies');
	$shop->await_setup;

	$shop->upgrade({ application => { role => 'shop' } });
	like($shop->setup_failure, qr/has a password already/, "the Job does not replace the password of the operator's role");
	$shop->run(qw(label secret pgraft-app app.kubernetes.io/name-));
	$shop->upgrade({});
	like($shop->setup_failure, qr/"pgraft-app" was not generated by this chart/, 'nor change a Secret of somebody else');

	$shop->in('pgraft-0', qw(pgraftctl remove --yes 2));
	$shop->{count} = 1;
	$shop->upgrade({ members => { count => 1 }, application => { role => '' } });
	$shop->await_setup;
	is($shop->ask('CREATE TABLE orders (n int)'), 'CREATE TABLE', 'after "pgraftctl remove", a single member continues');

	$shop->try_in('pgraft-0', qw(bash -c), 'kill 1');
	eventually(sub { $shop->object(qw(pod pgraft-0))->{status}{containerStatuses}[0]{lastState}{terminated}{exitCode} }, 0, 'SIGTERM ends its container in order');
	return;
}

sub own_certificate
{
	my $shop = PgraftKubernetes->new('own');

	must(qw(openssl req -x509 -newkey rsa:2048 -nodes -subj), "/CN=$_", '-keyout', "$directory/$_.key", '-out', "$directory/$_.crt") for qw(ca node1);
	$shop->run(qw(create secret generic pgraft-ca), map { "--from-file=$directory/ca.$_" } qw(crt key));
	$shop->run(qw(create secret generic pgraft --from-literal password=mine), map { "--from-file=$directory/node1.$_" } qw(crt key));
	$shop->helm('install', { image => IMAGE, members => { count => 1 }, proxy => { enabled => \0 } });
	like($shop->setup_failure, qr/node1.crt .* was not generated by this chart/, 'the Job says that it lacks a host name');
	is($shop->secret('pgraft', 'node1.key'), slurp("$directory/node1.key"), 'and does not replace it');
	return;
}

# Returns the output of "pgraft init".
sub create_cluster
{
	my ($shop) = @_;
	my $said = wait_until('"pgraft init" creates the cluster', sub { my @result = $shop->try_in('pgraft-0', qw(pgraft init)); $result[0] == 0 && $result[1] });

	$shop->settle;
	$shop->in($shop->primary, qw(psql -X -c), q{CREATE ROLE shop LOGIN PASSWORD 'one'}, '-c', 'CREATE DATABASE shop OWNER shop');
	$shop->{login} = { user => 'shop', password => 'one', dbname => 'shop' };
	return $said;
}
