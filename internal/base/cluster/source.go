package cluster

import "strings"

// SourceKind is the part of a source's name before the first colon.
type SourceKind string

// The kinds of sources.
const (
	SourceQuorum   SourceKind = "quorum"
	SourceDisks    SourceKind = "disks"
	SourceLive     SourceKind = "live"
	SourceSurvivor SourceKind = "survivor"
	SourceRemains  SourceKind = "remains"
	SourceSnapshot SourceKind = "snapshot"
	SourceCopy     SourceKind = "copy"
	SourceVault    SourceKind = "vault"
	SourceVelero   SourceKind = "velero"
	// SourceFile is a path on the host where Salvor was started. It has no prefix.
	SourceFile SourceKind = "file"
)

// Source names where data comes from. The zero value means that none was named.
type Source struct {
	Kind SourceKind
	// Host is the host that holds a snapshot or a copied data dir.
	Host string
	// Name is a member, a path, or a backup with an optional @MOMENT.
	Name string
}

// Names that can be used in place of a backup's ID.
const (
	// NewestBackup selects the newest data: the newest backup, and the log that was shipped after it.
	NewestBackup = "newest"
	// LastBackup selects that backup alone.
	LastBackup = "last-backup"
)

// VaultSource returns the source for a backup's ID, or for NewestBackup.
func VaultSource(id string) Source { return Source{Kind: SourceVault, Name: id} }

// At returns the vault source s at a recovery point: a time, a revision, a deletion or "end".
func (s Source) At(moment string) Source {
	s.Name += "@" + moment
	return s
}

// ParseSource parses a source as written on the command line and in candidate IDs.
// Text in no other form is a file path.
func ParseSource(text string) Source {
	prefix, rest, _ := strings.Cut(text, ":")
	switch kind := SourceKind(prefix); kind {
	case SourceQuorum, SourceDisks, SourceLive, "":
		if text == prefix {
			return Source{Kind: kind}
		}
	case SourceSurvivor, SourceRemains, SourceVault, SourceVelero:
		if rest != "" {
			return Source{Kind: kind, Name: rest}
		}
	case SourceSnapshot, SourceCopy:
		if host, path, _ := strings.Cut(rest, ":"); host != "" && path != "" {
			return Source{Kind: kind, Host: host, Name: path}
		}
	}
	return Source{Kind: SourceFile, Name: text}
}

// String returns the text that ParseSource accepts.
func (s Source) String() string {
	switch {
	case s.Kind == SourceFile:
		return s.Name
	case s.Host != "":
		return string(s.Kind) + ":" + s.Host + ":" + s.Name
	case s.Name != "":
		return string(s.Kind) + ":" + s.Name
	}
	return string(s.Kind)
}

// ReplacesAll reports whether recovering from s gives every member a new data dir.
func (s Source) ReplacesAll() bool {
	return s.Kind != "" && s.Kind != SourceQuorum && s.Kind != SourceDisks && s.Kind != SourceLive
}
