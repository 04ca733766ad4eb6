package operate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// fakeRuntime is a container runtime that records its requests. It has one ready sandbox and one
// old one. The container "stubborn" exits only on SIGKILL, and "stuck" never does.
type fakeRuntime struct {
	runtime.UnimplementedRuntimeServiceServer
	containers []*runtime.Container
	sandboxes  []*runtime.PodSandbox
	socket     string
	mu         sync.Mutex
	requests   []string
	left       time.Duration // time until the caller's deadline, at the last request
}

func serveRuntime(t *testing.T, containers ...*runtime.Container) (*fakeRuntime, *cri.Client) {
	t.Helper()
	r := &fakeRuntime{containers: containers, socket: filepath.Join(openDir(t), "cri"),
		sandboxes: []*runtime.PodSandbox{{Id: "old", State: runtime.PodSandboxState_SANDBOX_NOTREADY}, {Id: "ready"}}}
	l, err := net.Listen("unix", r.socket)
	must(t, err)
	s := grpc.NewServer()
	runtime.RegisterRuntimeServiceServer(s, r)
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	c, err := cri.Dial(t.Context(), r.socket)
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return r, c
}

// running returns a container of the pod with this UID. notes are kubelet annotations, as name and
// value.
func running(id, uid string, notes ...string) *runtime.Container {
	k := &runtime.Container{Id: id, State: runtime.ContainerState_CONTAINER_RUNNING, Annotations: map[string]string{},
		Labels: map[string]string{"io.kubernetes.pod.uid": uid, "io.kubernetes.pod.namespace": "shop", "io.kubernetes.pod.name": "pod-" + uid}}
	for n := range slices.Chunk(notes, 2) {
		k.Annotations["io.kubernetes."+n[0]] = n[1]
	}
	return k
}

func exited(id, uid string) *runtime.Container {
	k := running(id, uid)
	k.State = runtime.ContainerState_CONTAINER_EXITED
	return k
}

func (r *fakeRuntime) record(ctx context.Context, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	end, _ := ctx.Deadline()
	r.requests, r.left = append(r.requests, fmt.Sprintf(format, args...)), time.Until(end)
}

func (*fakeRuntime) Version(context.Context, *runtime.VersionRequest) (*runtime.VersionResponse, error) {
	return &runtime.VersionResponse{}, nil
}

func (r *fakeRuntime) ListContainers(context.Context, *runtime.ListContainersRequest) (*runtime.ListContainersResponse, error) {
	return &runtime.ListContainersResponse{Containers: r.containers}, nil
}

func (r *fakeRuntime) ListPodSandbox(context.Context, *runtime.ListPodSandboxRequest) (*runtime.ListPodSandboxResponse, error) {
	return &runtime.ListPodSandboxResponse{Items: r.sandboxes}, nil
}

func (r *fakeRuntime) StopPodSandbox(ctx context.Context, q *runtime.StopPodSandboxRequest) (*runtime.StopPodSandboxResponse, error) {
	r.record(ctx, "stop sandbox %s", q.PodSandboxId)
	return &runtime.StopPodSandboxResponse{}, nil
}

func (r *fakeRuntime) StopContainer(ctx context.Context, q *runtime.StopContainerRequest) (*runtime.StopContainerResponse, error) {
	if q.ContainerId == "stuck" {
		return nil, errors.New("it hangs on a disk")
	}
	r.record(ctx, "stop %s within %s", q.ContainerId, about(q.Timeout))
	return &runtime.StopContainerResponse{}, nil
}

func (r *fakeRuntime) ExecSync(ctx context.Context, q *runtime.ExecSyncRequest) (*runtime.ExecSyncResponse, error) {
	r.record(ctx, "run %v in %s", q.Cmd, q.ContainerId)
	return nil, errors.New("the command fails")
}

func (*fakeRuntime) ContainerStatus(_ context.Context, q *runtime.ContainerStatusRequest) (*runtime.ContainerStatusResponse, error) {
	return &runtime.ContainerStatusResponse{Status: &runtime.ContainerStatus{ExitCode: map[string]int32{"stubborn": 137, "web": 143}[q.ContainerId]}}, nil
}

// about rounds long timeouts to minutes, because they shrink while the test runs.
func about(seconds int64) time.Duration {
	d := time.Duration(seconds) * time.Second
	if d > 30*time.Second {
		return d.Round(time.Minute)
	}
	return d
}

func TestAPodIsStoppedContainersFirst(t *testing.T) {
	for grace, want := range map[time.Duration]string{time.Minute: "1m0s", time.Millisecond: "1s", 0: "0s"} {
		r, c := serveRuntime(t, exited("init", "a"), running("etcd", "a"))
		must(t, StopPod(t.Context(), c, cri.Pod{}, grace))
		if diff := cmp.Diff([]string{"stop etcd within " + want, "stop sandbox ready"}, r.requests); diff != "" {
			t.Error(diff)
		}
		if r.left <= grace {
			t.Errorf("the request times out after %s, before the grace period of %s ends", r.left, grace)
		}
	}
	r, c := serveRuntime(t, running("stuck", "a"))
	if wantError(t, StopPod(t.Context(), c, cri.Pod{}, 0), "hangs on a disk"); r.requests != nil {
		t.Errorf("the container is still running, but the runtime received %q", r.requests)
	}
}

