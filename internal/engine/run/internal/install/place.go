// Package install writes files on this host, such as those of a backup's bundle and new
// certificates. It creates missing files, and replaces a file only on request, after copying it
// aside. It deletes nothing that it did not create, and does not follow a path out of the one that
// it was given.
package install

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/selinux"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Stage writes the contents of files to a directory that only its owner can read, each named by its
// digest. Put installs them from there.
func Stage(files []bundle.File, dir string) error {
	if err := durable.MakeDir(dir); err != nil {
		return err
	}
	for _, f := range files {
		if f.Link != "" {
			continue
		}
		if err := durable.WriteFile(filepath.Join(dir, hostfiles.Digest(f.Data)), f.Data, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// Put writes the missing files, and replaces those that differ and have Replace set. The contents
// come from a directory that Stage has filled. A replaced file is first copied, with its full path,
// under aside, which only its owner can read. Put stops at the first error, and is idempotent. It
// calls count with the number of files processed so far.
func Put(files []hostfiles.Entry, from, aside string, count func(int)) ([]hostfiles.State, error) {
	var done []hostfiles.State
	for i, e := range files {
		s, err := put(e, from, aside)
		if err != nil {
			return done, i18n.Errorf("install %s: %w", e.Path, err)
		}
		done = append(done, s)
		count(i + 1)
	}
	return done, nil
}

func put(e hostfiles.Entry, from, aside string) (hostfiles.State, error) {
	if err := e.Check(); err != nil {
		return hostfiles.State{}, err
	}
	s := e.Compare() // compare again: two paths may lead to one file, or it may have changed
	switch {
	case s.Standing == hostfiles.Missing:
		s.Standing = hostfiles.Written
		if err := markMissing(e.Path, aside); err != nil {
			return s, err
		}
		if err := makeParents(e); err != nil {
			return s, err
		}
	case s.Standing == hostfiles.Differs && e.Replace:
		s.Standing = hostfiles.Replaced
		var err error
		if s.Aside, err = copyAside(e.Path, aside); err != nil {
			return s, err
		}
	default:
		return s, nil
	}
	return s, write(e, from)
}

func makeParents(e hostfiles.Entry) error {
	if e.PrivateDir != "" {
		if err := errors.Join(os.MkdirAll(filepath.Dir(e.PrivateDir), 0o755), os.MkdirAll(e.PrivateDir, 0o700)); err != nil {
			return err
		}
	}
	return os.MkdirAll(filepath.Dir(e.Path), 0o755)
}

// Undo undoes Put. It restores the replaced files from aside, and keeps the installed ones under
// undone. It leaves a file that already matched before Put, or that has been modified since. It is
// idempotent.
func Undo(files []hostfiles.Entry, aside, undone string) ([]hostfiles.State, error) {
	var done []hostfiles.State
	for _, e := range slices.Backward(files) {
		s, err := undo(e, aside, undone)
		if err != nil {
			return done, i18n.Errorf("restore %s: %w", e.Path, err)
		}
		done = append(done, s)
	}
	return done, nil
}

// undo restores or removes one file that put has written, and returns what happened to it.
func undo(e hostfiles.Entry, aside, undone string) (hostfiles.State, error) {
	if err := e.Check(); err != nil {
		return hostfiles.State{}, err
	}
	s := e.Compare()
	if s.Standing != hostfiles.Same {
		return s, nil
	}
	old := filepath.Join(aside, e.Path)
	info, err := os.Lstat(old)
	wasMissing := errors.Is(err, fs.ErrNotExist)
	if wasMissing {
		_, err = os.Lstat(missingMarker(e.Path, aside))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil // Put did not write this file
	}
	if err != nil {
		return s, err
	}
	if s.Aside, err = copyAside(e.Path, undone); err != nil {
		return s, err
	}
	if wasMissing {
		s.Standing = hostfiles.Missing
		return s, errors.Join(os.Remove(e.Path), durable.SyncDir(filepath.Dir(e.Path)))
	}
	s.Standing = hostfiles.Replaced
	return s, copyOver(old, e.Path, info)
}

// MoveAside copies files under aside, with their full paths, and then removes them. It is idempotent.
func MoveAside(paths []string, aside string) error {
	for _, p := range paths {
		if _, err := os.Lstat(p); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if _, err := copyAside(p, aside); err != nil {
			return err
		}
		if err := errors.Join(os.Remove(p), durable.SyncDir(filepath.Dir(p))); err != nil {
			return err
		}
	}
	return nil
}

// missingMarker returns the file that records that a path did not exist before Put.
func missingMarker(p, aside string) string { return filepath.Join(aside, ".missing", p) }

func markMissing(p, aside string) error {
	marker := missingMarker(p, aside)
	if err := durable.MakeDir(filepath.Dir(marker)); err != nil {
		return err
	}
	return durable.WriteFile(marker, nil, 0o600)
}

// copyAside durably copies the file at p into a directory, under its full path. The original stays
// until the new file replaces it.
func copyAside(p, dir string) (string, error) {
	info, err := os.Lstat(p)
	if err != nil {
		return "", err
	}
	to := filepath.Join(dir, p)
	if err := durable.MakeDir(filepath.Dir(to)); err != nil {
		return "", err
	}
	for n := 2; ; n++ { // never overwrite an earlier copy, which may be the only one
		_, err := os.Lstat(to)
		if errors.Is(err, fs.ErrNotExist) {
			return to, copyOver(p, to, info)
		}
		if same, err := sameContent(p, to); err != nil || same {
			return to, err
		}
		to = fmt.Sprintf("%s.%d", filepath.Join(dir, p), n)
	}
}

// sameContent reports whether two paths are files with the same content, or links to the same target.
func sameContent(a, b string) (bool, error) {
	var contents [2]string
	for i, p := range []string{a, b} {
		info, err := os.Lstat(p)
		if err != nil {
			return false, err
		}
		if info.Mode().Type() == fs.ModeSymlink {
			contents[i], err = os.Readlink(p)
		} else {
			var text []byte
			text, err = os.ReadFile(p)
			contents[i] = hostfiles.Digest(text)
		}
		if err != nil {
			return false, err
		}
	}
	return contents[0] == contents[1], nil
}

// ownerOf returns the owner of a file, or this process's user if the platform does not report one.
func ownerOf(info fs.FileInfo) (uid, gid int) {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(st.Uid), int(st.Gid)
	}
	return os.Getuid(), os.Getgid()
}

// copyOver atomically copies a file or symbolic link.
func copyOver(from, to string, info fs.FileInfo) error {
	uid, gid := ownerOf(info)
	switch info.Mode().Type() {
	case 0: // a regular file
		b, err := os.ReadFile(from)
		if err != nil {
			return err
		}
		if err := writeFile(to, b, info.Mode().Perm(), uid, gid); err != nil {
			return err
		}
		return os.Chtimes(to, info.ModTime(), info.ModTime())
	case fs.ModeSymlink:
		link, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return writeLink(to, link, uid, gid)
	}
	return i18n.Errorf("the path is a directory or a device; inspect it and move it away manually")
}

// write creates an entry's link, or its file from the staged content in the directory from.
func write(e hostfiles.Entry, from string) error {
	if e.Link != "" {
		return writeLink(e.Path, e.Link, e.UID, e.GID)
	}
	b, err := os.ReadFile(filepath.Join(from, e.SHA256))
	if errors.Is(err, fs.ErrNotExist) {
		return i18n.Errorf("its content is no longer staged on this host; start again with `salvor vault put-back` (%w)", err)
	}
	if err != nil {
		return err
	}
	if hostfiles.Digest(b) != e.SHA256 {
		return i18n.Errorf("%s has changed since it was staged; start again with `salvor vault put-back`", filepath.Join(from, e.SHA256))
	}
	if err := writeFile(e.Path, b, e.Mode.Perm(), e.UID, e.GID); err != nil || e.Modified.IsZero() {
		return err
	}
	return os.Chtimes(e.Path, e.Modified, e.Modified)
}

func writeLink(p, link string, uid, gid int) error {
	temp, err := tempPath(p)
	if err != nil {
		return err
	}
	if err := os.Symlink(link, temp); err != nil {
		return err
	}
	if err := errors.Join(os.Lchown(temp, uid, gid), selinux.Rename(temp, p)); err != nil {
		return errors.Join(err, os.Remove(temp))
	}
	return durable.SyncDir(filepath.Dir(p))
}

// tempPath returns the temporary name for writing p. It removes any file that a killed run left there.
func tempPath(p string) (string, error) {
	temp := filepath.Join(filepath.Dir(p), ".salvor-"+hostfiles.Digest([]byte(p))[:16])
	if err := os.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return temp, nil
}

// writeFile atomically writes a file with the given owner. Until it is renamed, no other user can read
// it, and the kubelet does not treat it as a manifest, because its name starts with a dot.
func writeFile(p string, b []byte, mode fs.FileMode, uid, gid int) error {
	temp, err := tempPath(p)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.ReadFrom(bytes.NewReader(b))
	if err == nil {
		err = f.Chown(uid, gid)
	}
	if err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err == nil {
		err = selinux.Rename(temp, p)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp))
	}
	return durable.SyncDir(filepath.Dir(p))
}
