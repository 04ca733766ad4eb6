package selection_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/test/sample"
)

// trial is a model with its diagnosis.
type trial struct {
	*model
	facts     cluster.Facts
	stored    map[string]*entry
	compared  []string
	diagnosis diagnose.Diagnosis
}

// newTrial gathers the facts as a recovery does: it compares what the diagnosis asks for, and fetches the
// backup that it chooses.
func newTrial(seed uint64) trial {
	x := trial{model: newModel(seed)}
	x.facts, x.stored = x.observe()
	if slices.ContainsFunc(x.disks[:], func(d disk) bool { return d.serving }) && x.incident != "wipe" {
		x.facts.Backups = cluster.Known[[]cluster.BackupFacts]{} // the workflow compares the vault with a serving cluster
		maps.DeleteFunc(x.stored, func(id string, _ *entry) bool { return cluster.ParseSource(id).Kind == cluster.SourceVault })
	}
	for x.compare(); x.fetch(); {
		x.compare()
	}
	return x
}

func (x *trial) compare() {
	x.facts.Compared = cluster.Comparisons{}
	x.diagnosis = diagnose.Diagnose(x.facts)
	x.compared = diagnose.SourcesToCompare(x.facts, x.diagnosis)
	var contents []cluster.Known[cluster.Contents]
	for _, id := range x.compared {
		if e := x.dataIn(id); e != nil && !x.oneIn(200) {
			contents = append(contents, cluster.Is(cluster.Contents{Revision: e.revision, Objects: e.objects()}))
		} else {
			contents = append(contents, cluster.Unknown[cluster.Contents]("timed out"))
		}
	}
	if len(contents) > 0 {
		x.facts.Compared = diagnose.Compare(x.facts, x.compared, contents)
		x.diagnosis = diagnose.Diagnose(x.facts)
	}
}

// fetch copies the chosen backup to a host, and reports whether there was one.
func (x *trial) fetch() bool {
	c, _ := x.diagnosis.Chosen()
	e, member := x.stored[c.ID], 0
	if c.Kind != selection.FromVault || x.stored["snapshot:nas:/fetched/"+c.ID] != nil {
		return false
	}
	for i, h := range x.facts.Hosts {
		if h.Name == diagnose.HostOfLogWithoutDB(x.facts) {
			member = i
		}
	}
	s, host := x.observeSnapshot(e, member), &x.facts.Hosts[len(x.facts.Hosts)-1]
	s.Path, s.SHA256, s.Origin = "/fetched/"+c.ID, c.SHA256, cluster.SnapshotOrigin{Source: c.ID, At: e.at, Replayed: c.LastIndex > 0}
	host.Snapshots, x.stored["snapshot:nas:"+s.Path] = append(host.Snapshots, s), e
	return true
}

func (x trial) String() string {
	text := fmt.Sprint("compared ", x.facts.Compared.Sources)
	for _, c := range x.diagnosis.Candidates {
		text += fmt.Sprintf("\n%s: %s, db of %q, revision %d: %s", c.ID, c.Integrity, c.DB, c.Reached(), c.Why)
	}
	return text
}

func (x trial) disk(member string) disk {
	for i, d := range x.disks {
		if memberName(i) == member {
			return d
		}
	}
	return disk{}
}

// replay returns the data of a WAL that is replayed on a db, or on nothing. It returns nil if they do not fit.
func replay(d disk, db *entry) *entry {
	switch {
	case db.includes(d.wal):
		return db
	case db == nil && d.purged+d.wal.restored == 0, db != nil && d.wal.includes(db) && db.index >= d.purged && db.restored == d.wal.restored:
		return d.wal
	}
	return nil
}

// dataIn returns the data of a stored source, or of a member's own files.
func (x trial) dataIn(id string) *entry {
	d := x.disk(cluster.ParseSource(id).Name)
	if d.isPartlyUnread() && !d.serving || x.isUnread(id) {
		return nil
	}
	if d.db != nil && (d.has(cluster.DamageOtherLog) || d.wal == nil) {
		return d.db
	}
	return cmp.Or(x.stored[id], replay(d, d.db), d.db)
}

// isUnread reports whether a stored source is the snapshot file that cannot be read.
func (x trial) isUnread(id string) bool {
	return x.unreadSnapshot != nil && id == fmt.Sprintf("snapshot:nas:/b/%d.db", x.unreadSnapshot.id)
}

// result returns the data that a recovery from c would really produce.
func (x trial) result(c selection.Candidate) *entry {
	switch d := x.disk(c.Member); {
	case c.Stored():
		return x.stored[c.ID]
	case c.Kind == selection.FromPages:
		return d.db
	case c.Kind != selection.FromSurvivor:
		return d.wal
	case c.Base != nil:
		return replay(d, x.stored[view.SnapshotID(c.Base.Host, c.Base.Path)])
	default:
		return replay(d, x.disk(c.DB).db)
	}
}

