# Alert rules for Headrace. List this file under `rule_files` in prometheus.yml, and name the scrape
# job of the daemons "headrace". Copy the file if you want to change a threshold.
groups:
  - name: headrace-nodes
    rules:
      - alert: HeadraceDaemonDown
        expr: up{job="headrace"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The daemon at {{ $labels.instance }} does not answer.
          description: The jobs that it owns wait until it is back. Run `headrace status` on another host.

      - alert: HeadraceDiskFull
        expr: headrace_store_full == 1
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is full.
          description: The node refuses new jobs and durable events. Free some space. No restart is needed.

      - alert: HeadraceDiskNearlyFull
        expr: headrace_store_disk_nearly_full == 1 unless headrace_store_full == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} is nearly full.
          description: Free some space before the node begins to refuse new jobs.

      - alert: HeadraceStoreHeld
        expr: headrace_store_held == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The daemon at {{ $labels.instance }} starts no jobs.
          description: A copy of its data directory may be running. The daemon's log says what to do.

      - alert: HeadraceStoreSlow
        expr: avg_over_time(headrace_scrape_complete[10m]) < 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The store of {{ $labels.instance }} answers too slowly.
          description: Most scrapes lack the metrics of the queues, so their alerts cannot fire. Check the disk.

      # A store that has never been backed up raises no alert. Remove "> 0" to change that.
      - alert: HeadraceBackupOld
        expr: time() - (headrace_store_last_backup_timestamp_seconds > 0) > 2 * 86400
        labels:
          severity: warning
        annotations:
          summary: The last backup of {{ $labels.instance }} is more than two days old.
          description: Check the job that runs `headrace store backup`.

      - alert: HeadraceClockSkewed
        expr: headrace_clock_skew_seconds >= 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} is {{ $value }} s from the clocks of the other hosts.
          description: Schedules and delayed jobs may start at the wrong time. Check NTP on that host.

  # A node reports a stall only if nobody has asked for the wait.
  - name: headrace-progress
    rules:
      - alert: HeadraceStoreStalled
        expr: headrace_stalled_store_seconds > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The store of {{ $labels.instance }} does not finish its writes.
          description: It accepts and starts no jobs. Check the disk, and run `headrace status`.

      - alert: HeadraceConsumerStalled
        expr: headrace_stalled_consumer_seconds >= 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Handlers at {{ $labels.instance }} hold their slots although their jobs are over.
          description: They may wait for a dead mount. `headrace status` names the worker and a job.

      - alert: HeadraceQueueStalled
        expr: headrace_stalled_queue_seconds >= 60
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A queue at {{ $labels.instance }} has ready jobs, but makes no progress.
          description: Run `headrace status`, which names the queue and the cause.

      - alert: HeadraceScheduleStalled
        expr: headrace_stalled_schedule_seconds >= 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A schedule at {{ $labels.instance }} does not fire at its times.
          description: Run `headrace status`, which names the schedule and the remedy.

      - alert: HeadraceDeliveryStalled
        expr: headrace_stalled_durable_seconds >= 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Durable events wait at {{ $labels.instance }}, and their destination takes none.
          description: Run `headrace status`, which names the destination and the cause.

      - alert: HeadraceRelayStalled
        expr: headrace_stalled_relay_seconds >= 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A database relay at {{ $labels.instance }} makes no progress.
          description: Rows may wait in the outbox table. `headrace status` names the cause.

      - alert: HeadraceHostStalled
        expr: headrace_stalled_host_seconds >= 60
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The jobs that {{ $labels.instance }} accepts do not reach their queue's home.
          description: The home may be offline, or this host was forgotten. Run `headrace status`.

  - name: headrace-replicas
    rules:
      - alert: HeadraceReplicaSetUnavailable
        expr: max by (job, replica_set) (headrace_replica_has_primary) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The replica set {{ $labels.replica_set }} has no primary.
          description: It accepts and starts no jobs. Run `headrace status` to see which hosts are missing.

      # Only the primary knows the state of every host.
      - alert: HeadraceReplicaSetDegraded
        expr: >-
          max by (job, replica_set)
          (headrace_replica_hosts - headrace_replica_hosts_healthy and headrace_replica_primary == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The replica set {{ $labels.replica_set }} lacks some of its hosts ({{ $value }}).
          description: It survives fewer failures than it should. Run `headrace replicas list`.

      # The other hosts rebuild a damaged replica, often within seconds, so the rule looks back.
      - alert: HeadraceReplicaDamaged
        expr: max_over_time(headrace_replica_damaged[15m]) == 1
        labels:
          severity: warning
        annotations:
          summary: The replica at {{ $labels.instance }} was damaged or lost.
          description: Check the disk of that host. `headrace replicas list` shows whether the replica is rebuilt.

      # At 256 MiB, the primary gives up on the log and sends a whole copy.
      - alert: HeadraceReplicaLagging
        expr: max by (job, replica_set) (headrace_replica_lag_bytes) > 64 * 1024 * 1024
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A host of the replica set {{ $labels.replica_set }} is far behind the primary.
          description: Run `headrace replicas list` to find the host, and check its disk and its network.

  - name: headrace-jobs
    rules:
      - alert: HeadraceJobsFailed
        expr: sum by (job, queue) (headrace_queue_jobs_unhandled) > 0
        labels:
          severity: warning
        annotations:
          summary: Failed jobs in the queue {{ $labels.queue }} wait for you ({{ $value }}).
          description: List them with `headrace job list --failed --everywhere`, and retry or remove them.

      - alert: HeadraceTopicFailing
        expr: headrace_failing_topic_seconds >= 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The jobs of a topic at {{ $labels.instance }} keep failing, and none succeeds.
          description: Run `headrace status`, which names the topic and the last error.

      - alert: HeadraceWorkDiscarded
        expr: headrace_discarded_work_seconds >= 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Jobs are discarded steadily at {{ $labels.instance }}.
          description: Run `headrace status`, which names the queue or the topic, and the reason.

      - alert: HeadraceNoConsumer
        expr: >-
          sum by (job, queue) (headrace_queue_jobs_unconsumed unless headrace_queue_suspended == 1
          unless headrace_queue_oldest_wait_seconds < headrace_queue_target_wait_seconds) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: No worker consumes some jobs of the queue {{ $labels.queue }}.
          description: Run `headrace queue show {{ $labels.queue }}`. Start a worker, or correct the topic.

      - alert: HeadraceWorkflowStuck
        expr: headrace_workflow_parents_stuck > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Jobs at {{ $labels.instance }} wait for parts that no owner has ({{ $value }}).
          description: Their workflows can never finish. Run `headrace status`, which names the jobs and the remedy.

      - alert: HeadraceJobsWaitLong
        expr: >-
          max by (job, queue) (headrace_queue_oldest_wait_seconds unless headrace_queue_suspended == 1
          unless headrace_queue_oldest_wait_seconds < headrace_queue_target_wait_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A job of the queue {{ $labels.queue }} has waited for more than an hour.
          description: Run `headrace queue show {{ $labels.queue }}` to see why the jobs wait.

      # A pause ends by itself and begins again, so the rule looks back.
      - alert: HeadraceWorkerPaused
        expr: max_over_time(headrace_job_workers_paused[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: The daemon at {{ $labels.instance }} has paused a worker that keeps failing.
          description: Run `headrace status` to see the worker and its last error.

      - alert: HeadraceScheduleRunsLost
        expr: >-
          increase(headrace_schedule_runs_missed_total[1h]) + increase(headrace_schedule_runs_refused_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: A schedule at {{ $labels.instance }} has lost a run in the last hour.
          description: Run `headrace schedule list` to find the schedule.

  - name: headrace-events
    rules:
      - alert: HeadraceDeadEvents
        expr: headrace_durable_events_dead > 0
        labels:
          severity: warning
        annotations:
          summary: DEAD durable events at {{ $labels.instance }} wait for you ({{ $value }}).
          description: Run `headrace outbox list` on that host, and retry or drop the events.

      - alert: HeadraceActionsFailed
        expr: >-
          increase(headrace_actions_failed_total[15m]) + increase(headrace_action_events_dropped_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: An action of the daemon at {{ $labels.instance }} has failed or dropped events.
          description: Run `headrace register list` on that host to see the last error.

      - alert: HeadraceRelayFailing
        expr: increase(headrace_relay_failures_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A database relay at {{ $labels.instance }} keeps failing.
          description: Rows wait in the outbox table. The daemon's log has the database's error.
