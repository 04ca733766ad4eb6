package cluster

// RevisionBump is what a restore by Salvor adds to the revision. Such a restore also uses a new token.
const RevisionBump = 1_000_000_000

// HiddenByBump reports whether data at revision other has more writes than a cluster at revision
// current, once RevisionBump is subtracted from current. The manuals of etcd and Kubernetes advise that bump.
func HiddenByBump(current, other int64) bool {
	return current > RevisionBump && current-other < RevisionBump && OneBumpBehind(current, other)
}

// OneBumpBehind reports whether other is so far behind current that a restore with a revision bump
// must lie between them.
func OneBumpBehind(current, other int64) bool { return current-other > RevisionBump/2 }
