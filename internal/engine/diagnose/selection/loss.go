package selection

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Loss is the data that a recovery from a candidate would lose. No loss is known if Revisions is
// known and 0. That is certain only if Proven is also true.
type Loss struct {
	// Revisions is the number of acknowledged revisions that would be lost.
	Revisions cluster.Known[int64] `json:"revisions"`
	// Objects is the number of distinct objects that differ.
	Objects cluster.Known[int64] `json:"objects"`
	// Sample lists the first of those objects, up to cluster.MaxChangedObjects.
	Sample []cluster.ChangedObject `json:"sample,omitempty"`
	// UnknownPods lists the pods that run on the hosts but are missing from the data. They show what
	// was deployed later, even if no disk has a record of it.
	UnknownPods []UnknownPod `json:"running,omitempty"`
	// SeparateWrites is the number of writes that members have accepted as single-member clusters.
	// They are moved aside with those members' data, and are not counted in Revisions.
	SeparateWrites int64 `json:"separate,omitempty"`
	// SeparateSQLite is true if a server has run a separate cluster on SQLite. Its writes are moved
	// aside too, but their number is unknown.
	SeparateSQLite bool `json:"separateSQLite,omitempty"`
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

// uncountedLoss is the loss of one of two histories, whose revisions cannot be subtracted.
func uncountedLoss() Loss {
	doubt, unknown := i18n.New("candidate.other-life"), cluster.Unknown[int64]("there are two histories")
	return Loss{Doubt: &doubt, Revisions: unknown, Objects: unknown}
}

// assessLoss compares a survivor with the highest revision that any source has seen. notBest is
// true for every survivor but the first.
func assessLoss(v view.Cluster, c *Candidate, notBest bool) {
	if notBest {
		c.Loss.Objects, c.Loss.Proven = cluster.Unknown[int64]("not compared"), false
	}
	if !c.Revision.OK {
		return
	}
	highest := history.HighestRevision(v)
	if !highest.OK { // no member has a readable db
		highest = history.ConfirmedRevision(v)
	}
	if highest.OK && highest.Value > c.Revision.Value {
		c.Loss.Revisions, c.Loss.Proven = cluster.Is(highest.Value-c.Revision.Value), false
		c.Loss.Objects = cluster.Unknown[int64]("no copy of the lost data is left to compare with")
		return
	}
	if v.HasDBWithoutWAL(v.Member(c.DB)) {
		doubt := i18n.New("candidate.db-without-log", c.DB, c.Member)
		c.Loss.Proven, c.Loss.Doubt = false, &doubt
		return
	}
	if !notBest && !c.Loss.Proven && !c.FromWALOnly() && confirmedByWitness(v, *c) {
		c.Loss.Proven, c.Loss.Doubt = true, nil
	}
}

// maxWitnessLag is how much older than a survivor's last write a witness's record may be, and still
// show the revision at the time of the failure.
const maxWitnessLag = time.Minute

// confirmedByWitness reports whether a witness on another host was recording until the failure and
// saw no revision that the survivor lacks. Both hosts may have failed together, so the witness
// counts only if the other members could not have formed a quorum without them.
func confirmedByWitness(v view.Cluster, c Candidate) bool {
	for _, h := range v.Facts.Hosts {
		if h.Name == c.Host || hasQuorumWithout(v, c.Host, h.Name) {
			continue
		}
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value <= c.Revision.Value && w.At.Add(maxWitnessLag).After(c.At) {
				return true
			}
		}
	}
	return false
}

// hasQuorumWithout reports whether the voters on all other hosts can form a quorum.
func hasQuorumWithout(v view.Cluster, hosts ...string) bool {
	left := v.Voters
	for _, m := range v.Members {
		votes := len(v.MemberList) == 0 || slices.ContainsFunc(v.MemberList, func(e cluster.MemberEntry) bool {
			return !e.Learner && cluster.SharesURL(e.PeerURLs, m.Config.PeerURLs)
		})
		if votes && slices.Contains(hosts, m.Config.Host) {
			left--
		}
	}
	return left >= v.Quorum
}

