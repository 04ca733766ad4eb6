package cluster

// RevisionBump is what a restore by Salvor adds to the revision. Such a restore also uses a new token.
const RevisionBump = 1_000_000_000

// HiddenByBump reports whether data at revision other has more writes than a cluster at revision
// own, if a restore added one billion to own, as the manuals of etcd and Kubernetes advise.
func HiddenByBump(own, other int64) bool {
	return own > RevisionBump && own-other < RevisionBump && OneBumpBehind(own, other)
}

// OneBumpBehind reports whether other is so far behind own that a restore with a revision bump
// must lie between them.
func OneBumpBehind(own, other int64) bool { return own-other > RevisionBump/2 }
