package view

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Snapshot is one snapshot file with its host.
type Snapshot struct {
	Host string
	cluster.SnapshotFacts
}

// Snapshots returns the snapshot files that were meant as backups.
func (v Cluster) Snapshots() []Snapshot {
	var out []Snapshot
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			if !s.Stray && !s.Unfinished { // these were never meant as backups
				out = append(out, Snapshot{h.Name, s})
			}
		}
	}
	return out
}

// Place returns the snapshot's location as HOST:PATH.
func (b Snapshot) Place() string { return b.Host + ":" + b.Path }

// InPieces reports whether the snapshot was split into several files.
func (b Snapshot) InPieces() bool { return b.Packed == cluster.PackedSplit }

// SavedAt returns when a snapshot was taken. Copying it changes the file's time, but not the
// last lease renewal in its data.
func (b Snapshot) SavedAt() time.Time {
	return DataTime(b.Modified, b.Hazards.Value.Renewed, MaxCompressTime)
}

// MayBeIntact reports whether a snapshot exists but was not fully read. A dangling symlink does not
// count, because it must not suppress the warning that there is nothing to restore.
func (b Snapshot) MayBeIntact() bool {
	return IsUnread(b.SnapshotFacts) && !IsDanglingLink(b.SnapshotFacts) || PartlyRead(b.SnapshotFacts)
}

// SnapshotID returns the candidate ID of a snapshot file.
func SnapshotID(host, path string) string {
	return cluster.Source{Kind: cluster.SourceSnapshot, Host: host, Name: path}.String()
}

// OriginOf returns where the case got a snapshot file from. It is zero for any other file.
func (v Cluster) OriginOf(host, path string) cluster.SnapshotOrigin {
	return v.SnapshotFiles[SnapshotID(host, path)].Origin
}

// VaultID returns the candidate ID of a backup in the vault.
func VaultID(b cluster.BackupFacts) string { return cluster.VaultSource(b.ID).String() }

// IsIntactSnapshot reports whether a snapshot is verified, undamaged and from this cluster.
func (v Cluster) IsIntactSnapshot(b Snapshot) bool {
	return b.DB.OK && len(b.Damage) == 0 && b.Trailer == cluster.TrailerGood && v.OfThisCluster(b.DB.Value.Members)
}

// IsUnread reports whether a file was not read at all, for example because time ran out. It
// is false for a file that was read and is not a snapshot.
func IsUnread(s cluster.SnapshotFacts) bool { return !s.DB.OK && s.Trailer == "" }

// IsDanglingLink reports whether a snapshot path is a dangling symlink. It is reported but does not delay
// the choice: more time would not make it readable, and it may have been dangling for years.
func IsDanglingLink(s cluster.SnapshotFacts) bool { return s.DB.Reason == cluster.ReasonDangling }

// PartlyRead reports whether only the start of a snapshot was read, either because time ran out or
// because enough newer snapshots are intact.
func PartlyRead(s cluster.SnapshotFacts) bool {
	return s.DB.OK && s.Trailer == cluster.TrailerUnread && len(s.Damage) == 0
}

// newestSnapshot returns this cluster's intact snapshot with the highest revision.
func newestSnapshot(v Cluster) (newest cluster.SnapshotFacts) {
	for _, b := range v.Snapshots() {
		if v.IsIntactSnapshot(b) && (!newest.DB.OK || b.DB.Value.Revision > newest.DB.Value.Revision) {
			newest = b.SnapshotFacts
		}
	}
	return newest
}

// NoNeedToRead reports whether an unread snapshot is no newer than the newest intact one, or is
// another cluster's. The choice of a source does not need to wait for it.
func (v Cluster) NoNeedToRead(s cluster.SnapshotFacts) bool {
	if !v.newestSnapshot.DB.OK {
		return false
	}
	if s.DB.OK {
		return s.DB.Value.Revision <= v.newestSnapshot.DB.Value.Revision || !v.OfThisCluster(s.DB.Value.Members)
	}
	return s.Modified.Before(DataTime(v.newestSnapshot.Modified, v.newestSnapshot.Hazards.Value.Renewed, MaxCompressTime)) && !s.Modified.IsZero()
}

// MaxCompressTime is how long it may take to save and compress a snapshot.
const MaxCompressTime = time.Hour

// DataTime returns a file's time, capped at margin after the last Lease renewal in its data, if that
// is known. Copying a file or starting etcd updates the file's time without adding data.
func DataTime(file, renewed time.Time, margin time.Duration) time.Time {
	if most := renewed.Add(margin); !renewed.IsZero() && file.After(most) {
		return most
	}
	return file
}

// NewestPacked returns the newest compressed or split snapshot that must be unpacked before use,
// unless a snapshot that is at least as new could be read.
func (v Cluster) NewestPacked() (newest Snapshot, found bool) {
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			if s.Packed != "" && IsUnread(s) && !v.NoNeedToRead(s) && (!found || s.Modified.After(newest.Modified)) {
				newest, found = Snapshot{h.Name, s}, true
			}
		}
	}
	return newest, found
}

// MayHaveUnreadSnapshots reports whether a newer snapshot may exist that could not be read.
func (v Cluster) MayHaveUnreadSnapshots() bool {
	_, packed := v.NewestPacked()
	return packed || len(v.UnreadLocations()) > 0
}

// UnreadLocations returns the snapshots and snapshot locations that could not be read, as HOST:PATH,
// or as HOST if the host was unreachable.
func (v Cluster) UnreadLocations() []i18n.Text { return slices.Concat(v.UnreadByKind()) }

// UnreadByKind is like UnreadLocations, but returns dangling symlinks separately, because more time
// or more permissions would not make them readable.
func (v Cluster) UnreadByKind() (others, links []i18n.Text) {
	seen := map[string]bool{}
	note := func(place string, u ReadFailure) {
		switch {
		case seen[place]:
		case u.Reason == cluster.ReasonDangling:
			links = append(links, Prefixed(place, u.Why))
		default:
			others = append(others, i18n.Verbatim(place))
		}
		seen[place] = true
	}
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			if s.Packed == "" && (IsUnread(s) || PartlyRead(s)) && !v.NoNeedToRead(s) {
				note(h.Name+":"+s.Path, FailureOf(s.DB))
			}
		}
	}
	for _, p := range v.Facts.Config.Snapshots {
		if c, ok := v.Facts.Config.Host(p.Host); ok && c.Gone {
			continue // the host was given up, along with its snapshots
		}
		h, ok := v.Facts.Host(p.Host)
		if !ok || !h.Reached.OK {
			note(p.Host, ReadFailure{})
			continue
		}
		for _, b := range h.Node.Places {
			if !b.Files.OK {
				note(h.Name+":"+b.Path, FailureOf(b.Files))
			}
		}
	}
	return others, links
}

// VaultUnreadable reports whether the vault was queried and could not be read at all.
func (v Cluster) VaultUnreadable() bool { return !v.Facts.Backups.OK && v.Facts.Backups.Why != "" }

// ReadFailure is why a fact is unknown, as a message and as a classified reason.
type ReadFailure struct {
	Why    i18n.Text
	Reason cluster.Reason
}

// FailureOf returns why a fact is unknown.
func FailureOf[T any](k cluster.Known[T]) ReadFailure { return ReadFailure{k.Explain(), k.Reason} }
