# Test cases for the alerts in conf/monitoring. Run them with `promtool test rules`.
rule_files:
  - ../../../../conf/monitoring/ringtide-alerts.yml

evaluation_interval: 1m

tests:
  - name: a healthy, idle cluster raises no alert
    interval: 1m
    input_series:
      - { series: 'up{job="ringtide", instance="a"}', values: "1x60" }
      - { series: 'ringtide_ready{job="ringtide", instance="a"}', values: "1x60" }
      - { series: 'ringtide_build_info{job="ringtide", instance="a", version="0.2.0"}', values: "1x60" }
      - { series: 'ringtide_replica_has_leader{job="ringtide", instance="a", group="meta"}', values: "1x60" }
      - { series: 'ringtide_replica_applied_index{job="ringtide", instance="a", group="meta"}', values: "7x60" }
      - { series: 'ringtide_replica_applied_index{job="ringtide", instance="b", group="meta"}', values: "7x60" }
      - { series: 'ringtide_disk_level{job="ringtide", instance="a"}', values: "0x60" }
      - { series: 'ringtide_disk_free_bytes{job="ringtide", instance="a"}', values: "1e12-1e6x60" }
      - { series: 'ringtide_main_loop_late_seconds_count{job="ringtide", instance="a"}', values: "0+1200x60" }
      - { series: 'ringtide_main_loop_late_seconds_bucket{job="ringtide", instance="a", le="1"}', values: "0+1200x60" }
      - { series: 'ringtide_net_connections{job="ringtide", instance="a", port="55560"}', values: "800x60" }
      - { series: 'ringtide_connections_limit{job="ringtide", instance="a"}', values: "1000x60" }
    promql_expr_test:
      - { expr: "count(ALERTS)", eval_time: 1h, exp_samples: [] }

  - name: a group without a leader raises an alert only if none of its replicas knows one
    interval: 1m
    input_series:
      - { series: 'ringtide_replica_has_leader{job="ringtide", instance="a", group="data(1,0)"}', values: "1x10 0x10" }
      - { series: 'ringtide_replica_has_leader{job="ringtide", instance="b", group="data(1,0)"}', values: "0x20" }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 13m
        exp_samples:
          - labels: 'ALERTS{alertname="RingtideGroupWithoutLeader", alertstate="firing", group="data(1,0)", job="ringtide", severity="critical"}'
            value: 1

  - name: missing replicas raise an alert if they stay missing and no node sees them
    interval: 1m
    input_series:
      - { series: 'ringtide_under_replicated_groups{job="ringtide", instance="a"}', values: "4x40" }
      - { series: 'ringtide_under_replicated_groups{job="ringtide", instance="b"}', values: "0x19 4x20" }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 25m, exp_samples: [] }
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="RingtideUnderReplicated"}', value: 1 }

  - name: a dead node raises one alert, however many nodes report it
    interval: 1m
    input_series:
      - { series: 'ringtide_member_dead{job="ringtide", instance="a", member="3"}', values: "1x10" }
      - { series: 'ringtide_member_dead{job="ringtide", instance="b", member="3"}', values: "1x10" }
      - { series: 'ringtide_member_dead{job="ringtide", instance="b", member="1"}', values: "0x10" }
    promql_expr_test:
      - expr: 'count by (alertname, member) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="RingtideNodeDead", member="3"}', value: 1 }

  - name: a broken link, a slow node, and a node that cannot write although it has started
    interval: 1m
    input_series:
      - { series: 'ringtide_link_broken{job="ringtide", instance="a", peer="2"}', values: "1x20" }
      - { series: 'ringtide_link_broken{job="ringtide", instance="a", peer="3"}', values: "0x20" }
      - { series: 'ringtide_node_slow{job="ringtide", instance="a", cause="disk"}', values: "1x20" }
      - { series: 'ringtide_node_slow{job="ringtide", instance="a", cause="network"}', values: "0x20" }
      - { series: 'ringtide_ready{job="ringtide", instance="a"}', values: "1x20" }
      - { series: 'ringtide_ready_for_writes{job="ringtide", instance="a"}', values: "0x20" }
      - { series: 'ringtide_ready{job="ringtide", instance="b"}', values: "1x9 0x10" }
      - { series: 'ringtide_ready_for_writes{job="ringtide", instance="b"}', values: "1x9 0x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RingtideLinkBroken"}', value: 1 }
          - { labels: '{alertname="RingtideNodeSlow"}', value: 1 }
          - { labels: '{alertname="RingtideNodeNotWritable"}', value: 1 }

  - name: a replica that has not applied what the others had 10 minutes ago
    interval: 1m
    input_series:
      - { series: 'ringtide_replica_applied_index{job="ringtide", instance="a", group="meta"}', values: "0+100x60" }
      - {
          series: 'ringtide_replica_applied_index{job="ringtide", instance="b", group="meta"}',
          values: "0+100x20 2000x40",
        }
      - { series: 'ringtide_replica_applied_index{job="ringtide", instance="c", group="meta"}', values: "-500+100x60" }
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 50m
        exp_samples:
          - labels: 'ALERTS{alertname="RingtideReplicaBehind", alertstate="firing", group="meta", instance="b", job="ringtide", severity="warning"}'
            value: 1

  - name: the first internal error, a port near its connection limit, and a stalled event loop
    interval: 1m
    input_series:
      - { series: 'ringtide_failed_calls_total{job="ringtide", instance="a", code="INTERNAL"}', values: "0x10 1x10" }
      - { series: 'ringtide_net_connections{job="ringtide", instance="a", port="55560"}', values: "950x20" }
      - { series: 'ringtide_net_connections{job="ringtide", instance="a", port="9003"}', values: "5x20" }
      - { series: 'ringtide_connections_limit{job="ringtide", instance="a"}', values: "1000x20" }
      - { series: 'ringtide_main_loop_late_seconds_count{job="ringtide", instance="a"}', values: "0+1200x20" }
      - { series: 'ringtide_main_loop_late_seconds_bucket{job="ringtide", instance="a", le="1"}', values: "0+1199x20" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RingtideInternalErrors"}', value: 1 }
          - { labels: '{alertname="RingtideConnectionsUsedUp"}', value: 1 }
          - { labels: '{alertname="RingtideMainLoopStalls"}', value: 1 }

  - name: data files that were not scrubbed for over a week
    interval: 5m
    input_series:
      - { series: 'ringtide_scrub_behind_seconds{job="ringtide", instance="a"}', values: "600000+300x50" }
      - { series: 'ringtide_scrub_behind_seconds{job="ringtide", instance="b"}', values: "600x50" }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 2h, exp_samples: [] }
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="RingtideScrubBehind", instance="a"}', value: 1 }

  - name: event loop stalls with the labels of Prometheus 2 and 3, and no false alert during its upgrade
    interval: 1m
    input_series:
      - { series: 'ringtide_main_loop_late_seconds_count{job="ringtide", instance="two"}', values: "0+1200x20" }
      - {
          series: 'ringtide_main_loop_late_seconds_bucket{job="ringtide", instance="two", le="1"}',
          values: "0+1190x20",
        }
      - { series: 'ringtide_main_loop_late_seconds_count{job="ringtide", instance="three"}', values: "0+1200x20" }
      - {
          series: 'ringtide_main_loop_late_seconds_bucket{job="ringtide", instance="three", le="1.0"}',
          values: "0+1190x20",
        }
      - { series: 'ringtide_main_loop_late_seconds_count{job="ringtide", instance="updated"}', values: "0+1200x20" }
      - {
          series: 'ringtide_main_loop_late_seconds_bucket{job="ringtide", instance="updated", le="1"}',
          values: "0+1200x8",
        }
      - {
          series: 'ringtide_main_loop_late_seconds_bucket{job="ringtide", instance="updated", le="1.0"}',
          values: "_x9 10800+1200x11",
        }
    promql_expr_test:
      - expr: 'count by (instance) (ALERTS{alertname="RingtideMainLoopStalls", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - { labels: '{instance="two"}', value: 1 }
          - { labels: '{instance="three"}', value: 1 }

  - name: sync targets that are over a day behind, are abandoned, or have recently lost rows
    interval: 5m
    input_series:
      - { series: 'ringtide_copy_behind_seconds{job="ringtide", instance="a", copy="hq"}', values: "0+300x350" }
      - { series: 'ringtide_copy_behind_seconds{job="ringtide", instance="b", copy="hq"}', values: "0x350" }
      - { series: 'ringtide_copy_waiting_seconds{job="ringtide", instance="a", copy="gone"}', values: "600000+300x350" }
      - { series: 'ringtide_copy_waiting_seconds{job="ringtide", instance="a", copy="hq"}', values: "0x350" }
      - { series: 'ringtide_copy_has_lost_rows{job="ringtide", instance="a", copy="hq"}', values: "0x350" }
      - { series: 'ringtide_copy_has_lost_rows{job="ringtide", instance="a", copy="old"}', values: "1x350" }
      - { series: 'ringtide_copy_has_lost_rows{job="ringtide", instance="a", copy="new"}', values: "0x330 1x20" }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname="RingtideCopyBehind"})', eval_time: 20h, exp_samples: [] }
      - expr: 'count by (alertname, copy) (ALERTS{alertstate="firing"})'
        eval_time: 29h
        exp_samples:
          - { labels: '{alertname="RingtideCopyAbandoned", copy="gone"}', value: 1 }
          - { labels: '{alertname="RingtideCopyBehind", copy="hq"}', value: 1 }
          - { labels: '{alertname="RingtideCopyLosesRows", copy="new"}', value: 1 }

  - name: sync sources that are silent, behind, never heard, slow by design, or old only to a partitioned node
    interval: 5m
    input_series:
      - {
          series: 'ringtide_source_silent_seconds{job="ringtide", instance="a", source="c", path="gone"}',
          values: "0+300x30",
        }
      - {
          series: 'ringtide_source_behind_seconds{job="ringtide", instance="a", source="c", path="gone"}',
          values: "0+300x30",
        }
      - {
          series: 'ringtide_source_period_seconds{job="ringtide", instance="a", source="c", path="gone"}',
          values: "600x30",
        }
      - {
          series: 'ringtide_source_silent_seconds{job="ringtide", instance="a", source="c", path="stalled"}',
          values: "60x30",
        }
      - {
          series: 'ringtide_source_behind_seconds{job="ringtide", instance="a", source="c", path="stalled"}',
          values: "0+300x30",
        }
      - {
          series: 'ringtide_source_period_seconds{job="ringtide", instance="a", source="c", path="stalled"}',
          values: "600x30",
        }
      - {
          series: 'ringtide_source_silent_seconds{job="ringtide", instance="a", source="c", path="never"}',
          values: "Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf",
        }
      - {
          series: 'ringtide_source_period_seconds{job="ringtide", instance="a", source="c", path="never"}',
          values: "0x30",
        }
      - {
          series: 'ringtide_source_silent_seconds{job="ringtide", instance="a", source="c", path="daily"}',
          values: "0+300x30",
        }
      - {
          series: 'ringtide_source_behind_seconds{job="ringtide", instance="a", source="c", path="daily"}',
          values: "0+300x30",
        }
      - {
          series: 'ringtide_source_period_seconds{job="ringtide", instance="a", source="c", path="daily"}',
          values: "86400x30",
        }
      - {
          series: 'ringtide_source_silent_seconds{job="ringtide", instance="a", source="c", path="fine"}',
          values: "0+300x30",
        }
      - {
          series: 'ringtide_source_behind_seconds{job="ringtide", instance="a", source="c", path="fine"}',
          values: "0+300x30",
        }
      - {
          series: 'ringtide_source_silent_seconds{job="ringtide", instance="b", source="c", path="fine"}',
          values: "60x30",
        }
      - {
          series: 'ringtide_source_behind_seconds{job="ringtide", instance="b", source="c", path="fine"}',
          values: "60x30",
        }
      - {
          series: 'ringtide_source_period_seconds{job="ringtide", instance="b", source="c", path="fine"}',
          values: "600x30",
        }
    promql_expr_test:
      - expr: 'count by (alertname, path) (ALERTS{alertstate="firing"})'
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="RingtideSourceBehind", path="gone"}', value: 1 }
          - { labels: '{alertname="RingtideSourceBehind", path="stalled"}', value: 1 }
          - { labels: '{alertname="RingtideSourceSilent", path="gone"}', value: 1 }
          - { labels: '{alertname="RingtideSourceSilent", path="never"}', value: 1 }

  - name: backups that have stopped, that continue although one node reports an old age, and that are not monitored
    interval: 1m
    input_series:
      - { series: 'ringtide_backup_age_seconds{job="stopped", instance="a"}', values: "3000+60x30" }
      - { series: 'ringtide_backup_max_age_seconds{job="stopped", instance="a"}', values: "3600x30" }
      - { series: 'ringtide_backup_age_seconds{job="fine", instance="a"}', values: "600x30" }
      - { series: 'ringtide_backup_age_seconds{job="fine", instance="b"}', values: "9000+60x30" }
      - { series: 'ringtide_backup_max_age_seconds{job="fine", instance="a"}', values: "3600x30" }
      - { series: 'ringtide_backup_age_seconds{job="off", instance="a"}', values: "9000+60x30" }
      - { series: 'ringtide_backup_max_age_seconds{job="off", instance="a"}', values: "0x30" }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname="RingtideBackupOld"})', eval_time: 9m, exp_samples: [] }
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="RingtideBackupOld", job="stopped"}', value: 1 }

  - name: a receiver of alerts that stays down, and one that restarts
    interval: 1m
    input_series:
      - { series: 'ringtide_alert_undelivered_seconds{job="down", instance="a"}', values: "0+60x10" }
      - { series: 'ringtide_alert_undelivered_seconds{job="fine", instance="a"}', values: "0x7 60 120 180" }
    promql_expr_test:
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RingtideAlertsUndelivered", job="down"}', value: 1 }

  - name: a device whose clock stays ahead, and one that is corrected
    interval: 1m
    input_series:
      - { series: 'ringtide_alert_blind_devices{job="ahead", instance="a"}', values: "1x10" }
      - { series: 'ringtide_alert_blind_devices{job="fine", instance="a"}', values: "1x3 0x7" }
    promql_expr_test:
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RingtideAlertsBlind", job="ahead"}', value: 1 }

  - name: replicas that keep differing, one that stays out of service, a replaced state, and a stale data directory
    interval: 1m
    input_series:
      - { series: 'ringtide_replicas_differ{job="ringtide", instance="a", group="data(1,0)"}', values: "1x5 0x20" }
      - { series: 'ringtide_replicas_differ{job="ringtide", instance="a", group="data(2,0)"}', values: "1x25" }
      - { series: 'ringtide_replicas_differ{job="ringtide", instance="b", group="data(2,0)"}', values: "1x25" }
      - { series: 'ringtide_replica_out{job="ringtide", instance="b", group="data(2,0)"}', values: "1x25" }
      - { series: 'ringtide_states_aside{job="ringtide", instance="b"}', values: "1x25" }
      - { series: 'ringtide_older_copies{job="ringtide", instance="a"}', values: "1x25" }
      - { series: 'ringtide_older_copies{job="ringtide", instance="b"}', values: "1x25" }
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="RingtideReplicasDiffer", alertstate="firing", group="data(2,0)", job="ringtide", severity="critical"}'
            value: 1
          - labels: 'ALERTS{alertname="RingtideReplicaOut", alertstate="firing", group="data(2,0)", instance="b", job="ringtide", severity="critical"}'
            value: 1
          - labels: 'ALERTS{alertname="RingtideStateReplaced", alertstate="firing", instance="b", job="ringtide", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="RingtideNodeStale", alertstate="firing", job="ringtide", severity="critical"}'
            value: 1

  - name: one node is near max_series, one has reached it, and one is far below
    interval: 1m
    input_series:
      - { series: 'ringtide_series{job="ringtide", instance="a"}', values: "800x20" }
      - { series: 'ringtide_series{job="ringtide", instance="b"}', values: "1003x20" }
      - { series: 'ringtide_series{job="ringtide", instance="c"}', values: "799x20" }
      - { series: 'ringtide_series_limit{job="ringtide", instance="a"}', values: "1000x20" }
      - { series: 'ringtide_series_limit{job="ringtide", instance="b"}', values: "1000x20" }
      - { series: 'ringtide_series_limit{job="ringtide", instance="c"}', values: "1000x20" }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RingtideSeriesNearLimit", instance="a"}', value: 1 }
          - { labels: '{alertname="RingtideSeriesLimit", instance="b"}', value: 1 }

  - name: a tenant without disk space raises an alert
    interval: 1m
    input_series:
      - {
          series: 'ringtide_tenant_rejected{job="ringtide", instance="a", tenant="root.a", limit="disk"}',
          values: "1x20",
        }
      - {
          series: 'ringtide_tenant_rejected{job="ringtide", instance="b", tenant="root.a", limit="series"}',
          values: "1x20",
        }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RingtideTenantOutOfSpace", instance="a"}', value: 1 }

  - name: a certificate raises an alert until it is renewed, even if its expiry ends the scrapes
    interval: 1m
    input_series:
      - { series: 'ringtide_certificate_expiry_timestamp_seconds{job="ringtide", instance="a"}', values: "5400x90" }
      - {
          series: 'ringtide_certificate_expiry_timestamp_seconds{job="ringtide", instance="b"}',
          values: "2500000x90 2700000x30",
        }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="RingtideCertificateExpiring", instance="a"}', value: 1 }
          - { labels: '{alertname="RingtideCertificateExpiring", instance="b"}', value: 1 }
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="RingtideCertificateExpired", instance="a"}', value: 1 }

  - name: other causes of refused connections raise alerts
    interval: 1m
    input_series:
      - { series: 'ringtide_certificate_valid_in_seconds{job="ringtide", instance="a"}', values: "1e9x10" }
      - { series: 'ringtide_client_connections{job="ringtide", instance="b"}', values: "550x10" }
      - { series: 'ringtide_client_connections_limit{job="ringtide", instance="b"}', values: "560x10" }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RingtideCertificateNotYetValid", instance="a"}', value: 1 }
          - { labels: '{alertname="RingtideClientConnectionsUsedUp", instance="b"}', value: 1 }