// fileLoss returns the loss of restoring a file that holds the given revision.
func fileLoss(modified time.Time, revision int64, highest cluster.Known[int64]) Loss {
	return Loss{Since: modified, SinceIsFileTime: true, Revisions: revisionsBehind(revision, highest),
		Objects: cluster.Unknown[int64]("no copy of the lost data is left to compare with")}
}

// revisionsBehind returns how far a revision is below the highest one, if that is known.
func revisionsBehind(revision int64, highest cluster.Known[int64]) cluster.Known[int64] {
	if !highest.OK {
		return cluster.Unknown[int64]("%s", highest.Explain())
	}
	return cluster.Is(max(0, highest.Value-revision))
}

// snapshotLoss returns the loss of restoring a snapshot, with the longest list of changes since it that any member has.
func snapshotLoss(v view.Cluster, s cluster.SnapshotFacts, highest cluster.Known[int64]) Loss {
	l := fileLoss(s.Modified, s.DB.Value.Revision, highest)
	l.Doubt = witnessDoubt(v, highest)
	for _, m := range v.Members {
		for _, ch := range m.Facts.Changes {
			if ch.Since == s.DB.Value.Revision && (!l.Objects.OK || ch.Changed+ch.Deleted > l.Objects.Value) {
				l.Objects, l.Sample = cluster.Is(ch.Changed+ch.Deleted), ch.Objects
			}
		}
	}
	return l
}

// UnknownPod is a pod that runs on a host but is missing from a candidate's data.
type UnknownPod struct {
	// Host is the host whose container runtime runs the pod.
	Host string `json:"host"`
	cluster.RunningPod
}

// PodsMissingFrom returns the running pods that are missing from data. It returns nil if the data's
// objects were not read, or if its pods may be encrypted.
func PodsMissingFrom(v view.Cluster, data cluster.Hazards) []UnknownPod {
	if data.Objects == 0 || len(data.Pods) == 0 && len(data.Encrypted) > 0 {
		return nil
	}
	known := map[string]bool{}
	for _, uids := range data.Pods {
		for _, u := range uids {
			known[u] = true
		}
	}
	var out []UnknownPod
	for _, host := range v.Facts.Hosts {
		if _, node := v.Facts.Config.Node(host.Name); !node || !host.Reached.OK {
			continue // the data's pods were collected only for configured nodes
		}
		for _, p := range host.Node.Pods.Value {
			if !known[p.UID[:min(len(p.UID), 8)]] { // the data records only a prefix of each UID
				out = append(out, UnknownPod{host.Name, p})
			}
		}
	}
	return out
}

// lossOfDisks returns the loss of recovering from the members' disks. No loss is known, and that is
// proven if the complete WALs intersect every possible quorum.
func lossOfDisks(v view.Cluster) Loss {
	completeWALs := history.CountCompleteWALs(v)
	l := Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: completeWALs+v.Quorum > v.Voters}
	if l.Proven {
		return l
	}
	lacksCommittedEntry := func(m view.Member) bool {
		return v.SameLineage(m) && v.IsVoter(m) && m.WALIntact() && !history.WALHasEntry(m, history.LastCommitted(v, m).Position)
	}
	doubt, reverted := i18n.New("candidate.unproven", completeWALs, v.Voters), v.InState(cluster.StateReverted)
	switch {
	case len(reverted) > 0:
		doubt = i18n.New("candidate.reverted", view.Names(reverted))
	case v.Voters == 1:
		doubt = i18n.New("candidate.unproven-single")
	case completeWALs == 0:
		doubt = i18n.New("candidate.unproven-none")
	case slices.ContainsFunc(v.Members, lacksCommittedEntry):
		doubt = i18n.New("candidate.unproven-short", completeWALs, v.Voters)
	}
	l.Doubt = &doubt
	return l
}

// witnessDoubt notes that a loss is counted only up to the last record of any witness. It returns
// nil if there is no such record, or no count.
func witnessDoubt(v view.Cluster, highest cluster.Known[int64]) *i18n.Text {
	var at time.Time
	for _, h := range v.Facts.Hosts {
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.At.After(at) {
				at = w.At
			}
		}
	}
	if !highest.OK || at.IsZero() {
		return nil
	}
	return new(i18n.New("candidate.witnessed", highest.Value, at.UTC().Format(time.RFC3339)))
}
