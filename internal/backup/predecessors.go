package backup

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// predecessors is what the vault held under the cluster's name before a backup began.
type predecessors struct {
	Listing
	// expected is the newest backup of the cluster that the new one should be of. It is zero
	// if any cluster is acceptable.
	expected catalog.Manifest
	// unchecked is true if the expected backup may be on a target that did not respond.
	unchecked bool
	// unlisted is true if no target responded.
	unlisted bool
}

// findPredecessors lists the vault, and works out which cluster the new backup should be of.
func (j Job) findPredecessors(ctx context.Context) (p predecessors) {
	name := j.Fleet.Config.Cluster
	var err error
	if p.Listing, err = j.Vault.ListCluster(ctx, name); err != nil {
		j.Say("cannot list the vault: %v", err)
		p.unlisted = true
	}
	if j.NewCluster {
		return p
	}
	own := p.ownEntries(p.origins(HomeOf(j.Fleet.Config)))
	if m, ok := acceptedBackup(own, name, j.Now()); ok {
		p.expected = m
		return p
	}
	p.unchecked = err != nil || len(p.Down) > 0
	// If a target is down, it may hold a backup that is more recent than the identity in salvor.yaml.
	if uid := j.Fleet.Config.Identity.KubeSystemUID; uid != "" && !p.unchecked {
		p.expected.Cluster = catalog.Cluster{Name: name, KubeSystemUID: uid}
		return p
	}
	if i := slices.IndexFunc(own, func(e catalog.Entry) bool { return e.Manifest.Cluster.Name == name }); i >= 0 {
		p.expected = own[i].Manifest
	}
	return p
}

// otherClusterNote returns a note if the cluster differs from the one backed up before. A cluster
// that was rebuilt or bootstrapped again must not pass its backups off as the old cluster's.
func otherClusterNote(is, was catalog.Cluster) []catalog.Note {
	if was.KubeSystemUID == "" && was.ID == "" || is.Match(was) == nil {
		return nil
	}
	return []catalog.Note{{Code: catalog.OtherCluster, Args: map[string]string{"is": is.Key(), "was": was.Key()}}}
}

// history returns when an etcd cluster's backups began, and when it was accepted with --new-cluster.
// Both are inherited from its earlier backups. A new time is placed after everything that other
// clusters have written, so that a clock which was set back does not make a restore look like a rehearsal.
func (p predecessors) history(cluster catalog.Cluster, now time.Time, accept bool) (h catalog.History) {
	newTime, ends := now.UTC(), p.logEnds()
	for _, e := range p.entries {
		m := e.Manifest
		if after := m.Order().Add(time.Millisecond); after.After(h.After) && after.After(p.listedAt) {
			h.After = after
		}
		if m.Cluster == cluster {
			h.Began = m.History.Began
			if h.Began.IsZero() {
				h.Began = m.Created
			}
			h.Accepted = slices.MaxFunc([]time.Time{h.Accepted, m.History.Accepted}, time.Time.Compare)
			continue
		}
		for _, t := range []time.Time{m.Created, m.History.Began, m.History.Accepted, ends[m.Log.Timeline]} {
			if !t.Before(newTime) {
				newTime = t.Add(time.Millisecond)
			}
		}
	}
	if h.Began.IsZero() {
		h.Began = newTime
	}
	if accept {
		// It differs from the last acceptance, and is not before the backup's own place in the order.
		h.Accepted = slices.MaxFunc([]time.Time{newTime, h.After, h.Accepted.Add(time.Millisecond)}, time.Time.Compare)
	}
	return h
}

// previousPeerURLs returns the peer URLs of the expected cluster if a new etcd cluster has none of them.
func (p predecessors) previousPeerURLs(of catalog.Cluster, members []catalog.Member) string {
	was, is := p.expected.PeerURLs(), catalog.Manifest{Members: members}.PeerURLs()
	if p.expected.Cluster.ID == of.ID || cluster.SharesURL(was, is) {
		return ""
	}
	return strings.Join(was, " ")
}

type raftPosition struct {
	index    uint64
	revision int64
}

// continuesTimeline reports whether a cluster at a position can still be on a timeline. A restore by
// hand keeps the timeline's key and often the cluster ID, but numbers raft entries from the
// start again. The position must have been read after the vault was listed, with its index
// read after its revision. Without a quorum, a member may lag behind the vault.
func (p predecessors) continuesTimeline(c raftlog.Current, at raftPosition, quorum bool) bool {
	if at.index < c.Start || quorum && at.index < p.Segments.Of(c.Timeline).Furthest().Last {
		return false
	}
	for _, e := range p.entries {
		m := e.Manifest
		if m.Log.Timeline != string(c.Timeline) {
			continue
		}
		entries, revisions := int64(at.index)-int64(m.Log.Index), at.revision-m.Revision
		if entries < 0 && !quorum {
			continue
		}
		// Neither number ever decreases, and an entry makes at most one revision.
		if entries < 0 || revisions > entries || revisions < 0 && quorum {
			return false
		}
	}
	return true
}