// lacking counts the writes among all that data lacks, and those of them that were acknowledged.
func lacking(data *entry, all []*entry) (written, acknowledged int64) {
	for _, e := range all {
		if e.key != "" && !data.includes(e) {
			written++
			if e.acknowledged {
				acknowledged++
			}
		}
	}
	return written, acknowledged
}

// owed returns the writes that "nothing is lost" promises to keep. Without an incident those are all.
// An incident can destroy writes without a trace, so then only those count that a readable copy still has.
func (x trial) owed(data *entry) (all []*entry) {
	if x.isGivenUpFork(data) {
		return slices.DeleteFunc(slices.Clone(x.entries), func(w *entry) bool { return !w.byUser || x.incident != "" })
	}
	if x.incident == "" {
		return x.entries
	}
	var copies []*entry
	for _, d := range x.disks {
		copies = append(copies, d.readable().commit, d.readable().db)
	}
	serving := slices.ContainsFunc(x.disks[:], func(d disk) bool { return d.serving })
	for id, e := range x.stored {
		// A serving cluster keeps its data, and is compared only with the files that are ahead of it.
		isLogEnd := id == "vault:newest@end" && e.clusterID == data.clusterID
		if !x.isUnread(id) && !x.wasGivenUp(e, data) && (!serving || e.revision > data.revision) && (isLogEnd || !isOldBackup(id, e, data)) {
			copies = append(copies, e)
		}
	}
	for _, e := range copies {
		if e == nil || e.uid != data.uid && e.uid != "original" {
			continue
		}
		// A renewal of a Lease in another history cannot be told from one that was overwritten since.
		isAhead := e.revision > data.revision
		all = append(all, slices.DeleteFunc(e.path(), func(w *entry) bool { return !w.byUser && !isAhead })...)
	}
	return all
}

// isGivenUpFork reports whether data is the outlived copy of this cluster. The cluster has passed it by renewing
// Leases, which cannot be told from renewals that the copy has too.
func (x trial) isGivenUpFork(data *entry) bool { return data == x.outlived && data.uid == "original" }

// isOldBackup reports whether data has passed a backup in the vault, in revision and in time. Such a backup
// is not downloaded, and stays where it is.
func isOldBackup(id string, e, data *entry) bool {
	return cluster.ParseSource(id).Kind == cluster.SourceVault && e.revision <= data.revision && e.at.Before(data.at)
}

// wasGivenUp reports whether a restore with a revision bump has ended the history of a stored copy. Once the
// restored cluster has passed that copy's writes, or its WAL no longer shows the restore, the copy is an old backup.
func (x trial) wasGivenUp(e, data *entry) bool {
	showsRestore := slices.ContainsFunc(x.disks[:], func(d disk) bool { return d.wal != nil && d.wal.restored > 0 && d.purged == 0 })
	return cluster.OneBumpBehind(data.revision, e.revision) && (!showsRestore || !cluster.HiddenByBump(data.revision, e.revision))
}

// visiblyLost returns the most acknowledged writes that data lacks, and that one intact disk, file or witness shows.
func (x trial) visiblyLost(data *entry) (most int64) {
	var copies []*entry
	for _, d := range x.disks {
		if d.damage == nil && !d.isPartlyUnread() {
			copies = append(copies, d.wal)
		}
	}
	for id, e := range x.stored {
		if !x.isUnread(id) && id != "vault:newest@end" { // only a replay shows the revision of the shipped log
			copies = append(copies, e)
		}
	}
	if !x.disks[1].unreachable {
		copies = append(copies, x.witnessed)
	}
	for _, e := range copies {
		writes := slices.DeleteFunc(e.path(), func(w *entry) bool { return !w.byUser && x.isGivenUpFork(data) })
		_, lost := lacking(data, writes)
		most = max(most, lost)
	}
	return most
}

// lostAcknowledged returns how many of the writes that a recovery owes are missing from data.
func (x trial) lostAcknowledged(data *entry) int64 {
	once := map[*entry]bool{} // several copies have the same write
	for _, e := range x.owed(data) {
		once[e] = true
	}
	_, lost := lacking(data, slices.Collect(maps.Keys(once)))
	return lost
}

// falseStatement returns the first untrue statement about the loss of a usable source, or "".
func (x trial) falseStatement(candidates []selection.Candidate) string {
	for _, c := range candidates {
		if c.Integrity == selection.Unusable || c.NeedsPageRecovery {
			continue
		}
		data := x.result(c)
		written, _ := lacking(data, x.entries)
		switch {
		case data != nil && c.Revision.OK && c.Revision.Value != data.revision:
			return fmt.Sprintf("a revision is not exact: %s claims %d, and has %v", c.ID, c.Revision.Value, data)
		case c.Loss.Revisions.Value > written:
			return fmt.Sprintf("the count is no lower bound: %s claims %d, and loses %d", c.ID, c.Loss.Revisions.Value, written)
		case x.incident == "" && data != nil && c.Loss.Revisions.OK && c.Loss.ToAccept() < x.visiblyLost(data):
			return fmt.Sprintf("a loss is understated: %s asks for %d", c.ID, c.Loss.ToAccept())
		case data != nil && c.Loss.HasLimit() && c.Loss.ToAccept() < x.lostAcknowledged(data):
			return fmt.Sprintf("the count is no upper bound: %s claims %d", c.ID, c.Loss.ToAccept())
		case !c.Loss.Proven:
		case data == nil || x.disk(c.Member).rotten:
			return "corrupt data is proven complete: " + c.ID
		default:
			if x.lostAcknowledged(data) > 0 {
				return fmt.Sprintf("a proof is false: %s lacks acknowledged writes", c.ID)
			}
		}
	}
	return ""
}

