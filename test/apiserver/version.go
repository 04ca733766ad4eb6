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

// The versions. 1.23 and 1.31 come from conda-forge, and the others are built from the lab's modules.
const (
	V1_23 Version = "1.23"
	V1_31 Version = "1.31"
	V1_36 Version = "1.36"
	V1_37 Version = "1.37"
	// Upgraded is 1.36 on data that 1.23 wrote.
	Upgraded Version = "upgraded"
)

// Selected returns the version that SALVOR_KUBERNETES names, or 1.36 if it is not set.
func Selected(t testing.TB) Version {
	t.Helper()
	v := cmp.Or(Version(os.Getenv("SALVOR_KUBERNETES")), V1_36)
	if all := []Version{V1_23, V1_31, V1_36, V1_37, Upgraded}; !slices.Contains(all, v) {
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
	return cmp.Or(map[Version]string{V1_23: build.Kubernetes123, V1_31: build.Kubernetes131, V1_37: build.Kubernetes137}[v], build.Kubernetes)
}

// Minor returns the minor version, such as 23.
func (v Version) Minor() int { return kube.Minor("v" + v.Release()) }

// Program returns the path of a control plane binary or of kubeadm.
func (v Version) Program(t testing.TB, name string) string {
	t.Helper()
	switch v.Release() {
	case build.Kubernetes:
		return integration.Program(t, name)
	case build.Kubernetes137:
		return integration.Program(t, "1.37/"+name)
	}
	return filepath.Join(integration.Conda(t, "kubernetes-server", v.Release()), name)
}

// etcd returns an etcd version that is common with v.
func (v Version) etcd() string {
	return map[Version]string{V1_23: etcds.V3_5_4, V1_31: etcds.V3_5_21, Upgraded: etcds.V3_5, V1_36: etcds.V3_7, V1_37: etcds.V3_7}[v]
}
