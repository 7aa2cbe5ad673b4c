# PgraftKubernetes.pm
#
# A release of the Helm chart, or the objects of the plain manifests, in a namespace of its own at the Pod
# Security level "restricted".  For the tests in test/kubernetes, which run on the node of
# scripts/kubernetes-node.  A failed test shows the pods and the ends of their logs.

package PgraftKubernetes;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use File::Temp qw(tempdir);
use JSON::PP qw(decode_json encode_json);
use MIME::Base64 qw(decode_base64);
use PgraftCommands;
use PgraftSystem qw(append exit_code slurp spawn);
use Test::More;

our @EXPORT = qw(CHART IMAGE NODE create_namespace get kubectl released_chart);

use constant { CHART => 'deploy/helm/pgraft', IMAGE => 'localhost/pgraft:1', NODE => '10.244.0.1' };

my $directory = tempdir(CLEANUP => 1);
my (@namespaces, %clients);

END
{
	my $status = $?;

	kill('KILL', keys %clients);
	for my $namespace (@namespaces)
	{
		describe($namespace) if $status != 0 || !Test::More->builder->is_passing;
		attempt(qw(kubectl delete namespace --wait=false), $namespace);
	}
	$? = $status;
}

sub describe
{
	my ($namespace) = @_;

	diag((attempt(qw(kubectl get pods -o wide -n), $namespace))[1]);
	diag((attempt(qw(kubectl logs --prefix --ignore-errors --tail 25 -l app.kubernetes.io/name=pgraft -n), $namespace))[1]);
	return;
}

sub kubectl { my ($namespace, @words) = @_; return must('kubectl', '-n', $namespace, @words); }
sub get { my ($namespace, @words) = @_; return decode_json(kubectl($namespace, 'get', @words, qw(-o json))); }

sub create_namespace
{
	my ($name, $level) = @_;
	my %labels = map { ("pod-security.kubernetes.io/$_" => $level) } qw(enforce warn);

	must(\encode_json({ apiVersion => 'v1', kind => 'Namespace', metadata => { name => $name, labels => \%labels } }), qw(kubectl create -f -));
	wait_until('the namespace has its service account', sub { (attempt(qw(kubectl get serviceaccount default -n), $name))[0] == 0 });
	return;
}

# Returns a directory with the chart of a commit.
sub released_chart
{
	my ($commit) = @_;

	must('sh', '-c', "git archive --prefix $commit/ $commit deploy/helm | tar -x -C $directory");
	return "$directory/$commit/" . CHART;
}

# Creates the namespace.  The objects in it have the name "pgraft".
sub new
{
	my ($class, $namespace) = @_;

	create_namespace($namespace, 'restricted');
	push @namespaces, $namespace;
	return bless { namespace => $namespace, count => 3 }, $class;
}

sub run { my ($self, @words) = @_; return kubectl($self->{namespace}, @words); }
sub object { my ($self, @words) = @_; return get($self->{namespace}, @words); }
sub apply { my ($self, $text) = @_; return must(\$text, qw(kubectl apply -f - -n), $self->{namespace}); }
sub secret { my ($self, $name, $key) = @_; return decode_base64($self->object('secret', $name)->{data}{$key}); }
sub members { my ($self) = @_; return map { "pgraft-$_" } 0 .. $self->{count} - 1; }
sub pods { my ($self, $app) = @_; return @{ $self->object(qw(pods -l), "app=$app")->{items} }; }
sub uid { my ($self, $pod) = @_; return $self->run(qw(get --ignore-not-found -o jsonpath={.metadata.uid} pod), $pod); }
sub log_of { my ($self, $object) = @_; return (attempt(qw(kubectl logs -n), $self->{namespace}, $object))[1]; }

# Creates a PersistentVolumeClaim.  All pods can mount it, because there is only one node.
sub create_claim
{
	my ($self, $name) = @_;

	return $self->apply(encode_json({
				apiVersion => 'v1', kind => 'PersistentVolumeClaim', metadata => { name => $name },
				spec => { accessModes => ['ReadWriteOnce'],
					resources => { requests => { storage => '1Gi' } } } }));
}

sub lose_volumes
{
	my ($self, @pods) = @_;

	$self->run(qw(delete pvc --wait=false), map { "data-$_" } @pods);
	$self->run(qw(delete pod), @pods);
	return;
}

# Returns the data of all Secrets that the chart has generated.
sub secrets
{
	my ($self) = @_;

	return { map { $_->{metadata}{name} => $_->{data} } @{ $self->object(qw(secrets -l app.kubernetes.io/name=pgraft))->{items} } };
}

# Runs helm with a hash of values, for a single node.  Returns the exit code and the output.
sub try_helm
{
	my ($self, $command, $values, @options) = @_;

	return attempt(\encode_json($values), 'helm', $command, 'pgraft', $self->{chart} // CHART, '-n', $self->{namespace},
		qw(-f - --set members.antiAffinity=preferred), @options);
}

sub helm
{
	my ($self, @arguments) = @_;
	my ($status, $said) = $self->try_helm(@arguments);

	die "helm $arguments[0] failed: $said" if $status != 0;
	return $said;
}

sub upgrade { my ($self, $values) = @_; return $self->helm('upgrade', $values, '--reuse-values'); }

