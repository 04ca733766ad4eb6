package diagnose

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// kubeSystemUID returns the UID of the kube-system namespace, if all API servers that report one
// agree.
func (v view) kubeSystemUID() (uid string, ok bool) {
	for _, o := range v.objects() {
		switch {
		case !o.System.OK:
		case ok && o.System.Value != uid:
			return "", false
		default:
			uid, ok = o.System.Value, true
		}
	}
	return uid, ok
}

// lastBackup returns the newest inspected snapshot of the cluster that the API servers serve. It
// reports false if there is none or if a newer one may exist: an unread snapshot, an unreadable
// location, or an encrypted backup in the vault.
func (v view) lastBackup() (backup, bool) {
	uid, ok := v.kubeSystemUID()
	if !ok || v.mayHaveUnreadSnapshots() {
		return backup{}, false
	}
	all := slices.DeleteFunc(v.backups(), func(b backup) bool { return !v.isIntactBackup(b) })
	slices.SortStableFunc(all, func(a, b backup) int { return cmp.Compare(b.DB.Value.Revision, a.DB.Value.Revision) })
	for _, b := range all {
		switch {
		case !b.Hazards.OK, b.Hazards.Value.System == "":
			return backup{}, false
		case b.Hazards.Value.System != uid:
			continue // it belongs to another cluster
		}
		for _, inVault := range v.facts.Backups.Value {
			if !inVault.Foreign && inVault.KubeSystemUID == uid && inVault.Revision > b.DB.Value.Revision {
				return backup{}, false
			}
		}
		return b, true
	}
	return backup{}, false
}

// mayHaveUnreadSnapshots reports whether a newer snapshot may exist that could not be read.
func (v view) mayHaveUnreadSnapshots() bool {
	_, packed := v.newestPacked()
	return packed || len(v.unreadLocations()) > 0
}

// unreadLocations returns the snapshots and snapshot locations that could not be read, as HOST:PATH,
// or as HOST if the host was unreachable.
func (v view) unreadLocations() []i18n.Text { return slices.Concat(v.unreadByKind()) }

// unreadByKind is like unreadLocations, but returns dangling symlinks separately, because more time
// or more permissions would not make them readable.
func (v view) unreadByKind() (others, links []i18n.Text) {
	seen := map[string]bool{}
	note := func(place string, u readFailure) {
		switch {
		case seen[place]:
		case u.reason == cluster.ReasonDangling:
			links = append(links, linkName(place, u.why))
		default:
			others = append(others, i18n.Verbatim(place))
		}
		seen[place] = true
	}
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			if s.Packed == "" && (unreadSnapshot(s) || partlyRead(s)) && !v.olderThanRead(s) {
				note(h.Name+":"+s.Path, failureOf(s.DB))
			}
		}
	}
	for _, p := range v.facts.Config.Snapshots {
		if c, ok := v.facts.Config.Host(p.Host); ok && c.Gone {
			continue // the host was given up, along with its snapshots
		}
		h, ok := v.facts.Host(p.Host)
		if !ok || !h.Reached.OK {
			note(p.Host, readFailure{})
			continue
		}
		for _, b := range h.Node.Places {
			if !b.Files.OK {
				note(h.Name+":"+b.Path, failureOf(b.Files))
			}
		}
	}
	return others, links
}

// linkName formats a dangling symlink with its target, which shows the operator what to mount.
func linkName(place string, why i18n.Text) i18n.Text { return prefixed(place, why) }

// doubtOldLinks mentions dangling symlinks on every candidate that has no other doubt. They do not
// block the choice, but even an old link may point to a directory of new snapshots.
func (v view) doubtOldLinks(cs []Candidate) {
	var links []i18n.Text
	for _, b := range v.backups() {
		if deadLink(b.SnapshotFacts) {
			links = append(links, linkName(b.host+":"+b.Path, b.DB.Explain()))
		}
	}
	if len(links) == 0 {
		return
	}
	doubt := i18n.New("candidate.places-unread", firstFewTexts(links))
	for i := range cs {
		if cs[i].Loss.Doubt == nil {
			cs[i].Loss.Doubt = &doubt
		}
	}
}

// onlyEncryptedBackups reports whether only the vault could show which objects were deleted. Its
// backups are encrypted, and a diagnosis does not decrypt them.
func (v view) onlyEncryptedBackups() bool {
	_, known := v.kubeSystemUID()
	return known && v.facts.Config.Vault != nil && !slices.ContainsFunc(v.backups(), v.isIntactBackup)
}
