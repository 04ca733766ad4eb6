package nodehealth

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Probe connects to the named addresses. The result is true if one accepts the connection, and false
// if it refuses, which also shows that its host is up. Addresses that do not respond are omitted.
func Probe(ctx context.Context, addresses map[string]string) map[string]bool {
	heard, slots := map[string]bool{}, make(chan struct{}, 256)
	var mu sync.Mutex
	var wg sync.WaitGroup
	for name, address := range addresses {
		slots <- struct{}{}
		wg.Go(func() {
			c, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "tcp", address)
			<-slots
			if err == nil {
				_ = c.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
				heard[name] = err == nil
			}
		})
	}
	wg.Wait()
	return heard
}

// HostFacts is what a node's host reports about itself.
type HostFacts struct {
	// Kubelet is the state of the kubelet's systemd unit.
	Kubelet cluster.Known[string] `json:"kubelet"`
	// Pods are the names of the running pods, by UID, excluding static pods.
	Pods cluster.Known[map[string]string] `json:"pods"`
	// Mounted are the mount points of persistent volumes.
	Mounted    cluster.Known[[]string] `json:"mounted"`
	ReachesAPI bool                    `json:"reachesAPI"`
}

// Observe gathers the facts of this host.
func Observe(ctx context.Context, cfg cluster.Config, n cluster.Node) HostFacts {
	urls := []string{cfg.Kubernetes.LoadBalancer}
	for _, server := range cfg.APIServers() {
		urls = append(urls, server.API)
	}
	addresses := map[string]string{}
	for _, raw := range urls {
		if u, err := url.Parse(raw); err == nil && u.Host != "" {
			addresses[raw] = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
		}
	}
	facts := HostFacts{Kubelet: cluster.From(node.KubeletUnit(ctx, n)), Pods: cluster.From(runningPods(ctx, n)),
		Mounted: cluster.From(mountedVolumes("/proc/1/mounts"))}
	// The probe comes last, because an API server that does not respond uses up its whole timeout.
	facts.ReachesAPI = slices.Contains(slices.Collect(maps.Values(Probe(ctx, addresses))), true)
	return facts
}

// mountedVolumes returns the kubelet's block device mounts. They remain after the kubelet and its pods stop.
func mountedVolumes(table string) ([]string, error) {
	text, err := os.ReadFile(table)
	disks := regexp.MustCompile(`(?m)^/dev/\S+ (\S*/(?:plugins/kubernetes\.io/|volumes/kubernetes\.io~)\S+)`)
	var out []string
	for _, found := range disks.FindAllSubmatch(text, -1) {
		out = append(out, string(found[1]))
	}
	return out, err
}

// runningPods maps the UIDs of the node's pods, except static ones, to NAMESPACE/NAME.
func runningPods(ctx context.Context, n cluster.Node) (map[string]string, error) {
	c, err := cri.Dial(ctx, node.RuntimeSocket(n))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	pods, err := c.Pods(ctx)
	containers, imagesErr := c.RunningImages(ctx)
	out := map[string]string{}
	for uid := range containers { // containers can outlive their sandbox
		out[uid] = uid
	}
	for _, p := range pods {
		out[p.UID] = p.Namespace + "/" + p.Name
		if p.Static {
			delete(out, p.UID)
		}
	}
	return out, errors.Join(err, imagesErr)
}

// CheckIdle returns nil if the host has no running pod, no mounted volume and no active kubelet. An
// unresponsive container runtime is an error, because containers can outlive it.
func (o HostFacts) CheckIdle() error {
	switch {
	case !o.Kubelet.OK || !o.Pods.OK || !o.Mounted.OK:
		for _, why := range []i18n.Text{o.Kubelet.Explain(), o.Pods.Explain()} {
			if !why.IsZero() {
				return why.Err()
			}
		}
		return o.Mounted.Explain().Err()
	case len(o.Mounted.Value) > 0:
		return i18n.Errorf("%s is still mounted", o.Mounted.Value[0])
	case o.Kubelet.Value != "inactive" && o.Kubelet.Value != "failed":
		return i18n.Errorf("its kubelet is %s", o.Kubelet.Value)
	case len(o.Pods.Value) > 0:
		return i18n.Plural(len(o.Pods.Value), "%d pod is still running there", "%d pods are still running there").Err()
	}
	return nil
}

// Taint returns the edit that adds or removes a node's out-of-service taint.
func Taint(name string, on bool) edit.Edit {
	path := []string{"spec", "taints", "key=" + OutOfService}
	e := edit.Edit{Op: edit.Change, Object: edit.Ref{Resource: "nodes", Name: name},
		Why: i18n.New("edit.in-service", "Allows pods on the node again."), Fields: []edit.Field{edit.Force(nil, path...)}}
	if on {
		e.Fields[0] = edit.Set(nil, edit.Object{"key": OutOfService, "value": "nodeshutdown", "effect": "NoExecute"}, path...)
	}
	return e
}
