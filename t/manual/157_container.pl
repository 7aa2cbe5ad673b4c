# Copyright (c) 2026, pgraft contributors

# What deploy/ has for containers, without a container program.  Each member runs the image's
# command as the first process of a place with its own network, host name, processes and
# volume, and with what the Kubernetes files say.  Empty volumes never become a cluster by
# themselves.  One command makes it, and the others join.  A lost volume is filled again.  If all
# volumes but one are lost, there is no second cluster.  Members can log in to each other, and start
# after the kubelet has changed their permissions.  "make test-image" runs the real image.

use strict;
use warnings FATAL => 'all';

use File::Path qw(make_path remove_tree);
use IO::Socket::INET;
use IPC::Run;
use JSON::PP qw(decode_json);
use PgraftNetwork;
use PgraftNamespaces;
use PgraftEventually qw(poll);
use PgraftSql;
use PgraftSystem qw(exit_code);
use PgraftYaml;
use POSIX ();
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

use constant PATIENCE => 90;

# a container has none of these
delete @ENV{qw(PGHOST PGPORT)};

my $deploy = "$ENV{PGRAFT_SOURCE}/deploy";
plan(skip_all => 'there is no Python with the module yaml') if !PgraftYaml::python();

my $directory = "$PostgreSQL::Test::Utils::tmp_check/container";
my $sockets = PostgreSQL::Test::Utils::tempdir_short();
my (%kind) = map { $_->{kind} => $_ } yaml_documents(slurp_file("$deploy/kubernetes/pgraft.yaml"));
my ($compose) = yaml_documents(slurp_file("$deploy/container/compose.yaml"));
my $pod = $kind{StatefulSet}{spec}{template}{spec}{containers}[0];
my %mounted = map { $_->{name} => $_->{mountPath} } @{ $pod->{volumeMounts} };
my %environment = (HOME => $mounted{data}, map { $_->{name} => $kind{ConfigMap}{data}{ $_->{valueFrom}{configMapKeyRef}{key} } } @{ $pod->{env} });
my @names = split /,/, $environment{PGRAFT_MEMBERS};
my ($port, $members_port, $http_port) = map { $_->{port} } @{ $kind{Service}{spec}{ports} };
my %container;
my $network = PgraftNamespaces->new;

make_machine();
files_agree();
first_start();
logins_to_other_members();
clients_find_the_primary();
lost_volume();
lost_majority();
done_testing();

# Also when the test dies: all processes of a container end with its first one.
END
{
	my $status = $?;
	kill('KILL', $_->{first}) for values %container;
	$? = $status;
}

# ----------------------------------------------------------------
# what is tested
# ----------------------------------------------------------------

sub files_agree
{
	command_ok([ "$ENV{PGRAFT_SOURCE}/scripts/update-manifests", '--check' ], 'the plain manifests are generated from the chart');
	is(scalar @names, $kind{StatefulSet}{spec}{replicas}, 'each replica is in the list of members');
	for my $id (1 .. 3)
	{
		my $service = $compose->{services}{"pgraft$id"};

		is($service->{hostname}, (split /,/, $service->{environment}{PGRAFT_MEMBERS})[ $id - 1 ], "member $id of the compose file is in the list");
		is_deeply([ map { (split /:/)[1] } @{ $service->{volumes} } ], [ @mounted{qw(data secrets)} ], 'its volumes are where Kubernetes has them');
	}
	return;
}

sub first_start
{
	my ($command) = slurp_file("$ENV{PGRAFT_SOURCE}/docs/deploy/kubernetes.md") =~ /^\s*kubectl exec pgraft-0 -- (pgraft \w+)$/m;
	my @alive = @{ $pod->{livenessProbe}{exec}{command} };

	start_container($_) for 1, 2;
	wait_until("container $_ waits", sub { said($_) =~ /waiting for a primary to copy.*create it with .*"pgraft init"/s }) for 1, 2;
	is((inside(1, @alive))[0], 0, 'the liveness probe accepts a container that waits');
	like((inside(2, split / /, $command))[1], qr/run this command in the container of $names[0]/, 'only the first member makes a cluster');
	like((inside(1, split / /, $command))[1], qr/could not determine whether a server is running at $names[2]/, 'no cluster is made while a member cannot be asked');

	start_container(3);
	wait_until('container 3 waits', sub { said(3) =~ /waiting for a primary to copy/ });
	my ($status, $output) = inside(1, split / /, $command);
	is($status, 0, 'the documented command makes the cluster') or BAIL_OUT($output);
	all_follow();
	is(ask(3, 'SHOW data_checksums'), 'on', 'the other members join without a command, and have checksums');
	is((inside(1, @alive))[0], 0, 'the liveness probe accepts a server that works');
	wait_until("the readiness probe accepts member $_", sub { probe($_) == 200 }) for 1 .. 3;
	like(said(1), qr/database system is ready to accept/, "the container's log has the server's log");
	return;
}

