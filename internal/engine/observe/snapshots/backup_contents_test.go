package snapshots

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestParts finds keys next to snapshots: as files, under other names and in archives. An archive that
// cannot be inspected makes the result unknown.
func TestParts(t *testing.T) {
	all := []string{cluster.PartCA, cluster.PartEtcdCA, cluster.PartAccounts, cluster.PartEncryption}
	config := "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n"
	pki := map[string]string{"pki/ca.key": "k", "pki/etcd/ca.key": "k", "pki/sa.key": "k", "pki/ca.crt": "c", "enc/any.yaml": config}
	archive := func(packed bool) string {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		for name, text := range pki {
			if err := w.WriteHeader(&tar.Header{Name: "etc/kubernetes/" + name, Mode: 0o600, Size: int64(len(text))}); err != nil {
				t.Fatal(err)
			}
			if _, err := w.Write([]byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if !packed {
			return b.String()
		}
		var z bytes.Buffer
		g := gzip.NewWriter(&z)
		if _, err := g.Write(b.Bytes()); err != nil {
			t.Fatal(err)
		}
		if err := g.Close(); err != nil {
			t.Fatal(err)
		}
		return z.String()
	}
	for name, c := range map[string]struct {
		files map[string]string
		want  []string
		fails bool
	}{
		"snapshots alone":      {map[string]string{"s.db": "x", "old/s.db.gz": "x"}, []string{}, false},
		"files":                {pki, all, false},
		"flat names":           {map[string]string{"ca.key": "k", "etcd-ca.key": "k", "sa.key": "k"}, all[:3], false},
		"a tar":                {map[string]string{"kubernetes.tar": archive(false)}, all, false},
		"a packed tar":         {map[string]string{"2026/kubernetes.tar.gz": archive(true)}, all, false},
		"a packed tar cut off": {map[string]string{"k.tgz": archive(true)[:60]}, nil, true},
		"an encrypted archive": {map[string]string{"ca.key": "k", "rest.tar.age": "age-encryption.org/v1"}, nil, true},
		"certificates only":    {map[string]string{"pki/ca.crt": "c", "admin.yaml": "kind: Config"}, []string{}, false},
	} {
		dir := t.TempDir()
		for file, text := range c.files {
			path := filepath.Join(dir, file)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		m := Host{Name: "h", Config: cluster.Config{Snapshots: []cluster.SnapshotPlace{{Host: "h", Path: dir}}}}
		got := m.Locations(context.Background())[0].Parts
		if got.OK == c.fails || !c.fails && !reflect.DeepEqual(got.Value, c.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
