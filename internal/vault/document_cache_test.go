package vault_test

import (
	"context"
	"io"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/target"
)

type getCounter struct {
	target.Target
	gets atomic.Int64
}

func (c *getCounter) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	c.gets.Add(1)
	return c.Target.Get(ctx, key, offset, length)
}

func TestUnchangedDocumentsAreReadOnce(t *testing.T) {
	w := newWorld(t, 1)
	ids, counter, ctx := w.provenBackups(), &getCounter{Target: w.cfg.Targets[0]}, vault.WithDocumentCache(t.Context())
	w.cfg.Targets[0] = counter
	list := func(when string, reads int64, problems string) {
		t.Helper()
		counter.gets.Store(0)
		cat, err := w.vault().List(ctx)
		if got := counter.gets.Load(); err != nil || got != reads || codes(cat) != problems {
			t.Errorf("%s: got %d reads, problems %q, %v; want %d and %q", when, got, codes(cat), err, reads, problems)
		}
	}
	list("at first", 12, "")
	w.advanceClock(2 * time.Hour)
	list("unchanged", 0, "")
	w.prove(ids[0])
	list("with a new proof", 1, "")
	w.advanceClock(25 * time.Hour)
	list("a day later", 13, "")
	manifest := w.object("disk1", ids[0], "manifest.json")
	info, err := os.Stat(manifest)
	w.check(err)
	w.check(os.WriteFile(manifest, make([]byte, info.Size()), 0o600))
	w.check(os.Chtimes(manifest, time.Time{}, info.ModTime().Add(time.Second)))
	list("overwritten", 1, "manifest-damaged disk1 manifest.json")
	list("still damaged", 1, "manifest-damaged disk1 manifest.json")
}
