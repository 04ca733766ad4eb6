package node_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// TestBrokenManifestOfSecondEtcd checks that a broken etcd-events manifest is never identified as etcd,
// which would cause the wrong pod to be stopped.
func TestBrokenManifestOfSecondEtcd(t *testing.T) {
	events := strings.Replace(nodetest.Etcd, "name: etcd\n", "name: etcd-events\n", 1)
	for what, text := range map[string]string{
		"a key twice":     strings.Replace(events, "    - etcd\n", "    - etcd\n    image: a\n", 1),
		"no apiVersion":   strings.Replace(events, "apiVersion: v1\n", "", 1),
		"no container":    "apiVersion: v1\nkind: Pod\nmetadata: {name: etcd-events, namespace: kube-system}\n",
		"not even a name": "apiVersion: v1\nkind: Pod\nmetadata: {name: etcd-events\n",
		"valid":           events,
	} {
		dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd, "etcd-events.yaml": text})
		c := node.Component{Program: "etcd", Run: cluster.Component{StaticPod: filepath.Join(dir, "etcd-events.yaml")}}
		m, pod, err := c.Manifest()
		if err != nil || pod.Namespace != "kube-system" || pod.Name != "etcd-events" {
			t.Errorf("%s: %+v, %v", what, pod, err)
		}
		if doubles, err := m.Duplicates(pod); err != nil || len(doubles) > 0 {
			t.Errorf("%s: got duplicates %v, %v; want none", what, doubles, err)
		}
	}
}
