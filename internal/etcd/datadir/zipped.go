package datadir

import (
	"archive/zip"
	"compress/flate"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

// maxSnapshotBytes is eight times the largest db that etcd recommends.
const maxSnapshotBytes = 64 << 30

// IsZipped reports whether path is a zip archive of exactly one file, which is a db. k3s and RKE2
// compress their snapshots in this way.
func IsZipped(path string) bool {
	z, _ := openZipped(path)
	return z != nil && z.Close() == nil
}

// openZipped returns nil unless path is a zipped db. It fails only for an unreadable zip archive.
func openZipped(path string) (*zip.ReadCloser, error) {
	if !startsAsZip(path) { // package zip would also find an archive in the last values of a plain db
		return nil, nil
	}
	z, err := zip.OpenReader(path)
	if err != nil {
		return nil, i18n.Errorf("%s is truncated or damaged: %w", path, err)
	}
	if len(z.File) != 1 || !startsAsDB(z.File[0]) {
		return nil, z.Close()
	}
	return z, nil
}

func startsAsZip(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	magic, _ := io.ReadAll(io.LimitReader(f, 4)) // reading it as a db reports the error
	return archive.Kind(magic) == cluster.PackedZip
}

func startsAsDB(f *zip.File) bool {
	r, err := f.Open()
	if err != nil {
		return false
	}
	defer r.Close()
	head, _ := io.ReadAll(io.LimitReader(r, archive.HeadSize)) // extracting it reports the error
	_, isDB := LastCommitID(head)
	return isDB
}

// Unzip extracts a zipped snapshot into dir, and returns the path of the copy. It writes no more than
// the size that the archive declares. For any other file it returns path.
func Unzip(ctx context.Context, path, dir string) (string, error) {
	z, err := openZipped(path)
	if z == nil {
		return path, err
	}
	defer z.Close()
	f, to := z.File[0], filepath.Join(dir, UnzippedName(path))
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	modified := info.ModTime()
	if hasTime := f.Modified.Year() > 1980; hasTime && f.Modified.Before(modified) {
		modified = f.Modified
	}
	r, err := f.Open()
	if err == nil {
		defer r.Close()
		err = SaveStream(ctx, r, int64(f.UncompressedSize64), modified, to)
	}
	if err != nil {
		return "", i18n.Errorf("extract %s: %w", path, err)
	}
	return to, nil
}

// IsDamagedZip reports whether an error from Unzip shows that the archive is corrupt.
func IsDamagedZip(err error) bool {
	_, corrupt := errors.AsType[flate.CorruptInputError](err)
	return corrupt || errors.Is(err, zip.ErrChecksum) || errors.Is(err, zip.ErrFormat)
}

// DamagedZipReport returns the result of checking a corrupt archive. err is the error from Unzip.
func DamagedZipReport(path string, err error) CheckReport {
	c := levelChecker{report: CheckReport{Path: path, DB: path}}
	c.addResult(L0, i18n.Text{}, []cluster.Damage{cluster.NewDamage(cluster.DamageDB, path, -1, i18n.ErrorText(err))})
	return c.report
}

// UnzippedName returns the name of the file to which Unzip extracts path.
func UnzippedName(path string) string { return strings.TrimSuffix(filepath.Base(path), ".zip") + ".db" }

// Unzipped is like Unzip, but extracts into a new directory below scratch, which remove deletes.
func Unzipped(ctx context.Context, path, scratch string) (plain string, remove func(), err error) {
	if !startsAsZip(path) {
		return path, func() {}, nil
	}
	return InScratch(scratch, func(dir string) (string, error) { return Unzip(ctx, path, dir) })
}

// InScratch calls write with a new private directory below scratch, and returns its result. remove
// deletes the directory, and need not be called after an error.
func InScratch(scratch string, write func(dir string) (string, error)) (path string, remove func(), err error) {
	dir, done, err := durable.MakeTempDir(durable.LargeTempDir(scratch), "salvor-snapshot-")
	if err != nil {
		return "", nil, err
	}
	if path, err = write(dir); err != nil {
		_ = done()
		return "", nil, err
	}
	return path, func() { _ = done() }, nil
}

// SaveStream writes a snapshot of exactly size bytes to a new file, if there is enough free space. It
// leaves no file after an error.
func SaveStream(ctx context.Context, r io.Reader, size int64, modified time.Time, path string) error {
	if size < 0 || size > maxSnapshotBytes {
		return i18n.Errorf("its size of %d {byte|bytes} is too large for a snapshot", uint64(size))
	}
	if err := diskspace.CheckForRecovery(filepath.Dir(path), size); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = f.Close() })() // makes the next write fail
	n, err := io.Copy(f, io.LimitReader(r, size+1))
	if err == nil && n != size {
		err = i18n.Errorf("expected %d {byte|bytes}, but read %d", size, n)
	}
	if err = errors.Join(err, f.Close(), os.Chtimes(path, modified, modified)); ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		_ = os.Remove(path)
	}
	return err
}
