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

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

// receiver implements "host receive PATH". It writes to PATH.part, which is a file or a directory
// of files, and keeps it after a failure so that the next attempt can resume. PATH itself appears
// atomically. If PATH already exists, it is compared with the data sent and is never written.
// If the file is an etcd snapshot, its checksums are cached next to it.
type receiver struct {
	path         string
	in           *frameReader
	out          *frameWriter
	decompressor *decompressor

	destinationExists bool               // path exists
	exists            bool               // path, or else path.part, exists
	isDir             bool               // the existing path is a directory
	partFile          *os.File           // the open and locked path.part
	existing          map[string]*prefix // by file name
	received          []fileDigest
	snapshot          *checksum.Sums // set if the transfer is one snapshot, received in one attempt
}

// prefix is the part of one file that the receiver already has.
type prefix struct {
	size int64
	sum  hash.Hash
}

// syncEvery is how many bytes are written between syncs.
const syncEvery = 64 << 20

func receive(ctx context.Context, path string, stdin io.Reader, stdout io.Writer) error {
	r := &receiver{path: path, in: newFrameReader(stdin), out: &frameWriter{w: stdout}, existing: map[string]*prefix{}}
	err := r.run(ctx)
	if r.partFile != nil {
		err = errors.Join(err, r.partFile.Close())
	}
	if err == nil {
		err = r.out.writeJSON(frameStored, stored{Files: r.received})
	}
	if err != nil {
		r.out.writeError(err)
		return i18n.Errorf("receive %s: %w", path, err)
	}
	return nil
}

func (r *receiver) partPath() string { return r.path + ".part" }

// run performs the receiver's part in a transfer. See frameType for the protocol.
func (r *receiver) run(ctx context.Context) error {
	if err := r.inspect(ctx); err != nil {
		return err
	}
	if err := r.out.writeJSON(frameOffer, r.offer()); err != nil {
		return err
	}
	var s start
	if err := r.in.expect(frameStart, &s); err != nil {
		return i18n.Errorf("read the transfer header: %w", err)
	}
	if r.exists && r.isDir != s.Dir {
		return r.existsError(i18n.Textf("one is a file and the other is a directory"))
	}
	r.isDir = s.Dir
	if !r.exists {
		if err := r.createPart(); err != nil {
			return err
		}
	}
	var err error
	if r.decompressor, err = newDecompressor(); err != nil {
		return err
	}
	if err := r.receiveFiles(ctx); err != nil {
		return err
	}
	if len(r.received) != s.Files {
		return i18n.Errorf("received %d {file|files}, want %d", len(r.received), s.Files)
	}
	return r.finish()
}

// offer lists what the receiver already has, for the sender.
func (r *receiver) offer() offer {
	o := offer{Complete: r.destinationExists}
	for name, p := range r.existing {
		o.Files = append(o.Files, fileDigest{Name: name, Size: p.size, SHA256: hexSum(p.sum)})
	}
	return o
}

// existsError returns the error for a destination that exists and differs from the source.
func (r *receiver) existsError(why i18n.Text) error {
	what := r.partPath()
	if r.destinationExists {
		what = r.path
	}
	return &Failure{Code: CodeExists, Hint: i18n.Textf("move it aside, or choose another path"), Err: i18n.Errorf("%w: %s: %s", ErrExists, what, why)}
}

func (r *receiver) receiveFiles(ctx context.Context) error {
	seen := map[string]bool{}
	for {
		f, err := r.in.nextContent()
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
		if err := r.receiveFile(ctx, h); err != nil {
			return err
		}
	}
}

// receiveFile writes one file, resuming at h.From. If the destination exists, it only compares it.
func (r *receiver) receiveFile(ctx context.Context, h header) error {
	existing := r.existing[h.Name]
	if r.destinationExists {
		return r.compare(h, existing)
	}
	f, err := r.open(h.Name)
	if err != nil {
		return err
	}
	if f != r.partFile { // closing that one would release the lock
		defer f.Close()
	}
	sum := sha256.New()
	switch {
	case h.From == 0:
		err = f.Truncate(0)
	case existing != nil && existing.size == h.From && h.From <= h.Size:
		sum = existing.sum
	default:
		return i18n.Errorf("the sender resumed at byte %d, which the receiver did not offer", h.From)
	}
	if err != nil {
		return err
	}
	checkSpace := diskspace.CheckForRecovery
	if h.Size < 1<<20 { // a certificate or a manifest must also reach a host that is nearly full
		checkSpace = durable.CheckFreeSpace
	}
	if err := checkSpace(filepath.Dir(r.partPath()), h.Size-h.From); err != nil {
		return &Failure{Code: CodeNoSpace, Err: err}
	}
	if err := r.receiveData(ctx, f, h, sum); err != nil {
		return err
	}
	if err := f.Chmod(fs.FileMode(h.Mode) & fs.ModePerm); err != nil {
		return err
	}
	return f.Sync()
}

