package local

import (
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/hazard"
)

// hazardInputs returns the host's settings and keys that the objects are checked against.
func (m localHost) hazardInputs() hazard.Inputs {
	in := hazard.Inputs{Encryption: cluster.Unknown[kube.Encryption]("no encryption configuration is known on this host"),
		TokenKey: cluster.Unknown[[]byte]("there is no sa.pub on this host"), Now: time.Now()}
	for _, node := range m.cfg.Kubernetes.Nodes {
		in.Inventory = append(in.Inventory, node.NodeName())
	}
	if h, ok := m.cfg.Host(m.host); !ok || h.Via == cluster.ViaChild {
		return in // a child host does not own the files in /etc
	}
	manifests := cluster.From(m.manifests())
	for _, f := range apiServerManifests(manifests.Value) {
		in.Minor = minorOf(f.Pod.Value.Image)
		if o, ok := f.Pod.Value.Flag("etcd-servers-overrides"); ok {
			in.Stores = append(in.Stores, "API server: "+f.Path+", --etcd-servers-overrides="+o)
		}
		if _, encrypted := f.Pod.Value.Flag("encryption-provider-config"); !encrypted {
			in.Encryption = cluster.Is(kube.Encryption{Identity: true})
		}
	}
	if s, seen := m.apiServerCommand(); seen && !hasAPIServerManifest(manifests.Value) {
		if _, encrypted := s.Flag("encryption-provider-config"); !encrypted {
			in.Encryption = cluster.Is(kube.Encryption{Identity: true})
		}
	}
	if path := m.encryptionPath(manifests); path != "" {
		in.Encryption = cluster.From(m.readEncryption(path))
	}
	for _, dir := range m.pkiDirs() {
		if b, err := m.read(filepath.Join(dir, "sa.pub")); err == nil {
			in.TokenKey = cluster.Is(b)
			break
		}
	}
	return in
}

// minorOf returns the Kubernetes minor version in an image tag ("…:v1.34.2"), or 0 if there is none.
func minorOf(image string) int {
	_, tag, ok := strings.Cut(image[strings.LastIndexByte(image, '/')+1:], ":")
	if !ok {
		return 0
	}
	parts := strings.SplitN(strings.TrimPrefix(tag, "v"), ".", 3)
	if len(parts) < 2 || parts[0] != "1" {
		return 0
	}
	n, err := strconv.Atoi(parts[1])
	if err != nil {
		return 0
	}
	return n
}
