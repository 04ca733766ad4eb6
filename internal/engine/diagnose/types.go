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
	// T3 means that the control plane is down.
	T3 Availability = "T3"
	// TUnknown means that too little could be observed.
	TUnknown Availability = "T?"
)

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
	// DUnknown means that too little could be observed.
	DUnknown Data = "D?"
)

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

// Code identifies a kind of failure. Codes never change.
type Code string

// Severity orders findings.
type Severity string

// The severities.
const (
	Critical Severity = "critical"
	Warning  Severity = "warning"
	Info     Severity = "info"
)

// Finding is one detected problem, with its evidence.
type Finding struct {
	// Code identifies the kind of failure. Codes never change.
	Code     Code     `json:"code"`
	Severity Severity `json:"severity"`
	// Subject is the affected member, host or file.
	Subject string `json:"subject"`
	// Text describes the problem.
	Text i18n.Text `json:"text"`
	// Evidence lists the observations that support the finding, in English.
	Evidence []string `json:"evidence"`
	// EvidenceText is Evidence as translatable messages. It is absent if an older version made the
	// diagnosis.
	EvidenceText []i18n.Text `json:"evidenceText,omitempty"`
	// CausedBy lists the codes of findings that explain this one. The short output omits a finding
	// that has a cause.
	CausedBy []Code `json:"causedBy,omitempty"`
	// Confidence is how certain the finding is.
	Confidence Confidence `json:"confidence,omitempty"`
	// Against lists the reasons to doubt the finding, in English.
	Against []string `json:"against,omitempty"`
	// AgainstText is Against as translatable messages.
	AgainstText []i18n.Text `json:"againstText,omitempty"`
}

// ExplainEvidence returns the finding's evidence, for printing.
func (f Finding) ExplainEvidence() []i18n.Text { return i18n.RecordedAll(f.Evidence, f.EvidenceText) }

// ExplainAgainst returns the reasons to doubt the finding, for printing.
func (f Finding) ExplainAgainst() []i18n.Text { return i18n.RecordedAll(f.Against, f.AgainstText) }

// Confidence is how certain a finding is.
type Confidence string

// The confidence levels.
const (
	// Certain findings are based on directly observed facts.
	Certain Confidence = "certain"
	// Likely findings are based on recent log lines that nothing contradicts.
	Likely Confidence = "likely"
	// Possible findings are based on old log lines, or are contradicted by other evidence.
	Possible Confidence = "possible"
)

// Unjudged is a fact that could not be read, with the checks that could not run without it. Those
// failures are neither detected nor ruled out.
type Unjudged struct {
	Fact    Need   `json:"fact"`
	Subject string `json:"subject"`
	// Why is the reason that the fact could not be read, in English.
	Why string `json:"why"`
	// WhyText is Why as a translatable message. It is absent if Why is the output of another
	// program, or was recorded by an older version.
	WhyText i18n.Text `json:"whyText,omitzero"`
	// Codes lists the findings that could not be checked.
	Codes []Code `json:"codes"`
	// Skipped is true if the fact was left out on purpose, and nothing failed.
	Skipped bool `json:"skipped,omitempty"`
}

// Explain returns why the fact could not be read, for printing.
func (u Unjudged) Explain() i18n.Text { return i18n.Recorded(u.Why, u.WhyText) }

// Judged reports whether the failure c would have been detected if it were present.
func (d Diagnosis) Judged(c Code) bool {
	return len(d.Unknown) == 0 && !slices.ContainsFunc(d.Unjudged, func(u Unjudged) bool { return !u.Skipped && slices.Contains(u.Codes, c) })
}