func TestOnlyTheNamedStaticPodsAreStopped(t *testing.T) {
	for _, c := range []struct {
		pod, container string
		grace          time.Duration // 0 if the pod must keep running
	}{
		{"etcd-cp-1", "etcd", restartGrace},
		{"kube-scheduler-cp-1", "kube-scheduler", otherGrace},
		{"kube-vip-cp-1", "kube-vip", 0},
		{"backup-cp-1", "etcd", 0},
	} {
		k := running("c", "uid")
		k.Labels["io.kubernetes.container.name"] = c.container
		r, _ := serveRuntime(t, k)
		r.sandboxes = []*runtime.PodSandbox{{Id: "s", Annotations: map[string]string{"kubernetes.io/config.source": "file"},
			Labels: map[string]string{"io.kubernetes.pod.namespace": "kube-system", "io.kubernetes.pod.name": c.pod}}}
		must(t, StopStaticPods(t.Context(), r.socket, []string{"etcd", "kube-scheduler"}))
		var want []string
		if c.grace > 0 {
			want = []string{fmt.Sprint("stop c within ", c.grace), "stop sandbox s"}
		}
		if !slices.Equal(r.requests, want) {
			t.Errorf("%s: got the requests %q, want %q", c.pod, r.requests, want)
		}
	}
}

func TestPodsAreHaltedAsAKubeletWould(t *testing.T) {
	const period, preStop = "pod.terminationGracePeriod", "container.preStopHandler"
	for name, x := range map[string]struct {
		container    *runtime.Container
		told, killed string
	}{
		"another pod's":          {running("web", "other"), "", ""},
		"one that has ended":     {exited("web", "a"), "", ""},
		"without a period":       {running("web", "a"), "stop web within 5m0s", ""},
		"with a shorter period":  {running("web", "a", period, "120"), "stop web within 2m0s", ""},
		"with a longer period":   {running("web", "a", period, "3600"), "stop web within 5m0s", ""},
		"with no time":           {running("web", "a", period, "0"), "stop web within 2s", ""},
		"with a preStop command": {running("web", "a", preStop, `{"exec":{"command":["drain"]}}`), "run [drain] in web, stop web within 5m0s", ""},
		"with a preStop request": {running("web", "a", preStop, `{"httpGet":{"port":80}}`), "stop web within 5m0s", ""},
		"one that is killed":     {running("stubborn", "a"), "stop stubborn within 5m0s", "shop/pod-a"},
	} {
		r, c := serveRuntime(t, x.container)
		killed, err := HaltPods(t.Context(), c, []string{"a"}, 5*time.Minute)
		if told := strings.Join(r.requests, ", "); err != nil || told != x.told || strings.Join(killed, " ") != x.killed {
			t.Errorf("%s: got requests %q and killed %q, %v; want %q and %q", name, told, killed, err, x.told, x.killed)
		}
		if r.requests != nil && r.left <= 5*time.Minute {
			t.Errorf("%s: the request times out after %s, before the grace period ends", name, r.left)
		}
	}
}

func TestHungContainerDoesNotBlockOthers(t *testing.T) {
	r, c := serveRuntime(t, running("stuck", "a"), running("web", "b"))
	_, err := HaltPods(t.Context(), c, []string{"a", "b"}, time.Minute)
	if wantError(t, err, "hangs on a disk"); len(r.requests) != 1 {
		t.Errorf("the runtime received %q, want the other one stopped", r.requests)
	}
}

// A member is killed because it has the data dir open. Any other process that is left after the
// runtime has stopped the pod is unrelated.
func TestMemberOutsideRuntimeIsKilled(t *testing.T) {
	t.Parallel()
	r, _ := serveRuntime(t)
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	name := fmt.Sprint("component-", time.Now().UnixNano())
	m.Run.Process.Command[0] = nodetest.Program(t, name)[0]
	p, err := Start(t.Context(), m, Override{})
	must(t, err)
	n := cluster.Node{CRI: r.socket}
	if must(t, stopStaticPod(t.Context(), node.Component{Program: name, Node: n}, cri.Pod{}, otherGrace)); !node.Alive(p) {
		t.Fatal("a process was killed only because of its name")
	}
	if must(t, stopStaticPod(t.Context(), node.OfMember(m, n), cri.Pod{}, otherGrace)); node.Alive(p) {
		t.Error("the member is still running")
	}
}

func TestStartTimeoutBlamesKubeletIfRuntimeResponds(t *testing.T) {
	r, _ := serveRuntime(t)
	wantError(t, explainStartTimeout(cluster.Node{CRI: r.socket}, cri.Pod{}, 0), "the kubelet did not start the pod within "+enableTimeout.String()+": ")
}
