package agent

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestReloadParsesOnlyAfterAChange(t *testing.T) {
	for _, changed := range []string{"salvor.yaml", "peer.key"} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			write := func(name, text string) string {
				path := filepath.Join(dir, name)
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				return path
			}
			cfg := cluster.Config{Vault: &cluster.Vault{}, Backup: &cluster.Backup{PeerKey: write("peer.key", "old")}}
			var loads atomic.Int32
			r := reloader{file: write("salvor.yaml", "old"), tried: settingsOf(cfg),
				load: func() (cluster.Config, error) { loads.Add(1); return cfg, nil }}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			go r.awaitChange(ctx, cfg)
			time.Sleep(10*reloadInterval + reloadInterval/2)
			before := loads.Load()
			write(changed, "new")
			time.Sleep(reloadInterval)
			if after := loads.Load(); before != 1 || after != 2 {
				t.Errorf("parsed %d times before %s changed and %d in all, want 1 and 2", before, changed, after)
			}
		})
	}
}
