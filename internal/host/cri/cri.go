// Package cri queries a host's container runtime through the Container Runtime Interface (CRI), as
// the kubelet does. It never starts or stops anything.
package cri

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The labels that the kubelet sets on sandboxes and containers
// (k8s.io/kubelet/pkg/types/labels.go).
const (
	labelPod       = "io.kubernetes.pod.name"
	labelNamespace = "io.kubernetes.pod.namespace"
	labelContainer = "io.kubernetes.container.name"
	labelUID       = "io.kubernetes.pod.uid"
)

// requestTimeout is how long a runtime may take to respond. A runtime with a damaged database
// accepts connections but never responds.
const requestTimeout = 4 * time.Second

// Client is a connection to one runtime.
type Client struct {
	conn    *grpc.ClientConn
	runtime cri.RuntimeServiceClient
	socket  string
	// Name and Version are the values that the runtime reports.
	Name, Version string
}

// ErrNoCRI indicates that the runtime responds, but serves no supported version of the CRI.
var ErrNoCRI = i18n.Errorf("the runtime responds but does not serve the CRI: check disabled_plugins in its configuration")

// Dial connects to a runtime's socket and checks that it responds. An active systemd unit does not
// prove that.
func Dial(ctx context.Context, socket string) (*Client, error) {
	socket = strings.TrimPrefix(socket, "unix://")
	p := &protocol{}
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUnaryInterceptor(p.intercept),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(16<<20)))
	if err != nil {
		return nil, i18n.Errorf("connect to container runtime at %s: %w", socket, err)
	}
	c := &Client{conn: conn, runtime: cri.NewRuntimeServiceClient(conn), socket: socket}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	v, err := c.runtime.Version(ctx, &cri.VersionRequest{})
	if status.Code(err) == codes.Unimplemented {
		p.v1alpha2 = true
		v, err = c.runtime.Version(ctx, &cri.VersionRequest{})
		if status.Code(err) == codes.Unimplemented {
			err = ErrNoCRI
		}
	}
	if err != nil {
		_ = conn.Close()
		return nil, i18n.Errorf("get the version of the container runtime at %s: %w", socket, err)
	}
	c.Name, c.Version = v.RuntimeName, v.RuntimeVersion
	return c, nil
}

// protocol selects the CRI version. containerd has served v1 since 1.6. Older versions, and old
// versions of cri-dockerd, serve only v1alpha2, whose messages are identical on the wire (see
// containerd's pkg/cri/server/instrumented_service.go).
type protocol struct{ v1alpha2 bool }

func (p *protocol) intercept(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if p.v1alpha2 {
		method = strings.Replace(method, "/runtime.v1.", "/runtime.v1alpha2.", 1)
	}
	return next(ctx, method, req, reply, conn, opts...)
}

// Close closes the connection.
func (c *Client) Close() error { return c.conn.Close() }

// Connection returns the gRPC connection, for callers that change the runtime's state. Using it
// requires k8s.io/cri-api, which only this package and the packages under engine/run may import.
func (c *Client) Connection() grpc.ClientConnInterface { return c.conn }

// Pod identifies a pod as the kubelet does. A static pod's name ends with its node's name.
type Pod struct{ Namespace, Name string }

// Sandbox is a pod sandbox. A pod gets a new one each time it is started.
type Sandbox struct {
	ID      string
	Ready   bool
	Created time.Time
}

// Container is one container of a pod.
type Container struct {
	ID, Name string
	Running  bool
	Created  time.Time
	// Attempt is the container's restart count.
	Attempt uint32
	Image   string
	// Pod is the name of its pod; State is "created", "running", Exited or "unknown".
	Pod, State string
}

// Exited is the State of a container that has exited.
const Exited = "exited"

func (p Pod) labels() map[string]string {
	return map[string]string{labelPod: p.Name, labelNamespace: p.Namespace}
}

// Sandboxes lists all sandboxes of a pod, including stopped ones.
func (c *Client) Sandboxes(ctx context.Context, p Pod) ([]Sandbox, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := c.runtime.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{Filter: &cri.PodSandboxFilter{LabelSelector: p.labels()}})
	if err != nil {
		return nil, i18n.Errorf("list sandboxes of %s: %w", p.Name, err)
	}
	var out []Sandbox
	for _, s := range r.Items {
		out = append(out, Sandbox{ID: s.Id, Ready: s.State == cri.PodSandboxState_SANDBOX_READY, Created: time.Unix(0, s.CreatedAt)})
	}
	return out, nil
}

// SandboxIDs lists the sandboxes of all pods, including stopped ones.
func (c *Client) SandboxIDs(ctx context.Context) (ids []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := c.runtime.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{})
	if err != nil {
		return nil, i18n.Errorf("list pods: %w", err)
	}
	for _, s := range r.Items {
		ids = append(ids, s.Id)
	}
	return ids, nil
}

// Containers lists all containers of a pod, including exited ones.
func (c *Client) Containers(ctx context.Context, p Pod) ([]Container, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out, err := c.listContainers(ctx, p.labels())
	if err != nil {
		return nil, i18n.Errorf("list containers of %s: %w", p.Name, err)
	}
	return out, nil
}

func (c *Client) listContainers(ctx context.Context, labels map[string]string) ([]Container, error) {
	r, err := c.runtime.ListContainers(ctx, &cri.ListContainersRequest{Filter: &cri.ContainerFilter{LabelSelector: labels}})
	if err != nil {
		return nil, err
	}
	var out []Container
	for _, k := range r.Containers {
		out = append(out, Container{ID: k.Id, Name: k.Labels[labelContainer], Running: k.State == cri.ContainerState_CONTAINER_RUNNING,
			Created: time.Unix(0, k.CreatedAt), Attempt: k.GetMetadata().GetAttempt(), Image: k.GetImage().GetImage(), Pod: k.Labels[labelPod],
			State: strings.ToLower(strings.TrimPrefix(k.State.String(), "CONTAINER_"))})
	}
	return out, nil
}

// IsRunning reports whether a pod has a running container or a ready sandbox.
func (c *Client) IsRunning(ctx context.Context, p Pod) (bool, error) {
	containers, err := c.Containers(ctx, p)
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(containers, func(k Container) bool { return k.Running }) {
		return true, nil
	}
	sandboxes, err := c.Sandboxes(ctx, p)
	return slices.ContainsFunc(sandboxes, func(s Sandbox) bool { return s.Ready }), err
}

// annotationSource records where the kubelet got a pod's definition from
// (k8s.io/kubernetes pkg/kubelet/types/pod_update.go).
const annotationSource = "kubernetes.io/config.source"

// RunningPod is a pod that runs on this host.
type RunningPod struct {
	Pod
	UID string
	// Static is true for a static pod. The API server has at most a mirror pod for it.
	Static  bool
	Created time.Time
}

// Pods lists the pods that have a ready sandbox.
func (c *Client) Pods(ctx context.Context) ([]RunningPod, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ready := &cri.PodSandboxFilter{State: &cri.PodSandboxStateValue{State: cri.PodSandboxState_SANDBOX_READY}}
	r, err := c.runtime.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{Filter: ready})
	if err != nil {
		return nil, i18n.Errorf("list pods: %w", err)
	}
	var out []RunningPod
	for _, s := range r.Items {
		out = append(out, RunningPod{Pod: Pod{s.Labels[labelNamespace], s.Labels[labelPod]}, UID: s.Labels[labelUID],
			Static: s.Annotations[annotationSource] != "" && s.Annotations[annotationSource] != "api", Created: time.Unix(0, s.CreatedAt)})
	}
	return out, nil
}
