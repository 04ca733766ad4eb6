package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// Overview is the state of all clusters in a directory.
type Overview struct {
	At time.Time `json:"at"`
	// Safe is true if every cluster has the state "ok" or "remark".
	Safe bool `json:"safe"`
	// Clusters has one row for each configuration file, worst first.
	Clusters []Row `json:"clusters"`
}

// Count returns the number of clusters that have been read and have one of the outcomes. A published
// status has no check that is not applicable.
func (o Overview) Count(outcomes ...verdict.Outcome) (n int) {
	for _, r := range o.Clusters {
		if !r.Pending() && slices.Contains(outcomes, r.State.Outcome()) {
			n++
		}
	}
	return n
}

// PartlyProtected returns the number of clusters that pass their checks, but may lose their backups with their nodes.
func (o Overview) PartlyProtected() (n int) {
	for _, r := range o.Clusters {
		if status.IsSafe(r.State) && r.Status != nil && r.Status.PartlyProtected() {
			n++
		}
	}
	return n
}

// Row is the state of one cluster.
type Row struct {
	Entry
	// Cluster is the name in the configuration file, if that could be read.
	Cluster string `json:"cluster,omitempty"`
	// State and Text are those of the most serious check or finding.
	State    status.State `json:"state"`
	Text     i18n.Text    `json:"text"`
	Findings []Finding    `json:"findings,omitempty"`
	// Status is the newest status. It is absent unless it is current and trusted.
	Status *status.Report `json:"status,omitempty"`
	// Outdated is the last authentic status, if there is no current one.
	Outdated *status.Report `json:"outdated,omitempty"`
	// Agent is the agent that published the status.
	Agent string `json:"agent,omitempty"`
	// Checked is when that agent checked the vault, the certificates and the quarantine.
	Checked time.Time `json:"checked,omitzero"`

	expires   time.Time
	onlyVault bool
}

// OnlyVault reports whether the cluster's file names no hosts, so that other commands cannot use it.
func (r Row) OnlyVault() bool { return r.onlyVault }

// Pending reports whether the cluster has yet to be read.
func (r Row) Pending() bool { return r.Status == nil && len(r.Findings) == 0 }

// Observed returns when an agent last observed the cluster, or the zero time.
func (r Row) Observed() time.Time {
	if last := cmp.Or(r.Status, r.Outdated); last != nil {
		return last.At
	}
	return time.Time{}
}

// newRow combines the readings of a cluster's targets. The newest authentic status counts.
func newRow(e Entry, s source, readings ...reading) Row {
	r := Row{Entry: e, Cluster: s.cluster, onlyVault: s.onlyVault}
	var newest reading
	for _, one := range readings {
		if one.document != nil && (newest.document == nil || one.document.Published.After(newest.document.Published)) {
			newest = one
		}
	}
	if d := newest.document; d != nil {
		r.Agent, r.Checked, r.Outdated = d.Agent, d.Checked, &d.Report
		if newest.Code == "" {
			worst := d.Report.Worst()
			r.Status, r.Outdated, r.expires = &d.Report, nil, d.expires()
			r.State, r.Text = worst.State, i18n.Join([]i18n.Text{worst.Label, worst.Text}, ": ")
		}
	}
	for _, one := range readings {
		if r.Status != nil && slices.Contains([]Code{Unreachable, NeverPublished, Silent}, one.Code) {
			one.State = status.Remark
		}
		if one.Code != "" {
			r.Findings = append(r.Findings, one.Finding)
		}
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return b.State.Compare(a.State) })
	if len(r.Findings) > 0 && (r.Status == nil || r.Findings[0].State.Compare(r.State) > 0) {
		r.State, r.Text = r.Findings[0].State, r.Findings[0].Text
	}
	return r
}

// urgency orders rows by state. Within a state, an outage comes first, and then a cluster without a
// current status, which may have one. Rows that have yet to be read come last.
func (r Row) urgency() int {
	n := 3 * status.Severity(r.State)
	switch {
	case r.Pending():
		return -1
	case r.Status == nil:
		return n + 1
	case r.Status.Health.State == status.Problem:
		return n + 2
	}
	return n
}
