package datadir

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// partName is the name of the staging directory inside an existing target, such as a mount point or a
// directory prepared for the member. For a target that does not exist, it is used as a suffix.
const partName = ".salvor.part"

// staging describes where a data dir is written, and how it is then moved into place.
type staging struct {
	dir, wal string       // wal is empty for the default, member/wal in dir
	parts    []stagedPart // the data dir comes last
	targets  []string     // the final data dir and, if separate, WAL directory
	note     string       // path of the file that declares the staged parts complete
}

// stagedPart is one staged directory and its target. If byFile is set, the target is an existing WAL
// directory and the files are moved one by one, because it may be a mount point and must keep its
// owner and mode. Otherwise a single rename moves it.
type stagedPart struct {
	from, to string
	byFile   bool
}

func (s staging) db() string { return filepath.Join(s.dir, "member", "snap", "db") }

func (s staging) walDir() string { return cmp.Or(s.wal, filepath.Join(s.dir, "member", "wal")) }

// stagingOf chooses the staging directories for a data dir and its optional separate WAL directory.
func stagingOf(dir, walDir string) staging {
	dir = filepath.Clean(dir)
	s := staging{dir: dir + partName, note: buildNotePath(dir), targets: []string{dir}}
	data := stagedPart{from: s.dir, to: dir}
	if pathExists(dir) {
		s.dir = filepath.Join(dir, partName)
		data = stagedPart{from: filepath.Join(s.dir, "member"), to: filepath.Join(dir, "member")}
	}
	if wal := filepath.Clean(walDir); walDir != "" && wal != filepath.Join(dir, "member", "wal") {
		s.targets = append(s.targets, wal)
		switch below, inside := relativeInside(dir, wal); {
		case pathExists(wal):
			s.wal = filepath.Join(wal, partName)
			s.parts = append(s.parts, stagedPart{from: s.wal, to: wal, byFile: true})
		case inside: // staged inside the data dir, and may be moved along with it
			s.wal = filepath.Join(s.dir, below)
			if _, movesWithData := relativeInside(data.to, wal); !movesWithData {
				s.parts = append(s.parts, stagedPart{from: s.wal, to: wal})
			}
		default:
			s.wal = wal + partName
			s.parts = append(s.parts, stagedPart{from: s.wal, to: wal})
		}
	}
	s.parts = append(s.parts, data)
	return s
}

func pathExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// relativeInside reports whether path is strictly inside dir, and returns it relative to dir.
func relativeInside(dir, path string) (below string, inside bool) {
	below, err := filepath.Rel(dir, path)
	return below, err == nil && below != "." && below != ".." && !strings.HasPrefix(below, "../")
}

// clear removes the staging directories of an interrupted build, which belong to Salvor. It removes
// the note first, because a note declares them complete. It tries both possible locations, because
// a target that exists now may not have existed then.
func (s staging) clear() error {
	leftovers := []string{s.note}
	for _, target := range s.targets {
		for _, at := range []string{target + partName, filepath.Join(target, partName)} {
			leftovers = append(leftovers, at, at+".tmp") // wal.Create works in a .tmp directory
		}
	}
	for _, path := range leftovers {
		if err := os.RemoveAll(path); err != nil && !errors.Is(err, syscall.ENOTDIR) {
			return err
		}
	}
	return nil
}

// clearAfterSweep is like clear, but first lets a sweep finish, which would otherwise remove the new files.
func (s staging) clearAfterSweep(ctx context.Context) error {
	if err := durable.AwaitSwept(ctx, s.dir); err != nil {
		return err
	}
	return s.clear()
}

// publish writes the note, then moves everything into place and syncs it.
func (s staging) publish(built Built) error {
	if err := writeJSON(s.note, built); err != nil {
		return err
	}
	return s.moveIntoPlace()
}

// jsonRoundTrip returns v as it would be read back from a note. JSON alters paths that are not valid
// UTF-8.
func jsonRoundTrip[T any](v T) T {
	var again T
	if b, err := json.Marshal(v); err != nil || json.Unmarshal(b, &again) != nil {
		return v
	}
	return again
}

