# Alerts for Skerry. They expect the scrape job to be called skerry:
#
#   scrape_configs:
#     - job_name: skerry
#       static_configs: [{targets: ["127.0.0.1:5001"]}]   # skerry serve --metrics-listen 127.0.0.1:5001
#
# severity critical: somebody should get up; warning: somebody should look today.
groups:
  - name: skerry
    rules:
      - alert: SkerryDown
        expr: up{job="skerry"} == 0 or absent(up{job="skerry"})
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Skerry {{ $labels.instance }} cannot be scraped.
          runbook: >-
            Look at the service (systemctl status skerry, or the pod) and at the end of its log: if it has exited, the
            last line has the cause and the remedy. If it runs, see whether the scraper reaches it and may read
            /metrics.

      # No reason is left out, because a more specific alert reads another metric and may stay silent.
      # Nodes of version 1.2 report no reasons.
      - alert: SkerryProblem
        expr: >-
          max by (job, level, reason) (
            skerry_health_problems{level="critical"} > 0
            or (skerry_health_findings{level="critical"} > 0 unless on (job, instance) skerry_health_problems))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Skerry reports a problem ({{ $labels.level }} {{ $labels.reason }}).
          runbook: >-
            Run skerry status: it has the cause and the section with the remedy. For all reasons, run
            skerry manual problems.

      # The listed reasons have alerts of their own.
      - alert: SkerryProblem
        expr: >-
          max by (job, level, reason) (
            skerry_health_problems{
              level="warning",
              reason!~"RequestsRefused|WritesRefused|NoQuorum|NodesAway|CopiesMissing|MetadataCorrupt|LogCorrupt",
              reason!~"AuditLogFailing|BackupFailed|BackupOverdue|LDAPRefused|PolicyInvalid|PolicyCertificateEnds",
              reason!~"CollectionFails|PruningFails|ScrubOverdue|CheckpointsFail|QuotaHigh|QuotaUsedUp|ZoneBudgetLow",
              reason!~"StreamChangesRejected|CriticalImagesInUse|SitesAway|SitesDuplicated|SitesUnhealthy|DiskSlow",
              reason!~"UpstreamFails|MirrorsBehind|BudgetLow|ScanDatabaseStale|RolloutDegraded|SitesHeld|SitesFailed"
            } > 0
            or (skerry_health_findings{level="warning"} > 0 unless on (job, instance) skerry_health_problems))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Skerry reports a problem ({{ $labels.level }} {{ $labels.reason }}).
          runbook: >-
            Run skerry status: it has the cause and the section with the remedy. For all reasons, run
            skerry manual problems.

      - alert: SkerryReadsNotReady
        expr: skerry_health_ready{of="reads"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Skerry {{ $labels.instance }} does not serve pulls.
          runbook: >-
            /readyz?verbose shows which check fails. If it is metadata or storage, the disk is the first suspect: look
            at the kernel's log, then run skerry check.

      - alert: SkerryPullsCanFail
        expr: max by (job) (skerry_health_service{of="pulls", answer="some"}) == 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Pulls of some images from Skerry can fail.
          runbook: >-
            Run skerry status on each node: it has the cause and the remedy. If several nodes are unreachable, start
            one of them now.

      - alert: SkerryPullsUnknown
        expr: skerry_health_service{of="pulls", answer="unknown"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Skerry {{ $labels.instance }} does not know whether all images can be pulled.
          runbook: >-
            Run skerry status on this node. Start the unreachable nodes, and check the disks with dmesg.

      - alert: SkerryWritesNotReady
        expr: >-
          skerry_health_ready{of="writes"} == 0
          and on (job, instance) skerry_health_check_ok{check="read-only"} == 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Skerry {{ $labels.instance }} does not accept pushes.
          runbook: >-
            /readyz/writes?verbose shows which check fails. If it is disk, free space as described for SkerryDiskHigh.
            If it is majority, start the other nodes. If it is log, its disk is full or the process must be restarted.
            skerry status says whether pulls work.

      - alert: SkerryDiskFilling
        expr: >-
          predict_linear(skerry_blobstore_disk_free_bytes[6h], 86400) < on (job, instance)
          skerry_blobstore_disk_size_bytes
          * on (job, instance) (1 - skerry_blobstore_disk_watermark_ratio{state="high"})
          and on (job, instance) skerry_blobstore_pressure{state=~"normal|soft"} == 1
          and deriv(skerry_blobstore_disk_free_bytes[6h]) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The disk of Skerry {{ $labels.instance }} will be too full for pushes within a day.
          runbook: >-
            At --disk-high (90 %) uploads are rejected. Run skerry disk to see what fills the disk, and which step
            frees it. Or make the disk larger.

      - alert: SkerryDiskHigh
        expr: skerry_blobstore_pressure{state=~"high|critical"} == 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The disk of Skerry {{ $labels.instance }} is too full: its state is {{ $labels.state }}."
          runbook: >-
            Uploads get 507; when the state is critical, everything but deletes does. Run skerry disk to see what fills
            the disk, and which step frees it. skerry gc --now frees deleted images and interrupted pushes immediately.
            If that is not enough, make the disk larger.

      - alert: SkerryBlobsDamaged
        expr: skerry_scrub_damaged_blobs > 0
        labels: {severity: critical}
        annotations:
          summary: "Skerry {{ $labels.instance }} cannot serve {{ $value }} blobs: they are corrupt."
          runbook: >-
            skerry status lists the digests. Push the images that have them again, from wherever they were built or
            mirrored, or restore a backup; this replaces the corrupt blobs. Then look for the cause: memory, disk,
            cable.

      - alert: SkerryBlobsMissing
        expr: skerry_scrub_missing_blobs > 0
        labels: {severity: critical}
        annotations:
          summary: "Skerry {{ $labels.instance }} is missing the files of {{ $value }} blobs."
          runbook: >-
            skerry check lists the digests. Push the images again or restore a backup, and find out who removed files
            under storage/. The next scrub clears this alert; skerry scrub runs one now.

      - alert: SkerryScrubOverdue
        expr: time() - skerry_scrub_last_success_timestamp_seconds > skerry_scrub_period_seconds
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Skerry {{ $labels.instance }} has not verified its blobs for longer than it should.
          runbook: >-
            Look for "scrub stopped" in the log: it says why. Run skerry scrub to reproduce the error. If scrubs succeed
            but take too long, the disk is too slow for --scrub-period.

      - alert: SkerryBackupFailed
        expr: skerry_backup_failed == 1
        for: 45m
        labels: {severity: warning}
        annotations:
          summary: The last backup of Skerry {{ $labels.instance }} has failed, or could not remove old snapshots.
          runbook: >-
            Run skerry status on this node: it lists the cause and what to do. Usually the backup disk is not mounted,
            or full. The schedule retries automatically.

      - alert: SkerryBackupOverdue
        expr: skerry_backup_age_seconds and skerry_backup_overdue == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            The scheduled backup of Skerry {{ $labels.instance }} is overdue.
            {{ if ge $value 0.0 }}The last good backup is {{ $value | humanizeDuration }} old.{{ end }}
          runbook: Run skerry status on this node. It says whether the backup fails, is still running, or waits for a lock.

      - alert: SkerryBackupOld
        expr: min by (job) (skerry_backup_age_seconds >= 0) > 8 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The last good backup of Skerry is {{ $value | humanizeDuration }} old.
          runbook: >-
            Run skerry status: it lists the node and the target of the last backup. Look at the timer that makes the
            backups, or set backup-dir. If you make backups less often than weekly, change the 8 days in this rule.

      - alert: SkerryCheckpointsFailing
        expr: increase(skerry_meta_checkpoint_failures_total[5m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Skerry {{ $labels.instance }} cannot save its metadata.
          runbook: >-
            Nothing acknowledged is lost, the log has it; but the log grows, and a start takes longer. Look for "checkpoint
            failed" in the log. A full disk is the usual reason; see also SkerryDiskHigh.

      - alert: SkerryCertificateExpiring
        expr: time() - skerry_tls_certificate_renew_by_timestamp_seconds > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            The certificate of Skerry {{ $labels.instance }} ({{ $labels.certificate }}) expires soon: it should have
            been renewed {{ $value | humanizeDuration }} ago.
          runbook: >-
            Certificates from the built-in CA or an ACME server are renewed automatically; skerry status shows why a
            renewal failed. A full disk, files in tls/ that belong to another user, and an ACME server that cannot reach
            this node are the usual reasons; skerry reload tries immediately. You must renew certificates from files and
            routes (hosts) yourself.

      - alert: SkerryGarbageCollectionFailing
        expr: >-
          increase(skerry_gc_runs_total{result="failure"}[1d]) > 0
          unless on (job, instance) increase(skerry_gc_runs_total{result="success"}[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: Skerry {{ $labels.instance }} could not collect garbage for a day.
          runbook: >-
            No data is lost, but no space is freed. Run skerry gc and read its error; skerry check verifies the
            metadata.

      - alert: SkerryPrunerFailing
        expr: >-
          increase(skerry_prune_runs_total{result="failure"}[1d]) > 0
          unless on (job, instance) increase(skerry_prune_runs_total{result="success"}[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: The pruner of Skerry {{ $labels.instance }} failed for a day.
          runbook: >-
            skerry get imagepruner shows its last error in status. Run skerry prune --dry-run to reproduce the error.

      - alert: SkerryLoginFailures
        expr: sum by (job, instance) (rate(skerry_auth_login_failures_total[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} rejects {{ $value | humanize }} logins a second."
          runbook: >-
            A client has an old password, or an attacker is guessing passwords. The audit log has the client's
            address. Block the address, or give the client its new password.

      - alert: SkerryAuditLogFailing
        expr: skerry_audit_log_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} cannot write its audit log."
          runbook: >-
            Run skerry status on this node. It shows the cause and the remedy. Until then, audit records go to the main
            log.

      - alert: SkerryServerErrors
        expr: >-
          sum by (job, instance) (rate(skerry_registry_requests_total{code="5xx"}[5m]))
          > 0.05 * sum by (job, instance) (rate(skerry_registry_requests_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5 % of the requests to Skerry {{ $labels.instance }} fail.
          runbook: >-
            Look for "request rejected" in the log at levels warn and error: each names path, status and cause. On a full disk
            pushes fail with 507 and SkerryDiskHigh tells more.

      # The histogram covers rare pushes, and nodes before version 1.7.
      - alert: SkerryDiskSlow
        expr: >-
          max by (job, instance) (skerry_health_problems{reason="DiskSlow"}) > 0
          or histogram_quantile(0.9, sum by (job, instance, le) (
            rate(skerry_blobstore_sync_duration_seconds_bucket{what="directory"}[10m]))) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} reports a slow disk."
          runbook: >-
            Run skerry status, which names the node. Look at what else writes to the disk (iostat -x), at its health
            (smartctl), and whether it is a network file system, which Skerry should not use.

      - alert: SkerryStalled
        expr: skerry_health_stalled > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Skerry {{ $labels.instance }} has a stalled component: {{ $labels.component }}."
          runbook: >-
            Run skerry status on this node. Check its disks with dmesg, and the program that reads its log.

      - alert: SkerryLogLinesDropped
        expr: increase(skerry_log_dropped_lines_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} has dropped {{ $labels.kind }} lines."
          runbook: >-
            Check journald or the container runtime, and the disk of the logs.

      - alert: SkerryStaleReads
        expr: rate(skerry_registry_stale_reads_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} serves tags that may be stale."
          runbook: >-
            Run skerry status on this node. It reaches no leader, or cannot apply changes.

      - alert: SkerryNodeBehind
        expr: rate(skerry_registry_behind_reads_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} rejects pulls, because it is behind its leader."
          runbook: >-
            Check the disk, the load and the network of this node.

      - alert: SkerryMetadataCorrupt
        expr: skerry_meta_corrupt > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Skerry {{ $labels.instance }} has corrupt metadata."
          runbook: >-
            Run skerry status on this node. It shows why the node cannot repair itself.

      - alert: SkerryPeerCorrupt
        expr: skerry_cluster_corrupt_nodes > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Skerry {{ $labels.instance }} has a peer with corrupt metadata."
          runbook: >-
            Run skerry status. It lists the node and the remedy.

      - alert: SkerryLogCorrupt
        expr: skerry_raft_log_corrupt > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Skerry {{ $labels.instance }} has a corrupt metadata log."
          runbook: >-
            Run skerry status on this node. A cluster repairs the log if the other nodes have a quorum.

      - alert: SkerryMetadataRepaired
        expr: time() - (skerry_meta_repaired_timestamp_seconds > 0) < 86400
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} has repaired corrupt metadata."
          runbook: >-
            Check the disk and the memory of this node. Replace the disk if this happens again.

      - alert: SkerryLogRepaired
        expr: >-
          skerry_raft_log_repairs_total > 0
          unless skerry_raft_log_repairs_total == skerry_raft_log_repairs_total offset 1d
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} has repaired its metadata log."
          runbook: >-
            Check the disk and the memory of this node. Replace the disk if this happens again.

      - alert: SkerryMetadataUnverified
        expr: skerry_meta_unverified > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} cannot verify its metadata."
          runbook: >-
            Run skerry status on this node, and look for read errors with dmesg.

      - alert: SkerryDeletionSuspended
        expr: skerry_meta_deletion_suspended > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} has suspended garbage collection and pruning."
          runbook: >-
            Run skerry status on this node. It shows why the metadata is in doubt.

      - alert: SkerrySpareCopyMissing
        expr: skerry_meta_spare_missing > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} has no spare copy of its metadata."
          runbook: >-
            Free disk space. Until then, corrupt metadata needs a backup or a salvage.

      - alert: SkerryNodeAway
        expr: max by (job) (skerry_cluster_nodes{state="away"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} Skerry nodes are unreachable from another node."
          runbook: >-
            skerry status lists them, as each node sees it. Start them, or repair the network between the nodes. After
            --repair-after (15 min) their blobs are replicated elsewhere. Remove a permanently lost node with skerry
            cluster remove.

      - alert: SkerryNodeRefused
        expr: sum by (job, instance, reason) (increase(skerry_tls_peer_refused_total{reason!~"busy|other"}[15m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Skerry {{ $labels.instance }} rejects another node ({{ $labels.reason }})."
          runbook: >-
            The log has the node's name and address ("node rejected"). copied: a data directory was copied, stop the
            copy. removed: a node was removed but still runs, stop it or give it an empty directory. cluster: it belongs
            to another cluster, or was restored from one. certificate: the peer is not a Skerry node.

      - alert: SkerryClockWrong
        expr: abs(skerry_cluster_clock_offset_seconds) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of Skerry {{ $labels.instance }} is {{ $value | humanizeDuration }} ahead of the other nodes'."
          runbook: >-
            The nodes use their median clock, and still work together. Set the machine's clock, and have chrony or
            systemd-timesyncd synchronize it. Connections to LDAP, OIDC, ACME, Kubernetes and object storage need a
            correct clock.

      - alert: SkerryNoQuorum
        expr: skerry_cluster_quorum == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Skerry {{ $labels.instance }} has no leader, so it rejects pushes.
          runbook: >-
            A quorum of voters must reach one another: skerry cluster members lists them. Start those that are down. If
            only this node is partitioned, repair its network; the others continue without it.

      - alert: SkerryCopiesMissing
        expr: >- # copies that wait for the line into a zone come when it opens
          max by (job) (skerry_replicate_blobs{state="lost"}) > 0
          or (max by (job) (skerry_replicate_blobs{state="short"}) > 0 unless max by (job) (skerry_zone_opens_seconds) > 0)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} blobs of Skerry have had too few replicas for an hour."
          runbook: >-
            One more lost disk may lose them. skerry status says which nodes are unreachable and whether any blob is
            lost; a node logs "blob not fetched" with the cause, such as a full disk. Lost blobs must be pushed again.

      - alert: SkerryImagePolicyUnreadable
        expr: max by (job) (skerry_trust_policy_ok == bool 0) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Skerry cannot read its image policy."
          runbook: >-
            The policy may reject or admit the wrong images; stored images are still served. skerry status says what is
            wrong with the ConfigMap image-policy: correct it, and apply it again.

      - alert: SkerryImagePolicyEnding
        expr: max by (job) (skerry_trust_ending_certificates) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} certificates in the image policy expire within 30 days, or have expired."
          runbook: >-
            After they expire, images signed with them are rejected. skerry status lists them: add their replacements to
            the ConfigMap image-policy.

      - alert: SkerryImageStreamsBehind
        expr: >-
          max by (job) (skerry_imagestream_waiting_changes) - sum by (job) (skerry_imagestream_refused_changes) > 0
          and sum by (job) (increase(skerry_imagestream_lag_seconds_count[15m])) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} changes are queued, and no image stream has been updated for half an hour."
          runbook: >-
            Pushes and pulls continue, and nothing is lost: streams catch up automatically. skerry kube status says
            whether the Kubernetes API is reachable.

      - alert: SkerryImageStreamsRefuse
        expr: sum by (job) (skerry_imagestream_refused_changes{reason="other"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster rejects {{ $value }} changes of image streams."
          runbook: >-
            skerry kube status says which, and why: a quota that is exhausted, a missing permission (apply access.yaml
            again), a stream that is too large for etcd (delete tags, or prune its history), or a persistent API server
            error. They arrive within two minutes of being allowed; skerry kube retry does it now.

      - alert: SkerryQuotaHigh
        expr: >-
          max by (job, quota) (skerry_quota_used_bytes) > 0.8 * max by (job, quota) (skerry_quota_hard_bytes)
          or max by (job, quota) (skerry_quota_used_tags) > 0.8 * max by (job, quota) (skerry_quota_hard_tags)
          or max by (job, quota) (skerry_quota_used_repositories) > 0.8 * max by (job, quota) (skerry_quota_hard_repositories)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "More than 80 % of the Skerry quota {{ $labels.quota }} are used."
          runbook: >-
            Pushes that exceed the quota will be rejected. skerry get resourcequota shows what is used. Delete unused
            images, or raise spec.hard of the ResourceQuota.

      - alert: SkerryLDAPRefused
        expr: max by (job, directory) (skerry_auth_ldap_refused) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The directory {{ $labels.directory }} rejects Skerry's bind credentials."
          runbook: >-
            Only tokens and cached logins work, and users removed from the directory keep their tokens. skerry status
            has the reason. Enable the bind account in the directory, or put its new password into the Secret.

      - alert: SkerryScanDatabaseStale
        expr: max by (job) (skerry_scan_database_stale) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The vulnerability database is stale or missing, so new vulnerabilities are not found.
          runbook: >-
            Run skerry status. Import a new database, or repair the mirror or the rollout that delivers it.

      - alert: SkerryCriticalImagesInUse
        expr: max by (job) (skerry_scan_critical_images_in_use) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} images in use have a critical vulnerability that has a fix."
          runbook: >-
            Run skerry scan, and then skerry scan IMAGE. Rebuild the images, or accept the findings with
            skerry scanner edit.

      - alert: SkerryWebhookDeadLetters
        expr: max by (job, webhook) (skerry_webhook_dead_letters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Skerry could not deliver {{ $value }} events for the webhook {{ $labels.webhook }}."
          runbook: >-
            skerry get webhook {{ $labels.webhook }} -o yaml shows the latest dead letters with the reasons. Repair the
            endpoint, or spec.url. Then change spec.sendAgain to any other text, and the events are sent again.

      - alert: SkerryUpstreamBudget
        expr: >-
          max by (job, upstream) (skerry_upstream_month_forecast_bytes)
          > max by (job, upstream) (skerry_upstream_month_limit_bytes)
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The transfer budget for {{ $labels.upstream }} will be spent before the month ends ({{ $value | humanize1024 }}B)."
          runbook: >-
            After that mirrors wait for the next month, and with whenSpent: Nothing clients get only cached images.
            skerry mirror status shows the usage, skerry mirror plan the remaining downloads. Mirror less (spec.mirror:
            semver, platforms), or raise spec.link.monthlyBytes of the Upstream.

      - alert: SkerryDeltaWrong
        expr: increase(skerry_delta_failures_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not rebuild a layer from its delta in the last day."
          runbook: >-
            The full layer was downloaded instead, and no client received corrupt data. The log has "layer not rebuilt
            from its delta" with the reason. Check the proxies on the way to the upstream, and the free memory. Report a
            "wrong delta" as a bug.

      - alert: SkerryZoneBudget
        expr: >-
          max by (job, zone) (skerry_zone_month_forecast_bytes)
          > max by (job, zone) (skerry_zone_month_limit_bytes)
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The transfer budget for zone {{ $labels.zone }} will be spent before the month ends ({{ $value | humanize1024 }}B)."
          runbook: >-
            After that clients there still get what they pull, and replication waits for the next month. skerry status
            shows the usage. Push less that is not needed there, or raise spec.link.monthlyBytes of the Zone.

      - alert: SkerryUpstreamFailing
        expr: max by (job, upstream) (skerry_upstream_failing_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: "The requests to {{ $labels.upstream }} have failed for {{ $value | humanizeDuration }}."
          runbook: >-
            Cached images are served, but their tags may be old, and other images cannot be pulled. skerry mirror status
            has the last error. If the upstream is intentionally offline, set spec.offline of the Upstream.

      - alert: SkerryMirrorFailing
        expr: max by (job, upstream) (skerry_upstream_failing_mirrors) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} repositories of {{ $labels.upstream }} have not been mirrored for an hour."
          runbook: >-
            Cached images are served. skerry mirror status says which, and why: expired credentials, a deleted
            repository or a full disk. The mirror retries every 5 minutes.

      - alert: SkerryRolloutDegraded
        expr: max by (job) (skerry_rollouts{state="Degraded"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} rollouts are degraded, so their sites get no new images."
          runbook: >-
            Run skerry rollout list. It lists the entry that matches no tag, or the deleted or unreadable image. Push
            the image again, or run skerry rollout edit NAME. The sites keep their images.

      - alert: SkerrySitesHeld
        expr: max by (job) (skerry_sites{state="Held"} > 0 or skerry_rollouts{state="Held"} > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The centre was restored, and changes nothing at its sites."
          runbook: >-
            Run skerry rollout list. It shows what the centre has lost. Push those images again, and repeat those withdrawals.
            Also repeat each pin, promote, undo and revocation since the backup.
            Then run skerry rollout resume --restored.

      - alert: SkerrySitesFailed
        expr: sum by (job) (max by (job, state) (skerry_sites{state=~"Failed|DuplicateLogin"})) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} sites have failed, or share credentials."
          runbook: >-
            Run skerry site list. The first rows have the causes, such as a full disk, a local tag or the image policy.
            The sites serve the images that they have, unless a row says that no machine can pull.

      - alert: SkerrySitesUnhealthy
        expr: sum by (job) (max by (job, level) (skerry_sites_by_health{level=~"critical|warning"})) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} sites report problems."
          runbook: >-
            Run skerry site list -o wide, and skerry site show NAME for the problems of a site. At the site,
            skerry status has the remedies. A problem counts until a later report lacks it, so bring a new report
            from an air-gapped site.

      - alert: SkerrySitesAway
        expr: >-
          max by (job) (skerry_sites{state="Away"})
          / sum by (job) (max by (job, state) (skerry_sites)) > 0.1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the sites do not report to the centre."
          runbook: >-
            Run skerry site list --state Away. If many sites became unreachable together, check the address, the
            certificate and the proxies of the centre. At a site, skerry site show has the last error.
            If your sites are often offline, raise the 10 % in this rule.

      - alert: SkerryImagesNotReady
        expr: max by (job) (skerry_centre_images{state="missing"}) > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "This site has lacked images of its centre for a day. Now {{ $value }} are missing."
          runbook: >-
            Run skerry site show at the site. It lists the images, the cause, and the last connection error.
