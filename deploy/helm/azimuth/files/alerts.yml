# Alert rules. `critical`: data is at risk or clients fail now. `warning`: look at it today.
groups:
  - name: azimuth-availability
    rules:
      - alert: AzimuthNodeDown
        expr: up{job="azimuth"} == 0
        for: 30s
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/failures.md
          summary: '{{ $labels.role }} {{ $labels.node }} in zone {{ $labels.zone }} does not respond'
          action: Start it again, or replace it; `azimuth status` shows what is degraded meanwhile.

      - alert: AzimuthZoneDown
        expr: sum by (region, zone) (up{job="azimuth"}) == 0
        for: 15s
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/failures.md
          summary: 'nothing in zone {{ $labels.zone }} of {{ $labels.region }} responds'
          action: New writes go to reduced placement groups in the remaining zones. Do not stop another node.

      - alert: AzimuthRaftGroupWithoutLeader
        expr: max by (region, group) (azimuth_raft_has_leader) == 0
        for: 15s
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/recovery.md
          summary: 'metadata group {{ $labels.group }} of {{ $labels.region }} has no leader'
          action: A majority of its metadata nodes must be up and able to reach each other.

      - alert: AzimuthGatewayViewStale
        expr: azimuth_gateway_cluster_view_age_seconds > 5
        for: 15s
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/failures.md#network-partitions
          summary: 'gateway {{ $labels.node }} has lost contact with the root Raft group and refuses writes'
          action: See AzimuthRaftGroupWithoutLeader, or check the network between the gateway and the metadata nodes.

      - alert: AzimuthGatewayCutOff
        expr: azimuth_gateway_leader_silence_seconds > 5
        for: 15s
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/failures.md#network-partitions
          summary: 'gateway {{ $labels.node }} does not reach a metadata leader that other nodes reach'
          action: Its log names the leader. Heal the network between them, or move the leader.

      - alert: AzimuthAdmissionRejectsClients
        expr: increase(azimuth_s3_admission_rejections_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/overload.md#when-a-queue-rejects-clients
          summary: 'gateway {{ $labels.node }} rejects clients with SlowDown at {{ $labels.limit }}'
          action: Raise that setting or the descriptor limit, add gateways, or reduce the load.

      - alert: AzimuthS3Errors
        expr: |
          sum by (region) (rate(azimuth_s3_requests_total{status=~"5.."}[2m]))
            / sum by (region) (rate(azimuth_s3_requests_total[2m])) > 0.01
        for: 2m
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/failures.md
          summary: '{{ $value | humanizePercentage }} of S3 requests in {{ $labels.region }} fail with 5xx'
          action: The dashboard shows errors by operation and gateway; the gateway logs have the causes.

  - name: azimuth-durability
    rules:
      - alert: AzimuthShardsMissing
        expr: sum by (region) (max by (region, group) (azimuth_metadata_missing_shards)) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/repair.md
          summary: '{{ $value }} shards are missing in {{ $labels.region }} and wait for repair'
          action: Normal for a while after a node or zone was out. If the count does not fall, check the curator.

      - alert: AzimuthRepairStalled
        expr: |
          sum by (region) (max by (region, group) (azimuth_metadata_missing_shards)) > 0
            and sum by (region) (increase(azimuth_curator_shards_rebuilt_total[15m])) == 0
        for: 15m
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/repair.md
          summary: 'shards are missing in {{ $labels.region }} and none was rebuilt for 15 minutes'
          action: Is a curator leading (azimuth_curator_is_leader)? Its log says why repair is stalled.

      - alert: AzimuthNoCurator
        expr: sum by (region) (azimuth_curator_is_leader) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/repair.md
          summary: 'no curator holds the lease in {{ $labels.region }}: nothing is repaired or collected'
          action: At least one curator must be up and reach the root group.

      - alert: AzimuthProtectionReduced
        expr: |
          sum by (region) (max by (region, group) (azimuth_metadata_outbox_entries{kind="restripe"})) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/repair.md
          summary: '{{ $value }} blobs in {{ $labels.region }} are kept with reduced protection'
          action: They are re-striped once the nodes that were out are back. Bring those back.

      - alert: AzimuthDiskDown
        expr: azimuth_storage_disk_down == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/failures.md
          summary: 'the disk {{ $labels.path }} of {{ $labels.node }} hangs or does not open'
          action: Read the log of the node and check the mount. The disk's shard slots move after the grace period.

      - alert: AzimuthDiskFenced
        expr: azimuth_storage_disk_fenced == 1
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/topology.md
          summary: 'an fsync failed on disk {{ $labels.disk }} of {{ $labels.node }}; it is read-only now'
          action: Replace the disk. It is never written again, restart or not.

      - alert: AzimuthScrubFindings
        expr: azimuth_storage_findings > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/failures.md#scrubbing-and-corruption
          summary: '{{ $value }} corrupt shards on disk {{ $labels.disk }} of {{ $labels.node }}'
          action: They are rebuilt from other zones. If corruption recurs, replace the disk.

      - alert: AzimuthRaftReplicaDamaged
        expr: azimuth_raft_is_damaged == 1
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/metadata-nodes.md
          summary: '{{ $labels.node }} lost acknowledged log entries of {{ $labels.group }} and abstains'
          action: Losing one more metadata node may stop the Raft group. Check the disk, then rejoin it.
      - alert: AzimuthRaftReplicaHalted
        expr: azimuth_raft_is_halted == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/metadata-nodes.md
          summary: '{{ $labels.node }} cannot apply a log entry of {{ $labels.group }}'
          action: Run azimuth status. If the whole group has halted, it names the command that skips the entry.

  - name: azimuth-capacity
    rules:
      - alert: AzimuthMetadataVolumeLow
        expr: azimuth_metadata_volume_free_bytes < 2 * azimuth_metadata_volume_needed_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/failures.md#full-metadata-volumes
          summary: 'the metadata volume of {{ $labels.node }} has {{ $value | humanize1024 }}B left'
          action: Enlarge it, or delete objects, before writes are refused.

      - alert: AzimuthMetadataVolumeFull
        expr: azimuth_metadata_volume_shortage > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/failures.md#full-metadata-volumes
          summary: 'the metadata volume of {{ $labels.node }} is short of space'
          action: Writes are refused when most metadata volumes are short of space. Delete objects or enlarge the volumes.

      - alert: AzimuthDiskSpaceLow
        expr: azimuth_storage_disk_used_bytes / azimuth_storage_disk_capacity_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/topology.md
          summary: 'disk {{ $labels.disk }} of {{ $labels.node }} is {{ $value | humanizePercentage }} full'
          action: Add disks before this one is full; repair after a node loss needs free space on the others.

      - alert: AzimuthDiskFull
        expr: azimuth_storage_disk_full == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/topology.md
          summary: 'disk {{ $labels.disk }} of {{ $labels.node }} takes no new shards'
          action: Placement groups with a shard slot on this disk take no new blobs. Add space or delete data.

  - name: azimuth-replication
    rules:
      - alert: AzimuthReplicationBehind
        # NaN, an unknown age, is the only value that differs from itself.
        expr: >-
          azimuth_replication_seconds_behind > 900 or
          azimuth_replication_seconds_behind != azimuth_replication_seconds_behind
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/replication.md
          summary: 'copies of {{ $labels.bucket }} to {{ $labels.destination }} are more than 15 minutes behind'
          action: These changes exist only in this region. Check the network, the replication workers and the other region.

      - alert: AzimuthReplicationFailed
        expr: azimuth_replication_failed_operations > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/replication.md
          summary: '{{ $value }} copies of {{ $labels.bucket }} to {{ $labels.destination }} have failed'
          action: Run `azimuth replication status` for the reason.

  - name: azimuth-lifecycle
    rules:
      - alert: AzimuthLifecycleBehind
        expr: azimuth_lifecycle_lag_seconds > 86400
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/lifecycle.md
          summary: 'the lifecycle pass of {{ $labels.bucket }} takes longer than a day'
          action: Objects expire and move late. Look for failed actions in `azimuth status`.

  - name: azimuth-reports
    rules:
      - alert: AzimuthNotificationsBehind
        expr: sum by (target) (azimuth_gateway_notification_backlog_events) > 10000
        for: 15m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/notifications.md
          summary: '{{ $value }} events wait for the target {{ $labels.target }}'
          action: Run `azimuth bucket notification target test`. A full event log drops its oldest events.

      - alert: AzimuthGatewayInternalErrors
        expr: sum by (scope) (increase(azimuth_gateway_internal_errors_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          runbook_url: docs/decisions/0022-one-server.md
          summary: 'A gateway had an unexpected error: {{ $labels.scope }}'
          action: Search the logs of the gateways for "internal error", and report the stack trace.

      - alert: AzimuthReportsFail
        expr: sum by (report, outcome) (increase(azimuth_gateway_reports_total{outcome!="delivered"}[2h])) > 0
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/audit.md
          summary: '{{ $labels.report }}: {{ $labels.outcome }}'
          action: Search the logs of the gateways for "cannot deliver" and "cannot write an inventory".

  - name: azimuth-backups
    rules:
      - alert: AzimuthBackupOld
        expr: azimuth_backup_age_seconds > 3 * (azimuth_backup_interval_seconds > 0)
        for: 10m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/backup.md
          summary: The last verified backup of the metadata is older than three intervals
          action: '`azimuth backup list` says why the last attempt has failed.'

      - alert: AzimuthBackupWeak
        expr: (azimuth_backup_zones_without_copy > 0 or azimuth_backup_keeps_shards == 0) and azimuth_backup_interval_seconds > 0
        for: 3h
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/backup.md
          summary: The last backup lacks a copy in a zone, or has released its deleted shards
          action: Run `azimuth backup list`. Add disks, or raise the bound for deleted shards.

      - alert: AzimuthRecoveryWindowShortening
        expr: azimuth_backup_pending_windows > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/rewind.md
          summary: A request to shorten a recovery window is pending
          action: Run `azimuth bucket recovery-window list`. If nobody intended it, revoke the key and run `azimuth bucket recovery-window cancel`.

      - alert: AzimuthClockJump
        expr: azimuth_clock_jump_seconds != 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook_url: docs/operations/clocks.md
          summary: The clock of the cluster has jumped
          action: Correct a wrong time before data expires by it. If it is right, run `azimuth cluster clock accept`.

      - alert: AzimuthClockSkew
        expr: abs(azimuth_clock_skew_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/clocks.md
          summary: The clock of a metadata node differs from the majority by over a minute
          action: Check the time synchronization of the server that `azimuth status` names.

      - alert: AzimuthRecoveryUnfinished
        expr: azimuth_backup_deletion_held == 1
        for: 1d
        labels: { severity: warning }
        annotations:
          runbook_url: docs/operations/recovery.md
          summary: No shard has been deleted since a restore or a recovery, so the disks only fill
          action: Read `azimuth recovery report`, and then run `azimuth recovery finish`.
