// Package install puts files in their place on this machine: those of a backup's bundle, and
// new certificates. It writes what is missing, and replaces only what it was told to, after a
// copy of that was set aside. It deletes nothing that it did not make, and follows no path out
// of the one that it was given.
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
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Keep writes contents into a folder that only its owner can enter, each named by its
// digest, for Put to take them from there.
func Keep(files []bundle.File, folder string) error {
	if err := durable.MakeDir(folder); err != nil {
		return err
	}
	for _, f := range files {
		if f.Link != "" {
			continue
		}
		if err := durable.WriteFile(filepath.Join(folder, hostfiles.Digest(f.Data)), f.Data, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// Put writes the files that are missing, with contents from a folder that Keep has
// filled, and replaces those that differ and may be replaced; what was there is copied
// below aside first, a folder that only its owner can enter, with its whole path. It
// stops at the first error. It is safe to repeat. count is told how many it has passed.
func Put(files []hostfiles.Entry, from, aside string, count func(int)) ([]hostfiles.State, error) {
	var done []hostfiles.State
	for i, e := range files {
		s, err := put(e, from, aside)
		if err != nil {
			return done, i18n.Errorf("put back %s: %w", e.Path, err)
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
	s := e.Compare() // again: two paths may lead to one file, and time has passed
	switch {
	case s.Standing == hostfiles.Missing:
		s.Standing = hostfiles.Written
		if err := noteMissing(e.Path, aside); err != nil {
			return s, err
		}
		if err := os.MkdirAll(filepath.Dir(e.Path), 0o755); err != nil {
			return s, err
		}
	case s.Standing == hostfiles.Differs && e.Replace:
		s.Standing = hostfiles.Replaced
		var err error
		if s.Aside, err = setAside(e.Path, aside); err != nil {
			return s, err
		}
	default:
		return s, nil
	}
	return s, write(e, from)
}

// TakeBack undoes Put: what it replaced returns from aside, and what it put is kept below
// undone. A file that Put found as it was to be, or that somebody has changed since, stays.
// It is safe to repeat.
func TakeBack(files []hostfiles.Entry, aside, undone string) ([]hostfiles.State, error) {
	var done []hostfiles.State
	for _, e := range slices.Backward(files) {
		s, err := takeBack(e, aside, undone)
		if err != nil {
			return done, i18n.Errorf("take back %s: %w", e.Path, err)
		}
		done = append(done, s)
	}
	return done, nil
}

func takeBack(e hostfiles.Entry, aside, undone string) (hostfiles.State, error) {
	if err := e.Check(); err != nil {
		return hostfiles.State{}, err
	}
	s := e.Compare()
	if s.Standing != hostfiles.Same {
		return s, nil
	}
	old := filepath.Join(aside, e.Path)
	info, err := os.Lstat(old)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Lstat(missingNote(e.Path, aside)); errors.Is(err, fs.ErrNotExist) {
			return s, nil // nobody put it
		} else if err != nil {
			return s, err
		}
	} else if err != nil {
		return s, err
	}
	if s.Aside, err = setAside(e.Path, undone); err != nil {
		return s, err
	}
	if info == nil {
		s.Standing = hostfiles.Missing
		return s, errors.Join(os.Remove(e.Path), durable.SyncDir(filepath.Dir(e.Path)))
	}
	s.Standing = hostfiles.Replaced
	return s, copyOver(old, e.Path, info)
}

// missingNote is the file that says that a path was empty before Put.
func missingNote(p, aside string) string { return filepath.Join(aside, ".missing", p) }

func noteMissing(p, aside string) error {
	note := missingNote(p, aside)
	if err := durable.MakeDir(filepath.Dir(note)); err != nil {
		return err
	}
	return durable.WriteFile(note, nil, 0o600)
}

// setAside copies what is at a path below a folder, durably. It stays at its
// place until the new file takes it.
func setAside(p, folder string) (string, error) {
	info, err := os.Lstat(p)
	if err != nil {
		return "", err
	}
	to := filepath.Join(folder, p)
	if err := durable.MakeDir(filepath.Dir(to)); err != nil {
		return "", err
	}
	for n := 2; ; n++ { // a copy that is there may be the only one
		_, err := os.Lstat(to)
		if errors.Is(err, fs.ErrNotExist) {
			return to, copyOver(p, to, info)
		}
		if same, err := alike(p, to); err != nil || same {
			return to, err
		}
		to = fmt.Sprintf("%s.%d", filepath.Join(folder, p), n)
	}
}

// alike tells whether two paths hold the same content, or links to the same.
func alike(a, b string) (bool, error) {
	var of [2]string
	for i, p := range []string{a, b} {
		info, err := os.Lstat(p)
		if err != nil {
			return false, err
		}
		if info.Mode().Type() == fs.ModeSymlink {
			of[i], err = os.Readlink(p)
		} else {
			var text []byte
			text, err = os.ReadFile(p)
			of[i] = hostfiles.Digest(text)
		}
		if err != nil {
			return false, err
		}
	}
	return of[0] == of[1], nil
}

// copyOver copies a file or a link to a path, whole or not at all.
func copyOver(from, to string, info fs.FileInfo) error {
	uid, gid := os.Getuid(), os.Getgid()
	if own, ok := info.Sys().(*syscall.Stat_t); ok {
		uid, gid = int(own.Uid), int(own.Gid)
	}
	switch info.Mode().Type() {
	case 0:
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
	return i18n.Errorf("it is a folder or a device: look at it and move it away by hand")
}

func write(e hostfiles.Entry, from string) error {
	if e.Link != "" {
		return writeLink(e.Path, e.Link, e.UID, e.GID)
	}
	b, err := os.ReadFile(filepath.Join(from, e.SHA256))
	if errors.Is(err, fs.ErrNotExist) {
		return i18n.Errorf("its content is no longer kept on this machine: begin again with `salvor vault put-back` (%w)", err)
	}
	if err != nil {
		return err
	}
	if hostfiles.Digest(b) != e.SHA256 {
		return i18n.Errorf("%s is not what was brought here: begin again with `salvor vault put-back`", filepath.Join(from, e.SHA256))
	}
	if err := writeFile(e.Path, b, e.Mode.Perm(), e.UID, e.GID); err != nil || e.Modified.IsZero() {
		return err
	}
	return os.Chtimes(e.Path, e.Modified, e.Modified)
}

func writeLink(p, link string, uid, gid int) error {
	temp, err := beside(p)
	if err != nil {
		return err
	}
	if err := os.Symlink(link, temp); err != nil {
		return err
	}
	if err := errors.Join(os.Lchown(temp, uid, gid), os.Rename(temp, p)); err != nil {
		return errors.Join(err, os.Remove(temp))
	}
	return durable.SyncDir(filepath.Dir(p))
}

// beside gives the name under which a file is written before it takes its place.
// What a run that was killed has left there is our own, and goes.
func beside(p string) (string, error) {
	temp := filepath.Join(filepath.Dir(p), ".salvor-"+hostfiles.Digest([]byte(p))[:16])
	if err := os.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return temp, nil
}

// writeFile writes a file with its owner, whole or not at all. Until it has its name
// nobody else can read it, and a kubelet, which passes over names that begin with
// a dot, does not take it for a manifest.
func writeFile(p string, b []byte, mode fs.FileMode, uid, gid int) error {
	temp, err := beside(p)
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
		err = os.Rename(temp, p)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp))
	}
	return durable.SyncDir(filepath.Dir(p))
}
