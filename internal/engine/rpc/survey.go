package rpc

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const (
	methodSurvey      = "survey"
	methodKubelet     = "kubelet"
	methodStoredNodes = "stored-nodes"
	methodStoredAPIs  = "stored-api-servers"
)

// Survey discovers the control plane components on the host. It changes nothing.
func (h *Host) Survey(ctx context.Context, o discover.Options) (discover.Found, error) {
	return ask[discover.Found](ctx, h, methodSurvey, o)
}

func serveSurvey(ctx context.Context, o discover.Options, _ func(transport.Progress)) (any, error) {
	return discover.Host(ctx, o)
}

// Kubelet asks which node the host is, and which cluster it has joined.
func (h *Host) Kubelet(ctx context.Context) (discover.Kubelet, error) {
	return ask[discover.Kubelet](ctx, h, methodKubelet, struct{}{})
}

func serveKubelet(context.Context, struct{}, func(transport.Progress)) (any, error) {
	return discover.ReadKubelet("")
}

// StoredNodes reads the Node objects in a source on the host.
func (h *Host) StoredNodes(ctx context.Context, cfg cluster.Config, source discover.NodeSource) ([]cluster.StoredNode, error) {
	return callWith[[]cluster.StoredNode](ctx, h, cfg, methodStoredNodes, source)
}

func serveStoredNodes(ctx context.Context, p subjectRequest[discover.NodeSource], _ func(transport.Progress)) (any, error) {
	return discover.ReadNodes(ctx, p.Config, p.Subject)
}

// StoredAPIServers returns the addresses of the API servers in data on the host.
func (h *Host) StoredAPIServers(ctx context.Context, cfg cluster.Config, source discover.NodeSource) ([]string, error) {
	return callWith[[]string](ctx, h, cfg, methodStoredAPIs, source)
}

func serveStoredAPIs(ctx context.Context, p subjectRequest[discover.NodeSource], _ func(transport.Progress)) (any, error) {
	return discover.ReadAPIServers(ctx, p.Config, p.Subject)
}
