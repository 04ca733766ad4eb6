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

// Listen tells which of some addresses answer, by their names: true where one accepts a
// connection, false where it refuses, which a machine that is off does not.
func Listen(ctx context.Context, addresses map[string]string) map[string]bool {
	heard, turns := map[string]bool{}, make(chan struct{}, 256)
	var mu sync.Mutex
	var wg sync.WaitGroup
	for name, address := range addresses {
		turns <- struct{}{}
		wg.Go(func() {
			c, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "tcp", address)
			if <-turns; err == nil {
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

// Own is what a machine says of itself.
type Own struct {
	// Kubelet is the state of its unit.
	Kubelet cluster.Known[string] `json:"kubelet"`
	// Pods are the names of those that run for the API, by uid.
	Pods cluster.Known[map[string]string] `json:"pods"`
	// Mounted are the persistent volumes that are.
	Mounted    cluster.Known[[]string] `json:"mounted"`
	ReachesAPI bool                    `json:"reachesAPI"`
}

// Look asks this machine.
func Look(ctx context.Context, cfg cluster.Config, n cluster.Node) Own {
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
	return Own{cluster.From(node.KubeletUnit(ctx, n)), cluster.From(running(ctx, n)), cluster.From(mounted("/proc/1/mounts")),
		slices.Contains(slices.Collect(maps.Values(Listen(ctx, addresses))), true)}
}

// mounted finds a kubelet's mounts of disks. Nothing unmounts them when it and its pods end.
func mounted(table string) ([]string, error) {
	text, err := os.ReadFile(table)
	disks := regexp.MustCompile(`(?m)^/dev/\S+ (\S*/(?:plugins/kubernetes\.io/|volumes/kubernetes\.io~)\S+)`)
	var out []string
	for _, found := range disks.FindAllSubmatch(text, -1) {
		out = append(out, string(found[1]))
	}
	return out, err
}

func running(ctx context.Context, n cluster.Node) (map[string]string, error) {
	c, err := cri.Dial(ctx, n.Socket())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	pods, err := c.Pods(ctx)
	containers, failed := c.RunningImages(ctx)
	out := map[string]string{}
	for uid := range containers { // they may outlive their sandbox
		out[uid] = uid
	}
	for _, p := range pods {
		if out[p.UID] = p.Namespace + "/" + p.Name; p.Static {
			delete(out, p.UID)
		}
	}
	return out, errors.Join(err, failed)
}

// Idle is nil where no pod runs on the machine and nobody starts one. Containers outlive
// their runtime: one that does not answer proves nothing.
func (o Own) Idle() error {
	switch {
	case !o.Kubelet.OK || !o.Pods.OK || !o.Mounted.OK:
		return errors.New(cmp.Or(o.Kubelet.Why, o.Pods.Why, o.Mounted.Why))
	case len(o.Mounted.Value) > 0:
		return i18n.Errorf("%s is still mounted", o.Mounted.Value[0])
	case o.Kubelet.Value != "inactive" && o.Kubelet.Value != "failed":
		return i18n.Errorf("its kubelet is %s", o.Kubelet.Value)
	case len(o.Pods.Value) > 0:
		return i18n.Errorf("%d pods run there", len(o.Pods.Value))
	}
	return nil
}

// Taint is the edit that takes a node out of service, or back into it.
func Taint(name string, on bool) edit.Edit {
	path := []string{"spec", "taints", "key=" + OutOfService}
	e := edit.Edit{Op: edit.Change, Object: edit.Ref{Resource: "nodes", Name: name}, Why: i18n.New("edit.in-service"), Fields: []edit.Field{edit.Force(nil, path...)}}
	if on {
		e.Fields[0] = edit.Set(nil, edit.Object{"key": OutOfService, "value": "nodeshutdown", "effect": "NoExecute"}, path...)
	}
	return e
}
