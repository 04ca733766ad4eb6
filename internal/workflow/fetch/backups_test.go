package fetch

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// A standby refreshes its copy from the backups that backupsOf returns.
func TestBackupsOfExcludesRehearsals(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := cluster.Config{Cluster: "prod", Members: []cluster.Member{{PeerURLs: []string{"https://production:2380"}}},
		Vault: &cluster.Vault{Plain: true, SigningKey: filepath.Join(t.TempDir(), "sign"), Targets: []cluster.VaultTarget{{Name: "disk", Dir: t.TempDir()}}}}
	check(os.WriteFile(cfg.Vault.SigningKey, []byte(catalog.FormatPrivate(ed25519.NewKeyFromSeed(make([]byte, 32)))), 0o600))
	now := time.Now().Add(-time.Hour)
	v, err := backup.OpenVault(cfg, backup.Options{Encrypt: true, Now: func() time.Time { return now }})
	check(err)
	defer v.Close()
	v.Init(t.Context())
	for i, host := range []string{"production", "rehearsal"} {
		now = now.Add(10 * time.Minute)
		of := catalog.Cluster{Name: "prod", ID: []string{"abc", "def"}[i], KubeSystemUID: "uid"}
		b, err := v.Begin(t.Context(), of, time.Time{})
		check(err)
		_, err = b.Part(t.Context(), backup.SnapshotPart, strings.NewReader("never opened"))
		check(err)
		_, err = b.Commit(t.Context(), vault.Facts{Cluster: of, Revision: int64(100 + i), Members: []catalog.Member{{PeerURLs: []string{"https://" + host + ":2380"}}}})
		check(err)
	}
	got, err := BackupsOf(t.Context(), v, catalog.Cluster{Name: "prod", KubeSystemUID: "uid"})
	if err != nil || len(got) != 1 || got[0].Cluster.ID != "abc" {
		t.Errorf("got %+v, %v; want only the backup of production", got, err)
	}
}
