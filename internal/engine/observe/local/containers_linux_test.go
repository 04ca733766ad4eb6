package local

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationContainerExitStatus asks a real containerd how containers exited: with an exit code, by
// the OOM killer, and before a restart. It also checks for present and missing images.
func TestIntegrationContainerExitStatus(t *testing.T) {
	c, start := startContainerd(t), time.Now()
	pod := c.sandbox("etcd-h1")
	scheduler := c.sandbox("kube-scheduler-h1")
	ends := []string{c.run(pod, "etcd", 0, 0, "1"), c.run(pod, "etcd", 1, 0, "2"), c.run(c.sandbox("kube-apiserver-h1"), "kube-apiserver", 4, 12<<20, "eat"),
		c.run(scheduler, "kube-scheduler", 0, 0, "3"), c.run(scheduler, "no-component", 0, 0, "1")}
	c.run(scheduler, "kube-scheduler", 1, 0, "stay")
	for _, id := range ends {
		c.await(id)
	}
	got, err := containerRuns(t.Context(), c.socket)
	if err != nil || len(got) != 3 {
		t.Fatalf("%+v, %v", got, err)
	}
	for i, want := range []struct {
		component, source, state string
		restarts, exit           int
		reason                   string
		least                    float64
	}{
		{"etcd", "cri:etcd-h1", "exited", 1, 2, "Error", 0.4},
		{"kube-apiserver", "cri:kube-apiserver-h1", "exited", 4, 137, "OOMKilled", 0},
		{"kube-scheduler", "cri:kube-scheduler-h1", "running", 1, 3, "Error", 0.4},
	} {
		r := got[i]
		e := r.Last.Value
		if r.Component != want.component || r.Source != want.source || r.State != want.state || r.Restarts != want.restarts || !r.Last.OK ||
			e.Exit != want.exit || e.Reason != want.reason || e.Seconds < want.least || e.Seconds > time.Since(start).Seconds() || e.Ended.Before(start) || !e.Ended.After(e.Started) {
			t.Errorf("got %+v, want %+v", r, want)
		}
	}
	manifests := []cluster.Manifest{{Pod: cluster.Is(cluster.StaticPod{Name: "etcd", Image: c.image})},
		{Pod: cluster.Is(cluster.StaticPod{Name: "kube-apiserver", Image: "salvor.test/absent:1"})}, {Pod: cluster.Unknown[cluster.StaticPod]("broken")}}
	images, err := localHost{root: c.dir}.imagesAt(t.Context(), c.socket, manifests)
	if err != nil || fmt.Sprint(images) != fmt.Sprintf("[{%s [etcd sandbox] true true} {salvor.test/absent:1 [kube-apiserver] false false}]", c.image) {
		t.Errorf("images %v, %v", images, err)
	}
}

// TestIntegrationPodsWithoutTheRuntime lists the pods of a containerd that no longer answers.
func TestIntegrationPodsWithoutTheRuntime(t *testing.T) {
	const running, exited, static = "11111111-2222-3333-4444-555555555555", "21111111-2222-3333-4444-555555555555", "31111111222233334444555555555555"
	c := startContainerd(t)
	for uid, arg := range map[string]string{running: "stay", exited: "0", static: "stay"} {
		c.write("logs/shop_db_"+uid+"/0.log", "")
		var mounts []*cri.Mount
		for inside, path := range map[string]string{"/etc/hosts": "pods/" + uid + "/etc-hosts", "/a": "pods/" + uid + "/volumes/kubernetes.io~csi/pv/mount", "/b": "storage"} {
			c.write(path, "")
			mounts = append(mounts, &cri.Mount{ContainerPath: inside, HostPath: filepath.Join(c.dir, path)})
		}
		if id := c.run(c.sandbox(uid), "db", 0, 0, arg, mounts...); uid == exited {
			c.await(id)
		}
	}
	stopErr := c.process.Signal(syscall.SIGSTOP)
	pods, err := node.PodsOfProcesses(filepath.Join(c.dir, "logs"))
	pods = slices.DeleteFunc(pods, func(p cluster.RunningPod) bool { return p.Namespace != "shop" }) // this machine may run others
	if err := errors.Join(err, stopErr, c.process.Signal(syscall.SIGCONT)); err != nil || len(pods) != 1 {
		t.Fatalf("got %+v, %v; want one pod", pods, err)
	}
	if want := []string{filepath.Join(c.dir, "storage"), "pv"}; pods[0].UID != running || pods[0].Name != "db" || !slices.Equal(pods[0].Volumes, want) {
		t.Errorf("got %+v, want db with the UID %s and the volumes %q", pods[0], running, want)
	}
}

// containerd is a real containerd in a temporary directory, with one image.
type containerd struct {
	t                  *testing.T
	dir, socket, image string
	runtime            cri.RuntimeServiceClient
	process            *os.Process
	configs            map[string]*cri.PodSandboxConfig
}

// programs returns the directory of containerd and the path of runc.
func programs(t *testing.T) (bin, runc string) {
	t.Helper()
	ctr := integration.Program(t, "ctr")
	if os.Getuid() != 0 {
		t.Skip("only root may run a container runtime")
	}
	return filepath.Dir(ctr), integration.Installed(t, "runc")
}

