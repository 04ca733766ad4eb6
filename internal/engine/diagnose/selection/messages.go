package selection

import (
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// whyChosen says why a candidate is used unless the operator names another.
func whyChosen(c Candidate) i18n.Text {
	switch c.Kind {
	case FromQuorum:
		return i18n.New("candidate.chosen.quorum", "chosen: etcd has quorum and is serving this data")
	case FromDisks:
		if !c.Loss.Proven {
			return i18n.New("candidate.chosen.disks-unproven",
				"chosen: enough members have intact disks to form a quorum, but data loss cannot be ruled out")
		}
		return i18n.New("candidate.chosen.disks",
			"chosen: enough members have intact disks, and together they have every acknowledged write")
	case FromSurvivor:
		return i18n.New("candidate.chosen.survivor", "chosen: the most up-to-date WAL by raft's rule (last term, then last index)")
	case FromSnapshot:
		return i18n.New("candidate.chosen.snapshot", "chosen: the newest intact snapshot; no member has newer data")
	case FromCopy:
		return i18n.New("candidate.chosen.copy",
			"chosen: a copied or moved data dir, the newest data available; its WAL is replayed to the end")
	case FromVault:
		if c.isShippedLog() {
			return i18n.New("candidate.chosen.log",
				"chosen: the newest backup plus the log shipped after it; both are fetched, replayed and checked before anything changes")
		}
		return i18n.New("candidate.chosen.vault",
			"chosen: the newest reachable backup in the vault, and the newest data available; it is fetched and checked before anything changes")
	case FromPages:
		return i18n.Textf("chosen: its WAL is missing, but its db is intact and has the newest data")
	}
	return i18n.Verbatim(string(c.Kind))
}

func losesMore(chosen string) i18n.Text {
	return i18n.New("candidate.loses-more", "not chosen: %s keeps more data, or the same data with fewer changes", chosen)
}

func oneOfTwoHistories(id string) i18n.Text {
	return i18n.New("candidate.one-history", "one of two histories. To keep this one, use --source %s", cmdline.QuoteShell(id))
}

func otherHistoryDoubt() i18n.Text {
	return i18n.New("candidate.other-life",
		"The other history may have an unknown number of writes that this one lacks. No files are deleted.")
}

func splitDoubt() i18n.Text {
	return i18n.New("candidate.split", "The members may have different data: one may have acknowledged writes that another lacks.")
}

func placesUnread(places i18n.Text) i18n.Text {
	return i18n.New("candidate.places-unread", "Sources that could not be read (%s) may be newer.", places)
}

func olderThan(location string) i18n.Text {
	return i18n.New("candidate.older", "not chosen: not newer than %s", location)
}

func fromReplacementCluster() i18n.Text {
	return i18n.New("candidate.replacement", "not recommended: its kube-system UID differs from the one that is recorded for this cluster")
}

func noBaseText(m view.Member) i18n.Text {
	return i18n.New("candidate.no-db",
		"unusable: no db was found to replay the WAL of %s onto; if the WAL is intact, copy a recent snapshot to that host and list it in salvor.yaml", m.Config.Name)
}

// behindText compares the WAL of a survivor with that of the chosen one.
func behindText(c, chosen Candidate) i18n.Text {
	if c.position() == chosen.position() {
		return i18n.New("candidate.level",
			"not chosen: its WAL ends at the same entry as the chosen one (term %d, index %d)", c.LastTerm, c.LastIndex)
	}
	if chosen.position().Less(c.position()) {
		return losesMore(chosen.ID)
	}
	return i18n.New("candidate.behind",
		"not chosen: its WAL ends at term %d, index %d, behind the chosen one (term %d, index %d)",
		c.LastTerm, c.LastIndex, chosen.LastTerm, chosen.LastIndex)
}

// awaitsText explains that a snapshot must be read before the candidate id can be recommended.
func awaitsText(id string, unread view.Snapshot) i18n.Text {
	switch file := view.SnapshotID(unread.Host, unread.Path); {
	case unread.InPieces():
		return i18n.New("candidate.newer-in-pieces",
			"not recommended: %s is newer, but is split into parts. Concatenate them first, or select this one with --source %s", file, cmdline.QuoteShell(id))
	case unread.Packed != "":
		return i18n.New("candidate.newer-packed",
			"not recommended: %[1]s is newer, but is an archive (%[3]s). Extract it first, or select this one with --source %[2]s", file, cmdline.QuoteShell(id), unread.Packed)
	case id == file:
		return i18n.New("candidate.newest-unread",
			"not recommended yet: reading it timed out. Diagnose again with a larger --budget, or use --source %s, which reads it completely before anything changes", cmdline.QuoteShell(file))
	default:
		return i18n.New("candidate.newer-unread",
			"not recommended: %s is newer, but reading it timed out. Diagnose again with a larger --budget, or select this one with --source %s", file, cmdline.QuoteShell(id))
	}
}

// unusableAhead describes a copy that is ahead of the members, but cannot be restored.
func unusableAhead(id string, revision int64, damagedIndex uint64) i18n.Text {
	if damagedIndex > 0 {
		return i18n.New("candidate.behind-damaged",
			"%s has a damaged db but newer entries (up to %d). To keep that history instead, stop the members, move the old data dirs back, and run `salvor diagnose`",
			id, damagedIndex)
	}
	return i18n.New("candidate.behind-unusable",
		"%s has a higher revision (%d), but cannot be used as it is. Run `salvor diagnose --verbose` to see why", id, revision)
}

func discardsReplacement(members []view.Member) i18n.Text {
	highest := int64(0)
	for _, m := range members {
		revision, known := m.RevisionAtMost()
		if !known {
			return i18n.Textf("An unknown number of writes to the other cluster on %s are also discarded.", view.Names(members))
		}
		highest = max(highest, revision)
	}
	return i18n.New("candidate.discards-replacement",
		"Writes to the other cluster on %s, up to revision %d, are also discarded.", view.Names(members), highest)
}
