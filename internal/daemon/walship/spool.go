package walship

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

// uncopied is how many of the newest finished files are not copied if they cannot be hard-linked.
// etcd keeps five by default, and most are shipped long before they are purged.
const uncopied = 1

// spoolDir is specific to a timeline and a member, because others have files with the same names.
func (s *Shipper) spoolDir(v view) string {
	return filepath.Join(s.Spool, string(v.Timeline)+"."+v.member.String())
}

// spool keeps the files and marks that a target still lacks.
func (s *Shipper) spool(ctx context.Context) {
	var trouble errorLog
	var disk diskspace.Guard
	for wait.Sleep(ctx, min(s.Round, 2*time.Second)) == nil {
		v, settled := s.currentView(), uint64(math.MaxUint64)
		if v.Timeline == "" {
			continue
		}
		for _, l := range s.lanes {
			settled = min(settled, max(v.Start, l.progress(v.Timeline).settled))
		}
		s.marks.release(settled)
		sp := spool{wal: s.Member.WAL(), dir: s.spoolDir(v), maxBytes: s.SpoolBytes, checkSpace: disk.Check}
		trouble.note(s, i18n.Textf("spooling unshipped WAL files"), sp.keep(settled))
	}
}

// spool is a directory that preserves finished WAL files after etcd has purged them.
type spool struct {
	wal, dir   string
	maxBytes   int64
	checkSpace func(dir string, need int64) error
}

var errSpoolFull = i18n.Errorf("the spool has reached vault.log.spool, or its disk is nearly full: dropping the oldest files, which may leave a gap")

// keep makes the directory hold the files with entries after from. If they do not all fit, it keeps
// the newest.
func (s spool) keep(from uint64) error {
	files, err := walstream.Files(s.wal, s.dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	var kept []string
	var size int64
	for i := len(files) - 2; i >= 0 && files[i+1].Index > from; i-- { // newest first, without the file that etcd is writing
		info, failed := os.Stat(files[i].Path)
		if failed != nil { // just purged, so only the spool has it
			info, failed = os.Stat(filepath.Join(s.dir, filepath.Base(files[i].Path)))
		}
		if failed != nil {
			continue
		}
		// The files that are not kept make room for those that are.
		if size += info.Size(); size > s.maxBytes || s.checkSpace(s.dir, size-dirSize(s.dir)) != nil {
			err = errSpoolFull
			break
		}
		kept = append(kept, filepath.Base(files[i].Path))
		err = errors.Join(err, s.preserve(files[i].Path, len(kept) > uncopied))
	}
	return errors.Join(err, removeAllExcept(s.dir, kept...), removeAllExcept(filepath.Dir(s.dir), filepath.Base(s.dir)))
}

// preserve hard-links a file into the directory. If that fails, for example across mounts, it
// copies the file, but only if urgent is set because etcd will purge it soon.
func (s spool) preserve(path string, urgent bool) error {
	to := filepath.Join(s.dir, filepath.Base(path))
	if _, err := os.Stat(to); err == nil || os.Link(path, to) == nil || !urgent {
		return nil
	}
	src, err := os.Open(path)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := os.OpenFile(to+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	// The copy is not synced, because that would delay etcd's own syncs. Every record has a checksum.
	_, err = io.Copy(&durable.WritebackWriter{File: dst}, src)
	if err = errors.Join(err, dst.Close()); err != nil {
		return err
	}
	return os.Rename(to+".part", to)
}

func removeAllExcept(dir string, names ...string) error {
	all, err := os.ReadDir(dir)
	for _, e := range all {
		if !slices.Contains(names, e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// Spooled returns the size of the spool in bytes.
func (s *Shipper) Spooled() int64 { return dirSize(s.spoolDir(s.currentView())) }

func dirSize(dir string) (n int64) {
	all, _ := os.ReadDir(dir) // a missing directory is empty
	for _, e := range all {
		if info, err := e.Info(); err == nil {
			n += info.Size()
		}
	}
	return n
}
