package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// partName is the staging folder inside a folder that exists: a mount point, or
// one that was made for the member.
const partName = ".salvor.part"

// staging is where a data dir is written and where it goes.
type staging struct {
	dir, wal string // wal is empty when it lies in dir
	parts    []part // the data dir last
	homes    []string
	note     string
}

// part is what is given its name at once. The log in a folder that exists is moved
// file by file: that may be a mount point, and it has its owner and mode.
type part struct {
	from, to string
	files    bool
}

// db is where the db is written, log the folder of the log.
func (s staging) db() string { return filepath.Join(s.dir, "member", "snap", "db") }

func (s staging) log() string {
	if s.wal != "" {
		return s.wal
	}
	return filepath.Join(s.dir, "member", "wal")
}

// stagingOf decides where a data dir is written.
func stagingOf(dir, walDir string) staging {
	dir = filepath.Clean(dir)
	s := staging{dir: dir + partName, note: noteOf(dir), homes: []string{dir}}
	data := part{from: s.dir, to: dir}
	if isThere(dir) {
		s.dir = filepath.Join(dir, partName)
		data = part{from: filepath.Join(s.dir, "member"), to: filepath.Join(dir, "member")}
	}
	if wal := filepath.Clean(walDir); walDir != "" && wal != filepath.Join(dir, "member", "wal") {
		s.homes = append(s.homes, wal)
		switch below, inside := within(dir, wal); {
		case isThere(wal):
			s.wal = filepath.Join(wal, partName)
			s.parts = append(s.parts, part{from: s.wal, to: wal, files: true})
		case inside: // it comes into being with the data dir, or with its folder member
			s.wal = filepath.Join(s.dir, below)
			if _, comes := within(data.to, wal); !comes {
				s.parts = append(s.parts, part{from: s.wal, to: wal})
			}
		default:
			s.wal = wal + partName
			s.parts = append(s.parts, part{from: s.wal, to: wal})
		}
	}
	s.parts = append(s.parts, data)
	return s
}

func isThere(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// within tells whether a path lies inside a folder, and where.
func within(dir, path string) (below string, inside bool) {
	below, err := filepath.Rel(dir, path)
	return below, err == nil && below != "." && below != ".." && !strings.HasPrefix(below, "../")
}

// clear removes what an interrupted build left in the staging folders, which
// are Salvor's own, and the note before them: a note says that they are whole.
// The folder that exists now may not have existed then.
func (s staging) clear() error {
	left := []string{s.note}
	for _, home := range s.homes {
		for _, at := range []string{home + partName, filepath.Join(home, partName)} {
			left = append(left, at, at+".tmp") // where etcd's own code begins a log
		}
	}
	for _, path := range left {
		if err := os.RemoveAll(path); err != nil && !errors.Is(err, syscall.ENOTDIR) {
			return err
		}
	}
	return nil
}

// publish writes the note, moves everything into place and makes that durable.
func (s staging) publish(built Built) error {
	raw, err := json.MarshalIndent(built, "", "  ")
	if err != nil {
		return err
	}
	if err := writeFile(s.note, append(raw, '\n')); err != nil {
		return err
	}
	return s.place()
}

// noted gives a value as it is read from a note again: a path that is no UTF-8 has
// changed there.
func noted[T any](v T) T {
	var again T
	if b, err := json.Marshal(v); err != nil || json.Unmarshal(b, &again) != nil {
		return v
	}
	return again
}

// whole tells that every part waits in its staging folder or is in its place.
func (s staging) whole() bool {
	for _, p := range s.parts {
		if !p.waits() && !p.placed() {
			return false
		}
	}
	return true
}

func (p part) waits() bool { return isThere(p.from) }

func (p part) placed() bool {
	if !p.files {
		_, err := os.Stat(p.to)
		return err == nil
	}
	names, err := segmentNames(p.to)
	return err == nil && len(names) > 0
}

// place moves the staging folders into place; what is there already is passed
// over, and nothing is replaced.
func (s staging) place() error {
	for _, p := range s.parts {
		if err := p.place(); err != nil {
			return err
		}
	}
	if filepath.Base(s.dir) == partName {
		if err := os.RemoveAll(s.dir); err != nil { // the folders that are left hold nothing any more
			return err
		}
	}
	return nil
}

func (p part) place() error {
	move := p.folder
	switch {
	case !p.waits():
		return nil
	case p.files:
		move = p.segments
	}
	return errors.Join(move(), syncPath(filepath.Dir(p.to)))
}

func (p part) folder() error {
	if isThere(p.to) {
		return i18n.Errorf("%s has come into being meanwhile: set it aside first", p.to)
	}
	if err := os.MkdirAll(filepath.Dir(p.to), 0o700); err != nil {
		return err
	}
	return os.Rename(p.from, p.to)
}

// segments moves the files of a log; what else etcd has prepared there goes.
func (p part) segments() error {
	names, err := segmentNames(p.from)
	if err != nil {
		return err
	}
	for _, n := range names {
		to := filepath.Join(p.to, n.name)
		if isThere(to) {
			return i18n.Errorf("%s has come into being meanwhile: set it aside first", to)
		}
		if err := os.Rename(filepath.Join(p.from, n.name), to); err != nil {
			return err
		}
	}
	return errors.Join(syncPath(p.to), os.RemoveAll(p.from))
}

// vacantLog makes sure that the folder of a log, where it has one of its own, does
// not exist or holds nothing of anybody's.
func vacantLog(walDir string) error {
	if walDir == "" {
		return nil
	}
	info, err := os.Stat(walDir)
	switch {
	case errors.Is(err, fs.ErrNotExist) && isThere(walDir):
		return i18n.Errorf("%s, for the log, is a link to a folder that does not exist: make that folder first", walDir)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.IsDir():
		return i18n.Errorf("%s, for the log, is there already and no folder: set it aside first", walDir)
	case !onlyLeftover(walDir, walDir):
		return i18n.Errorf("the folder %s of the log is not empty: set it aside first", walDir)
	}
	return nil
}

// onlyLeftover tells whether a folder holds only what an interrupted build left in
// it, what a file system has in its root, and the way to the log's folder.
func onlyLeftover(dir, walDir string) bool {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		_, inside := within(path, walDir)
		switch {
		case strings.HasPrefix(e.Name(), partName), e.Name() == "lost+found":
		case (inside || path == filepath.Clean(walDir)) && onlyLeftover(path, walDir):
		default:
			return false
		}
	}
	return err == nil
}

// occupied says why a data dir cannot be written there.
func occupied(dir string, state cluster.DirState) error {
	switch {
	case state == cluster.DirEmpty:
		return i18n.Errorf("%s is there already, without any data: remove it first, or set it aside", filepath.Join(dir, "member"))
	case state == cluster.DirData:
		return i18n.Errorf("a member's data are there already: set them aside first")
	}
	return i18n.Errorf("something else is there already: set it aside first")
}

// existingAbove is the nearest folder at or above a path that exists.
func existingAbove(path string) string {
	for {
		if _, err := os.Stat(path); err == nil || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}
