package build

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/lab/proc"
)

// The pinned versions. They must match the modules in lab/modules, test/etcds and test/s3server.
const (
	Kubernetes = "1.36.3"
	Containerd = "2.4.2"
	CoreDNS    = "1.14.7"
	Etcd       = "3.7.5" // default of the kubeadm layout
	EtcdOld    = "3.5.21"
	EtcdDebian = "3.4.23"
	Velero     = "1.18.3"
	veleroAWS  = "1.14.3"
	argoCD     = "3.2.11"
	flannel    = "0.28.10"
	versitygw  = "1.8.0"
	ownVersion = "1" // version of the lab's pause and web binaries; increment it to rebuild them

	Kubernetes137 = "1.37.2" // only its control plane, for make test-versions
)

// program describes how to build a binary.
type program struct {
	cache   string // the directory in the cache, without the Go version
	dir     string // the module's directory in the checkout
	pkg     string
	gcflags string
	ldflags string
	tags    string
	cgo     bool
}

// Compiler flags that shorten a build. etcd and Velero get neither, because they are baselines.
const (
	// noInlining is for a large program that many tests wait for.
	noInlining = "-l"
	// unoptimized is for one that is mostly idle, or that few tests run.
	unoptimized = "-N -l"
)

func kubernetesLDFlags(version string) string {
	return fmt.Sprintf("-s -w -X %[1]s.gitVersion=v%[2]s -X %[1]s.gitMajor=1 -X %[1]s.gitMinor=%[3]s -X %[1]s.gitTreeState=clean",
		"k8s.io/component-base/version", version, strings.Split(version, ".")[1])
}

// programs returns all binaries that are built from Go modules, except those of etcd.
func programs() map[string]program {
	all := map[string]program{
		"coredns":   {cache: "coredns-" + CoreDNS, dir: "lab/modules/coredns", pkg: "github.com/coredns/coredns", gcflags: unoptimized, ldflags: "-s -w"},
		"versitygw": {cache: "versitygw-" + versitygw, dir: "test/s3server/versitygw", pkg: "github.com/versity/versitygw/cmd/versitygw", ldflags: "-s -w"},
		"pause":     {cache: "own-" + ownVersion, dir: ".", pkg: "./lab/build/pause", ldflags: "-s -w"},
		"web":       {cache: "own-" + ownVersion, dir: ".", pkg: "./lab/build/web", ldflags: "-s -w"},
	}
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubeadm", "kubectl", "kubelet"} {
		all[name] = program{cache: "kubernetes-" + Kubernetes, dir: "lab/modules/kubernetes", pkg: "k8s.io/kubernetes/cmd/" + name,
			gcflags: noInlining, ldflags: kubernetesLDFlags(Kubernetes)}
	}
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubeadm"} {
		all["1.37/"+name] = program{cache: "kubernetes-" + Kubernetes137, dir: "lab/modules/kubernetes-1.37", pkg: "k8s.io/kubernetes/cmd/" + name,
			gcflags: unoptimized, ldflags: kubernetesLDFlags(Kubernetes137)}
	}
	const ctrd = "github.com/containerd/containerd/v2/"
	for _, name := range []string{"containerd", "containerd-shim-runc-v2", "ctr"} {
		all[name] = program{cache: "containerd-" + Containerd, dir: "lab/modules/containerd", pkg: ctrd + "cmd/" + name, gcflags: noInlining,
			ldflags: "-s -w -X " + ctrd + "version.Version=v" + Containerd, tags: "no_btrfs,no_devmapper,no_zfs"}
	}
	const tanzu = "github.com/vmware-tanzu/"
	for name, pkg := range map[string]string{"velero": "velero/cmd/", "velero-restore-helper": "velero/cmd/", "velero-plugin-for-aws": "velero-plugin-for-aws/"} {
		// Velero has no flag for its second metrics server, which would listen on port 8080 of all addresses.
		all[name] = program{cache: "velero-" + Velero + "-aws-" + veleroAWS, dir: "lab/modules/velero", pkg: tanzu + pkg + name,
			ldflags: "-s -w -X " + tanzu + "velero/pkg/buildinfo.Version=v" + Velero +
				" -X sigs.k8s.io/controller-runtime/pkg/metrics/server.DefaultBindAddress=127.0.0.1:0"}
	}
	all["k3s"] = k3sProgram()
	all["flanneld"] = program{cache: "flannel-" + flannel, dir: "lab/modules/flannel", pkg: "github.com/flannel-io/flannel",
		gcflags: unoptimized, ldflags: "-s -w", tags: "netgo,osusergo", cgo: true}
	all["argocd"] = program{cache: "argocd-" + argoCD, dir: "lab/modules/argocd", pkg: "github.com/argoproj/argo-cd/v3/cmd",
		gcflags: unoptimized, ldflags: "-s -w"}
	return all
}

