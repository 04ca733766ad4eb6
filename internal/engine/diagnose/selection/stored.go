package selection

import (
	"cmp"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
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
	superseded := supersededIDs(v)
	sort.SliceStable(out, func(i, j int) bool {
		a, b := out[i], out[j]
		if (a.Integrity == Unusable) != (b.Integrity == Unusable) {
			return a.Integrity != Unusable
		}
		if superseded[a.ID] != superseded[b.ID] {
			return superseded[b.ID]
		}
		return a.Revision.Value > b.Revision.Value
	})
	return out
}

// snapshotCandidates returns a candidate for each snapshot file. Usable ones come first, ordered by
// highest revision and then by latest modification time.
func snapshotCandidates(v view.Cluster) []Candidate {
	var out []Candidate
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			out = append(out, snapshotCandidate(v, h, s))
		}
	}
	sort.SliceStable(out, func(i, j int) bool {
		a, b := out[i], out[j]
		if (a.Integrity == Unusable) != (b.Integrity == Unusable) {
			return a.Integrity != Unusable
		}
		return cmp.Or(cmp.Compare(b.Revision.Value, a.Revision.Value), b.At.Compare(a.At), cmp.Compare(a.ID, b.ID)) < 0
	})
	return out
}

// snapshotCandidate returns the candidate for a snapshot file. If that is unusable, its Why gives the reason.
func snapshotCandidate(v view.Cluster, h cluster.HostFacts, s cluster.SnapshotFacts) Candidate {
	c := Candidate{ID: view.SnapshotID(h.Name, s.Path), Kind: FromSnapshot, Host: h.Name,
		Path: s.Path, SHA256: s.SHA256, At: s.Modified, Integrity: Intact}
	switch {
	case s.Unfinished:
		return c.refused(i18n.New("candidate.unfinished",
			"not usable: it is truncated. `etcdctl snapshot save` or a copy was interrupted or is still running; `salvor snapshot check %s` shows what it contains", s.Path))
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
	case !s.DB.OK:
		return c.refused(i18n.New("candidate.no-snapshot", "unusable: not an etcd snapshot (%s)", s.DB.Explain()))
	}
	c.Revision = cluster.Is(s.DB.Value.Revision)
	c.Loss = Loss{Since: c.At, SinceIsFileTime: true}
	if view.PartlyRead(s) {
		c.Integrity = Partial
	}
	switch {
	case s.Trailer == cluster.TrailerWrong:
		return c.refused(i18n.New("candidate.digest-wrong",
			"unusable: the content does not match its trailing sha256; the file was modified or truncated"))
	case len(s.Damage) > 0:
		return c.refused(i18n.New("candidate.damaged", "unusable: damaged (%s)", s.Damage[0].Explain()))
	case !v.OfThisCluster(s.DB.Value.Members) && !isStandbyCopy(v, s):
		c.OnlyByName = s.Trailer == cluster.TrailerGood
		return c.refused(history.OtherClusterText())
	case isOfReplacement(v, s.Hazards):
		c.OnlyByName = s.Trailer == cluster.TrailerGood
		return c.refused(fromReplacementCluster())
	case s.Trailer == cluster.TrailerMissing:
		return c.refused(explainMissingDigest(v, c))
	}
	return c
}

// explainMissingDigest explains why a db without a digest is not used as a snapshot. For a file in a member's
// own data dir, it also explains how to use it.
func explainMissingDigest(v view.Cluster, c Candidate) i18n.Text {
	for _, m := range v.Members {
		if m.Config.Host == c.Host && strings.HasPrefix(c.Path, filepath.Join(m.Config.DataDir, "member")+"/") {
			return i18n.New("candidate.renamed-db",
				"this is a renamed db, not a snapshot. To use it, stop the member, move %s away, rename this file to that name, and diagnose again", m.Config.DB())
		}
	}
	return i18n.New("candidate.no-trailer",
		"it has no trailing sha256, so it is a copied db file or was truncated, and may be incomplete")
}

// isStandbyCopy reports whether a takeover produced the snapshot. It is expected to list the
// primary's members.
func isStandbyCopy(v view.Cluster, s cluster.SnapshotFacts) bool {
	return s.Origin.Replayed && v.Facts.Config.Standby.Of != ""
}

// unreadNewerSnapshot returns a snapshot that was not fully read and may be newer than c, judging by
// its revision or file time. Nothing older is recommended until it is read. This also applies to a
// survivor, because it may have been down when the snapshot was saved.
func unreadNewerSnapshot(v view.Cluster, c Candidate) (newest view.Snapshot, found bool) {
	since := view.DataTime(c.At, leaseTimeOf(v, c).renewed, view.MaxCompressTime)
	if !c.Stored() {
		if c.Kind != FromSurvivor {
			return view.Snapshot{}, false
		}
		since = view.DataTime(c.At, ownLeaseTime(v, c).renewed, view.ClockLeeway)
	}
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			// Only the file time is known about a snapshot that was not read at all.
			savedLater := view.IsUnread(s) && !view.IsDanglingLink(s) && s.Modified.After(since) && (c.Stored() || !v.NoNeedToRead(s))
			// A partly read snapshot has a revision, but its digest is not verified. It must be read
			// if it would beat c, or if it is c.
			wouldWin := snapshotPasses(v, view.Snapshot{Host: h.Name, SnapshotFacts: s}, c) && !v.NoNeedToRead(s)
			needsVerifying := view.PartlyRead(s) && v.OfThisCluster(s.DB.Value.Members) && (wouldWin || c.isSnapshotFile(h.Name, s))
			if (savedLater || needsVerifying) && (!found || s.Modified.After(newest.Modified)) {
				newest, found = view.Snapshot{Host: h.Name, SnapshotFacts: s}, true
			}
		}
	}
	return newest, found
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
		out = append(out, copyCandidate(c))
	}
	return out
}

func copyCandidate(f history.DirCopy) Candidate {
	c := Candidate{ID: f.ID, Kind: FromCopy, Host: f.Host, Path: f.Path, At: f.Disk.Value.Modified, Integrity: Partial}
	if !f.Refusal.IsZero() {
		return c.refused(f.Refusal)
	}
	c.Revision, c.LastTerm, c.LastIndex = cluster.Is(f.Revision), f.End.Term, f.End.Index
	c.Loss = Loss{Since: c.At, SinceIsFileTime: true}
	c.dateByData(f.Hazards.Value.Renewed)
	return c
}

// StoredAheadOfSurvivor returns a stored candidate with a higher revision than the chosen survivor.
func StoredAheadOfSurvivor(candidates []Candidate) (Candidate, bool) {
	chosen, _ := Chosen(candidates)
	if chosen.Kind != FromSurvivor || !chosen.Revision.OK {
		return Candidate{}, false
	}
	return First(candidates, func(c Candidate) bool {
		return c.Stored() && c.Integrity != Unusable && c.Revision.Value > chosen.Revision.Value
	})
}

// Abandoned reports whether the stored candidate c belongs to another cluster than the chosen one,
// or to a history that has been given up or has fewer changes by users.
func Abandoned(v view.Cluster, c, chosen Candidate) bool {
	chosenTime, storedTime := leaseTimeOf(v, chosen), leaseTimeOf(v, c)
	hasFewerChanges := v.Facts.Compared.Lead(c.ID, comparedAs(v, chosen)) < 0
	return hasFewerChanges || chosenTime.differsInCluster(storedTime) || chosenTime.after(storedTime) || supersededIDs(v)[c.ID]
}
