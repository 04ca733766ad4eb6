package local

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"os"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// objectsTimeout limits all object requests to an API server together, and cachedTimeout does so for
// an API server that has lost etcd. A namespace is reported once it has been terminating for
// terminatingLimit.
const (
	objectsTimeout   = 4 * time.Second
	cachedTimeout    = 300 * time.Millisecond
	terminatingLimit = 5 * time.Minute
)

// agentTimeout limits the request of an agent through its built-in load balancer. No probe has shown
// whether the servers behind it respond.
const agentTimeout = 1500 * time.Millisecond

// isLiveWithKubernetes reports whether the host can have a container runtime to query.
func (h localHost) isLiveWithKubernetes() bool {
	found, err := h.hasKubernetes()
	return err == nil && found && h.isLive()
}

// runningPods asks the container runtime for its pods. It skips a host without Kubernetes.
func (h localHost) runningPods(ctx context.Context) cluster.Known[[]cluster.RunningPod] {
	if !h.isLiveWithKubernetes() || !h.expectsKubelet() {
		return cluster.Known[[]cluster.RunningPod]{}
	}
	socket, _ := h.runtimeSocket()
	c, err := cri.Dial(ctx, socket)
	if err != nil {
		// The pods outlive the dockershim and k3s's containerd, which stop with the kubelet.
		if pods, procErr := node.PodsOfProcesses(node.PodLogDir); procErr == nil && !h.container {
			return cluster.Is(pods)
		}
		return cluster.Unknown[[]cluster.RunningPod]("%v", err)
	}
	defer c.Close()
	all, err := c.Pods(ctx)
	if err != nil {
		return cluster.Unknown[[]cluster.RunningPod]("%v", err)
	}
	images, _ := c.RunningImages(ctx) // images and volumes are optional
	volumes, _ := c.Volumes(ctx)
	out := []cluster.RunningPod{}
	for _, p := range all {
		if !p.Static && p.UID != "" {
			out = append(out, cluster.RunningPod{Namespace: p.Namespace, Name: p.Name, UID: p.UID, Created: p.Created.UTC(), Images: images[p.UID], Volumes: volumes[p.UID]})
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Namespace+"/"+out[i].Name < out[j].Namespace+"/"+out[j].Name })
	return cluster.Is(out)
}

