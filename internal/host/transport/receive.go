package transport

import (
	"context"
	"crypto/sha256"
	"errors"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// receiver implements "host receive PATH". It writes to PATH.part, which is a file or a directory
// of files, and keeps it after a failure so that the next attempt can resume. PATH itself appears
// atomically. If PATH already exists, it is compared with the data sent and is never written.
type receiver struct {
	path string
	r    *frameReader
	w    *frameWriter
	z    *decompressor

	complete        bool // path exists
	exists          bool // path, or else path.part, exists
	dir             bool // the existing path is a directory
	root            *os.File
	have            map[string]*prefix
	got             []fileDigest
	hasTrailingHash bool // the last file written ends in its own SHA-256
}

// prefix is the part of one file that the receiver already has.
type prefix struct {
	size int64
	sum  hash.Hash
}

// syncEvery is how many bytes are written between syncs.
const syncEvery = 64 << 20

func receive(ctx context.Context, path string, stdin io.Reader, stdout io.Writer) error {
	r := &receiver{path: path, r: newFrameReader(stdin), w: &frameWriter{w: stdout}, have: map[string]*prefix{}}
	err := r.run(ctx)
	if r.root != nil {
		err = errors.Join(err, r.root.Close())
	}
	if err == nil {
		err = r.w.json(frameStored, r.stored())
	}
	if err != nil {
		r.w.fail(err)
		return i18n.Errorf("receive %s: %w", path, err)
	}
	return nil
}

// stored describes the received files.
func (r *receiver) stored() stored {
	s := stored{Files: r.got}
	if !r.dir && !r.complete {
		s.File, _ = durable.Identify(r.path) // on failure the ID is zero, and callers do not trust the other fields
		s.Sealed = r.hasTrailingHash
	}
	return s
}

func (r *receiver) part() string { return r.path + ".part" }

func (r *receiver) run(ctx context.Context) error {
	if err := r.inspect(ctx); err != nil {
		return err
	}
	if err := r.w.json(frameOffer, r.offer()); err != nil {
		return err
	}
	var s start
	if err := r.r.expect(frameStart, &s); err != nil {
		return i18n.Errorf("read the transfer header: %w", err)
	}
	if s.Protocol != bulkProtocol {
		return transferProtocolMismatch(s.Protocol)
	}
	if r.exists && r.dir != s.Dir {
		return r.existsError(i18n.Textf("one is a file and the other is a directory"))
	}
	r.dir = s.Dir
	if !r.exists {
		if err := r.create(); err != nil {
			return err
		}
	}
	var err error
	if r.z, err = newDecompressor(); err != nil {
		return err
	}
	if err := r.files(ctx); err != nil {
		return err
	}
	if len(r.got) != s.Files {
		return i18n.Errorf("received %d files, want %d", len(r.got), s.Files)
	}
	return r.finish()
}

// offer lists what the receiver already has, for the sender.
func (r *receiver) offer() offer {
	o := offer{Protocol: bulkProtocol, Complete: r.complete}
	for name, p := range r.have {
		o.Files = append(o.Files, fileDigest{Name: name, Size: p.size, SHA256: hexSum(p.sum)})
	}
	return o
}

// existsError returns the error for a destination that exists and differs from the source.
func (r *receiver) existsError(why i18n.Text) error {
	what := r.part()
	if r.complete {
		what = r.path
	}
	return &Failure{Code: CodeExists, Hint: i18n.Textf("move it aside, or choose another path"), Err: i18n.Errorf("%w: %s: %s", ErrExists, what, why)}
}

// files receives all files up to the end frame.
func (r *receiver) files(ctx context.Context) error {
	seen := map[string]bool{}
	for {
		f, err := r.r.nextContent()
		if err != nil {
			return i18n.Errorf("read the next file: %w", err)
		}
		switch f.kind {
		case frameEnd:
			return nil
		case frameHeader:
		default:
			return i18n.Errorf("unexpected frame %q, want a file header", f.kind)
		}
		var h header
		if err := f.decode(&h); err != nil {
			return err
		}
		if seen[h.Name] || !r.acceptsName(h.Name) {
			return i18n.Errorf("invalid or duplicate file name %q", h.Name)
		}
		seen[h.Name] = true
		if err := r.file(ctx, h); err != nil {
			return err
		}
	}
}

// file receives one file.
func (r *receiver) file(ctx context.Context, h header) error {
	p := r.have[h.Name]
	if r.complete {
		return r.compare(h, p)
	}
	f, err := r.open(h.Name)
	if err != nil {
		return err
	}
	if f != r.root {
		defer f.Close()
	}
	sum := sha256.New()
	switch {
	case h.From == 0:
		err = f.Truncate(0)
	case p != nil && p.size == h.From && h.From <= h.Size:
		sum = p.sum
	default:
		return i18n.Errorf("the sender resumed at byte %d, which the receiver did not offer", h.From)
	}
	if err != nil {
		return err
	}
	if err := durable.CheckFreeSpace(filepath.Dir(r.part()), h.Size-h.From); err != nil { // fail early rather than fill etcd's disk
		return &Failure{Code: CodeNoSpace, Err: err}
	}
	if err := r.data(ctx, f, h, sum); err != nil {
		return err
	}
	if err := f.Chmod(fs.FileMode(h.Mode) & fs.ModePerm); err != nil {
		return err
	}
	return f.Sync()
}

// data writes the data frames of one file and verifies the file against its trailer.
func (r *receiver) data(ctx context.Context, f *os.File, h header, sum hash.Hash) (err error) {
	at, unsynced := h.From, int64(0)
	s := syncer{f: f}
	defer func() { err = errors.Join(err, s.wait()) }()
	end := trailingHashCheck{sum: sum, from: h.Size - sha256.Size}
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		fr, err := r.r.nextContent()
		if err != nil {
			return i18n.Errorf("read byte %d of %d: %w", at, h.Size, errors.Join(err, f.Sync()))
		}
		switch fr.kind {
		case frameTrailer:
			r.hasTrailingHash = end.matches()
			return r.verifyTrailer(fr, fileDigest{Name: h.Name, Size: at, SHA256: hexSum(sum)}, h.Size)
		case frameData, frameRaw:
		default:
			return i18n.Errorf("unexpected frame %q, want data", fr.kind)
		}
		plain := fr.payload
		if fr.kind == frameData {
			if plain, err = r.z.decompress(fr); err != nil {
				return err
			}
		}
		if at+int64(len(plain)) > h.Size {
			return i18n.Errorf("received more than the announced %d bytes", h.Size)
		}
		digested := make(chan struct{})
		go func() {
			end.add(plain, at)
			close(digested)
		}()
		_, err = f.WriteAt(plain, at)
		<-digested
		if err != nil {
			return err
		}
		at += int64(len(plain))
		if unsynced += int64(len(plain)); unsynced >= syncEvery {
			if err := s.begin(); err != nil {
				return err
			}
			unsynced = 0
		}
	}
}

