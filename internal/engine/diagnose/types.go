package diagnose

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Availability is how much of the control plane still serves.
type Availability string

// The availability levels.
const (
	// T0 means that the control plane is healthy.
	T0 Availability = "T0"
	// T1 means that the control plane is degraded, but etcd has a quorum.
	T1 Availability = "T1"
	// T2 means that etcd runs but has lost quorum. An operator must approve the plan.
	T2 Availability = "T2"
	// T3 means that the control plane is down: no member runs, or no API server works.
	T3 Availability = "T3"
	// TUnknown means that too little could be observed.
	TUnknown Availability = "T?"
)

// Text returns the display name of the level.
func (a Availability) Text() i18n.Text {
	switch a {
	case T0:
		return i18n.Textf("serving")
	case T1:
		return i18n.Textf("degraded, has quorum")
	case T2:
		return i18n.Textf("quorum lost")
	case T3:
		return i18n.Textf("no control plane left")
	case TUnknown:
		return i18n.Textf("availability unknown")
	}
	return i18n.Verbatim(string(a))
}

// Data describes where the cluster's data can still be found.
type Data string

// The data levels.
const (
	// D0 means that the data is intact and no acknowledged write is lost.
	D0 Data = "D0"
	// D1 means that the data can be recovered from surviving disks.
	D1 Data = "D1"
	// D2 means that the data exists only in backups.
	D2 Data = "D2"
	// D3 means that no usable copy of the data is known.
	D3 Data = "D3"
	// DUnknown means that too little could be observed, or that the copies of the data may differ.
	DUnknown Data = "D?"
)

// Text returns the display name of the level.
func (d Data) Text() i18n.Text {
	switch d {
	case D0:
		return i18n.Textf("data intact")
	case D1:
		return i18n.Textf("data recoverable from surviving disks")
	case D2:
		return i18n.Textf("data only in snapshots")
	case D3:
		return i18n.Textf("no known copy of the data")
	case DUnknown:
		return i18n.Textf("data state unknown")
	}
	return i18n.Verbatim(string(d))
}

// Level grades an incident by availability and by the state of the data, for example "T2 D1".
type Level struct {
	Availability Availability `json:"availability"`
	Data         Data         `json:"data"`
}

// String formats the level as "T2 D1".
func (l Level) String() string { return string(l.Availability) + " " + string(l.Data) }

// Scenario classifies the incident as a whole. It determines the kind of plan.
type Scenario string

// The scenarios.
const (
	// Healthy means that nothing needs repair.
	Healthy Scenario = "healthy"
	// Stopped means that members with intact files are not running or not responding.
	Stopped Scenario = "stopped"
	// MemberLost means that a quorum is serving, but a member must be replaced.
	MemberLost Scenario = "member-lost"
	// MajorityLost means that a majority of members have lost their data dirs.
	MajorityLost Scenario = "majority-lost"
	// DataDamaged means that quorum was lost because of damaged files.
	DataDamaged Scenario = "data-damaged"
	// AllLost means that no member has a usable data dir.
	AllLost Scenario = "all-lost"
	// NoSpace means that etcd rejects writes because of a NOSPACE alarm.
	NoSpace Scenario = "no-space"
	// CertsExpired means that members cannot communicate because their certificates are not valid.
	CertsExpired Scenario = "certs-expired"
	// OtherCluster means that a member belongs to a different cluster than the others.
	OtherCluster Scenario = "impostor"
	// Readdressed means that the data is intact, but members or hosts have new addresses.
	Readdressed Scenario = "readdressed"
	// Unreachable means that too little could be observed to classify the incident.
	Unreachable Scenario = "unreachable"
	// Blocked means that no quorum can form for a reason that a restore would not fix, such as a
	// full or read-only disk.
	Blocked Scenario = "blocked"
	// Rewound means that the cluster lacks writes that are known to have existed. There are two
	// histories, and the operator must choose one.
	Rewound Scenario = "rewound"
	// Degraded means that the cluster is serving, but has a problem that no recovery plan repairs.
	Degraded Scenario = "degraded"
)

// Text returns the display name of the scenario.
func (s Scenario) Text() i18n.Text {
	switch s {
	case Readdressed:
		return i18n.Textf("addresses have changed")
	case Healthy:
		return i18n.Textf("healthy")
	case Stopped:
		return i18n.Textf("members not serving")
	case MemberLost:
		return i18n.Textf("minority of members lost")
	case MajorityLost:
		return i18n.Textf("majority of disks lost")
	case DataDamaged:
		return i18n.Textf("data damaged")
	case AllLost:
		return i18n.Textf("all data dirs lost")
	case NoSpace:
		return i18n.Textf("writes blocked (NOSPACE)")
	case CertsExpired:
		return i18n.Textf("certificates not valid")
	case OtherCluster:
		return i18n.Textf("member of another cluster")
	case Unreachable:
		return i18n.Textf("not enough information")
	case Blocked:
		return i18n.Textf("etcd cannot serve")
	case Rewound:
		return i18n.Textf("two histories")
	case Degraded:
		return i18n.Textf("degraded")
	}
	return i18n.Verbatim(string(s))
}

