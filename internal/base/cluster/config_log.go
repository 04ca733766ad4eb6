package cluster

import (
	"cmp"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// VaultLog says how etcd's raft log is shipped to the vault between backups.
type VaultLog struct {
	// Every is how often, and so about how much the worst day loses; without it no log
	// is shipped.
	Every Span `json:"every,omitzero" yaml:"every,omitempty"`
	// Keep is how far back a moment can be chosen; 7 days if left out.
	Keep Span `json:"keep,omitzero" yaml:"keep,omitempty"`
	// Spool bounds the files that an agent keeps for targets that are away; 1GiB if left out.
	Spool Size `json:"spool,omitzero" yaml:"spool,omitempty"`
}

// Kept is Keep with its default.
func (l VaultLog) Kept() time.Duration { return cmp.Or(time.Duration(l.Keep), 7*24*time.Hour) }

// SpoolBytes is Spool with its default.
func (l VaultLog) SpoolBytes() int64 { return cmp.Or(int64(l.Spool), 1<<30) }

// Size is a number of bytes; in files with a unit: 500MiB, 1GiB.
type Size int64

// MarshalText writes the largest unit that divides it.
func (s Size) MarshalText() ([]byte, error) { return Bandwidth(s).MarshalText() }

// UnmarshalText reads a number with a unit.
func (s *Size) UnmarshalText(b []byte) error {
	if (*Bandwidth)(s).UnmarshalText(b) != nil {
		return i18n.Errorf("read size %q: write it like 500MiB or 1GiB", b)
	}
	return nil
}
