package startup_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/startup"
)

func TestCopyIsCheckedWithoutAValidManifest(t *testing.T) {
	const manifest = `apiVersion: v1
kind: Pod
metadata: {name: etcd, namespace: kube-system}
spec:
  containers:
  - name: etcd
    command: [etcd, --data-dir=/var/lib/etcd]
    volumeMounts: [{mountPath: /var/lib/etcd, name: data}]
  volumes: [{name: data, hostPath: {path: /var/lib/etcd}}]
`
	copies := map[string]struct {
		text    string
		refused bool
	}{
		"harmless":  {manifest, false},
		"forces":    {strings.Replace(manifest, "[etcd,", "[etcd, --force-new-cluster,", 1), true},
		"elsewhere": {strings.Replace(manifest, "{path: /var/lib/etcd}", "{path: /var/lib/other}", 1), true},
	}
	for name, c := range copies {
		for state, own := range map[string]string{"lost": "", "invalid": "spec: ["} {
			dir := t.TempDir()
			m := cluster.Member{Name: "m1", DataDir: "/var/lib/etcd"}
			m.Run.StaticPod = filepath.Join(dir, "etcd.yaml")
			for path, text := range map[string]string{m.Run.StaticPod: own, m.Run.StaticPod + ".bak": c.text} {
				if text == "" {
					continue
				}
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			next, _ := startup.Next(t.Context(), m)
			err := cluster.Config{Members: make([]cluster.Member, 3)}.CheckStart(m.Name, next)
			if (err != nil) != c.refused {
				t.Errorf("%s copy beside a manifest that is %s: got %v, want refused = %t", name, state, err, c.refused)
			}
		}
	}
}
