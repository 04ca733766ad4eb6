package selection

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Saved data is never proven complete. The caveats in this file say why.

// originCaveat explains why saved data may not be this cluster's. uncounted is why its revision then
// cannot be compared with the others, if it cannot.
func (e *evidence) originCaveat(x *source) (caveat, uncounted i18n.Text) {
	if db, read := e.v.SnapshotFiles[x.ID].DB.Get(); read && len(db.Members) > 0 && !SharesMember(e.v.Facts, db.Members) {
		return i18n.Textf("The snapshot's members (%s) share neither an ID nor a peer URL with this cluster.", formatMembers(db.Members)),
			i18n.Textf("the snapshot has other members: it may be from another cluster")
	}
	lineage, hasLineage := e.v.Lineage.Get()
	if b, found := x.backup(func(b *cluster.BackupFacts) bool { return b.ClusterID != "" }); found && hasLineage && e.idNotBackedUp {
		caveat = i18n.New("candidate.vault-earlier",
			"Its etcd cluster ID is %s, but the members' data has %s. It was taken before a restore, or belongs to another cluster.", b.ClusterID, lineage)
		uncounted = i18n.Textf("the members' data has a different etcd cluster ID")
	}
	if b, found := x.backup(func(b *cluster.BackupFacts) bool { return b.Foreign || b.Contested }); found {
		caveat = i18n.New("candidate.vault-machines", "It was taken at %s, which may be a rehearsal or a second cluster with this name.", b.Machines)
		uncounted = i18n.Textf("the backup may belong to another cluster")
	}
	if _, found := x.backup(func(b *cluster.BackupFacts) bool { return b.Untrusted }); found {
		caveat = i18n.New("candidate.vault-keys",
			"Its signature was checked only against a key stored in the vault (vault.trusted is not set), so anyone with write access to the vault could have forged it.")
	}
	if x.data.Unverified && x.Stored() {
		caveat = i18n.New("candidate.unverified", "It is a copied db without a checksum, so it cannot be verified. Any value in it may be wrong.")
	}
	return caveat, uncounted
}

// backup returns the first matching vault entry that a usable source comes from.
func (x *source) backup(match func(*cluster.BackupFacts) bool) (cluster.BackupFacts, bool) {
	if i := slices.IndexFunc(x.vault, match); i >= 0 && x.Integrity != Unusable {
		return *x.vault[i], true
	}
	return cluster.BackupFacts{}, false
}

// hiddenBackup also mentions another cluster's newer backup, because the cluster may have moved to those hosts.
func (e *evidence) hiddenBackup(c *source) i18n.Text {
	if !c.Stored() && c != e.best {
		return i18n.Text{}
	}
	b := e.newestForeign
	newerElsewhere := textIf(c.Integrity != Unusable && b.Created.After(c.At), i18n.New("candidate.vault-newer-elsewhere",
		"Backup %s is newer, but appears to come from a rehearsal or a second cluster (%s). If the cluster had moved there, select that backup.",
		b.ID, b.Machines))
	return view.FirstText(e.unreadPlaces, newerElsewhere)
}

func unreadPlaces(v view.Cluster) i18n.Text {
	outage, _ := VaultOutage(v)
	places := v.UnreadLocations()
	return view.FirstText(outage, textIf(len(places) > 0, placesUnread(view.FirstFewTexts(places))))
}

// danglingLinks lists dangling symlinks. Even an old one may point to a directory of new snapshots.
func danglingLinks(v view.Cluster) i18n.Text {
	var links []i18n.Text
	for _, b := range v.Snapshots() {
		if view.IsDanglingLink(b.SnapshotFacts) {
			links = append(links, view.Prefixed(b.Place(), b.DB.Explain()))
		}
	}
	return textIf(len(links) > 0, placesUnread(view.FirstFewTexts(links)))
}

// endOfRecords says that nothing shows what was written after a source, or after a witness's last record.
func (e *evidence) endOfRecords(c *source) i18n.Text {
	end, fromLog := c.backup((*cluster.BackupFacts).IsLogEnd)
	switch witness, highest, witnessed := e.highestWitness(); {
	case c.Kind == FromPages:
		return remainsDoubt(e.v.Member(c.Member))
	case c.Integrity == Unusable && !c.Revision.OK:
	case c.Kind == FromCopy:
		return i18n.New("candidate.copy-doubt",
			"This data dir was copied or moved to %s. It lacks an unknown number of writes made elsewhere since then.", c.Path)
	case witnessed && witness.Revision < highest:
		return i18n.New("candidate.highest-known", "The highest known revision is %d; later writes are not counted.", highest)
	case witnessed:
		return i18n.New("candidate.witnessed",
			"The highest known revision, %d, was recorded at %s; later writes are not counted.",
			highest, witness.At.UTC().Format(time.RFC3339))
	case fromLog && c.Reached() >= end.Revision:
		return i18n.New("candidate.log-end",
			"The shipped log ends at %s. Writes acknowledged after that are lost.", end.Created.UTC().Format(time.RFC3339))
	}
	return e.danglingLinks
}

// highestWitness returns the last dated record with the highest plausible revision, and the highest revision of any source.
func (e *evidence) highestWitness() (best view.Witness, highest int64, found bool) {
	highest, known := e.highest.Get()
	if !known {
		return best, 0, false
	}
	for _, w := range e.v.Witnesses() {
		isBetter := cmp.Or(cmp.Compare(w.Revision, best.Revision), w.At.Compare(best.At)) > 0
		if w.Revision <= highest && !w.At.IsZero() && isBetter {
			best, found = w, true
		}
	}
	return best, highest, found
}

// lostSince returns the time after which a source's writes are lost. A source is dated when it was saved or
// shipped, which is a little after its last write, so a witness may have seen a lost write before that.
func (e *evidence) lostSince(c *source) time.Time {
	w, _, found := e.highestWitness()
	revision, exact := c.Revision.Get()
	sawLostWrite := found && exact && w.Revision > revision
	if sawLostWrite && w.At.Before(c.Loss.Since) && !c.Loss.SinceIsFileTime {
		return w.At
	}
	return c.Loss.Since
}

// SharesMember reports whether any member in list has a known peer URL, or is in the db of a surviving
// member.
func SharesMember(f cluster.Facts, list []cluster.MemberEntry) bool {
	for _, e := range list {
		if cluster.SharesURL(e.PeerURLs, f.Config.KnownPeerURLs()) {
			return true
		}
		for _, m := range f.Config.Members {
			mf, _ := f.Member(m.Name)
			if db, read := view.DBOf(mf.Disk); read && slices.ContainsFunc(db.Members, func(x cluster.MemberEntry) bool { return x.ID == e.ID }) {
				return true
			}
		}
	}
	return false
}

func formatMembers(list []cluster.MemberEntry) string {
	var out []string
	for _, e := range list {
		out = append(out, e.Name+" "+strings.Join(e.PeerURLs, ","))
	}
	return strings.Join(out, "; ")
}