// Alarms returns the findings that deserve an alert: warnings and critical findings that are not
// caused by another finding of at least the same severity.
func (d Diagnosis) Alarms() []Finding {
	return slices.DeleteFunc(slices.Clone(d.Findings), func(f Finding) bool {
		return f.Severity == Info || slices.ContainsFunc(d.Findings, func(cause Finding) bool {
			return slices.Contains(f.CausedBy, cause.Code) && (cause.Severity == Critical || cause.Severity == f.Severity)
		})
	})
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

// Loss is the data that a recovery from a candidate would lose. No loss is known if Revisions is
// known and 0. That is certain only if Proven is also true.
type Loss struct {
	// Revisions is the number of acknowledged revisions that would be lost.
	Revisions cluster.Known[int64] `json:"revisions"`
	// Objects is the number of distinct objects that differ.
	Objects cluster.Known[int64] `json:"objects"`
	// Sample lists the first of those objects, up to cluster.MaxChangedObjects.
	Sample []cluster.ChangedObject `json:"sample,omitempty"`
	// Running lists the pods that run on the hosts but are missing from the data. They show what
	// was deployed later, even if no disk has a record of it.
	Running []UnknownPod `json:"running,omitempty"`
	// Separate is the number of writes that members have accepted as single-member clusters.
	// They are moved aside with those members' data, and are not counted in Revisions.
	Separate int64 `json:"separate,omitempty"`
	// Since is the time after which writes are lost, if any are.
	Since time.Time `json:"since,omitzero"`
	// SinceIsFileTime is true when Since is only the modification time of a file. If that file
	// is a copy, its data is older.
	SinceIsFileTime bool `json:"sinceIsFileTime,omitempty"`
	// Forked is true when Since is set but does not limit the loss: earlier writes that exist
	// only in another history are also lost.
	Forked bool `json:"forked,omitempty"`
	// Proven is true when no acknowledged write outside this count can exist.
	Proven bool `json:"proven"`
	// Doubt explains why the loss is not proven.
	Doubt *i18n.Text `json:"doubt,omitempty"`
}

// None reports whether it is proven that nothing is lost.
func (l Loss) None() bool { return l.NoneKnown() && l.Proven }

// NoneKnown reports whether the counted loss is zero, even if that is not proven.
func (l Loss) NoneKnown() bool { return l.Revisions.OK && l.Revisions.Value == 0 }

// CandidateKind is the kind of source that data can be recovered from.
type CandidateKind string

// The kinds of candidates, best first.
const (
	// FromQuorum is the quorum that is currently serving.
	FromQuorum CandidateKind = "quorum"
	// FromDisks is the unmodified data dirs of a quorum of members.
	FromDisks CandidateKind = "disks"
	// FromSurvivor is one member's WAL, replayed on its own db or on another base.
	FromSurvivor CandidateKind = "survivor"
	// FromSnapshot is a snapshot file.
	FromSnapshot CandidateKind = "snapshot"
	// FromVault is a backup in the vault. It must be fetched before it can be restored.
	FromVault CandidateKind = "vault"
	// FromCopy is a data dir that an operator has copied or moved aside.
	FromCopy CandidateKind = "copy"
	// FromPages is a db without its WAL, or the readable pages of a damaged db. It is chosen only
	// if it is intact and ahead of the best backup or survivor. Otherwise the operator must name it.
	FromPages CandidateKind = "remains"
)

// Integrity is how much of a candidate can be trusted.
type Integrity string

// The integrity levels.
const (
	Intact   Integrity = "sound"
	Partial  Integrity = "partial"
	Unusable Integrity = "unusable"
)

// Candidate is a source that the data could be recovered from.
type Candidate struct {
	// ID is the stable name to pass to --source: "quorum", "disks", "survivor:cp-1",
	// "snapshot:cp-1:/path", "copy:cp-1:/path", "vault:BACKUP", "remains:cp-1".
	ID       string               `json:"id"`
	Kind     CandidateKind        `json:"kind"`
	Host     string               `json:"host,omitempty"`
	Member   string               `json:"member,omitempty"`
	Path     string               `json:"path,omitempty"`
	SHA256   string               `json:"sha256,omitempty"`
	Revision cluster.Known[int64] `json:"revision"`
	// LastTerm and LastIndex are the candidate's position in the raft log.
	LastTerm  uint64 `json:"lastTerm,omitempty"`
	LastIndex uint64 `json:"lastIndex,omitempty"`
	// At is when the candidate was last written.
	At        time.Time `json:"at,omitzero"`
	Integrity Integrity `json:"integrity"`
	// Loss is what a recovery from this candidate would lose.
	Loss Loss `json:"loss"`
	// Chosen is true for the recommended candidate. At most one is chosen.
	Chosen bool `json:"chosen"`
	// Why explains why the candidate was or was not chosen.
	Why i18n.Text `json:"why"`
	// Hazards describes objects in the data that could cause problems after a restore.
	Hazards []i18n.Text `json:"hazards,omitempty"`
	// HazardsUnknown explains why the objects could not be inspected. It is absent if they were
	// inspected, or if nothing would be restored from the candidate.
	HazardsUnknown *i18n.Text `json:"hazardsUnknown,omitempty"`
	// Log and DB name the members whose WAL and db a survivor candidate combines.
	Log string `json:"log,omitempty"`
	DB  string `json:"db,omitempty"`
	// Base is the snapshot that the WAL is replayed on if no member has a suitable db.
	Base *cluster.SnapshotPlace `json:"base,omitempty"`
	// Scattered is true if the db is damaged and its records must be recovered page by page.
	Scattered bool `json:"scattered,omitempty"`
	// OnlyByName marks an intact snapshot that may be another cluster's. It is
	// never recommended, and is restored only if the operator names it.
	OnlyByName bool `json:"onlyByName,omitempty"`
	// Awaits is the snapshot that must be read before this candidate can be recommended, if any.
	Awaits UnreadSnapshot `json:"-"`
}

// UnreadSnapshot is a snapshot that may be the newest source, but was not fully read.
type UnreadSnapshot struct {
	ID string
	// Packed is true if the operator must unpack or join it. Otherwise more time is enough.
	Packed bool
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
	Findings []Finding `json:"findings"`
	// Unknown lists the failed observations that affect the diagnosis.
	Unknown []i18n.Text `json:"unknown,omitempty"`
	// Cause is the most likely root cause. It is absent if nothing is wrong.
	Cause *Cause `json:"cause,omitempty"`
	// Unjudged lists the facts that could not be read, and the checks that need them.
	Unjudged []Unjudged `json:"unjudged,omitempty"`
	// Candidates lists the sources that the data could be recovered from, best first.
	Candidates []Candidate `json:"candidates,omitempty"`
	// Allowed and Forbidden list the actions to take and to avoid, with the reasons.
	Allowed   []Advice `json:"allowed,omitempty"`
	Forbidden []Advice `json:"forbidden,omitempty"`
	// ClusterID is the etcd cluster ID that the diagnosis accepts as the cluster's own.
	ClusterID cluster.Known[cluster.ID] `json:"clusterID"`
	// HighestRevision is the highest revision that is known to have existed.
	HighestRevision cluster.Known[int64] `json:"highestRevision"`
	// Members is the state of each configured member.
	Members []MemberState `json:"members"`
	// Next is the command to run next. It is empty if there is nothing to do.
	Next string `json:"next"`
	// Moves are the likely address changes, for --readdress, if a host has lost an address.
	Moves cluster.Moves `json:"moves,omitempty"`
}

// Cause identifies the finding that is the root cause.
type Cause struct {
	Code       Code       `json:"code"`
	Subject    string     `json:"subject"`
	Confidence Confidence `json:"confidence"`
	Against    []string   `json:"against,omitempty"`
}

// MemberState is the diagnosed state of one member.
type MemberState struct {
	Name  string `json:"name"`
	Host  string `json:"host"`
	State State  `json:"state"`
	// Outvoted is true if it serves other data than all the others, which are a quorum, share
	// one complete raft log, and were not restored without it.
	Outvoted bool `json:"outvoted,omitempty"`
	// OldPeerURLs are the peer URLs that the member list still has for a member that has moved.
	OldPeerURLs []string `json:"oldPeerURLs,omitempty"`
}

// State is the state of a member.
type State string

// The states of a member.
const (
	// StateServing means that the member responds and is part of a quorum.
	StateServing State = "serving"
	// StateNoQuorum means that the member runs but cannot reach a quorum.
	StateNoQuorum State = "no-quorum"
	// StateStopped means that the member has intact files but is not running.
	StateStopped State = "stopped"
	// StateHeld means that the member has intact files, but cannot start or finish starting until
	// another problem is fixed.
	StateHeld State = "held"
	// StateStuck means that the member's process runs but does not respond.
	StateStuck State = "stuck"
	// StateDamaged means that the member's files are damaged.
	StateDamaged State = "damaged"
	// StateReverted means that the member's files are intact but from an earlier point in time.
	// They lack the writes that the member acknowledged since.
	StateReverted State = "reverted"
	// StateLost means that the member has no data.
	StateLost State = "lost"
	// StateOtherCluster means that the member belongs to another cluster.
	StateOtherCluster State = "impostor"
	// StateLearner means that the member is a learner and waits for promotion.
	StateLearner State = "learner"
	// StateRemoved means that the member was removed from the cluster and must join again.
	StateRemoved State = "removed"
	// StateUnknown means that the member could not be observed.
	StateUnknown State = "unknown"
)

// Chosen returns the recommended candidate.
func (d Diagnosis) Chosen() (Candidate, bool) {
	return firstCandidate(d.Candidates, func(c Candidate) bool { return c.Chosen })
}

// Fingerprint returns a digest of the parts of the diagnosis that a plan depends on. It leaves out
// what changes from minute to minute. A plan stays valid while the fingerprint is unchanged.
func (d Diagnosis) Fingerprint() string {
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
func (d Diagnosis) Decisive() (out []Finding) {
	transient := transientCodes()
	for _, f := range d.Findings {
		if !transient[f.Code] && len(f.CausedBy) == 0 {
			out = append(out, f)
		}
	}
	return out
}

// transientCodes returns the codes of the findings that a plan does not depend on.
func transientCodes() map[Code]bool {
	out := map[Code]bool{}
	for _, r := range rules() {
		out[r.code] = r.transient
	}
	return out
}
