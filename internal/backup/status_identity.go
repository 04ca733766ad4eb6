package backup

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// judgeIdentities handles names that more than one cluster was backed up under. The cluster with
// the newest backups is not OK unless it was accepted. A cluster that was succeeded by an accepted
// one is left out, since it is no longer backed up. Both slices are sorted newest first.
func judgeIdentities(clusters []retention.Status, entries []catalog.Entry, now time.Time) (judged []retention.Status) {
	seen := map[string]bool{}
	for _, c := range clusters {
		name := c.Cluster.Name
		accepted, known := acceptedBackup(entries, name, now)
		switch {
		case c.Newest.Backup == "": // it has no backup to judge
		case !seen[name]: // the newest cluster of this name
			if note, replaced := replacementNote(c, entries, accepted); replaced {
				c.Lacks, c.OK = append(c.Lacks, note), false
			}
		case known && c.Cluster.Key() != accepted.Cluster.Key():
			continue
		}
		seen[name], judged = true, append(judged, c)
	}
	return judged
}

// replacementNote reports whether cluster c has replaced the one in the accepted backup, and returns a
// note that says so. accepted is zero if no backup was accepted.
func replacementNote(c retention.Status, entries []catalog.Entry, accepted catalog.Manifest) (catalog.Note, bool) {
	if accepted.ID == "" && c.Cluster.KubeSystemUID == "" {
		return catalog.Note{}, false // without Kubernetes there is only the etcd cluster ID, which a restore changes
	}
	newest := entries[slices.IndexFunc(entries, func(e catalog.Entry) bool { return e.Manifest.ID == c.Newest.Backup })].Manifest
	if accepted.ID != "" && !catalog.Newer(newest, accepted) {
		return catalog.Note{}, false
	}
	if i := slices.IndexFunc(newest.Missing, func(n catalog.Note) bool { return n.Code == catalog.OtherCluster }); i >= 0 {
		return newest.Missing[i], true
	}
	// A backup that was made while a target was down may not have been marked.
	note := catalog.Note{Code: catalog.OtherCluster, Args: map[string]string{"is": c.Cluster.Key(), "was": accepted.Cluster.Key()}}
	return note, accepted.ID != "" && c.Cluster.Match(accepted.Cluster) != nil
}
