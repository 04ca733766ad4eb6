package backup

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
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
	// backups has the cluster's trusted backups, latest first. If Salvor has built the cluster, they begin with its first.
	backups []catalog.Entry
	// last is the latest of them that was compared with its own predecessors, or zero.
	last catalog.Manifest
	// recorded has the histories that earlier backups have found to be left behind.
	recorded []cluster.LeftHistory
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
	isBuilt := isIn(builds.Built, home.ClusterID)
	for isBuilt && len(g.backups) > 0 && g.backups[len(g.backups)-1].Manifest.Cluster.ID != home.ClusterID {
		g.backups = g.backups[:len(g.backups)-1]
	}
	g.last = retention.LastCompared(g.backups)
	for _, r := range retention.Records(own) {
		wasDecided := isBuilt && g.last.ID == "" && slices.ContainsFunc(builds.Shown, r.Is)
		if !wasDecided && g.ranHere(g.last) {
			g.recorded = append(g.recorded, r.LeftHistory)
		}
	}
	return g
}

// isBackedUp reports whether a compared backup has the cluster's etcd cluster ID.
func (g Lineage) isBackedUp() bool {
	return slices.ContainsFunc(g.backups, func(e catalog.Entry) bool { return e.Manifest.Compared() && e.Manifest.Cluster.ID == g.home.ClusterID })
}

// ranHere reports whether a backup is from the cluster's hosts, or may be. If not, the cluster may be a rehearsal.
func (g Lineage) ranHere(m catalog.Manifest) bool {
	peers := m.PeerURLs()
	return m.Cluster.ID == g.home.ClusterID || len(peers) == 0 || cluster.SharesURL(peers, g.home.PeerURLs)
}

// Recorded returns the histories that earlier backups have found to be left behind.
func (g Lineage) Recorded() []cluster.LeftHistory { return slices.Clone(g.recorded) }

// Compare returns Recorded, and the vault's latest histories that a serving member does not continue. After an
// error the result may lack some.
func (g Lineage) Compare(ctx context.Context, host *rpc.Host, cfg cluster.Config, member cluster.MemberFacts) ([]cluster.LeftHistory, error) {
	return g.compare(ctx, member.Live.Value.KubeSystemUID, member.Process.Value.Since, func(q collect.TraceRequest) (collect.Trace, error) {
		return host.TraceHistory(ctx, cfg, member.Name, q)
	})
}

// compare implements Compare for a member with a kube-system UID. A copy on other hosts has taken the
// original's place only if that had stopped before the member started.
func (g Lineage) compare(ctx context.Context, uid cluster.Known[string], started time.Time, trace func(collect.TraceRequest) (collect.Trace, error)) (left []cluster.LeftHistory, failed error) {
	left = g.Recorded()
	for _, m := range g.latest() {
		if was := m.Cluster.KubeSystemUID; uid.OK && was != "" && was != uid.Value { // a cluster that was replaced has a finding of its own
			continue
		}
		end, unread := g.end(ctx, m)
		isSuccessor := uid.Value != "" && end.Until.Before(started)
		if !g.ranHere(m) && !isSuccessor || slices.ContainsFunc(left, end.Is) {
			continue
		}
		if t, err := trace(end.request()); err == nil && end.isLackedBy(t) {
			left = append(left, end.LeftHistory)
		} else {
			failed = cmp.Or(failed, err, unread)
		}
	}
	return left, failed
}

// latest returns the backups whose histories the cluster must continue: the last that took writes, and the
// last that was compared, if that is an earlier one.
func (g Lineage) latest() (all []catalog.Manifest) {
	i := slices.IndexFunc(g.backups, func(e catalog.Entry) bool { return e.Manifest.TookWrites() })
	if i >= 0 && g.backups[i].Manifest.Order().After(g.last.Order()) {
		all = append(all, g.backups[i].Manifest)
	}
	if g.last.ID != "" {
		all = append(all, g.last)
	}
	return all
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

// end returns the point of a backup, or else the end of its log or a salvaged backup that has more. If the end of
// the log cannot be read, it returns what the listing shows of it, and the error.
func (g Lineage) end(ctx context.Context, m catalog.Manifest) (end historyEnd, unread error) {
	l := g.listing
	end = historyEnd{LeftHistory: cluster.LeftHistory{Backup: m.ID, Revision: m.Revision, Until: m.Created}, clusterID: m.Cluster.ID,
		entry: cmp.Or(m.History.Entry, catalog.RaftEntry{Index: m.Log.Index}), unidentified: m.Cluster.KubeSystemUID == "" && !g.isBackedUp()}
	timeline := raftlog.Timeline(m.Log.Timeline)
	if tail := l.Segments.Of(timeline).Furthest(); tail.Last > max(m.Log.Index, end.entry.Index) {
		end.Timeline, end.Until, end.entry = m.Log.Timeline, tail.Latest, catalog.RaftEntry{Index: tail.Last}
		headers, err := l.Store.Reader(l.Segments, timeline).Headers(ctx, tail.Last)
		if unread = err; err == nil {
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
	return end, unread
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
	sumDiffers := t.Sum != "" && e.entry.Sum != "" && t.Sum != e.entry.Sum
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
	trace := func(q collect.TraceRequest) (collect.Trace, error) {
		return s.host.TraceHistory(ctx, a.Fleet.Config, s.member.Name, q)
	}
	own, _ := trace(collect.TraceRequest{Entry: catalog.RaftEntry{Index: s.live.AppliedIndex}}) // the digest is optional
	h.Entry = catalog.RaftEntry{Index: s.live.AppliedIndex, Sum: own.Sum}
	mayBeApproved := err != nil && g.last.Cluster.ID != home.ClusterID
	left, err = g.compare(ctx, cluster.Is(a.data.KubeSystemUID), time.Time{}, trace)
	if a.NewCluster {
		return left
	}
	// The next backup is then compared with an earlier one too.
	h.Uncompared = err != nil || mayBeApproved || a.earlier.unlisted || len(a.earlier.Down) > 0 || a.dataErr != nil
	if !mayBeApproved && a.dataErr == nil {
		h.LeftBehind = left
	}
	for _, one := range h.LeftBehind {
		a.Say("warning: %s", one.Text())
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
