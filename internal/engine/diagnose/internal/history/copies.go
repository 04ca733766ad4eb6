package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// DirCopy is a data dir that an operator has copied or moved aside.
type DirCopy struct {
	cluster.CopyFacts
	ID, Host string
	// Refusal explains why the copy cannot be restored. It is zero if the copy is usable.
	Refusal i18n.Text
	// Revision and End are what a usable copy reaches when its WAL is replayed.
	Revision int64
	End      view.Position
}

// DirCopies returns the copied data dirs on all hosts, usable or not.
func DirCopies(v view.Cluster) (out []DirCopy) {
	for _, h := range v.Facts.Hosts {
		for _, f := range h.Copies {
			c := DirCopy{CopyFacts: f, ID: cluster.Source{Kind: cluster.SourceCopy, Host: h.Name, Name: f.Path}.String(), Host: h.Name, Refusal: whyUnusable(v, f)}
			c.Revision, c.End = reachOf(f)
			out = append(out, c)
		}
	}
	return slices.DeleteFunc(slices.Clone(out), func(c DirCopy) bool { return isOutlived(v, c, out) })
}

// reachOf returns what a copy reaches when its WAL is replayed. Without a db, it reaches nothing.
func reachOf(f cluster.CopyFacts) (revision int64, end view.Position) {
	db, hasDB := view.DBOf(f.Disk)
	log, hasLog := view.LogOf(f.Disk)
	switch {
	case !hasDB:
		return 0, view.Position{}
	case !hasLog || f.WAL() == "":
		return db.Revision, view.Position{Term: db.Term, Index: db.ConsistentIndex}
	}
	return db.Revision + min(log.RevisionsBeyondDB, int64(log.ReachIndex-db.ConsistentIndex)), view.Position{Term: log.ReachTerm, Index: log.ReachIndex}
}

// isOutlived reports whether a case has left a copy behind, and data of the cluster that this case built
// still exists. That data has everything in the copy that the operator has not given up.
func isOutlived(v view.Cluster, c DirCopy, all []DirCopy) bool {
	if c.Successor == 0 {
		return false
	}
	if neverUsed := c.Revision >= c.Successor; neverUsed && v.QuorumServing && len(v.Replaced()) == 0 {
		return true // the cluster has gone on without it
	}
	var revisions []int64
	for _, m := range v.Members {
		if r, known := m.Revision().Get(); known && m.UsableDB() {
			revisions = append(revisions, r)
		} else if live, responds := m.Facts.Live.Get(); responds {
			revisions = append(revisions, live.Revision)
		}
	}
	for _, s := range v.SnapshotFiles {
		if r, isOwn := v.OwnRevisionIn(s); isOwn && len(s.Damage) == 0 && s.Trailer != cluster.TrailerWrong {
			revisions = append(revisions, r)
		}
	}
	for _, b := range v.ListedBackups() {
		if !b.Foreign && !b.Failed {
			revisions = append(revisions, b.Revision)
		}
	}
	for _, other := range all {
		if other.Refusal.IsZero() && other.Revision > c.Revision {
			revisions = append(revisions, other.Revision)
		}
	}
	return slices.ContainsFunc(revisions, func(r int64) bool { return r >= c.Successor })
}

// whyUnusable explains why a copy cannot be restored, or returns the zero Text. A damaged WAL is no
// obstacle, because it is replayed up to the damage.
func whyUnusable(v view.Cluster, f cluster.CopyFacts) i18n.Text {
	d, read := f.Disk.Get()
	if !read {
		return UnreadText(f.Disk.Explain())
	}
	db, hasDB := d.DB.Get()
	switch dbDamage := slices.IndexFunc(d.Damage, view.AffectsDB); {
	case dbDamage >= 0:
		return brokenCopyText(d.Damage[dbDamage].Explain())
	case !hasDB:
		return brokenCopyText(d.DB.Explain())
	case !v.OfThisCluster(db.Members) && !isDefaultMemberList(db.Members):
		return OtherClusterText()
	}
	return i18n.Text{}
}

// isDefaultMemberList reports whether a member list is etcdutl's default, which says
// nothing about the cluster that the data came from.
func isDefaultMemberList(list []cluster.MemberEntry) bool {
	return len(list) == 1 && list[0].Name == "default" && slices.Equal(list[0].PeerURLs, []string{"http://localhost:2380"})
}

// newerData is a copy outside the members' data dirs that has writes which the members lack.
type newerData struct {
	ID       string
	Revision int64
	// Uncertain is how many of those revisions are WAL entries that may have changed nothing.
	Uncertain int64
	// DamagedCopyIndex is the last committed index in the copy. It is set only if the copy's db is damaged.
	DamagedCopyIndex uint64
}

