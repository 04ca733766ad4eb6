package etcd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Snapshot describes a snapshot file whose checksum trailer has been verified.
type Snapshot struct {
	Path string `json:"path"`
	// Bytes is the size of the whole file.
	Bytes int64 `json:"bytes"`
	// SHA256 is the checksum of the whole file.
	SHA256 string `json:"sha256"`
	// Version is the db's storage version, if the server reported it.
	Version string `json:"version,omitempty"`
}

// ErrNoTrailer means that a file does not end with the checksum that etcd appends to a snapshot.
var ErrNoTrailer = i18n.Errorf("the file does not end with a valid sha256 checksum")

// streamStall is how long a snapshot stream may go without data.
const streamStall = 60 * time.Second

// SaveSnapshot streams the member's db to a temporary file, verifies its checksum trailer, and then
// renames it to out. It fails if out exists. It works without a quorum, and saves this member's
// local state. progress counts bytes and may be nil.
func (c *Client) SaveSnapshot(ctx context.Context, out string, progress func(done, total int64)) (Snapshot, error) {
	switch _, err := os.Lstat(out); {
	case err == nil:
		return Snapshot{}, i18n.Errorf("save snapshot: %s already exists: choose another name", out)
	case !errors.Is(err, os.ErrNotExist):
		return Snapshot{}, i18n.Errorf("save snapshot: %w", err)
	}
	part, err := os.OpenFile(out+".part", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return Snapshot{}, i18n.Errorf("save snapshot: %w", err)
	}
	defer part.Close()
	version, err := c.copySnapshot(ctx, part, progress)
	if err != nil {
		return Snapshot{}, wrapError(i18n.Textf("save snapshot %s", out), err)
	}
	if err := part.Sync(); err != nil {
		return Snapshot{}, i18n.Errorf("save snapshot: %w", err)
	}
	s, err := CheckTrailer(ctx, part.Name())
	if err != nil {
		return Snapshot{}, i18n.Errorf("save snapshot: the member sent an incomplete snapshot (learners do not send a checksum): %w", err)
	}
	if err := os.Rename(part.Name(), out); err != nil {
		return Snapshot{}, i18n.Errorf("save snapshot: %w", err)
	}
	s.Path, s.Version = out, version
	return s, durable.SyncDir(filepath.Dir(out))
}

// copySnapshot copies the member's snapshot to a writer and returns its storage version. It fails if no data
// arrives for 60 s.
func (c *Client) copySnapshot(ctx context.Context, to io.Writer, progress func(done, total int64)) (string, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(streamStall, func() { cancel(i18n.Errorf("no data received for %s", streamStall)) })
	defer watchdog.Stop()
	in, err := c.maintenance.Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return "", err
	}
	version := ""
	for done := int64(0); ; {
		r, err := in.Recv()
		if errors.Is(err, io.EOF) {
			return version, nil
		}
		if err != nil {
			return "", errors.Join(err, context.Cause(ctx))
		}
		watchdog.Stop() // a slow writer is not a stall
		version = r.Version
		n, err := to.Write(r.Blob)
		done += int64(n)
		if err != nil {
			return "", err
		}
		watchdog.Reset(streamStall)
		if progress != nil {
			progress(done, done+int64(r.RemainingBytes))
		}
	}
}

// CheckTrailer verifies a snapshot file against the SHA-256 checksum in its last 32 bytes, and
// returns ErrNoTrailer if that is missing or wrong. A db is a multiple of 512 bytes long, so 32
// extra bytes indicate a checksum (etcdutl/snapshot/v3_snapshot.go, checkSnapshot).
func CheckTrailer(ctx context.Context, path string) (Snapshot, error) {
	f, err := os.Open(path)
	if err != nil {
		return Snapshot{}, i18n.Errorf("check snapshot: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return Snapshot{}, i18n.Errorf("check snapshot: %w", err)
	}
	size := info.Size()
	if size <= sha256.Size || size%512 != sha256.Size {
		return Snapshot{}, i18n.Errorf("check snapshot %s: %d {byte|bytes}: %w", path, size, ErrNoTrailer)
	}
	sum, trailer := sha256.New(), make([]byte, sha256.Size)
	buf := make([]byte, 1<<20)
	for left := size - sha256.Size; left > 0; {
		n, err := io.ReadFull(f, buf[:min(left, int64(len(buf)))])
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return Snapshot{}, i18n.Errorf("check snapshot %s: %w", path, err)
		}
		sum.Write(buf[:n])
		left -= int64(n)
	}
	if _, err := io.ReadFull(f, trailer); err != nil || !bytes.Equal(sum.Sum(nil), trailer) {
		return Snapshot{}, i18n.Errorf("check snapshot %s: %w", path, cmp.Or(err, ErrNoTrailer))
	}
	sum.Write(trailer)
	return Snapshot{Path: path, Bytes: size, SHA256: hex.EncodeToString(sum.Sum(nil))}, nil
}