func startContainerd(t *testing.T) *containerd {
	t.Helper()
	bin, runc := programs(t)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	dir := t.TempDir()
	c := &containerd{t: t, dir: dir, socket: filepath.Join(dir, "sock"), image: "salvor.test/ends:1", configs: map[string]*cri.PodSandboxConfig{}}
	config := fmt.Sprintf("version = 3\nroot = '%[1]s/root'\nstate = '%[1]s/state'\n[grpc]\n  address = '%[2]s'\n[ttrpc]\n  address = '%[2]s.ttrpc'\n"+
		"[plugins.'io.containerd.cri.v1.images']\n  snapshotter = 'native'\n  [plugins.'io.containerd.cri.v1.images'.pinned_images]\n    sandbox = '%[3]s'\n"+
		"[plugins.'io.containerd.cri.v1.runtime']\n  restrict_oom_score_adj = true\n  [plugins.'io.containerd.cri.v1.runtime'.cni]\n  bin_dirs = ['%[1]s/none']\n  conf_dir = '%[1]s/none'\n", dir, c.socket, c.image)
	c.write("etc/containerd/config.toml", config)
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(bin, "containerd"), "--config", filepath.Join(dir, "etc/containerd/config.toml"))
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+filepath.Dir(runc)+":"+os.Getenv("PATH"))
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient("unix://"+c.socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	c.runtime, c.process = cri.NewRuntimeServiceClient(conn), cmd.Process
	t.Cleanup(func() {
		c.removeAll()
		_ = conn.Close()
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		_ = log.Close()
		if b, err := os.ReadFile(log.Name()); err == nil && t.Failed() {
			t.Logf("%s", b[max(0, len(b)-3000):])
		}
	})
	c.importImage(filepath.Join(bin, "ctr"))
	return c
}

func (c *containerd) write(name, text string) {
	c.t.Helper()
	path := filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c *containerd) must(cmd *exec.Cmd) {
	c.t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %v: %s", cmd.Args, err, out)
	}
}

// importImage builds the program that the containers run, and an image of it.
func (c *containerd) importImage(ctr string) {
	c.t.Helper()
	program, archive := filepath.Join(c.dir, "ends"), filepath.Join(c.dir, "image.tar")
	build := exec.Command("go", "build", "-trimpath", "-o", program, "./testdata/ends")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	c.must(build)
	b, err := os.ReadFile(program)
	if err != nil {
		c.t.Fatal(err)
	}
	layer := c.tar(map[string][]byte{"ends": b})
	sum := func(b []byte) string { s := sha256.Sum256(b); return hex.EncodeToString(s[:]) }
	config, err := json.Marshal(map[string]any{"architecture": "amd64", "os": "linux", "config": map[string]any{"Entrypoint": []string{"/ends", "stay"}},
		"rootfs": map[string]any{"type": "layers", "diff_ids": []string{"sha256:" + sum(layer)}}})
	if err != nil {
		c.t.Fatal(err)
	}
	manifest := fmt.Sprintf(`[{"Config":"%s.json","RepoTags":["%s"],"Layers":["layer.tar"]}]`, sum(config), c.image)
	if err := os.WriteFile(archive, c.tar(map[string][]byte{sum(config) + ".json": config, "manifest.json": []byte(manifest), "layer.tar": layer}), 0o600); err != nil {
		c.t.Fatal(err)
	}
	wait.For(c.t, "containerd to answer", func() bool { return exec.Command(ctr, "-a", c.socket, "version").Run() == nil })
	c.must(exec.Command(ctr, "-a", c.socket, "-n", "k8s.io", "images", "import", "--local", "--snapshotter", "native", "--label", "io.cri-containerd.image=managed", archive))
}

func (c *containerd) tar(files map[string][]byte) []byte {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "tar")
	f, err := os.Create(path)
	if err != nil {
		c.t.Fatal(err)
	}
	defer f.Close()
	w := tar.NewWriter(f)
	for name, b := range files {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(b)), Typeflag: tar.TypeReg}); err != nil {
			c.t.Fatal(err)
		}
		if _, err := w.Write(b); err != nil {
			c.t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		c.t.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		c.t.Fatal(err)
	}
	return b
}

// limit returns the context for one request to the runtime. It also works during cleanup.
func (c *containerd) limit() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), wait.StallLimit)
	time.AfterFunc(wait.StallLimit, cancel)
	return ctx
}

// sandbox starts a kube-system pod sandbox on the host network.
func (c *containerd) sandbox(name string) string {
	c.t.Helper()
	conf := &cri.PodSandboxConfig{Metadata: &cri.PodSandboxMetadata{Name: name, Namespace: "kube-system", Uid: name}, LogDirectory: c.dir,
		Labels: map[string]string{"io.kubernetes.pod.name": name, "io.kubernetes.pod.namespace": "kube-system"},
		Linux: &cri.LinuxPodSandboxConfig{CgroupParent: c.group(), SecurityContext: &cri.LinuxSandboxSecurityContext{
			NamespaceOptions: &cri.NamespaceOption{Network: cri.NamespaceMode_NODE}}}}
	r, err := c.runtime.RunPodSandbox(c.limit(), &cri.RunPodSandboxRequest{Config: conf})
	if err != nil {
		c.t.Fatal(err)
	}
	c.configs[r.PodSandboxId] = conf
	return r.PodSandboxId
}

