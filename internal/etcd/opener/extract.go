package opener

import (
	"bufio"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/archive"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The limits on one archive: all that is decompressed, and the number of entries.
const (
	maxArchiveBytes   = 1 << 40
	maxArchiveEntries = 1_000_000
)

// memberFile matches the files of a data dir that Salvor reads, after the path of its "member" directory
// (etcd: server/storage/datadir, server/etcdserver/api/snap and server/storage/wal).
var memberFile = regexp.MustCompile(`^(?:(.*)/)?(snap/(?:db|[0-9a-f-]{16,33}\.snap(?:\.db)?)|wal/[0-9a-f]{16}-[0-9a-f]{16}\.wal)$`)

// extraction is one pass through a compressed file, an archive or a pipe.
type extraction struct {
	*search
	file     string
	modified time.Time
	// snapshots and dataDirs are what has been extracted, by path in the archive.
	snapshots, dataDirs map[string]*Input
}

func (s *search) extractFile(ctx context.Context, file string, modified time.Time) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	return s.extract(ctx, file, f, modified)
}

// extract adds the snapshots and data dirs in r. At most two of the snapshots are on the disk at a time.
func (s *search) extract(ctx context.Context, file string, r io.Reader, modified time.Time) error {
	e := extraction{s, file, modified, map[string]*Input{}, map[string]*Input{}}
	result, err := archive.Walker{MaxBytes: maxArchiveBytes, MaxFiles: maxArchiveEntries, Spool: s.scratch.spool,
		Visit: func(f archive.File, r *bufio.Reader) error { return e.visit(ctx, f, r) }}.Walk(ctx, r)
	s.decompressed += result.Bytes
	if err != nil {
		return i18n.Errorf("extract %s: %w", file, err)
	}
	for _, p := range result.Problems {
		e.addProblem(p)
	}
	for _, name := range slices.Sorted(maps.Keys(e.dataDirs)) {
		s.consider(ctx, e.dataDirs[name])
	}
	if len(e.snapshots)+len(e.dataDirs) == 1 {
		s.found[len(s.found)-1].Name = file
	}
	return nil
}

// nameOf returns what to call a path in the archive.
func (e extraction) nameOf(entry string) string {
	if entry == "" || entry == "." {
		return e.file
	}
	return e.file + ":" + entry
}

// savedAt returns the time that the archive records for a file. Copying an archive changes only its own time.
func savedAt(f archive.File, ofArchive time.Time) time.Time {
	const rounding = 2 * time.Second
	if hasTime := f.Modified.Year() > 1980; hasTime && f.Modified.Add(rounding).Before(ofArchive) {
		return f.Modified
	}
	return ofArchive
}

func (e extraction) visit(ctx context.Context, f archive.File, r *bufio.Reader) error {
	if m := memberFile.FindStringSubmatch(f.Name); m != nil {
		return e.addMemberFile(f, r, m[1], m[2])
	}
	head, err := r.Peek(archive.HeadSize)
	switch {
	case isDB(head):
		return e.addSnapshot(ctx, f, r)
	case err == nil || errors.Is(err, io.EOF): // the walk reports any other error
		e.noteOther(e.nameOf(f.Name), f.Name, head)
	}
	return nil
}

func (e extraction) addSnapshot(ctx context.Context, f archive.File, r io.Reader) error {
	dir, err := e.scratch.newDir()
	if err != nil {
		return err
	}
	in := e.newFile(e.nameOf(f.Name), filepath.Join(dir, "snapshot.db"), savedAt(f, e.modified))
	if err := e.save(in, f, r, in.DB); err != nil {
		return err
	}
	e.snapshots[f.Name] = in
	e.consider(ctx, in)
	return nil
}

// addMemberFile extracts the file below of the "member" directory member.
func (e extraction) addMemberFile(f archive.File, r io.Reader, member, below string) error {
	in := e.dataDirs[member]
	if in == nil {
		dir, err := e.scratch.newDir()
		if err != nil {
			return err
		}
		name := member
		if path.Base(member) == "member" {
			name = path.Dir(member)
		}
		in = e.newDataDir(e.nameOf(name), dir, time.Time{})
		e.dataDirs[member] = in
	}
	if at := savedAt(f, e.modified); at.After(in.Modified) {
		in.Modified = at
	}
	to := filepath.Join(in.Dir, "member", below)
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	return e.save(in, f, r, to)
}

// save writes one file of an input.
func (e extraction) save(in *Input, f archive.File, r io.Reader, to string) error {
	in.extracted = true
	readErr, err := e.scratch.save(r, f.Size, to)
	if err != nil {
		return err
	}
	if readErr != nil {
		in.partial, in.ArchiveDamage = true, readErr
	}
	at := savedAt(f, e.modified)
	return os.Chtimes(to, at, at)
}

// addProblem marks the inputs that a damaged part of the archive contains or belongs to.
func (e extraction) addProblem(p archive.Problem) {
	reported := false
	if _, corrupt := errors.AsType[*archive.CorruptError](p.Err); corrupt {
		for name, in := range e.snapshots {
			if isBelow(name, p.Name) {
				in.ArchiveDamage, reported = p.Err, reported || in.partial
			}
		}
	}
	for name, in := range e.dataDirs {
		if m := memberFile.FindStringSubmatch(p.Name); isBelow(name, p.Name) || m != nil && m[1] == name {
			in.ArchiveDamage, reported = p.Err, true
		}
	}
	if !reported {
		e.skip(e.nameOf(p.Name), p.Err)
	}
}

// isBelow reports whether a path in an archive is parent or is inside it. "" is the whole archive.
func isBelow(name, parent string) bool {
	return parent == "" || strings.HasPrefix(name+"/", parent+"/")
}