// verifyTrailer compares the received file with the size and digest that the sender reported.
func (r *receiver) verifyTrailer(fr frame, here fileDigest, size int64) error {
	var there fileDigest
	if err := fr.decode(&there); err != nil {
		return err
	}
	if here.Size != size || there != here {
		return &Failure{Code: CodeCorrupt, Hint: i18n.Textf("retry the transfer"), Err: i18n.Errorf("checksum mismatch: received %d bytes with SHA-256 %s, but %d bytes with SHA-256 %s were sent", here.Size, here.SHA256, there.Size, there.SHA256)}
	}
	r.got = append(r.got, here)
	return nil
}

// compare checks that a file in an existing destination matches the sender's.
func (r *receiver) compare(h header, p *prefix) error {
	if p == nil || h.From != h.Size || p.size != h.Size {
		return r.existsError(i18n.Textf("file %q differs", h.Name))
	}
	var there fileDigest
	if err := r.r.expect(frameTrailer, &there); err != nil {
		return err
	}
	here := fileDigest{Name: h.Name, Size: p.size, SHA256: hexSum(p.sum)}
	if there != here {
		return r.existsError(i18n.Textf("file %q differs", h.Name))
	}
	r.got = append(r.got, here)
	return nil
}

// acceptsName reports whether name is valid in this transfer. A single file has no name, and a file
// in a directory may start with a dot.
func (r *receiver) acceptsName(name string) bool {
	if !r.dir {
		return name == ""
	}
	return ValidName(name) == nil || (len(name) > 1 && name[0] == '.' && ValidName(name[1:]) == nil)
}
