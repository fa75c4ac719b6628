# Prometheus alert rules for a Ringtide cluster. docs/monitoring.md explains how to load them.
# Act on a critical alert immediately, and on a warning the same day.
groups:
  - name: ringtide
    rules:
      - alert: RingtideNodeDown
        expr: up{job="ringtide"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} is not responding"
          description: >-
            The cluster keeps working while every group has a majority. Start the node before another one fails; the end
            of its log shows why it exited. If the node is running, check the network and http_port.

      - alert: RingtideNodeNotReady
        expr: ringtide_ready == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} is running but not serving clients"
          description: >-
            Its /ready endpoint shows what it is waiting for: seeds that do not respond, or replicas that are catching
            up. A snapshot transfer can take a while; see ringtide_snapshots.

      - alert: RingtideGroupWithoutLeader
        expr: max by (job, group) (ringtide_replica_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} has no leader, so writes to it stall and fail"
          description: >-
            A majority of its replicas is down or partitioned. nodetool ring lists their nodes. Start those that are
            down, and check that the nodes can reach each other on the internal ports.

      - alert: RingtideNodeNotWritable
        expr: ringtide_ready_for_writes == 0 and ringtide_ready == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} cannot accept writes"
          description: >-
            Its /ready?writes endpoint shows why: the node is cut off, a group has no majority or no disk space, or the
            cluster is read-only. nodetool doctor names the next step.

      - alert: RingtideUnderReplicated
        # A node that is cut off sees too few replicas, so use the node that sees the most.
        expr: min by (job) (ringtide_under_replicated_groups) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} groups have fewer up-to-date replicas than configured"
          description: >-
            Do not stop a node now. nodetool doctor names the groups and the cause, and says how many nodes the cluster
            can lose. If replicas are being copied, nodetool wait shows the progress.

      - alert: RingtideNodeDead
        expr: max by (job, member) (ringtide_member_dead) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.member }} is marked as dead"
          description: >-
            It has been silent for dead_node_after_ms. nodetool doctor says whether its replicas have been replaced, or
            why not. Start the node, or remove it if it will not return.

      - alert: RingtideLinkBroken
        expr: ringtide_link_broken == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The link between {{ $labels.instance }} and node {{ $labels.peer }} is broken"
          description: >-
            Both nodes are running. Leadership moves to nodes that reach both, and the loss of such a node may now stop
            writes. Check the cables, routes and firewall rules; nodetool doctor names the direction and the ports.

      - alert: RingtideNodeSlow
        expr: ringtide_node_slow == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.cause }} of node {{ $labels.instance }} is much slower than that of the others"
          description: >-
            Other nodes lead its groups until it has recovered. If one of them fails, writes wait for the slow node.
            nodetool doctor shows the measured times.

      - alert: RingtideReplicaStopped
        expr: ringtide_replica_stopped == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The replica of {{ $labels.group }} on {{ $labels.instance }} has stopped"
          description: >-
            The other replicas continue without it. nodetool status shows the cause. Save the node's log and report the
            problem, then restart the node to retry.

      - alert: RingtideReplicaBehind
        expr: >-
          ringtide_replica_applied_index
          < on (job, group) group_left () max by (job, group) (ringtide_replica_applied_index offset 10m)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The replica of {{ $labels.group }} on {{ $labels.instance }} is more than 10 minutes behind"
          description: >-
            The group has less redundancy until the replica catches up. The usual cause is a slower disk or CPU than on
            the other nodes.

      - alert: RingtideDiskFull
        expr: ringtide_disk_level > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} is low on disk space and rejects writes"
          description: >-
            Enlarge the file system or move other files away. The node then resumes automatically. Clients are not
            affected while a majority of each group has space.

      - alert: RingtideTenantOutOfSpace
        expr: ringtide_tenant_rejected{limit="disk"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} is short of disk space and rejects inserts of {{ $labels.tenant }}"
          description: >-
            That tenant holds over half of the node's data. Delete some of it, shorten its TTL or enlarge the file
            system. Its inserts then resume automatically.

      - alert: RingtideDiskFillsUp
        expr: predict_linear(ringtide_disk_free_bytes[6h], 86400) < 0 and ringtide_disk_level == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of node {{ $labels.instance }} will be full within a day"
          description: >-
            The estimate is based on the last 6 hours. Enlarge the file system, or let old data expire (SET TTL).

      - alert: RingtideDiskSlow
        expr: histogram_quantile(0.9, rate(ringtide_raftlog_commit_seconds_bucket[10m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Log syncs on node {{ $labels.instance }} take more than 500 ms (p90)"
          description: >-
            Every write waits for a sync, and the node gives up leadership at disk_stall_limit_ms. Check for a failing
            disk and for other programs that write to it. A dedicated disk for log_dir helps.

      - alert: RingtideDataFileDamaged
        expr: ringtide_damaged_data_files > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Damaged data files of {{ $labels.group }} on {{ $labels.instance }} have not been repaired"
          description: >-
            Other replicas serve the reads that need these files; without an intact replica, those reads fail. The node
            repairs the files from the other nodes, so check that they are up and that there is disk space. Then check
            the disk, which may be failing.

      - alert: RingtideScrubBehind
        expr: ringtide_scrub_behind_seconds > 7 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The data file scrub on node {{ $labels.instance }} is more than a week behind"
          description: >-
            The scrub pauses while a disk is slow or nearly full, or the machine is too busy. Until it catches up,
            damage in files that are not queried goes undetected.

      - alert: RingtideReplicasDiffer
        expr: max by (job, group) (ringtide_replicas_differ) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Replicas of {{ $labels.group }} differ and have not been repaired"
          description: >-
            They reached different states from the same log, because of a bug or a bit flip in memory. A minority
            replica fetches the majority's state automatically, but this can take more than 10 minutes for a large group
            and is impossible without a majority. nodetool doctor names the nodes and the next step.

      - alert: RingtideReplicaOut
        expr: ringtide_replica_out > 0
        labels: { severity: critical }
        annotations:
          summary: "The replica of {{ $labels.group }} on {{ $labels.instance }} is out of service"
          description: >-
            It differed from the majority twice within a day. Test the machine's memory. nodetool doctor explains how to
            bring the replica back.

      - alert: RingtideStateReplaced
        expr: ringtide_states_aside > 0
        labels: { severity: warning }
        annotations:
          summary: "A replica on node {{ $labels.instance }} differed from the majority and was replaced"
          description: >-
            Its previous state is kept in aside/ in the data directory for 7 days, in case the majority was wrong.
            Report the problem with the node's log. The alert clears when aside/ is empty.

      - alert: RingtideNodeStale
        expr: max by (job) (ringtide_older_copies) > 0
        labels: { severity: critical }
        annotations:
          summary: "A node cannot start because its data directory is a stale copy"
          description: >-
            nodetool doctor names the node. Restore its current data directory, or start it with ringtide add --replace.

      - alert: RingtideMainLoopStalls
        # Prometheus 3 stores the bucket label as le="1.0", Prometheus 2 as le="1".
        expr: >-
          increase(ringtide_main_loop_late_seconds_count[10m])
          - sum without (le) (increase(ringtide_main_loop_late_seconds_bucket{le=~"1([.]0)?"}[10m])) > 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The event loop of node {{ $labels.instance }} repeatedly stalls for more than 1 s"
          description: >-
            The machine is overloaded, swapping, or a paused virtual machine. The node gives up leadership if a stall
            exceeds loop_stall_limit_ms.

      - alert: RingtideTimeUntrusted
        expr: abs(ringtide_clock_untrusted_seconds) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clocks differ from the trusted time of node {{ $labels.instance }} by {{ $value | humanizeDuration }}"
          description: >-
            The clocks have jumped, or the cluster was off for long, so expired data is not deleted. If the clocks are
            wrong, correct them. If they are right, run nodetool confirm-time with today's date.

      - alert: RingtideClockWrong
        expr: abs(ringtide_clock_ahead_seconds) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of node {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          description: >-
            Fix its time synchronization (NTP). If the clock is off by more than a minute, expired points are no longer
            deleted from disk.

      - alert: RingtideOverloaded
        expr: sum by (job, instance) (rate(ringtide_failed_calls_total{code="OVERLOADED"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} is overloaded and rejects requests"
          description: >-
            ringtide_memory_used_bytes shows which memory pool is full. If it is the memtables, the disks are too slow
            for the write rate. If it is the queries, too many run at once, or clients are not reading their results.

      - alert: RingtideSeriesLimit
        expr: ringtide_series >= ringtide_series_limit
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} has reached max_series, so its largest tenants get no new series"
          description: >-
            Existing series still accept writes. nodetool doctor names the tag with the most values. Correct its sender
            and delete those series, or raise max_series.

      - alert: RingtideSeriesNearLimit
        expr: ringtide_series >= 0.8 * ringtide_series_limit and ringtide_series < ringtide_series_limit
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} holds 80% of max_series"
          description: >-
            At the limit, new series are rejected. nodetool doctor names the tag with the most values.

      - alert: RingtideInternalErrors
        expr: sum by (job, instance) (increase(ringtide_failed_calls_total{code="INTERNAL"}[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} returns INTERNAL errors"
          description: >-
            This is a bug in Ringtide. Report it with the node's log.

      - alert: RingtideConnectionsUsedUp
        expr: ringtide_net_connections > on (job, instance) group_left () 0.9 * ringtide_connections_limit
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Port {{ $labels.port }} of {{ $labels.instance }} is close to its connection limit"
          description: >-
            Connections above max_concurrent_client_num are refused. Look for clients that open a session per request,
            or raise the limit.

      - alert: RingtideCertificateExpiring
        expr: ringtide_certificate_expiry_timestamp_seconds - time() < 30 * 86400 > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "A certificate of node {{ $labels.instance }} expires within 30 days"
          description: >-
            nodetool doctor names the certificate. Renew it, or clients will be unable to connect.

      # Uses the last known value, because an expired certificate also makes scrapes fail.
      - alert: RingtideCertificateExpired
        expr: last_over_time(ringtide_certificate_expiry_timestamp_seconds[3d]) <= time()
        labels: { severity: critical }
        annotations:
          summary: "A certificate of node {{ $labels.instance }} has expired"
          description: >-
            New TLS connections fail. Replace the certificate's files; the node loads them without a restart.

      - alert: RingtideCertificateNotYetValid
        expr: ringtide_certificate_valid_in_seconds > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A certificate of node {{ $labels.instance }} is not valid yet"
          description: >-
            New TLS connections fail. Check the node's clock.

      - alert: RingtideClientConnectionsUsedUp
        expr: ringtide_client_connections > 0.9 * ringtide_client_connections_limit
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The open file limit of node {{ $labels.instance }} leaves little room for more clients"
          description: >-
            Further connections will be refused. Raise the limit (LimitNOFILE in the systemd unit, or ulimit -n) and
            restart the node.

      - alert: RingtideOpenFilesUsedUp
        expr: process_open_fds{job="ringtide"} > 0.9 * process_max_fds{job="ringtide"}
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} is close to its open file limit"
          description: >-
            The node cannot work once it reaches the limit. Raise it (LimitNOFILE in the systemd unit, or ulimit -n) and
            restart the node.

      # These two use the lowest age that any node reports, because a partitioned node does not know of the latest contacts.
      - alert: RingtideSourceSilent
        expr: min by (job, source, path) (ringtide_source_silent_seconds) > 1800 + 2 * max by (job, source, path) (ringtide_source_period_seconds)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Sync source {{ $labels.source }} ({{ $labels.path }}) is silent"
          description: >-
            Queries here lack its recent rows. Check its sync clients and the network. If it no longer syncs to this
            cluster, run nodetool sync --forget {{ $labels.path }}.

      - alert: RingtideSourceBehind
        expr: min by (job, source, path) (ringtide_source_behind_seconds) > 3600 + 3 * max by (job, source, path) (ringtide_source_period_seconds)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Sync source {{ $labels.source }} ({{ $labels.path }}) is behind"
          description: >-
            Unless it is also silent, it is paused, stalled or sending a backlog. nodetool sync at the source shows which.

      - alert: RingtideCopyBehind
        expr: max by (job, copy) (ringtide_copy_behind_seconds) > 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Sync target {{ $labels.copy }} is more than a day behind"
          description: >-
            nodetool sync shows the backlog and the last transfer. Check the sync clients and the network. Expired rows
            are kept for the target only while there is enough disk space.

      - alert: RingtideCopyAbandoned
        expr: max by (job, copy) (ringtide_copy_waiting_seconds) > 7 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "No sync client has requested the pending rows for {{ $labels.copy }} for a week"
          description: >-
            Deletions and expired rows use disk space until the target has received them. Run a sync client next to each
            node. If the target is no longer needed, run nodetool sync --forget {{ $labels.copy }}.

      - alert: RingtideCopyLosesRows
        expr: max by (job, copy) (ringtide_copy_has_lost_rows) == 1 unless max by (job, copy) (ringtide_copy_has_lost_rows offset 1d) == 1
        labels: { severity: warning }
        annotations:
          summary: "Points expired before they reached sync target {{ $labels.copy }}"
          description: >-
            They were deleted before being sent, because the disks were filling up. nodetool sync shows the time range
            until you run it with --acknowledge. More disk space or a faster connection prevents further losses.

      # Uses the lowest age that any node reports, because a partitioned node does not know of the latest backups.
      - alert: RingtideBackupOld
        expr: min by (job) (ringtide_backup_age_seconds) > max by (job) (ringtide_backup_max_age_seconds > 0)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The last successful backup is older than backup_max_age_hours"
          description: >-
            Check the log of the backup job, for example with journalctl -u ringtide-backup. If this cluster no longer
            needs backups, set the key to 0.

      - alert: RingtideAlertsUndelivered
        expr: max by (job) (ringtide_alert_undelivered_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Rules made with CREATE ALERT cannot reach their receiver"
          description: >-
            SHOW ALERTS and nodetool doctor give the reason. The messages are kept and retried.

      - alert: RingtideAlertsBlind
        expr: sum by (job) (ringtide_alert_blind_devices) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Alert rules miss future or late points"
          description: >-
            SHOW ALERTS and nodetool doctor name the devices. Correct their clocks, or give the rule a longer OVER.

      - alert: RingtideVersionsMixed
        expr: count by (job) (count by (job, version) (ringtide_build_info)) > 1
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "Nodes have been running different versions for a day"
          description: >-
            An upgrade is unfinished. nodetool status shows the version of each node.
