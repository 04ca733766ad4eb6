package remedy

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// stored is what etcd's files say about the control plane's own setup.
type stored struct {
	objects int
	// mirrors are the mirror pods in kube-system: each static pod as its kubelet last reported it.
	mirrors []edit.Object
	// kubeletConfig is the kubelet's configuration in kubeadm's ConfigMap.
	kubeletConfig string
	// encrypted has one object for each resource and encryption key in use.
	encrypted map[string]storedObject
}

type storedObject struct {
	key   string
	value []byte
}

// The keys that readStored is asked for.
const (
	allObjects       = "/registry/"
	allSecrets       = "/registry/secrets/"
	systemPods       = "/registry/pods/kube-system/"
	kubeletConfigMap = "/registry/configmaps/kube-system/kubelet-config"
)

// storedTimeout keeps a large db from using up the time of an observation.
const storedTimeout = 8 * time.Second

// each reads the keys with a prefix from a member, or from its db if it does not serve.
func each(ctx context.Context, cfg cluster.Config, m cluster.Member, prefix string, visit func(key, value []byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, storedTimeout)
	defer cancel()
	if next, _ := distro.NextStart(ctx, m); !next.Elsewhere() && node.Accepts(ctx, m) { // otherwise an empty etcd may respond
		if c, err := etcd.DialMember(ctx, m, cfg.ForHost(m.Host).Client); err == nil {
			defer c.Close()
			if c.Linearizable(ctx).Value {
				return c.Each(ctx, prefix, visit)
			}
		}
	}
	_, objects, err := datadir.InspectUnlocked(ctx, m.DataDir, m.WALDir)
	if err != nil {
		return err
	}
	defer objects.Close()
	return objects.Each(ctx, func(key, value []byte) error {
		if !bytes.HasPrefix(key, []byte(prefix)) {
			return nil
		}
		return visit(key, value)
	})
}

// readStored reads part of the data of the host's member, whether or not that runs.
func readStored(ctx context.Context, h setup.Host, prefix string) (stored, error) {
	i := slices.IndexFunc(h.Config.Members, func(m cluster.Member) bool { return m.Host == h.Name })
	if i < 0 {
		return stored{}, i18n.Errorf("this host has no etcd member")
	}
	s := stored{encrypted: map[string]storedObject{}}
	if err := each(ctx, h.Config, h.Config.Members[i], prefix, s.add); err != nil {
		return stored{}, err
	}
	if s.objects == 0 {
		return stored{}, i18n.Errorf("etcd has no keys below %s", prefix)
	}
	slices.SortFunc(s.mirrors, func(a, b edit.Object) int {
		return strings.Compare(edit.Text(a, "metadata", "name"), edit.Text(b, "metadata", "name"))
	})
	return s, nil
}

func (s *stored) add(key, value []byte) error {
	s.objects++
	k, _ := kube.Split(string(key))
	switch {
	case kube.IsEncrypted(value):
		m, _ := kube.Decode(string(key), value) // a malformed value is a sample of its own
		if name := k.Resource + " " + m.Provider + "/" + m.KeyName; s.encrypted[name].key == "" {
			s.encrypted[name] = storedObject{string(key), bytes.Clone(value)}
		}
	case k.Namespace != "kube-system":
	case k.Resource == "pods" && bytes.Contains(value, []byte("kubernetes.io/config.mirror")):
		if pod, err := api.DecodeLossless(value); err == nil {
			s.mirrors = append(s.mirrors, pod)
		}
	case k.Resource == "configmaps" && strings.HasPrefix(k.Name, "kubelet-config"):
		if data, err := typed.ConfigMap(value); err == nil && (s.kubeletConfig == "" || k.Name == "kubelet-config") {
			s.kubeletConfig = data["kubelet"]
		}
	}
	return nil
}

// checkKeys returns an error if an encryption configuration cannot read all of the data.
func (s stored) checkKeys(config []byte) error {
	e, _ := kube.ReadEncryption(config) // an invalid one has no keys
	for _, name := range slices.Sorted(maps.Keys(s.encrypted)) {
		x := s.encrypted[name]
		m, _ := kube.Decode(x.key, x.value)
		_, err := e.Decrypt(x.key, x.value)
		if inKMS := errors.Is(err, kube.ErrKMSKey) && e.Has(m.Provider, m.KeyName); err != nil && !inKMS {
			return i18n.Errorf("the data needs the encryption key %s/%s", m.Provider, m.KeyName)
		}
	}
	return nil
}
