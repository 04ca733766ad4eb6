package selection

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Loss is the data that a recovery from a candidate would lose. No loss is known if Revisions is
// known and 0. That is certain only if Proven is also true.
type Loss struct {
	// Revisions is the number of revisions that would be lost. Unless Proven is true, it is a lower bound.
	Revisions cluster.Known[int64] `json:"revisions"`
	// PossibleRevisions is Revisions plus the lost WAL entries that may or may not have changed anything.
	// It is absent if there are none. If it is present, --accept-loss must cover it.
	PossibleRevisions int64 `json:"possibleRevisions,omitempty"`
	// Objects is the number of distinct objects that differ. Unless Proven is true, it is a lower bound.
	Objects cluster.Known[int64] `json:"objects"`
	// Sample lists the first of those objects, up to cluster.MaxChangedObjects.
	Sample []cluster.ChangedObject `json:"sample,omitempty"`
	// UnknownPods lists the pods that run on the hosts but are missing from the data. They show what
	// was deployed later, even if no disk has a record of it.
	UnknownPods []UnknownPod `json:"running,omitempty"`
	// OtherHistories lists the conflicting sources with changes by users that this data lacks.
	OtherHistories []OtherHistory `json:"otherHistories,omitempty"`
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

// ToAccept returns the number of revisions that an approval must cover: the most that the remaining
// copies show.
func (l Loss) ToAccept() int64 { return max(l.Revisions.Value, l.PossibleRevisions) }

// WhileServing returns the loss if the cluster accepts more writes before it is stopped.
func (l Loss) WhileServing() Loss {
	if l.Revisions.OK {
		l.discardCount(i18n.Textf("%d {revision|revisions} so far, and the cluster is still accepting writes", l.Revisions.Value))
	}
	l.Objects = cluster.Unknown[int64]("the cluster is still accepting writes")
	return l
}

// discardCount makes the number of revisions unknown, which leaves nothing to be proven.
func (l *Loss) discardCount(why i18n.Text) {
	l.Revisions, l.PossibleRevisions, l.Proven = cluster.Unknown[int64]("%s", why), 0, false
}

// loss counts what a recovery from c would lose, and applies the table of doubts. It is the only
// function that grants a proof or sets Doubt.
func (e *evidence) loss(c Candidate) Loss {
	l := e.count(c)
	l.Proven = e.isProvable(c) && l.NoneKnown()
	for _, row := range e.table {
		if !row.affects.includes(c) {
			continue
		}
		text := row.find(e, c)
		if text.IsZero() {
			continue
		}
		l.Proven = false
		if l.Doubt == nil {
			l.Doubt = &text
		}
		if row.effect.discards(l) {
			l.discardCount(row.whyUnknown)
			l.Objects, l.Sample = l.Revisions, nil
		}
	}
	if c.Kind == FromSnapshot { // a survivor's WAL has newer writes than the db that was inspected
		l.UnknownPods = PodsMissingFrom(e.v, e.v.SnapshotFiles[c.ID].Hazards.Value)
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
