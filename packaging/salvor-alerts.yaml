# Prometheus alerting rules for salvor agent. Scrape the agents of each cluster as one job.
groups:
  - name: salvor
    rules:
      - alert: SalvorAgentAbsent
        expr: absent(salvor_agent_healthy)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "No agent of Salvor is heard."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/WATCH.md#an-agent-is-silent"
      - alert: SalvorAgentDown
        expr: up == 0 and on (job, instance) last_over_time(salvor_agent_healthy[7d])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The agent at {{ $labels.instance }} does not answer."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/WATCH.md#an-agent-is-silent"
      - alert: SalvorNotWatching
        expr: salvor_agent_healthy unless on (job, instance) time() - salvor_diagnosis_timestamp_seconds < 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The agent at {{ $labels.instance }} does not diagnose."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/WATCH.md#an-agent-is-silent"
      - alert: SalvorBlind
        expr: min by (job) (salvor_unknown) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No agent sees all of the cluster: salvor diagnose."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/FAILURES.md#host-unreachable"
      - alert: SalvorCriticalFinding
        expr: max by (job, code, subject) (salvor_alarm{severity="critical"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.code }} of {{ $labels.subject }}: salvor diagnose."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/FAILURES.md#{{ $labels.code }}"
      - alert: SalvorFinding
        expr: max by (job, code, subject) (salvor_alarm{severity="warning"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.code }} of {{ $labels.subject }}: salvor diagnose."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/FAILURES.md#{{ $labels.code }}"
      - alert: SalvorBackupsFail
        expr: min by (job) (salvor_agent_healthy) == 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "Backups fail: salvor vault status."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/FAILURES.md#backup-stale"
      - alert: SalvorNoProvenBackup
        expr: max by (job, cluster) (salvor_cluster) unless on (job, cluster) time() - salvor_vault_backup_created_seconds{which="proven"} < 7 * 86400
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "No backup of the last week is proven: salvor vault prove."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/FAILURES.md#backup-never-proven"
      - alert: SalvorVaultObjectivesMissed
        expr: max by (job) (salvor_cluster) unless on (job) (salvor_vault_ok == 1 and time() - salvor_vault_judged_seconds < 1800)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The vault misses its objectives, or cannot be read: salvor vault status."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/VAULT.md"
      - alert: SalvorLogNotShipped
        expr: max by (job, target) (salvor_log_state{state="current"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The log on {{ $labels.target }} is not current: salvor vault status."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/LOG.md"
      # Only the agent that ships the log reads it back, so the others still report "current".
      - alert: SalvorLogNotReplayable
        expr: max by (job, target) (salvor_log_state{state=~"gap|unreadable"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The log on {{ $labels.target }} cannot be replayed on any backup: salvor vault status."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/LOG.md"
      - alert: SalvorCertificateEnds
        expr: min by (job, host, path) (salvor_certificate_not_after_seconds{use!="ca"}) - time() < 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.host }} ends within 30 days: salvor certs renew."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/FAILURES.md#kube-cert-expiring"
      - alert: SalvorCAEnds
        expr: min by (job, subject) (salvor_certificate_not_after_seconds{use="ca"}) - time() < 180 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The CA {{ $labels.subject }} ends within 180 days."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/CA.md#rotate-the-cluster-ca"
      - alert: SalvorEtcdFillsUp
        expr: max by (job, member) (predict_linear(salvor_etcd_db_bytes[1h], 4 * 3600) / salvor_etcd_quota_bytes) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} reaches its quota within four hours."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/FAILURES.md#etcd-db-near-quota"
      - alert: SalvorEtcdElections
        expr: max by (job) (delta(salvor_etcd_term[15m])) >= 4
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "etcd has had four elections in a quarter of an hour."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/FAILURES.md#etcd-leader-unstable"
      - alert: SalvorDrillHasFindings
        expr: max by (job) (salvor_drill_findings) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The last drill has failed, or shows a regression."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/DRILL.md#results-and-findings"
      - alert: SalvorDrillOverdue
        expr: max by (job) (salvor_drill_overdue_seconds) > 7200
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A drill is two hours overdue."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/DRILL.md#schedule-drills"
