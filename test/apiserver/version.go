package apiserver

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/integration"
)

// Version is a Kubernetes version that tests can start.
type Version string

// The versions. The newest is built from the lab's modules, and the others come from conda-forge.
const (
	V1_23  Version = "1.23"
	V1_31  Version = "1.31"
	Newest Version = "newest"
	// Upgraded is the newest version on data that 1.23 wrote.
	Upgraded Version = "upgraded"
)

// Selected returns the version that SALVOR_KUBERNETES names, or Newest if it is not set.
func Selected(t testing.TB) Version {
	t.Helper()
	v := cmp.Or(Version(os.Getenv("SALVOR_KUBERNETES")), Newest)
	if all := []Version{V1_23, V1_31, Newest, Upgraded}; !slices.Contains(all, v) {
		t.Fatalf("SALVOR_KUBERNETES is %q, want one of %v", v, all)
	}
	return v
}

// Each runs a subtest for each of the versions or, if SALVOR_KUBERNETES is set, only for that one.
func Each(t *testing.T, test func(*testing.T, Version), versions ...Version) {
	if os.Getenv("SALVOR_KUBERNETES") != "" {
		versions = []Version{Selected(t)}
	}
	for _, v := range versions {
		t.Run(string(v), func(t *testing.T) { test(t, v) })
	}
}

// Release returns the full version number, such as "1.23.6".
func (v Version) Release() string {
	return cmp.Or(map[Version]string{V1_23: build.Kubernetes123, V1_31: build.Kubernetes131}[v], build.Kubernetes)
}

// Minor returns the minor version, such as 23.
func (v Version) Minor() int { return kube.Minor("v" + v.Release()) }

// Program returns the path of a control plane binary or of kubeadm.
func (v Version) Program(t testing.TB, name string) string {
	t.Helper()
	if v.Release() == build.Kubernetes {
		return integration.Program(t, name)
	}
	return filepath.Join(integration.Conda(t, "kubernetes-server", v.Release()), name)
}

// etcd returns an etcd version that is common with v.
func (v Version) etcd() string {
	return map[Version]string{V1_23: etcds.V3_5_4, V1_31: etcds.V3_5_21, Upgraded: etcds.V3_5, Newest: etcds.V3_7}[v]
}
