package execute

import (
	"context"
	"fmt"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"google.golang.org/grpc"
	runtime "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// sandbox is a pod with one container in the fake runtime.
type sandbox struct {
	// name is NAMESPACE/NAME. It is also the UID if uid is empty.
	name, uid, ip string
	// container is the name of its container.
	container string
	// A stubborn pod exits only on SIGKILL, and a stuck one never does.
	static, stubborn, stuck bool
}

func (s sandbox) labels() map[string]string {
	l := map[string]string{"io.kubernetes.pod.namespace": path.Dir(s.name), "io.kubernetes.pod.name": path.Base(s.name), "io.kubernetes.pod.uid": s.uid}
	l["io.kubernetes.container.name"] = s.container
	if s.uid == "" {
		l["io.kubernetes.pod.uid"] = s.name
	}
	return l
}

// fakeRuntime serves the CRI on a socket, and records which pods it is asked to stop. A stopped pod is
// running again immediately, as it would be under a kubelet.
type fakeRuntime struct {
	runtime.UnimplementedRuntimeServiceServer
	pods   []sandbox
	mu     sync.Mutex
	graces map[string][]int64
	// onStop, if set, is called for every container that is stopped.
	onStop func()
}

// runtime starts a fake runtime with these pods for the host.
func (m testHost) runtime(pods ...sandbox) *fakeRuntime {
	m.Helper()
	dir, err := os.MkdirTemp("", "cri") // the path of a socket has to be short
	m.must(err)
	m.localNode().CRI = filepath.Join(dir, "sock")
	l, err := net.Listen("unix", m.localNode().CRI)
	m.must(err)
	r, s := &fakeRuntime{pods: pods, graces: map[string][]int64{}}, grpc.NewServer()
	runtime.RegisterRuntimeServiceServer(s, r)
	go func() { _ = s.Serve(l) }()
	m.Cleanup(func() { s.Stop(); _ = os.RemoveAll(dir) })
	return r
}

// stopped returns the pods that were stopped since the last call, once per stop.
func (r *fakeRuntime) stopped() (names []string) {
	for name, graces := range r.gracePeriods() {
		names = append(names, slices.Repeat([]string{name}, len(graces))...)
	}
	slices.Sort(names)
	return names
}

// gracePeriods is like stopped, but returns the grace period of each stop in seconds.
func (r *fakeRuntime) gracePeriods() map[string][]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := r.graces
	r.graces = map[string][]int64{}
	return out
}

func (r *fakeRuntime) having(labels map[string]string) []sandbox {
	return slices.DeleteFunc(slices.Clone(r.pods), func(s sandbox) bool {
		for name, value := range labels {
			if s.labels()[name] != value {
				return true
			}
		}
		return false
	})
}

func (r *fakeRuntime) named(id string) sandbox {
	return r.pods[slices.IndexFunc(r.pods, func(s sandbox) bool { return s.name == id })]
}

func (*fakeRuntime) Version(context.Context, *runtime.VersionRequest) (*runtime.VersionResponse, error) {
	return &runtime.VersionResponse{}, nil
}

func (*fakeRuntime) Status(context.Context, *runtime.StatusRequest) (*runtime.StatusResponse, error) {
	return &runtime.StatusResponse{Info: map[string]string{"config": `{"sandboxImage":"salvor.test/pause:1"}`}}, nil
}

func (r *fakeRuntime) ListPodSandbox(_ context.Context, q *runtime.ListPodSandboxRequest) (*runtime.ListPodSandboxResponse, error) {
	out := &runtime.ListPodSandboxResponse{}
	for _, s := range r.having(q.GetFilter().GetLabelSelector()) {
		source := map[bool]string{true: "file", false: "api"}[s.static]
		out.Items = append(out.Items, &runtime.PodSandbox{Id: s.name, Labels: s.labels(), Annotations: map[string]string{"kubernetes.io/config.source": source}})
	}
	return out, nil
}

func (r *fakeRuntime) PodSandboxStatus(_ context.Context, q *runtime.PodSandboxStatusRequest) (*runtime.PodSandboxStatusResponse, error) {
	return &runtime.PodSandboxStatusResponse{Status: &runtime.PodSandboxStatus{Id: q.PodSandboxId, Network: &runtime.PodSandboxNetworkStatus{Ip: r.named(q.PodSandboxId).ip}}}, nil
}

func (r *fakeRuntime) ListContainers(_ context.Context, q *runtime.ListContainersRequest) (*runtime.ListContainersResponse, error) {
	out := &runtime.ListContainersResponse{}
	for _, s := range r.having(q.GetFilter().GetLabelSelector()) {
		out.Containers = append(out.Containers, &runtime.Container{Id: s.name, Labels: s.labels(), State: runtime.ContainerState_CONTAINER_RUNNING})
	}
	return out, nil
}

func (r *fakeRuntime) ContainerStatus(_ context.Context, q *runtime.ContainerStatusRequest) (*runtime.ContainerStatusResponse, error) {
	return &runtime.ContainerStatusResponse{Status: &runtime.ContainerStatus{Id: q.ContainerId, ExitCode: map[bool]int32{true: 137}[r.named(q.ContainerId).stubborn]}}, nil
}

func (r *fakeRuntime) StopContainer(_ context.Context, q *runtime.StopContainerRequest) (*runtime.StopContainerResponse, error) {
	if r.named(q.ContainerId).stuck {
		return nil, fmt.Errorf("%s hangs on a disk", q.ContainerId)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.graces[q.ContainerId] = append(r.graces[q.ContainerId], q.Timeout); r.onStop != nil {
		r.onStop()
	}
	return &runtime.StopContainerResponse{}, nil
}

func (*fakeRuntime) StopPodSandbox(context.Context, *runtime.StopPodSandboxRequest) (*runtime.StopPodSandboxResponse, error) {
	return &runtime.StopPodSandboxResponse{}, nil
}