// isComplete reports whether every part is either still staged or already in place.
func (s staging) isComplete() bool {
	for _, p := range s.parts {
		if !p.isStaged() && !p.isInPlace() {
			return false
		}
	}
	return true
}

func (p stagedPart) isStaged() bool { return pathExists(p.from) }

func (p stagedPart) isInPlace() bool {
	if !p.byFile {
		_, err := os.Stat(p.to)
		return err == nil
	}
	names, err := wal.SegmentNames(p.to)
	return err == nil && len(names) > 0
}

// moveIntoPlace moves the staged parts to their targets. It skips parts that were already moved, and
// never replaces anything.
func (s staging) moveIntoPlace() error {
	for _, p := range s.parts {
		if err := p.moveIntoPlace(); err != nil {
			return err
		}
	}
	if filepath.Base(s.dir) == partName {
		if err := os.RemoveAll(s.dir); err != nil { // only empty directories remain
			return err
		}
	}
	return nil
}

func (p stagedPart) moveIntoPlace() error {
	move := p.moveDir
	switch {
	case !p.isStaged():
		return nil
	case p.byFile:
		move = p.moveSegments
	}
	return errors.Join(move(), syncPath(filepath.Dir(p.to)))
}

func (p stagedPart) moveDir() error {
	if pathExists(p.to) {
		return i18n.Errorf("%s was created by another process in the meantime: move it aside first", p.to)
	}
	if err := os.MkdirAll(filepath.Dir(p.to), 0o700); err != nil {
		return err
	}
	return os.Rename(p.from, p.to)
}

// moveSegments moves the WAL files one by one, and deletes any other files that etcd preallocated.
func (p stagedPart) moveSegments() error {
	names, err := wal.SegmentNames(p.from)
	if err != nil {
		return err
	}
	for _, n := range names {
		to := filepath.Join(p.to, n.Name)
		if pathExists(to) {
			return i18n.Errorf("%s was created by another process in the meantime: move it aside first", to)
		}
		if err := os.Rename(filepath.Join(p.from, n.Name), to); err != nil {
			return err
		}
	}
	return errors.Join(syncPath(p.to), os.RemoveAll(p.from))
}

// checkWALDirVacant checks that a separate WAL directory is absent, or contains only leftovers of
// Salvor.
func checkWALDirVacant(walDir string) error {
	if walDir == "" {
		return nil
	}
	info, err := os.Stat(walDir)
	switch {
	case errors.Is(err, fs.ErrNotExist) && pathExists(walDir):
		return i18n.Errorf("WAL directory %s is a link to a directory that does not exist: create that directory first", walDir)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.IsDir():
		return i18n.Errorf("WAL path %s exists and is not a directory: move it aside first", walDir)
	case !hasOnlyLeftovers(walDir, walDir):
		return i18n.Errorf("WAL directory %s is not empty: move it aside first", walDir)
	}
	return nil
}

// hasOnlyLeftovers reports whether dir contains nothing but the leftovers of an interrupted build,
// lost+found, and the directories that lead to walDir.
func hasOnlyLeftovers(dir, walDir string) bool {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		_, inside := relativeInside(path, walDir)
		switch {
		case strings.HasPrefix(e.Name(), partName), e.Name() == "lost+found":
		case (inside || path == filepath.Clean(walDir)) && hasOnlyLeftovers(path, walDir):
		default:
			return false
		}
	}
	return err == nil
}

func occupiedError(dir string, state cluster.DirState) error {
	switch {
	case state == cluster.DirEmpty:
		return i18n.Errorf("%s already exists but contains no data: remove it or move it aside first", filepath.Join(dir, "member"))
	case state == cluster.DirData:
		return i18n.Errorf("the target already contains a member's data: move it aside first")
	}
	return i18n.Errorf("the target already contains other files: move it aside first")
}

// nearestExisting returns path if it exists, or else its nearest existing ancestor.
func nearestExisting(path string) string {
	for {
		if _, err := os.Stat(path); err == nil || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}
