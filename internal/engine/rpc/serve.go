package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Methods returns the read-only methods that a host serves.
func Methods(version string) transport.Methods {
	return transport.Methods{
		methodObserve: serveObserve(version),
		methodChanges: method(func(ctx context.Context, p changesParams, _ func(transport.Progress)) (any, error) {
			return local.Changes(ctx, p.Config, p.Host, p.Since), nil
		}),
		methodEvidence: method(serveEvidence),
		methodJournals: method(serveJournals),
		methodProbe:    method(serveProbe),

		methodCompareImage: method(serveCompareImage),
		methodDone:         method(serveDone),

		methodSurvey:          method(serveSurvey),
		methodKubelet:         method(serveKubelet),
		methodStoredNodes:     method(serveStoredNodes),
		methodStoredAPIs:      method(serveStoredAPIs),
		methodCertificates:    method(serveCertificates),
		methodValidity:        method(serveValidity),
		methodProbeAPI:        method(serveProbeAPI),
		methodService:         method(serveService),
		methodMembers:         method(serveMembers),
		methodDisks:           method(serveDisks),
		methodHash:            method(serveHash),
		methodBundle:          method(serveBundle),
		methodData:            method(serveData),
		methodTrace:           method(serveTrace),
		methodBuilds:          method(serveBuilds),
		methodDescribe:        method(serveDescribe),
		methodFetched:         method(serveFetched),
		methodCompareFiles:    method(serveCompareFiles),
		methodDowngrade:       method(serveDowngrade),
		methodInspectFetched:  method(serveInspectFetched),
		methodLocks:           method(serveLocks),
		methodDownload:        method(serveDownload),
		methodReplay:          method(serveReplay),
		methodSearchBucket:    method(serveSearchBucket),
		methodFindUploaded:    method(serveFindUploaded),
		methodExtract:         method(serveExtract),
		methodServerTokens:    method(serveServerTokens),
		methodDeleted:         method(serveDeleted),
		methodAudited:         method(serveAudited),
		methodTry:             method(serveTry),
		methodToken:           method(serveToken),
		methodHealer:          method(serveHealerStatus),
		methodGet:             method(serveGet),
		methodApplication:     method(serveApplication),
		methodQuarantine:      method(serveQuarantine),
		methodOpenQuarantine:  method(serveOpenQuarantine),
		methodLocalNodeStatus: method(serveLocalNodeStatus),
		methodReachable:       method(serveReachable),
		methodAudit:           method(serveAudit),
		methodAgent:           method(serveAgent),
		methodAgentService:    method(serveAgentService),
		methodStorage:         method(serveStorage),
		methodDrill:           method(serveDrill),
		methodKeys:            method(serveKeys),
		methodTrusted:         method(serveTrusted),
	}
}

// method adapts a function with typed parameters to a transport.Method.
func method[P any](f func(context.Context, P, func(transport.Progress)) (any, error)) transport.Method {
	return func(ctx context.Context, raw json.RawMessage, progress func(transport.Progress)) (any, error) {
		var p P
		if err := json.Unmarshal(raw, &p); err != nil {
			return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("decode parameters: %w", err)}
		}
		return f(ctx, p, progress)
	}
}

// Env decodes the action, and returns it with the environment that it runs in.
func (p ActionParams) Env() (execute.Env, action.Action, error) {
	a, err := action.Decode(p.Kind, p.Do)
	if err != nil {
		return execute.Env{}, nil, &transport.Failure{Code: transport.CodeBadRequest, Err: err}
	}
	h, err := p.host()
	if err != nil {
		return execute.Env{}, nil, err
	}
	return execute.Env{Config: p.Config.ForHost(p.Host), Host: p.Host, CaseDir: filepath.Join(h.StatePath(), "cases", p.Case)}, a, nil
}

func serveDone(ctx context.Context, p ActionParams, _ func(transport.Progress)) (any, error) {
	inventory.Release() // the planning is over, and not every plan has a quarantine
	env, a, err := p.Env()
	if err != nil {
		return nil, err
	}
	state, result, err := execute.Done(ctx, env, a)
	if err != nil {
		return nil, err
	}
	return doneResult{state, result}, nil
}

func serveProbe(ctx context.Context, p probeParams, _ func(transport.Progress)) (any, error) {
	m, ok := p.Config.Member(p.Member)
	if !ok || len(m.ClientURLs) == 0 {
		return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("member %q has no client URL in the configuration", p.Member)}
	}
	if p.Files {
		return ProbeAnswer{Files: cluster.From(datadir.QuickInspect(ctx, m.DataDir, m.WALDir))}, nil
	}
	if p.Start {
		return ProbeAnswer{Start: cluster.From(distro.NextStart(ctx, m))}, nil
	}
	if p.HashDB {
		h, err := datadir.HashKVOf(ctx, m.DB(), 0)
		return ProbeAnswer{Hash: cluster.From(cluster.HashKV{Revision: h.Revision, CompactRevision: h.CompactRevision, Hash: h.Hash}, err)}, nil
	}
	if p.Live {
		return ProbeAnswer{Live: etcd.Live(ctx, m, p.Config.ForHost(m.Host).Client, p.Config.Members...)}, nil
	}
	c, err := etcd.DialMember(ctx, m, p.Config.ForHost(m.Host).Client)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var a ProbeAnswer
	if p.HashAt > 0 {
		a.Hash = cluster.From(c.HashKV(ctx, p.HashAt))
	}
	if p.ContentAt > 0 {
		content, err := c.Content(ctx, p.ContentAt)
		a.Content, a.ContentCompacted = cluster.From(content, err), errors.Is(err, etcd.ErrCompacted)
	}
	if p.WatchFrom > 0 {
		state, _, err := c.WatchFrom(ctx, p.WatchFrom)
		a.Compacted = cluster.From(state == etcd.WatchCompacted, err)
	}
	return a, nil
}
