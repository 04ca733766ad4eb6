// Package status summarizes whether a cluster is healthy and could be recovered. It only reads, and
// leaves the details to the commands that it suggests.
package status

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Report says whether one cluster is healthy and could be recovered.
type Report struct {
	// Cluster is the name in salvor.yaml.
	Cluster string `json:"cluster"`
	// Managed is true for a managed cluster. The checks of the log and the certificates do not apply to it.
	Managed bool `json:"managed,omitempty"`
	// At is when the checks began.
	At time.Time `json:"at"`
	// Safe is true if no check has the state "problem" or "unknown". By default, that includes surviving the loss of all nodes.
	Safe bool `json:"safe"`
	// State is the most serious state of any check.
	State State `json:"state"`
	// Next is the most urgent command. It is absent if there is nothing to do.
	Next string `json:"next,omitempty"`

	Health       Health       `json:"health"`
	Backup       Backup       `json:"backup"`
	Log          Log          `json:"log"`
	Certificates Certificates `json:"certificates"`
	Drill        Drill        `json:"drill"`
	Quarantine   Quarantine   `json:"quarantine"`
	// Survival is absent without a proven backup, and in the status that an older agent publishes.
	Survival *Survival `json:"survival,omitempty"`
	// Agent is absent unless `salvor protect` has set up agents. Only the agent of a managed cluster publishes it.
	Agent *Agent `json:"agent,omitempty"`
}

// Health summarizes the diagnosis.
type Health struct {
	Check
	Level    diagnose.Level    `json:"level"`
	Scenario diagnose.Scenario `json:"scenario"`
	// Upgrade is present if an upgrade is running or half done, has left unsupported versions, or has preceded an outage.
	Upgrade *diagnose.Upgrade `json:"upgrade,omitempty"`
}

// Backup describes the cluster's newest proven backup.
type Backup struct {
	Check
	// ID and Created are absent if no proven backup of this cluster is known.
	ID      string    `json:"id,omitempty"`
	Created time.Time `json:"created,omitzero"`
	// Copies lists the targets that responded and have a complete copy.
	Copies []string `json:"copies,omitempty"`
	// Missing lists the targets that responded and should have a copy, but do not.
	Missing []string `json:"missing,omitempty"`
	// Down lists the targets that could not be read.
	Down []string `json:"down,omitempty"`
}

// Log describes the shipped log.
type Log struct {
	Check
	// Targets has the state and the lag of each target that could be read.
	Targets []raftlog.Status `json:"targets,omitempty"`
}

// Certificates describes the certificate that expires first, of those that could be read.
type Certificates struct {
	Check
	// Expires, Host and Source are absent if no certificate was found.
	Expires time.Time `json:"expires,omitzero"`
	Host    string    `json:"host,omitempty"`
	Source  string    `json:"source,omitempty"`
}

// Drill describes the last drill.
type Drill struct {
	Check
	// At is when it started. It is absent if no drill is known.
	At time.Time `json:"at,omitzero"`
}

// Quarantine describes what is still suspended after a restore.
type Quarantine struct {
	Check
	// Waves lists the waves that have not been lifted.
	Waves []string `json:"waves,omitempty"`
}

// The commands that several checks suggest.
const (
	nextProtect  = "salvor protect"
	nextDiagnose = "salvor diagnose"
	nextBackup   = "salvor backup --prove"
	nextDrill    = "salvor backup drill"
	nextVault    = "salvor vault status"
)

// NamedCheck refers to one check of a report.
type NamedCheck struct {
	*Check
	// Name is the check's JSON field, and Label its name for people.
	Name  string
	Label i18n.Text
}

// Checks returns the report's checks, in order of urgency.
func (r *Report) Checks() []NamedCheck {
	all := []NamedCheck{
		{&r.Health.Check, "health", i18n.Textf("Health")},
		{&r.Backup.Check, "backup", i18n.Textf("Backup")},
		{&r.Certificates.Check, "certificates", i18n.Textf("Certificates")},
		{&r.Quarantine.Check, "quarantine", i18n.Textf("Quarantine")},
		{&r.Log.Check, "log", i18n.Textf("Shipped log")},
		{&r.Drill.Check, "drill", i18n.Textf("Drill")},
	}
	if r.Survival != nil {
		all = slices.Insert(all, 3, NamedCheck{&r.Survival.Check, "survival", i18n.Textf("Survives")})
	}
	if r.Agent != nil {
		all = slices.Insert(all, 1, NamedCheck{&r.Agent.Check, "agent", r.AgentLabel()})
	}
	return all
}

// AgentLabel names the check of the agents. A managed cluster has only one.
func (r *Report) AgentLabel() i18n.Text {
	if r.Managed {
		return i18n.Textf("Agent")
	}
	return i18n.Textf("Agents")
}

// Worst returns the most urgent of the most serious checks.
func (r *Report) Worst() NamedCheck {
	return slices.MaxFunc(r.Checks(), func(a, b NamedCheck) int { return a.State.Compare(b.State) })
}

// conclude derives the overall result from the checks.
func (r *Report) conclude() {
	c := r.Worst()
	r.State, r.Next, r.Safe = c.State, c.Next, IsSafe(c.State)
	if r.Health.Level.Availability == diagnose.TUnknown {
		r.Next = r.Health.Next // the other commands need the hosts too
	}
}

// age formats the time since t, which another host's clock may have put in the future.
func age(t, now time.Time) string { return i18n.Ago(max(0, now.Sub(t))) }
