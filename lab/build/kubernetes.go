package build

import (
	"context"
	"path/filepath"
)

// The older Kubernetes versions that the lab and the tests can run. They come from conda-forge.
const (
	Kubernetes123 = "1.23.6"
	Kubernetes131 = "1.31.4"
)

// Kubernetes132 is the version that tests upgrade Kubernetes131 to. It comes from conda-forge too.
const Kubernetes132 = "1.32.3"

// Release is a Kubernetes version, and the etcd version that the lab runs with it by default.
type Release struct{ Kubernetes, Etcd string }

// Releases returns the versions that the lab can run, oldest first.
func Releases() []Release {
	return []Release{{Kubernetes123, "3.5.4"}, {Kubernetes131, EtcdOld}, {Kubernetes, Etcd}}
}

// NodeProgram is like Program, for a machine that runs the given Kubernetes version. kubectl is always
// the newest, because the tests use its newer commands.
func (b *Builder) NodeProgram(ctx context.Context, kubernetes, name string) (string, error) {
	if kubernetes == Kubernetes || name == "kubectl" || programs()[name].dir != "lab/modules/kubernetes" {
		return b.Program(ctx, name)
	}
	// All are static except the kubelet, which needs only the machine's C library.
	dir, err := b.Conda(ctx, "kubernetes-server", kubernetes)
	return filepath.Join(dir, name), err
}
