# Prometheus alerting rules for salvor setup agent. Scrape the agents of each cluster as one job.
groups:
  - name: salvor
    rules:
      - alert: SalvorAgentAbsent
        expr: absent(salvor_agent_healthy)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "No Salvor agent is reporting metrics."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/monitoring.md#an-agent-is-silent"
      - alert: SalvorAgentDown
        expr: up == 0 and on (job, instance) last_over_time(salvor_agent_healthy[7d])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The agent at {{ $labels.instance }} is not responding."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/monitoring.md#an-agent-is-silent"
      - alert: SalvorNotWatching
        expr: salvor_agent_healthy unless on (job, instance) time() - salvor_diagnosis_timestamp_seconds < 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The agent at {{ $labels.instance }} has stopped running diagnoses."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/monitoring.md#an-agent-is-silent"
      - alert: SalvorBlind
        expr: min by (job) (salvor_unknown) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No agent can observe the whole cluster. Run salvor diagnose."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/failures.md#host-unreachable"
      - alert: SalvorCriticalFinding
        expr: max by (job, code, subject) (salvor_alarm{severity="critical"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.code }} on {{ $labels.subject }}. Run salvor diagnose."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/failures.md#{{ $labels.code }}"
      - alert: SalvorFinding
        expr: max by (job, code, subject) (salvor_alarm{severity="warning"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.code }} on {{ $labels.subject }}. Run salvor diagnose."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/failures.md#{{ $labels.code }}"
      - alert: SalvorBackupsFail
        expr: min by (job) (salvor_agent_healthy) == 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "Backups are failing. Run salvor vault status."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/failures.md#backup-stale"
      - alert: SalvorNoProvenBackup
        expr: max by (job, cluster) (salvor_cluster) unless on (job, cluster) time() - salvor_vault_backup_created_seconds{which="proven"} < 7 * 86400
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "No backup from the last week has passed a test restore. Run salvor vault prove."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/failures.md#backup-never-proven"
      - alert: SalvorVaultObjectivesMissed
        expr: max by (job) (salvor_cluster) unless on (job) (salvor_vault_ok == 1 and time() - salvor_vault_judged_seconds < 1800)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The vault does not meet its objectives, or cannot be read. Run salvor vault status."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/backups.md"
      - alert: SalvorLogNotShipped
        expr: max by (job, target) (salvor_log_state{state="current"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The shipped log on {{ $labels.target }} is lagging. Run salvor vault status."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/wal-shipping.md#monitor-wal-shipping"
      # Only the agent that ships the log reads it back, so the others still report "current".
      - alert: SalvorLogNotReplayable
        expr: max by (job, target) (salvor_log_state{state=~"gap|unreadable"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The shipped log on {{ $labels.target }} cannot be replayed on any backup. Run salvor vault status."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/wal-shipping.md#monitor-wal-shipping"
      - alert: SalvorCertificateEnds
        expr: min by (job, host, path) (salvor_certificate_not_after_seconds{use!="ca"}) - time() < 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.host }} expires within 30 days. Run salvor cluster certs renew."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/failures.md#kube-cert-expiring"
      - alert: SalvorCAEnds
        expr: min by (job, subject) (salvor_certificate_not_after_seconds{use="ca"}) - time() < 180 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The CA {{ $labels.subject }} expires within 180 days."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/certificate-authorities.md#rotate-the-cluster-ca"
      - alert: SalvorEtcdFillsUp
        expr: max by (job, member) (predict_linear(salvor_etcd_db_bytes[1h], 4 * 3600) / salvor_etcd_quota_bytes) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} will reach its quota within four hours."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/failures.md#etcd-db-near-quota"
      - alert: SalvorEtcdElections
        expr: max by (job) (delta(salvor_etcd_term[15m])) >= 4
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "etcd has had four leader elections in 15 minutes."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/reference/failures.md#etcd-leader-unstable"
      - alert: SalvorDrillHasFindings
        expr: max by (job) (salvor_drill_findings) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The last drill has failed, or shows a regression."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/drills.md#results-and-findings"
      - alert: SalvorDrillOverdue
        expr: max by (job) (salvor_drill_overdue_seconds) > 7200
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A drill is two hours overdue."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/drills.md#schedule-drills"
