package rpc

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/engine/verify/apiprobe"
	"github.com/salvor-project/salvor/internal/host/transport"
)

const (
	methodProof   = "proof"
	methodService = "service"
)

type proofParams struct {
	question
	apiprobe.Request
	// Asked is now by the asker's clock.
	Asked time.Time `json:"asked,omitzero"`
}

// byThisClock gives a time of the asker's clock by this machine's.
func byThisClock(t, asked time.Time) time.Time {
	if asked.IsZero() || t.IsZero() {
		return t
	}
	return t.Add(time.Since(asked))
}

// Proof asks the host's own API server whether it is the one from before.
func (h *Host) Proof(ctx context.Context, cfg cluster.Config, r apiprobe.Request) (apiprobe.Answer, error) {
	var a apiprobe.Answer
	err := h.call(ctx, methodProof, proofParams{h.question(cfg), r, time.Now()}, &a, nil)
	return a, err
}

func proofs(ctx context.Context, p proofParams, _ func(transport.Progress)) (any, error) {
	n, ok := p.Config.Node(p.Host)
	if !ok || n.API == "" {
		return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("host %s has no API server in the configuration", p.Host)}
	}
	p.Before = byThisClock(p.Before, p.Asked)
	return apiprobe.Ask(ctx, n, p.Request)
}

type serviceParams struct {
	question
	action.ServiceWanted
	Asked time.Time `json:"asked,omitzero"`
}

// Service asks how the control plane serves its clients, through the host's own API server.
func (h *Host) Service(ctx context.Context, cfg cluster.Config, w action.ServiceWanted) (action.Service, error) {
	var s action.Service
	err := h.call(ctx, methodService, serviceParams{h.question(cfg), w, time.Now()}, &s, nil)
	return s, err
}

func service(ctx context.Context, p serviceParams, _ func(transport.Progress)) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	p.Before = byThisClock(p.Before, p.Asked)
	return action.LookService(ctx, action.Env{Config: p.Config.On(p.Host), Host: p.Host}, p.ServiceWanted)
}