// objects reads the API objects that show whether the cluster works, beyond its API responding. It
// skips a host without credentials.
func (h localHost) objects(ctx context.Context, k cluster.Known[cluster.KubernetesFacts], apis []cluster.APIServer) cluster.Known[cluster.APIObjects] {
	kubeconfig, isAdmin := h.credentialFile(k.Value)
	if kubeconfig == "" || !h.isLive() && !h.probeAPI {
		return cluster.Known[cluster.APIObjects]{}
	}
	server := bestServer(apis)
	limit := objectsLimit(apis, server)
	if len(apis) == 0 && h.combined() != nil && len(k.Value.Configs) > 0 {
		server, limit = k.Value.Configs[0].Server.Value, agentTimeout
	}
	if server == "" {
		return cluster.Unknown[cluster.APIObjects]("no API server is reachable from this host")
	}
	c, err := client.FromNode(h.withCredential(kubeconfig), server)
	if err != nil {
		return cluster.Unknown[cluster.APIObjects]("%v", err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return cluster.Is(h.askObjects(ctx, c.WithoutRetries(), server, isAdmin, k.Value))
}

// objectsLimit returns the timeout for the object requests to an API server. One that has just
// reported a failed etcd check responds from its caches, either immediately or not at all.
// The short timeout also applies if any probe is provisional.
func objectsLimit(apis []cluster.APIServer, server string) time.Duration {
	for _, a := range apis {
		if probe.IsProvisional(a) || a.URL == server && slices.Contains(a.Ready.Value.Failed, "etcd") {
			return cachedTimeout
		}
	}
	return objectsTimeout
}

// bestServer picks the API server to query. It prefers one that reports its readiness, then one that
// requires authentication, then one that is rate limiting. Within each group, it prefers a direct
// address to a load balancer.
func bestServer(apis []cluster.APIServer) string {
	server, best := "", 0
	for _, a := range apis {
		rank := 0
		switch {
		case a.Layer != cluster.LayerHTTP:
		case a.Ready.OK:
			rank = 6
		case a.Refused == http.StatusTooManyRequests:
			rank = 2
		case a.Refused != 0:
			rank = 4
		}
		if rank > 0 && a.Direct {
			rank++
		}
		if rank > best {
			server, best = a.URL, rank
		}
	}
	return server
}

// withCredential returns the host's node, set up to authenticate with a file from credentialFile.
func (h localHost) withCredential(file string) cluster.Node {
	n, _ := h.cfg.Node(h.host)
	if file != n.Issuer.Key {
		n.Kubeconfig = h.underRoot(file)
	}
	return n
}

// credentialFile picks an administrator's kubeconfig or the issuer's key on a control plane host, and
// the kubelet's kubeconfig elsewhere.
func (h localHost) credentialFile(k cluster.KubernetesFacts) (path string, isAdmin bool) {
	if n, ok := h.cfg.Node(h.host); ok && cmp.Or(n.Kubeconfig, n.Issuer.Key) != "" {
		return cmp.Or(n.Kubeconfig, n.Issuer.Key), true
	}
	l := h.layout()
	for _, file := range []string{l.ConfigDir + "/super-admin.conf", l.ConfigDir + "/admin.conf", l.KubeletKubeconfig} {
		for _, c := range k.Configs {
			if c.Server.OK && c.Path == file {
				return c.Path, file != l.KubeletKubeconfig
			}
		}
	}
	return "", false
}

// askObjects sends all object requests concurrently. Without isAdmin, it asks only for this node's pods.
func (h localHost) askObjects(ctx context.Context, c *client.Client, server string, isAdmin bool, k cluster.KubernetesFacts) cluster.APIObjects {
	o := cluster.APIObjects{URL: server}
	var wg sync.WaitGroup
	wg.Go(func() { o.Pods = probe.Value(ctx, func() ([]string, error) { return c.PodsOn(ctx, h.nodeName()) }) })
	if h.observesWorkloads() {
		wg.Go(func() {
			o.Workloads = probe.Value(ctx, func() (cluster.Workloads, error) { return h.observeWorkloads(ctx, c, isAdmin) })
		})
	}
	if isAdmin {
		askWorkloadHealth(ctx, c, &wg, &o)
		wg.Go(func() { o.Endpoints = probe.Value(ctx, func() ([]string, error) { return endpoints(ctx, c) }) })
		wg.Go(func() {
			o.Leases = probe.Value(ctx, func() ([]cluster.LeaseState, error) { return leases(ctx, c) })
			o.LeasesAt = time.Now().UTC()
		})
		wg.Go(func() { o.Namespaces, o.System = namespaces(ctx, c) })
		wg.Go(func() { o.Definitions = probe.Value(ctx, func() ([]string, error) { return c.CRDNames(ctx) }) })
		wg.Go(func() { o.WebhookNames = probe.Value(ctx, func() ([]string, error) { return c.HookNames(ctx) }) })
		if h.observesSetup() && h.combined() == nil { // k3s applies its own again whenever it starts
			wg.Go(func() {
				o.LostBindings = probe.Value(ctx, func() ([]cluster.Binding, error) { return c.LostBindings(ctx, h.isSetUpByKubeadm(), k) })
			})
		}
		if h.isSetUpByKubeadm() {
			wg.Go(func() {
				o.Missing = askNames(ctx, func(ctx context.Context) ([]string, error) { return missingKubeadmObjects(ctx, c) })
			})
			wg.Go(func() {
				k := probe.Value(ctx, func() (client.KubeadmConfig, error) { return c.KubeadmConfig(ctx) })
				if o.KubeadmForces = cluster.UnknownLike[bool](k); k.OK {
					o.KubeadmForces, o.KubeadmVersion = cluster.Is(k.Value.ForcesNewCluster), cluster.Release(k.Value.Version)
				}
			})
		}
	}
	wg.Wait()
	return withJoinBindingsAsMissing(o)
}

// withJoinBindingsAsMissing reports the bindings for joins only as missing objects of kubeadm, because they may have been
// deleted on purpose. That is not so if Kubernetes' default bindings are gone too.
func withJoinBindingsAsMissing(o cluster.APIObjects) cluster.APIObjects {
	if slices.ContainsFunc(o.LostBindings.Value, func(b cluster.Binding) bool { return b.Subject == "" }) {
		return o
	}
	o.LostBindings.Value = slices.DeleteFunc(o.LostBindings.Value, func(b cluster.Binding) bool {
		if b.ForJoins {
			o.Missing.Value.Add("clusterrolebindings/" + b.Name)
		}
		return b.ForJoins
	})
	return o
}

// askWorkloadHealth starts the requests that apply to every cluster, whoever runs its control plane.
func askWorkloadHealth(ctx context.Context, c *client.Client, wg *sync.WaitGroup, o *cluster.APIObjects) {
	wg.Go(func() { o.Nodes = probe.Value(ctx, func() ([]cluster.NodeState, error) { return nodeStates(ctx, c) }) })
	wg.Go(func() {
		o.FailClosedWebhooks = probe.Value(ctx, func() ([]cluster.Webhook, error) { return closedHooks(ctx, c) })
	})
	wg.Go(func() { o.Quarantine = askNames(ctx, c.LongQuarantine) })
	wg.Go(func() { o.LostClaims = askNames(ctx, c.LostClaims) })
	wg.Go(func() { o.Unavailable = askNames(ctx, c.UnavailableAPIServices) })
	wg.Go(func() {
		o.Terminating = askNames(ctx, func(ctx context.Context) ([]string, error) {
			return c.TerminatingNamespaces(ctx, time.Now().Add(-terminatingLimit))
		})
	})
}

func askNames(ctx context.Context, ask func(context.Context) ([]string, error)) cluster.Known[cluster.Names] {
	return probe.Value(ctx, func() (cluster.Names, error) {
		list, err := ask(ctx)
		return namesOf(list), err
	})
}

// namespaces returns all namespaces, and the UID of kube-system, which identifies the cluster.
func namespaces(ctx context.Context, c *client.Client) (cluster.Known[[]string], cluster.Known[string]) {
	type answer struct {
		names  []string
		system string
	}
	a := probe.Value(ctx, func() (answer, error) {
		names, system, err := c.Namespaces(ctx)
		return answer{names, system}, err
	})
	switch {
	case !a.OK:
		return cluster.WithReason(a.Reason, cluster.Unknown[[]string]("%s", a.Explain())), cluster.WithReason(a.Reason, cluster.Unknown[string]("%s", a.Explain()))
	case a.Value.system == "":
		return cluster.Is(a.Value.names), cluster.Unknown[string]("the kube-system namespace does not exist")
	}
	return cluster.Is(a.Value.names), cluster.Is(a.Value.system)
}

func (h localHost) nodeName() string {
	if n, ok := h.cfg.Node(h.host); ok {
		return n.NodeName()
	}
	return h.host
}

func namesOf(list []string) cluster.Names {
	var n cluster.Names
	sort.Strings(list)
	for _, s := range list {
		n.Add(s)
	}
	return n
}

// endpoints returns the distinct addresses of the "kubernetes" Service's endpoints, without ports.
func endpoints(ctx context.Context, c *client.Client) ([]string, error) {
	list, err := c.Endpoints(ctx)
	out := []string{}
	for _, e := range list {
		host, _, splitErr := net.SplitHostPort(e)
		if splitErr != nil {
			host = e
		}
		if !slices.Contains(out, host) {
			out = append(out, host)
		}
	}
	return out, err
}

func nodeStates(ctx context.Context, c *client.Client) ([]cluster.NodeState, error) {
	list, _, err := c.Nodes(ctx)
	out := []cluster.NodeState{}
	for _, n := range list {
		s := cluster.NodeState{Name: n.Name, Ready: n.Ready, Renewed: n.Renewed.UTC(), Deleting: n.Deleting, Kubelet: cluster.Release(n.Kubelet), PodNetworks: n.PodNetworks, NoNetwork: n.NoNetwork}
		if !n.Ready {
			s.Why = n.Why
		}
		out = append(out, s)
	}
	return out, err
}

// closedHooks returns the admission webhooks that reject requests when they fail.
func closedHooks(ctx context.Context, c *client.Client) ([]cluster.Webhook, error) {
	all, err := c.ClosedHooks(ctx)
	out := []cluster.Webhook{}
	for _, h := range all {
		out = append(out, cluster.Webhook{Object: h.Object, Name: h.Name, Service: h.Namespace + "/" + h.Service, Intercepts: h.Hits, BackendReady: h.Ready,
			Changed: h.Changed, Conditions: h.HasMatchConditions, Bypassed: h.Bypassed})
	}
	slices.SortFunc(out, func(a, b cluster.Webhook) int { return strings.Compare(a.Object+a.Name, b.Object+b.Name) })
	return out, err
}

// leases returns the leader election leases of the controller manager and the scheduler.
func leases(ctx context.Context, c *client.Client) ([]cluster.LeaseState, error) {
	out := []cluster.LeaseState{}
	for _, name := range []string{"kube-controller-manager", "kube-scheduler"} {
		l, ok, err := c.ElectionLease(ctx, name)
		if err != nil {
			return out, err
		}
		if ok {
			out = append(out, cluster.LeaseState{Name: name, Holder: l.Holder, Renewed: l.Renewed.UTC(), Seconds: l.Seconds})
		}
	}
	return out, nil
}

// isSetUpByKubeadm reports whether the host was set up by kubeadm, directly or through kubespray.
func (h localHost) isSetUpByKubeadm() bool {
	_, err := os.Stat(h.underRoot(distro.KubeadmFlags))
	return err == nil && h.combined() == nil
}

// missingKubeadmObjects lists the missing objects that kubeadm creates in kube-system. Nothing
// recreates them, and the next join, upgrade or pod needs them.
func missingKubeadmObjects(ctx context.Context, c *client.Client) ([]string, error) {
	list, err := c.MissingKubeadmObjects(ctx)
	for i, p := range list {
		list[i] = strings.TrimPrefix(p, "/api/v1/namespaces/")
	}
	return list, err
}
