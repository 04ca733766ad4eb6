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
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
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

func newTrial(seed uint64) trial {
	x := trial{model: newModel(seed)}
	x.facts, x.stored = x.observe()
	x.diagnosis = diagnose.Diagnose(x.facts)
	x.compared = diagnose.SourcesToCompare(x.facts, x.diagnosis)
	var objects []cluster.Known[cluster.ObjectDigests]
	for _, id := range x.compared {
		objects = append(objects, cluster.Is(x.dataIn(id).objects()))
	}
	if len(objects) > 0 {
		x.facts.Compared = diagnose.Compare(x.facts, x.compared, objects)
		x.diagnosis = diagnose.Diagnose(x.facts)
	}
	return x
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
	case db == nil && d.purged+d.wal.restored == 0, db != nil && d.wal.includes(db) && db.index >= d.purged:
		return d.wal
	}
	return nil
}

// dataIn returns the data of a stored source, or of a member's own files.
func (x trial) dataIn(id string) *entry {
	d := x.disk(cluster.ParseSource(id).Name)
	return cmp.Or(x.stored[id], replay(d, d.db))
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
// An incident can destroy writes without a trace, so then only those count that a copy still shows.
func (x trial) owed(data *entry) (all []*entry) {
	if x.incident == "" {
		return x.entries
	}
	allMixed := !slices.ContainsFunc(x.disks[:], func(d disk) bool { return !d.has(cluster.DamageOtherLog) })
	for _, d := range x.disks {
		all = append(all, d.commit.path()...)
		// A db without its own WAL is like any other file.
		withWAL := d.wal != nil && !d.has(cluster.DamageOtherLog)
		if d.db != nil && (withWAL || allMixed || d.db.revision > data.revision) {
			all = append(all, d.db.path()...)
		}
	}
	serving := slices.ContainsFunc(x.disks[:], func(d disk) bool { return d.serving })
	for id, e := range x.stored {
		kind := cluster.ParseSource(id).Kind
		// The workflow decides whether the vault is ahead of a serving or restored cluster.
		leftToWorkflow := kind == cluster.SourceVault && (serving || e.clusterID != data.clusterID)
		// Once the cluster has passed a file's revision, only a WAL can show that it is no ordinary backup.
		contradictsWAL := kind == cluster.SourceSnapshot && !serving && x.incident == "revert" && x.isInWAL(data, e.index)
		hiddenByBump := kind == cluster.SourceCopy && x.incident == "bumped restore" && e.revision > data.revision%cluster.RevisionBump+1
		if visible := e.revision > data.revision || contradictsWAL || hiddenByBump; visible && !leftToWorkflow {
			all = append(all, e.path()...)
		}
	}
	return all
}

func (x trial) isInWAL(data *entry, index uint64) bool {
	return slices.ContainsFunc(x.disks[:], func(d disk) bool {
		return d.wal != nil && data.includes(d.wal) && d.purged+1 < index && index <= d.commit.index
	})
}

// lostFromIntactDisks returns the most acknowledged writes that one intact disk has and data lacks.
func (x trial) lostFromIntactDisks(data *entry) (most int64) {
	for _, d := range x.disks {
		if _, lost := lacking(data, d.wal.path()); d.damage == nil {
			most = max(most, lost)
		}
	}
	return most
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
		case c.Loss.Revisions.Value > written:
			return fmt.Sprintf("the count is no lower bound: %s claims %d, and loses %d", c.ID, c.Loss.Revisions.Value, written)
		case x.incident == "" && c.Loss.Revisions.Value > 0 && c.Loss.ToAccept() < x.lostFromIntactDisks(data):
			return fmt.Sprintf("an approval covers too little: %s asks for %d", c.ID, c.Loss.ToAccept())
		case !c.Loss.Proven:
		case data == nil || x.disk(c.Member).rotten:
			return "corrupt data is proven complete: " + c.ID
		default:
			if _, lost := lacking(data, x.owed(data)); lost > 0 {
				return fmt.Sprintf("a proof is false: %s lacks acknowledged writes", c.ID)
			}
		}
	}
	return ""
}

// recommended returns the source that the next command names, or else the chosen one.
func (x trial) recommended() (selection.Candidate, bool) {
	named := func(c selection.Candidate) bool { return slices.Contains(strings.Fields(x.diagnosis.Next), c.ID) }
	if c, ok := selection.First(x.diagnosis.Candidates, named); ok {
		return c, true
	}
	return x.diagnosis.Chosen()
}

