package drill

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd/datadir/boot"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/dump"
)

// loadObjects starts an empty etcd, and stores the objects of a backup that was taken through the API.
// An API server reads JSON from etcd as well as protobuf.
func (p *controlPlane) loadObjects(ctx context.Context) error {
	f, err := os.Open(p.ObjectsFile())
	if err != nil {
		return err
	}
	defer f.Close()
	var put func(key string, value []byte)
	if p.etcdURL, put, err = boot.ServeEmpty(ctx, p.Member()); err != nil {
		return err
	}
	p.loaded = map[string]int{}
	var services string
	err = dump.Decode(f, func(r dump.Record) error {
		put(r.Key, r.Object)
		p.loaded[r.Resource()]++
		if r.Key == kube.Root+"services/specs/default/kubernetes" {
			services = serviceRange(r.Object)
		}
		return ctx.Err()
	})
	// The provider keeps the real signing key, so the drill's own TLS key stands in for it.
	p.Flags = []string{"--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=" + p.path("tls.crt"),
		"--service-account-signing-key-file=" + p.path("tls.key"), "--service-cluster-ip-range=" + cmp.Or(services, "10.96.0.0/16")}
	return err
}

// serviceRange returns an IP range that contains the address of a Service, or "" if it has none.
func serviceRange(service []byte) string {
	var s struct {
		Spec struct{ ClusterIP netip.Addr }
	}
	if json.Unmarshal(service, &s) != nil || !s.Spec.ClusterIP.IsValid() {
		return ""
	}
	return netip.PrefixFrom(s.Spec.ClusterIP, s.Spec.ClusterIP.BitLen()-16).Masked().String()
}

// checkLoaded checks that the API server returns the objects that were loaded.
func (p *controlPlane) checkLoaded(ctx context.Context) error {
	// Custom resources appear in discovery shortly after the API server is ready.
	err := wait.Retry(ctx, time.Minute, time.Second, func() error {
		paths, definitions, err := p.collections(ctx)
		for name := range definitions {
			if p.loaded[name] > 0 && paths[name] == "" {
				return i18n.Errorf("the API server does not serve %s", name)
			}
		}
		return err
	})
	if err = errors.Join(err, p.countObjects(ctx)); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(p.loaded)) {
		switch n, served := p.Objects[name]; {
		case !served: // an aggregated API, or one that the provider has enabled
			p.Objects[name] = -1
		case n >= 0 && n < p.loaded[name] && !prunedByAPIServer(name):
			err = errors.Join(err, i18n.Errorf("the API server returns %d of the %d %s in the backup", n, p.loaded[name], name))
		}
	}
	return err
}

// prunedByAPIServer reports whether a starting API server deletes objects of a resource by itself.
func prunedByAPIServer(name string) bool {
	return slices.Contains([]string{"apiservices.apiregistration.k8s.io", "ipaddresses.networking.k8s.io", "leases.coordination.k8s.io",
		"flowschemas.flowcontrol.apiserver.k8s.io", "prioritylevelconfigurations.flowcontrol.apiserver.k8s.io"}, name)
}