sub setup_job
{
	my ($self) = @_;
	my @jobs = grep { $_->{metadata}{name} =~ /-setup-/ && !$_->{metadata}{deletionTimestamp} } @{ $self->object('jobs')->{items} };

	return (sort { $a->{metadata}{creationTimestamp} cmp $b->{metadata}{creationTimestamp} } @jobs)[-1];
}

# Waits until an attempt of the newest setup Job has failed, and returns its log.
sub setup_failure
{
	my ($self) = @_;
	my $job = wait_until('the setup fails', sub { my $found = $self->setup_job; $found->{status}{failed} && $found });

	return $self->run(qw(logs --tail 20 -l), "job-name=$job->{metadata}{name}");
}

# Waits until the values are applied and the cluster is stable.
sub await_setup
{
	my ($self) = @_;

	wait_until('the setup is complete', sub { $self->setup_job->{status}{succeeded} }, 600);
	$self->run(qw(rollout status deployment/pgraft-proxy));
	return $self->settle;
}

# Waits until no pod of a member is to be replaced, and the cluster survives the loss of any member.
sub settle
{
	my ($self) = @_;
	my $complete = q{SELECT count(*) FROM pg_stat_pgraft_ha h, pgraft_get_nodes() n WHERE n.role = 'voter'}
	  . q{ AND n.node_id = ANY (h.sync_members) AND h.next_sync_members IS NULL};
	my $streaming = q{SELECT count(*) + 1 FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'};

	wait_until('all members are ready and current', sub {
			my $status = $self->object(qw(statefulset pgraft))->{status};
			my @pods = $self->pods('pgraft');

			@pods == $self->{count} && !grep {
				$_->{metadata}{deletionTimestamp} || !is_ready($_) || $_->{metadata}{labels}{'controller-revision-hash'} ne $status->{updateRevision}
			} @pods;
		}, 600);
	wait_until('all standbys stream', sub { $self->sql($self->primary, $streaming) eq $self->{count} });
	wait_until("$_ knows that all vote and count for commits", sub { $self->sql($_, $complete) eq $self->{count} }) for $self->members;
	return;
}

sub is_ready { my ($pod) = @_; return scalar grep { $_->{type} eq 'Ready' && $_->{status} eq 'True' } @{ $pod->{status}{conditions} // [] }; }

# Both run a command in a pod.  try_in() returns the exit code and the output.
sub in { my ($self, $pod, @command) = @_; return $self->run('exec', $pod, '--', @command); }
sub try_in { my ($self, $pod, @command) = @_; return attempt(qw(kubectl exec -n), $self->{namespace}, $pod, '--', @command); }

# Returns the answer, or the error.
sub sql { my ($self, $pod, $statement) = @_; return ($self->try_in($pod, qw(psql -XAtc), $statement))[1] =~ s/\n\z//r; }

sub primary
{
	my ($self) = @_;

	return wait_until('there is a primary', sub {
			for my $member ($self->members) { return $member if $self->sql($member, 'SELECT pgraft_is_primary()') eq 't'; }
			return;
		});
}

sub standbys { my ($self) = @_; my $primary = $self->primary; return grep { $_ ne $primary } $self->members; }

# ----------------------------------------------------------------
# The application
# ----------------------------------------------------------------

# Returns a connection string for the Service "primary" or "readers", by default from the application's Secret.
sub connection
{
	my ($self, $service) = @_;
	my $address = $self->object('service', "pgraft-$service")->{spec}{clusterIP};
	my $ca = "$directory/$self->{namespace}.crt";
	my %login = %{ $self->{login} //=
		  { user => $self->secret('pgraft-app', 'username'), map { $_ => $self->secret('pgraft-app', $_) } qw(password dbname) } };

	append($ca, $self->secret('pgraft-proxy', 'ca.crt')) if !-e $ca;
	return "host=pgraft-$service hostaddr=$address sslmode=verify-full sslrootcert=$ca "
	  . join(' ', map { "$_='" . $login{$_} =~ s/(['\\])/\\$1/gr . "'" } sort keys %login);
}

# Returns the answer, or the error.
sub ask
{
	my ($self, $statement, $service) = @_;

	return (attempt(qw(timeout 20 psql -XAtw -c), $statement, $self->connection($service // 'primary')))[1] =~ s/\n\z//r;
}

# Tests that clients of the primary's Service get no error while $action runs, and that each commit is kept.
# @options are pgbench's.
sub under_load
{
	my ($self, $name, $action, @options) = @_;
	my $rows = sub { $self->ask('SELECT count(*) FROM load') =~ /^(\d+)$/ ? $1 : 0 };
	my $log = "$directory/pgbench.log";

	$self->ask('DROP TABLE IF EXISTS load; CREATE TABLE load (n int)');
	unlink($log, "$directory/insert.sql");
	append("$directory/insert.sql", 'INSERT INTO load VALUES (1)');
	my $pid = spawn($log, qw(pgbench -n -c 2 -j 2 -R 5 -T 3600 -f), "$directory/insert.sql", @options, $self->connection('primary'));

	$clients{$pid} = 1;
	wait_until('the clients write', $rows);
	$action->();
	my $before = $rows->();
	wait_until('the clients still write', sub { $rows->() > $before || slurp($log) =~ /error/ });
	kill('ALRM', $pid);
	waitpid($pid, 0);
	delete $clients{$pid};
	is(exit_code($?), 0, "$name fails no transaction") or diag(slurp($log));
	is($rows->(), (slurp($log) =~ /actually processed: (\d+)/)[0], 'each one is in the table');
	return;
}

1;
