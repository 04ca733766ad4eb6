package retention

import (
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Objectives are the backup objectives in salvor.yaml. A zero value is not checked.
type Objectives struct {
	Copies     int           `json:"copies"`
	Media      int           `json:"media"`
	Offsite    int           `json:"offsite"`
	Offline    int           `json:"offline"`
	Immutable  int           `json:"immutable"`
	RPO        time.Duration `json:"rpo"`         // the maximum age of the newest backup
	ProofAge   time.Duration `json:"proof_age"`   // the maximum age of the newest proven backup
	OfflineAge time.Duration `json:"offline_age"` // the maximum age of the newest backup with an offline copy
	// Grace is by how much the newest backup may exceed the RPO, while the next one is being taken.
	Grace time.Duration `json:"-"`
	// ProofLevel is the lowest level of `salvor snapshot check` that counts as a proof.
	ProofLevel int `json:"proof_level"`
}

// ThreeTwoOne returns the objectives of the 3-2-1 rule: three copies on two kinds of media, one of
// them offline. It also requires one offsite copy, as the rule is usually read today.
func ThreeTwoOne() Objectives {
	return Objectives{Copies: 3, Media: 2, Offsite: 1, Offline: 1, RPO: time.Hour, ProofAge: 2 * day, OfflineAge: 8 * day, ProofLevel: 4}
}

// TargetInfo is what Evaluate needs to know about a target.
type TargetInfo struct {
	Name       string
	Properties target.Properties
	Down       bool // unreachable, and not a removable target
}

// BackupStatus describes the copies of one backup.
type BackupStatus struct {
	Backup    string         `json:"backup,omitempty"` // the backup's ID; empty if there is no such backup
	Created   time.Time      `json:"created,omitzero"`
	Age       time.Duration  `json:"age_ns"` // never negative
	Copies    []string       `json:"copies"` // the complete copies, as "target" or "target/medium"
	Media     []string       `json:"media"`
	Offsite   int            `json:"offsite"`
	Offline   int            `json:"offline"`
	Immutable int            `json:"immutable"` // the number of copies currently under object lock
	Missing   []catalog.Note `json:"missing"`   // the objectives that this backup does not meet
}

// Status reports whether a cluster's backups meet the objectives.
type Status struct {
	Cluster     catalog.Cluster `json:"cluster"`
	Newest      BackupStatus    `json:"newest"`
	Proven      BackupStatus    `json:"proven"`       // the newest proven backup
	LastOffline BackupStatus    `json:"last_offline"` // the newest backup with an offline copy
	// Lacks lists the problems of the vault as a whole. For an unreachable target, the argument
	// "why" has the reason, and "unprepared" is set if the target has not been initialized.
	Lacks []catalog.Note `json:"lacks"`
	OK    bool           `json:"ok"`
}

// Codes of unmet objectives. Their arguments are have and want, age and limit, or target.
const (
	LackBackup     Code = "no-backup"
	LackProven     Code = "no-proven-backup"
	LackCopies     Code = "too-few-copies"
	LackMedia      Code = "too-few-media"
	LackOffsite    Code = "too-few-offsite"
	LackOffline    Code = "too-few-offline"
	LackImmutable  Code = "too-few-immutable"
	LackFresh      Code = "newest-too-old"
	LackProofFresh Code = "proven-too-old"
	LackOfflineAge Code = "offline-too-old"
	LackTarget     Code = "target-down"
	LackClock      Code = "made-in-the-future"
	LackProof      Code = "last-proof-failed"
	LackAgreement  Code = "members-differ"
	LackComparison Code = "members-not-compared"
)

// MembersDiffer returns the note for a backup that found members with different data.
func MembersDiffer(m catalog.Manifest) (catalog.Note, bool) {
	return note(LackAgreement, "backup", m.ID, "members", strings.Join(m.Differing(), ", ")), len(m.Differing()) > 0
}

// Evaluate compares each cluster's backups with the objectives. The cluster with the newest backup
// comes first. If there are no backups, it returns a single status that reports this.
func Evaluate(all []catalog.Entry, targets []TargetInfo, o Objectives, now time.Time) []Status {
	clusters := groupByCluster(newestFirst(all))
	if len(clusters) == 0 {
		clusters = append(clusters, nil)
	}
	var result []Status
	for _, entries := range clusters {
		result = append(result, evaluateCluster(entries, targets, o, now))
	}
	return result
}

// evaluateCluster compares one cluster's backups, newest first, with the objectives.
func evaluateCluster(entries []catalog.Entry, targets []TargetInfo, o Objectives, now time.Time) Status {
	var s Status
	s.Newest, s.Proven, s.LastOffline = emptyStatus(), emptyStatus(), emptyStatus()
	for _, p := range targets {
		if p.Down {
			s.Lacks = append(s.Lacks, note(LackTarget, "target", p.Name))
		}
	}
	newest, ok := firstMatch(entries, catalog.Entry.Recoverable)
	if !ok {
		if len(s.Lacks) == 0 { // a target that is down may have some
			s.Lacks = append(s.Lacks, note(LackBackup))
		}
		return s
	}
	s.Cluster = newest.Manifest.Cluster
	s.Newest = backupStatus(newest, targets, o, now)
	if n, differ := MembersDiffer(newest.Manifest); differ {
		s.Lacks = append(s.Lacks, n)
	}
	if newest.Manifest.Unconfirmed() {
		s.Lacks = append(s.Lacks, note(LackComparison, "backup", newest.Manifest.ID))
	}
	if s.Newest.Age > o.RPO+o.Grace {
		s.checkAge(o.RPO, s.Newest, LackFresh)
	}
	if newest.Manifest.Created.After(now) {
		s.Lacks = append(s.Lacks, note(LackClock, "backup", newest.Manifest.ID))
	}
	if last, failed := newestProofFailed(newest); failed {
		s.Lacks = append(s.Lacks, note(LackProof, "backup", newest.Manifest.ID, "when", last.When.UTC().Format(time.RFC3339)))
	}
	if proven, _, ok := lastProven(entries, o.ProofLevel); ok {
		s.Proven = backupStatus(proven, targets, o, now)
		s.checkAge(o.ProofAge, s.Proven, LackProofFresh)
	} else {
		s.Lacks = append(s.Lacks, note(LackProven))
	}
	offline, ok := firstMatch(entries, func(e catalog.Entry) bool { return backupStatus(e, targets, o, now).Offline > 0 })
	if ok {
		s.LastOffline = backupStatus(offline, targets, o, now)
		s.checkAge(o.OfflineAge, s.LastOffline, LackOfflineAge)
	}
	// Offline copies are made with a delay, and their age was checked above. So as long as one
	// exists, the newest backup does not need its own yet.
	if ok && o.OfflineAge > 0 {
		s.Newest.Missing = slices.DeleteFunc(s.Newest.Missing, func(n catalog.Note) bool { return Code(n.Code) == LackOffline })
	}
	s.OK = len(s.Lacks)+len(s.Newest.Missing)+len(s.Proven.Missing) == 0
	return s
}

func emptyStatus() BackupStatus {
	return BackupStatus{Copies: []string{}, Media: []string{}, Missing: []catalog.Note{}}
}

// checkAge adds code to s.Lacks if a backup is older than limit. A zero limit is not checked.
func (s *Status) checkAge(limit time.Duration, of BackupStatus, code Code) {
	if limit > 0 && of.Age > limit {
		s.Lacks = append(s.Lacks, note(code, "backup", of.Backup, "age", of.Age.Round(time.Second).String(), "limit", limit.String()))
	}
}

func firstMatch(entries []catalog.Entry, is func(catalog.Entry) bool) (catalog.Entry, bool) {
	for _, e := range entries {
		if is(e) {
			return e, true
		}
	}
	return catalog.Entry{}, false
}

// newestProofFailed returns a backup's newest proof, and reports whether there is one and it failed.
func newestProofFailed(e catalog.Entry) (catalog.Proof, bool) {
	if len(e.Proofs) == 0 {
		return catalog.Proof{}, false
	}
	last := slices.MaxFunc(e.Proofs, func(a, b catalog.Proof) int { return a.When.Compare(b.When) })
	return last, !last.Passed
}

// backupStatus counts a backup's complete copies. Two media of one target, such as two tapes,
// count as two copies.
func backupStatus(e catalog.Entry, targets []TargetInfo, o Objectives, now time.Time) BackupStatus {
	s := emptyStatus()
	s.Backup, s.Created, s.Age = e.Manifest.ID, e.Manifest.Created, max(0, now.Sub(e.Manifest.Created))
	props := map[string]target.Properties{}
	for _, p := range targets {
		props[p.Name] = p.Properties
	}
	media := map[string]bool{}
	for _, c := range e.Copies {
		p, known := props[c.Target]
		if !known || (c.State != catalog.Complete && c.State != catalog.Unavailable) {
			continue
		}
		s.Copies = append(s.Copies, strings.TrimSuffix(c.Target+"/"+c.Medium, "/"))
		media[p.Media] = true
		s.Offsite += oneIf(p.Offsite)
		s.Offline += oneIf(p.Offline)
		s.Immutable += oneIf(p.Immutable && c.LockedUntil.After(now))
	}
	s.Media = slices.AppendSeq(s.Media, maps.Keys(media))
	sort.Strings(s.Copies)
	sort.Strings(s.Media)
	lack := func(code Code, have, want int) {
		if have < want {
			s.Missing = append(s.Missing, note(code, "have", strconv.Itoa(have), "want", strconv.Itoa(want)))
		}
	}
	lack(LackCopies, len(s.Copies), o.Copies)
	lack(LackMedia, len(s.Media), o.Media)
	lack(LackOffsite, s.Offsite, o.Offsite)
	lack(LackOffline, s.Offline, o.Offline)
	lack(LackImmutable, s.Immutable, o.Immutable)
	return s
}

func oneIf(yes bool) int {
	if yes {
		return 1
	}
	return 0
}
