# PgraftCluster/Ha.pm
#
# Methods of PgraftCluster: members in HA mode, their roles, and waiting for their replication.

package PgraftCluster::Ha;

use strict;
use warnings FATAL => 'all';

use PgraftSql;
use PgraftSystem qw(append slurp);
use Test::More;
use Time::HiRes ();

# The first member has the database, and so has what its clones will have.
sub make_first_member
{
	my ($self) = @_;
	my $node = $self->{nodes}{1} = $self->place(1);

	$node->init($self->{small} ? 'ha_small' : 'ha', allows_streaming => 1);

	# "fsync = off" is not healthy, and a client that gave up while its commit waits keeps its connection
	$node->append_conf('postgresql.conf', "fsync = on\nshared_preload_libraries = 'pgraft'\nlog_statement = none\nmax_connections = 100\n");
	$self->configure(1);
	return;
}

# Adds what differs between members, after what a backup brought along.
sub configure
{
	my ($self, $id, $conf) = @_;
	my $node = $self->node($id);

	$self->{ports}{$id} ||= PgraftSystem::free_port();
	$self->set_clock($id, 0) if $self->{clocks};
	$self->make_disk($id, $node) if $self->{disk_faults} && !$self->{disk}{$id};
	$node->configure_socket(<<"CONF");
pgraft.mode = 'ha'
pgraft.node_id = $id
pgraft.address = '$node->{address}'
pgraft.port = $self->{ports}{$id}
pgraft.postgres_address = '@{[ $self->{network} ? $node->{address} : $node->host ]}'
primary_conninfo = 'application_name=node$id'
max_worker_processes = 16
@{[ $self->timers_conf ]}$self->{conf}
CONF
	$node->append_conf('postgresql.conf', $self->tls_conf("node$id")) if $self->{tls};
	if ($self->{network})
	{
		$node->append_conf('postgresql.conf', "listen_addresses = '$node->{address}'\nwal_receiver_timeout = 5s\nwal_sender_timeout = 5s");
		$node->append_conf('pg_hba.conf', "host all all 10.77.0.0/24 trust\nhost replication all 10.77.0.0/24 trust\n");
	}
	$node->append_conf('postgresql.conf', $conf) if defined $conf;
	$node->append_conf('postgresql.conf', "include_if_exists = 'pgraft.auto.conf'\n");
	$node->append_conf('postgresql.conf', $self->http_conf($id)) if $self->{serves_http};
	return;
}

# Starts the first member, adds the others, and waits until the cluster is stable.
sub form_ha
{
	my ($self) = @_;
	local $PgraftSql::kept = $PgraftSql::kept || {};

	$self->start_node(1);
	$self->query(1, 'SELECT pgraft_init()');
	$self->wait_primary;
	$self->age_first_server;
	$self->join_member($_) for 2 .. $self->{wanted};
	$self->wait_stable;
	return;
}

# A new server from a backup of the primary, started and added.
sub join_member
{
	my ($self, $id, %options) = @_;
	local $PgraftSql::kept = $PgraftSql::kept || {};
	my $primary = $self->wait_primary;
	my $source = $self->node($primary);
	my $node = $self->place($id);
	my $name = $node->{name};

	$source->backup($name);
	rename($source->backup_dir . "/$name", $node->data_dir) or die "could not take the backup: $!";
	unlink($node->data_dir . '/pgraft.auto.conf');

	# as pgraftctl does, or an old member at a new port would be taken for a copy
	unlink($node->data_dir . '/pgraft.places');
	$self->{nodes}{$id} = $node;
	$self->configure($id, $options{conf});
	$self->start_node($id);
	$self->add($primary, $id) if !$options{known};
	$self->wait_streaming($id);
	return $node;
}

