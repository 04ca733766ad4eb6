package backup

import (
	"context"
	"io"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault"
)

// Incoming is a candidate's etcd snapshot, which is downloaded as it is read.
type Incoming struct {
	Size   int64
	SHA256 string // of the snapshot file
	opened *vault.Opened
}

// Incoming prepares to stream a candidate's etcd snapshot.
func (v *Vault) Incoming(c Candidate) (Incoming, error) {
	keys, err := v.Identities()
	if err != nil {
		return Incoming{}, i18n.Errorf("fetch backup %s: %w", c.ID, err)
	}
	opened, err := v.Vault.Open(c.entry, keys)
	if err != nil {
		return Incoming{}, err
	}
	part, ok := opened.Manifest.Part(SnapshotPart)
	if !ok {
		return Incoming{}, c.noSnapshotError()
	}
	return Incoming{Size: part.Plain.Size, SHA256: part.Plain.SHA256, opened: opened}, nil
}

// Open returns the decrypted snapshot. It downloads ranges in parallel from the fastest copies, and
// falls back on another copy for a damaged range. The stream is not verified: the caller must compare
// it with Size and SHA256 before trusting any of it. The stream also implements io.WriterTo.
func (i Incoming) Open(ctx context.Context) (io.ReadCloser, error) {
	return i.opened.Unverified(ctx, SnapshotPart)
}

// Fetched returns how much has been downloaded from each target.
func (i Incoming) Fetched() []vault.Fetched { return i.opened.Fetched() }

// Failure is vault.Opened.Failure.
func (i Incoming) Failure() error { return i.opened.Failure() }

// Restored is the result of restoring data dirs from the vault.
type Restored struct {
	datadir.Restored
	Backup  string          `json:"backup"`
	Targets []vault.Fetched `json:"-"`
	Took    time.Duration   `json:"took_ns"`
}

// Restore writes data dirs from a candidate's etcd snapshot. It downloads, decrypts, hashes and writes
// in a single pass. No data dir appears at its destination until the whole snapshot is verified.
// progress counts decrypted bytes.
func (v *Vault) Restore(ctx context.Context, c Candidate, o datadir.RestoreOptions, progress func(done, total int64)) (Restored, error) {
	begin := time.Now()
	in, err := v.Incoming(c)
	if err != nil {
		return Restored{}, err
	}
	r, err := datadir.RestoreStream(ctx, o, datadir.SnapshotStream{Name: "backup " + c.ID, Size: in.Size, SHA256: in.SHA256, Open: in.Open}, progress)
	return Restored{Restored: r, Backup: c.ID, Targets: in.Fetched(), Took: time.Since(begin)}, err
}
