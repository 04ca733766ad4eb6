package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestSaveIdentityKeepsTheRestOfTheFile(t *testing.T) {
	const head = "cluster: c # ours\nhosts: [{name: h, via: local}]\n"
	const tail = "# the only member\nmembers:\n- {name: m, host: h, dataDir: /d, clientURLs: ['http://a:1'], peerURLs: ['http://a:2'], run: {systemd: etcd.service}}"
	id := cluster.RecordedIdentity{KubeSystemUID: "new", Revision: 7}
	for _, old := range []string{"", "identity: {kubeSystemUID: old}\n", "identity:\n  kubeSystemUID: old\n  ca: abc\n  revision: 99\n"} {
		path := filepath.Join(t.TempDir(), "salvor.yaml")
		if err := os.WriteFile(path, []byte(head+old+tail), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := SaveIdentity(path, id); err != nil {
			t.Fatal(err)
		}
		cfg, err := Load(path)
		if text := read(t, path); err != nil || cfg.Identity != id || !strings.HasPrefix(text, head) || !strings.Contains(text, tail) {
			t.Errorf("%v in\n%s", err, text)
		}
	}
}

func TestIdentityRevisionMustBeANumber(t *testing.T) {
	_, err := Parse("salvor.yaml", []byte("identity: {kubeSystemUID: u, revision: many}\n"))
	if err == nil || !strings.Contains(err.Error(), "identity.revision: must be an integer") {
		t.Errorf("got %v, want an error about identity.revision", err)
	}
}
