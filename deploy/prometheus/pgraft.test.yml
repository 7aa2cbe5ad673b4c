# promtool test rules pgraft.test.yml
#
# Each cluster (scope) but the first has one fault, which begins after 120 seconds.  The
# expected samples say in which second each alert began to fire; no other alert ever fired.
rule_files: [pgraft.rules.yml]
evaluation_interval: 10s

tests:
  - interval: 10s
    input_series:
      # a failover: "a" is killed and returns as a standby after 50 seconds; "d" is cut off all the time
      - {series: 'pgraft_health_status{scope="fine", name="a", check="primary"}', values: '0+0x11 stale _x4 0+0x400'}
      - {series: 'pgraft_health_status{scope="fine", name="b", check="primary"}', values: '0+0x11 2 0+0x400'}
      - {series: 'pgraft_health_status{scope="fine", name="d", check="primary"}', values: '2+0x400'}
      - {series: 'pgraft_health_status{scope="fine", name="a", check="leader"}', values: '0+0x11 stale _x4 0+0x400'}
      - {series: 'pgraft_health_status{scope="fine", name="b", check="leader"}', values: '0+0x11 2 0+0x400'}
      - {series: 'pgraft_health_status{scope="fine", name="d", check="leader"}', values: '2+0x400'}
      - {series: 'pgraft_health_finding{scope="fine", name="b", check="members", code="member_down", member="a"}', values: '_x12 1+0x4 stale'}
      - {series: 'pgraft_health_finding{scope="fine", name="b", check="fault tolerance", code="no_spare_member"}', values: '_x12 1+0x4 stale'}
      - {series: 'pgraft_health_finding{scope="fine", name="d", check="members", code="member_out_of_reach", member="b"}', values: '1+0x400'}
      - {series: 'pgraft_health_finding{scope="fine", name="d", check="certificates", code="members_unknown"}', values: '1+0x400'}
      - {series: 'pgraft_health_finding{scope="fine", name="d", check="archive", code="members_unknown"}', values: '1+0x400'}
      - {series: 'pgraft_health_finding{scope="fine", name="b", check="maintenance", code="cluster_paused"}', values: '_x12 1+0x300 stale'}
      - {series: 'pgraft_health_finding{scope="fine", name="b", check="replay", code="behind", member="c"}', values: '_x12 1+0x20 stale'}

      - {series: 'pgraft_health_status{scope="no primary", name="a", check="primary"}', values: '0+0x11 2+0x400'}
      - {series: 'pgraft_health_status{scope="no primary", name="b", check="primary"}', values: '0+0x11 1+0x400'}
      - {series: 'pgraft_health_status{scope="no majority", name="a", check="leader"}', values: '0+0x11 2+0x400'}
      - {series: 'pgraft_majority{scope="no metrics", name="a"}', values: '1+0x11 stale'}
      - {series: 'pgraft_health_finding{scope="commits", name="a", check="waiting commits", code="commits_wait", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="missing", name="a", check="members", code="member_down", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="stopped", name="a", check="worker", code="cluster_replaced", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="no spare", name="a", check="fault tolerance", code="no_spare_member", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="problem", name="a", check="disk space", code="disk", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="unproven", name="a", check="restore test", code="restore_test_failed"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="paused", name="a", check="maintenance", code="cluster_paused", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="rewind", name="a", check="own server", code="needs_rejoin", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="lag", name="a", check="failover time", code="slow_failover", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="store", name="a", check="key-value store", code="store_full", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="certificate", name="a", check="certificates", code="certificate", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="renewal", name="a", check="certificates", code="tls_refused", member="b"}', values: '_x12 1+0x400'}
      - {series: 'pgraft_health_finding{scope="flapping", name="a", check="flapping", code="flapping", member="b"}', values: '_x12 1+0x400'}

    promql_expr_test:
      - expr: min by (alertname, scope) (min_over_time(timestamp(ALERTS{alertstate="firing"})[2h:10s]))
        eval_time: 63m
        exp_samples:
          - {labels: '{alertname="PgraftNoPrimary", scope="no primary"}', value: 130}
          - {labels: '{alertname="PgraftNoMajority", scope="no majority"}', value: 130}
          - {labels: '{alertname="PgraftNoMetrics", scope="no metrics"}', value: 180}
          - {labels: '{alertname="PgraftCommitsWait", scope="commits"}', value: 130}
          - {labels: '{alertname="PgraftMemberMissing", scope="missing"}', value: 180}
          - {labels: '{alertname="PgraftMemberStopped", scope="stopped"}', value: 180}
          - {labels: '{alertname="PgraftNoSpareMember", scope="no spare"}', value: 180}
          - {labels: '{alertname="PgraftProblem", scope="problem"}', value: 180}
          - {labels: '{alertname="PgraftRestoreUnproven", scope="unproven"}', value: 180}
          - {labels: '{alertname="PgraftPaused", scope="paused"}', value: 3720}
          - {labels: '{alertname="PgraftStandbyDoesNotFollow", scope="rewind"}', value: 180}
          - {labels: '{alertname="PgraftStandbyLags", scope="lag"}', value: 420}
          - {labels: '{alertname="PgraftStoreFull", scope="store"}', value: 180}
          - {labels: '{alertname="PgraftCertificateExpires", scope="certificate"}', value: 120}
          - {labels: '{alertname="PgraftProblem", scope="renewal"}', value: 180}
          - {labels: '{alertname="PgraftFlapping", scope="flapping"}', value: 120}

  # Critical findings page, unless they are brief, or only the view of a member that is cut off.
  - interval: 10s
    input_series:
      - {series: 'pgraft_health_finding{scope="fine", name="d", check="leader", code="no_leader"}', values: '_x12 2+0x60'}
      - {series: 'pgraft_health_status{scope="fine", name="d", check="leader"}', values: '0+0x11 2+0x60'}
      - {series: 'pgraft_health_status{scope="fine", name="a", check="leader"}', values: '0+0x72'}
      - {series: 'pgraft_health_finding{scope="fine", name="d", check="primary", code="primary_silent"}', values: '_x12 2+0x60'}
      - {series: 'pgraft_health_status{scope="fine", name="d", check="primary"}', values: '0+0x11 2+0x60'}
      - {series: 'pgraft_health_status{scope="fine", name="a", check="primary"}', values: '0+0x72'}
      - {series: 'pgraft_health_finding{scope="fine", name="d", check="fault tolerance", code="no_majority"}', values: '_x12 2+0x60'}
      - {series: 'pgraft_health_status{scope="fine", name="d", check="fault tolerance"}', values: '0+0x11 2+0x60'}
      - {series: 'pgraft_health_status{scope="fine", name="a", check="fault tolerance"}', values: '1+0x72'}
      - {series: 'pgraft_health_finding{scope="fine", name="a", check="own server", code="needs_rejoin"}', values: '_x12 2+0x3 stale'}

      - {series: 'pgraft_health_finding{scope="split brain", name="a", check="cluster identity", code="rival"}', values: '_x12 2+0x60'}
      - {series: 'pgraft_health_status{scope="split brain", name="a", check="cluster identity"}', values: '0+0x11 2+0x60'}
      - {series: 'pgraft_health_finding{scope="gap", name="a", check="archive", code="hole"}', values: '_x12 2+0x60'}
      - {series: 'pgraft_health_status{scope="gap", name="a", check="archive"}', values: '0+0x11 2+0x60'}
      - {series: 'pgraft_health_finding{scope="stopped", name="a", check="worker", code="worker_stopped"}', values: '_x12 2+0x60'}
      - {series: 'pgraft_health_status{scope="stopped", name="a", check="worker"}', values: '0+0x11 2+0x60'}
      - {series: 'pgraft_health_finding{scope="too few", name="a", check="fault tolerance", code="too_few_members"}', values: '_x12 2+0x60'}
      - {series: 'pgraft_health_status{scope="too few", name="a", check="fault tolerance"}', values: '0+0x11 2+0x60'}
      - {series: 'pgraft_health_finding{scope="no primary", name="a", check="primary", code="no_primary"}', values: '_x12 2+0x60'}
      - {series: 'pgraft_health_status{scope="no primary", name="a", check="primary"}', values: '0+0x11 2+0x60'}
      - {series: 'pgraft_health_status{scope="split brain", name="b", check="cluster identity"}', values: '0+0x72'}
      - {series: 'pgraft_health_finding{scope="certificate", name="a", check="certificates", code="certificate"}', values: '1+0x11 2+0x60'}

    promql_expr_test:
      - expr: min by (alertname, scope) (min_over_time(timestamp(ALERTS{alertstate="firing", severity="critical"})[10m:10s]))
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PgraftNoPrimary", scope="no primary"}', value: 130}
          - {labels: '{alertname="PgraftCriticalProblem", scope="split brain"}', value: 180}
          - {labels: '{alertname="PgraftCriticalProblem", scope="gap"}', value: 180}
          - {labels: '{alertname="PgraftCriticalProblem", scope="stopped"}', value: 180}
          - {labels: '{alertname="PgraftCriticalProblem", scope="too few"}', value: 180}
          - {labels: '{alertname="PgraftCriticalProblem", scope="certificate"}', value: 180}

  # Proxies.  The clusters above have none, and so none of these alerts.
  - interval: 10s
    input_series:
      # one job has two clusters: "fine" loses one proxy and restarts the other, and "stopped" loses its only one
      - {series: 'pgraft_proxy_info{job="shared", instance="a", scope="fine"}', values: '1+0x11 stale'}
      - {series: 'pgraft_proxy_ready{job="shared", instance="a"}', values: '1+0x11 stale'}
      - {series: 'pgraft_proxy_info{job="shared", instance="b", scope="fine"}', values: '1+0x11 stale _ 1+0x60'}
      - {series: 'pgraft_proxy_ready{job="shared", instance="b"}', values: '1+0x11 stale 0 1+0x60'}
      - {series: 'pgraft_proxy_ready_for_logins{job="shared", instance="b"}', values: '1+0x11 stale 0 1+0x60'}
      - {series: 'pgraft_proxy_info{job="shared", instance="c", scope="stopped"}', values: '1+0x11 stale'}
      - {series: 'pgraft_proxy_ready{job="shared", instance="c"}', values: '1+0x11 stale'}

      - {series: 'pgraft_proxy_info{job="own", instance="a", scope="not ready"}', values: '1+0x60'}
      - {series: 'pgraft_proxy_ready{job="own", instance="a"}', values: '1+0x11 0+0x60'}
      - {series: 'pgraft_proxy_ready{job="unnamed", instance="a"}', values: '1+0x11 stale'}
      - {series: 'up{job="pgraft-proxy", instance="never started"}', values: '_x12 0+0x60'}
      - {series: 'pgraft_proxy_ready_for_logins{job="refused", instance="a"}', values: '1+0x11 0+0x60'}
      # 30 days and 115 seconds
      - {series: 'pgraft_proxy_certificate_expiry_timestamp_seconds{job="certificate", instance="a"}', values: '2592115+0x60'}

    promql_expr_test:
      - expr: min by (alertname, job, scope) (min_over_time(timestamp(ALERTS{alertstate="firing"})[1h:10s]))
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PgraftNoProxy", job="shared", scope="stopped"}', value: 150}
          - {labels: '{alertname="PgraftNoProxy", job="own", scope="not ready"}', value: 150}
          - {labels: '{alertname="PgraftNoProxy", job="unnamed"}', value: 150}
          - {labels: '{alertname="PgraftNoProxy", job="pgraft-proxy"}', value: 150}
          - {labels: '{alertname="PgraftProxyLoginsFail", job="refused"}', value: 180}
          - {labels: '{alertname="PgraftProxyCertificateExpires", job="certificate"}', value: 120}
