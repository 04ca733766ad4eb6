package local

import (
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/hazard"
)

// hazardInputs returns the host's settings and keys that the objects are checked against.
func (h localHost) hazardInputs() hazard.Inputs {
	in := hazard.Inputs{Encryption: cluster.Unknown[kube.Encryption]("no encryption configuration is known on this host"),
		TokenKey: cluster.Unknown[[]byte]("there is no sa.pub on this host"), Now: time.Now()}
	in.ServerTokens = h.snapshots().Tokens()
	for _, node := range h.cfg.Kubernetes.Nodes {
		in.Inventory = append(in.Inventory, node.NodeName())
	}
	if host, ok := h.cfg.Host(h.host); !ok || host.Via == cluster.ViaChild {
		return in // a child host does not own the files in /etc
	}
	if h.combined() != nil {
		return in // the keys are restored from the data itself
	}
	manifests := cluster.From(h.manifests())
	for _, f := range apiServerManifests(manifests.Value) {
		in.Minor = kube.Minor("v" + cluster.ImageVersion(f.Pod.Value.Image))
		if o, ok := f.Pod.Value.Flag("etcd-servers-overrides"); ok {
			in.Stores = append(in.Stores, "API server: "+f.Path+", --etcd-servers-overrides="+o)
		}
		if _, encrypted := f.Pod.Value.Flag("encryption-provider-config"); !encrypted {
			in.Encryption = cluster.Is(kube.Encryption{Identity: true})
		}
	}
	if s, seen := h.apiServerCommand(); seen && !hasAPIServerManifest(manifests.Value) {
		if _, encrypted := s.Flag("encryption-provider-config"); !encrypted {
			in.Encryption = cluster.Is(kube.Encryption{Identity: true})
		}
	}
	if path := h.encryptionPath(manifests); path != "" {
		in.Encryption = cluster.From(h.readEncryption(path))
	}
	for _, dir := range h.pkiDirs() {
		if b, err := h.read(filepath.Join(dir, "sa.pub")); err == nil {
			in.TokenKey = cluster.Is(b)
			break
		}
	}
	return in
}
