// Package hostfiles compares the files in a backup's bundle with those on this host, and gathers
// the facts that decide whether they can be restored. It writes nothing.
package hostfiles

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Entry describes a file to restore, without its content.
type Entry struct {
	Path   string      `json:"path"` // absolute
	Mode   fs.FileMode `json:"mode"` // permission bits
	UID    int         `json:"uid"`
	GID    int         `json:"gid"`
	Link   string      `json:"link,omitempty"`
	SHA256 string      `json:"sha256,omitempty"`
	// Modified is the original file's modification time.
	Modified time.Time `json:"modified,omitzero"`
	// Replace is true if an existing file at Path may be moved aside.
	Replace bool `json:"replace,omitempty"`
	// PrivateDir is a directory above the file. If it is missing, it is created for its owner only.
	PrivateDir string `json:"privateDir,omitempty"`
}

// EntryOf describes a file of a bundle.
func EntryOf(f bundle.File) Entry {
	e := Entry{Path: f.Path, Mode: f.Mode.Perm(), UID: f.UID, GID: f.GID, Link: f.Link, Modified: f.Modified}
	if f.Link == "" {
		e.SHA256 = Digest(f.Data)
	}
	return e
}

// Digest returns the SHA-256 of b in hexadecimal.
func Digest(b []byte) string { sum := sha256.Sum256(b); return hex.EncodeToString(sum[:]) }

// Status is how a file in the backup compares with the one on the host.
type Status string

// The statuses of a file.
const (
	Missing  Status = "missing"  // the file does not exist and would be written
	Same     Status = "same"     // content, mode and owner all match
	Differs  Status = "differs"  // a different file exists; it is kept unless replacing is allowed
	Written  Status = "written"  // the file was missing and has been written
	Replaced Status = "replaced" // the previous file was moved aside, and this one written
)

// State is the status of one file, with details.
type State struct {
	Path     string    `json:"path"`
	Standing Status    `json:"standing"`
	Why      string    `json:"why,omitempty"`    // how the file differs, in English
	WhyText  i18n.Text `json:"whyText,omitzero"` // Why as a translatable message
	Aside    string    `json:"aside,omitempty"`  // where the previous file was moved
}

// Explain returns how the file differs, for printing.
func (s State) Explain() i18n.Text { return i18n.Recorded(s.Why, s.WhyText) }

// Journals and the JSON output have these two differences only as the text of State.Why, so it must
// not change. The methods below decode it.
const (
	empty        = "it is empty"
	otherContent = "content"
)

// Lost reports whether the file is missing or empty. A kubelet creates an empty file in place of a
// missing one that a static pod mounts.
func (s State) Lost() bool { return s.Standing == Missing || s.Why == empty }

// OtherContent reports whether the file has different content, and is not empty.
func (s State) OtherContent() bool { return s.Why == otherContent }

// Compare compares files with those on this host.
func Compare(all []Entry) ([]State, error) {
	out := make([]State, 0, len(all))
	for _, e := range all {
		if err := e.Check(); err != nil {
			return nil, err
		}
		out = append(out, e.Compare())
	}
	return out, nil
}

// Check returns an error unless Path is a clean, absolute file path.
func (e Entry) Check() error {
	if !path.IsAbs(e.Path) || path.Clean(e.Path) != e.Path || e.Path == "/" || strings.ContainsRune(e.Path, 0) {
		return i18n.Errorf("restore %q: invalid file path", e.Path)
	}
	return nil
}

// Compare compares one file with the one on this host.
func (e Entry) Compare() State {
	differs := func(why i18n.Text) State {
		return State{Path: e.Path, Standing: Differs, Why: why.String(), WhyText: why}
	}
	info, err := os.Lstat(e.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return State{Path: e.Path, Standing: Missing}
	}
	if err != nil {
		return differs(i18n.ErrorText(err))
	}
	kind := info.Mode().Type()
	switch {
	case e.Link != "" && kind == fs.ModeSymlink:
		if to, err := os.Readlink(e.Path); err != nil || to != e.Link {
			return differs(i18n.Textf("links to %s, but to %s in the backup", to, e.Link))
		}
		return State{Path: e.Path, Standing: Same}
	case e.Link != "" || kind != 0:
		return differs(i18n.Textf("different file type (%s)", info.Mode().Type()))
	}
	b, err := os.ReadFile(e.Path)
	if err != nil {
		return differs(i18n.ErrorText(err))
	}
	if Digest(b) != e.SHA256 {
		if len(b) == 0 {
			return differs(i18n.Textf(empty))
		}
		return differs(i18n.Textf(otherContent))
	}
	var why []i18n.Text
	if info.Mode().Perm() != e.Mode {
		why = append(why, i18n.Textf("mode is %04o, but %04o in the backup", info.Mode().Perm(), e.Mode))
	}
	if own, ok := info.Sys().(*syscall.Stat_t); ok && (int(own.Uid) != e.UID || int(own.Gid) != e.GID) {
		why = append(why, i18n.Textf("owner is %d:%d, but %d:%d in the backup", own.Uid, own.Gid, e.UID, e.GID))
	}
	if len(why) > 0 {
		return differs(i18n.Join(why, "; "))
	}
	return State{Path: e.Path, Standing: Same}
}

// Covered reports whether p is one of the paths in by, or is under one of them.
func Covered(p string, by []string) bool {
	return slices.ContainsFunc(by, func(b string) bool {
		b = strings.TrimSuffix(b, "/")
		return p == b || strings.HasPrefix(p, b+"/")
	})
}

// NoneInPlace reports whether none of the files is on the host in its restored form.
func NoneInPlace(files []Entry) bool {
	return !slices.ContainsFunc(files, func(e Entry) bool { return e.Compare().Standing == Same })
}
