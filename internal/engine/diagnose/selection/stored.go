package selection

import (
	"cmp"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// StoredCandidates returns the snapshots, vault backups and copied data dirs, highest revision first.
// Among equals, a snapshot file comes first.
// Their loss is not counted yet.
func StoredCandidates(v view.Cluster) []Candidate {
	out := slices.Concat(snapshotCandidates(v), vaultCandidates(v), copyCandidates(v))
	describeOrigins(v, out)
	sort.SliceStable(out, func(i, j int) bool {
		switch a, b := out[i], out[j]; {
		case (a.Integrity == Unusable) != (b.Integrity == Unusable):
			return a.Integrity != Unusable
		case a.Reached() != b.Reached():
			return a.Reached() > b.Reached()
		default:
			return lacksChecksum(v, b) && !lacksChecksum(v, a)
		}
	})
	return out
}

// lacksChecksum reports whether a file is a copied db, or was made from one. The checksum that a recovery adds proves nothing.
func lacksChecksum(v view.Cluster, c Candidate) bool {
	file := v.SnapshotFiles[c.ID]
	return file.Trailer == cluster.TrailerMissing || v.SnapshotFiles[file.Origin.Source].Trailer == cluster.TrailerMissing
}

// snapshotCandidates returns a candidate for each snapshot file, newest first.
func snapshotCandidates(v view.Cluster) []Candidate {
	var out []Candidate
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			out = append(out, snapshotCandidate(v, h, s))
		}
	}
	slices.SortStableFunc(out, func(a, b Candidate) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.ID, b.ID)) })
	return out
}

// snapshotCandidate returns the candidate for a snapshot file. If that is unusable, its Why gives the reason.
func snapshotCandidate(v view.Cluster, h cluster.HostFacts, s cluster.SnapshotFacts) Candidate {
	c := Candidate{ID: view.SnapshotID(h.Name, s.Path), Kind: FromSnapshot, Host: h.Name,
		Path: s.Path, SHA256: s.SHA256, At: s.Modified, Integrity: Intact}
	db, read := s.DB.Get()
	switch {
	case s.Unfinished:
		return c.refused(i18n.New("candidate.unfinished",
			"not usable: it is truncated. `etcdctl snapshot save` or a copy was interrupted or is still running; `salvor snapshot check %s` shows what it contains", cmdline.QuoteShell(s.Path)))
	case s.Packed == cluster.PackedSplit:
		return c.refused(i18n.New("candidate.in-pieces",
			"not usable yet: it is split into parts. Concatenate them on %s, then diagnose again: %s", h.Name, s.Unpack))
	case s.Unpack != "" && view.IsUnread(s):
		return c.refused(i18n.New("candidate.packed",
			"not usable yet: it is an archive (%s). Extract it on %s, then diagnose again: %s", s.Packed, h.Name, s.Unpack))
	case s.Packed != "" && view.IsUnread(s):
		return c.refused(i18n.New("candidate.packed-somehow",
			"not usable yet: it is an archive (%s). Extract it, then diagnose again", s.Packed))
	case view.IsUnread(s):
		return c.refused(history.UnreadText(s.DB.Explain()))
	case !read:
		return c.refused(i18n.New("candidate.no-snapshot", "unusable: not an etcd snapshot (%s)", s.DB.Explain()))
	}
	c.Revision = cluster.Is(db.Revision)
	c.Loss = Loss{Since: c.At, SinceIsFileTime: true}
	if !s.Origin.Replayed {
		c.dateByData(s.Hazards)
	}
	if view.PartlyRead(s) || s.Trailer == cluster.TrailerMissing {
		c.Integrity = Partial
	}
	switch {
	case s.Trailer == cluster.TrailerWrong:
		return c.refused(i18n.New("candidate.digest-wrong",
			"unusable: the content does not match its trailing sha256; the file was modified or truncated"))
	case len(s.Damage) > 0:
		return c.refused(i18n.New("candidate.damaged", "unusable: damaged (%s)", s.Damage[0].Explain()))
	case !v.OfThisCluster(db.Members) && !isStandbyCopy(v, s):
		c.OnlyByName = s.Trailer == cluster.TrailerGood
		return c.refused(history.OtherClusterText())
	case isOfReplacement(v, s.Hazards), isUnexpected(v, c.ID, s):
		c.OnlyByName = s.Trailer == cluster.TrailerGood
		return c.refused(fromReplacementCluster())
	case s.Trailer == cluster.TrailerMissing:
		if why := whyCopiedDBIsUnusable(v, c); !why.IsZero() {
			return c.refused(why)
		}
	}
	return c
}

