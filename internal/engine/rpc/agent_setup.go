package rpc

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

const (
	methodAgent        = "agent.inspect"
	methodAgentService = "agent.service"
	methodStorage      = "agent.storage"
)

// InspectAgent describes the agent that is installed on the host. The result contains secrets.
func (h *Host) InspectAgent(ctx context.Context, cfg cluster.Config) (agentsetup.Facts, error) {
	return ask[agentsetup.Facts](ctx, h, methodAgent, h.request(cfg))
}

func serveAgent(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	h, err := q.host()
	if err != nil {
		return nil, err
	}
	return agentsetup.Inspect(ctx, h)
}

// AgentService returns whether the agent on the host runs, and its version.
func (h *Host) AgentService(ctx context.Context, cfg cluster.Config) (agentsetup.Service, error) {
	return ask[agentsetup.Service](ctx, h, methodAgentService, h.request(cfg))
}

func serveAgentService(ctx context.Context, _ request, _ func(transport.Progress)) (any, error) {
	return agentsetup.ReadService(ctx)
}

type storageParams struct {
	request
	Dir     string `json:"dir"`
	Measure bool   `json:"measure,omitempty"`
}

// InspectStorage describes a directory on the host that is to hold backups.
func (h *Host) InspectStorage(ctx context.Context, cfg cluster.Config, dir string) (agentsetup.Storage, error) {
	return ask[agentsetup.Storage](ctx, h, methodStorage, storageParams{request: h.request(cfg), Dir: dir})
}

// MeasureStorage is InspectStorage with the size of the vault, which is slow to read.
func (h *Host) MeasureStorage(ctx context.Context, cfg cluster.Config, dir string) (agentsetup.Storage, error) {
	return ask[agentsetup.Storage](ctx, h, methodStorage, storageParams{request: h.request(cfg), Dir: dir, Measure: true})
}

func serveStorage(_ context.Context, p storageParams, _ func(transport.Progress)) (any, error) {
	h, _ := p.Config.Host(p.Host)
	if p.Measure {
		return agentsetup.MeasureStorage(p.Dir, h.StatePath(), p.members())
	}
	return agentsetup.InspectStorage(p.Dir, h.StatePath(), p.members())
}
