# PgraftScale/Lab.pm
#
# The cluster of bench/scale: three members with the HTTP service, a proxy and backups.  It grows to given
# sizes, and runs the steps of bench/scale.rows.

package PgraftScale::Lab;

use strict;
use warnings FATAL => 'all';

use List::Util qw(min pairkeys pairs);
use PgraftBench;
use PgraftProxy;
use PgraftSql;
use PgraftSystem qw(append free_port slurp spawn succeeded);
use POSIX qw(ceil);
use Time::HiRes qw(time);

use constant HTTP_LOGIN => 'admin:secret';
use constant PASSWORD => 'secret';
use constant SECONDS => 300;

# Each size has its usual value, and a method that gets the present and the wanted value.  The changes of
# the primary come first, while they are cheap.
my @SIZES = (
	epochs => [ 3, \&add_epochs ],
	changes => [ 100, \&add_changes ],
	keys => [ 50_000, \&add_keys ],
	leases => [ 500, \&add_leases ],
	roles => [ 2000, \&add_roles ],
	grants => [ 90, \&add_grants ],
	databases => [ 5, \&add_databases ],
	tables => [ 500, \&add_tables ],
	slots => [ 10, \&add_slots ],
	rules => [ 100, undef ],
	applications => [ 19, undef ],
	networks => [ 20, undef ],
	sessions => [ 30, undef ]);

sub usual_sizes { return map { $_->[0] => $_->[1][0] } pairs @SIZES; }
sub cluster { my ($self) = @_; return $self->{cluster}; }
sub has_backups { my ($self) = @_; return $self->{has_backups}; }

sub new
{
	my ($class, $area) = @_;
	my $self = bless { size => { map { $_ => 0 } pairkeys @SIZES }, directory => "$area->{directory}/work", clients => [] }, $class;

	mkdir($self->{directory}) or die "could not create \"$self->{directory}\": $!\n";
	$self->set_variables(PATH => "$area->{bindir}:$ENV{PATH}", WORK => $self->{directory}, PGDATABASE => 'postgres');
	$self->write_file('http_password', HTTP_LOGIN . "\n");
	my $archiving = $self->configure_backups($area);
	my $cluster = $self->{cluster} = PgraftCluster->new(area => $area, ctl => 1, conf => <<"CONF" . $archiving);
autovacuum = off
max_connections = 400
max_replication_slots = 150
max_wal_size = 4GB
wal_level = logical
pgraft.max_store_size = 512MB
pgraft.http_listen_addresses = '127.0.0.1'
pgraft.http_password_file = '$self->{directory}/http_password'
CONF

	$cluster->form;
	$self->serve_http;
	$self->sql($_) for PgraftProxy::ROLE, 'CREATE ROLE staff', 'CREATE DATABASE drill OWNER client', "ALTER ROLE client LOGIN PASSWORD '@{[ PASSWORD ]}'",
	  "SELECT pgraft_kv_grant('key/', 'client', 'write')";
	$self->shell('pgraftctl repository setup -D $PGDATA') if $self->{has_backups};
	$self->set_variables(PASSFILE => $cluster->{passfile}, map { $_ => free_port() } qw(NEW_PORT NEW_RAFT_PORT));
	return $self;
}

sub DESTROY
{
	my ($self) = @_;
	local $? = 0;

	$self->end_sessions;
	return;
}

sub set_variables
{
	my ($self, %values) = @_;

	@ENV{ keys %values } = values %values;    ## no critic (RequireLocalizedPunctuationVars)
	return;
}

sub write_file
{
	my ($self, $name, @lines) = @_;

	unlink("$self->{directory}/$name");
	append("$self->{directory}/$name", join '', @lines);
	chmod(0600, "$self->{directory}/$name");
	return;
}