// worseChoice describes data with more user writes than a source that is used without being named, or returns "".
func (x trial) worseChoice() string {
	c, _ := x.diagnosis.Chosen()
	if named := x.diagnosis.Step.Source; named != "" && named != c.ID && c.ID != "" {
		return fmt.Sprintf("the screen marks another source: %s, but the next command is %s", c.ID, x.diagnosis.Next)
	}
	if !c.IsDefault() || x.diagnosis.Scenario == diagnose.Unreachable {
		return ""
	}
	kept, rivals := x.result(c), map[string]*entry{}
	if kept == nil {
		return "" // the salvage compares the db with the WAL, and stops
	}
	if c.Kind != selection.FromQuorum {
		maps.Copy(rivals, x.stored)
		maps.DeleteFunc(rivals, func(id string, e *entry) bool {
			isHidden := x.isUnread(id) && x.incident != "" // its file time does not show that it has another history
			return isHidden || x.wasGivenUp(e, kept) || isOldBackup(id, e, kept)
		})
	}
	for i, d := range x.disks {
		if x.incident != "" {
			d = d.readable()
		}
		rivals["the db of "+memberName(i)] = d.db
		if d.wal != nil && !d.has(cluster.DamageOtherLog) {
			rivals[memberName(i)] = cmp.Or(replay(d, d.db), replay(d, nil))
		}
		for j, other := range x.disks {
			if x.incident == "" { // with one history, every pair of a WAL and a db counts
				rivals[memberName(i)+" on the db of "+memberName(j)] = replay(d, other.db)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(rivals)) {
		if rivals[name].userWrites() > kept.userWrites() {
			return fmt.Sprintf("more user writes are left: %s has %v, but %s has %v", c.ID, kept, name, rivals[name])
		}
	}
	return ""
}

// revivedPast describes a long outlived copy that is recommended or a rival, or returns "". It takes
// a readable backup to show that the copy is outlived.
func (x trial) revivedPast() string {
	hasLaterBackup := false
	for id, e := range x.stored {
		isBackup := cluster.ParseSource(id).Kind != cluster.SourceCopy && !x.isUnread(id)
		hasLaterBackup = hasLaterBackup || isBackup && e != x.outlived && e.uid == "original"
	}
	for _, c := range x.diagnosis.Candidates {
		switch {
		case x.outlived == nil || x.stored[c.ID] != x.outlived || !hasLaterBackup:
		case c.Chosen:
			return "an outlived copy is recommended: " + c.ID
		case c.Rival:
			return "an outlived copy is a rival: " + c.ID
		}
	}
	return ""
}

// TestNoPromiseIsFalse generates histories with a known truth. Every count must be a lower bound, "nothing
// is lost" must be true, and a source that is used without being named must keep the most user writes.
// A copy that was given up months ago must not be offered.
func TestNoPromiseIsFalse(t *testing.T) {
	t.Parallel()
	runs, proofs, unforked, named, failures := sample.Size(500, 100_000), 0, 0, 0, map[string]int{}
	for seed := range runs {
		x := newTrial(uint64(seed))
		c, _ := x.diagnosis.Chosen()
		if c.Loss.None() {
			proofs++
		}
		if x.incident == "" && !slices.ContainsFunc(x.disks[:], disk.isPartlyUnread) {
			if unforked++; c.NeedsName {
				named++
			}
		}
		problem := cmp.Or(x.falseStatement(x.diagnosis.Candidates), x.worseChoice(), x.revivedPast())
		if problem == "" {
			continue
		}
		kind, _, _ := strings.Cut(problem, ":")
		kind = fmt.Sprintf("%s, %s, %s", x.incident, x.diagnosis.Scenario, kind)
		if failures[kind]++; failures[kind] == 1 {
			t.Errorf("seed %d, incident %q, %s: %s\n%v\n%v", seed, x.incident, x.diagnosis.Scenario, problem, x.model, x)
		}
	}
	t.Logf("%d histories: %d proofs; %d of %d without a fork or an unread data dir need the source to be named", runs, proofs, named, unforked)
	if len(failures) > 0 || proofs < runs/10 || named*50 > unforked {
		t.Errorf("want at least %d proofs, and at most 2%% named; failures: %v", runs/10, failures)
	}
}