// Judged reports whether the failure c would have been detected if it were present.
func (d Diagnosis) Judged(c rules.Code) bool {
	return len(d.Unknown) == 0 && !slices.ContainsFunc(d.Unjudged, func(u rules.Unjudged) bool { return !u.Skipped && slices.Contains(u.Codes, c) })
}

// Alarms returns the findings that deserve an alert: warnings and critical findings that are not
// caused by another finding of at least the same severity.
func (d Diagnosis) Alarms() []rules.Finding {
	return slices.DeleteFunc(slices.Clone(d.Findings), func(f rules.Finding) bool {
		return f.Severity == rules.Info || slices.ContainsFunc(d.Findings, func(cause rules.Finding) bool {
			return slices.Contains(f.CausedBy, cause.Code) && (cause.Severity == rules.Critical || cause.Severity == f.Severity)
		})
	})
}

// WithPlan returns the diagnosis as it is shown beside a plan. A healthy cluster can be restored or downgraded,
// so its summary must not say that there is nothing to do.
func (d Diagnosis) WithPlan() Diagnosis {
	if d.Summary.Key == "scenario.healthy" {
		d.Summary = i18n.Textf("{1:|All }%d {member is|members are} serving.", len(d.Members))
	}
	return d
}

// HasWarnings reports whether any finding is more than informational. Even a cluster that serves can
// have one, such as a certificate that expires soon.
func (d Diagnosis) HasWarnings() bool {
	return slices.ContainsFunc(d.Findings, func(f rules.Finding) bool { return f.Severity != rules.Info })
}

// Unread returns the number of facts that were requested but could not be read.
func (d Diagnosis) Unread() int {
	n := 0
	for _, u := range d.Unjudged {
		if !u.Skipped {
			n++
		}
	}
	return n
}

// Advice is an action that is allowed or forbidden, and why.
type Advice struct {
	Action string `json:"action"`
	// Text describes an allowed action, or explains why a forbidden one is harmful.
	Text i18n.Text `json:"text"`
}

// Diagnosis describes what is wrong with a cluster and how it can be recovered.
type Diagnosis struct {
	// At is when the observation began.
	At       time.Time `json:"at"`
	Level    Level     `json:"level"`
	Scenario Scenario  `json:"scenario"`
	// Summary is the root cause in one sentence.
	Summary i18n.Text `json:"summary"`
	// Findings lists the detected problems. Causes come before their effects.
	Findings []rules.Finding `json:"findings"`
	// Unknown lists the failed observations that affect the diagnosis.
	Unknown []i18n.Text `json:"unknown,omitempty"`
	// Cause is the most likely root cause. It is absent if nothing is wrong.
	Cause *Cause `json:"cause,omitempty"`
	// Unjudged lists the facts that could not be read, and the checks that need them.
	Unjudged []rules.Unjudged `json:"unjudged,omitempty"`
	// Candidates lists the sources that the data could be recovered from, best first.
	Candidates []selection.Candidate `json:"candidates,omitempty"`
	// Allowed and Forbidden list the actions to take and to avoid, with the reasons.
	Allowed   []Advice `json:"allowed,omitempty"`
	Forbidden []Advice `json:"forbidden,omitempty"`
	// ClusterID is the etcd cluster ID that the diagnosis accepts as the cluster's own.
	ClusterID cluster.Known[cluster.ID] `json:"clusterID"`
	// HighestRevision is the highest revision that is known to have existed.
	HighestRevision cluster.Known[int64] `json:"highestRevision"`
	// Members is the state of each configured member.
	Members []MemberState `json:"members"`
	// Chain is the state of each node's links, from its host to the DNS that its pods use.
	Chain []chain.Node `json:"chain,omitempty"`
	// UnreachedNodes lists the nodes that show no fault, but none of whose pods another node has reached. Their pod
	// network is unknown. That is normal for a node without pods, so it does not affect the scenario or the exit code.
	UnreachedNodes []string `json:"unreachedNodes,omitempty"`
	// Outages lists the broken links, if the nodes' setup is the problem and etcd's data is not.
	Outages []Outage `json:"outages,omitempty"`
	// Upgrade is present if an upgrade is running or half done, has left unsupported versions, or has preceded an outage.
	Upgrade *Upgrade `json:"upgrade,omitempty"`
	// Step is what to do next. It is absent if there is nothing to do.
	Step Step `json:"step,omitzero"`
	// Next is the command of Salvor in Step, as a command line. It is empty if there is nothing to do.
	Next string `json:"next"`
	// Moves are the likely address changes, for --readdress, if a host has lost an address.
	Moves cluster.Moves `json:"moves,omitempty"`
}

// Cause identifies the finding that is the root cause.
type Cause struct {
	Code       rules.Code       `json:"code"`
	Subject    string           `json:"subject"`
	Confidence rules.Confidence `json:"confidence"`
	Against    []string         `json:"against,omitempty"`
}