# Returns the servers' settings for archiving.  pgBackRest 2.55 is the first that knows PostgreSQL 18.
sub configure_backups
{
	my ($self, $area) = @_;
	my ($release) = `pgbackrest version 2>/dev/null; true` =~ /2\.(\d+)/;
	my ($major) = $area->config('version') =~ /(\d+)/;
	my $tool = 'pgbackrest --pg1-path="$PWD"';

	$self->{has_backups} = $release && ($major == 15 || $release >= 55);
	print "there is no pgBackRest for this PostgreSQL\n" if !$self->{has_backups};
	return '' if !$self->{has_backups};
	$self->write_file('pgbackrest.conf', "[global]\n", (map { "$_-path=$self->{directory}/$_\n" } qw(repo1 lock spool)),
		map { "$_\n" } qw(repo1-retention-full=1 repo1-bundle=y start-fast=y compress-type=lz4 log-level-file=off));
	$self->set_variables(PGBACKREST_CONFIG => "$self->{directory}/pgbackrest.conf", PGBACKREST_STANZA => 'main');
	return "archive_mode = on\narchive_command = '$tool archive-push %p'\nrestore_command = '$tool archive-get %f %p'\n";
}

sub serve_http
{
	my ($self) = @_;
	my $cluster = $self->{cluster};

	$cluster->node($_)->append_conf('pgraft.conf', 'pgraft.http_port = ' . $cluster->http_port($_)) for $cluster->ids;
	$self->settle;
	$self->shell('pgraftctl restart --rolling --yes');
	$self->settle;
	return;
}

# Waits until the cluster is stable, and points the variables of the steps at its members.
sub settle
{
	my ($self) = @_;
	my $cluster = $self->{cluster};
	my $primary = $self->{primary} = $cluster->wait_stable(seconds => SECONDS);
	my ($standby) = grep { $_ != $primary } $cluster->ids;
	my $node = $cluster->node($primary);

	delete $self->{connection};
	$self->set_variables(
		PRIMARY => $primary, PGHOST => $node->host, PGPORT => $node->port, PGDATA => $node->data_dir,
		STANDBY => $standby, STANDBY_PORT => $cluster->node($standby)->port, STANDBY_DATA => $cluster->node($standby)->data_dir,
		PGBACKREST_PG1_PATH => $node->data_dir, PGBACKREST_PG1_PORT => $node->port, PGBACKREST_PG1_SOCKET_PATH => $node->host);
	return;
}

# ----------------------------------------------------------------
# Steps
# ----------------------------------------------------------------

# Returns a function that runs a step, and dies if it fails.
sub prepare
{
	my ($self, $step) = @_;

	return sub { $self->settle } if $step eq 'settle';
	if ($step =~ /\$(INDEX|REVISION)/)
	{
		$self->set_variables(INDEX => $self->sql('SELECT pgraft_get_applied_index()'), REVISION => $self->sql('SELECT pgraft_kv_revision()'));
	}
	return sub { $self->shell($step) } if $step !~ /^[A-Z]+ /;
	$step =~ s/\$([A-Z_]+)/$ENV{$1}/g;
	if (my ($method, $path, $body) = $step =~ m{^([A-Z]+) (/\S*) ?(.*)})
	{
		return sub { $self->request($method, $path, $body) };
	}
	$self->sql('SELECT');

	# the client's work on many rows would hide the server's
	return sub { $self->sql($step =~ /^(SELECT|TABLE) / ? "SELECT count(q) FROM ($step) q" : $step) };
}

sub shell
{
	my ($self, $command) = @_;
	my $log = "$self->{directory}/step.log";

	unlink($log);
	succeeded($log, 'sh', '-c', "cd \$WORK && $command") or die "failed: $command\n" . substr(slurp($log), -2000) . "\n";
	return;
}

# Runs a statement in a session on the primary that stays, and returns its output.
sub sql
{
	my ($self, $statement) = @_;
	my (@lines, @errors);

	$self->{connection} //= PgraftSql->connect("$ENV{PGHOST}/.s.PGSQL.$ENV{PGPORT}", 'postgres', time() + SECONDS, \@errors) // die "@errors\n";
	$self->{connection}->execute($statement, time() + SECONDS, \@lines, \@errors) or die 'failed: ' . substr($statement, 0, 200) . "\n@errors\n";
	return join "\n", @lines;
}

