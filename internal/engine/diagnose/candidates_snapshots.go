package diagnose

import (
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// snapshots gives one candidate for each snapshot file, the newest revision
// first, and of one revision the file that was written last.
func (v view) snapshots(highest cluster.Known[int64]) []Candidate {
	var out []Candidate
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			out = append(out, v.snapshot(h, s, highest))
		}
	}
	sort.SliceStable(out, func(i, j int) bool {
		a, b := out[i], out[j]
		if (a.Integrity == Unusable) != (b.Integrity == Unusable) {
			return a.Integrity != Unusable
		}
		if a.Revision.Value != b.Revision.Value {
			return a.Revision.Value > b.Revision.Value
		}
		if !a.At.Equal(b.At) {
			return a.At.After(b.At)
		}
		return a.ID < b.ID
	})
	return out
}

func (v view) snapshot(h cluster.HostFacts, s cluster.SnapshotFacts, highest cluster.Known[int64]) Candidate {
	c := Candidate{ID: snapshotID(h.Name, s.Path), Kind: FromSnapshot, Host: h.Name,
		Path: s.Path, SHA256: s.SHA256, At: s.Modified, Integrity: Sound}
	switch {
	case s.Unfinished:
		return c.refuse(i18n.New("candidate.unfinished", s.Path))
	case s.Packed == cluster.PackedSplit:
		return c.refuse(i18n.New("candidate.in-pieces", h.Name, s.Unpack))
	case s.Unpack != "" && unreadSnapshot(s):
		return c.refuse(i18n.New("candidate.packed", s.Packed, h.Name, s.Unpack))
	case s.Packed != "" && unreadSnapshot(s):
		return c.refuse(i18n.New("candidate.packed-somehow", s.Packed))
	case unreadSnapshot(s):
		return c.refuse(i18n.New("candidate.unread", s.DB.Explain()))
	case !s.DB.OK:
		return c.refuse(i18n.New("candidate.no-snapshot", s.DB.Explain()))
	}
	c.Revision = cluster.Is(s.DB.Value.Revision)
	c.Loss = v.snapshotLoss(s, highest)
	if glanced(s) {
		c.Integrity = Partial
	}
	switch {
	case s.Trailer == cluster.TrailerWrong:
		return c.refuse(i18n.New("candidate.digest-wrong"))
	case len(s.Damage) > 0:
		return c.refuse(i18n.New("candidate.damaged", s.Damage[0].What))
	case !v.ofThisCluster(s.DB.Value.Members) && !v.standbyCopy(s):
		c.OnlyByName = s.Trailer == cluster.TrailerGood
		return c.refuse(i18n.New("candidate.other-cluster"))
	case v.ofReplacement(s):
		c.OnlyByName = s.Trailer == cluster.TrailerGood
		return c.refuse(i18n.New("candidate.replacement"))
	case s.Trailer == cluster.TrailerMissing:
		return c.refuse(v.noTrailer(c))
	}
	return c
}

// unreadSnapshot tells a file of which nothing is known, as it is when there was no
// time to read it, from one that is no snapshot.
func unreadSnapshot(s cluster.SnapshotFacts) bool { return !s.DB.OK && s.Trailer == "" }

// deadLink tells a link that could not be followed. It is named, but nothing waits for
// it: no time makes it readable, and it may have been dead for years.
func deadLink(s cluster.SnapshotFacts) bool { return s.DB.Reason == cluster.ReasonDangling }

// glanced tells a snapshot of which only the beginning was read: for want of time, or
// because enough newer ones are sound.
func glanced(s cluster.SnapshotFacts) bool {
	return s.DB.OK && s.Trailer == cluster.TrailerUnread && len(s.Damage) == 0
}

// newestKept finds the sound snapshot of this cluster with the highest revision.
func (v view) newestKept() (newest cluster.SnapshotFacts) {
	for _, b := range v.backups() {
		if v.soundBackup(b) && (!newest.DB.OK || b.DB.Value.Revision > newest.DB.Value.Revision) {
			newest = b.SnapshotFacts
		}
	}
	return newest
}

// olderThanRead tells that a snapshot which was not read is older than one that was:
// nobody has to wait for it.
func (v view) olderThanRead(s cluster.SnapshotFacts) bool {
	if !v.newest.DB.OK {
		return false
	}
	if s.DB.OK {
		return s.DB.Value.Revision <= v.newest.DB.Value.Revision || !v.ofThisCluster(s.DB.Value.Members)
	}
	h := v.newest.Hazards.Value
	return s.Modified.Before(age{h.System, h.Renewed}.caps(v.newest.Modified, packing)) && !s.Modified.IsZero()
}

// packing is how long it may take to save a snapshot and pack it.
const packing = time.Hour

