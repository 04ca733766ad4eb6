package backup

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/crypt"
)

// storeAndIndex stores a snapshot, and indexes its keys apart from events and leases. There is no index if the
// snapshot is small, or if it is damaged. A damaged one is still worth storing.
func storeAndIndex(ctx context.Context, b *vault.Backup, snapshot io.Reader) (datadir.KeyIndex, error) {
	in, out := io.Pipe()
	indexed := make(chan datadir.KeyIndex)
	go func() {
		index, _ := datadir.IndexKeys(in, func(key []byte) bool { return !kube.IsRoutine(string(key)) })
		_, _ = io.Copy(io.Discard, in) // the pipe does not fail
		indexed <- index
	}()
	part, err := b.Snapshot(ctx, io.TeeReader(snapshot, out))
	_ = out.Close() // never fails
	if index := <-indexed; len(part.Frames) > 1 {
		return index, err
	}
	return nil, err
}

func storeIndex(ctx context.Context, b *vault.Backup, index datadir.KeyIndex) (err error) {
	if len(index) > 0 {
		_, err = b.Part(ctx, vault.IndexPart, bytes.NewReader(index.Bytes()))
	}
	return err
}

// Indexed reads single objects from a backup's snapshot, without downloading the rest.
type Indexed struct {
	Keys     datadir.KeyIndex
	Snapshot *crypt.Pieces
	opened   *vault.Opened
}

// IsExhausted reports whether the reads so far have fetched or decompressed as much as a download would.
func (x Indexed) IsExhausted() bool {
	part, _ := x.opened.Manifest.Part(SnapshotPart)
	var fetched int64
	for _, f := range x.opened.Fetched() {
		fetched += f.Bytes
	}
	const negligible = 64 << 20
	return fetched > max(part.Sealed.Size, negligible) || int64(x.Snapshot.Loads)*crypt.FrameSize > max(part.Plain.Size, negligible)
}

// ErrNoIndex means that a backup is small, or that an earlier version took it.
var ErrNoIndex = i18n.Errorf("the backup has no index")

// OpenIndexed fetches a candidate's index. The result makes its requests with ctx.
func (v *Vault) OpenIndexed(ctx context.Context, c Candidate) (x Indexed, _ error) {
	if _, ok := c.entry.Manifest.Part(vault.IndexPart); !ok {
		return x, ErrNoIndex
	}
	err := v.withOpened(c, func(opened *vault.Opened) error {
		r, err := opened.Part(ctx, vault.IndexPart)
		if err != nil {
			return err
		}
		stored, err := io.ReadAll(r)
		if err = errors.Join(err, r.Close()); err != nil {
			return err
		}
		if x.Keys, err = datadir.ParseKeyIndex(stored); err != nil {
			return err
		}
		snapshot, _ := opened.Manifest.Part(SnapshotPart)
		x.opened = opened
		x.Snapshot, err = opened.PartAt(ctx, snapshot)
		return err
	})
	return x, err
}
