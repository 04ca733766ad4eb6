package build

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The cache is keyed by the version constants. If a go.mod were updated without its
// constant, tests would keep running the old program.
func TestVersionsMatchTheModules(t *testing.T) {
	for _, pin := range []struct{ program, module, version string }{
		{"kubelet", "k8s.io/kubernetes", Kubernetes},
		{"1.37/kubeadm", "k8s.io/kubernetes", Kubernetes137},
		{"containerd", "github.com/containerd/containerd/v2", Containerd},
		{"argocd", "github.com/argoproj/argo-cd/v3", argoCD},
		{"k3s", "github.com/k3s-io/k3s", k3sModule},
		{"coredns", "github.com/coredns/coredns", CoreDNS},
		{"flanneld", "github.com/flannel-io/flannel", flannel},
		{"velero", "github.com/vmware-tanzu/velero", Velero},
		{"velero-plugin-for-aws", "github.com/vmware-tanzu/velero-plugin-for-aws", veleroAWS},
		{"versitygw", "github.com/versity/versitygw", versitygw},
	} {
		path := filepath.Join("..", "..", programs()[pin.program].dir, "go.mod")
		goMod, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(strings.Join(strings.Fields(string(goMod)), " "), " "+pin.module+" v"+pin.version+" ") {
			t.Errorf("%s does not require %s v%s: update the constant in programs.go", path, pin.module, pin.version)
		}
	}
}