// group returns this test's own cgroup, so that its leftovers can be found.
func (c *containerd) group() string { return fmt.Sprintf("/salvor-test-%d", os.Getpid()) }

// run starts a container; memory is its limit in bytes, 0 for none.
func (c *containerd) run(pod, name string, attempt uint32, memory int64, arg string, mounts ...*cri.Mount) string {
	c.t.Helper()
	conf := &cri.ContainerConfig{Metadata: &cri.ContainerMetadata{Name: name, Attempt: attempt}, Image: &cri.ImageSpec{Image: c.image}, Command: []string{"/ends", arg}, Mounts: mounts,
		Labels: map[string]string{"io.kubernetes.pod.name": c.configs[pod].Metadata.Name, "io.kubernetes.pod.namespace": "kube-system", "io.kubernetes.container.name": name},
		Linux:  &cri.LinuxContainerConfig{Resources: &cri.LinuxContainerResources{MemoryLimitInBytes: memory}}}
	r, err := c.runtime.CreateContainer(c.limit(), &cri.CreateContainerRequest{PodSandboxId: pod, Config: conf, SandboxConfig: c.configs[pod]})
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := c.runtime.StartContainer(c.limit(), &cri.StartContainerRequest{ContainerId: r.ContainerId}); err != nil {
		c.t.Fatal(err)
	}
	return r.ContainerId
}

func (c *containerd) await(id string) {
	c.t.Helper()
	for last := range wait.Attempts() {
		r, err := c.runtime.ContainerStatus(c.limit(), &cri.ContainerStatusRequest{ContainerId: id})
		if err == nil && r.Status.State == cri.ContainerState_CONTAINER_EXITED {
			return
		}
		if err != nil || last {
			c.t.Fatalf("container %s did not exit: %v", id, err)
		}
	}
}

func (c *containerd) removeAll() {
	for id := range c.configs {
		if _, err := c.runtime.StopPodSandbox(c.limit(), &cri.StopPodSandboxRequest{PodSandboxId: id}); err != nil {
			c.t.Error(err)
		}
		if _, err := c.runtime.RemovePodSandbox(c.limit(), &cri.RemovePodSandboxRequest{PodSandboxId: id}); err != nil {
			c.t.Error(err)
		}
	}
	for _, pattern := range []string{"/sys/fs/cgroup/*", "/sys/fs/cgroup"} {
		found, _ := filepath.Glob(pattern + c.group())
		for _, dir := range found {
			_ = os.Remove(dir)
		}
	}
}

// TestIntegrationRuntimeWithoutCRI checks a containerd that keeps running without the CRI, either
// because its database is damaged or because it has the configuration of Docker's package.
func TestIntegrationRuntimeWithoutCRI(t *testing.T) {
	bin, _ := programs(t)
	for name, config := range map[string]string{"switched off": "disabled_plugins = ['io.containerd.grpc.v1.cri']\n", "damaged": ""} {
		m := localHost{root: t.TempDir(), host: "cp-1"}
		write := func(path, text string) {
			if err := errors.Join(os.MkdirAll(filepath.Dir(m.underRoot(path)), 0o700), os.WriteFile(m.underRoot(path), []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		write("/config.toml", "version = 3\n"+config)
		if config == "" {
			write("/root/io.containerd.metadata.v1.bolt/meta.db", strings.Repeat("rubbish!", 4096))
		}
		cmd := exec.Command(filepath.Join(bin, "containerd"), "-c", m.underRoot("/config.toml"), "--root", m.underRoot("/root"), "--state", m.underRoot("/state"), "-a", m.underRoot("/s"))
		if err := child.Start(t, cmd); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
		answers := func() cluster.Known[bool] { return m.servesCRI(t.Context(), m.underRoot("/s")) }
		for last := range wait.Attempts() {
			if answers().Value {
				break
			}
			if last {
				t.Fatalf("%s, and no kubelet needs it: %+v", name, answers())
			}
		}
		write("/var/lib/kubelet/config.yaml", "kind: KubeletConfiguration\n")
		if got := answers(); !got.OK || got.Value || !strings.Contains(got.Why, "does not serve the CRI") {
			t.Errorf("%s, with a kubelet: %+v", name, got)
		}
		write("/var/lib/kubelet/kubeadm-flags.env", "KUBELET_KUBEADM_ARGS=--network-plugin=cni\n")
		write(map[bool]string{true: "/var/run/dockershim.sock", false: "/var/lib/dockershim/sandbox"}[config == ""], "")
		if got := answers(); !got.Value {
			t.Errorf("%s, and the kubelet uses dockershim: %+v", name, got)
		}
	}
}
