// Package cri asks a machine's container runtime about pods, over its socket, in the
// protocol that kubelets speak. It starts nothing and stops nothing.
package cri

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The labels that a kubelet gives to sandboxes and containers
// (k8s.io/kubelet/pkg/types/labels.go).
const (
	labelPod       = "io.kubernetes.pod.name"
	labelNamespace = "io.kubernetes.pod.namespace"
	labelContainer = "io.kubernetes.container.name"
	labelUID       = "io.kubernetes.pod.uid"
)

// answerLimit is how long a runtime may take to answer a question. One whose
// database is damaged accepts connections and never answers.
const answerLimit = 4 * time.Second

// Client is a connection to one runtime.
type Client struct {
	conn    *grpc.ClientConn
	runtime cri.RuntimeServiceClient
	socket  string
	// Name and Version are what the runtime calls itself.
	Name, Version string
}

// ErrNoCRI is a runtime that lives and answers, and serves no version of the
// kubelets' protocol that is known here.
var ErrNoCRI = i18n.Errorf("it answers, but serves no CRI: its log says why, unless disabled_plugins in its configuration does")

// Dial connects to a runtime's socket and makes sure that it answers: an
// active service is not enough.
func Dial(ctx context.Context, socket string) (*Client, error) {
	socket = strings.TrimPrefix(socket, "unix://")
	p := &protocol{}
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUnaryInterceptor(p.speak),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(16<<20)))
	if err != nil {
		return nil, i18n.Errorf("ask container runtime at %s: %w", socket, err)
	}
	c := &Client{conn: conn, runtime: cri.NewRuntimeServiceClient(conn), socket: socket}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	v, err := c.runtime.Version(ctx, &cri.VersionRequest{})
	if status.Code(err) == codes.Unimplemented {
		p.old = true
		if v, err = c.runtime.Version(ctx, &cri.VersionRequest{}); status.Code(err) == codes.Unimplemented {
			err = ErrNoCRI
		}
	}
	if err != nil {
		_ = conn.Close()
		return nil, i18n.Errorf("ask container runtime at %s for its version: %w", socket, err)
	}
	c.Name, c.Version = v.RuntimeName, v.RuntimeVersion
	return c, nil
}

// protocol is the version of the CRI that a runtime speaks. Containerd has v1 since
// 1.6; older ones and old cri-dockerds have v1alpha2 alone, whose messages are the
// same on the wire (containerd pkg/cri/server/instrumented_service.go hands them
// over as they are).
type protocol struct{ old bool }

func (p *protocol) speak(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if p.old {
		method = strings.Replace(method, "/runtime.v1.", "/runtime.v1alpha2.", 1)
	}
	return next(ctx, method, req, reply, conn, opts...)
}

// Close ends the connection.
func (c *Client) Close() error { return c.conn.Close() }

// Connection is for who does more than ask: that takes the protocol's own package, which
// only cri and what lies below run may import.
func (c *Client) Connection() grpc.ClientConnInterface { return c.conn }

// Pod names a pod as a kubelet does. A static pod's name ends in that of its
// node.
type Pod struct{ Namespace, Name string }

// Sandbox is what a pod runs in: one for each time that it was started.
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
	// Attempt counts how often the kubelet has started it.
	Attempt uint32
	Image   string
	// Pod is the name of its pod; State is "created", "running", Exited or "unknown".
	Pod, State string
}

// Exited is the State of a container that has ended.
const Exited = "exited"

func (p Pod) labels() map[string]string {
	return map[string]string{labelPod: p.Name, labelNamespace: p.Namespace}
}

// Sandboxes lists all sandboxes of a pod, also those that have ended.
func (c *Client) Sandboxes(ctx context.Context, p Pod) ([]Sandbox, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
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

// Containers lists all containers of a pod, also those that have ended.
func (c *Client) Containers(ctx context.Context, p Pod) ([]Container, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	out, err := c.list(ctx, p.labels())
	if err != nil {
		return nil, i18n.Errorf("list containers of %s: %w", p.Name, err)
	}
	return out, nil
}

func (c *Client) list(ctx context.Context, labels map[string]string) ([]Container, error) {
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

// Runs tells whether anything of a pod runs: a container, or a sandbox that is
// ready to have one.
func (c *Client) Runs(ctx context.Context, p Pod) (bool, error) {
	containers, err := c.Containers(ctx, p)
	if err != nil {
		return false, err
	}
	for _, k := range containers {
		if k.Running {
			return true, nil
		}
	}
	sandboxes, err := c.Sandboxes(ctx, p)
	for _, s := range sandboxes {
		if s.Ready {
			return true, nil
		}
	}
	return false, err
}

// annotationSource tells how a kubelet came to know a pod
// (k8s.io/kubernetes pkg/kubelet/types/pod_update.go).
const annotationSource = "kubernetes.io/config.source"

// Running is one pod that runs here.
type Running struct {
	Pod
	UID string
	// Static tells a pod from a manifest: the API has a mirror of it at most.
	Static  bool
	Created time.Time
}

// Pods lists the pods with a sandbox that is ready.
func (c *Client) Pods(ctx context.Context) ([]Running, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	ready := &cri.PodSandboxFilter{State: &cri.PodSandboxStateValue{State: cri.PodSandboxState_SANDBOX_READY}}
	r, err := c.runtime.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{Filter: ready})
	if err != nil {
		return nil, i18n.Errorf("list pods: %w", err)
	}
	var out []Running
	for _, s := range r.Items {
		out = append(out, Running{Pod: Pod{s.Labels[labelNamespace], s.Labels[labelPod]}, UID: s.Labels[labelUID],
			Static: s.Annotations[annotationSource] != "" && s.Annotations[annotationSource] != "api", Created: time.Unix(0, s.CreatedAt)})
	}
	return out, nil
}