// whyCopiedDBIsUnusable returns the zero Text if a db without a digest can be restored. For a file in a
// member's own data dir, it explains how to use that with its WAL.
func whyCopiedDBIsUnusable(v view.Cluster, c Candidate) i18n.Text {
	for _, m := range v.Members {
		if m.Config.Host == c.Host && strings.HasPrefix(c.Path, filepath.Join(m.Config.DataDir, "member")+"/") {
			return i18n.New("candidate.renamed-db",
				"this is a renamed db, not a snapshot. To use it, stop the member, move %s away, rename this file to that name, and diagnose again", m.Config.DB())
		}
	}
	measured, attempted := v.Facts.Compared.Measured(c.ID)
	return textIf(attempted && measured.Revision == 0, i18n.New("candidate.no-trailer",
		"it has no trailing sha256, so it is a copied db file or was truncated, and may be incomplete"))
}

// isStandbyCopy reports whether a takeover produced the snapshot. It is expected to list the
// primary's members.
func isStandbyCopy(v view.Cluster, s cluster.SnapshotFacts) bool {
	return s.Origin.Replayed && v.Facts.Config.Standby.Of != ""
}

// unreadNewerSnapshot returns a snapshot that was not fully read and may be newer than c, judging by
// its revision or file time. Nothing older is recommended until it is read. This also applies to a
// survivor, because it may have been down when the snapshot was saved.
func unreadNewerSnapshot(v view.Cluster, c *source) (newest view.Snapshot, found bool) {
	file := v.SnapshotFiles[c.ID]
	at := c.At
	if c.Kind == FromSnapshot && len(c.vault) == 0 && !file.Origin.Replayed {
		at = file.Modified
	}
	since := view.DataTime(at, c.data.Written, view.MaxCompressTime)
	if !c.Stored() {
		if c.Kind != FromSurvivor || v.QuorumServing {
			return view.Snapshot{}, false
		}
		since = view.DataTime(c.At, c.data.Written, choice.ClockLeeway)
	}
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			// Only the file time is known about a snapshot that was not read at all.
			mayMatter := c.Stored() || !v.NoNeedToRead(s)
			savedLater := view.IsUnread(s) && !view.IsDanglingLink(s) && s.Modified.After(since) && mayMatter
			isNewest := !found || s.Modified.After(newest.Modified)
			if isNewest && (savedLater || needsVerifying(v, h.Name, s, c)) {
				newest, found = view.Snapshot{Host: h.Name, SnapshotFacts: s}, true
			}
		}
	}
	return newest, found
}

// needsVerifying reports whether a partly read snapshot would beat c, or is c. It has a revision, but its digest is not verified.
func needsVerifying(v view.Cluster, host string, s cluster.SnapshotFacts, c *source) bool {
	revision, isOwn := v.OwnRevisionIn(s)
	if !isOwn || !view.PartlyRead(s) {
		return false
	}
	wouldWin := revision > c.Reached() && !v.NoNeedToRead(s)
	return wouldWin || c.isSnapshotFile(host, s)
}

// copyCandidates returns a candidate for each data dir that an operator has copied or moved aside.
// While a quorum serves, they are listed only if the cluster was recreated.
func copyCandidates(v view.Cluster) []Candidate {
	if v.QuorumServing && !history.WasRecreated(v) {
		return nil
	}
	var out []Candidate
	for _, c := range history.DirCopies(v) {
		// A server copies and moves its data dir by itself, also after it has started empty.
		if v.Facts.Config.Embedded() && isOfReplacement(v, c.Hazards) {
			c.Refusal = fromReplacementCluster()
		}
		out = append(out, copyCandidate(v, c))
	}
	return out
}

func copyCandidate(v view.Cluster, f history.DirCopy) Candidate {
	c := Candidate{ID: f.ID, Kind: FromCopy, Host: f.Host, Path: f.Path, At: modTime(f.Disk), Integrity: Partial}
	db, hasDB := view.DBOf(f.Disk)
	if !hasDB || !f.Refusal.IsZero() {
		return c.refused(f.Refusal)
	}
	c.Revision, c.LastTerm, c.LastIndex = cluster.Is(f.Revision), f.End.Term, f.End.Index
	log, hasLog := view.LogOf(f.Disk)
	if measured, _ := v.Facts.Compared.Measured(c.ID); measured.Revision > 0 {
		c.Revision = cluster.Is(measured.Revision)
	} else if isForecast := hasLog && log.Exact; f.Revision > db.Revision && !isForecast {
		c.setMinRevision(db.Revision)
	}
	c.Loss = Loss{Since: c.At, SinceIsFileTime: true}
	c.dateByData(f.Hazards)
	return c
}
