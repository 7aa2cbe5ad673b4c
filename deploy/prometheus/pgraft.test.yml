# promtool test rules pgraft.test.yml
#
# Each cluster (scope) but the first two has one fault, which begins after 120 seconds.  The
# expected samples say in which second each alert began to fire; no other alert ever fired.
rule_files: [pgraft.rules.yml]
evaluation_interval: 10s

tests:
  - interval: 10s
    input_series:
      # a failover: "a" is killed and returns as a standby after 50 seconds; "d" is cut off all the time
      - {series: 'pgraft_majority{scope="fine", name="a"}', values: '1+0x11 stale _x4 1+0x400'}
      - {series: 'pgraft_majority{scope="fine", name="b"}', values: '1+0x11 0 1+0x400'}
      - {series: 'pgraft_majority{scope="fine", name="d"}', values: '0+0x400'}
      - {series: 'pgraft_consensus_running{scope="fine", name="a"}', values: '1+0x11 stale _x4 0 1+0x400'}
      - {series: 'pgraft_leader{scope="fine", name="a"}', values: '1+0x11 stale _x4 0+0x400'}
      - {series: 'pgraft_leader{scope="fine", name="b"}', values: '0+0x12 1+0x400'}
      - {series: 'pgraft_member_up{scope="fine", name="b", member="a"}', values: '1+0x11 0+0x4 1+0x400'}
      - {series: 'pgraft_member_up{scope="fine", name="d", member="b"}', values: '0+0x400'}
      - {series: 'pgraft_members_may_fail{scope="fine", name="b"}', values: '1+0x11 0+0x4 1+0x400'}
      - {series: 'pgraft_members_may_fail{scope="fine", name="d"}', values: '-1+0x400'}
      - {series: 'pgraft_without_primary_seconds{scope="fine", name="b"}', values: '0+0x11 1 0+0x400'}
      - {series: 'pgraft_without_primary_seconds{scope="fine", name="d"}', values: '0+10x400'}
      # a busy primary has waiting commits whenever somebody looks
      - {series: 'pgraft_commits_waiting{scope="fine", name="b"}', values: '9+0x400'}
      - {series: 'pgraft_sync_standbys{scope="fine", name="b"}', values: '1+0x400'}
      - {series: 'patroni_postgres_streaming{scope="fine", name="b"}', values: '1+0x11 0+0x400'}
      - {series: 'patroni_postgres_streaming{scope="fine", name="c"}', values: '1+0x400'}
      - {series: 'patroni_replica{scope="fine", name="b"}', values: '1+0x12 0+0x400'}
      - {series: 'pgraft_epoch{scope="fine", name="b"}', values: '1+0x11 2+0x400'}
      - {series: 'patroni_is_paused{scope="fine", name="b"}', values: '0+0x11 1+0x300 0+0x100'}
      - {series: 'pgraft_standby_replay_lag_bytes{scope="fine", name="b", member="c"}', values: '0+0x11 200000000+0x20 0+0x400'}
      - {series: 'pgraft_store_bytes{scope="fine", name="b"}', values: '79+0x400'}
      - {series: 'pgraft_store_limit_bytes{scope="fine", name="b"}', values: '100+0x400'}
      - {series: 'pgraft_certificate_expiry_timestamp_seconds{scope="fine", name="b", certificate="member"}', values: '1300000+0x400'}

      # a cluster of Patroni in maintenance is not ours
      - {series: 'patroni_is_paused{scope="patroni", name="a"}', values: '1+0x400'}

      - {series: 'pgraft_without_primary_seconds{scope="no primary", name="a"}', values: '0+0x11 11+10x400'}
      - {series: 'pgraft_without_primary_seconds{scope="no primary", name="b"}', values: '0+0x11 3+0x400'}

      - {series: 'pgraft_majority{scope="no majority", name="a"}', values: '1+0x11 0+0x400'}

      - {series: 'pgraft_majority{scope="no metrics", name="a"}', values: '1+0x11 stale'}

      - {series: 'pgraft_commits_waiting{scope="commits", name="a"}', values: '0+0x11 1+0x400'}
      - {series: 'pgraft_sync_standbys{scope="commits", name="a"}', values: '1+0x400'}
      - {series: 'patroni_postgres_streaming{scope="commits", name="a"}', values: '0+0x400'}
      - {series: 'patroni_postgres_streaming{scope="commits", name="b"}', values: '1+0x11 stale'}

      # only the leader notices each silence
      - {series: 'pgraft_leader{scope="missing", name="a"}', values: '1+0x400'}
      - {series: 'pgraft_leader{scope="missing", name="b"}', values: '0+0x400'}
      - {series: 'pgraft_member_up{scope="missing", name="a", member="c"}', values: '1+0x11 0+0x400'}
      - {series: 'pgraft_member_up{scope="missing", name="b", member="c"}', values: '1+0x400'}

      # an old member after "pgraftctl recover": the new cluster does not miss it
      - {series: 'pgraft_consensus_running{scope="stopped", name="a"}', values: '1+0x11 0+0x400'}

      - {series: 'pgraft_majority{scope="no spare", name="a"}', values: '1+0x400'}
      - {series: 'pgraft_members_may_fail{scope="no spare", name="a"}', values: '1+0x11 0+0x400'}

      - {series: 'pgraft_problem{scope="problem", name="a", kind="disk"}', values: '_x12 1+0x400'}

      - {series: 'pgraft_epoch{scope="paused", name="a"}', values: '1+0x400'}
      - {series: 'patroni_is_paused{scope="paused", name="a"}', values: '0+0x11 1+0x400'}

      - {series: 'patroni_replica{scope="rewind", name="a"}', values: '1+0x400'}
      - {series: 'patroni_postgres_streaming{scope="rewind", name="a"}', values: '1+0x11 0+0x400'}
      - {series: 'pgraft_without_primary_seconds{scope="rewind", name="a"}', values: '0+0x400'}

      - {series: 'pgraft_standby_replay_lag_bytes{scope="lag", name="a", member="b"}', values: '0+0x11 200000000+0x400'}

      - {series: 'pgraft_store_bytes{scope="store", name="a"}', values: '79+0x11 81+0x400'}
      - {series: 'pgraft_store_limit_bytes{scope="store", name="a"}', values: '100+0x400'}

      # 14 days and 120 seconds after the beginning
      - {series: 'pgraft_certificate_expiry_timestamp_seconds{scope="certificate", name="a", certificate="member"}', values: '1209720+0x400'}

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
          - {labels: '{alertname="PgraftPaused", scope="paused"}', value: 3720}
          - {labels: '{alertname="PgraftStandbyDoesNotFollow", scope="rewind"}', value: 180}
          - {labels: '{alertname="PgraftStandbyLags", scope="lag"}', value: 420}
          - {labels: '{alertname="PgraftStoreFull", scope="store"}', value: 180}
          - {labels: '{alertname="PgraftCertificateExpires", scope="certificate"}', value: 130}
