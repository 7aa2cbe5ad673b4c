# Alerts for Prometheus.  docs/operate/monitoring.md says how to use them.
#
# Each alert has an annotation "action", which says what to do, and a "runbook_url", which leads to its
# section of the manual that the package installs.  A cluster is the label "scope".
# The server decides what is a problem.  These rules only say how long it may last.
groups:
  - name: pgraft
    rules:
      - alert: PgraftNoPrimary
        expr: min by (scope) (pgraft_health_status{check="primary"}) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.scope }} has no primary
          description: Applications cannot write. A failover would be over by now, so something prevents it.
          action: Run "pgraftctl status" on each member. Below the table it lists the problems, each with a way to solve it.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#there-is-no-primary

      - alert: PgraftNoMajority
        expr: min by (scope) (pgraft_health_status{check="leader"}) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: No member of cluster {{ $labels.scope }} hears a majority
          description: Without a majority there is no primary, and the key-value store accepts nothing.
          action: Start the missing members, or repair the network between them. If a majority is permanently lost, see "pgraftctl recover".
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#no-quorum-the-cluster-has-no-leader

      # after a day Prometheus has forgotten the cluster
      - alert: PgraftNoMetrics
        expr: group by (scope) (max_over_time(pgraft_majority[1d])) unless group by (scope) (pgraft_majority)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No member of cluster {{ $labels.scope }} answers Prometheus
          description: All servers are down, or Prometheus does not reach them. No other alert of this cluster can fire.
          action: Check whether the servers are running, and whether Prometheus reaches the port "pgraft.http_port".
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#no-member-answers-prometheus

      - alert: PgraftCommitsWait
        expr: max by (scope) (pgraft_health_finding{code="commits_wait"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: Commits in cluster {{ $labels.scope }} wait for standbys
          description: Too few standbys confirm the transactions of the primary.
          action: Start or repair the standbys. To accept a single copy of each commit until one is back, run pgraftctl commit-alone.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#commits-hang

      # The alerts above page for three of the checks.  A member that is cut off finds the fault tolerance
      # critical although the cluster works, so all members must agree on that check.
      - alert: PgraftCriticalProblem
        expr: >-
          max by (scope, member, check, code) (pgraft_health_finding == 2)
          unless on (scope, check) (pgraft_health_status{check=~"primary|leader|waiting commits"}
          or pgraft_health_status{check="fault tolerance"} < 2)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The check "{{ $labels.check }}" of cluster {{ $labels.scope }} is critical with {{ $labels.code }} {{ $labels.member }}
          description: Data or availability is at risk, for example from a split brain, damaged data, a gap in the archive or a nearly full disk.
          action: Run "pgraftctl status", on the named member if there is one. It says how to solve the problem.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-health-check-reports-a-problem

      - alert: PgraftMemberMissing
        expr: max by (scope, member) (pgraft_health_finding{code=~"member_down|consensus_unreachable|primary_silent_paused"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.scope }} does not answer
          description: The other members have not heard from this member for a minute.
          action: Start the server. If its machine is lost, apply its bundle on a new one, or without a cluster file run "pgraftctl join" with its --node-id.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-member-is-down

      # nobody misses a server that was removed, or whose cluster was replaced
      - alert: PgraftMemberStopped
        expr: max by (scope, name) (pgraft_health_finding{check="worker"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Server {{ $labels.name }} runs, but takes no part in cluster {{ $labels.scope }}
          description: It has failed, was removed, has lost its consensus directory, or belongs to a cluster that was replaced.
          action: Run "pgraftctl status" on that server. It names the cause, and a way to solve it.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-member-runs-but-does-not-participate

      - alert: PgraftNoSpareMember
        expr: max by (scope) (pgraft_health_finding{code=~"no_spare_member|no_candidate|too_few_members"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.scope }} can lose no further member
          description: The next loss of a member can stop all writes.
          action: Start the missing members. A cluster of fewer than three members needs another one, for which a witness is enough.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-member-is-down

      - alert: PgraftProblem
        expr: >-
          max by (scope, member, check, code) (pgraft_health_finding{
          check!~"worker|leader|primary|fence|members|fault tolerance|waiting commits|key-value store|failover time|flapping|replication lag|restore test",
          code!~"members_unknown|certificate|authority|crl|server_certificate|cluster_paused|behind|role_changes|no_wal.*|needs_rejoin|needs_upgrade"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The check "{{ $labels.check }}" of cluster {{ $labels.scope }} finds {{ $labels.code }} {{ $labels.member }}
          description: This alert covers each problem that has no alert of its own.
          action: Run "pgraftctl status", or read the view pgraft_health. Both say how to solve the problem.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-health-check-reports-a-problem

      - alert: PgraftRestoreUnproven
        expr: max by (scope, code) (pgraft_health_finding{check="restore test"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The backups of cluster {{ $labels.scope }} are not proven, because of {{ $labels.code }}
          description: The last restore test has failed, two were skipped, or none has passed for too long.
          action: Run "pgraftctl status" for the cause. Then run "pgraftctl restore-test" on a standby's machine.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-restore-test-has-failed-or-was-skipped

      - alert: PgraftPaused
        expr: max by (scope) (pgraft_health_finding{code="cluster_paused"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Automatic failover in cluster {{ $labels.scope }} has been paused for an hour
          description: A failed primary would not be replaced.
          action: Run "pgraftctl resume" when the pause is no longer needed.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#automatic-failover-is-paused

      - alert: PgraftStandbyDoesNotFollow
        expr: max by (scope, name) (pgraft_health_finding{code=~"no_wal|no_wal_paused|no_wal_delayed|needs_rejoin|needs_upgrade"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Standby {{ $labels.name }} of cluster {{ $labels.scope }} receives no WAL from the primary
          description: Its data grows old, and no commit can rely on it.
          action: Run "pgraftctl status" on that server. It says whether the standby must be repaired, and how.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-standby-does-not-stream

      - alert: PgraftStandbyLags
        expr: max by (scope, member) (pgraft_health_finding{code=~"receive_lag|behind|slow_failover"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Standby {{ $labels.member }} of cluster {{ $labels.scope }} lags behind
          description: For 5 minutes this standby has had much WAL to receive or to replay, so a failover to it would lose data or be slow.
          action: Run "pgraftctl status". Look for long queries on the standby, and for a slow disk or network.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#replication-lag-grows

      - alert: PgraftStoreFull
        expr: max by (scope) (pgraft_health_finding{code="store_full"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The key-value store of cluster {{ $labels.scope }} is nearly full
          description: A full store refuses puts.
          action: Delete keys, or raise pgraft.max_store_size on all members.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#the-key-value-store-is-nearly-full

      - alert: PgraftCertificateExpires
        expr: max by (scope, member, code) (pgraft_health_finding{code=~"certificate|authority|crl|server_certificate"})
        labels: {severity: warning}
        annotations:
          summary: The certificate "{{ $labels.code }}" of member {{ $labels.member }} in cluster {{ $labels.scope }} expires soon
          description: Members and clients refuse an expired certificate. An expired list of revoked certificates lacks those that were revoked later.
          action: With a cluster file, run "pgraftctl bundle" with --renew, and apply the bundles. Otherwise replace the file on that member, and run "SELECT pg_reload_conf()" there.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-certificate-expires

      - alert: PgraftFlapping
        expr: max by (scope) (pgraft_health_finding{code="flapping"})
        labels: {severity: warning}
        annotations:
          summary: The primary of cluster {{ $labels.scope }} is flapping
          description: Several failovers of a silent or unhealthy primary happened in quick succession. The cluster now waits longer before the next one.
          action: Run "pgraftctl history" to see the causes. If the primaries were healthy, raise pgraft.failover_timeout or pgraft.stall_timeout.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#unexpected-failovers-or-flapping

      # The first part tells the clusters of one job apart.  The second is for proxies that do not name their
      # cluster.  Both forget a proxy after a day, but the third does not.
      - alert: PgraftNoProxy
        expr: >-
          (group by (job, scope) (max_over_time(pgraft_proxy_info[1d]))
          unless group by (job, scope) (max_over_time(pgraft_proxy_info[1d]) and on (job, instance) pgraft_proxy_ready == 1))
          or on (job) (group by (job, scope) (max_over_time(pgraft_proxy_ready[1d])) unless group by (job, scope) (pgraft_proxy_ready == 1))
          or on (job) (max by (job, scope) (up{job="pgraft-proxy"}) == 0)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No proxy of {{ with $labels.scope }}cluster {{ . }}{{ else }}job {{ $labels.job }}{{ end }} is running and ready
          description: Applications cannot connect through a proxy, or Prometheus reaches none of them.
          action: Start the proxies, or read their logs. With systemd, run "systemctl status pgraft-proxy" on each machine.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#no-proxy-or-no-virtual-ip

      - alert: PgraftProxyLoginsFail
        expr: pgraft_proxy_ready_for_logins == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Clients cannot log in through proxy {{ $labels.name }}
          description: The proxy is cut off from the primary, or the primary refuses it.
          action: Run "curl 'http://{{ $labels.instance }}/readiness?for=logins'" for the reason, and read the proxy's log.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#no-proxy-or-no-virtual-ip

      - alert: PgraftProxyCertificateExpires
        expr: pgraft_proxy_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: The certificate of proxy {{ $labels.name }}, or a CA of its chain, expires within 30 days
          description: Applications that verify the certificate cannot connect once it has expired.
          action: With a cluster file, run "pgraftctl bundle" with --renew, and apply the bundles. Otherwise replace the files, and reload or restart the proxy.
          runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-certificate-expires
