# Prometheus alerting rules for the output of `salvor fleet DIR -o prometheus`.
groups:
  - name: salvor-fleet
    rules:
      - alert: SalvorFleetNotRead
        expr: absent(salvor_fleet_timestamp_seconds) or time() - salvor_fleet_timestamp_seconds > 300
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "salvor fleet has stopped updating its metrics."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/fleet.md#set-up-alerts"
      - alert: SalvorFleetClusterUnhealthy
        expr: salvor_fleet_check_state{check="health"} >= 2
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is not known to be healthy."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/fleet.md#list-the-clusters"
      - alert: SalvorFleetCheckFails
        expr: salvor_fleet_check_state{check!="health"} >= 2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} does not pass the {{ $labels.check }} check."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/fleet.md#list-the-clusters"
      - alert: SalvorFleetStatusRejected
        expr: max by (job, cluster) (salvor_fleet_finding{state="problem"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is silent, or its status cannot be trusted."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/fleet.md#findings"
      - alert: SalvorFleetStatusUnavailable
        expr: max by (job, cluster) (salvor_fleet_finding{state!="problem"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The status of cluster {{ $labels.cluster }} cannot be read from every target."
          runbook_url: "https://github.com/salvor-project/salvor/blob/main/docs/guides/fleet.md#findings"
