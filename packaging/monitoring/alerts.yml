# Alert rules for Prometheus. "critical" means that requests fail now, or that a node takes no
# writes. The name of each cluster's job must begin with "coterie".
groups:
  - name: coterie
    rules:
      - alert: CoterieNodeDown
        expr: up{job=~"coterie.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} does not answer Prometheus.
          description: >-
            Start the node. If it runs, check listen.admin, admin.allowed_hosts and the account of
            Prometheus.

      - alert: CoterieClusterDown
        expr: max by (job) (up{job=~"coterie.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} answers Prometheus.
          description: Check the nodes, and the network between them and Prometheus.

      - alert: CoterieCopiesMissing
        expr: max by (job) (coterie_partitions{state="short"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: In {{ $labels.job }}, {{ $value }} partitions lack a copy.
          description: >-
            Run `cluster-admin status`. Start or replace the nodes that it names, and stop no other
            node.

      - alert: CoterieVotesMissing
        expr: max by (job) (coterie_partitions_without_votes) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: In {{ $labels.job }}, {{ $value }} partitions have a copy that does not vote.
          description: >-
            The cluster has not fenced by itself, so linearizable buckets stand one failure less.
            `cluster-admin status` says why. Stop no node.

      - alert: CoterieQuorumLost
        # The verdict is only "degraded" if a site is away and local requests go on.
        expr: >-
          max by (job) (coterie_partitions{state="without_quorum"}
          unless on (job, instance) coterie_verdict{level="degraded"} == 1) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: A node of {{ $labels.job }} sees {{ $value }} partitions without a quorum.
          description: >-
            Requests for them fail. Run `cluster-admin status`, and start the nodes that it names or
            repair the network.

      - alert: CoterieSiteAway
        expr: min by (job, site) (coterie_site_nodes_alive) == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: A node of {{ $labels.job }} reaches no node in the site {{ $labels.site }}.
          description: >-
            Start its nodes, or repair the link. `cluster-admin status` says which requests go on.

      - alert: CoterieWritesAtRisk
        # The figure of a site that is away grows without news from it, so it is left out.
        expr: max by (job, site) (coterie_site_at_risk_seconds and coterie_site_nodes_alive > 0) > 60
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: If the site {{ $labels.site }} failed now, it could lose {{ $value }} seconds of writes.
          description: >-
            No other site has confirmed them. Check the link, and run `cluster-admin handoff`.

      - alert: CoterieWritesAtRiskUnknown
        expr: min by (job, site) (coterie_site_at_risk_complete and coterie_site_nodes_alive > 0) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: It is unknown how many writes the site {{ $labels.site }} would lose if it failed now.
          description: >-
            Start the nodes that are away, check the link, and finish a running upgrade. If
            anti-entropy is off or paused, run `cluster-admin repair`.

      - alert: CoterieSiteMayNotFail
        expr: >-
          min by (job, site) (coterie_site_may_fail) == 0
          and max by (job, site) (max_over_time(coterie_site_may_fail[1d])) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The cluster {{ $labels.job }} no longer survives the loss of the site {{ $labels.site }}.
          description: >-
            It did within the last day. Start the nodes that `cluster-admin status` names, or check
            the quorums of new buckets.

      - alert: CoterieNotHealthy
        # A spare is never "ok", because it serves nothing.
        expr: >-
          min by (job) (coterie_verdict{level="ok"} unless on (job, instance) coterie_autopilot_spare == 1) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The cluster {{ $labels.job }} has a lasting problem.
          description: >-
            `cluster-admin status` names the problem and says what to do.

      - alert: CoterieShardStuck
        expr: >-
          coterie_shards_answering < coterie_shards
          and on (job, instance) coterie_epoch_number
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A shard of {{ $labels.instance }} does not answer.
          description: >-
            Look at the node's log and its disk. If the node has left the cluster, stop it.

      - alert: CoterieDiskFilling
        expr: >-
          predict_linear(coterie_disk_free_bytes[1h], 6 * 3600) < 0
          and coterie_disk_free_bytes / coterie_disk_size_bytes < 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within six hours.
          description: Enlarge the disk, or add a node.

      - alert: CoterieDiskLow
        expr: coterie_disk_free_bytes / coterie_disk_size_bytes < 0.1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Less than a tenth of the disk of {{ $labels.instance }} is free.
          description: Enlarge the disk, or add a node.

      - alert: CoterieWritesRefused
        expr: max by (job, instance, state) (coterie_store_state{state!="healthy"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The store of {{ $labels.instance }} is {{ $labels.state }}.
          description: The disk is full or has failed. The node's log gives the reason.

      - alert: CoterieDataDamaged
        expr: >-
          coterie_records_damaged_waiting > 0 or increase(coterie_scrub_unreadable_total[1d]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} has damaged records.
          description: >-
            Look at `cluster-admin status` and the kernel's log. Replace the disk if it fails.

      - alert: CoterieRequestsFail
        expr: >-
          sum by (job) (rate(coterie_requests_failed_total[5m]))
          > 0.05 * sum by (job) (rate(coterie_client_request_duration_seconds_count[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of the requests to {{ $labels.job }} fail.
          description: Run `cluster-admin doctor`, and look at the errors that clients get.

      - alert: CoterieOutcomesUnknown
        expr: sum by (job) (rate(coterie_requests_unknown_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Writes to {{ $labels.job }} keep ending with an unknown outcome.
          description: Owners do not answer in time. The slow requests in the logs name them.

      - alert: CoterieOverloaded
        expr: sum by (job, instance) (rate(coterie_requests_refused_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} refuses requests because it is overloaded.
          description: Look for hot keys in the console, or add nodes.

      - alert: CoterieBucketHeldBack
        expr: max by (job, bucket, reason) (coterie_bucket_held_back) == 1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: The bucket {{ $labels.bucket }} is held back at its {{ $labels.reason }}.
          description: >-
            Its clients wait or are refused, and the other buckets go on. Slow its clients down,
            raise its `--max-rate`, or add nodes. `cluster-admin status` says more.

      - alert: CoterieRequestsSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, bucket, operation, le)
          (rate(coterie_client_request_duration_seconds_bucket{operation!="scan"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The p99 of {{ $labels.operation }} in {{ $labels.bucket }} is above 500 ms.
          description: The slow requests in the logs say where the time goes.

      - alert: CoterieSiblingsGrow
        expr: sum by (job) (rate(coterie_writes_many_siblings_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Keys of {{ $labels.job }} have ten or more concurrent values.
          description: >-
            The application must read before it writes, and resolve siblings. `cluster-admin doctor`
            names the keys.

      - alert: CoterieGarbageStays
        expr: coterie_s3_collector_failing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} cannot free the space of deleted files.
          description: Its log names the cause. `cluster-admin status` says what to do.

      - alert: CoterieFeedReaderBehind
        # A reader whose unread notes were all dropped has no lag, so its state counts, too.
        expr: >-
          max by (job, bucket, reader) (
            coterie_feed_reader_lag_seconds > on (job, instance, bucket) group_left coterie_feed_keep_seconds / 2
            or coterie_feed_reader_state{state="gap_ahead"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The reader {{ $labels.reader }} of {{ $labels.bucket }} is behind by more than half of the keep time.
          description: >-
            Start it, or make it faster. `cluster-admin status` shows how to remove a reader
            that is no longer needed.

      - alert: CoterieFeedNotesDropped
        expr: increase(coterie_feed_notes_dropped_early_total[15m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} drops notes of the feed {{ $labels.bucket }} early for lack of room.
          description: Raise feed.disk_percent, or keep notes for a shorter time with `cluster-admin bucket set --feed`.

      - alert: CoterieAutopilotHeld
        expr: sum by (job, code) (coterie_autopilot_holds{needs_operator="true"}) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: The autopilot is held back ({{ $labels.code }}), and may need an operator.
          description: Run cluster-admin autopilot, which says why and what to do.

      - alert: CoterieClockWrong
        expr: abs(coterie_clock_ahead_seconds) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.instance }} differs from the others.
          description: Check the time service (NTP) of that machine.

      - alert: CoterieMemoryLow
        expr: coterie_anonymous_memory_bytes / coterie_memory_limit_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} uses more than 90% of its memory.
          description: Give it more memory, or lower limits.in_flight_bytes.

      - alert: CoterieDescriptorsLow
        expr: process_open_fds{job=~"coterie.*"} / process_max_fds > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} uses more than 70% of its file descriptors.
          description: Close idle client connections, or raise LimitNOFILE in the unit.

      - alert: CoterieNodeRestarts
        expr: changes(process_start_time_seconds{job=~"coterie.*"}[30m]) > 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} restarts again and again.
          description: Look at the node's log and the kernel's log.

      - alert: CoterieCertificateExpires
        expr: coterie_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A certificate of {{ $labels.instance }} expires within 14 days.
          description: Renew the {{ $labels.certificate }} certificate. The node needs no restart.
