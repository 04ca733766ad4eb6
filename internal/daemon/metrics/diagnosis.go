package metrics

import (
	"cmp"
	"fmt"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// Diagnosis returns the scenario, findings and member states of a diagnosis.
func Diagnosis(d diagnose.Diagnosis) Set {
	var s Set
	s.Add("salvor_diagnosis_timestamp_seconds", "When the cluster was observed.", float64(d.At.Unix()))
	s.Add("salvor_scenario", "The incident as a whole, with its level; always 1.", 1,
		"scenario", string(d.Scenario), "availability", string(d.Level.Availability), "data", string(d.Level.Data))
	count := map[rules.Severity]float64{}
	for _, f := range d.Findings {
		count[f.Severity]++
		s.Add("salvor_finding", "One finding; caused is 1 when another finding explains it.", 1,
			"code", string(f.Code), "severity", string(f.Severity), "subject", f.Subject, "confidence", string(f.Confidence), "caused", fmt.Sprint(Bool(len(f.CausedBy) > 0)))
	}
	for _, severity := range []rules.Severity{rules.Critical, rules.Warning, rules.Info} {
		s.Add("salvor_findings", "Number of findings by severity.", count[severity], "severity", string(severity))
	}
	for _, m := range d.Members {
		s.Add("salvor_member_state", "State of each configured member; always 1.", 1, "member", m.Name, "host", m.Host, "state", string(m.State))
	}
	s.Add("salvor_unknown", "Number of facts that affect the diagnosis and could not be observed.", float64(len(d.Unknown)))
	s.Add("salvor_unjudged", "Number of requested facts that could not be read.", float64(d.Unread()))
	return s
}

// Alarms returns the metrics that the alert rules use.
func Alarms(name string, d diagnose.Diagnosis) Set {
	var s Set
	s.Add("salvor_cluster", "The monitored cluster, by the name used in its backups.", 1, "cluster", name)
	for _, f := range d.Alarms() {
		s.Add("salvor_alarm", "A finding that is not explained by another one of at least the same severity.", 1,
			"code", string(f.Code), "severity", string(f.Severity), "subject", f.Subject)
	}
	return s
}

// Margins returns how close the etcd members are to their limits. Unknown values are omitted.
func Margins(f cluster.Facts) Set {
	var s Set
	for _, member := range f.Config.Members {
		m, _ := f.Member(member.Name)
		if m.Live.OK {
			s.Add("salvor_etcd_db_bytes", "Size of the db.", float64(m.Live.Value.DBSize), "member", member.Name)
			s.Add("salvor_etcd_term", "The raft term, which increases with each election.", float64(m.Live.Value.Term), "member", member.Name)
		}
		if quota := cmp.Or(m.Live.Value.DBQuota, m.Metrics.Value.Quota); quota > 0 {
			s.Add("salvor_etcd_quota_bytes", "Size of the db at which etcd rejects writes.", float64(quota), "member", member.Name)
		}
		if m.Metrics.OK {
			s.Add("salvor_etcd_fsync_p99_seconds", "99th percentile of the WAL fsync duration since the member started.", m.Metrics.Value.FsyncP99, "member", member.Name)
		}
	}
	return s
}