// wrongChoice describes data with more user writes than the recommended source, or returns "".
func (x trial) wrongChoice() string {
	c, ok := x.recommended()
	if !ok || c.NeedsPageRecovery || x.diagnosis.Scenario == diagnose.Unreachable {
		return ""
	}
	marked, isMarked := selection.Chosen(x.diagnosis.DisplayedCandidates())
	if isMarked && marked.ID != c.ID && strings.HasPrefix(x.diagnosis.Next, "salvor restore") {
		return fmt.Sprintf("the screen marks another source: %s, but the next command is %s", marked.ID, x.diagnosis.Next)
	}
	kept, rivals := x.result(c), map[string]*entry{}
	for _, id := range x.compared {
		if d := x.disk(cluster.ParseSource(id).Name); d.damage == nil || x.diagnosis.Scenario == diagnose.Rewound {
			rivals[id] = x.dataIn(id)
		}
	}
	for i, d := range x.disks {
		if d.damage == nil {
			rivals[memberName(i)] = d.commit
		}
	}
	if x.incident == "" { // with one history, every backup and every pair of a WAL and a db counts
		maps.Copy(rivals, x.stored)
		for i, d := range x.disks {
			rivals[memberName(i)+" without a db"] = replay(d, nil)
			for j, other := range x.disks {
				rivals[memberName(i)+" on the db of "+memberName(j)] = replay(d, other.db)
			}
		}
		if kept == nil || (c.LastIndex > 0 && c.LastIndex != kept.index) {
			return fmt.Sprintf("the source does not reach its entry: %s claims %d, and has %v", c.ID, c.LastIndex, kept)
		}
	}
	if x.incident != "" && c.Stored() && !slices.Contains(x.compared, c.ID) {
		// Its objects were not read, so it cannot be ranked against a fork. No copy may continue it, though.
		maps.Copy(rivals, x.stored)
		maps.DeleteFunc(rivals, func(_ string, e *entry) bool { return !e.includes(kept) })
	}
	for _, name := range slices.Sorted(maps.Keys(rivals)) {
		if rivals[name].userWrites() > kept.userWrites() {
			return fmt.Sprintf("more user writes are left: %s has %v, but %s has %v", c.ID, kept, name, rivals[name])
		}
	}
	return ""
}

// seeds is the number of histories in a normal run.
const seeds = 2000

// TestNoPromiseIsFalse generates histories with a known truth. The recommended source must keep the most
// user writes, every count must be a lower bound, and "nothing is lost" must be true.
func TestNoPromiseIsFalse(t *testing.T) {
	t.Parallel()
	runs, proofs, failures := uint64(seeds), uint64(0), map[string]int{}
	if sample.Exhaustive() {
		runs *= 5
	}
	for seed := range runs {
		x := newTrial(seed)
		if c, _ := x.recommended(); c.Loss.None() {
			proofs++
		}
		problem := cmp.Or(x.falseStatement(x.diagnosis.Candidates), x.wrongChoice())
		if problem == "" {
			continue
		}
		kind, _, _ := strings.Cut(problem, ":")
		kind = fmt.Sprintf("%s, %s, %s", x.incident, x.diagnosis.Scenario, kind)
		if failures[kind]++; failures[kind] <= 2 {
			t.Errorf("seed %d, incident %q, %s: %s\n%v", seed, x.incident, x.diagnosis.Scenario, problem, x.model)
		}
	}
	if len(failures) > 0 || proofs < runs/10 {
		t.Errorf("got %d proofs, want at least %d; failures: %v", proofs, runs/10, failures)
	}
}

// These histories are too rare to be among the seeds of a normal run.
func TestRareHistories(t *testing.T) {
	t.Parallel()
	for name, rare := range map[string][]uint64{
		"the old member's WAL is purged":         {3065, 8646},
		"the forced member has lost its db":      {8374, 9540},
		"a moved-aside copy has more changes":    {4355, 5199, 7493, 8581},
		"a db without a WAL has reused the term": {2174},
		"a snapshot has more than such a db":     {4287, 5210, 7261},
		// In these, entries that change no key make a survivor's revision look higher than the copy's.
		"a snapshot is ahead of an estimate":     {1124839, 1183586},
		"a backup is ahead of an estimate":       {1090944, 1145963},
		"a db is ahead of an estimate":           {1091244, 1333860},
		"a db of a fork is ahead of an estimate": {1048579, 1048596},
		"a db of a fork ends within the WAL":     {1049008, 1058877},
		"a forked log is ahead of an estimate":   {1076286},
		"the loss is counted from an estimate":   {1048883, 1052869},
	} {
		for _, seed := range rare {
			x := newTrial(seed)
			if problem := cmp.Or(x.falseStatement(x.diagnosis.Candidates), x.wrongChoice()); problem != "" {
				t.Errorf("%s, seed %d: %s\n%v", name, seed, problem, x.model)
			}
		}
	}
}

// Without any one of the rows that can cancel a proof, TestNoPromiseIsFalse fails.
func TestEveryDoubtIsNeeded(t *testing.T) {
	t.Parallel()
	unneeded := selection.DoubtsAboutProofs()
	for seed := uint64(0); seed < seeds && len(unneeded) > 0; seed++ {
		x := newTrial(seed)
		v, conflicts := view.New(x.facts), rules.ConflictsIn(x.diagnosis.Findings)
		history.MarkReverted(&v)
		history.MarkStartBlockers(&v)
		if x.falseStatement(selection.Select(v, conflicts)) == "" {
			unneeded = slices.DeleteFunc(unneeded, func(row string) bool { return x.falseStatement(selection.SelectWithout(v, conflicts, row)) != "" })
		}
	}
	for _, row := range unneeded {
		t.Errorf("no statement becomes false without this row; extend the model, or delete the row: %s", row)
	}
}