// NewerDataThan returns the copied data dir or stray snapshot that is furthest ahead of revision.
// index is the members' last raft index.
func NewerDataThan(v view.Cluster, revision int64, index uint64) (newerData, bool) {
	best, copies := newerData{Revision: revision}, DirCopies(v)
	for _, h := range v.Facts.Hosts {
		for _, c := range copies {
			db, hasDB := view.DBOf(c.Disk)
			log, hasLog := view.LogOf(c.Disk)
			if c.Host != h.Name || !hasDB || !c.Refusal.IsZero() {
				continue
			}
			// Uncommitted entries at the end of the copy's WAL may never have been acknowledged.
			committedMore := db.Revision > revision || hasLog && log.Commit > index
			if c.Revision > best.Revision && committedMore {
				best = newerData{ID: c.ID, Revision: c.Revision}
				if !hasLog || !log.Exact {
					best.Uncertain = c.Revision - db.Revision
				}
			}
		}
		for _, s := range h.Snapshots {
			if r, isOwn := v.OwnRevisionIn(s); isOwn && s.Stray && r > best.Revision {
				best = newerData{ID: view.SnapshotID(h.Name, s.Path), Revision: r}
			}
		}
	}
	if best.ID == "" {
		best = newerDamagedCopy(v, revision, index)
	}
	return best, best.ID != ""
}

// newerDamagedCopy is like NewerDataThan for copies with a damaged db, which is the most common
// reason to move a data dir aside.
func newerDamagedCopy(v view.Cluster, revision int64, index uint64) (best newerData) {
	for _, c := range DirCopies(v) {
		further, mayBeOurs, lastCommitted := false, true, uint64(0)
		if db, read := view.DBOf(c.Disk); read {
			further, mayBeOurs, lastCommitted = db.Revision > revision, v.OfThisCluster(db.Members), db.ConsistentIndex
		}
		if log, read := view.LogOf(c.Disk); read {
			// A restore restarts the raft index, so indexes are comparable only with a bootstrap WAL.
			higherCommit := HasBootstrapWAL(v) && log.Commit > index
			further, lastCommitted = further || higherCommit, max(lastCommitted, log.Commit)
		}
		if !c.Refusal.IsZero() && further && mayBeOurs && lastCommitted > best.DamagedCopyIndex {
			best = newerData{ID: c.ID, DamagedCopyIndex: lastCommitted}
		}
	}
	return best
}

// HasBootstrapWAL reports whether a member's WAL goes back to the bootstrap of an empty cluster.
func HasBootstrapWAL(v view.Cluster) bool {
	return slices.ContainsFunc(v.Members, func(m view.Member) bool { return v.SameLineage(m) && m.WALShowsBootstrap() })
}

// JustBootstrapped reports whether the cluster has just started empty. The kubelet causes this as
// soon as an operator moves a data dir away.
func JustBootstrapped(v view.Cluster) bool {
	return HasBootstrapWAL(v) && OwnRevision(v) < cluster.YoungClusterLimit
}

// HostsWithUnreadCopies returns the hosts with a copied data dir that could not be read, if the
// cluster has just started empty.
func HostsWithUnreadCopies(v view.Cluster) (hosts []string) {
	for _, h := range v.Facts.Hosts {
		if slices.ContainsFunc(h.Copies, isUnread) && JustBootstrapped(v) {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts
}

// isUnread reports whether nothing shows how far a copy reaches, although its db may be intact.
func isUnread(c cluster.CopyFacts) bool {
	d, read := c.Disk.Get()
	if !read {
		return true
	}
	return d.State == cluster.DirData && !d.DB.OK && !d.Log.OK && !slices.ContainsFunc(d.Damage, view.AffectsDB)
}

// WasRecreated reports whether the cluster has just started empty, or was restored by hand.
func WasRecreated(v view.Cluster) bool { return JustBootstrapped(v) || RestoredByHand(v) }

// DataBeforeRecreation returns the newer data that a recreated cluster has left behind. own is the
// revision that the cluster has reached.
func DataBeforeRecreation(v view.Cluster, own int64) (newerData, bool) {
	mayHaveAdvanced := v.QuorumServing && !v.Facts.AskedLast // it was queried before the copies were read
	if !WasRecreated(v) || mayHaveAdvanced {
		return newerData{}, false
	}
	lastIndex := uint64(0)
	for _, m := range v.Members {
		if log, read := m.Log(); read && v.SameLineage(m) {
			lastIndex = max(lastIndex, log.LastIndex)
			if live, responds := m.Facts.Live.Get(); responds {
				lastIndex = max(lastIndex, live.Index)
			}
		}
	}
	return NewerDataThan(v, own, lastIndex)
}

// CopiesAsMembers returns each usable copied data dir as a member, named by its candidate ID.
func CopiesAsMembers(v view.Cluster) (out []view.Member) {
	for _, c := range DirCopies(v) {
		if c.Refusal.IsZero() {
			out = append(out, view.Member{Config: cluster.Member{Name: c.ID}, Facts: cluster.MemberFacts{Disk: c.Disk}})
		}
	}
	return out
}

// UnreadText says that a copy of the data could not be read.
func UnreadText(why i18n.Text) i18n.Text {
	return i18n.New("candidate.unread", "It could not be read (%s), so its contents are unknown.", why)
}

// OtherClusterText says that a copy of the data belongs to another cluster.
func OtherClusterText() i18n.Text {
	return i18n.New("candidate.other-cluster", "unusable: its member list has no member of this cluster")
}

func brokenCopyText(why i18n.Text) i18n.Text {
	return i18n.New("candidate.copy-broken",
		"unusable: the db of this copied data dir cannot be read (%s); `salvor snapshot salvage --last-resort` recovers its readable pages", why)
}
