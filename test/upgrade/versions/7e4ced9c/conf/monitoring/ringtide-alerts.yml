# What of a Ringtide cluster needs somebody to look. docs/monitoring.md says how to load it.
# severity: critical is for now, warning for today.
groups:
  - name: ringtide
    rules:
      - alert: RingtideNodeDown
        expr: up{job="ringtide"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} does not answer"
          description: >-
            The others go on while each group has a majority: start the node before another one fails. The last lines of its log say why it ended.
            When it runs, look at the network and at http_port.

      - alert: RingtideNodeNotReady
        expr: ringtide_ready == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} runs, but serves no clients"
          description: >-
            Its page /ready says what it waits for: seeds that do not answer, or leaders that bring it up to date. A node that pulls a snapshot
            needs time; ringtide_snapshots shows that.

      - alert: RingtideGroupWithoutLeader
        expr: max by (job, group) (ringtide_replica_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} has no leader: writes to it wait and fail"
          description: >-
            A majority of its replicas is down or cut off. nodetool ring names the nodes that have them: start those that are down, and see that the
            nodes reach each other on their internal ports.

      - alert: RingtideReplicaStopped
        expr: ringtide_replica_stopped == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The replica of {{ $labels.group }} on {{ $labels.instance }} has stopped"
          description: >-
            The others go on without it. nodetool status says why. Keep the node's log and report it, then restart the node: that tries again.

      - alert: RingtideReplicaBehind
        expr: >-
          ringtide_replica_applied_index
          < on (job, group) group_left () max by (job, group) (ringtide_replica_applied_index offset 10m)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The replica of {{ $labels.group }} on {{ $labels.instance }} is over 10 minutes behind"
          description: >-
            While it is, the group has one replica less to fall back on. Compare the node's disk and CPU with the others': most often it is slower than
            they are.

      - alert: RingtideDiskFull
        expr: ringtide_disk_level > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} has too little free disk and refuses writes"
          description: >-
            Make room, by a larger file system or by moving away what else is on it: the node goes on by itself. Clients notice nothing while a
            majority of each group has room.

      - alert: RingtideDiskFillsUp
        expr: predict_linear(ringtide_disk_free_bytes[6h], 86400) < 0 and ringtide_disk_level == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of node {{ $labels.instance }} is full within a day"
          description: >-
            If it goes on as in the last 6 hours. Enlarge the file system, or let data expire (SET TTL).

      - alert: RingtideDiskSlow
        expr: histogram_quantile(0.9, rate(ringtide_raftlog_commit_seconds_bucket[10m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The log disk of node {{ $labels.instance }} takes over half a second for a sync"
          description: >-
            Every write waits for it; at disk_stall_limit_ms the node gives up leadership. Look for a failing disk, and for other programs that write to
            it. A disk of its own for log_dir helps.

      - alert: RingtideDataFileDamaged
        expr: ringtide_damaged_data_files > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Damaged data files of {{ $labels.group }} on {{ $labels.instance }} are not repaired"
          description: >-
            Reads that need them fail on this node. It fetches them from the others by itself: see that those run, and that there is free disk. Then look
            after the disk, which may be failing.

      - alert: RingtideScrubBehind
        expr: ringtide_scrub_behind_seconds > 7 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} is over a week late with looking for damaged data files"
          description: >-
            It pauses while a disk is slow or nearly full, and while the machine is too busy. Damage in files that nobody reads stays hidden until then.

      - alert: RingtideReplicasDiffer
        expr: max by (job, group) (ringtide_replicas_differ) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Replicas of {{ $labels.group }} differ, and are not mended"
          description: >-
            They have made different states of the same log, by a bug or a bit that flipped in memory. A minority gets the state of the majority by itself.
            That takes longer than 10 minutes for a large group, and cannot be done without a majority. nodetool doctor names the nodes, and what to do.

      - alert: RingtideReplicaOut
        expr: ringtide_replica_out > 0
        labels: { severity: critical }
        annotations:
          summary: "The replica of {{ $labels.group }} on {{ $labels.instance }} stays out of service"
          description: >-
            It has differed from the majority twice within a day. Test the memory of the machine. nodetool doctor says how to get the replica back.

      - alert: RingtideStateReplaced
        expr: ringtide_states_aside > 0
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} had a replica that differed from the others"
          description: >-
            It has the state of the majority now. The former one stays in aside/ of the data directory for 7 days, because the majority may have been wrong.
            Report it with the log of the node. The alert ends when aside/ is empty.

      - alert: RingtideNodeStale
        expr: max by (job) (ringtide_older_copies) > 0
        labels: { severity: critical }
        annotations:
          summary: "A node does not start, because its data directory is an older copy"
          description: >-
            nodetool doctor names it. Put its newest data directory back, or start it with add-node.sh --replace.

      - alert: RingtideMainLoopStalls
        # Prometheus 3 stores le="1.0" for what Prometheus 2 has as le="1".
        expr: >-
          increase(ringtide_main_loop_late_seconds_count[10m])
          - sum without (le) (increase(ringtide_main_loop_late_seconds_bucket{le=~"1([.]0)?"}[10m])) > 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} stands still for over a second, again and again"
          description: >-
            Its machine is too busy, swaps, or is paused as a virtual one. Leadership moves when that takes longer (loop_stall_limit_ms).

      - alert: RingtideClockWrong
        expr: abs(ringtide_clock_ahead_seconds) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of node {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          description: >-
            Set it right (NTP). From a minute on, expired points are no longer deleted from the disk.

      - alert: RingtideOverloaded
        expr: sum by (job, instance) (rate(ringtide_failed_calls_total{code="OVERLOADED"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} refuses work: more comes in than it can take"
          description: >-
            ringtide_memory_used_bytes shows what is full. Memtables: the disks are too slow for what is written. Queries: too many at once, or clients that
            do not read their results.

      - alert: RingtideInternalErrors
        expr: sum by (job, instance) (increase(ringtide_failed_calls_total{code="INTERNAL"}[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} answers with INTERNAL errors"
          description: >-
            That is a fault of Ringtide. Report it with the node's log.

      - alert: RingtideConnectionsUsedUp
        expr: ringtide_net_connections > on (job, instance) group_left () 0.9 * ringtide_connections_limit
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Port {{ $labels.port }} of {{ $labels.instance }} has nearly all the connections that it takes"
          description: >-
            Above max_concurrent_client_num more are refused. Look for clients that open a session for each call, or raise the limit.

      - alert: RingtideOpenFilesUsedUp
        expr: process_open_fds{job="ringtide"} > 0.9 * process_max_fds{job="ringtide"}
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} has nearly all the files open that the system allows it"
          description: >-
            Without more it cannot go on. Raise the limit (LimitNOFILE of the service, or ulimit -n) and restart the node.

      - alert: RingtideCopyBehind
        expr: max by (job, copy) (ringtide_copy_behind_seconds) > 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Cluster {{ $labels.copy }} has not got all rows for over a day"
          description: >-
            nodetool sync shows how much is missing, and when a program last sent it. Look at the sync clients and at the link. Rows that expire are kept
            for it only while the disk has room.

      - alert: RingtideCopyAbandoned
        expr: max by (job, copy) (ringtide_copy_waiting_seconds) > 7 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "No sync client has asked for rows that cluster {{ $labels.copy }} lacks for a week"
          description: >-
            Deletions and expired rows take room until it has them. Run a sync client beside each node. If that cluster is to get no more rows, nodetool
            sync --forget {{ $labels.copy }} ends it.

      - alert: RingtideCopyLosesRows
        expr: max by (job, copy) (ringtide_copy_has_lost_rows) == 1 unless max by (job, copy) (ringtide_copy_has_lost_rows offset 1d) == 1
        labels: { severity: warning }
        annotations:
          summary: "Points expired before cluster {{ $labels.copy }} had them"
          description: >-
            The disks were filling up while they waited to be sent. nodetool sync names the times, until --acknowledge. More disk or a better link keeps
            the next ones.

      # The youngest that any node knows: one that is cut off has not heard of the last backups.
      - alert: RingtideBackupOld
        expr: min by (job) (ringtide_backup_age_seconds) > max by (job) (ringtide_backup_max_age_seconds > 0)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The last good backup is older than backup_max_age_hours"
          description: >-
            Look at the log of what makes the backups, such as journalctl -u ringtide-backup. If this cluster needs none any more, set the key to 0.

      - alert: RingtideVersionsMixed
        expr: count by (job) (count by (job, version) (ringtide_build_info)) > 1
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "Nodes of different versions have run together for a day"
          description: >-
            An upgrade was not finished. nodetool status shows the version of each node.
