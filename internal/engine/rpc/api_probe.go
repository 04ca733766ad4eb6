package rpc

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/observe/apiprobe"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const (
	methodProbeAPI = "proof"
	methodService  = "service"
)

type proofParams struct {
	request
	apiprobe.Request
	// Asked is the time of the request on the caller's clock.
	Asked time.Time `json:"asked,omitzero"`
}

// toLocalClock converts t from the caller's clock to this host's. asked is the caller's time of the request.
func toLocalClock(t, asked time.Time) time.Time {
	if asked.IsZero() || t.IsZero() {
		return t
	}
	return t.Add(time.Since(asked))
}

// ProbeAPI queries the host's own API server for evidence that it serves the same cluster as before.
func (h *Host) ProbeAPI(ctx context.Context, cfg cluster.Config, r apiprobe.Request) (apiprobe.Answer, error) {
	return ask[apiprobe.Answer](ctx, h, methodProbeAPI, proofParams{h.request(cfg), r, time.Now()})
}

func serveProbeAPI(ctx context.Context, p proofParams, _ func(transport.Progress)) (any, error) {
	n, ok := p.Config.Node(p.Host)
	if !ok || n.API == "" {
		return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("host %s has no API server in the configuration", p.Host)}
	}
	p.Before = toLocalClock(p.Before, p.Asked)
	return apiprobe.Probe(ctx, n, p.Request)
}

type serviceParams struct {
	request
	action.ServiceWanted
	Asked time.Time `json:"asked,omitzero"`
}

// Service checks the nodes, endpoints and load balancer through the host's own API server.
func (h *Host) Service(ctx context.Context, cfg cluster.Config, w action.ServiceWanted) (action.Service, error) {
	return ask[action.Service](ctx, h, methodService, serviceParams{h.request(cfg), w, time.Now()})
}

func serveService(ctx context.Context, p serviceParams, _ func(transport.Progress)) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	p.Before = toLocalClock(p.Before, p.Asked)
	return execute.CheckService(ctx, execute.Env{Config: p.Config.ForHost(p.Host), Host: p.Host}, p.ServiceWanted)
}
