// Package audit grades how well a cluster is prepared for a disaster. A check whose input could not
// be observed is graded unknown and never passes.
package audit

import (
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// Grade is the result of one check. One that has passed has found no problem in what it has observed.
type Grade = verdict.Result[grades]

type grades struct{}

func (grades) Words() []verdict.Word {
	return []verdict.Word{{Outcome: verdict.Passed, Text: "pass"}, {Outcome: verdict.Unknown, Text: "unknown"},
		{Outcome: verdict.Warned, Text: "warn"}, {Outcome: verdict.Failed, Text: "fail"}}
}

// The grades of a check that has not passed, from best to worst.
var (
	// Unknown means that the check could not be made.
	Unknown Grade
	// Warn means that a disaster is more likely, or would take longer to recover from.
	Warn = verdict.Warn[grades]()
	// Fail means that a disaster could lose data or the cluster.
	Fail = verdict.Fail[grades]()
)

// Item is the result of one check in the checklist.
type Item struct {
	// Check is the check's stable name.
	Check string `json:"check"`
	// Grade is "pass" if no problem was found, "unknown" if the check could not be made, "warn" if a disaster is more
	// likely or would take longer to recover from, and "fail" if a disaster could lose data or the cluster.
	Grade Grade `json:"grade"`
	// Facts names the facts that a passed check rests on.
	Facts []string `json:"facts,omitempty"`
	// Notes describe what is wrong and what to do about it.
	Notes []i18n.Text `json:"notes,omitempty"`
	// Commands fix or explain what the notes describe. They contain no names or log lines from the cluster.
	Commands []string `json:"-"`
}

// note adds a note unless the item already has it, and lowers the item's grade to g if g is worse.
func (i *Item) note(g Grade, t i18n.Text) {
	if !slices.ContainsFunc(i.Notes, func(x i18n.Text) bool { return x.String() == t.String() }) {
		i.Notes = append(i.Notes, t)
	}
	i.Grade = verdict.Combine(i.Grade, g)
}

// suggest adds a command unless the item already has it.
func (i *Item) suggest(command string) {
	if !slices.Contains(i.Commands, command) {
		i.Commands = append(i.Commands, command)
	}
}

// conclude lets an item without notes pass, if its evidence was observed.
func (i *Item) conclude(e verdict.Evidence) {
	if len(i.Notes) > 0 {
		return
	}
	if i.Grade = verdict.Pass[grades](e); i.Grade.Passed() {
		i.Facts = e.Names()
	} else {
		i.unknown(e.Missing())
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
	a := Audit{Cluster: s.Facts.Config.Cluster, At: s.Facts.At}
	cfg := s.Facts.Config
	k8s, ownHosts := len(cfg.APIServers()) > 0, cfg.Managed == nil
	settings, backups, hosts := verdict.Read("salvor.yaml", nil), verdict.Observed("vault: backups", s.Backups), ofEach("audit", s.Hosts)
	contents := verdict.Observed("vault: contents of the newest backup", s.missingFromBackup())
	var all []Grade
	for _, c := range []struct {
		name     string
		judge    func(Input, *Item)
		evidence verdict.Evidence
		applies  bool
	}{
		{"health", Input.checkHealth, diagnose.HealthEvidence(s.Facts), true},
		{"backups", Input.checkBackups, backups, true},
		{"keys", Input.keys, contents, ownHosts},
		{"complete", Input.keys, contents, !ownHosts},
		{"drill", Input.drill, verdict.Observed("vault: last drill", s.Drill), s.gradesDrill()},
		{"alarm", Input.checkAlerting, settings, true},
		{"certificates", Input.certificates, certs.Evidence(s.Certificates), ownHosts},
		{"failure-domains", Input.failureDomains, slices.Concat(settings, hosts), ownHosts},
		{"clocks", Input.checkClocks, s.ofClocks(), ownHosts},
		{"write-caches", Input.checkWriteCaches, hosts, ownHosts},
		{"load-balancer", Input.balancer, hosts, k8s && ownHosts},
		{"rebuild", Input.rebuild, hosts, k8s && ownHosts},
		{"volumes", Input.volumes, verdict.Observed("API: objects", s.Objects), k8s},
		{"api-versions", Input.checkAPIVersions, hosts, k8s},
		{"heal", Input.checkHealers, ofEach("healer", s.Healers), len(cfg.Heal.May) > 0},
		{"standby", Input.checkStandby, verdict.Observed("standby", s.Standby), cfg.Standby.Of != ""},
		{"power", Input.checkPower, settings, cfg.Power.UPS != ""},
	} {
		if !c.applies {
			continue
		}
		item := Item{Check: c.name}
		c.judge(s, &item)
		item.conclude(c.evidence)
		a.Items, all = append(a.Items, item), append(all, item.Grade)
	}
	a.Grade = verdict.Combine(all...)
	return a
}

// ofEach returns the evidence of one fact about each host.
func ofEach[T any](name string, byHost map[string]cluster.Known[T]) (e verdict.Evidence) {
	for _, host := range slices.Sorted(maps.Keys(byHost)) {
		e = append(e, verdict.Observed(host+": "+name, byHost[host])...)
	}
	return e
}

func (s Input) ofClocks() (e verdict.Evidence) {
	for _, h := range s.Facts.Hosts {
		switch c, _ := s.Facts.Config.Host(h.Name); {
		case c.Gone:
		case c.Via == cluster.ViaChild:
			e = append(e, verdict.Lookup(h.Name, &h, "reached")...)
		default:
			e = append(e, verdict.Lookup(h.Name, &h, "node.clock.synchronized")...)
		}
	}
	return e
}
