# For each alert two hours of series, a value a minute as promtool writes them: at their end it
# fires, or is quiet.
SalvorAgentAbsent:
  fires: {'salvor_agent_healthy': '1x60'}
  quiet: {'salvor_agent_healthy': '1x120'}
SalvorAgentDown:
  fires: {'up{instance="a"}': '1x60 0x60', 'salvor_agent_healthy{instance="a"}': '1x60'}
  quiet: {'up{instance="other"}': '0x120', 'up{instance="a"}': '1x120', 'salvor_agent_healthy{instance="a"}': '1x120'}
SalvorNotWatching:
  fires: {'salvor_agent_healthy': '1x120', 'salvor_diagnosis_timestamp_seconds': '60x120'}
  quiet: {'salvor_agent_healthy': '1x120', 'salvor_diagnosis_timestamp_seconds': '0+60x120'}
SalvorBlind:
  fires: {'salvor_unknown': '1x120'}
  quiet: {'salvor_unknown{instance="a"}': '1x120', 'salvor_unknown{instance="b"}': '0x120'}
SalvorCriticalFinding:
  fires: {'salvor_alarm{severity="critical"}': '_x115 1x5'}
  quiet: {'salvor_alarm{severity="warning"}': '1x120'}
SalvorFinding:
  fires: {'salvor_alarm{severity="warning"}': '1x120'}
  quiet: {'salvor_alarm{severity="warning"}': '_x115 1x5'}
SalvorBackupsFail:
  fires: {'salvor_agent_healthy': '1x60 0x60'}
  quiet: {'salvor_agent_healthy': '1x110 0x10'}
SalvorNoProvenBackup:
  fires: {'salvor_cluster{cluster="a"}': '1x120', 'salvor_vault_backup_created_seconds{cluster="b",which="proven"}': '0x120',
    'salvor_vault_backup_created_seconds{cluster="a",which="newest"}': '0x120', 'salvor_vault_backup_created_seconds{cluster="a",which="proven"}': '-700000x120'}
  quiet: {'salvor_cluster{cluster="a"}': '1x120', 'salvor_vault_backup_created_seconds{cluster="a",which="proven"}': '-500000x120'}
SalvorVaultObjectivesMissed:
  fires: {'salvor_cluster': '1x120', 'salvor_vault_ok{instance="a"}': '0x120', 'salvor_vault_judged_seconds{instance="a"}': '0+60x120',
    'salvor_vault_ok{instance="stale"}': '1x120', 'salvor_vault_judged_seconds{instance="stale"}': '0x120'}
  quiet: {'salvor_cluster': '1x120', 'salvor_vault_ok': '1x120', 'salvor_vault_judged_seconds': '0+60x120'}
SalvorLogNotShipped:
  fires: {'salvor_log_state{state="current"}': '0x120'}
  quiet: {'salvor_log_state{state="current"}': '1x120', 'salvor_log_state{state="gap"}': '0x120'}
SalvorLogNotReplayable:
  fires: {'salvor_log_state{instance="a",state="unreadable"}': '1x120', 'salvor_log_state{instance="b",state="current"}': '1x120'}
  quiet: {'salvor_log_state{state="current"}': '1x120', 'salvor_log_state{state="gap"}': '0x120'}
SalvorCertificateEnds:
  fires: {'salvor_certificate_not_after_seconds{use="server"}': '2500000x120'}
  quiet: {'salvor_certificate_not_after_seconds{use="server"}': '2700000x120'}
SalvorCAEnds:
  fires: {'salvor_certificate_not_after_seconds{use="ca"}': '15000000x120'}
  quiet: {'salvor_certificate_not_after_seconds{use="ca"}': '16000000x120', 'salvor_certificate_not_after_seconds{use="server"}': '0x120'}
SalvorEtcdFillsUp:
  fires: {'salvor_etcd_db_bytes': '500+5x120', 'salvor_etcd_quota_bytes': '2000x120'}
  quiet: {'salvor_etcd_db_bytes': '500+1x120', 'salvor_etcd_quota_bytes': '2000x120'}
SalvorEtcdElections:
  fires: {'salvor_etcd_term': '2x110 3+1x9'}
  quiet: {'salvor_etcd_term': '2x110 3 4 5x7'}
SalvorDrillHasFindings:
  fires: {'salvor_drill_findings': '1x120'}
  quiet: {'salvor_drill_findings': '0x120'}
SalvorDrillOverdue:
  fires: {'salvor_drill_overdue_seconds': '9000x120'}
  quiet: {'salvor_drill_overdue_seconds': '7200x120'}
SalvorFleetNotRead:
  fires: {'salvor_fleet_timestamp_seconds': '60x120'}
  quiet: {'salvor_fleet_timestamp_seconds': '0+60x120'}
SalvorFleetClusterUnhealthy:
  fires: {'salvor_fleet_check_state{check="health"}': '0x114 3x5'}
  quiet: {'salvor_fleet_check_state{check="health"}': '1x120', 'salvor_fleet_check_state{check="drill"}': '3x120'}
SalvorFleetCheckFails:
  fires: {'salvor_fleet_check_state{check="backup"}': '2x120'}
  quiet: {'salvor_fleet_check_state{check="backup"}': '1x114 3x5'}
SalvorFleetStatusRejected:
  fires: {'salvor_fleet_finding{code="silent",state="problem"}': '_x115 1x5'}
  quiet: {'salvor_fleet_finding{code="silent",state="remark"}': '1x120'}
SalvorFleetStatusUnavailable:
  fires: {'salvor_fleet_finding{code="unreachable",state="unknown"}': '1x120'}
  quiet: {'salvor_fleet_finding{code="unreachable",state="unknown"}': '_x115 1x5'}
