package worklist

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
)

// Item is an object in a plan, with the change to make and the digest of its content. The content
// is stored separately, because it may be secret.
type Item struct {
	Ref
	Change Change `json:"change"`
	// SHA256 is the digest of the content, or empty if the change needs none.
	SHA256 string `json:"sha256,omitempty"`
	// Destroys is true if the plan has shown that the write destroys data.
	Destroys bool `json:"destroys,omitempty"`
}

// Work is a set of objects to write, and the directories that they use.
type Work struct {
	Objects []Item `json:"objects"`
	// From is the directory with the objects' contents, one object per line. It is removed once
	// all objects have been written.
	From string `json:"from"`
	// Aside is the directory for the replaced objects and the record of what was written.
	Aside string `json:"aside"`
	// Manager is the field manager name to write with.
	Manager string `json:"manager"`
	// KeepPaused is true if objects are left out, so that the controllers which wait for all must go on waiting.
	KeepPaused bool `json:"keepPaused,omitempty"`
}

// Change is what is done with an object.
type Change string

// The kinds of change. Their values are stable.
const (
	Created  Change = "create"
	Merged   Change = "merge"
	Replaced Change = "replace"
	// Kept means that a volume is retained and reserved for its recreated PVC.
	Kept Change = "keep"
	// Rebound means that an existing PVC is recreated on its former volume.
	Rebound Change = "rebind"
	// Edited means that some fields of an object are set, and Recreated that it is deleted and created again
	// for that. Removed means that it is deleted.
	Edited    Change = "edit"
	Recreated Change = "recreate"
	Removed   Change = "delete"
)

// IsEdit reports whether the content of an item with this change is an Edit instead of an object.
func (c Change) IsEdit() bool { return c == Edited || c == Recreated || c == Removed }

// HasEdits reports whether the work does more than restore whole objects.
func (w Work) HasEdits() bool {
	return slices.ContainsFunc(w.Objects, func(i Item) bool { return i.Change.IsEdit() })
}

// Digest returns the SHA-256 of content in hexadecimal.
func Digest(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}
