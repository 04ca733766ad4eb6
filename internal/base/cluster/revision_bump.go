package cluster

// RevisionBump is what a restore by Salvor adds to the revision. Such a restore also uses a new token.
const RevisionBump = 1_000_000_000

// HiddenByBump reports whether data at revision other has more writes than a cluster at revision
// current, once the bump is subtracted from current. The manuals of etcd and Kubernetes advise RevisionBump,
// and `salvor snapshot restore` adds a multiple of it.
func HiddenByBump(current, other int64) bool {
	unbumped := WithoutBump(current, other)
	return 0 < unbumped && unbumped < current && unbumped < other
}

// WithoutBump subtracts from current the multiple of RevisionBump that brings it closest to other.
func WithoutBump(current, other int64) int64 {
	return current - max(0, current-other+RevisionBump/2-1)/RevisionBump*RevisionBump
}

// OneBumpBehind reports whether other is so far behind current that a restore with a revision bump
// must lie between them.
func OneBumpBehind(current, other int64) bool { return current-other > RevisionBump/2 }
