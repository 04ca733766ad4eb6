package diagnose

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// system is the identity of the cluster that the API servers speak for: the uid
// of kube-system, if all that tell it tell the same.
func (v view) system() (uid string, ok bool) {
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

// lastBackup is the newest snapshot of the cluster that the API servers speak for,
// with its objects; false where none is, where a newer one could not be read or
// may lie where nobody could look, and where the vault has a newer one, whose
// objects are sealed.
func (v view) lastBackup() (backup, bool) {
	uid, ok := v.system()
	if !ok || v.perhapsNewer() {
		return backup{}, false
	}
	all := slices.DeleteFunc(v.backups(), func(b backup) bool { return !v.soundBackup(b) })
	slices.SortStableFunc(all, func(a, b backup) int { return cmp.Compare(b.DB.Value.Revision, a.DB.Value.Revision) })
	for _, b := range all {
		switch {
		case !b.Hazards.OK, b.Hazards.Value.System == "":
			return backup{}, false
		case b.Hazards.Value.System != uid:
			continue // another cluster's
		}
		for _, sealed := range v.facts.Backups.Value {
			if !sealed.Foreign && sealed.KubeSystemUID == uid && sealed.Revision > b.DB.Value.Revision {
				return backup{}, false
			}
		}
		return b, true
	}
	return backup{}, false
}

// perhapsNewer tells that snapshots lie, or may lie, where they could not be
// read.
func (v view) perhapsNewer() bool {
	_, packed := v.packed()
	return packed || len(v.unreadPlaces()) > 0
}

// unreadPlaces are the snapshots, and the places of snapshots, that could not be
// read: HOST:PATH, or the host alone where it was not reached.
func (v view) unreadPlaces() []string { return slices.Concat(v.unreadByKind()) }

// unreadByKind gives those behind a link that cannot be followed apart from the others:
// time and rights do not help there.
func (v view) unreadByKind() (others, links []string) {
	told := map[string]bool{}
	note := func(place string, u unread) {
		switch {
		case told[place]:
		case u.reason == cluster.ReasonDangling:
			links = append(links, linkName(place, u.why))
		default:
			others = append(others, place)
		}
		told[place] = true
	}
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			if s.Packed == "" && (unreadSnapshot(s) || glanced(s)) && !v.olderThanRead(s) {
				note(h.Name+":"+s.Path, partOf(s.DB))
			}
		}
	}
	for _, p := range v.facts.Config.Snapshots {
		if c, ok := v.facts.Config.Host(p.Host); ok && c.Gone {
			continue // given up, with what lay there
		}
		h, ok := v.facts.Host(p.Host)
		if !ok || !h.Reached.OK {
			note(p.Host, unread{})
			continue
		}
		for _, b := range h.Node.Places {
			if !b.Files.OK {
				note(h.Name+":"+b.Path, partOf(b.Files))
			}
		}
	}
	return others, links
}

// linkName is a link with where it leads: its own name tells nobody what to mount.
func linkName(place, why string) string { return place + ": " + why }

// doubtOldLinks names the dead links that are older than a snapshot that was read, where
// there is no graver doubt. They stand in the way of nothing, yet an old link may lead to
// a folder of new snapshots.
func (v view) doubtOldLinks(cs []Candidate) {
	var links []string
	for _, b := range v.backups() {
		if deadLink(b.SnapshotFacts) {
			links = append(links, linkName(b.host+":"+b.Path, b.DB.Why))
		}
	}
	if len(links) == 0 {
		return
	}
	doubt := i18n.New("candidate.places-unread", some(links))
	for i := range cs {
		if cs[i].Loss.Doubt == nil {
			cs[i].Loss.Doubt = &doubt
		}
	}
}

// sealedOnly tells that nothing but the vault could say what was deleted: its
// backups are sealed, and are opened only to be put back.
func (v view) sealedOnly() bool {
	_, told := v.system()
	return told && v.facts.Config.Vault != nil && !slices.ContainsFunc(v.backups(), v.soundBackup)
}
