package diagnose

import (
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// snapshotCandidates returns a candidate for each snapshot file. Usable ones come first, ordered by
// highest revision and then by latest modification time.
func (v view) snapshotCandidates(highest cluster.Known[int64]) []Candidate {
	var out []Candidate
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			out = append(out, v.snapshotCandidate(h, s, highest))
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

func (v view) snapshotCandidate(h cluster.HostFacts, s cluster.SnapshotFacts, highest cluster.Known[int64]) Candidate {
	c := Candidate{ID: snapshotID(h.Name, s.Path), Kind: FromSnapshot, Host: h.Name,
		Path: s.Path, SHA256: s.SHA256, At: s.Modified, Integrity: Intact}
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
	if partlyRead(s) {
		c.Integrity = Partial
	}
	switch {
	case s.Trailer == cluster.TrailerWrong:
		return c.refuse(i18n.New("candidate.digest-wrong"))
	case len(s.Damage) > 0:
		return c.refuse(i18n.New("candidate.damaged", s.Damage[0].Explain()))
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

// unreadSnapshot reports whether a file was not read at all, for example because time ran out. It
// is false for a file that was read and is not a snapshot.
func unreadSnapshot(s cluster.SnapshotFacts) bool { return !s.DB.OK && s.Trailer == "" }

// deadLink reports whether a snapshot path is a dangling symlink. It is reported but does not delay
// the choice: more time would not make it readable, and it may have been dangling for years.
func deadLink(s cluster.SnapshotFacts) bool { return s.DB.Reason == cluster.ReasonDangling }

// partlyRead reports whether only the start of a snapshot was read, either because time ran out or
// because enough newer snapshots are intact.
func partlyRead(s cluster.SnapshotFacts) bool {
	return s.DB.OK && s.Trailer == cluster.TrailerUnread && len(s.Damage) == 0
}

// newestSnapshot returns this cluster's intact snapshot with the highest revision.
func (v view) newestSnapshot() (newest cluster.SnapshotFacts) {
	for _, b := range v.backups() {
		if v.isIntactBackup(b) && (!newest.DB.OK || b.DB.Value.Revision > newest.DB.Value.Revision) {
			newest = b.SnapshotFacts
		}
	}
	return newest
}

// olderThanRead reports whether an unread snapshot is no newer than one that was fully read, or is
// another cluster's. The choice does not need to wait for it.
func (v view) olderThanRead(s cluster.SnapshotFacts) bool {
	if !v.newest.DB.OK {
		return false
	}
	if s.DB.OK {
		return s.DB.Value.Revision <= v.newest.DB.Value.Revision || !v.ofThisCluster(s.DB.Value.Members)
	}
	return s.Modified.Before(dataTime(v.newest.Modified, v.newest.Hazards.Value.Renewed, maxCompressTime)) && !s.Modified.IsZero()
}

// maxCompressTime is how long it may take to save and compress a snapshot.
const maxCompressTime = time.Hour

// unreadNewerSnapshot returns a snapshot that was not fully read and may be newer than c, judging by
// its revision or file time. Nothing older is recommended until it is read. This also applies to a
// survivor whose loss is unproven, because it may have been down when the snapshot was saved.
func (v view) unreadNewerSnapshot(c Candidate) (newest backup, found bool) {
	since := dataTime(c.At, v.leaseTimeOf(c).renewed, maxCompressTime)
	if !c.stored() {
		if c.Kind != FromSurvivor || c.Loss.Proven {
			return backup{}, false
		}
		since = dataTime(c.At, v.ownLeaseTime(c).renewed, clockLeeway)
	}
	for _, h := range v.facts.Hosts {
		for _, s := range h.Snapshots {
			// Only the file time is known about a snapshot that was not read at all.
			savedLater := unreadSnapshot(s) && !deadLink(s) && s.Modified.After(since) && (c.stored() || !v.olderThanRead(s))
			// A partly read snapshot has a revision, but its digest is not verified. It must be read
			// if it would beat c, or if it is c.
			wouldWin := s.DB.Value.Revision > c.Revision.Value && !v.olderThanRead(s)
			needsVerifying := partlyRead(s) && v.ofThisCluster(s.DB.Value.Members) && (wouldWin || c.is(h.Name, s))
			if (savedLater || needsVerifying) && (!found || s.Modified.After(newest.Modified)) {
				newest, found = backup{h.Name, s}, true
			}
		}
	}
	return newest, found
}

// newestPacked returns the newest compressed or split snapshot that must be unpacked before use,
// unless a snapshot that is at least as new could be read.
func (v view) newestPacked() (newest backup, found bool) {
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
	case clearlyAfter(c.At, renewed):
		c.setTime(renewed)
	default:
		c.setTime(c.At)
	}
}

// setTime sets the time of a candidate's data, from better evidence than a file's time.
func (c *Candidate) setTime(at time.Time) { c.At, c.Loss.Since, c.Loss.SinceIsFileTime = at, at, false }

// onlyByName returns an intact snapshot that is not recommended only because it lists
// other members, as it does after a move to new hosts.
func (d Diagnosis) onlyByName() (Candidate, bool) {
	if c, ok := d.contested(); ok {
		return c, true
	}
	return firstCandidate(d.Candidates, func(c Candidate) bool { return c.OnlyByName })
}

// RestoreCommand returns the command that restores the whole cluster from a source.
func RestoreCommand(source string) string { return "salvor restore " + cmdline.QuoteShell(source) }

func (c Candidate) refuse(why i18n.Text) Candidate {
	c.Integrity, c.Why = Unusable, why
	return c
}

// ofThisCluster reports whether a snapshot's member list shares a name, ID or peer URL with the
// configured members. An empty list matches.
func (v view) ofThisCluster(list []cluster.MemberEntry) bool {
	if len(list) == 0 {
		return true
	}
	for _, e := range list {
		for _, m := range v.members {
			// An ID counts only in a list of several members. Unrelated single-member clusters with
			// default flags all have the same member ID.
			sameID := cluster.Equal(memberID(m), cluster.Is(e.ID)) && len(list) > 1
			if e.Name == m.cfg.Name || sameID || cluster.SharesURL(e.PeerURLs, m.cfg.PeerURLs) {
				return true
			}
		}
	}
	return false
}

func (v view) snapshotLoss(s cluster.SnapshotFacts, highest cluster.Known[int64]) Loss {
	l := fileLoss(s.Modified, s.DB.Value.Revision, highest)
	l.Doubt = v.witnessDoubt(highest)
	for _, m := range v.members {
		for _, ch := range m.facts.Changes {
			if ch.Since == s.DB.Value.Revision && (!l.Objects.OK || ch.Changed+ch.Deleted > l.Objects.Value) {
				l.Objects, l.Sample = cluster.Is(ch.Changed+ch.Deleted), ch.Objects
			}
		}
	}
	return l
}

// standbyCopy reports whether a takeover produced the snapshot. It is expected to list the
// primary's members.
func (v view) standbyCopy(s cluster.SnapshotFacts) bool {
	_, replayed := cluster.ReplayedAt(s.Path)
	return replayed && v.facts.Config.Standby.Of != ""
}
