# Copyright (c) 2026, pgraft contributors

# The members really log in to each other.  Whatever breaks the path to a standby, a switchover to it is
# refused with that cause, health has one finding, and its hint cures it.  The logins leave no trace while they
# work, and count as unknown at a slow server.  A primary whose large packets vanish is replaced.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftNamespaces;
use PgraftServer;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $FINDINGS = "FROM pgraft_health_findings() WHERE code IN ('logins_refused', 'unreached')";
my $CODES = "SELECT coalesce(string_agg(DISTINCT code, ','), '') $FINDINGS";
my $AS_PGRAFTCTL = "SET application_name = 'pgraftctl';";
my @LARGE = qw(-m length --length 1000:65535);

my $directory = $PostgreSQL::Test::Utils::tmp_check;
my $sockets = PostgreSQL::Test::Utils::tempdir_short();
my $cluster = PgraftCluster->new(ctl => 1, network => 1, nodes => 0, directory => $directory,
	conf => "pgraft.commit_alone = on\nlog_replication_commands = on\nshared_buffers = 16MB\n");

END
{
	local $? = 0;
	$cluster->shut_down if $cluster && $cluster->{owner} == $$;
}

for my $id (1 .. 3)
{
	$cluster->{nodes}{$id} = PgraftServer->at(data => "$directory/server$id", host => $sockets, port => free_port(), foreign => 1);
	$cluster->connect_to_network($id, $cluster->node($id));
}
$cluster->{wanted} = 3;
$cluster->form;
$cluster->expect_failovers(switchover => 1, unreachable => 1);
$cluster->wait_stable(primary => 1);
my $port = $cluster->node(2)->port;
my $saved;

# Each row breaks the path from member 3 to member 2 at least, and tells no server.  Without {repair}, the
# statement in the hint is the cure.
my @faults = (
	{
		name => 'a rule', cause => qr/node2 refuses the replication logins of (?:node\d|the other members).*pg_hba\.conf/, found => 1,
		break => sub { rewrite(data_file(2, 'pg_hba.conf'), sub { "host replication all all reject\n$_" }); reload(2) },
		repair => sub { rewrite(data_file(2, 'pg_hba.conf'), sub { $saved }) }
	},
	{
		name => 'a password', cause => qr/node3 cannot log in to .*node2, because its password is wrong/, found => 1,
		break => sub { rewrite(passfile(3), sub { s/$/wrong/gmr }) },
		repair => sub { rewrite(passfile(3), sub { $saved }) }
	},
	{
		name => 'an expiry', cause => qr/node3 cannot log in to .*node2, because its password has expired/, found => 1,
		break => sub { change_role("$AS_PGRAFTCTL ALTER ROLE pgraft_node3 VALID UNTIL '2001-01-01'") }
	},
	{
		name => 'a revoked group', cause => qr/node3 cannot log in to .*node2, because its role does not belong/, found => 1,
		break => sub { change_role('REVOKE pgraft_replication FROM pgraft_node3') }
	},
	{
		name => "the primary's own group", cause => qr/node1 cannot log in to .*node2.*because its role does not belong/, found => 1,
		break => sub {
			change_role('REVOKE pgraft_replication FROM pgraft_node1');
			$cluster->eventually_is(1, $CODES, 'logins_refused', 'a change of a role is checked without a switchover');
		}
	},
	{
		name => 'a revoked privilege', cause => qr/node3 cannot log in to .*node2, because its role .* lacks/, found => 1,
		break => sub { change_role("$AS_PGRAFTCTL ALTER ROLE pgraft_node3 NOREPLICATION") }
	},
	{
		name => 'a certificate', cause => qr/node2 has no working TLS with node\d.*certificate/, found => 1,
		break => \&use_foreign_certificate,
		repair => sub { $cluster->query(2, "ALTER SYSTEM RESET $_") for qw(ssl_cert_file ssl_key_file) }
	},
	{
		name => 'a firewall', cause => qr/node2 does not answer node3 on its PostgreSQL port/, code => 'unreached',
		break => sub { drop(2, '--dport', $port, PgraftNamespaces::sent_by(3)) }, repair => sub { $cluster->heal }
	},
	{
		name => 'a firewall that passes the handshake', cause => qr/node2 does not answer node3 on its PostgreSQL port/, code => 'unreached',
		break => sub { drop(2, '--dport', $port, qw(--tcp-flags PSH PSH), PgraftNamespaces::sent_by(3)) }, repair => sub { $cluster->heal }
	},
	{
		name => 'large packets to the server', cause => qr/node2 loses large packets on the network path to node3/, found => 1,
		break => sub { drop(2, '--dport', $port, @LARGE, PgraftNamespaces::sent_by(3)) }, repair => sub { $cluster->heal }
	},
	{
		name => 'large packets from the server', cause => qr/node2 loses large packets on the network path to node3/, found => 1,
		break => sub { drop(3, '--sport', $port, qw(-m length --length 1490:65535), PgraftNamespaces::sent_by(2)) },
		repair => sub { $cluster->heal }
	});

