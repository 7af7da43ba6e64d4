# promtool test rules deploy/prometheus/alerts.test.yml
rule_files:
  - alerts.yml
evaluation_interval: 5s

tests:
  - name: a zone is lost, the others are not
    interval: 5s
    input_series:
      - series: 'up{job="azimuth", region="r", zone="a", role="gateway", node="a-gateway-1"}'
        values: '1 0x20'
      - series: 'up{job="azimuth", region="r", zone="a", role="storage", node="a-storage-1"}'
        values: '1 0x20'
      - series: 'up{job="azimuth", region="r", zone="b", role="storage", node="b-storage-1"}'
        values: '1x21'
    alert_rule_test:
      - eval_time: 60s
        alertname: AzimuthZoneDown
        exp_alerts:
          - exp_labels: { severity: critical, region: r, zone: a }
            exp_annotations:
              runbook_url: docs/operations/failures.md
              summary: nothing in zone a of r responds
              action: New writes go to reduced placement groups in the remaining zones. Do not stop another node.

  - name: a group keeps its leader as long as one replica knows one
    interval: 5s
    input_series:
      - series: 'azimuth_raft_has_leader{region="r", group="root", node="a-metadata-1"}'
        values: '0x20'
      - series: 'azimuth_raft_has_leader{region="r", group="root", node="b-metadata-1"}'
        values: '1x20'
      - series: 'azimuth_raft_has_leader{region="r", group="index-0", node="a-metadata-1"}'
        values: '1 0x20'
    alert_rule_test:
      - eval_time: 60s
        alertname: AzimuthRaftGroupWithoutLeader
        exp_alerts:
          - exp_labels: { severity: critical, region: r, group: index-0 }
            exp_annotations:
              runbook_url: docs/operations/recovery.md
              summary: metadata group index-0 of r has no leader
              action: A majority of its metadata nodes must be up and able to reach each other.

  - name: missing shards count once, not once a replica
    interval: 1m
    input_series:
      - series: 'azimuth_metadata_missing_shards{region="r", group="index-0", node="a-metadata-1"}'
        values: '7x40'
      - series: 'azimuth_metadata_missing_shards{region="r", group="index-0", node="b-metadata-1"}'
        values: '7x40'
      - series: 'azimuth_curator_shards_rebuilt_total{region="r", node="a-curator-1"}'
        values: '0+1x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: AzimuthShardsMissing
        exp_alerts:
          - exp_labels: { severity: warning, region: r }
            exp_annotations:
              runbook_url: docs/operations/repair.md
              summary: 7 shards are missing in r and wait for repair
              action: Normal for a while after a node or zone was out. If the count does not fall, check the curator.
      - eval_time: 40m
        alertname: AzimuthRepairStalled
        exp_alerts: []

  - name: a metadata volume that is short of space
    interval: 15s
    input_series:
      - series: 'azimuth_metadata_volume_shortage{region="r", node="a-metadata-1"}'
        values: '0x4 1x40'
    alert_rule_test:
      - eval_time: 1m
        alertname: AzimuthMetadataVolumeFull
        exp_alerts: []
      - eval_time: 5m
        alertname: AzimuthMetadataVolumeFull
        exp_alerts:
          - exp_labels: { severity: critical, region: r, node: a-metadata-1 }
            exp_annotations:
              runbook_url: docs/operations/failures.md#full-metadata-volumes
              summary: the metadata volume of a-metadata-1 is short of space
              action: Writes are refused when most metadata volumes are short of space. Delete objects or enlarge the volumes.

  - name: client errors are not ours
    interval: 15s
    input_series:
      - series: 'azimuth_s3_requests_total{region="r", operation="GetObject", status="404"}'
        values: '0+100x40'
      - series: 'azimuth_s3_requests_total{region="r", operation="GetObject", status="500"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 8m
        alertname: AzimuthS3Errors
        exp_alerts: []

  - name: five percent of 503 is
    interval: 15s
    input_series:
      - series: 'azimuth_s3_requests_total{region="r", operation="PutObject", status="200"}'
        values: '0+95x40'
      - series: 'azimuth_s3_requests_total{region="r", operation="PutObject", status="503"}'
        values: '0+5x40'
    alert_rule_test:
      - eval_time: 8m
        alertname: AzimuthS3Errors
        exp_alerts:
          - exp_labels: { severity: critical, region: r }
            exp_annotations:
              runbook_url: docs/operations/failures.md
              summary: 5% of S3 requests in r fail with 5xx
              action: The dashboard shows errors by operation and gateway; the gateway logs have the causes.

  - name: an old backup counts only with a schedule
    interval: 1m
    input_series:
      - series: 'azimuth_backup_age_seconds{region="r"}'
        values: '11000+60x20'
      - series: 'azimuth_backup_interval_seconds{region="r"}'
        values: '3600x20'
      - series: 'azimuth_backup_age_seconds{region="off"}'
        values: '11000+60x20'
      - series: 'azimuth_backup_interval_seconds{region="off"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: AzimuthBackupOld
        exp_alerts:
          - exp_labels: { severity: warning, region: r }
            exp_annotations:
              runbook_url: docs/operations/backup.md
              summary: The last verified backup of the metadata is older than three intervals
              action: '`azimuth backup list` says why the last attempt has failed.'
