package node

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// Component is one process of a control plane on this machine: a static pod or a systemd
// unit, which can be disabled and enabled.
type Component struct {
	// Name is what people read: "kube-apiserver of cp-1".
	Name string
	// Program is the process's name.
	Program string
	Run     cluster.Component
	Node    cluster.Node
	// URLs are where it accepts connections while it runs.
	URLs []string
	// Member is the etcd member that it is, nil for Kubernetes's own.
	Member *cluster.Member
}

// OfNode describes a node's component.
func OfNode(n cluster.Node, r cluster.Role) Component {
	c := Component{Name: string(r) + " of " + n.Host, Program: string(r), Run: n.Component(r), Node: n}
	if r == cluster.RoleAPIServer && n.API != "" {
		c.URLs = []string{n.API}
	}
	return c
}

// OfMember describes an etcd member that is a static pod.
func OfMember(m cluster.Member, n cluster.Node) Component {
	return Component{Name: "etcd member " + m.Name, Program: "etcd", Run: cluster.Component{StaticPod: m.Run.StaticPod}, Node: n,
		URLs: append(append([]string{}, m.ClientURLs...), m.PeerURLs...), Member: &m}
}

// Process finds the component's process, whoever started it. A process of the
// same program in a network of its own is somebody else's: a second scheduler, or
// the API server of a cluster that runs inside this one.
func (c Component) Process() (cluster.ProcessFacts, error) {
	if c.Member != nil {
		return Process(*c.Member)
	}
	table, err := processes()
	if err != nil {
		return cluster.ProcessFacts{}, i18n.Errorf("find process of %s: %w", c.Name, err)
	}
	var named []process
	for _, p := range table {
		if len(p.command) > 0 && filepath.Base(p.command[0]) == c.Program && onHostNetwork(p.pid) {
			named = append(named, p)
		}
	}
	own := c.Command()
	if exact := slices.DeleteFunc(slices.Clone(named), func(p process) bool { return !slices.Equal(p.command, own) }); len(exact) > 0 {
		named = exact
	}
	if len(named) == 0 {
		return cluster.ProcessFacts{}, nil
	}
	return cluster.ProcessFacts{Running: true, PID: named[0].pid, Since: named[0].since, Command: named[0].command}, nil
}

// Command is what the manifest says that the process is called: another cluster's, in
// containers of its own, may run on this machine, too. Nil where it does not say.
func (c Component) Command() []string {
	m, err := FindManifest(c.Run.StaticPod)
	if c.Run.StaticPod == "" || err != nil {
		return nil
	}
	if p, err := m.Pod(); err == nil && len(p.Main().Command) > 0 {
		return p.Main().Argv()
	}
	return nil
}

// Manifest finds a static pod's manifest, and what it calls the pod.
func (c Component) Manifest() (Manifest, staticpod.Pod, error) {
	m, err := FindManifest(c.Run.StaticPod)
	if err != nil {
		return m, staticpod.Pod{}, err
	}
	if p, err := m.Pod(); err == nil {
		return m, p, nil
	}
	return m, m.identify(c.Program), nil
}

// InRuntime names a static pod as the container runtime knows it.
func (c Component) InRuntime(p staticpod.Pod) cri.Pod {
	return cri.Pod{Namespace: p.Namespace, Name: p.Name + "-" + strings.ToLower(c.Node.NodeName())}
}

// Disabled tells whether Salvor keeps the component from being started.
func (c Component) Disabled() (bool, error) {
	if c.Run.StaticPod == "" {
		return UnitDisabled(c.Run.Systemd), nil
	}
	m, err := FindManifest(c.Run.StaticPod)
	return err == nil && !exists(m.Enabled()) && exists(m.Disabled()), err
}

// Down tells whether nothing is left of the component, and nothing would start it.
func (c Component) Down(ctx context.Context) (bool, error) {
	t, err := c.Traces(ctx)
	if err != nil || !t.Gone() {
		return false, err
	}
	if c.Run.StaticPod == "" {
		return UnitDisabled(c.Run.Systemd), nil
	}
	m, pod, err := c.Manifest()
	if err != nil {
		return false, err
	}
	doubles, err := m.Doubles(pod)
	return err == nil && len(doubles) == 0 && !exists(m.Enabled()), err
}

// Traces are what there is of a component on its machine.
type Traces struct {
	Process cluster.ProcessFacts
	// Port is an address that accepts connections although it ought not to.
	Port string
	// Sandbox tells that the runtime has a container or a ready sandbox of it.
	Sandbox cluster.Known[bool]
	// Unit is the state of its systemd unit.
	Unit string
}

// Gone tells that nothing is left of the component. A runtime that does not
// answer proves nothing: then process and port decide.
func (t Traces) Gone() bool {
	return !t.Process.Running && t.Port == "" && !t.Sandbox.Value && t.Unit != "active" && t.Unit != "activating"
}

func (t Traces) String() string {
	var left []string
	if t.Process.Running {
		left = append(left, fmt.Sprintf("process %d runs", t.Process.PID))
	}
	if t.Port != "" {
		left = append(left, t.Port+" accepts connections")
	}
	if t.Sandbox.Value {
		left = append(left, "the container runtime still has its sandbox")
	}
	if t.Unit == "active" || t.Unit == "activating" {
		left = append(left, "its unit is "+t.Unit)
	}
	if len(left) == 0 {
		return "nothing is left of it"
	}
	return strings.Join(left, ", ")
}

// Traces looks for what there is of the component; it changes nothing.
func (c Component) Traces(ctx context.Context) (Traces, error) {
	var t Traces
	var err error
	if t.Process, err = c.Process(); err != nil {
		return t, err
	}
	t.Port = endpoint.Accepting(ctx, c.URLs, answerLimit)
	if c.Run.StaticPod == "" {
		u, err := AskUnit(ctx, c.Run.Systemd)
		t.Unit = u.Active
		return t, err
	}
	_, pod, err := c.Manifest()
	if err != nil {
		return t, err
	}
	t.Sandbox = sandboxOf(ctx, c.Node.Socket(), c.InRuntime(pod))
	if t.Sandbox.OK && !t.Sandbox.Value && c.Member == nil {
		// The runtime knows what it runs. A process of that name is another
		// cluster's; the port tells of an API server that nobody looks after.
		t.Process = cluster.ProcessFacts{}
	}
	return t, nil
}

func sandboxOf(ctx context.Context, socket string, p cri.Pod) cluster.Known[bool] {
	runtime, err := cri.Dial(ctx, socket)
	if err != nil {
		return cluster.Unknown[bool]("%v", err)
	}
	defer runtime.Close()
	return cluster.From(runtime.Runs(ctx, p))
}

// ErrNoManifest is returned where neither the kubelet's folder nor the one
// beside it holds the manifest of what is to be started.
var ErrNoManifest = i18n.Errorf("its manifest is nowhere")
