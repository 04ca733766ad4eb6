package backup

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// HomeOf describes the configured cluster to retention.Origins.
func HomeOf(cfg cluster.Config) retention.Home { return retention.Home{PeerURLs: cfg.KnownPeerURLs()} }

// Origin reports whether the backup is of the cluster that listed it. It is retention.Own for a
// backup that was listed by its ID.
func (c Candidate) Origin() retention.Origin { return c.origin }

// Superseded reports whether the cluster has left the backup's history behind, by a restore or
// a move. Only Listing.Candidates sets it.
func (c Candidate) Superseded() bool { return c.superseded }

// markSuperseded marks the backups of other or moved clusters, and those on a timeline that the
// cluster has left for a newer one. logEnds has the time of each timeline's last shipped entry.
func markSuperseded(all []Candidate, logEnds map[string]time.Time) {
	lastActivity := map[raftlog.Timeline]time.Time{}
	for _, c := range all {
		t := c.Timeline()
		lastActivity[t] = slices.MaxFunc([]time.Time{lastActivity[t], c.Created, logEnds[string(t)]}, time.Time.Compare)
	}
	ended := map[raftlog.Timeline]bool{"": false}
	for i, c := range all {
		t := c.Timeline()
		if _, known := ended[t]; !known {
			const noLaterIndex = math.MaxUint64 // so that a backup on the same timeline never counts as newer
			ended[t] = slices.ContainsFunc(all, func(o Candidate) bool {
				return o.origin == retention.Own && o.Cluster.KubeSystemUID == c.Cluster.KubeSystemUID && o.NewerThanLog(t, noLaterIndex, lastActivity[t])
			})
		}
		all[i].superseded = ended[t] || c.origin == retention.Moved || c.origin.Excluded()
	}
}

// ExcludeOtherClusters returns the backups that may be chosen without being named. It fails if the vault does
// not show which of several clusters is meant.
func ExcludeOtherClusters(all []Candidate) ([]Candidate, error) {
	if contenders := Contenders(all); len(contenders) > 0 {
		var list []string
		for _, c := range contenders {
			list = append(list, fmt.Sprintf("%s (%s)", c.ID, c.Location()))
		}
		return nil, i18n.Errorf("several clusters have written backups under this name: specify one of %s, or run `salvor backup --new-cluster` on the correct cluster", strings.Join(list, ", "))
	}
	return slices.DeleteFunc(slices.Clone(all), func(c Candidate) bool { return c.origin.Excluded() }), nil
}

// Contenders returns the newest usable backup of each contested etcd cluster, the newest first.
func Contenders(all []Candidate) (newest []Candidate) {
	for _, c := range slices.SortedStableFunc(slices.Values(all), func(a, b Candidate) int { return b.Created.Compare(a.Created) }) {
		listed := slices.ContainsFunc(newest, func(o Candidate) bool { return o.Cluster == c.Cluster })
		if c.origin == retention.Contested && !c.Failed && !listed {
			newest = append(newest, c)
		}
	}
	return newest
}

// Location returns the peer URLs at which the backup was taken, or else its etcd cluster ID.
func (c Candidate) Location() string {
	if urls := c.entry.Manifest.PeerURLs(); len(urls) > 0 {
		return strings.Join(urls, " ")
	}
	return "etcd " + c.Cluster.ID
}