// Program builds a binary unless it is cached, and returns its path.
func (b *Builder) Program(ctx context.Context, name string) (string, error) {
	p, ok := programs()[name]
	if !ok {
		return "", fmt.Errorf("unknown lab binary %q", name)
	}
	path := filepath.Join(b.Cache, "lab", "bin", p.cache, runtime.Version(), filepath.Base(name))
	return path, b.compile(ctx, p, name, path)
}

// EtcdProgram is like Program, for a version of etcd, etcdctl or etcdutl.
func (b *Builder) EtcdProgram(ctx context.Context, version, name string) (string, error) {
	pkg := map[string]string{"etcd": "server", "etcdctl": "etcdctl", "etcdutl": "etcdutl"}[name]
	if pkg == "" {
		return "", fmt.Errorf("unknown etcd binary %q", name)
	}
	if version == EtcdDebian && name == "etcd" {
		return b.debianEtcd(ctx)
	}
	p := program{dir: filepath.Join("test", "etcds", "v"+version), pkg: "go.etcd.io/etcd/" + pkg + "/v3", ldflags: "-s -w"}
	path := filepath.Join(b.Cache, "etcds", version, runtime.Version(), name)
	if _, err := os.Stat(filepath.Join(b.Tree, p.dir, "go.mod")); err != nil {
		return "", fmt.Errorf("etcd %s has no module in test/etcds: use one of %s", version, strings.Join(b.EtcdVersions(), ", "))
	}
	return path, b.compile(ctx, p, name+" "+version, path)
}

// EtcdVersions returns the versions that can be built, oldest first.
func (b *Builder) EtcdVersions() []string {
	found, _ := filepath.Glob(filepath.Join(b.Tree, "test", "etcds", "v*", "go.mod"))
	var all []string
	for _, path := range found {
		all = append(all, strings.TrimPrefix(filepath.Base(filepath.Dir(path)), "v"))
	}
	sort.Slice(all, func(i, j int) bool { return older(all[i], all[j]) })
	return all
}

// older reports whether version a is older than b. Both have the form X.Y.Z.
func older(a, b string) bool {
	var x, y [3]int
	_, _ = fmt.Sscanf(a, "%d.%d.%d", &x[0], &x[1], &x[2])
	_, _ = fmt.Sscanf(b, "%d.%d.%d", &y[0], &y[1], &y[2])
	for i := range x {
		if x[i] != y[i] {
			return x[i] < y[i]
		}
	}
	return false
}

// compile builds a binary, which is static unless it needs cgo. It uses all CPUs, but at low priority
// so that other work is not starved. The standard library keeps its usual flags, and so comes from the cache.
func (b *Builder) compile(ctx context.Context, p program, what, path string) error {
	return b.once(ctx, path, "build "+what, func(ctx context.Context, part string) error {
		cgo := "CGO_ENABLED=0"
		if p.cgo {
			cgo = "CGO_ENABLED=1"
			if err := b.Install(ctx, []Package{{"build-essential", "gcc"}}); err != nil {
				return err
			}
		}
		_, err := proc.Cmd{
			Args: []string{"nice", "-n", "10", "go", "build", "-trimpath", "-buildvcs=false",
				"-tags", p.tags, "-gcflags", "all=-dwarf=false " + p.gcflags, "-gcflags", "std=", "-ldflags", p.ldflags, "-o", part, p.pkg},
			Dir: filepath.Join(b.Tree, p.dir),
			Env: []string{cgo, "GOWORK=off", "GOFLAGS=", "GOGC=400"},
		}.Output(ctx)
		return err
	})
}
