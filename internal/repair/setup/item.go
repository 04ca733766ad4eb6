// Package setup reads the files and host settings that a node's programs depend on, and keeps their
// last known good state. It writes only that record. Package remedy decides what to put back.
package setup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// Item is one version of a file or a host setting. It may contain secrets.
type Item struct {
	// Name is an absolute path, or the name of a setting.
	Name   string      `json:"name"`
	Absent bool        `json:"absent,omitempty"`
	Data   []byte      `json:"data,omitempty"`
	Link   string      `json:"link,omitempty"`
	Mode   fs.FileMode `json:"mode,omitempty"`
	UID    int         `json:"uid,omitempty"`
	GID    int         `json:"gid,omitempty"`
	// Unknown is true for a file that could not be read, or was never seen to work. It is not compared.
	Unknown bool `json:"unknown,omitempty"`
	// Changed is the latest time at which this version can have appeared. It is zero if that is unknown.
	Changed time.Time `json:"changed,omitzero"`
	// AtStart is the version with which the program last started, if it has only reloaded this one.
	AtStart *Item `json:"atStart,omitempty"`
}

// IsFile reports whether the item is a file rather than a setting.
func (i Item) IsFile() bool { return filepath.IsAbs(i.Name) }

// Lost reports whether the file is missing or empty.
func (i Item) Lost() bool {
	return len(bytes.Trim(i.Data, "\x00\n ")) == 0 && i.Link == "" && !i.Unknown
}

// Digest identifies the content, the mode and the owner.
func (i Item) Digest() string {
	if i.Absent {
		return "absent"
	}
	return hostfiles.Digest(fmt.Appendf(nil, "%s %q %s", i.permissions(), i.Link, i.Data))
}

func (i Item) permissions() string { return fmt.Sprintf("%s %d:%d", i.Mode, i.UID, i.GID) }

// With returns the file with other content. A new file is readable only by this process's user.
func (i Item) With(data []byte) Item {
	if i.Absent {
		i.Mode, i.UID, i.GID = 0o600, os.Geteuid(), os.Getegid()
	}
	i.Absent, i.Data = false, data
	return i
}

// Host is the local host.
type Host struct {
	Config cluster.Config
	Name   string
	// Root is prepended to every path. Only tests set it.
	Root string
}

// Path returns where this process finds a file of the host.
func (h Host) Path(name string) string { return filepath.Join("/", h.Root, name) }

func (h Host) withoutRoot(path string) string { return strings.TrimPrefix(path, h.Root) }

// Glob returns the host's paths that match the patterns.
func (h Host) Glob(patterns ...string) (names []string) {
	for _, pattern := range patterns {
		found, _ := filepath.Glob(h.Path(pattern)) // a malformed pattern matches nothing
		for _, path := range found {
			names = append(names, h.withoutRoot(path))
		}
	}
	return names
}

// maxFile is larger than any configuration file, and keeps programs and logs out of the record.
const maxFile = 256 << 10

// File reads a file, without following a symbolic link.
func (h Host) File(name string) Item {
	item := Item{Name: name}
	var st unix.Stat_t
	err := unix.Lstat(h.Path(name), &st)
	if errors.Is(err, fs.ErrNotExist) && name != filepath.Dir(name) {
		item.Absent, item.Changed = true, h.File(filepath.Dir(name)).Changed
		return item
	}
	// Unlike the modification time, the change time also shows mv, cp -p and package upgrades.
	item.Changed = time.Unix(st.Ctim.Unix()).UTC()
	item.Mode, item.UID, item.GID = fs.FileMode(st.Mode).Perm(), int(st.Uid), int(st.Gid)
	switch kind := st.Mode & unix.S_IFMT; {
	case kind == unix.S_IFLNK:
		item.Link, err = os.Readlink(h.Path(name))
	case kind == unix.S_IFREG && st.Size <= maxFile:
		item.Data, err = os.ReadFile(h.Path(name))
	default:
		item.Unknown = true
	}
	item.Unknown = item.Unknown || err != nil
	return item
}

// Target returns the path that a symbolic link points to.
func (i Item) Target() string {
	if filepath.IsAbs(i.Link) {
		return i.Link
	}
	return filepath.Join(filepath.Dir(i.Name), i.Link)
}
