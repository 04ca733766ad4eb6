package metrics

import (
	"time"

	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// StatusPublisher returns the metrics of an agent that publishes its status to a target.
func StatusPublisher(target string, failures int, lastSuccess time.Time) (s Set) {
	s.Add("salvor_agent_status_failures", "Consecutive failures to publish the status to the target.", float64(failures), "target", target)
	s.Add("salvor_agent_status_success_timestamp_seconds", "When this agent last published the status, or found that another agent had. 0 if never.",
		float64(max(0, lastSuccess.Unix())), "target", target)
	return s
}

// Fleet returns the metrics of `salvor fleet`. The label "cluster" is a row's ID, because names can
// repeat. A status that is not current contributes only its time.
func Fleet(o fleet.Overview) (s Set) {
	s.Add("salvor_fleet_timestamp_seconds", "When the fleet was read.", float64(o.At.Unix()))
	for _, r := range o.Clusters {
		s.addFleetRow(r)
	}
	return s
}

func (s *Set) addFleetRow(r fleet.Row) {
	addTime := func(name, help string, t time.Time) {
		if !t.IsZero() {
			s.Add(name, help, float64(t.Unix()), "cluster", r.ID)
		}
	}
	s.Add("salvor_fleet_safe", "1 if the cluster is known to be healthy and recoverable.", Bool(status.IsSafe(r.State)), "cluster", r.ID)
	for _, f := range r.Findings {
		s.Add("salvor_fleet_finding", "1 for each problem with the published status.", 1, "cluster", r.ID, "code", string(f.Code), "state", f.State.String())
	}
	addTime("salvor_fleet_status_timestamp_seconds", "When an agent last observed the cluster.", r.Observed())
	if r.Status == nil {
		return
	}
	for _, c := range r.Status.Checks() {
		s.Add("salvor_fleet_check_state", "Result of a check: 0 ok, 1 remark, 2 unknown, 3 problem.", float64(status.Severity(c.State)), "cluster", r.ID, "check", c.Name)
	}
	addTime("salvor_fleet_backup_timestamp_seconds", "When the newest proven backup was taken.", r.Status.Backup.Created)
	addTime("salvor_fleet_certificate_expiry_timestamp_seconds", "When the next certificate expires.", r.Status.Certificates.Expires)
	addTime("salvor_fleet_drill_timestamp_seconds", "When the last drill started.", r.Status.Drill.At)
	if lag, known := r.Status.Log.Lag(); known {
		s.Add("salvor_fleet_log_lag_seconds", "Lag of the shipped log on the slowest target.", lag.Seconds(), "cluster", r.ID)
	}
}
