package selection

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// whyChosen says why a candidate of the given kind was chosen.
func whyChosen(kind CandidateKind) i18n.Text {
	switch kind {
	case FromQuorum:
		return i18n.New("candidate.chosen.quorum", "chosen: etcd has quorum and is serving this data")
	case FromDisks:
		return i18n.New("candidate.chosen.disks",
			"chosen: enough members have intact disks, and together they have every acknowledged write")
	case FromSurvivor:
		return i18n.New("candidate.chosen.survivor", "chosen: the most up-to-date WAL by raft's rule (last term, then last index)")
	case FromSnapshot:
		return i18n.New("candidate.chosen.snapshot", "chosen: the newest intact snapshot; no member has a usable disk")
	case FromCopy:
		return i18n.New("candidate.chosen.copy",
			"chosen: a copied or moved data dir, the newest data available; its WAL is replayed to the end")
	case FromVault:
		return i18n.New("candidate.chosen.vault",
			"chosen: the newest reachable backup in the vault, and the newest data available; it is fetched and checked before anything changes")
	case FromPages:
		return i18n.New("candidate.chosen.remains", "chosen with --source: the recoverable part of a member's db")
	}
	return i18n.Verbatim(string(kind))
}

// LosesMore says that a candidate has less data than the chosen one.
func LosesMore(chosen string) i18n.Text {
	return i18n.New("candidate.loses-more", "not chosen: %s keeps more data, or the same data with fewer changes", chosen)
}

func oneOfTwoHistories(id string) i18n.Text {
	return i18n.New("candidate.one-history", "one of two histories. To keep this one, use --source %s", id)
}

func otherHistoryDoubt() i18n.Text {
	return i18n.New("candidate.other-life",
		"The other history may have an unknown number of writes that this one lacks. No files are deleted.")
}

func behindSetAside(id string, revision int64) i18n.Text {
	return i18n.New("candidate.behind-aside",
		"%[1]s has a higher revision (%[2]s). To keep that history instead, use --source %[1]s", id, revision)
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
	return i18n.New("candidate.replacement", "not recommended: its kube-system UID differs from that of the backups in the vault")
}
