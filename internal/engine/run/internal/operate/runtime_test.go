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

// notingRuntime is a container runtime that notes what it is told to do. It has a ready
// sandbox and an old one. The container "stubborn" ends only by SIGKILL, "stuck" never.
type notingRuntime struct {
	runtime.UnimplementedRuntimeServiceServer
	containers []*runtime.Container
	socket     string
	mu         sync.Mutex
	told       []string
	left       time.Duration // until the caller gives up, at the last order
}

func serveRuntime(t *testing.T, containers ...*runtime.Container) (*notingRuntime, *cri.Client) {
	t.Helper()
	r := &notingRuntime{containers: containers, socket: filepath.Join(openFolder(t), "cri")}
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

// running is a container of the pod with this uid; notes are the kubelet's, name and value.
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

func (r *notingRuntime) note(ctx context.Context, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	end, _ := ctx.Deadline()
	r.told, r.left = append(r.told, fmt.Sprintf(format, args...)), time.Until(end)
}

func (*notingRuntime) Version(context.Context, *runtime.VersionRequest) (*runtime.VersionResponse, error) {
	return &runtime.VersionResponse{}, nil
}

func (r *notingRuntime) ListContainers(context.Context, *runtime.ListContainersRequest) (*runtime.ListContainersResponse, error) {
	return &runtime.ListContainersResponse{Containers: r.containers}, nil
}

func (*notingRuntime) ListPodSandbox(context.Context, *runtime.ListPodSandboxRequest) (*runtime.ListPodSandboxResponse, error) {
	return &runtime.ListPodSandboxResponse{Items: []*runtime.PodSandbox{{Id: "old", State: runtime.PodSandboxState_SANDBOX_NOTREADY}, {Id: "ready"}}}, nil
}

func (r *notingRuntime) StopPodSandbox(ctx context.Context, q *runtime.StopPodSandboxRequest) (*runtime.StopPodSandboxResponse, error) {
	r.note(ctx, "stop sandbox %s", q.PodSandboxId)
	return &runtime.StopPodSandboxResponse{}, nil
}

func (r *notingRuntime) StopContainer(ctx context.Context, q *runtime.StopContainerRequest) (*runtime.StopContainerResponse, error) {
	if q.ContainerId == "stuck" {
		return nil, errors.New("it hangs on a disk")
	}
	r.note(ctx, "stop %s within %s", q.ContainerId, about(q.Timeout))
	return &runtime.StopContainerResponse{}, nil
}

func (r *notingRuntime) ExecSync(ctx context.Context, q *runtime.ExecSyncRequest) (*runtime.ExecSyncResponse, error) {
	r.note(ctx, "run %v in %s", q.Cmd, q.ContainerId)
	return nil, errors.New("the command fails")
}

func (*notingRuntime) ContainerStatus(_ context.Context, q *runtime.ContainerStatusRequest) (*runtime.ContainerStatusResponse, error) {
	return &runtime.ContainerStatusResponse{Status: &runtime.ContainerStatus{ExitCode: map[string]int32{"stubborn": 137, "web": 143}[q.ContainerId]}}, nil
}

// about rounds what is left of minutes, which shrinks while the test runs.
func about(seconds int64) time.Duration {
	d := time.Duration(seconds) * time.Second
	if d > 30*time.Second {
		return d.Round(time.Minute)
	}
	return d
}

func TestAPodIsStoppedContainersFirst(t *testing.T) {
	for grace, want := range map[time.Duration]string{time.Minute: "1m0s", 0: "1s"} {
		r, c := serveRuntime(t, exited("init", "a"), running("etcd", "a"))
		must(t, StopPod(t.Context(), c, cri.Pod{}, grace))
		if diff := cmp.Diff([]string{"stop etcd within " + want, "stop sandbox ready"}, r.told); diff != "" {
			t.Error(diff)
		}
		if r.left <= grace {
			t.Errorf("the runtime is given up after %s, before a grace of %s is over", r.left, grace)
		}
	}
	r, c := serveRuntime(t, running("stuck", "a"))
	if says(t, StopPod(t.Context(), c, cri.Pod{}, 0), "hangs on a disk"); r.told != nil {
		t.Errorf("its container runs, and the runtime was told: %q", r.told)
	}
}

func TestPodsAreHaltedAsAKubeletWould(t *testing.T) {
	const period, preStop = "pod.terminationGracePeriod", "container.preStopHandler"
	for name, x := range map[string]struct {
		container    *runtime.Container
		told, killed string
	}{
		"another pod's":         {running("web", "other"), "", ""},
		"one that has ended":    {exited("web", "a"), "", ""},
		"without a period":      {running("web", "a"), "stop web within 5m0s", ""},
		"with a shorter period": {running("web", "a", period, "120"), "stop web within 2m0s", ""},
		"with a longer period":  {running("web", "a", period, "3600"), "stop web within 5m0s", ""},
		"with no time":          {running("web", "a", period, "0"), "stop web within 2s", ""},
		"with a last command":   {running("web", "a", preStop, `{"exec":{"command":["drain"]}}`), "run [drain] in web, stop web within 5m0s", ""},
		"with a last request":   {running("web", "a", preStop, `{"httpGet":{"port":80}}`), "stop web within 5m0s", ""},
		"one that is killed":    {running("stubborn", "a"), "stop stubborn within 5m0s", "shop/pod-a"},
	} {
		r, c := serveRuntime(t, x.container)
		killed, err := HaltPods(t.Context(), c, []string{"a"}, 5*time.Minute)
		if told := strings.Join(r.told, ", "); err != nil || told != x.told || strings.Join(killed, " ") != x.killed {
			t.Errorf("%s: told %q and killed %q, %v; want %q and %q", name, told, killed, err, x.told, x.killed)
		}
		if r.told != nil && r.left <= 5*time.Minute {
			t.Errorf("%s: the runtime is given up after %s, before the grace is over", name, r.left)
		}
	}
}

func TestAContainerThatHangsKeepsNoOtherRunning(t *testing.T) {
	r, c := serveRuntime(t, running("stuck", "a"), running("web", "b"))
	_, err := HaltPods(t.Context(), c, []string{"a", "b"}, time.Minute)
	if says(t, err, "hangs on a disk"); len(r.told) != 1 {
		t.Errorf("the runtime was told %q, want the other one stopped", r.told)
	}
}

// TestAMemberThatTheRuntimeDoesNotKnowIsEnded: it holds the files. Any other process that
// is left when the runtime has stopped the pod is somebody else's.
func TestAMemberThatTheRuntimeDoesNotKnowIsEnded(t *testing.T) {
	t.Parallel()
	r, _ := serveRuntime(t)
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	name := fmt.Sprint("component-", time.Now().UnixNano())
	m.Run.Process.Command[0] = nodetest.Program(t, name)[0]
	p, err := Start(t.Context(), m, Override{})
	must(t, err)
	n := cluster.Node{CRI: r.socket}
	if must(t, stopStaticPod(t.Context(), node.Component{Program: name, Node: n}, cri.Pod{})); !node.Alive(p) {
		t.Fatal("a process was ended for its name alone")
	}
	if must(t, stopStaticPod(t.Context(), node.OfMember(m, n), cri.Pod{})); node.Alive(p) {
		t.Error("the member runs on")
	}
}

func TestAPodThatNeverCameIsLaidToTheKubeletIfTheRuntimeAnswers(t *testing.T) {
	r, _ := serveRuntime(t)
	says(t, explainStartTimeout(cluster.Node{CRI: r.socket}, cri.Pod{}, 0), "its kubelet has not started it: ")
}
