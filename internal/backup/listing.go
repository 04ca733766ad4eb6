package backup

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Listing is the backups and the log that a vault holds under one cluster name. Its methods
// do no I/O.
type Listing struct {
	// Catalogue has the backups of all names.
	Catalogue vault.Catalogue
	Name      string
	// DownTargets names the targets that did not respond. They may hold more.
	Down []string
	// Store and Segments are nil if no backup belongs to a timeline.
	Store    *raftlog.Store
	Segments raftlog.Segments

	entries    []catalog.Entry // under Name, the newest first
	proofLevel int
	listedAt   time.Time
}

// ListCluster lists the backups and the log under a name. It fails if no target responds.
func (v *Vault) ListCluster(ctx context.Context, name string) (Listing, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return Listing{}, err
	}
	return v.ListLog(ctx, cat, name)
}

// ListLog is ListCluster for a caller that already has the catalog, so it only lists the log.
func (v *Vault) ListLog(ctx context.Context, cat vault.Catalogue, name string) (l Listing, err error) {
	l = Listing{Catalogue: cat, Name: name, entries: entriesNamed(cat, name), proofLevel: v.Objectives.ProofLevel, listedAt: time.Now()}
	if l.Down, err = DownTargets(cat); err != nil {
		return Listing{}, err
	}
	if !slices.ContainsFunc(l.entries, func(e catalog.Entry) bool { return e.Manifest.Log.Timeline != "" }) {
		return l, nil
	}
	if l.Store, err = v.Log(ctx, name); err != nil {
		return Listing{}, err
	}
	l.Store.Targets = slices.DeleteFunc(l.Store.Targets, func(t target.Target) bool { return slices.Contains(l.Down, t.Name()) })
	if v.listWithin > 0 {
		var cancel context.CancelFunc
		ctx, cancel = timelimit.WithTimeout(ctx, v.listWithin)
		defer cancel()
	}
	var silent map[string]error
	l.Segments, silent = l.Store.ListAll(ctx)
	l.Down = append(l.Down, slices.Sorted(maps.Keys(silent))...)
	return l, nil
}

// entriesNamed returns the backups under a name, and those that record no name.
func entriesNamed(cat vault.Catalogue, name string) []catalog.Entry {
	return slices.DeleteFunc(slices.Clone(cat.Entries), func(e catalog.Entry) bool {
		return e.Manifest.Cluster.Name != name && e.Manifest.Cluster.Name != ""
	})
}

// Candidates returns the backups, best first. home tells the cluster's own from others of its name.
func (l Listing) Candidates(home retention.Home) []Candidate {
	all := rank(l.entries, l.origins(home), l.proofLevel, l.listedAt)
	markSuperseded(all, l.logEnds())
	return all
}

func (l Listing) origins(home retention.Home) map[string]retention.Origin {
	return retention.Origins(l.entries, l.logEnds(), home, l.listedAt)
}

// End is the revision of an etcd cluster's newest backup, and the last raft index that was shipped on that
// backup's timeline.
type End struct {
	Revision int64
	Index    uint64
}

// Ends returns the End of each etcd cluster, by cluster ID.
func (l Listing) Ends() map[string]End {
	ends := map[string]End{}
	for _, e := range l.entries {
		m := e.Manifest
		if _, known := ends[m.Cluster.ID]; !known && !catalog.Misdated(m.Created, l.listedAt) {
			ends[m.Cluster.ID] = End{m.Revision, l.Segments.Of(raftlog.Timeline(m.Log.Timeline)).Furthest().Last}
		}
	}
	return ends
}

// ShippedRevisions reads the end of each of the cluster's timelines, also of one without a backup, and
// returns their revisions. It skips an end that cannot be read.
func ShippedRevisions(ctx context.Context, l Listing, home retention.Home) (revisions []int64) {
	excluded := map[raftlog.Timeline]bool{}
	for _, c := range l.Candidates(home) {
		excluded[c.Timeline()] = c.Origin().Excluded()
	}
	for _, t := range l.Segments.Timelines() {
		if excluded[t] {
			continue
		}
		headers, _ := l.Store.Reader(l.Segments, t).Headers(ctx, l.Segments.Of(t).Furthest().Last)
		for _, h := range headers {
			revisions = append(revisions, h.End().Revision)
		}
	}
	return revisions
}

// logEnds returns the time of the last shipped entry of each timeline.
func (l Listing) logEnds() map[string]time.Time {
	ends := map[string]time.Time{}
	for _, t := range l.Segments.Timelines() {
		ends[string(t)] = l.Segments.Of(t).Furthest().Latest
	}
	return ends
}

// origins returns the origin of every backup in a catalog. It lists the log only for a name
// with backups of several etcd clusters.
func (v *Vault) origins(ctx context.Context, cat vault.Catalogue) (map[string]retention.Origin, error) {
	clusters := map[string]map[catalog.Cluster]bool{}
	for _, e := range cat.Entries {
		c := e.Manifest.Cluster
		if clusters[c.Name] == nil {
			clusters[c.Name] = map[catalog.Cluster]bool{}
		}
		clusters[c.Name][c] = true
	}
	all := map[string]retention.Origin{}
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		if len(clusters[name]) == 1 {
			continue
		}
		l, err := v.ListLog(ctx, cat, name)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, l.origins(v.Home))
	}
	return all, nil
}

// ListOwn is List without the backups of rehearsals and of second clusters.
func (v *Vault) ListOwn(ctx context.Context) (vault.Catalogue, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return cat, err
	}
	origins, err := v.origins(ctx, cat)
	cat.Entries = slices.DeleteFunc(cat.Entries, func(e catalog.Entry) bool { return origins[e.Manifest.ID].Excluded() })
	return cat, err
}

// ListFor lists the vault for a command that takes backup IDs. If only the newest backup is
// asked for, it is ListOwn.
func (v *Vault) ListFor(ctx context.Context, ids ...string) (vault.Catalogue, error) {
	if slices.ContainsFunc(ids, func(id string) bool { return !Query{ID: id}.IsNewest() }) {
		return v.List(ctx)
	}
	return v.ListOwn(ctx)
}