# A server that takes part in the consensus and has none of the data; it is not
# among those that ids() gives.
sub add_witness
{
	my ($self, $id) = @_;
	my $witness = $self->make_node($id);

	$self->start_node($id);
	delete $self->{nodes}{$id};
	$self->query(1, "SELECT pgraft_add_node($id, '@{[ $self->address($id) ]}', $self->{ports}{$id}, role => 'witness')");
	$self->wait_until('the witness is a member',
		sub { ($self->ask(1, "SELECT count(*) FROM pgraft_get_nodes() WHERE node_id = $id AND role = 'witness'") // 0) == 1 });
	return $witness;
}

# ----------------------------------------------------------------
# Who is what
# ----------------------------------------------------------------

# The id of the server that accepts writes; $options{not} is not meant.
sub wait_primary
{
	my ($self, %options) = @_;
	my $not = $options{not} || 0;

	return $self->wait_until(
		'there is a primary',
		sub {
			for my $id (grep { $_ != $not } $self->awake)
			{
				return $id if ($self->ask($id, 'SELECT pgraft_is_primary() AND NOT pg_is_in_recovery()') // '') eq 't';
			}
			return 0;
		},
		$options{seconds});
}

# Gives the leadership to the primary, which the cluster does only after a while.  Until then
# a standby that falls silent may be the leader, and take the primary's lease with it.
sub let_primary_lead
{
	my ($self) = @_;

	$self->wait_until(
		'the primary leads',
		sub {
			my $primary = $self->wait_primary;

			return 1 if ($self->ask($primary, 'SELECT pgraft_is_leader()') // '') eq 't';
			$self->ask($primary, "SELECT pgraft_transfer_leadership($primary)");
			return 0;
		});
	return;
}

# A change of a timeout forgives all backoff steps.  An older release has neither.
sub reset_backoff
{
	my ($self, $primary) = @_;

	for my $change ("SET pgraft.stall_timeout = '11s'", 'RESET pgraft.stall_timeout')
	{
		$self->ask($primary, "ALTER SYSTEM $change") // return;
		$self->query($primary, 'SELECT pg_reload_conf()');
		Time::HiRes::sleep(0.5);
	}
	return;
}

# Waits until these servers (all that are awake) have replayed what the primary has written.
sub wait_replayed
{
	my ($self, @ids) = @_;

	return $self->wait_replayed_from($self->wait_primary, @ids ? @ids : $self->awake);
}

sub wait_replayed_from
{
	my ($self, $primary, @ids) = @_;
	my $lsn = $self->wait_until("server $primary names the end of its WAL", sub { $self->ask($primary, 'SELECT pg_current_wal_lsn()') });

	for my $id (@ids)
	{
		$self->wait_until("server $id has replayed $lsn",
			sub { ($self->ask($id, "SELECT NOT pg_is_in_recovery() OR pg_last_wal_replay_lsn() >= '$lsn'") // '') eq 't' });
	}
	return;
}

# Waits until these servers have recorded an acknowledged commit that ends after $lsn.
sub wait_recorded
{
	my ($self, $primary, $lsn, @ids) = @_;

	for my $id (@ids)
	{
		my $file = $self->node($id)->data_dir . '.pgraft/position';

		$self->wait_until(
			"server $id has recorded a commit after $lsn",
			sub {
				my ($end) = slurp($file) =~ /^acknowledged .* lsn (\S+)$/m;

				return $end && $self->query($primary, "SELECT pg_lsn '$end' > '$lsn'") eq 't';
			});
	}
	return;
}

# Returns whether a server streams from the primary, or from the relay of its standby site.
sub streams
{
	my ($self, $id) = @_;
	my $cascaded = $self->{standby_sites} ? " UNION SELECT 1 FROM pgraft_cascaded_standbys() WHERE node_id = $id" : '';

	return $self->ask($self->wait_primary, "SELECT 1 FROM pg_stat_replication WHERE application_name = 'node$id' AND state = 'streaming'$cascaded");
}

sub wait_streaming
{
	my ($self, $id) = @_;

	$self->wait_until("server $id follows the primary", sub { $self->streams($id) });

	# a server that was demoted receives WAL before it lets clients in
	$self->wait_until("server $id accepts connections", sub { ($self->try_query($id, 'SELECT 1', 10))[2] !~ /the database system is/ })
	  if $self->node($id) && !$self->{frozen}{$id};
	return 1;
}

# the pid of its walreceiver, once there is one
sub walreceiver
{
	my ($self, $id) = @_;

	return $self->wait_until("server $id receives",
		sub { $self->ask($id, "SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'") });
}

# ----------------------------------------------------------------
# Steps
# ----------------------------------------------------------------

# From now on a server takes none of these steps (pgraft.developer_pause_at);
# without any it continues.
sub pause_at
{
	my ($self, $id, @steps) = @_;
	my $node = $self->node($id);
	my $steps = join(', ', @steps);

	$self->{logged}{$id} = -s $node->logfile;
	$node->append_conf('postgresql.conf', "pgraft.developer_pause_at = '$steps'\n");
	return if !defined $node->pid;
	kill('HUP', $node->pid);
	$self->wait_until("server $id reads its settings",
		sub { ($self->ask($id, 'SHOW pgraft.developer_pause_at') // '-') eq $steps });
	return;
}

# until one of these servers is held up before that step; returns its id
sub wait_paused
{
	my ($self, $step, @ids) = @_;

	return $self->wait_until(
		"a server pauses before the step \"$step\"",
		sub {
			my @paused = grep { $self->node($_)->log_content($self->{logged}{$_}) =~ /pauses before the step "$step"/ } @ids;
			return @paused ? $paused[0] : 0;
		});
}

# Until these servers are sealed in an epoch newer than $epoch: what lies in the
# sockets of stopped receivers is lost then.
sub wait_sealed
{
	my ($self, $epoch, @ids) = @_;

	for my $id (@ids)
	{
		$self->wait_until("server $id is sealed in a newer epoch",
			sub { ($self->ask($id, "SELECT epoch > $epoch AND own_role = 'sealed' FROM pg_stat_pgraft_ha") // '') eq 't' });
	}
	return;
}

# Until the epoch is newer than $epoch and the document's phase is one of these.
sub wait_phase
{
	my ($self, $id, $epoch, @phases) = @_;
	my $phases = join(', ', map { "'$_'" } @phases);

	$self->wait_until("server $id knows of a phase of " . join(' or ', @phases) . " after epoch $epoch",
		sub { ($self->ask($id, "SELECT epoch > $epoch AND phase IN ($phases) FROM pg_stat_pgraft_ha") // '') eq 't' });
	return;
}

# ----------------------------------------------------------------
# The stable cluster
# ----------------------------------------------------------------

# Waits until the cluster is stable, and returns the id of its primary.  Stable means:
#	- All members know one epoch and one sync set, and no change of either is pending.
#	- The standbys vote, stream, count for commits, and have replayed what the primary had written.
#	- The checkpoint after the promotion is complete.  Before it, the primary would restart as a fenced primary.
#	- No member awaits a repair.
# It ends the reports of an aged cluster, which block replay.
# Options:
#	primary		the server that must be the primary.
#	standbys	the standbys that must take part, by default all other servers that are awake.
#	repair		rewinds or clones the servers that need it, as their owner would.
#	seconds		the deadline.
sub wait_stable
{
	my ($self, %options) = @_;
	local $PgraftSql::kept = $PgraftSql::kept || {};
	my ($primary, @standbys, $obstacle);

	$self->end_reports;
	$self->wait_until(
		sub { "the cluster is stable: $obstacle" },
		sub {
			$primary = $options{primary} || $self->wait_primary(seconds => $options{seconds});
			@standbys = grep { $_ != $primary } $options{standbys} ? @{ $options{standbys} } : $self->awake;
			$self->repair_if_needed($_) for $options{repair} ? @standbys : ();
			return !($obstacle = $self->instability($primary, @standbys));
		},
		$options{seconds});
	$self->wait_replayed_from($primary, @standbys);
	$self->read_history($primary);
	return $primary;
}

# Returns what keeps these servers from being a stable cluster now, or ''.  Replay is left to the caller.
sub instability
{
	my ($self, $primary, @standbys) = @_;
	my $standbys = "'{" . join(',', @standbys) . "}'::int[]";
	my $near = "'{" . join(',', $self->near_members($primary, @standbys)) . "}'::int[]";
	my $view = <<"SQL";
SELECT epoch, sync_generation FROM pg_stat_pgraft_ha
WHERE phase = 'steady' AND primary_id = $primary AND switchover_from IS NULL
	AND next_sync_members IS NULL AND $near <@ coalesce(sync_members, '{}')
	AND $near <@ ARRAY(SELECT node_id FROM pgraft_get_nodes() WHERE role = 'voter')
	AND $standbys <@ ARRAY(SELECT node_id FROM pgraft_ha_member_list() WHERE state = 'streaming')
SQL

	# A member that is away stays in the sync set for a while, and then a change begins.
	my $agreed = $self->ask($primary, $view . <<'SQL') or return "server $primary is no primary with a settled sync set of (@standbys)";
	AND accepts_writes AND NOT EXISTS (
		SELECT FROM pgraft_ha_member_list() WHERE synchronous AND role = 'standby' AND name NOT IN (
			SELECT application_name FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'))
SQL

	for my $id (@standbys)
	{
		return "server $id does not share the view of server $primary" if ($self->ask($id, "$view AND own_role = 'standby'") // '') ne $agreed;
	}
	return lstat($self->node($primary)->data_dir . '.pgraft/promotion') ? "the promotion of server $primary is not complete" : '';
}

# Rewinds or clones a server if it says that it needs that.
sub repair_if_needed
{
	my ($self, $id) = @_;

	return if ($self->ask($id, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') !~ /^(rewind|reclone)$/;
	return $self->{ctl} ? $self->rejoin($id) : $self->follows_or_rewound($id);
}

# A primary that had WAL which nobody else has must be rewound: pgraftctl does it.  Returns
# which it was.
sub follows_or_rewound
{
	my ($self, $id) = @_;
	my $role = '';
	local $PgraftSql::kept = $PgraftSql::kept || {};

	$self->wait_until(
		"server $id follows or must be rewound",
		sub {
			$role = $self->ask($id, "SELECT own_role FROM pg_stat_pgraft_ha") // '';
			return 1 if $role eq 'rewind' || $role eq 'reclone';
			return 0 if $role ne 'standby';
			return $self->streams($id);
		});
	return $role if $role eq 'standby';
	note("server $id has WAL that nobody else has: $role");
	$self->node($id)->stop('fast');
	my $conf = $self->node($id)->data_dir . '/postgresql.conf';
	my $settings = slurp($conf);
	PostgreSQL::Test::Utils::command_ok([ 'pgraftctl', 'rejoin', '--yes', '--no-start', '-D', $self->node($id)->data_dir ],
		"server $id is made to fit again");

	# it lies in the data directory, so pg_rewind brings the other server's
	unlink($conf);
	append($conf, $settings);
	$self->start_node($id);
	$self->wait_streaming($id);
	return $role;
}

# Repairs the cluster, and tests that all servers have the same rows, which agree with the writers' record.
sub check_same_rows
{
	my ($self, $what, @record) = @_;
	local $PgraftSql::kept = $PgraftSql::kept || {};

	$self->wait_stable(repair => 1, standbys => [ $self->ids ]);
	$self->check_rows($what, @record);
	my %rows;
	$rows{ $self->query($_, "SELECT count(*), md5(string_agg(w::text, ' ' ORDER BY name)) FROM writes w") } = $_ for $self->ids;
	is(scalar keys %rows, 1, "$what: all servers have the same rows") or diag(join("\n", %rows));
	return;
}

1;