// awaitedBefore finds a snapshot that is newer than a candidate, as far as its revision or
// its time tells, and was not read to its end: nothing older is recommended before it was.
// A survivor that is not proven to have it all may have been down when that was saved.
func (v view) awaitedBefore(c Candidate) (newest backup, found bool) {
	since := v.ageOf(c).caps(c.At, packing)
	if !c.stored() {
		if c.Kind != FromSurvivor || c.Loss.Proven {
			return backup{}, false
		}
		since = v.lastLived(c).caps(c.At, clockLeeway)
	}
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			later := unreadSnapshot(s) && !deadLink(s) && s.Modified.After(since) && (c.stored() || !v.olderThanRead(s))
			more := glanced(s) && v.ofThisCluster(s.DB.Value.Members) && (s.DB.Value.Revision > c.Revision.Value && !v.olderThanRead(s) || c.is(h.Name, s))
			if (later || more) && (!found || s.Modified.After(newest.Modified)) {
				newest, found = backup{h.Name, s}, true
			}
		}
	}
	return newest, found
}

// packed finds the newest snapshot that nobody can take before it is unpacked, where
// nothing as new could be read.
func (v view) packed() (newest backup, found bool) {
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			if s.Packed != "" && unreadSnapshot(s) && !v.olderThanRead(s) && (!found || s.Modified.After(newest.Modified)) {
				newest, found = backup{h.Name, s}, true
			}
		}
	}
	return newest, found
}

func (c Candidate) is(host string, s cluster.SnapshotFacts) bool {
	return c.Kind == FromSnapshot && c.Host == host && c.Path == s.Path
}

func snapshotID(host, path string) string {
	return cluster.Source{Kind: cluster.SourceSnapshot, Host: host, Name: path}.String()
}

// dateByData replaces a file's time by the last lease renewal in its data, if that is known,
// because copying a file changes its time. A file that was written right after the renewal
// is the original.
func (c *Candidate) dateByData(renewed time.Time) {
	_, replayed := cluster.ReplayedAt(c.Path)
	switch {
	case replayed || renewed.IsZero():
	case later(c.At, renewed):
		c.date(renewed)
	default:
		c.date(c.At)
	}
}

// date sets the time of a candidate's data, from better evidence than a file's time.
func (c *Candidate) date(at time.Time) { c.At, c.Loss.Since, c.Loss.SinceIsFileTime = at, at, false }

// onlyByName returns an intact snapshot that is not recommended only because it lists
// other members, as it does after a move to new machines.
func (d Diagnosis) onlyByName() (Candidate, bool) {
	if c, ok := d.contested(); ok {
		return c, true
	}
	for _, c := range d.Candidates {
		if c.OnlyByName {
			return c, true
		}
	}
	return Candidate{}, false
}

// RestoreCommand returns the command that puts the whole cluster at a source.
func RestoreCommand(source string) string { return "salvor restore " + cmdline.QuoteShell(source) }

func (c Candidate) refuse(why i18n.Text) Candidate {
	c.Integrity, c.Why = Unusable, why
	return c
}

// ofThisCluster tells whether a snapshot's member list shares a name, an ID or a peer
// URL with the configured members. A snapshot without a list passes.
func (v view) ofThisCluster(list []cluster.MemberEntry) bool {
	if len(list) == 0 {
		return true
	}
	for _, e := range list {
		for _, m := range v.members {
			if e.Name == m.cfg.Name || cluster.Equal(memberID(m), cluster.Is(e.ID)) && len(list) > 1 || cluster.SharesURL(e.PeerURLs, m.cfg.PeerURLs) {
				return true
			}
		}
	}
	return false
}

func (v view) snapshotLoss(s cluster.SnapshotFacts, highest cluster.Known[int64]) Loss {
	l := Loss{Since: s.Modified, SinceIsFileTime: true, Revisions: cluster.Unknown[int64]("%s", highest.Explain()),
		Objects: cluster.Unknown[int64]("no copy of the lost data is left to compare with")}
	if highest.OK {
		l.Revisions = cluster.Is(max(0, highest.Value-s.DB.Value.Revision))
	}
	for _, m := range v.members {
		for _, ch := range m.facts.Changes {
			if ch.Since == s.DB.Value.Revision && (!l.Objects.OK || ch.Changed+ch.Deleted > l.Objects.Value) {
				l.Objects, l.Sample = cluster.Is(ch.Changed+ch.Deleted), ch.Objects
			}
		}
	}
	if at := v.witnessed(); l.Revisions.OK && !at.IsZero() {
		doubt := i18n.New("candidate.witnessed", highest.Value, at.UTC().Format(time.RFC3339))
		l.Doubt = &doubt
	}
	return l
}

// standbyCopy tells what a takeover has brought, which is another cluster's on purpose.
func (v view) standbyCopy(s cluster.SnapshotFacts) bool {
	_, brought := cluster.ReplayedAt(s.Path)
	return brought && v.facts.Config.Standby.Of != ""
}
