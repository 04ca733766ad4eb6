package backup

import (
	"cmp"
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/collect"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// Lineage is the backups whose history a cluster should continue. It finds the histories that the cluster
// has left behind without Salvor. See "A history that went back" in docs/design/backups.md.
type Lineage struct {
	listing Listing
	home    retention.Home
	// last is the latest backup that was compared with its own predecessors. It is zero if there is none,
	// or if Salvor has rebuilt the cluster since.
	last catalog.Manifest
	// backups has the cluster's trusted backups, latest first.
	backups []catalog.Entry
}

// Lineage returns the lineage of the cluster that home describes.
func (l Listing) Lineage(home retention.Home, builds cluster.Builds) Lineage {
	isIn := func(ids []cluster.ID, id string) bool {
		return slices.ContainsFunc(ids, func(one cluster.ID) bool { return one.String() == id })
	}
	origins, uid := l.origins(home), l.Identity(home, false).KubeSystemUID
	own := slices.DeleteFunc(slices.Clone(l.entries), func(e catalog.Entry) bool {
		c, origin := e.Manifest.Cluster, origins[e.Manifest.ID]
		// Only a journal tells a rollback from disks that were reverted to before a restore.
		isOtherCluster := origin == retention.Foreign || origin == retention.Contested || isIn(builds.RolledBack, c.ID)
		isReplacement := uid != "" && c.KubeSystemUID != uid
		return e.Trust != catalog.TrustConfigured || isReplacement || isOtherCluster && c.ID != home.ClusterID
	})
	slices.SortStableFunc(own, func(a, b catalog.Entry) int { return b.Manifest.Order().Compare(a.Manifest.Order()) })
	g := Lineage{listing: l, home: home, backups: own}
	if approved := isIn(builds.Built, home.ClusterID) && !g.isBackedUp(); !approved {
		g.last, _ = retention.LastCompared(own)
	}
	return g
}

// isBackedUp reports whether a compared backup has the cluster's etcd cluster ID.
func (g Lineage) isBackedUp() bool {
	return slices.ContainsFunc(g.backups, func(e catalog.Entry) bool { return e.Manifest.Compared() && e.Manifest.Cluster.ID == g.home.ClusterID })
}

// ranHere reports whether the last backup is from the cluster's hosts, or may be. If not, the cluster may
// be a rehearsal.
func (g Lineage) ranHere() bool {
	peers := g.last.PeerURLs()
	return g.last.Cluster.ID == g.home.ClusterID || len(peers) == 0 || cluster.SharesURL(peers, g.home.PeerURLs)
}

// Recorded returns the histories that earlier backups have found to be left behind.
func (g Lineage) Recorded() []cluster.LeftHistory {
	if !g.ranHere() {
		return nil
	}
	return slices.Clone(g.last.History.LeftBehind)
}

// Compare returns Recorded, and the vault's latest history if a serving member does not continue it. After an
// error it returns only the former.
func (g Lineage) Compare(ctx context.Context, host *rpc.Host, cfg cluster.Config, member cluster.MemberFacts) ([]cluster.LeftHistory, error) {
	uid := member.Live.Value.KubeSystemUID.Value
	if !g.isComparableWith(uid) {
		return g.Recorded(), nil
	}
	end := g.end(ctx)
	// A copy on other hosts has taken the original's place only if the original had stopped by then.
	if isSuccessor := uid != "" && end.Until.Before(member.Process.Value.Since); !g.ranHere() && !isSuccessor {
		return nil, nil
	}
	t, err := traceMember(ctx, host, cfg, member.Name, end.request())
	if err != nil || !end.isLackedBy(t) {
		return g.Recorded(), err
	}
	return append(g.Recorded(), end.LeftHistory), nil
}

// isComparableWith reports whether there is a history of the Kubernetes cluster with a kube-system UID. A
// cluster that was replaced has a finding of its own.
func (g Lineage) isComparableWith(uid string) bool {
	was := g.last.Cluster.KubeSystemUID
	return g.last.ID != "" && (was == "" || was == uid)
}

// historyEnd is the last point of a history in the vault.
type historyEnd struct {
	cluster.LeftHistory
	clusterID string
	// entry is the raft entry at that point. Older backups record no digest, or not even an index.
	entry catalog.RaftEntry
	// unidentified is true if neither a kube-system UID nor a backup shows that the cluster is the vault's.
	unidentified bool
}

// end returns the last backup, or else the end of the log or a salvaged backup that has more.
func (g Lineage) end(ctx context.Context) historyEnd {
	m, l := g.last, g.listing
	end := historyEnd{LeftHistory: cluster.LeftHistory{Backup: m.ID, Revision: m.Revision, Until: m.Created}, clusterID: m.Cluster.ID,
		entry: cmp.Or(m.History.Entry, catalog.RaftEntry{Index: m.Log.Index}), unidentified: m.Cluster.KubeSystemUID == "" && !g.isBackedUp()}
	timeline := raftlog.Timeline(m.Log.Timeline)
	if tail := l.Segments.Of(timeline).Furthest(); tail.Last > max(m.Log.Index, end.entry.Index) {
		end.Timeline, end.Until, end.entry = m.Log.Timeline, tail.Latest, catalog.RaftEntry{Index: tail.Last}
		if headers, err := l.Store.Reader(l.Segments, timeline).Headers(ctx, tail.Last); err == nil {
			h := headers[len(headers)-1]
			end.Revision, end.entry = max(end.Revision, h.End().Revision), catalog.RaftEntry{Index: h.Last, Sum: h.Sum}
		}
		// The log can also be replayed on an earlier backup, if the last one is unusable.
		if bases := Bases(l.Candidates(g.home), timeline); len(bases) > 0 {
			end.Backup = bases[0].ID
		}
	}
	for _, e := range g.backups {
		if later := e.Manifest; later.Order().After(m.Order()) && later.Cluster.ID == end.clusterID && later.Revision > end.Revision && !later.TookWrites() {
			end.LeftHistory = cluster.LeftHistory{Backup: later.ID, Revision: later.Revision, Until: later.Created}
		}
	}
	return end
}

// A snapshot that was restored by hand can be ahead of the vault. A lead of this many revisions without a
// changed key is a revision bump instead. The shipped log follows the cluster more closely than backups do.
const (
	minBumpAfterLog    = 1000
	minBumpAfterBackup = 100_000
)

func (e historyEnd) request() collect.TraceRequest {
	q := collect.TraceRequest{Entry: e.entry, Revision: e.Revision, MinBump: minBumpAfterBackup}
	if e.Timeline != "" {
		q.MinBump = minBumpAfterLog
	}
	return q
}

// isLackedBy reports whether there is evidence that a member lacks writes from before the end.
func (e historyEnd) isLackedBy(t collect.Trace) bool {
	sameCluster := t.Live.ClusterID.String() == e.clusterID
	behind := func(revision int64) bool { return cluster.WithoutBump(revision, e.Revision) < e.Revision }
	sumDiffers := t.Sum != "" && t.Sum != e.entry.Sum
	leftTheLog := !sameCluster || sumDiffers || t.Live.Index < e.entry.Index || t.Live.Revision < e.Revision
	switch {
	case t.Bumped, cluster.HiddenByBump(t.Start, e.Revision):
		return true
	case !leftTheLog:
		return false
	case t.Start == 0: // without the start of the WAL, a restore under a new ID shows only in the revision
		return sameCluster || behind(t.Live.Revision)
	}
	// A restore starts a new raft log, but loses nothing if its snapshot had reached the end.
	isNewCluster := e.unidentified && t.Start == 1
	return behind(t.Start) && !isNewCluster
}

// traceMember compares a serving member with a point in a history. A host with an older agent reports
// only the member's position.
func traceMember(ctx context.Context, host *rpc.Host, cfg cluster.Config, member string, q collect.TraceRequest) (collect.Trace, error) {
	t, err := host.TraceHistory(ctx, cfg, member, q)
	if !rpc.IsUnknownMethod(err) {
		return t, err
	}
	all, err := host.Members(ctx, cfg)
	for _, s := range all {
		if s.Member == member && s.Live.Value.Linearizable.Value {
			return collect.Trace{Live: s.Live.Value}, nil
		}
	}
	return t, cmp.Or(err, i18n.Errorf("member %s has no quorum", member))
}

// recordHistory compares the source with the vault, and records in the manifest which histories the cluster
// has left behind. It returns them even if the operator accepts their loss with this backup.
func (a *attempt) recordHistory(ctx context.Context) (left []cluster.LeftHistory) {
	h, s := &a.facts.History, a.source
	if s.salvage || !s.quorum {
		return nil
	}
	home := HomeOf(a.Fleet.Config)
	home.ClusterID = s.clusterID().String()
	builds, err := a.builds(ctx)
	g := a.earlier.Lineage(home, builds)
	mayBeApproved := err != nil && g.last.Cluster.ID != home.ClusterID
	var end historyEnd
	if g.isComparableWith(a.data.KubeSystemUID) && g.ranHere() {
		end = g.end(ctx)
	}
	q := end.request()
	q.Latest = true
	t, err := traceMember(ctx, s.host, a.Fleet.Config, s.member.Name, q)
	if left = g.Recorded(); err == nil && end.Backup != "" && end.isLackedBy(t) {
		left = append(left, end.LeftHistory)
	}
	h.Entry = t.Latest
	switch {
	case a.NewCluster:
	case err != nil, mayBeApproved, a.earlier.unlisted, a.dataErr != nil:
		h.Uncompared = true // the next backup is compared with an earlier one instead
	default:
		h.LeftBehind = left
		for _, one := range left {
			a.Say("warning: %s", one.Text())
		}
	}
	return left
}

// builds asks the hosts of the serving members which clusters Salvor has built. That matters only if the
// vault has backups of another etcd cluster. It fails if no host responds.
func (a *attempt) builds(ctx context.Context) (all cluster.Builds, err error) {
	id := a.source.clusterID().String()
	if !slices.ContainsFunc(a.earlier.entries, func(e catalog.Entry) bool { return e.Manifest.Cluster.ID != id }) {
		return all, nil
	}
	responded := false
	for _, s := range a.sources {
		b, failed := s.host.Builds(ctx, a.Fleet.Config)
		all.Add(b)
		responded, err = responded || failed == nil, cmp.Or(err, failed)
	}
	if responded {
		return all, nil
	}
	return all, err
}
