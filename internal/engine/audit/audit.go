// Package audit grades how ready a cluster is for its next disaster. What nobody could look
// at is unknown, and never passes.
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

// Grade is that of one check.
type Grade string

// The grades, from best to worst.
const (
	// Pass was looked at, and is as it should be.
	Pass Grade = "pass"
	// Unknown could not be looked at.
	Unknown Grade = "unknown"
	// Warn makes a disaster likelier, or longer.
	Warn Grade = "warn"
	// Fail loses data or the cluster.
	Fail Grade = "fail"
)

// Grades gives them in that order.
func Grades() []Grade { return []Grade{Pass, Unknown, Warn, Fail} }

// Reaches tells whether a grade is as bad as another, or worse.
func (g Grade) Reaches(other Grade) bool {
	return slices.Index(Grades(), g) >= slices.Index(Grades(), other)
}

// Item is one line of the checklist.
type Item struct {
	// Check is its stable name.
	Check string `json:"check"`
	Grade Grade  `json:"grade"`
	// Notes say what is wrong, and what to do.
	Notes []i18n.Text `json:"notes,omitempty"`
}

func (i *Item) note(g Grade, t i18n.Text) {
	if !slices.ContainsFunc(i.Notes, func(x i18n.Text) bool { return x.String() == t.String() }) {
		i.Notes = append(i.Notes, t)
	}
	if g.Reaches(i.Grade) {
		i.Grade = g
	}
}

func (i *Item) unknown(why string) { i.note(Unknown, i18n.New("verify.unknown", why)) }

// Audit is the graded checklist.
type Audit struct {
	Cluster string    `json:"cluster"`
	At      time.Time `json:"at"`
	// Grade is the worst of all.
	Grade Grade  `json:"grade"`
	Items []Item `json:"items"`
}

// Backups is what the vault lacks.
type Backups struct {
	// Proven tells that there is a proven one within the objectives' age.
	Proven bool
	// Unmet are the objectives that are not met, Missing is what the newest backup lacks.
	Unmet   []i18n.Text
	Missing cluster.Known[[]i18n.Text]
}

// Drill is the last one; zero if there was none.
type Drill struct {
	At       time.Time
	Findings []i18n.Text
}

// Seen is all that an audit goes by.
type Seen struct {
	Facts        cluster.Facts
	Diagnosis    diagnose.Diagnosis
	Certificates []certs.Machine
	Machines     map[string]cluster.Known[Machine]
	Objects      cluster.Known[*inventory.Inventory]
	Backups      cluster.Known[Backups]
	Drill        cluster.Known[Drill]
	// Healers, by host, and Standby say what keeps them from their work.
	Healers map[string]cluster.Known[[]i18n.Text]
	Standby cluster.Known[[]i18n.Text]
}

// Judge grades it.
func Judge(s Seen) Audit {
	a := Audit{Cluster: s.Facts.Config.Cluster, At: s.Facts.At, Grade: Pass}
	cfg := s.Facts.Config
	k8s := len(cfg.APIServers()) > 0
	for _, c := range []struct {
		name    string
		judge   func(Seen, *Item)
		applies bool
	}{
		{"health", Seen.health, true}, {"backups", Seen.backups, true}, {"keys", Seen.keys, true}, {"drill", Seen.drill, k8s && cfg.Vault != nil}, {"alarm", Seen.alarm, true},
		{"certificates", Seen.certificates, true}, {"failure-domains", Seen.domains, true}, {"clocks", Seen.clocks, true}, {"write-caches", Seen.caches, true},
		{"load-balancer", Seen.balancer, k8s}, {"rebuild", Seen.rebuild, k8s}, {"volumes", Seen.volumes, k8s}, {"api-versions", Seen.versions, k8s},
		{"heal", Seen.heal, len(cfg.Heal.May) > 0}, {"standby", Seen.standby, cfg.Standby.Of != ""}, {"power", Seen.power, cfg.Power.UPS != ""},
	} {
		if !c.applies {
			continue
		}
		item := Item{Check: c.name, Grade: Pass}
		c.judge(s, &item)
		if a.Items = append(a.Items, item); item.Grade.Reaches(a.Grade) {
			a.Grade = item.Grade
		}
	}
	return a
}
