package snapshots

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube/hazard"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/inventory/ingest"
)

// CheckReceived runs every check that a recovery needs on a snapshot that has just been copied to the
// host. It caches the result next to the file, so that later observations do not read it again unless
// it changes, and keeps its inventory for the plan. Only ctx limits its time. A problem with the snapshot is
// returned as an error, and later observations report it.
func (h Host) CheckReceived(ctx context.Context, path string) error {
	in := h.HazardInputs()
	scan, objects := hazard.New(in), inventory.New()
	verified, err := datadir.VerifyReceived(ctx, path, func(key, value []byte) {
		scan.Add(string(key), value)
		ingest.Add(objects, string(key), value)
	})
	if err != nil {
		return err
	}
	objects.Keep(verified.File)
	verified.Snapshot.Device = probe.Device(path)
	verified.Snapshot.Hazards, verified.Inputs = cluster.Is(scan.Done()), fingerprint(in)
	return verified.Save()
}

// Cached returns the facts that CheckReceived cached for a snapshot. The hazards are
// omitted if their inputs have changed since.
func (h Host) Cached(path string) (cluster.SnapshotFacts, bool) {
	verified, ok := datadir.LoadVerified(path)
	if ok && verified.Inputs != fingerprint(h.HazardInputs()) {
		verified.Snapshot.Hazards = cluster.Known[cluster.Hazards]{}
	}
	return verified.Snapshot, ok
}

// fingerprint returns a digest of the inputs of a hazard scan.
func fingerprint(in hazard.Inputs) string {
	in.Now = time.Time{}
	sum := sha256.Sum256(fmt.Appendf(nil, "%+v", in))
	return hex.EncodeToString(sum[:])
}
