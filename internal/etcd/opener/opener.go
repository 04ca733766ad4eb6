// Package opener finds etcd's data in whatever a user names: a snapshot, a db, a data dir, a compressed file,
// an archive, a directory of backups or a pipe. It recognizes them by content, extracts what is needed into
// a temporary directory, and verifies checksums. It never changes its input.
//
// Every command and the search for backups use it. docs/reference/backup-files.md lists the forms.
package opener

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/userfile"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// StandardInput is the name of standard input.
const StandardInput = "-"

var (
	// ErrNoSnapshot means that the input was read in full, and has no data of etcd.
	ErrNoSnapshot = i18n.Errorf("it contains no etcd snapshot and no data dir")
	// ErrNotDataDir means that Options.WALDir is set for a file.
	ErrNotDataDir = i18n.Errorf("--wal-dir requires a data dir")
)

// Options configure Open. The zero value is valid.
type Options struct {
	// WALDir is the WAL directory of a data dir, if it is separate.
	WALDir string
	// Scratch is where the temporary directory is created. Empty means the system's.
	Scratch string
	// ForRecovery lets an extraction use the disk reserve, as diskspace.CheckForRecovery does.
	ForRecovery bool
	// AllDataDirs also keeps the data dirs that were not chosen, in Input.OtherDataDirs.
	AllDataDirs bool
	// Stdin is read for the name StandardInput. If it is nil, that name is an ordinary path.
	Stdin io.Reader
	// Remark receives warnings, and the list of the snapshots that were found. It may be nil.
	Remark func(i18n.Text)
}

func (o Options) remark(format string, args ...any) {
	if o.Remark != nil {
		o.Remark(i18n.Textf(format, args...))
	}
}

// Open returns the data in a file, a directory or a pipe. Among several snapshots and data dirs, it chooses
// as a diagnosis does (package choice). A caller that uses the data must call Input.Accept, or verify
// the checksum itself. The error is a *DamageError if damage has left nothing to open.
//
// A regular file in no known format is returned as it is, so that reading it as a db says what is wrong.
func Open(ctx context.Context, name string, o Options) (*Input, error) {
	if name == StandardInput && o.Stdin != nil {
		return openStandardInput(ctx, o)
	}
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, i18n.WithHint(i18n.Errorf("%s: %w", name, fs.ErrNotExist), "pass a snapshot, a data dir, or an archive or directory that contains one")
	case err != nil:
		return nil, err
	case !info.IsDir() && !info.Mode().IsRegular():
		r := userfile.Open(ctx, name)
		defer r.Close()
		return OpenStream(ctx, name, r, time.Now(), o)
	}
	s := newSearch(name, o)
	switch {
	case info.IsDir() && isDataDir(name) && !isKubesprayBackup(ctx, name):
		s.consider(ctx, s.newDataDir(name, name, info.ModTime()))
		if s.best.WAL == filepath.Join(name, "member", "wal") {
			s.addFilesBeside(ctx)
		}
	case info.IsDir():
		err = s.addDirectory(ctx)
	case s.isFirstPart(ctx, name):
		s.skip(name, errFirstPart)
	default:
		err = s.addNamedFile(ctx, info.ModTime())
	}
	return s.finish(ctx, err)
}

// OpenStream is like Open for the content of r. name is used only in messages.
func OpenStream(ctx context.Context, name string, r io.Reader, modified time.Time, o Options) (*Input, error) {
	s := newSearch(name, o)
	return s.finish(ctx, s.extract(ctx, name, r, modified))
}

func openStandardInput(ctx context.Context, o Options) (*Input, error) {
	if f, ok := o.Stdin.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode()&fs.ModeCharDevice != 0 {
			return nil, i18n.Errorf("the source - reads standard input, but no file or pipe is connected to it")
		}
	}
	r := userfile.Cancellable(ctx, o.Stdin)
	defer r.Close()
	return OpenStream(ctx, StandardInput, r, time.Now(), o)
}

// addNamedFile adds the regular file that the user has named.
func (s *search) addNamedFile(ctx context.Context, modified time.Time) error {
	head, err := readHead(s.name)
	switch {
	case err != nil:
		return err
	case archive.Kind(head) != "":
		return s.extractFile(ctx, s.name, modified)
	case isSQLite(head):
		s.skip(s.name, errSQLite)
	default:
		s.consider(ctx, s.newFile(s.name, s.name, modified))
	}
	return nil
}

// IsPlain reports whether path is a regular file that Open returns as it is.
func IsPlain(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	head, err := readHead(path)
	return err == nil && archive.Kind(head) == "" && !isSQLite(head)
}

func readHead(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, archive.HeadSize))
}

// isDataDir reports whether dir is a data dir, or its "member" directory under any name.
func isDataDir(dir string) bool {
	member := datadir.MemberDir(dir)
	if member != dir {
		return isDir(member)
	}
	_, err := os.Stat(filepath.Join(dir, "snap", "db")) // a home directory on Ubuntu has "snap" too
	return err == nil || isDir(filepath.Join(dir, "wal"))
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func isDB(head []byte) bool {
	_, ok := datadir.LastCommitID(head)
	return ok
}

// isSQLite checks for the header string (https://www.sqlite.org/fileformat.html).
func isSQLite(head []byte) bool { return strings.HasPrefix(string(head), "SQLite format 3\x00") }