# A health check may answer 503.  The body "as HTML" asks for the status page.
sub request
{
	my ($self, $method, $path, $body) = @_;
	my %options = $body eq 'as HTML' ? (head => "Accept: text/html\r\n") : $body ne '' ? (body => $body) : ();
	my $answer = $self->{cluster}->http($self->{primary}, $path, %options, method => $method, seconds => SECONDS, $method ne 'GET' ? (login => HTTP_LOGIN) : ());

	die "failed: $method $path\n$answer->{status} $answer->{text}\n" if $answer->{status} !~ ($method eq 'GET' ? qr/^(200|503)$/ : qr/^20/);
	return;
}

# ----------------------------------------------------------------
# Sizes
# ----------------------------------------------------------------

sub grow
{
	my ($self, %size) = @_;
	my $cluster = $self->{cluster};

	$self->end_sessions;
	for my $pair (grep { $_->[1][1] && $size{ $_->[0] } > $self->{size}{ $_->[0] } } pairs @SIZES)
	{
		my ($name, $kind) = @$pair;

		$kind->[1]->($self, $self->{size}{$name}, $size{$name});
	}
	$self->{size} = \%size;
	$self->write_cluster_file;
	$self->write_rules;
	$self->shell('pgraftctl hba edit --yes rules');
	$self->sql('CHECKPOINT');
	$self->settle;
	$cluster->query($_, 'CHECKPOINT') for $cluster->ids;
	$self->wait_archived;
	$self->open_sessions;
	return;
}

sub wait_archived
{
	my ($self) = @_;

	$self->{cluster}->wait_until('the archiver is idle',
		sub { $self->sql(q{SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name ~ 'ready$'}) == 0 }, SECONDS);
	return;
}

# The rows add epochs and recorded changes, too.
sub add_epochs
{
	my ($self, undef, $wanted) = @_;

	while ($self->sql('SELECT count(*) FROM pgraft_history') < min($wanted, 64))
	{
		$self->shell('pgraftctl switchover --yes');
		$self->settle;
	}
	return;
}

sub add_changes
{
	my ($self, undef, $wanted) = @_;

	$self->sql("SELECT pgraft_pause(), pgraft_resume() FROM generate_series((SELECT count(*) FROM pgraft_changes), $wanted - 1, 2)");
	return;
}

# Key 1234 is "key/12/1234", so each prefix has 100 keys.
sub add_keys
{
	my ($self, $present, $wanted) = @_;

	$self->sql("SELECT count(pgraft_kv_write(items)) FROM (SELECT jsonb_agg(jsonb_build_object('key', format('key/%s/%s', i / 100, i),"
		  . " 'value', repeat('v', 64))) FROM generate_series($present, $wanted - 1) i GROUP BY i / 1000) batches (items)");
	return;
}

sub add_leases
{
	my ($self, $present, $wanted) = @_;

	$self->sql("SELECT count(pgraft_lock('lock/' || i, 'holder', '1 day')) FROM generate_series($present, $wanted - 1) i");
	return;
}

# Runs a statement for each new number, in transactions whose locks fit.  It is a format() with that number.
sub repeat
{
	my ($self, $present, $wanted, $format) = @_;

	$self->sql("DO \$\$ BEGIN FOR i IN $present .. $wanted - 1 LOOP EXECUTE format(\$f\$$format\$f\$, i);"
		  . ' IF i % 500 = 0 THEN COMMIT; END IF; END LOOP; END $$');
	return;
}

# PostgreSQL tries the empty password on each verifier, so this one has a single iteration.
sub add_roles
{
	my ($self, $present, $wanted) = @_;
	my $verifier = $self->sql("SELECT rolpassword FROM pg_authid WHERE rolname = 'client'") =~ s/\d+:/1:/r;

	$self->repeat($present, $wanted, "CREATE ROLE role%s LOGIN PASSWORD '$verifier'");
	$self->repeat(ceil($present / 10), ceil($wanted / 10), 'GRANT staff TO role%s');
	return;
}

sub add_grants
{
	my ($self, $present, $wanted) = @_;

	$self->repeat($present, $wanted, q{SELECT pgraft_kv_grant('key/%1$s/', 'role%1$s', 'write')});
	return;
}

