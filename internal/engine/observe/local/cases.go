package local

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/snapshots"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// maxRecords is how many cases a host reports.
const maxRecords = 20

// savedSnapshot is the file in which a repair of a serving cluster saves its data; see plan.snapshotFirst.
const savedSnapshot = "before.db"

// mirroredCase is what a host's mirror says about a recovery, a repair, or the rollback or cleanup of one.
type mirroredCase struct {
	cluster.CaseRecord
	built cluster.ID
	// movedData is true once a data dir may have been moved aside, and placedData once a new one may be in place.
	movedData, placedData bool
	// keptMembersData is true if the case rebuilt from a member's data, and gave up nothing that this host had.
	keptMembersData bool
	// replacedMember is true if it has replaced a member that lost its data, or had an older state of the quorum's.
	replacedMember bool
	// snapshot is the file in which it has saved the cluster's data on this host before it changed anything, if any.
	snapshot string
	// sourceRevision is the revision that its source is known to reach.
	sourceRevision int64
	// shown has the histories that its diagnosis found to be left behind.
	shown cluster.Known[[]cluster.LeftHistory]
}

// mirroredCases is ordered by name, newest first.
type mirroredCases []mirroredCase

// mirroredCases reads the mirrors on this host, except those of tasks.
func (h localHost) mirroredCases() (all mirroredCases) {
	for _, journal := range h.journals() {
		dir := filepath.Dir(journal)
		head := readPlanHead(filepath.Join(dir, "plan.json"))
		if !slices.Contains([]string{"", "repair", "downgrade"}, head.task) {
			continue
		}
		c := mirroredCase{Name: filepath.Base(dir), Undoes: head.undoes, Repair: head.task != "", keptMembersData: head.source.hasDataOf(h.host)}
		c.replacedMember = head.source.Kind == "quorum" && hadLostData(filepath.Join(dir, "diagnosis.json"), h.host)
		if _, err := os.Stat(filepath.Join(dir, savedSnapshot)); err == nil {
			c.snapshot = filepath.Join(dir, savedSnapshot)
		}
		c.sourceRevision = max(head.source.Revision.Value, head.source.MinRevision)
		lockedFor := transport.LockedFor(filepath.Dir(filepath.Dir(dir)))
		c.Running = lockedFor != "" && (lockedFor == c.Name || lockedFor == c.Undoes)
		lines, _ := os.ReadFile(journal) // an unreadable journal contributes nothing
		for line := range bytes.Lines(lines) {
			c.apply(line)
		}
		if c.placedData {
			readFirstFields(filepath.Join(dir, "facts.json"), "config", map[json.Token]any{"leftBehind": &c.shown})
		}
		all = append(all, c)
	}
	return all
}

// planHead has the first fields of a plan.
type planHead struct {
	task, undoes string
	source       planSource
}

type planSource struct {
	Kind, Host  string
	Revision    cluster.Known[int64]
	MinRevision int64
	Loss        struct{ Revisions cluster.Known[int64] }
}

// hasDataOf reports whether the source is a member's data that is not known to lack anything of a host's.
// If the members had two histories, the operator has given up all but the source's.
func (s planSource) hasDataOf(host string) bool {
	return s.Kind == "survivor" && (s.Host == host || cluster.Equal(s.Loss.Revisions, cluster.Is[int64](0)))
}

func readPlanHead(path string) (head planHead) {
	readFirstFields(path, "source", map[json.Token]any{"task": &head.task, "undoes": &head.undoes, "source": &head.source})
	return head
}

// hadLostData reports whether a diagnosis found that a host's members only lacked data of the quorum. A member that is
// replaced for any other reason may hold wrong data.
func hadLostData(path, host string) bool {
	type member struct {
		Host  string
		State cluster.State
	}
	var members []member
	readFirstFields(path, "members", map[json.Token]any{"members": &members})
	lacking := []cluster.State{cluster.StateLost, cluster.StateDamaged, cluster.StateRemoved, cluster.StateReverted}
	members = slices.DeleteFunc(members, func(m member) bool { return m.Host != host })
	return len(members) > 0 && !slices.ContainsFunc(members, func(m member) bool { return !slices.Contains(lacking, m.State) })
}

// readFirstFields decodes the fields of a JSON document up to the one named last. What follows can take megabytes.
func readFirstFields(path, last string, fields map[json.Token]any) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	defer f.Close()
	d := json.NewDecoder(f)
	for name, err := d.Token(); err == nil && name != last; {
		if name, err = d.Token(); err == nil {
			err = d.Decode(cmp.Or(fields[name], any(new(json.RawMessage))))
		}
	}
}

// apply adds one line of the journal.
func (c *mirroredCase) apply(line []byte) {
	var e struct {
		Seq         int64
		At, After   time.Time
		Event, Step string
		Error       string
		Result      json.RawMessage
	}
	if json.Unmarshal(line, &e) != nil {
		return
	}
	c.Entries, c.Finished = e.Seq, e.Event == "ended" && e.Error == ""
	if e.Event == "began" {
		c.Began = cluster.BeganAt(e.At, e.After)
	}
	kind, _, _ := strings.Cut(e.Step, "@")
	switch kind {
	case "set-aside":
		c.movedData = true
	case "put-in-place":
		c.placedData = true
	case "build-member":
		var built struct {
			ClusterID cluster.ID
			Revision  int64
		}
		if json.Unmarshal(e.Result, &built) == nil && built.ClusterID != 0 {
			c.built, c.BuiltRevision = built.ClusterID, max(c.BuiltRevision, built.Revision)
		}
	}
}

