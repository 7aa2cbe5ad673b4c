# Alerts for Prometheus.  docs/monitoring.md says how to use them.
#
# Each alert has an annotation "action", which says what to do.  A cluster is the label "scope".
groups:
  - name: pgraft
    rules:
      # a server that restarts again and again counts from its last start
      - alert: PgraftNoPrimary
        expr: min by (scope) (pgraft_without_primary_seconds) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.scope }} has no primary
          description: Applications cannot write. A failover takes less than 2 seconds, so something prevents it.
          action: Run "pgraftctl status" on each member. Below the table it lists the problems, each with a way to solve it.

      - alert: PgraftNoMajority
        expr: max by (scope) (pgraft_majority) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: No member of cluster {{ $labels.scope }} hears a majority
          description: Without a majority there is no primary, and the key-value store accepts nothing.
          action: Start the missing members, or repair the network between them. If a majority is lost for good, see "pgraftctl recover".

      # after a day Prometheus has forgotten the cluster
      - alert: PgraftNoMetrics
        expr: group by (scope) (max_over_time(pgraft_majority[1d])) unless group by (scope) (pgraft_majority)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No member of cluster {{ $labels.scope }} answers Prometheus
          description: All servers are down, or Prometheus does not reach them. No other alert of this cluster can fire.
          action: Look whether the servers run, and whether Prometheus reaches the port "pgraft.http_port".

      - alert: PgraftCommitsWait
        expr: max by (scope) (pgraft_commits_waiting) > 0 and sum by (scope) (patroni_postgres_streaming) < max by (scope) (pgraft_sync_standbys)
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: Commits in cluster {{ $labels.scope }} wait for missing standbys
          description: Fewer standbys follow the primary than must have each transaction.
          action: Start the missing standbys. With pgraft.synchronous_mode = 'quorum' on the primary, commits wait for fewer standbys.

      - alert: PgraftMemberMissing
        expr: max by (scope, member) (pgraft_member_up and on (scope, name) pgraft_leader == 1) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.scope }} does not answer
          description: The leader of the consensus has not heard from this member for a minute.
          action: Start the server. If its machine is lost, run "pgraftctl join" with its --node-id on a new one.

      # nobody misses a server that was removed, or whose cluster was replaced
      - alert: PgraftMemberStopped
        expr: pgraft_consensus_running == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Server {{ $labels.name }} runs, but takes no part in cluster {{ $labels.scope }}
          description: It has failed, was removed, has lost its consensus directory, or belongs to a cluster that was replaced.
          action: Run "pgraftctl status" on that server. It names the cause, and a way to solve it.

      # a member without a majority counts only itself
      - alert: PgraftNoSpareMember
        expr: min by (scope) (pgraft_members_may_fail and pgraft_majority == 1) < 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.scope }} can lose no further member
          description: The next loss of a member can stop all writes.
          action: Start the missing members. A cluster of fewer than three members needs another one, for which a witness is enough.

      - alert: PgraftProblem
        expr: pgraft_problem > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Member {{ $labels.name }} of cluster {{ $labels.scope }} has the problem "{{ $labels.kind }}"
          description: The server has found this problem itself.
          action: Run "pgraftctl status", or read the view pgraft_health. Both say how to solve the problem.

      - alert: PgraftPaused
        expr: max by (scope) (patroni_is_paused and pgraft_epoch) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.scope }} has been in maintenance for an hour
          description: During maintenance there is no failover.
          action: Run "pgraftctl resume" when the maintenance is over.

      - alert: PgraftStandbyDoesNotFollow
        expr: patroni_postgres_streaming == 0 and patroni_replica == 1 and pgraft_without_primary_seconds == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Standby {{ $labels.name }} of cluster {{ $labels.scope }} receives no WAL from the primary
          description: Its data grows old, and no commit can rely on it.
          action: Run "pgraftctl status" on that server. It says whether the standby must be repaired, and how.

      - alert: PgraftStandbyLags
        expr: max by (scope, member) (pgraft_standby_replay_lag_bytes) > 100e6
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Standby {{ $labels.member }} of cluster {{ $labels.scope }} lags behind
          description: For 5 minutes queries on this standby have not seen the newest 100 MB of WAL.
          action: Run "pgraftctl status". Look for long queries on the standby, and for a slow disk or network.

      - alert: PgraftStoreFull
        expr: max by (scope) (pgraft_store_bytes / pgraft_store_limit_bytes) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The key-value store of cluster {{ $labels.scope }} is more than 80 % full
          description: A full store refuses puts.
          action: Delete keys, or raise pgraft.max_store_size on all members.

      - alert: PgraftCertificateExpires
        expr: pgraft_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: The certificate "{{ $labels.certificate }}" of member {{ $labels.name }} in cluster {{ $labels.scope }} expires in less than 14 days
          description: Members and clients refuse an expired certificate. An expired list of revoked certificates lacks those that were revoked later.
          action: Replace the file on that member, and run "SELECT pg_reload_conf()" there.
