// Package audit grades how well a cluster is prepared for a disaster. A check whose input could not
// be observed is graded unknown and never passes.
package audit

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// Grade is the result of one check.
type Grade string

// The grades, from best to worst.
const (
	// Pass means that the check found no problem.
	Pass Grade = "pass"
	// Unknown means that the check could not be made.
	Unknown Grade = "unknown"
	// Warn means that a disaster is more likely, or would take longer to recover from.
	Warn Grade = "warn"
	// Fail means that a disaster could lose data or the cluster.
	Fail Grade = "fail"
)

// Grades returns all grades, from best to worst.
func Grades() []Grade { return []Grade{Pass, Unknown, Warn, Fail} }

// AtLeast reports whether g is as bad as other, or worse.
func (g Grade) AtLeast(other Grade) bool {
	return slices.Index(Grades(), g) >= slices.Index(Grades(), other)
}

// Item is the result of one check in the checklist.
type Item struct {
	// Check is the check's stable name.
	Check string `json:"check"`
	Grade Grade  `json:"grade"`
	// Notes describe what is wrong and what to do about it.
	Notes []i18n.Text `json:"notes,omitempty"`
}

// note adds a note unless the item already has it, and lowers the item's grade to g if g is worse.
func (i *Item) note(g Grade, t i18n.Text) {
	if !slices.ContainsFunc(i.Notes, func(x i18n.Text) bool { return x.String() == t.String() }) {
		i.Notes = append(i.Notes, t)
	}
	if g.AtLeast(i.Grade) {
		i.Grade = g
	}
}

// unknown notes that part of the check could not be made.
func (i *Item) unknown(why i18n.Text) {
	i.note(Unknown, i18n.New("verify.unknown", "Unknown: %v.", why))
}

// about prefixes an explanation with the host or file that it concerns.
func about(subject string, why any) i18n.Text { return i18n.Textf("%s: %v", subject, why) }

// Audit is the graded checklist.
type Audit struct {
	Cluster string    `json:"cluster"`
	At      time.Time `json:"at"`
	// Grade is the worst grade among the items.
	Grade Grade  `json:"grade"`
	Items []Item `json:"items"`
}

// Outage returns the note that the cluster is down, or the zero Text.
func (a Audit) Outage() i18n.Text {
	for _, item := range a.Items {
		if len(item.Notes) > 0 && item.Notes[0].Key == "audit.down" {
			return item.Notes[0]
		}
	}
	return i18n.Text{}
}

// Backups summarizes the state of the vault.
type Backups struct {
	// Proven is true if a backup has passed a test restore recently enough to meet the objective.
	Proven bool
	// Partial is true if a target could not be read, so there may be more backups.
	Partial bool
	// Unmet lists the objectives that are not met. Missing lists what the newest backup lacks.
	Unmet   []i18n.Text
	Missing cluster.Known[[]i18n.Text]
}

// Drill is the result of the last drill. It is zero if there has been none.
type Drill struct {
	At       time.Time
	Failed   bool
	Findings []i18n.Text
}

// Input is everything that an audit is based on.
type Input struct {
	Facts        cluster.Facts
	Diagnosis    diagnose.Diagnosis
	Certificates []certs.HostReport
	Hosts        map[string]cluster.Known[HostFacts]
	Objects      cluster.Known[*inventory.Inventory]
	Backups      cluster.Known[Backups]
	Drill        cluster.Known[Drill]
	// Healers (by host) and Standby list the problems that keep them from working.
	Healers map[string]cluster.Known[[]i18n.Text]
	Standby cluster.Known[[]i18n.Text]
}

// Evaluate runs every check that applies to the configuration.
func Evaluate(s Input) Audit {
	a := Audit{Cluster: s.Facts.Config.Cluster, At: s.Facts.At, Grade: Pass}
	cfg := s.Facts.Config
	k8s, ownHosts := len(cfg.APIServers()) > 0, cfg.Managed == nil
	for _, c := range []struct {
		name    string
		judge   func(Input, *Item)
		applies bool
	}{
		{"health", Input.checkHealth, true}, {"backups", Input.checkBackups, true}, {"keys", Input.keys, ownHosts}, {"complete", Input.keys, !ownHosts},
		{"drill", Input.drill, k8s && cfg.Vault != nil || !s.Drill.Value.At.IsZero()}, {"alarm", Input.checkAlerting, true},
		{"certificates", Input.certificates, ownHosts}, {"failure-domains", Input.failureDomains, ownHosts}, {"clocks", Input.checkClocks, ownHosts}, {"write-caches", Input.checkWriteCaches, ownHosts},
		{"load-balancer", Input.balancer, k8s && ownHosts}, {"rebuild", Input.rebuild, k8s && ownHosts}, {"volumes", Input.volumes, k8s}, {"api-versions", Input.checkAPIVersions, k8s},
		{"heal", Input.checkHealers, len(cfg.Heal.May) > 0}, {"standby", Input.checkStandby, cfg.Standby.Of != ""}, {"power", Input.checkPower, cfg.Power.UPS != ""},
	} {
		if !c.applies {
			continue
		}
		item := Item{Check: c.name, Grade: Pass}
		c.judge(s, &item)
		a.Items = append(a.Items, item)
		if item.Grade.AtLeast(a.Grade) {
			a.Grade = item.Grade
		}
	}
	return a
}
