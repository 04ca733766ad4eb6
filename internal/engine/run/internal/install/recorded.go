package install

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
)

// Replace writes a file, or removes it if content is nil. It first records
// the file, or that there is none, under aside. Only the first record of a path is kept. A zero time
// stands for now. A file keeps its mode and owner, and only its owner can read a new one, unless it is public.
func Replace(path string, content []byte, modified time.Time, public bool, aside string) error {
	if content == nil && !present(path) {
		return nil
	}
	if err := recordOriginal(path, aside); err != nil {
		return err
	}
	if content == nil {
		return errors.Join(os.Remove(path), durable.SyncDir(filepath.Dir(path)))
	}
	mode, uid, gid := fs.FileMode(0o600), os.Geteuid(), os.Getegid()
	if err := makeParent(path, public); err != nil {
		return err
	}
	if public {
		mode = 0o644
	}
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
		uid, gid = ownerOf(info)
	}
	if err := writeFile(path, content, mode, uid, gid); err != nil {
		return err
	}
	return os.Chtimes(path, modified, modified)
}

// makeParent creates a file's directory. An existing one keeps its mode.
func makeParent(path string, public bool) error {
	dir := filepath.Dir(path)
	existed := present(dir)
	if err := durable.MakeDir(dir); err != nil || existed || !public {
		return err
	}
	return os.Chmod(dir, 0o755)
}

func present(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func recordOriginal(path, aside string) (err error) {
	switch {
	case present(filepath.Join(aside, path)), present(missingMarker(path, aside)):
	case present(path):
		_, err = copyAside(path, aside)
	default:
		err = markMissing(path, aside)
	}
	return err
}

// RestoreRecorded undoes every Replace that was recorded under aside, and keeps the current files under
// undone. It is idempotent.
func RestoreRecorded(aside, undone string) error {
	if !present(aside) {
		return nil
	}
	return filepath.Walk(aside, func(record string, info fs.FileInfo, err error) error {
		if err != nil || info.IsDir() || strings.HasPrefix(info.Name(), ".") { // an interrupted copy
			return err
		}
		if path, wasMissing := strings.CutPrefix(record, missingMarker("", aside)); wasMissing {
			return MoveAside([]string{path}, undone)
		}
		path := strings.TrimPrefix(record, filepath.Clean(aside))
		if err := errors.Join(MoveAside([]string{path}, undone), durable.MakeDir(filepath.Dir(path))); err != nil {
			return err
		}
		return copyOver(record, path, info)
	})
}
