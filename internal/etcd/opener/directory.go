package opener

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// The limits on the search of a directory. After enoughBytes have been decompressed, older archives are
// read only if nothing intact has been found.
const (
	maxDirDepth   = 8
	maxDirEntries = 50_000
	enoughBytes   = 256 << 20
)

// A time in a name: a date with an optional time of day, or seconds since 1970 as k3s and gardener write them.
var (
	dateInName    = regexp.MustCompile(`(20\d\d)[-_.]?(\d\d)[-_.]?(\d\d)(?:[-_T ]?(\d\d)[-_:.]?(\d\d)(?:[-_:.]?(\d\d))?)?`)
	secondsInName = regexp.MustCompile(`(?:^|\D)(1\d{9})(?:\D|$)`)
)

// dirEntry is a regular file or a data dir in the directory.
type dirEntry struct {
	path            string
	isDataDir       bool
	modified, saved time.Time
}

// addDirectory adds the snapshots and data dirs below a directory, newest first.
func (s *search) addDirectory(ctx context.Context) error {
	s.isDirectory = true
	entries, err := s.list(ctx, s.name, 0)
	if err != nil {
		return err
	}
	slices.SortFunc(entries, func(a, b dirEntry) int { return cmp.Or(b.saved.Compare(a.saved), strings.Compare(b.path, a.path)) })
	for _, e := range entries {
		s.current = e
		err := s.addDirEntry(ctx, e)
		if errors.Is(err, os.ErrPermission) || errors.Is(err, archive.ErrTooLarge) {
			s.skip(e.path, err)
		} else if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	s.noteFailedBackups(entries)
	return nil
}

// list returns the entries below dir. It follows links, but does not enter a linked directory.
func (s *search) list(ctx context.Context, dir string, depth int) (all []dirEntry, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && depth > 0 && filepath.Base(dir) != "lost+found" {
		s.skip(dir, err)
	} else if err != nil && depth == 0 {
		return nil, err
	}
	if s.listed += len(entries); s.listed > maxDirEntries {
		return nil, i18n.Errorf("%s has more than %d files: name the snapshot, or a directory closer to it", s.name, maxDirEntries)
	}
	if isKubesprayBackup(ctx, dir) {
		entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.Name() == "member" })
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		info, err := os.Stat(path)
		switch {
		case err != nil:
			s.skip(path, err)
		case info.Mode().IsRegular() || info.IsDir() && isDataDir(path) && !isKubesprayBackup(ctx, path):
			saved := timeInName(strings.TrimPrefix(path, filepath.Clean(s.name)), info.ModTime())
			all = append(all, dirEntry{path, info.IsDir(), info.ModTime(), saved})
		case !e.IsDir() || strings.HasPrefix(e.Name(), "salvor-snapshot-"):
		case depth == maxDirDepth:
			s.skip(path, i18n.Errorf("it is more than %d levels deep: name a directory closer to it", maxDirDepth))
		default:
			below, err := s.list(ctx, path, depth+1)
			if err != nil {
				return nil, err
			}
			all = append(all, below...)
		}
	}
	return all, ctx.Err()
}

// isKubesprayBackup reports whether dir has a snapshot beside the output of the v2 command `etcdctl backup`, which
// looks like a data dir but has no keys.
func isKubesprayBackup(ctx context.Context, dir string) bool {
	if _, err := os.Stat(filepath.Join(dir, "snapshot.db")); err != nil {
		return false
	}
	// A real data dir can have a blank db too, which etcd creates in place of a lost one. Its name has no date.
	absolute, _ := filepath.Abs(dir) // the name is empty after an error
	if resolved, _ := filepath.EvalSymlinks(absolute); !dateInName.MatchString(filepath.Base(resolved)) {
		return false
	}
	db, err := datadir.ReadMetadata(ctx, filepath.Join(dir, "member", "snap", "db"))
	if errors.Is(err, os.ErrNotExist) { // a WAL alone may have every write
		logs, _ := os.ReadDir(filepath.Join(dir, "member", "wal"))
		return len(logs) == 0
	}
	return err == nil && db.Revision <= 1
}

// timeInName returns the last time in a path, or else fallback. Unlike a file's time, it survives a download.
func timeInName(path string, fallback time.Time) time.Time {
	if all := secondsInName.FindAllStringSubmatch(path, -1); all != nil {
		seconds, _ := strconv.ParseInt(all[len(all)-1][1], 10, 64) // ten digits
		return time.Unix(seconds, 0)
	}
	for _, m := range slices.Backward(dateInName.FindAllStringSubmatch(path, -1)) {
		const layout = "20060102150405"
		if t, err := time.Parse(layout, (strings.Join(m[1:], "") + "000000")[:len(layout)]); err == nil {
			return t
		}
	}
	return fallback
}

func (s *search) addDirEntry(ctx context.Context, e dirEntry) error {
	if e.isDataDir {
		s.consider(ctx, s.newDataDir(e.path, e.path, e.modified))
		return nil
	}
	if s.noteDelta(e.path) {
		return nil
	}
	head, err := readHead(e.path)
	switch packed := archive.Kind(head) != ""; {
	case err != nil:
		return err
	case (packed || isDB(head)) && s.isFirstPart(ctx, e.path):
		s.skip(e.path, errFirstPart)
	case packed && s.decompressed > enoughBytes && s.supersedes(ctx, e):
		s.notExtracted = append(s.notExtracted, e)
	case packed:
		return s.extractFile(ctx, e.path, e.modified)
	case isDB(head):
		s.consider(ctx, s.newFile(e.path, e.path, e.modified))
	default:
		s.noteOther(e.path, e.path, head)
	}
	return nil
}

// supersedes reports whether an archive need not be read. Its name may have been misread, so its file must
// not be much newer either. Beside a data dir, that of another member from the same backup may have more.
func (s *search) supersedes(ctx context.Context, e dirEntry) bool {
	if !s.hasIntact(ctx) || e.modified.Sub(s.best.entry.modified) > oneRun {
		return false
	}
	return !s.best.IsDataDir() || s.best.entry.saved.Sub(e.saved) > oneRun
}