func (all mirroredCases) records() (out []cluster.CaseRecord) {
	for _, c := range all[:min(len(all), maxRecords)] {
		out = append(out, c.CaseRecord)
	}
	return out
}

// builds returns the clusters that the cases have built. One counts as rolled back once its rollback has begun.
func (all mirroredCases) builds() (b cluster.Builds) {
	for _, c := range all {
		if c.built == 0 || slices.Contains(b.Built, c.built) {
			continue
		}
		b.Built = append(b.Built, c.built)
		if slices.ContainsFunc(all, func(o mirroredCase) bool { return cluster.IsRollbackOf(o.Name, c.Name) }) {
			b.RolledBack = append(b.RolledBack, c.built)
		} else {
			b.Shown = append(b.Shown, c.shown.Value...)
		}
	}
	return b
}

// Builds returns the clusters that were built by the cases mirrored on a host.
func Builds(cfg cluster.Config, host string) cluster.Builds {
	here, _ := localHostOf(cfg, host)
	return here.mirroredCases().builds()
}

// builtRevision returns the highest first revision of a cluster that was put in place, and so may have served.
func (all mirroredCases) builtRevision() (highest int64) {
	for _, c := range all {
		if c.placedData {
			highest = max(highest, c.BuiltRevision)
		}
	}
	return highest
}

// hasGivenUpData reports whether a case has restored a backup in place of the members' data, and that still holds.
func (all mirroredCases) hasGivenUpData(c mirroredCase) bool {
	hasRollback := slices.ContainsFunc(all, func(o mirroredCase) bool { return cluster.IsRollbackOf(o.Name, c.Name) })
	return c.BuiltRevision > 0 && c.Finished && !c.keptMembersData && !hasRollback
}

// ranOnCurrentData reports whether the data that a case ran on is still wanted. A later restore gives it up,
// and so does the rollback of the case that had built it.
func (all mirroredCases) ranOnCurrentData(c mirroredCase) bool {
	return !slices.ContainsFunc(all, func(o mirroredCase) bool {
		undoesItsCluster := o.Finished && o.IsRollback() && slices.ContainsFunc(all, func(built mirroredCase) bool {
			return built.Name == o.Undoes && built.placedData && c.Began.After(built.Began)
		})
		return o.Began.After(c.Began) && (undoesItsCluster || all.hasGivenUpData(o))
	})
}

// snapshots returns the files that the cases have saved and that nobody has given up, newest first.
func (all mirroredCases) snapshots() (paths []string) {
	for _, c := range all {
		if c.snapshot != "" && all.ranOnCurrentData(c) {
			paths = append(paths, c.snapshot)
		}
	}
	return paths
}

// leftoversOf returns where the cases may have left data of a member that the operator has not given up: the old and
// the new data dir of an unfinished rebuild, and the old one of a rebuild from the members' own data or of its replacement.
func (all mirroredCases) leftoversOf(m cluster.Member) (out []snapshots.Leftover) {
	add := func(l snapshots.Leftover, paths ...string) {
		for _, l.Path = range paths {
			out = append(out, l)
		}
	}
	for _, c := range all {
		tag := ".salvor-" + c.Name // see plan.dirSwaps
		aside := []string{m.DataDir + tag, filepath.Join(m.DataDir, "member"+tag)}
		if c.replacedMember && c.movedData && c.sourceRevision > 0 && all.ranOnCurrentData(c) {
			add(snapshots.Leftover{Successor: c.sourceRevision}, aside...)
			continue
		}
		rolledBack := slices.ContainsFunc(all, func(o mirroredCase) bool { return o.Finished && cluster.IsRollbackOf(o.Name, c.Name) })
		if all.hasGivenUpData(c) || rolledBack || c.BuiltRevision == 0 {
			continue
		}
		add(snapshots.Leftover{Successor: c.BuiltRevision}, aside...)
		switch built := []string{m.DataDir + tag + ".new", filepath.Join(m.DataDir, tag+".new")}; {
		case c.movedData:
			add(snapshots.Leftover{Successor: c.BuiltRevision, Built: true}, built...)
		case c.keptMembersData && c.sourceRevision > 0: // it matters only once its source is gone
			add(snapshots.Leftover{Successor: c.sourceRevision, Built: true}, built...)
		}
	}
	return out
}

// mayHaveLostData reports whether a data dir is gone or damaged, or has recently started empty.
func mayHaveLostData(disk cluster.Known[cluster.DataDir]) bool {
	d := disk.Value
	startedEmpty := d.Log.Value.FromBootstrap && d.DB.Value.Revision < cluster.YoungClusterLimit
	return disk.OK && (!d.HasWrites() || len(d.Damage) > 0 || startedEmpty)
}
