package selection

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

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
	// FromPages is a db without its WAL, or the readable pages of a damaged db. It is never chosen
	// if there is no other source, because the operator should look for a backup first.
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

// Text returns the display name of the integrity.
func (i Integrity) Text() i18n.Text {
	switch i {
	case Intact:
		return i18n.Textf("intact")
	case Partial:
		return i18n.Textf("not proven intact")
	case Unusable:
		return i18n.Textf("unusable")
	}
	return i18n.Verbatim(string(i))
}

// Candidate is a source that the data could be recovered from.
type Candidate struct {
	// ID is the stable name to pass to --source: "quorum", "disks", "survivor:cp-1",
	// "snapshot:cp-1:/path", "copy:cp-1:/path", "vault:BACKUP", "remains:cp-1".
	ID     string        `json:"id"`
	Kind   CandidateKind `json:"kind"`
	Host   string        `json:"host,omitempty"`
	Member string        `json:"member,omitempty"`
	Path   string        `json:"path,omitempty"`
	SHA256 string        `json:"sha256,omitempty"`
	// Origin is the source that Salvor has made this file from, such as a backup in the vault.
	Origin string `json:"origin,omitempty"`
	// Revision is exact, or unknown. In that case, MinRevision is the revision of the db that it starts from.
	Revision    cluster.Known[int64] `json:"revision"`
	MinRevision int64                `json:"minRevision,omitempty"`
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
	// NeedsName is true if the recommended candidate is used only after the operator has named it.
	NeedsName bool `json:"needsName,omitempty"`
	// Rival is true if the candidate may have writes that the recommended one lacks.
	Rival bool `json:"rival,omitempty"`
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
	// NeedsPageRecovery is true if the db is damaged and its records must be recovered page by page.
	NeedsPageRecovery bool `json:"scattered,omitempty"`
	// OnlyByName marks an intact snapshot that may be another cluster's. It is
	// never recommended, and is restored only if the operator names it.
	OnlyByName bool `json:"onlyByName,omitempty"`
	// Awaits is the snapshot that must be read before this candidate can be recommended, if any.
	Awaits UnreadSnapshot `json:"-"`
	// Overtaken is true for a survivor if a stored source has all the survivors' writes, and more.
	Overtaken bool `json:"-"`
}

// UnreadSnapshot is a snapshot that may be the newest source, but was not fully read.
type UnreadSnapshot struct {
	ID string
	// Packed is true if the operator must unpack or join it. Otherwise more time is enough.
	Packed bool
}

// IsDefault reports whether a candidate is used if the operator names none.
func (c Candidate) IsDefault() bool { return c.Chosen && !c.NeedsName }

// Reached returns the revision that a candidate is known to reach.
func (c Candidate) Reached() int64 {
	if revision, exact := c.Revision.Get(); exact {
		return max(revision, c.MinRevision)
	}
	return c.MinRevision
}

// setMinRevision makes the revision unknown, because entries have yet to be replayed on a db.
func (c *Candidate) setMinRevision(base int64) {
	c.Revision, c.MinRevision = cluster.Unknown[int64]("its revision is known only after its log is replayed"), base
}

// usesOwnFiles reports whether a survivor needs neither another member's db nor a snapshot.
func (c Candidate) usesOwnFiles() bool {
	return c.Integrity != Unusable && c.Base == nil && (c.DB == "" || c.DB == c.Member)
}

// Stored reports whether a candidate is a saved copy, rather than a member's current data.
func (c Candidate) Stored() bool {
	return c.Kind == FromSnapshot || c.Kind == FromVault || c.Kind == FromCopy
}

// Location returns the vault ID or the path of a stored candidate.
func (c Candidate) Location() string {
	if c.Kind == FromVault {
		return c.ID
	}
	return c.Path
}

// FromWALOnly reports whether a survivor's data is rebuilt from its WAL, without any db.
func (c Candidate) FromWALOnly() bool {
	return c.Kind == FromSurvivor && c.Integrity != Unusable && c.DB == "" && c.Base == nil
}

func (c Candidate) position() view.Position {
	return view.Position{Term: c.LastTerm, Index: c.LastIndex}
}

func (c Candidate) isSnapshotFile(host string, s cluster.SnapshotFacts) bool {
	return c.Kind == FromSnapshot && c.Host == host && c.Path == s.Path
}

func (c Candidate) refused(why i18n.Text) Candidate {
	c.Integrity, c.Why = Unusable, why
	return c
}

// dateByData replaces a file's time by the last lease renewal in its data, if that is known, because
// copying a file changes its time. A file that was written right after the renewal keeps its time.
func (c *Candidate) dateByData(data cluster.Known[cluster.Hazards]) {
	switch objects, read := data.Get(); {
	case !read, objects.Renewed.IsZero():
	case choice.ClearlyAfter(c.At, objects.Renewed):
		c.setTime(objects.Renewed)
	default:
		c.setTime(c.At)
	}
}

// setTime sets the time of a candidate's data, from better evidence than a file's time.
func (c *Candidate) setTime(at time.Time) { c.At, c.Loss.Since, c.Loss.SinceIsFileTime = at, at, false }

// First returns the first candidate that matches.
func First(candidates []Candidate, match func(Candidate) bool) (Candidate, bool) {
	if i := slices.IndexFunc(candidates, match); i >= 0 {
		return candidates[i], true
	}
	return Candidate{}, false
}

func isChosen(c Candidate) bool { return c.Chosen }

// Chosen returns the recommended candidate.
func Chosen(candidates []Candidate) (Candidate, bool) { return First(candidates, isChosen) }

// RestoreCommand returns the command that restores the whole cluster from a source.
func RestoreCommand(source string) string { return "salvor restore " + cmdline.QuoteShell(source) }

// Name returns what the operator knows the candidate as. A copy that Salvor has made is named after its origin.
func (c Candidate) Name() string { return cmp.Or(c.Origin, c.ID) }

// ContentsOf returns the facts about the db that a candidate is restored from, and about its objects.
func ContentsOf(v view.Cluster, c Candidate) (cluster.Known[cluster.DB], cluster.Known[cluster.Hazards]) {
	id := c.ID
	if c.Base != nil {
		id = view.SnapshotID(c.Base.Host, c.Base.Path)
	}
	if s, ok := v.SnapshotFiles[id]; ok {
		return s.DB, s.Hazards
	}
	if c.Kind == FromCopy {
		f, _ := v.Facts.Copy(c.Host, c.Path)
		return dbIn(f.Disk), f.Hazards
	}
	m := v.Member(c.DB).Facts
	if c.NeedsPageRecovery || c.FromWALOnly() {
		return dbIn(m.Disk), cluster.Known[cluster.Hazards]{}
	}
	return dbIn(m.Disk), m.Hazards
}

func dbIn(disk cluster.Known[cluster.DataDir]) cluster.Known[cluster.DB] {
	if d, read := disk.Get(); read {
		return d.DB
	}
	return cluster.Known[cluster.DB]{}
}

// isBackup reports whether a candidate is a snapshot file or a backup in the vault.
func (c Candidate) isBackup() bool { return c.Kind == FromSnapshot || c.Kind == FromVault }

// isShippedLog reports whether a candidate is the vault's entry for the end of the shipped log.
func (c Candidate) isShippedLog() bool { return c.Kind == FromVault && c.LastIndex > 0 }

// isMembersData reports whether a candidate is the members' current data.
func (c Candidate) isMembersData() bool {
	return c.Kind == FromQuorum || c.Kind == FromDisks || c.Kind == FromSurvivor
}
