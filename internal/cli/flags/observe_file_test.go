package flags

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
)

func TestUseFileKeepsTheFlags(t *testing.T) {
	original := filepath.Join(t.TempDir(), "salvor.yaml")
	const text = `cluster: prod
hosts: [{name: cp-1, via: ssh, address: 127.0.0.1}]
members: [{name: m1, host: cp-1, dataDir: /x, clientURLs: ['http://127.0.0.1:1'], peerURLs: ['http://127.0.0.1:2'], run: {systemd: etcd}}]
`
	if err := os.WriteFile(original, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	sess := &session.Session{UI: &console.UI{Out: io.Discard, Err: io.Discard}, ConfigPath: original, Cases: t.TempDir()}
	if err := new(Observe).UseFile(t.Context(), sess); err != nil || sess.ConfigPath != original {
		t.Fatalf("without flags: got %s and error %v, want the original file", sess.ConfigPath, err)
	}
	o := Observe{hosts: Hosts{keys: []string{"/key"}}, vault: Vault{Targets: []string{t.TempDir()}}}
	if err := o.UseFile(t.Context(), sess); err != nil {
		t.Fatal(err)
	}
	cfg, err := sess.LoadConfig()
	if err != nil || sess.ConfigPath == original || cfg.Vault == nil || !slices.Equal(cfg.Hosts[0].Identities, o.hosts.keys) {
		t.Errorf("%s has %+v (error: %v), want a new file with the SSH key and the target", sess.ConfigPath, cfg, err)
	}
}
