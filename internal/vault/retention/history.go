package retention

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// history is the backups of one etcd cluster, from its bootstrap or restore on.
type history struct {
	cluster catalog.Cluster
	backups []string // their IDs
	// peers are the peer URLs of its members. Manifests of early releases record none.
	peers []string
	// began is when it first appeared in the vault, and active when it last accepted writes or
	// was accepted with --new-cluster.
	began, lastActive time.Time
	// accepted is when `salvor backup --new-cluster` last ran on it.
	accepted time.Time
	// recognized is false if all its backups are marked as another cluster's.
	recognized bool
	// hasLog is true if the vault has its log, which shows when it stopped.
	hasLog bool
	origin Origin
}

// histories groups backups by etcd cluster, in the order in which those began.
func histories(entries []catalog.Entry, logEnds map[string]time.Time, now time.Time) []*history {
	var all []*history
	byCluster := map[catalog.Cluster]*history{}
	oldestFirst := slices.SortedFunc(slices.Values(entries), func(a, b catalog.Entry) int {
		return cmp.Or(a.Manifest.Created.Compare(b.Manifest.Created), cmp.Compare(a.Manifest.ID, b.Manifest.ID))
	})
	for _, e := range oldestFirst {
		m := e.Manifest
		h := byCluster[m.Cluster]
		if h == nil {
			h = &history{cluster: m.Cluster, began: cmp.Or(m.History.Began, m.Created)}
			h.lastActive = h.began
			byCluster[m.Cluster], all = h, append(all, h)
		}
		h.add(m, logEnds, now)
	}
	slices.SortStableFunc(all, func(a, b *history) int { return a.began.Compare(b.began) })
	return all
}

// add records a backup of h, and what it shows about where and until when h ran.
func (h *history) add(m catalog.Manifest, logEnds map[string]time.Time, now time.Time) {
	h.backups = append(h.backups, m.ID)
	for _, url := range m.PeerURLs() {
		if !slices.Contains(h.peers, url) {
			h.peers = append(h.peers, url)
		}
	}
	h.recognized = h.recognized || !m.OfOtherCluster()
	h.accepted = later(h.accepted, m.History.Accepted)
	h.lastActive = later(h.lastActive, h.accepted)
	if m.TookWrites() && !catalog.Misdated(m.Created, now) {
		h.lastActive = later(h.lastActive, m.Created)
	}
	if end, ok := logEnds[m.Log.Timeline]; ok && !catalog.Misdated(end, now) {
		h.lastActive, h.hasLog = later(h.lastActive, end), true
	}
}

// start returns the time from which h claims to be the current cluster.
func (h *history) start() time.Time { return later(h.began, h.accepted) }

// outlived reports whether h still accepted writes after next had started.
func (h *history) outlived(next *history) bool {
	return h.cluster.ID != next.cluster.ID && h.lastActive.After(next.start())
}

// runsAt reports whether a member is known to have had one of these peer URLs.
func (h *history) runsAt(peers []string) bool {
	return slices.ContainsFunc(peers, func(url string) bool { return slices.Contains(h.peers, url) })
}

// ranApartFrom reports whether two histories are known to have run on different hosts.
func (h *history) ranApartFrom(other *history) bool {
	return len(h.peers) > 0 && len(other.peers) > 0 && h.cluster.ID != other.cluster.ID && !h.runsAt(other.peers)
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Groups splits backups into the sets that retention treats separately, so that one
// cluster's backups never displace another's. A set is one Kubernetes cluster on one set of
// hosts, excluding restores that ran in parallel with it. The order of the entries is kept.
func Groups(entries []catalog.Entry, now time.Time) [][]catalog.Entry {
	firsts := map[string]*history{} // the first history of each backup's set
	for _, ofCluster := range groupByCluster(entries) {
		var lines [][]*history // each is a sequence of histories that replaced one another
		for _, h := range histories(ofCluster, nil, now) {
			i := slices.IndexFunc(lines, func(line []*history) bool { return h.continues(line[len(line)-1]) })
			if i < 0 {
				i, lines = len(lines), append(lines, nil)
			}
			lines[i] = append(lines[i], h)
			for _, id := range h.backups {
				firsts[id] = lines[i][0]
			}
		}
	}
	return groupBy(entries, func(e catalog.Entry) *history { return firsts[e.Manifest.ID] })
}

// continues reports whether h replaced an earlier history on the same hosts. If only the
// earlier one lacks peer URLs, that is not known, and h may be a rehearsal.
func (h *history) continues(earlier *history) bool {
	if h.cluster.ID == earlier.cluster.ID {
		return true
	}
	return !earlier.outlived(h) && (len(h.peers) == 0 || h.runsAt(earlier.peers))
}

func groupByCluster(entries []catalog.Entry) [][]catalog.Entry {
	return groupBy(entries, func(e catalog.Entry) string { return e.Manifest.Cluster.Key() })
}

// groupBy splits entries by key. The groups are in the order of their first entries.
func groupBy[K comparable](entries []catalog.Entry, keyOf func(catalog.Entry) K) (groups [][]catalog.Entry) {
	index := map[K]int{}
	for _, e := range entries {
		k := keyOf(e)
		if _, ok := index[k]; !ok {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], e)
	}
	return groups
}
