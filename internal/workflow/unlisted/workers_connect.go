package unlisted

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow/login"
)

// connector holds what the connections of one search share.
type connector struct {
	WorkerSearch
	// model has the SSH settings. controlPlane is its kubelet, and renewed the control plane's newest lease.
	model        cluster.Host
	controlPlane discover.Kubelet
	renewed      time.Time

	slots  chan struct{}
	giveUp context.CancelCauseFunc
	// logins counts the successful logins, and slowFailures those that failed only after a wait.
	logins, slowFailures atomic.Int32
}

type worker struct {
	host *rpc.Host
	node cluster.Node
	err  error
}

// connect tries each route to a node, until one leads to it.
func (c *connector) connect(ctx context.Context, n cluster.StoredNode) worker {
	// Check this before the login, which uploads the binary. The host's files cannot replace the check:
	// the original's workers share a CA with a restored copy, and often the API server's name.
	if c.renewed.Sub(n.Renewed) > maxLeaseLag {
		return worker{err: i18n.Errorf("its kubelet was not reporting to this control plane")}
	}
	if ip := net.ParseIP(n.Address); !ip.IsGlobalUnicast() && !ip.IsLoopback() {
		return worker{err: i18n.Errorf("its Node object has no usable internal IP address")}
	}
	c.slots <- struct{}{}
	defer func() { <-c.slots }()
	if ctx.Err() != nil {
		return worker{err: context.Cause(ctx)}
	}
	var first error
	for _, h := range login.Routes(sshconfig.Default(), c.model, n.Address, n.Name) {
		h.Name = n.Name
		host, err := c.dial(ctx, h)
		if err == nil {
			w := worker{host: host}
			if w.node, err = c.identify(ctx, host, n); err == nil {
				return w
			}
			_ = host.Close()
		}
		first = cmp.Or(first, err)
	}
	return worker{err: first}
}

// dial logs in. It ends the search if a whole round has timed out and no login has worked, because a
// firewall that drops SSH would otherwise cost a timeout for every round.
func (c *connector) dial(ctx context.Context, h cluster.Host) (*rpc.Host, error) {
	begin := time.Now()
	host, err := c.Dialer.DialFrom(ctx, c.model, h)
	if err == nil {
		c.logins.Add(1)
	} else if time.Since(begin) >= c.Dialer.Timeout/2 && c.slowFailures.Add(1) >= parallel && c.logins.Load() == 0 {
		c.giveUp(i18n.Errorf("the first %d SSH connections to workers timed out", parallel))
	}
	return host, err
}

// identify checks that a host is the node and belongs to the cluster, and then locks it.
func (c *connector) identify(ctx context.Context, h *rpc.Host, n cluster.StoredNode) (cluster.Node, error) {
	k, err := h.Kubelet(ctx)
	switch {
	case err != nil:
	case k.Node.NodeName() != n.Name || !slices.Contains(k.Addresses, n.Address):
		err = i18n.Errorf("%s is another machine", h.Address)
	case !k.HasJoined(c.Fleet.Config, c.controlPlane):
		err = i18n.Errorf("its kubelet uses another CA or API server (%s)", k.Server)
	case k.ControlPlane:
		err = i18n.Errorf("it is a control plane node: pass it with --host, or add it to salvor.yaml")
	case c.Case != "":
		err = h.Lock(ctx, transport.NewOwner(c.Case))
	}
	return cluster.Node{Host: n.Name, Distribution: k.Node.Distribution, Kubelet: k.Node.Kubelet, CRI: k.Node.CRI}, err
}
