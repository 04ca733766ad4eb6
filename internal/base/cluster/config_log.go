package cluster

import (
	"cmp"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// VaultLog configures how etcd's raft log is shipped to the vault between backups.
type VaultLog struct {
	// Every is the shipping interval, which is roughly the worst-case data loss. If it is unset, no log
	// is shipped.
	Every Span `json:"every,omitzero" yaml:"every,omitempty"`
	// Keep is how far back point-in-time recovery can go. The default is 7 days.
	Keep Span `json:"keep,omitzero" yaml:"keep,omitempty"`
	// Spool limits the size of the files that an agent buffers for unreachable targets. The default
	// is 1GiB.
	Spool Size `json:"spool,omitzero" yaml:"spool,omitempty"`
}

// Retention returns Keep, with the default applied.
func (l VaultLog) Retention() time.Duration { return cmp.Or(time.Duration(l.Keep), 7*24*time.Hour) }

// SpoolBytes returns Spool, with the default applied.
func (l VaultLog) SpoolBytes() int64 { return cmp.Or(int64(l.Spool), 1<<30) }

// Size is a number of bytes. It is encoded with a unit, such as 500MiB or 1GiB.
type Size int64

// MarshalText formats s in the largest unit that divides it.
func (s Size) MarshalText() ([]byte, error) { return Bandwidth(s).MarshalText() }

// UnmarshalText parses a number with a unit.
func (s *Size) UnmarshalText(b []byte) error {
	if (*Bandwidth)(s).UnmarshalText(b) != nil {
		return i18n.Errorf("invalid size %q: use a form such as 500MiB or 1GiB", b)
	}
	return nil
}
