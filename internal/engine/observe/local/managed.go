package local

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// ObserveManaged observes a managed cluster through its API. It reads nothing about the local machine,
// which is not part of that cluster. It returns when ctx is done, even if a credential plugin hangs.
func ObserveManaged(ctx context.Context, m cluster.Managed) cluster.HostFacts {
	api := cluster.APIServer{Layer: cluster.LayerNone}
	objects := cluster.Unknown[cluster.APIObjects]("the API server was not reached")
	if c, err := client.ForNode(m.Node()); err != nil {
		api.Ready = cluster.WithReason(cluster.ReasonLogin, cluster.From(cluster.APIHealth{}, err))
	} else {
		defer c.Close()
		if api = probeWithCredentials(ctx, c); api.Layer == cluster.LayerHTTP && api.Ready.Reason != cluster.ReasonLogin {
			objects = cluster.Is(managedObjects(ctx, c, m.Server))
		}
	}
	api.URL, api.Direct, api.NamedIn, api.At = m.Server, true, m.Kubeconfig, time.Now().UTC()
	return cluster.HostFacts{Name: cluster.ManagedHost, Reached: cluster.Is(cluster.HostInfo{Clock: api.At}),
		Node: cluster.NodeFacts{APIServers: []cluster.APIServer{api}, Objects: objects}}
}

// probeWithCredentials asks for the API's readiness as kubectl would. An anonymous probe would bypass
// the kubeconfig's proxy, and some providers reject it.
func probeWithCredentials(ctx context.Context, c *client.Client) cluster.APIServer {
	var hasCredentials atomic.Bool // a connection is requested only once the plugin has succeeded
	var refused atomic.Int64
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GetConn: func(string) { hasCredentials.Store(true) }})
	ready := probe.Value(ctx, func() (cluster.APIHealth, error) {
		h, err := c.Readiness(ctx)
		if client.HasStatus(err, http.StatusUnauthorized) { // the rejection has made the plugin renew its token
			h, err = c.Readiness(ctx)
		}
		if status := new(client.StatusError); errors.As(err, &status) {
			refused.Store(int64(status.Code))
		}
		return cluster.APIHealth{OK: h.OK(), Status: h.Status, Failed: h.Failed, Passed: h.Passed}, err
	})
	a := cluster.APIServer{Layer: cluster.LayerNone, Ready: ready, Refused: int(refused.Load())}
	if ready.OK || a.Refused != 0 {
		a.Layer = cluster.LayerHTTP
	} else if !hasCredentials.Load() {
		a.Ready.Reason = cluster.ReasonLogin
	}
	return a
}

func managedObjects(ctx context.Context, c *client.Client, server string) cluster.APIObjects {
	o := cluster.APIObjects{URL: server}
	var wg sync.WaitGroup
	askWorkloadHealth(ctx, c, &wg, &o)
	o.System = probe.Value(ctx, func() (string, error) { return c.SystemUID(ctx) })
	wg.Wait()
	return o
}