sub logins_to_other_members
{
	my $started = ask(1, 'SELECT pg_postmaster_start_time()');

	is_deeply([ inside(2, qw(pgraftctl check)) ], [ 0, "No differences were found between the members that answer.\n" ], 'check logs in to the other members');
	like((inside(1, qw(pgraft init)))[1], qr/already exists/, 'a second "pgraft init" finds the cluster');
	is(ask(1, 'SELECT pg_postmaster_start_time()'), $started, 'and does not stop its server');
	return;
}

# From outside of the containers, with the password of the Secret, as the manual says
sub clients_find_the_primary
{
	my $old = primary();

	is(write_row(1), 'INSERT 0 1', 'a client with the list of members finds the primary');
	end_container($old, 'KILL');
	wait_until('there is another primary', sub { (primary() // $old) != $old });
	is(write_row(2), 'INSERT 0 1', 'the client finds the next primary');

	# what the kubelet does for fsGroup
	system_or_bail('find', "$directory/volume$old", qw(-type d -exec chmod g+rwxs {} + -o -type f -exec chmod g+rw {} +));
	start_container($old);
	all_follow();
	is((inside($old, qw(pgraftctl check)))[0], 0, 'the old primary returns, although the group may write all files of its volume');
	return;
}

sub lost_volume
{
	my ($standby) = grep { $_ != primary() } 1 .. 3;

	is(end_container($standby, 'TERM'), 0, 'a container that is stopped ends in order');
	remove_tree("$directory/volume$standby/", { keep_root => 1 });
	ask(primary(), q{ALTER ROLE CURRENT_USER PASSWORD 'a new: \ one'});
	start_container($standby);
	wait_until('the member says that its password is refused',
		sub { said($standby) =~ m{refuses the superuser's password.*"$mounted{secrets}/password"}s });
	append_to_file("$directory/secrets/new", "a new: \\ one\r\n");
	rename("$directory/secrets/new", "$directory/secrets/password") or die "could not rename: $!";
	all_follow();
	inside(1, 'sh', '-c', "pgraft store-password <$mounted{secrets}/password");
	is((inside(1, qw(pgraftctl check)))[0], 0,
		'a running member logs in with the password that it has stored');
	is(ask(primary(), "SELECT string_agg(node_id::text, ',' ORDER BY node_id) FROM pgraft_get_nodes()"),
		'1,2,3', 'a member with a lost volume joins again under its number, once its password file is right');
	return;
}

sub lost_majority
{
	my $rows = ask(primary(), 'SELECT count(*) FROM t');

	wait_until('member 3 has all rows', sub { (ask(3, 'SELECT count(*) FROM t') // '') eq $rows });
	for my $id (1, 2)
	{
		end_container($id, 'KILL');
		remove_tree("$directory/volume$id/", { keep_root => 1 });
	}

	# as if its join had been interrupted at the very end
	end_container(3, 'TERM');
	append_to_file("$directory/volume3/data.join", "unfinished\n");
	start_container($_) for 1 .. 3;
	wait_until('the last member starts although there is no primary', sub { defined ask(3, 'SELECT 1') });
	wait_until("container $_ finds no primary", sub { said($_) =~ /could not find a running primary/ }) for 1, 2;
	like((inside(1, qw(pgraft init)))[1], qr/a server is running at $names[2], port $port, so the cluster already exists/, 'beside the last member no second cluster is made');
	is_deeply([ grep { -e "$directory/volume$_/data/PG_VERSION" } 1, 2 ], [], 'the empty volumes stay empty');

	my ($status, $output) = inside(3, qw(pgraftctl recover --yes -D), "$mounted{data}/data");
	is($status, 0, 'the last member continues with one command') or diag($output);
	all_follow();
	is(ask(1, 'SELECT count(*) FROM t'), $rows, 'the others join it, and have its data');
	return;
}

# ----------------------------------------------------------------
# Containers
# ----------------------------------------------------------------

# What all containers share: names, the Secret, and what the image adds to PostgreSQL's files
sub make_machine
{
	my ($settings) = slurp_file("$deploy/container/Dockerfile") =~ /^RUN echo '(.*)' \| tee -a \S+postgresql\.conf\.sample/m or die 'the Dockerfile has no settings';
	my ($sample) = map { "$_/postgresql.conf.sample" } split /\n/, `pg_config --sharedir`;

	make_path("$directory/secrets", map { ("$directory/volume$_", "$sockets/$_") } 1 .. 3);
	append_to_file("$directory/hosts", "127.0.0.1 localhost\n" .
		join('', map { "10.77.0.$_ $names[$_ - 1].default.svc.cluster.local " . host_name($_) . " $names[$_ - 1]\n" } 1 .. 3));
	append_to_file("$directory/sample", slurp_file($sample) . "$settings\n");
	PgraftNamespaces::run('mount', '--bind', "$directory/hosts", '/etc/hosts');
	PgraftNamespaces::run('mount', '--bind', "$directory/sample", $sample);
	PgraftNamespaces::run('sh', '-c', "cd '$directory/secrets' && $compose->{services}{secrets}{command}");
	make_path($mounted{secrets}, '/run/postgresql');
	PgraftNamespaces::run('mount', '--bind', "$directory/secrets", $mounted{secrets});
	$ENV{PATH} = "$deploy/container:$ENV{PATH}";
	return;
}

sub host_name { my ($id) = @_; return $names[ $id - 1 ] =~ s/\..*//r; }

# PostgreSQL has its socket in /run/postgresql or in /tmp, depending on who has built it.  So
# both are the directory in which ask() looks.
sub start_container
{
	my ($id) = @_;
	my $enter = join ' && ', 'hostname ' . host_name($id),
	  "{ [ -d $mounted{data} ] || { mount -t tmpfs tmpfs /var/lib && mkdir -p $mounted{data}; }; }",
	  "mount --bind '$directory/volume$id' $mounted{data}", "mount --bind '$sockets/$id' /run/postgresql",
	  PgraftNamespaces::replace_tmp("$sockets/$id"),
	  'exec ' . join(' ', command_of_image());
	$network->add($id);
	my $logged = (-s "$directory/container$id.log") || 0;
	my $pid = fork() // die "could not fork: $!";

	if ($pid == 0)
	{
		@ENV{ keys %environment } = values %environment;
		open(STDIN, '<', '/dev/null');
		open(STDOUT, '>>', "$directory/container$id.log");
		open(STDERR, '>&', \*STDOUT);
		exec(PgraftNamespaces::inside($id), qw(unshare --mount --uts --ipc --pid --fork --kill-child --mount-proc sh -c), $enter) or POSIX::_exit(127);
	}
	$container{$id} = { pid => $pid, said => $logged };
	$container{$id}{first} = wait_until("container $id has a process",
		sub { -e "/proc/$pid/task/$pid/children" && slurp_file("/proc/$pid/task/$pid/children") =~ /^(\d+)/ ? $1 : undef });
	return;
}

sub command_of_image
{
	my ($command) = slurp_file("$deploy/container/Dockerfile") =~ /^CMD (\[.*\])$/m;
	return @{ decode_json($command) };
}

# Exit code of its first process
sub end_container
{
	my ($id, $signal) = @_;
	my $ended = delete $container{$id};

	kill($signal, $ended->{first});
	wait_until("container $id ends", sub { waitpid($ended->{pid}, POSIX::WNOHANG()) == $ended->{pid} });
	return $?;
}

# "kubectl exec": exit code, output
sub inside
{
	my ($id, @command) = @_;
	my $said = '';

	local @ENV{ keys %environment } = values %environment;
	IPC::Run::run([ qw(nsenter --mount --uts --ipc --net --pid --target), $container{$id}{first}, @command ], '<', \'', '>&', \$said, IPC::Run::timeout(PATIENCE));
	return (exit_code($?), $said);
}

# The log since the container was started
sub said
{
	my ($id) = @_;
	return slurp_file("$directory/container$id.log", $container{$id}{said});
}

# "httpGet": the status
sub probe
{
	my ($id) = @_;
	my $get = $pod->{readinessProbe}{httpGet};
	my $socket = IO::Socket::INET->new(PeerAddr => "10.77.0.$id", PeerPort => $get->{port}, Timeout => 5) or return 0;

	print $socket "GET $get->{path} HTTP/1.0\r\n\r\n";
	return (<$socket> // '') =~ / (\d+) / ? $1 : 0;
}

# ----------------------------------------------------------------
# Servers
# ----------------------------------------------------------------

sub ask
{
	my ($id, $statement) = @_;
	my ($ok, $answer) = PgraftSql::run({ host => "$sockets/$id", port => $port, seconds => 30, connect_seconds => 2 }, $statement);

	return $ok ? $answer : undef;
}

sub primary { return (grep { (ask($_, 'SELECT pgraft_is_primary()') // '') eq 't' } 1 .. 3)[0]; }

sub all_follow
{
	wait_until('two standbys follow a primary',
		sub {
			my $id = primary() or return 0;
			return (ask($id, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'") // 0) == 2;
		});

	# only then the cluster survives the loss of any member
	my $complete = "SELECT count(*) FROM pg_stat_pgraft_ha h, pgraft_get_nodes() n"
	  . " WHERE n.role = 'voter' AND n.node_id = ANY (h.sync_members) AND h.next_sync_members IS NULL";
	wait_until("member $_ knows that all vote and count for commits", sub { (ask($_, $complete) // 0) == 3 }) for 1 .. 3;
	return;
}

sub write_row
{
	my ($number) = @_;
	my $hosts = join ',', @names;
	my $said = '';

	local $ENV{PGPASSWORD} = slurp_file("$directory/secrets/password") =~ s/\n//r;
	IPC::Run::run([ 'psql', '-XAt', '-d', "postgresql://$hosts/postgres?target_session_attrs=read-write&sslmode=require",
			'-c', 'SET client_min_messages = error', '-c', 'CREATE TABLE IF NOT EXISTS t (n int)', '-c', "INSERT INTO t VALUES ($number)" ],
		'<', \'', '>&', \$said, IPC::Run::timeout(PATIENCE));
	chomp $said;
	return (split /\n/, $said)[-1];
}

sub wait_until
{
	my ($what, $condition) = @_;
	local $PgraftSql::kept = $PgraftSql::kept || {};

	return poll($condition, PATIENCE, 0.1) || die "timed out while waiting until $what";
}
