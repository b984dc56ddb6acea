# For each alert, what makes it fire and what must not. "make alerts" runs it.
rule_files: [skerry.rules.yaml]
evaluation_interval: 1m
tests:
  - name: a registry that is well fires nothing
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_health_ready{job="skerry", instance="a", of="reads"}', values: 1x2000}
      - {series: 'skerry_health_ready{job="skerry", instance="a", of="writes"}', values: 1x2000}
      - {series: 'skerry_health_check_ok{job="skerry", instance="a", check="read-only"}', values: 1x2000}
      - {series: 'skerry_blobstore_disk_size_bytes{job="skerry", instance="a"}', values: 1000x2000}
      - {series: 'skerry_blobstore_disk_watermark_ratio{job="skerry", instance="a", state="high"}', values: 0.9x2000}
      - {series: 'skerry_blobstore_disk_free_bytes{job="skerry", instance="a"}', values: 500x2000}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="a", state="normal"}', values: 1x2000}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="a", state="high"}', values: 0x2000}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="a", state="critical"}', values: 0x2000}
      - {series: 'skerry_cluster_nodes{job="skerry", instance="a", state="answering"}', values: 3x2000}
      - {series: 'skerry_cluster_nodes{job="skerry", instance="a", state="away"}', values: 0x500 1x3 0x1500}
      - {series: 'skerry_cluster_quorum{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_replicate_blobs{job="skerry", instance="a", state="short"}', values: 0x500 9x30 0x1500}
      - {series: 'skerry_replicate_blobs{job="skerry", instance="a", state="lost"}', values: 0x2000}
      - {series: 'skerry_replicate_blobs{job="skerry", instance="a", state="surplus"}', values: 5x2000}
      - {series: 'skerry_scrub_damaged_blobs{job="skerry", instance="a"}', values: 0x2000}
      - {series: 'skerry_scrub_missing_blobs{job="skerry", instance="a"}', values: 0x2000}
      - {series: 'skerry_scrub_last_success_timestamp_seconds{job="skerry", instance="a"}', values: 0x2000}
      - {series: 'skerry_scrub_period_seconds{job="skerry", instance="a"}', values: 2592000x2000}
      - {series: 'skerry_meta_checkpoint_failures_total{job="skerry", instance="a"}', values: 0x2000}
      - {series: 'skerry_tls_certificate_renew_by_timestamp_seconds{job="skerry", instance="a", certificate="server"}', values: 6566400x2000}
      - {series: 'skerry_tls_certificate_renew_by_timestamp_seconds{job="skerry", instance="a", certificate="authority"}', values: 307584000x2000}
      - {series: 'skerry_gc_runs_total{job="skerry", instance="a", result="success"}', values: 0x1000 1x1000}
      - {series: 'skerry_gc_runs_total{job="skerry", instance="a", result="failure"}', values: 0x2000}
      - {series: 'skerry_prune_runs_total{job="skerry", instance="a", result="success"}', values: 0x1000 1x1000}
      - {series: 'skerry_prune_runs_total{job="skerry", instance="a", result="failure"}', values: 0x2000}
      - {series: 'skerry_auth_login_failures_total{job="skerry", instance="a", method="password", result="limited"}', values: 0+1x2000}
      - {series: 'skerry_registry_requests_total{job="skerry", instance="a", route="blob", method="GET", code="2xx"}', values: 0+600x2000}
      - {series: 'skerry_registry_requests_total{job="skerry", instance="a", route="blob", method="GET", code="5xx"}', values: 0+6x2000}
      - {series: 'skerry_blobstore_sync_duration_seconds_bucket{job="skerry", instance="a", what="directory", le="0.512"}', values: 0+10x2000}
      - {series: 'skerry_blobstore_sync_duration_seconds_bucket{job="skerry", instance="a", what="directory", le="+Inf"}', values: 0+10x2000}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 530m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 32h, exp_samples: []}

  - name: a registry that is down, and one that is not scraped at all
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: '1x10 0x20 _x30'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m # not yet: it may have been a restart
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="SkerryDown", severity="critical"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{alertname="SkerryDown"}', value: 1}]

  - name: pulls and pushes that are not served
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_health_ready{job="skerry", instance="a", of="reads"}', values: 1x10 0x20}
      - {series: 'skerry_health_ready{job="skerry", instance="a", of="writes"}', values: 1x10 0x20}
      - {series: 'skerry_health_check_ok{job="skerry", instance="a", check="read-only"}', values: 1x30}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="SkerryReadsNotReady", instance="a"}', value: 1}
          - {labels: '{alertname="SkerryWritesNotReady", instance="a"}', value: 1}

  - name: pulls that can fail, and a count that does not end
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x60}
      - {series: 'skerry_health_service{job="skerry", instance="a", of="pulls", answer="some"}', values: 1x6 0x54}
      - {series: 'skerry_health_service{job="skerry", instance="b", of="pulls", answer="unknown"}', values: 1x60}
      - {series: 'skerry_health_service{job="skerry", instance="b", of="pushes", answer="some"}', values: 1x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{alertname="SkerryPullsCanFail"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="SkerryPullsUnknown"}', value: 1}]

  - name: a registry that is read-only on purpose
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_health_ready{job="skerry", instance="a", of="reads"}', values: 1x60}
      - {series: 'skerry_health_ready{job="skerry", instance="a", of="writes"}', values: 0x60}
      - {series: 'skerry_health_check_ok{job="skerry", instance="a", check="read-only"}', values: 0x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 30m, exp_samples: []}

  - name: a disk that fills, one that filled and stays as it is, and one that empties
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_blobstore_disk_size_bytes{job="skerry", instance="fills"}', values: 100000x600}
      - {series: 'skerry_blobstore_disk_watermark_ratio{job="skerry", instance="fills", state="high"}', values: 0.9x600}
      - {series: 'skerry_blobstore_disk_watermark_ratio{job="skerry", instance="fills", state="soft"}', values: 0.8x600}
      - {series: 'skerry_blobstore_disk_free_bytes{job="skerry", instance="fills"}', values: 60000-50x600}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="fills", state="normal"}', values: 1x600}
      - {series: 'skerry_blobstore_disk_size_bytes{job="skerry", instance="full"}', values: 100000x600}
      - {series: 'skerry_blobstore_disk_watermark_ratio{job="skerry", instance="full", state="high"}', values: 0.9x600}
      - {series: 'skerry_blobstore_disk_watermark_ratio{job="skerry", instance="full", state="soft"}', values: 0.8x600}
      - {series: 'skerry_blobstore_disk_free_bytes{job="skerry", instance="full"}', values: 15000x600}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="full", state="soft"}', values: 1x600}
      - {series: 'skerry_blobstore_disk_size_bytes{job="skerry", instance="empties"}', values: 100000x600}
      - {series: 'skerry_blobstore_disk_watermark_ratio{job="skerry", instance="empties", state="high"}', values: 0.9x600}
      - {series: 'skerry_blobstore_disk_watermark_ratio{job="skerry", instance="empties", state="soft"}', values: 0.8x600}
      - {series: 'skerry_blobstore_disk_free_bytes{job="skerry", instance="empties"}', values: 20000+50x600}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="empties", state="soft"}', values: 1x600}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8h
        exp_samples: [{labels: '{alertname="SkerryDiskFilling", instance="fills"}', value: 1}]

  - name: a disk that is too full
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="a", state="soft"}', values: 1x10 0x20}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="a", state="high"}', values: 0x10 1x20}
      - {series: 'skerry_blobstore_pressure{job="skerry", instance="a", state="critical"}', values: 0x30}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, state) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="SkerryDiskHigh", state="high"}', value: 1}]

  - name: blobs that are damaged or missing, until they are pushed again
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_scrub_damaged_blobs{job="skerry", instance="a"}', values: 0x5 2x10 0x10}
      - {series: 'skerry_scrub_missing_blobs{job="skerry", instance="a"}', values: 0x5 1x10 0x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SkerryBlobsDamaged"}', value: 1}
          - {labels: '{alertname="SkerryBlobsMissing"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 22m, exp_samples: []}

  - name: blobs that are not verified, never or not again
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="never"}', values: 1x2000}
      - {series: 'skerry_scrub_period_seconds{job="skerry", instance="never"}', values: 36000x1500}
      - {series: 'skerry_scrub_last_success_timestamp_seconds{job="skerry", instance="never"}', values: 0x1500}
      - {series: 'skerry_scrub_period_seconds{job="skerry", instance="again"}', values: 36000x1500}
      - {series: 'skerry_scrub_last_success_timestamp_seconds{job="skerry", instance="again"}', values: 0x400 24000x1100}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9h, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12h
        exp_samples: [{labels: '{alertname="SkerryScrubOverdue", instance="never"}', value: 1}]
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20h
        exp_samples:
          - {labels: '{alertname="SkerryScrubOverdue", instance="again"}', value: 1}
          - {labels: '{alertname="SkerryScrubOverdue", instance="never"}', value: 1}

  - name: checkpoints that fail, and one that failed once
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_meta_checkpoint_failures_total{job="skerry", instance="fails"}', values: 0x10 0+60x30}
      - {series: 'skerry_meta_checkpoint_failures_total{job="skerry", instance="failed"}', values: 0x30 1x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="SkerryCheckpointsFailing", instance="fails"}', value: 1}]
      - expr: ALERTS{alertstate="firing", instance="failed"}
        eval_time: 40m
        exp_samples: []

  - name: certificates that nobody renews
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_tls_certificate_renew_by_timestamp_seconds{job="skerry", instance="a", certificate="server"}', values: 3600x600}
      - {series: 'skerry_tls_certificate_renew_by_timestamp_seconds{job="skerry", instance="a", certificate="authority"}', values: 14400x600}
      # one that is renewed in time
      - {series: 'skerry_tls_certificate_renew_by_timestamp_seconds{job="skerry", instance="a", certificate="acme"}', values: 3600x50 518400x550}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1h, exp_samples: []}
      - expr: count by (alertname, certificate) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples: [{labels: '{alertname="SkerryCertificateExpiring", certificate="server"}', value: 1}]
      - expr: count by (alertname, certificate) (ALERTS{alertstate="firing"})
        eval_time: 6h
        exp_samples:
          - {labels: '{alertname="SkerryCertificateExpiring", certificate="authority"}', value: 1}
          - {labels: '{alertname="SkerryCertificateExpiring", certificate="server"}', value: 1}

  - name: upkeep that fails, and upkeep that failed once and then succeeded
    interval: 5m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x600}
      - {series: 'skerry_gc_runs_total{job="skerry", instance="fails", result="failure"}', values: 0x100 1x300}
      - {series: 'skerry_gc_runs_total{job="skerry", instance="fails", result="success"}', values: 0x400}
      - {series: 'skerry_prune_runs_total{job="skerry", instance="fails", result="failure"}', values: 0x100 1x300}
      - {series: 'skerry_prune_runs_total{job="skerry", instance="fails", result="success"}', values: 0x400}
      - {series: 'skerry_gc_runs_total{job="skerry", instance="failed", result="failure"}', values: 0x100 1x300}
      - {series: 'skerry_gc_runs_total{job="skerry", instance="failed", result="success"}', values: 0x105 1x295}
      - {series: 'skerry_prune_runs_total{job="skerry", instance="failed", result="failure"}', values: 0x100 1x300}
      - {series: 'skerry_prune_runs_total{job="skerry", instance="failed", result="success"}', values: 0x105 1x295}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 8h, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12h
        exp_samples:
          - {labels: '{alertname="SkerryGarbageCollectionFailing", instance="fails"}', value: 1}
          - {labels: '{alertname="SkerryPrunerFailing", instance="fails"}', value: 1}

  - name: somebody guesses passwords
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_auth_login_failures_total{job="skerry", instance="a", method="password", result="limited"}', values: 0+10x20 200+100x40}
      - {series: 'skerry_auth_login_failures_total{job="skerry", instance="a", method="token", result="failed"}', values: 0x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="SkerryLoginFailures", instance="a"}', value: 1}]

  - name: the audit log cannot be written
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_audit_log_failing{job="skerry", instance="a"}', values: 0x20 1x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 23m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="SkerryAuditLogFailing", instance="a"}', value: 1}]

  - name: requests that fail
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_registry_requests_total{job="skerry", instance="a", route="blob", method="GET", code="2xx"}', values: 0+100x60}
      - {series: 'skerry_registry_requests_total{job="skerry", instance="a", route="blob", method="GET", code="5xx"}', values: 0+1x20 20+20x40}
      - {series: 'skerry_registry_requests_total{job="skerry", instance="a", route="blob", method="GET", code="4xx"}', values: 0+900x10 9000x50}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{alertname="SkerryServerErrors", instance="a"}', value: 1}]

  - name: a slow disk that has only the log
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_health_problems{job="skerry", instance="a", level="warning", reason="DiskSlow"}', values: 1x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="SkerryDiskSlow", instance="a"}', value: 1}]

  - name: a disk that is slow
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_blobstore_sync_duration_seconds_bucket{job="skerry", instance="a", what="directory", le="0.512"}', values: 0+10x60}
      - {series: 'skerry_blobstore_sync_duration_seconds_bucket{job="skerry", instance="a", what="directory", le="2.048"}', values: 0+30x60}
      - {series: 'skerry_blobstore_sync_duration_seconds_bucket{job="skerry", instance="a", what="directory", le="+Inf"}', values: 0+30x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="SkerryDiskSlow", instance="a"}', value: 1}]

  - name: a node that has a stalled component, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_health_stalled{job="skerry", instance="a"}', values: 0x20 1x60}
      - {series: 'skerry_health_stalled{job="skerry", instance="b"}', values: 0x10 1 0x70}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryStalled", instance="a"}', value: 1}]

  - name: a node that has dropped lines, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_log_dropped_lines_total{job="skerry", instance="a"}', values: 0x20 9x60}
      - {series: 'skerry_log_dropped_lines_total{job="skerry", instance="b"}', values: 9x80}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryLogLinesDropped", instance="a"}', value: 1}]

  - name: a node that serves tags that may be stale, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_registry_stale_reads_total{job="skerry", instance="a"}', values: 0x20 1+1x60}
      - {series: 'skerry_registry_stale_reads_total{job="skerry", instance="b"}', values: 0x5 9x75}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryStaleReads", instance="a"}', value: 1}]

  - name: a node that refuses pulls, because it is behind its leader, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_registry_behind_reads_total{job="skerry", instance="a"}', values: 0x20 1+1x60}
      - {series: 'skerry_registry_behind_reads_total{job="skerry", instance="b"}', values: 0x5 9x75}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryNodeBehind", instance="a"}', value: 1}]

  - name: a node that has corrupt metadata, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_meta_corrupt{job="skerry", instance="a"}', values: 0x20 1x60}
      - {series: 'skerry_meta_corrupt{job="skerry", instance="b"}', values: 0x10 1 0x70}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryMetadataCorrupt", instance="a"}', value: 1}]

  - name: a node that has a peer with corrupt metadata, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_cluster_corrupt_nodes{job="skerry", instance="a"}', values: 0x20 1x60}
      - {series: 'skerry_cluster_corrupt_nodes{job="skerry", instance="b"}', values: 0x10 1 0x70}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryPeerCorrupt", instance="a"}', value: 1}]

  - name: a node that has a corrupt metadata log, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_raft_log_corrupt{job="skerry", instance="a"}', values: 0x20 1x60}
      - {series: 'skerry_raft_log_corrupt{job="skerry", instance="b"}', values: 0x10 1 0x70}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryLogCorrupt", instance="a"}', value: 1}]

  - name: a node that has repaired corrupt metadata, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_meta_repaired_timestamp_seconds{job="skerry", instance="a"}', values: 0x20 1260x60}
      - {series: 'skerry_meta_repaired_timestamp_seconds{job="skerry", instance="b"}', values: 0x80}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryMetadataRepaired", instance="a"}', value: 1}]

  - name: a node that has repaired its metadata log, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_raft_log_repairs_total{job="skerry", instance="a"}', values: 0x20 1x60}
      - {series: 'skerry_raft_log_repairs_total{job="skerry", instance="b"}', values: 0x80}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryLogRepaired", instance="a"}', value: 1}]

  - name: a node that cannot verify its metadata, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_meta_unverified{job="skerry", instance="a"}', values: 0x20 1x60}
      - {series: 'skerry_meta_unverified{job="skerry", instance="b"}', values: 0x10 1 0x70}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryMetadataUnverified", instance="a"}', value: 1}]

  - name: a node that has suspended garbage collection and pruning, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_meta_deletion_suspended{job="skerry", instance="a"}', values: 0x20 1x60}
      - {series: 'skerry_meta_deletion_suspended{job="skerry", instance="b"}', values: 0x10 1 0x70}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerryDeletionSuspended", instance="a"}', value: 1}]

  - name: a node that has no spare copy of its metadata, beside one that is well
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x80}
      - {series: 'skerry_meta_spare_missing{job="skerry", instance="a"}', values: 0x20 1x60}
      - {series: 'skerry_meta_spare_missing{job="skerry", instance="b"}', values: 0x10 1 0x70}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: '{alertname="SkerrySpareCopyMissing", instance="a"}', value: 1}]

  - name: a node that is away, and whose copies cannot be made elsewhere
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_cluster_nodes{job="skerry", instance="a", state="away"}', values: 0x10 1x120}
      - {series: 'skerry_cluster_nodes{job="skerry", instance="b", state="away"}', values: 0x10 1x120}
      - {series: 'skerry_replicate_blobs{job="skerry", instance="a", state="short"}', values: 0x20 7x120}
      - {series: 'skerry_replicate_blobs{job="skerry", instance="b", state="short"}', values: 0x20 7x120}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: []}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="SkerryNodeAway", severity="warning"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples:
          - {labels: '{alertname="SkerryNodeAway"}', value: 1}
          - {labels: '{alertname="SkerryCopiesMissing"}', value: 1}

  - name: copies that wait for the line into a zone, which opens and closes; then one that is lost
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_replicate_blobs{job="skerry", instance="a", state="short"}', values: 7x500}
      - {series: 'skerry_replicate_blobs{job="skerry", instance="a", state="lost"}', values: 0x200 1x300}
      - {series: 'skerry_zone_opens_seconds{job="skerry", instance="a", zone="ship"}', values: 60x100 0x30 60x400}
      - {series: 'skerry_zone_opens_seconds{job="skerry", instance="a", zone="hut"}', values: 0x530}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 200m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 300m
        exp_samples: [{labels: '{alertname="SkerryCopiesMissing"}', value: 1}]

  - name: a copy of a node that a supervisor starts again and again, and a node that came too early
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_tls_peer_refused_total{job="skerry", instance="a", reason="copied"}', values: 0x10 1+3x60}
      - {series: 'skerry_tls_peer_refused_total{job="skerry", instance="a", reason="busy"}', values: 0x10 1+3x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: count by (alertname, severity, reason) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="SkerryNodeRefused", severity="warning", reason="copied"}', value: 1}]

  - name: a clock that is an hour behind, and one that was for a moment
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_cluster_clock_offset_seconds{job="skerry", instance="a"}', values: 0x10 -3600x60}
      - {series: 'skerry_cluster_clock_offset_seconds{job="skerry", instance="b"}', values: 0x10 3600 0x60}
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="SkerryClockWrong", severity="warning", instance="a"}', value: 1}]

  - name: an election, and a majority that is lost
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x2000}
      - {series: 'skerry_cluster_quorum{job="skerry", instance="a"}', values: 1x10 0 1x10 0x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: []}
      - expr: count by (alertname, severity, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="SkerryNoQuorum", severity="critical", instance="a"}', value: 1}]

  - name: an image policy that one node cannot read
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x100}
      - {series: 'skerry_trust_policy_ok{job="skerry", instance="a"}', values: 1x100}
      - {series: 'skerry_trust_policy_ok{job="skerry", instance="b"}', values: 1x10 0x90}
      - {series: 'skerry_trust_ending_certificates{job="skerry", instance="a"}', values: 0x20 2x80}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15m, exp_samples: []}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="SkerryImagePolicyUnreadable", job="skerry"}', value: 1}]
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", alertname="SkerryImagePolicyEnding"})
        eval_time: 90m
        exp_samples: [{labels: '{alertname="SkerryImagePolicyEnding", job="skerry"}', value: 1}]

  - name: image streams that hear nothing, and some that refuse what they hear
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x100}
      - {series: 'skerry_imagestream_waiting_changes{job="skerry", instance="a"}', values: 0x10 7x90}
      - {series: 'skerry_imagestream_refused_changes{job="skerry", instance="a", reason="namespace"}', values: 0x10 5x90}
      - {series: 'skerry_imagestream_refused_changes{job="skerry", instance="a", reason="other"}', values: 0x50 2x50}
      - {series: 'skerry_imagestream_lag_seconds_count{job="skerry", instance="a"}', values: 0+1x10 10x90}
      - {series: 'skerry_imagestream_waiting_changes{job="busy", instance="b"}', values: 3x100}
      - {series: 'skerry_imagestream_refused_changes{job="busy", instance="b", reason="namespace"}', values: 2x100}
      - {series: 'skerry_imagestream_refused_changes{job="busy", instance="b", reason="impossible"}', values: 1x100}
      - {series: 'skerry_imagestream_refused_changes{job="busy", instance="b", reason="other"}', values: 0x100}
      - {series: 'skerry_imagestream_lag_seconds_count{job="busy", instance="b"}', values: 0+1x100}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 35m, exp_samples: []}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{alertname="SkerryImageStreamsBehind", job="skerry"}', value: 1}]
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: [{labels: '{alertname="SkerryImageStreamsRefuse", job="skerry"}', value: 1}]

  - name: one stream is too large while others get their changes, and an outage of ten minutes
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x60}
      - {series: 'skerry_imagestream_waiting_changes{job="skerry", instance="a"}', values: 0x10 1x30 0x20}
      - {series: 'skerry_imagestream_refused_changes{job="skerry", instance="a", reason="other"}', values: 0x10 1x30 0x20}
      - {series: 'skerry_imagestream_lag_seconds_count{job="skerry", instance="a"}', values: 0+1x60}
      - {series: 'skerry_imagestream_waiting_changes{job="outage", instance="b"}', values: 0x20 9x10 0x30}
      - {series: 'skerry_imagestream_refused_changes{job="outage", instance="b", reason="other"}', values: 0x20 9x10 0x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="SkerryImageStreamsRefuse", job="skerry"}', value: 1}]
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 45m, exp_samples: []}

  - name: a month's bytes that will not last, and mirrors that fail for long
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x700}
      - {series: 'skerry_upstream_month_forecast_bytes{job="skerry", instance="a", upstream="quay.io"}', values: 90x100 110x600}
      - {series: 'skerry_upstream_month_forecast_bytes{job="skerry", instance="b", upstream="quay.io"}', values: 90x100 110x600}
      - {series: 'skerry_upstream_month_limit_bytes{job="skerry", instance="a", upstream="quay.io"}', values: 100x700}
      - {series: 'skerry_upstream_month_limit_bytes{job="skerry", instance="b", upstream="quay.io"}', values: 100x700}
      - {series: 'skerry_upstream_month_forecast_bytes{job="skerry", instance="a", upstream="free.example"}', values: 900x700}
      - {series: 'skerry_zone_month_forecast_bytes{job="skerry", instance="a", zone="ship"}', values: 90x100 110x600}
      - {series: 'skerry_zone_month_limit_bytes{job="skerry", instance="a", zone="ship"}', values: 100x700}
      - {series: 'skerry_zone_month_forecast_bytes{job="skerry", instance="a", zone="hut"}', values: 900x700}
      - {series: 'skerry_upstream_failing_mirrors{job="skerry", instance="a", upstream="quay.io"}', values: 0x9 2x30 0x60 3x600}
      - {series: 'skerry_upstream_failing_mirrors{job="skerry", instance="b", upstream="quay.io"}', values: 0x700}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 150m, exp_samples: []}
      - expr: count by (alertname, upstream) (ALERTS{alertstate="firing"})
        eval_time: 200m
        exp_samples: [{labels: '{alertname="SkerryMirrorFailing", upstream="quay.io"}', value: 1}]
      - expr: count by (alertname, upstream, zone) (ALERTS{alertstate="firing"})
        eval_time: 600m
        exp_samples:
          - {labels: '{alertname="SkerryMirrorFailing", upstream="quay.io"}', value: 1}
          - {labels: '{alertname="SkerryUpstreamBudget", upstream="quay.io"}', value: 1}
          - {labels: '{alertname="SkerryZoneBudget", zone="ship"}', value: 1}

  - name: a delta fails once
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x1500}
      - {series: 'skerry_delta_failures_total{job="skerry", instance="a"}', values: 0x9 1x1490}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 23h
        exp_samples: [{labels: '{alertname="SkerryDeltaWrong"}', value: 1}]
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1480m, exp_samples: []}

  - name: an upstream that fails for ten minutes, and later for long
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x51}
      - {series: 'skerry_upstream_failing_seconds{job="skerry", instance="a", upstream="quay.io"}', values: 0+60x10 0x9 0+60x30}
      - {series: 'skerry_upstream_failing_seconds{job="skerry", instance="b", upstream="quay.io"}', values: 0x51}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, upstream) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{alertname="SkerryUpstreamFailing", upstream="quay.io"}', value: 1}]

  - name: quotas of which more than 80 % are used, on all nodes alike
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x60}
      - {series: 'skerry_quota_used_bytes{job="skerry", instance="a", quota="large"}', values: 81x60}
      - {series: 'skerry_quota_used_bytes{job="skerry", instance="b", quota="large"}', values: 81x60}
      - {series: 'skerry_quota_hard_bytes{job="skerry", instance="a", quota="large"}', values: 100x60}
      - {series: 'skerry_quota_hard_bytes{job="skerry", instance="b", quota="large"}', values: 100x60}
      - {series: 'skerry_quota_used_bytes{job="skerry", instance="a", quota="small"}', values: 80x60}
      - {series: 'skerry_quota_hard_bytes{job="skerry", instance="a", quota="small"}', values: 100x60}
      - {series: 'skerry_quota_used_tags{job="skerry", instance="a", quota="tags"}', values: 9x60}
      - {series: 'skerry_quota_hard_tags{job="skerry", instance="a", quota="tags"}', values: 10x60}
      - {series: 'skerry_quota_used_repositories{job="skerry", instance="a", quota="repositories"}', values: 5x60}
      - {series: 'skerry_quota_hard_repositories{job="skerry", instance="a", quota="repositories"}', values: 5x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, quota) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SkerryQuotaHigh", quota="large"}', value: 1}
          - {labels: '{alertname="SkerryQuotaHigh", quota="repositories"}', value: 1}
          - {labels: '{alertname="SkerryQuotaHigh", quota="tags"}', value: 1}

  - name: a directory that refuses the account of the registry
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x60}
      - {series: 'skerry_auth_ldap_refused{job="skerry", instance="a", directory="corp"}', values: 0x9 1x20 0x30}
      - {series: 'skerry_auth_ldap_refused{job="skerry", instance="a", directory="lab"}', values: 0x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: []}
      - expr: count by (alertname, directory) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="SkerryLDAPRefused", directory="corp"}', value: 1}]
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 40m, exp_samples: []}

  - name: problems without an alert of their own, such as a scanning node that is gone
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x90}
      - {series: 'skerry_health_findings{job="skerry", instance="a", level="warning"}', values: 2x90}
      - {series: 'skerry_health_problems{job="skerry", instance="a", level="warning", reason="StateUnknown"}', values: 0x90}
      - {series: 'skerry_health_problems{job="skerry", instance="a", level="warning", reason="ScansUnavailable"}', values: 1x30 stale}
      - {series: 'skerry_health_problems{job="skerry", instance="a", level="warning", reason="UpstreamFails"}', values: 1x90}
      - {series: 'skerry_health_problems{job="skerry", instance="a", level="note", reason="CentreAway"}', values: 1x90}
      - {series: 'skerry_health_findings{job="skerry", instance="old", level="critical"}', values: 0x49 1x40}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, reason) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="SkerryProblem", reason="ScansUnavailable"}', value: 1}]
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 40m, exp_samples: []}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: [{labels: '{alertname="SkerryProblem", severity="critical"}', value: 1}]

  - name: events that a webhook has refused, until they are sent again
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x60}
      - {series: 'skerry_webhook_dead_letters{job="skerry", instance="a", webhook="ci"}', values: 0x9 2x20 0x30}
      - {series: 'skerry_webhook_dead_letters{job="skerry", instance="b", webhook="ci"}', values: 0x9 2x20 0x30}
      - {series: 'skerry_webhook_dead_letters{job="skerry", instance="a", webhook="chat"}', values: 0x60}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: []}
      - expr: count by (alertname, webhook) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="SkerryWebhookDeadLetters", webhook="ci"}', value: 1}]
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 40m, exp_samples: []}

  - name: backups that fail, are overdue or old, and a registry that never had one
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x90}
      - {series: 'skerry_backup_failed{job="skerry", instance="a"}', values: 1x90}
      - {series: 'skerry_backup_failed{job="skerry", instance="b"}', values: 1x30 0x60}
      - {series: 'skerry_backup_overdue{job="skerry", instance="a"}', values: 1x90}
      - {series: 'skerry_backup_overdue{job="skerry", instance="b"}', values: 0x90}
      - {series: 'skerry_backup_age_seconds{job="skerry", instance="a"}', values: 777600x90}
      - {series: 'skerry_backup_age_seconds{job="skerry", instance="b"}', values: -1x90}
      - {series: 'skerry_backup_age_seconds{job="weekly", instance="c"}', values: 604800x90}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="SkerryBackupFailed", instance="a"}', value: 1}
          - {labels: '{alertname="SkerryBackupOverdue", instance="a"}', value: 1}
          - {labels: '{alertname="SkerryBackupOld"}', value: 1}

  - name: centres with problems, one of them with a new leader, and one with a tenth of its sites away
    interval: 1m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x120}
      - {series: 'skerry_rollouts{job="skerry", instance="a", state="Degraded"}', values: 1x90 0x30}
      - {series: 'skerry_sites{job="skerry", instance="a", state="Failed"}', values: 1x30 stale}
      - {series: 'skerry_sites{job="skerry", instance="b", state="Failed"}', values: _x30 1x60 0x30}
      - {series: 'skerry_sites{job="skerry", instance="a", state="Away"}', values: 2x90 0x30}
      - {series: 'skerry_sites{job="skerry", instance="a", state="Ready"}', values: 7x120}
      - {series: 'skerry_sites{job="cloned", instance="a", state="DuplicateLogin"}', values: 1x90 0x30}
      - {series: 'skerry_sites{job="restored", instance="a", state="Held"}', values: 0x120}
      - {series: 'skerry_rollouts{job="restored", instance="a", state="Held"}', values: 1x90 0x30}
      - {series: 'skerry_sites{job="calm", instance="a", state="Away"}', values: 1x120}
      - {series: 'skerry_sites{job="calm", instance="a", state="Ready"}', values: 9x120}
      - {series: 'skerry_sites_by_health{job="ill", instance="a", level="warning"}', values: 1x30 stale}
      - {series: 'skerry_sites_by_health{job="ill", instance="b", level="critical"}', values: _x30 1x60 0x30}
      - {series: 'skerry_health_problems{job="ill", level="warning", reason="SitesUnhealthy"}', values: 1x90 stale}
      - {series: 'skerry_sites_by_health{job="calm", instance="a", level="unknown"}', values: 1x120}
      - {series: 'skerry_sites_by_health{job="calm", instance="a", level="ok"}', values: 9x120}
      - {series: 'skerry_sites_requested_images{job="calm", instance="a"}', values: 40x120}
      - {series: 'skerry_health_problems{job="calm", level="note", reason="SitesLackImages"}', values: 1x120}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="SkerryRolloutDegraded", job="skerry"}', value: 1}
          - {labels: '{alertname="SkerrySitesHeld", job="restored"}', value: 1}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="SkerryRolloutDegraded", job="skerry"}', value: 1}
          - {labels: '{alertname="SkerrySitesHeld", job="restored"}', value: 1}
          - {labels: '{alertname="SkerrySitesFailed", job="skerry"}', value: 1}
          - {labels: '{alertname="SkerrySitesFailed", job="cloned"}', value: 1}
          - {labels: '{alertname="SkerrySitesUnhealthy", job="ill"}', value: 1}
          - {labels: '{alertname="SkerrySitesAway", job="skerry"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 100m, exp_samples: []}

  - name: a site that lacks images for a day, and one that has them in between
    interval: 5m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x310}
      - {series: 'skerry_centre_images{job="skerry", instance="a", state="missing"}', values: 2x310}
      - {series: 'skerry_centre_images{job="quick", instance="a", state="missing"}', values: 2x150 0 2x160}
      - {series: 'skerry_centre_images{job="quick", instance="a", state="ready"}', values: 4x310}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 23h, exp_samples: []}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples:
          - {labels: '{alertname="SkerryImagesNotReady", job="skerry"}', value: 1}

  - name: a stale vulnerability database and a critical finding, until both are fixed
    interval: 5m
    input_series:
      - {series: 'up{job="skerry", instance="a"}', values: 1x24}
      - {series: 'skerry_scan_database_stale{job="skerry", instance="a"}', values: 1x16 0x7}
      - {series: 'skerry_scan_critical_images_in_use{job="skerry", instance="a"}', values: 2x16 0x7}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="SkerryScanDatabaseStale"}', value: 1}
          - {labels: '{alertname="SkerryCriticalImagesInUse"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 100m, exp_samples: []}