// MemberState is the diagnosed state of one member.
type MemberState struct {
	Name  string        `json:"name"`
	Host  string        `json:"host"`
	State cluster.State `json:"state"`
	// Embedded is true if the member is part of a server process, as in k3s.
	Embedded bool `json:"embedded,omitempty"`
	// Outvoted is true if it serves other data than all the others, which are a quorum, share
	// one complete raft log, and were not restored without it.
	Outvoted bool `json:"outvoted,omitempty"`
	// UnknownButSilent is true if only its WAL cannot be read, and neither it nor its peers can be serving unseen.
	UnknownButSilent bool `json:"-"`
	// OldPeerURLs are the peer URLs that the member list still has for a member that has moved.
	OldPeerURLs []string `json:"oldPeerURLs,omitempty"`
}

// Chosen returns the recommended candidate.
func (d Diagnosis) Chosen() (selection.Candidate, bool) { return selection.Chosen(d.Candidates) }

// Fingerprint returns a digest of the parts of the diagnosis that a plan depends on. It leaves out
// what changes from minute to minute. A plan stays valid while the fingerprint is unchanged.
func (d Diagnosis) Fingerprint() string {
	d = d.withoutRestarts()
	if d.Level.Availability == T3 && d.HasQuorum() { // API servers come and go
		d.Level.Availability = T1
	}
	parts := []string{string(d.Scenario), d.Level.String(), "cluster:" + d.ClusterID.Value.String()}
	for _, m := range d.Members {
		parts = append(parts, "member:"+m.Name+"="+string(m.State))
		if m.Outvoted {
			parts = append(parts, "outvoted:"+m.Name)
		}
	}
	for _, f := range d.Decisive() {
		parts = append(parts, "finding:"+string(f.Code)+"@"+f.Subject)
	}
	if c, ok := d.Chosen(); ok {
		parts = append(parts, fmt.Sprintf("source:%s:%s:%s", c.ID, c.Log, c.DB))
	}
	sort.Strings(parts)
	sum := sha256.Sum256([]byte(strings.Join(parts, "\n")))
	return hex.EncodeToString(sum[:8])
}

// Decisive returns the findings that a plan depends on. It leaves out transient findings and the
// effects of other findings, because those keep changing: an API server without etcd cycles through
// not ready, hanging and down.
func (d Diagnosis) Decisive() (out []rules.Finding) {
	transient := rules.TransientCodes()
	for _, f := range d.Findings {
		if !transient[f.Code] && len(f.CausedBy) == 0 {
			out = append(out, f)
		}
	}
	return out
}

// Replaced reports whether members hold a different cluster than the expected one.
func (d Diagnosis) Replaced() bool {
	return rules.Has(d.Findings, rules.ClusterReplaced, rules.ManagedReplaced)
}

// FailedJoin reports whether the member list has an entry that was added and never started.
func (d Diagnosis) FailedJoin() bool {
	return rules.Has(d.Findings, rules.LearnerUnstarted, rules.VoterUnstarted)
}

// Waiting returns the candidate that would be recommended if no newer snapshot were unread. Its Why
// tells the operator what to do.
func (d Diagnosis) Waiting() (selection.Candidate, bool) {
	return selection.First(d.Candidates, func(c selection.Candidate) bool { return c.Awaits.ID != "" })
}

// snapshotNeedingTime returns the ID of the snapshot that needs more time to be read before anything is recommended.
func (d Diagnosis) snapshotNeedingTime() (id string, ok bool) {
	c, waits := d.Waiting()
	return c.Awaits.ID, waits && !c.Awaits.Packed
}

// PageRecovery returns the best candidate of the kind FromPages.
func (d Diagnosis) PageRecovery() (selection.Candidate, bool) {
	return selection.First(d.Candidates, func(c selection.Candidate) bool { return c.Kind == selection.FromPages })
}

// choseDBWithoutWAL reports whether the chosen candidate is a db without its WAL.
func (d Diagnosis) choseDBWithoutWAL() bool {
	c, _ := d.Chosen()
	return c.Kind == selection.FromPages && !c.NeedsPageRecovery
}

// newestContestedBackup returns the newest backup of the clusters among which the operator has to choose.
func (d Diagnosis) newestContestedBackup() (newest selection.Candidate, ok bool) {
	for _, c := range d.Candidates {
		if c.Kind == selection.FromVault && c.OnlyByName && (!ok || c.At.After(newest.At)) {
			newest, ok = c, true
		}
	}
	return newest, ok
}

// sourceOnlyByName returns an intact snapshot that is not recommended only because it lists
// other members, as it does after a move to new hosts.
func (d Diagnosis) sourceOnlyByName() (selection.Candidate, bool) {
	if c, ok := d.newestContestedBackup(); ok {
		return c, true
	}
	return selection.First(d.Candidates, func(c selection.Candidate) bool { return c.OnlyByName })
}