PgraftNamespaces::run(PgraftNamespaces::inside($_, qw(ip link set eth0 gso_max_segs 1))) for $cluster->ids;
leave_no_trace();
try_fault($_) for @faults;
slow_server();
lose_large_packets_of_primary();
done_testing();

sub data_file { my ($id, $name) = @_; return $cluster->node($id)->data_dir . "/$name"; }
sub passfile { my ($id) = @_; return ($cluster->query($id, 'SHOW primary_conninfo') =~ /passfile='?([^' ]+)/)[0]; }
sub reload { my ($id) = @_; return $cluster->query($id, 'SELECT pg_reload_conf()'); }
sub drop { my ($id, @match) = @_; return $cluster->{network}->drop($id, qw(-p tcp), @match); }
sub refusal { my ($from, $to) = @_; return ($cluster->try_query($from, "SELECT pgraft_switchover($to)"))[2]; }

sub change_role
{
	my ($statements) = @_;

	$cluster->query(1, $statements);
	return $cluster->wait_replayed;
}

# Changes a file in place, and keeps its old text in $saved.
sub rewrite
{
	my ($file, $change) = @_;
	local $_ = slurp_file($file);
	my $text = $change->();

	$saved = $_;
	truncate($file, 0) or die "could not truncate \"$file\": $!";
	return append_to_file($file, $text);
}

# The consensus workers keep their certificates.
sub use_foreign_certificate
{
	my %file = map { $_ => data_file(2, "foreign.$_") } qw(cert key);

	system_or_bail(qw(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=foreign -keyout),
		$file{key}, '-out', $file{cert});
	chmod(0600, $file{key});
	$cluster->query(2, "ALTER SYSTEM SET ssl_${_}_file = '$file{$_}'") for keys %file;
	return reload(2);
}

sub leave_no_trace
{
	my %logged = map { $_ => -s $cluster->node($_)->logfile } $cluster->ids;

	$cluster->query(2, 'ALTER SYSTEM SET log_connections = on');
	reload(2);
	$cluster->eventually_logs(2, qr/authorized: user=pgraft_node$_ application_name=pgraft fitness probe SSL enabled/,
		"member $_ logs in to a standby after its reload", $logged{2}) for 1, 3;
	$cluster->query(2, 'ALTER SYSTEM RESET log_connections');
	reload(2);
	unlike(slurp_file($cluster->node($_)->logfile, $logged{$_}), qr/FATAL|INFO|replication command|could not|cannot log in/,
		"the logins leave no other trace in the log of member $_") for $cluster->ids;
	is($cluster->query(1, $CODES), '', 'they give no finding');
	return;
}

sub try_fault
{
	my ($row) = @_;
	my $name = $row->{name};

	$row->{break}->();
	like(refusal(1, 2), qr/55000.*member 2 is unfit.*$row->{cause}/s, "$name: a switchover is refused with the cause");
	$cluster->eventually_is(1, $CODES, $row->{code} // 'logins_refused', "$name: health has the code");
	like($cluster->query(1, "SELECT count(*) || ' node' || min(node_id) || ' ' || min(detail) $FINDINGS"), qr/^1 .*$row->{cause}/,
		"$name: one finding has the cause") if $row->{found};
	unlike($cluster->query(1, q{SELECT set_config('pgraft.health_summary', 'on', true)}), qr/\A\z|tolerates/, "$name: the summary promises no tolerance") if $row->{found};
	if ($row->{repair})
	{
		$row->{repair}->();
		reload($_) for 2, 3;
	}
	else
	{
		$cluster->query(1, $cluster->query(1, "SELECT hint $FINDINGS") =~ /^Run "(.*)" on the primary/);
	}
	$cluster->eventually_is(1, $CODES, '', "$name: the cure ends the finding");
	return;
}

# A login takes longer than the members wait.
sub slow_server
{
	$cluster->query(2, 'ALTER SYSTEM SET pre_auth_delay = 9');
	reload(2);
	is($cluster->query(3, 'SELECT pgraft_switchover(2)'), 2, 'a server that is slow to answer stays fit');
	$cluster->query(2, 'ALTER SYSTEM RESET pre_auth_delay');
	reload(2);
	$cluster->wait_stable(primary => 2, repair => 1);
	return;
}

# It may commit alone, so only the failed logins make it resign.
sub lose_large_packets_of_primary
{
	$cluster->set_timers(stall => '2s');

	# a standby sends only small packets
	drop(2, '--dport', $port, @LARGE);
	reload(2);
	$cluster->eventually_is(1, "SELECT string_agg(node_id || ' ' || detail, ',') ~ '^2 .*large packets.*node1 and node3' $FINDINGS", 't',
		'health blames a primary whose large packets are lost');
	is($cluster->query(2, "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'port_unreachable'"), 0,
		'it is not unreachable while its standbys stream');
	drop($_, '--sport', $port, @LARGE, PgraftNamespaces::sent_by(2)) for 1, 3;
	ok(!($cluster->try_query(2, "SELECT pg_logical_emit_message(true, '', repeat('x', 20000))"))[0], 'a large commit is not acknowledged');
	my $new = $cluster->wait_primary(not => 2);

	is($cluster->query($new, 'SELECT cause FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), 'unreachable',
		'it is replaced once replication has stopped, too');
	return;
}
