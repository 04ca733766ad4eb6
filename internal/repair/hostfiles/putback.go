// Package hostfiles tells how the files of a backup's bundle stand to those of this machine,
// and whether it is bare enough to get them back. It writes none.
package hostfiles

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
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

// Entry is what a file ought to be, without its content.
type Entry struct {
	Path   string      `json:"path"` // absolute
	Mode   fs.FileMode `json:"mode"` // permission bits
	UID    int         `json:"uid"`
	GID    int         `json:"gid"`
	Link   string      `json:"link,omitempty"`
	SHA256 string      `json:"sha256,omitempty"`
	// Modified is when it was written first.
	Modified time.Time `json:"modified,omitzero"`
	// Replace tells that what stands in its place may be set aside for it.
	Replace bool `json:"replace,omitempty"`
}

// EntryOf describes a file of a bundle.
func EntryOf(f bundle.File) Entry {
	e := Entry{Path: f.Path, Mode: f.Mode.Perm(), UID: f.UID, GID: f.GID, Link: f.Link, Modified: f.Modified}
	if f.Link == "" {
		e.SHA256 = Digest(f.Data)
	}
	return e
}

// Digest names a content.
func Digest(b []byte) string { sum := sha256.Sum256(b); return hex.EncodeToString(sum[:]) }

// Standing is how a file of the backup stands to what is on the machine.
type Standing string

// The standings.
const (
	Missing  Standing = "missing"  // there is nothing: it would be written
	Same     Standing = "same"     // content, mode and owner
	Differs  Standing = "differs"  // something else is there: it stays, unless it is to be replaced
	Written  Standing = "written"  // it was missing and is there now
	Replaced Standing = "replaced" // what was there lies in the folder for it
)

// State is how one file stands.
type State struct {
	Path     string   `json:"path"`
	Standing Standing `json:"standing"`
	Why      string   `json:"why,omitempty"`   // in what it differs
	Aside    string   `json:"aside,omitempty"` // where what was there is now
}

// Empty is the Why of a file that has lost all its content.
const Empty = "it is empty"

// Compare holds files against the machine; it changes nothing.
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

// Check refuses a path that is none of a file.
func (e Entry) Check() error {
	if !path.IsAbs(e.Path) || path.Clean(e.Path) != e.Path || e.Path == "/" || strings.ContainsRune(e.Path, 0) {
		return i18n.Errorf("put back %q: it is no path of a file", e.Path)
	}
	return nil
}

// Compare holds one file against the machine.
func (e Entry) Compare() State {
	differs := func(why string) State { return State{Path: e.Path, Standing: Differs, Why: why} }
	info, err := os.Lstat(e.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return State{Path: e.Path, Standing: Missing}
	}
	if err != nil {
		return differs(err.Error())
	}
	kind := info.Mode().Type()
	switch {
	case e.Link != "" && kind == fs.ModeSymlink:
		if to, err := os.Readlink(e.Path); err != nil || to != e.Link {
			return differs(fmt.Sprintf("a link to %s, in the backup to %s", to, e.Link))
		}
		return State{Path: e.Path, Standing: Same}
	case e.Link != "" || kind != 0:
		return differs("it is of another kind (" + info.Mode().Type().String() + ")")
	}
	b, err := os.ReadFile(e.Path)
	if err != nil {
		return differs(err.Error())
	}
	if Digest(b) != e.SHA256 {
		if len(b) == 0 {
			return differs(Empty)
		}
		return differs("content")
	}
	var why []string
	if info.Mode().Perm() != e.Mode {
		why = append(why, fmt.Sprintf("mode %04o, in the backup %04o", info.Mode().Perm(), e.Mode))
	}
	if own, ok := info.Sys().(*syscall.Stat_t); ok && (int(own.Uid) != e.UID || int(own.Gid) != e.GID) {
		why = append(why, fmt.Sprintf("owner %d:%d, in the backup %d:%d", own.Uid, own.Gid, e.UID, e.GID))
	}
	if len(why) > 0 {
		return differs(strings.Join(why, "; "))
	}
	return State{Path: e.Path, Standing: Same}
}

// Covered tells whether a path is one of those, or lies below one.
func Covered(p string, by []string) bool {
	return slices.ContainsFunc(by, func(b string) bool {
		b = strings.TrimSuffix(b, "/")
		return p == b || strings.HasPrefix(p, b+"/")
	})
}

// TakenBack tells whether none of the files that were put is in its place.
func TakenBack(files []Entry) bool {
	return !slices.ContainsFunc(files, func(e Entry) bool { return e.Compare().Standing == Same })
}
