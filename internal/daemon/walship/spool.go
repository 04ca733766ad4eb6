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
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

const (
	// reserve is the room that the spool leaves on its disk, which may be etcd's.
	reserve = 2 << 30
	// uncopied is how many finished files are left to etcd where they cannot be linked.
	// It keeps five unless it is told otherwise, and most are shipped long before.
	uncopied = 1
)

// spoolDir belongs to one log: another timeline or member has files of the same names.
func (s *Shipper) spoolDir(v view) string {
	return filepath.Join(s.Spool, string(v.Timeline)+"."+v.member.String())
}

// spool keeps the files and marks that a target still lacks.
func (s *Shipper) spool(ctx context.Context) {
	var trouble complaint
	for pause(ctx, min(s.Round, 2*time.Second)) {
		v, settled := s.look(), uint64(math.MaxUint64)
		if v.Timeline == "" {
			continue
		}
		for _, l := range s.lanes {
			settled = min(settled, max(v.Start, l.progress(v.Timeline).settled))
		}
		s.marks.release(settled)
		sp := spool{wal: s.Member.WAL(), dir: s.spoolDir(v), bound: s.SpoolBytes, reserve: reserve}
		trouble.note(s, "keeping unshipped files", sp.keep(settled))
	}
}

// spool is a folder in which finished files of a log outlive etcd's purge.
type spool struct {
	wal, dir       string
	bound, reserve int64
}

var errSpoolFull = i18n.Errorf("vault.log.spool is used up, or the disk nearly: the oldest files are given up, which may leave a gap")

// keep makes the folder hold the files from an entry on, the newest as far as they fit.
func (s spool) keep(from uint64) error {
	files, err := datadir.LogFiles(s.wal, s.dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	var kept []string
	room := s.bound
	for i := len(files) - 2; i >= 0 && files[i+1].Index > from; i-- {
		info, failed := os.Stat(files[i].Path)
		if failed != nil { // purged just now: the spool's is the only one left
			info, failed = os.Stat(filepath.Join(s.dir, filepath.Base(files[i].Path)))
		}
		if failed != nil {
			continue
		}
		if room -= info.Size(); room < 0 || durable.Room(s.dir, s.reserve+info.Size()) != nil {
			err = errSpoolFull
			break
		}
		kept = append(kept, filepath.Base(files[i].Path))
		err = errors.Join(err, s.hold(files[i].Path, len(kept) > uncopied))
	}
	return errors.Join(err, only(s.dir, kept...), only(filepath.Dir(s.dir), filepath.Base(s.dir)))
}

// hold links a file into the folder. Where that cannot be, as across mounts, it is
// copied if its purge is near.
func (s spool) hold(path string, urgent bool) error {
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
	// Not synced, which would hold etcd's own syncs up; every record has its checksum.
	_, err = io.Copy(&durable.Early{File: dst}, src)
	if err = errors.Join(err, dst.Close()); err != nil {
		return err
	}
	return os.Rename(to+".part", to)
}

// only removes from a folder of the spool all but some names.
func only(dir string, names ...string) error {
	all, err := os.ReadDir(dir)
	for _, e := range all {
		if !slices.Contains(names, e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// Spooled is how many bytes the spool holds.
func (s *Shipper) Spooled() (n int64) {
	all, _ := os.ReadDir(s.spoolDir(s.look())) // no folder holds nothing
	for _, e := range all {
		if info, err := e.Info(); err == nil {
			n += info.Size()
		}
	}
	return n
}