// receiveData writes the data frames of one file and verifies the file against its trailer.
func (r *receiver) receiveData(ctx context.Context, f *os.File, h header, sum hash.Hash) (err error) {
	offset, unsynced := h.From, int64(0)
	background := syncer{f: f}
	defer func() { err = errors.Join(err, background.wait()) }()
	hashCheck := trailingHashCheck{sum: sum, crc: checksum.NewCRC(), hashOffset: h.Size - sha256.Size}
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		fr, err := r.in.nextContent()
		if err != nil {
			return i18n.Errorf("read byte %d of %d: %w", offset, h.Size, errors.Join(err, f.Sync()))
		}
		switch fr.kind {
		case frameTrailer:
			if !r.isDir && h.From == 0 && hashCheck.matches() {
				r.snapshot = &checksum.Sums{SHA256: hexSum(sum), CRC: hashCheck.crc.Sum32()}
			}
			return r.verifyTrailer(fr, fileDigest{Name: h.Name, Size: offset, SHA256: hexSum(sum)}, h.Size)
		case frameData, frameFast, frameRaw:
		default:
			return i18n.Errorf("unexpected frame %q, want data", fr.kind)
		}
		plain := fr.payload
		if fr.kind != frameRaw {
			if plain, err = r.decompressor.decompress(fr); err != nil {
				return err
			}
		}
		if offset+int64(len(plain)) > h.Size {
			return i18n.Errorf("received more than the announced %d {byte|bytes}", h.Size)
		}
		digested := make(chan struct{}) // hash and write in parallel
		go func() {
			hashCheck.add(plain, offset)
			close(digested)
		}()
		_, err = f.WriteAt(plain, offset)
		<-digested
		if err != nil {
			return err
		}
		offset += int64(len(plain))
		unsynced += int64(len(plain))
		if unsynced >= syncEvery {
			if err := background.begin(); err != nil {
				return err
			}
			unsynced = 0
		}
	}
}

// verifyTrailer compares the received file with the size and digest that the sender reported.
func (r *receiver) verifyTrailer(fr frame, received fileDigest, size int64) error {
	var sent fileDigest
	if err := fr.decode(&sent); err != nil {
		return err
	}
	if received.Size != size || sent != received {
		return &Failure{Code: CodeCorrupt, Hint: i18n.Textf("retry the transfer; if it fails again, the source file is damaged"),
			Err: i18n.Errorf("checksum mismatch: received %d {byte|bytes} with SHA-256 %s, but %d {byte|bytes} with SHA-256 %s were sent", received.Size, received.SHA256, sent.Size, sent.SHA256)}
	}
	r.received = append(r.received, received)
	return nil
}

// compare checks that a file in an existing destination matches the sender's.
func (r *receiver) compare(h header, existing *prefix) error {
	if existing == nil || h.From != h.Size || existing.size != h.Size {
		return r.existsError(i18n.Textf("file %q differs", h.Name))
	}
	var sent fileDigest
	if err := r.in.expect(frameTrailer, &sent); err != nil {
		return err
	}
	local := fileDigest{Name: h.Name, Size: existing.size, SHA256: hexSum(existing.sum)}
	if sent != local {
		return r.existsError(i18n.Textf("file %q differs", h.Name))
	}
	r.received = append(r.received, local)
	return nil
}

// acceptsName reports whether name is valid in this transfer. A single file has no name, and a file
// in a directory may start with a dot.
func (r *receiver) acceptsName(name string) bool {
	if !r.isDir {
		return name == ""
	}
	return ValidName(name) == nil || (len(name) > 1 && name[0] == '.' && ValidName(name[1:]) == nil)
}