sub add_databases
{
	my ($self, $present, $wanted) = @_;

	$self->sql("CREATE DATABASE database$_ STRATEGY file_copy") for $present .. $wanted - 1;
	return;
}

sub add_tables
{
	my ($self, $present, $wanted) = @_;

	$self->repeat($present, $wanted, 'CREATE TABLE table%s AS SELECT 1 AS n');
	return;
}

# Each fourth is a permanent physical slot, and the others are logical.
sub add_slots
{
	my ($self, $present, $wanted) = @_;

	$self->sql("SELECT pg_create_logical_replication_slot('logical$_', 'pgoutput')") for grep { $_ % 4 } $present .. $wanted - 1;
	$self->shell('pgraftctl config set --yes pgraft.permanent_slots=' . join(',', map { "physical$_" } grep { $_ % 4 == 0 } 0 .. $wanted - 1));
	return;
}

sub network { my ($first, $n) = @_; return sprintf('%d.%d.%d.0/24', $first, $n / 256, $n % 256); }

# Returns pairs of a role and its networks.  One application has as many as the size says, and the others two.
sub applications
{
	my ($self) = @_;

	return pairs(wide => [ map { network(11, $_) } 1 .. $self->{size}{networks} ],
		map { ("role$_" => [ network(12, $_), network(13, $_) ]) } 1 .. $self->{size}{applications});
}

sub plain_rules
{
	my ($self) = @_;

	return map { "host database$_ person$_ @{[ network(10, $_) ]} " . ($_ % 10 ? 'scram-sha-256' : 'reject') } 1 .. $self->{size}{rules};
}

sub write_cluster_file
{
	my ($self) = @_;

	$self->write_file('cluster.conf', map { "$_\n" } 'cluster = shop', "members = 'db1=10.77.0.1, db2=10.77.0.2, db3=10.77.0.3'", 'backup = none',
		(map { "hba = '$_'" } $self->plain_rules),
		map { "applications.$_->[0].networks = '@{[ join ', ', @{ $_->[1] } ]}'" } $self->applications);
	return;
}

# The rules are those that "apply" derives from the cluster file, for members and a proxy on this machine.
sub write_rules
{
	my ($self) = @_;
	my @rules = $self->plain_rules;

	for my $application ($self->applications)
	{
		my ($role, $networks) = @$application;

		push @rules, (map { "host $role $role $_ scram-sha-256 # pgraft: client network" } @$networks),
		  "host $role $role 127.0.0.1/32 scram-sha-256", "host all $role all reject";
	}
	$self->write_file('rules', map { "$_\n" } @rules, 'host all client,pgraft_proxy 127.0.0.1/32 scram-sha-256');
	return;
}

# Starts a proxy, and idle clients: half of them there, and half on the primary.
sub open_sessions
{
	my ($self) = @_;
	my $each = ceil($self->{size}{sessions} / 2);
	my $login = 'user=client password=' . PASSWORD;

	$self->{proxy} = PgraftProxy->new(from => "127.0.0.1:$ENV{PGPORT}", log => "$self->{directory}/proxy.log", more_ports => ['http']);
	$self->set_variables(PROXY => $self->{proxy}->connection('write', $login), DIRECT => "host=127.0.0.1 $login",
		PROXY_HTTP => "127.0.0.1:$self->{proxy}{ports}{http}");
	$self->{cluster}->wait_until('the proxy serves', sub { $self->{proxy}->ask('write', $login) eq 'client' }, SECONDS);
	$self->write_file('idle.sql', "SELECT 'idle';\n\\sleep 1000 s\n");
	$self->{clients} =
	  [ map { spawn("$self->{directory}/clients.log", 'pgbench', '-n', '-f', "$self->{directory}/idle.sql", '-c', $each, $_) } @ENV{qw(PROXY DIRECT)} ];
	$self->{cluster}->wait_until('the clients have logged in',
		sub { $self->sql(q{SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT .idle'}) == 2 * $each }, SECONDS);
	return;
}

sub end_sessions
{
	my ($self) = @_;

	for my $pid (splice @{ $self->{clients} })
	{
		kill('KILL', $pid);
		waitpid($pid, 0);
	}
	delete $self->{proxy};
	return;
}

1;
