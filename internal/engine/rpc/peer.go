package rpc

import (
	"context"
	"encoding/json"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

const methodHealer = "heal.status"

// Healers returns the status of the healer on every host.
func (f *Fleet) Healers(ctx context.Context) map[string]cluster.Known[heal.Status] {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return askEach[heal.Status](ctx, f.hosts, f.Config, methodHealer)
}

func serveHealerStatus(_ context.Context, q request, _ func(transport.Progress)) (any, error) {
	h, err := q.host()
	if err != nil {
		return nil, err
	}
	return heal.StoreOf(h).Status()
}

// ForPeers returns the subset of methods that a host serves to the healers of other hosts. They use
// the host's own configuration and ignore the one in the request, because a configuration names files
// to read and commands to run. runMethod is the name of the method that runs actions.
func ForPeers(all transport.Methods, runMethod string, cfg cluster.Config, me string) transport.Methods {
	allowed := transport.Methods{}
	for _, name := range []string{methodObserve, methodChanges, methodProbe, methodCertificates, methodValidity, methodService, methodProbeAPI, methodHealer, methodDone, runMethod} {
		allowed[name] = func(ctx context.Context, raw json.RawMessage, progress func(transport.Progress)) (any, error) {
			raw, err := withOwnConfig(raw, cfg, me)
			if err == nil && (name == runMethod || name == methodDone) {
				err = checkPeerAction(raw, name == runMethod)
			}
			if err != nil {
				return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: err}
			}
			return all[name](ctx, raw, progress)
		}
	}
	return allowed
}

// AgentMethods returns the read-only methods that an agent serves to the other agents. As in ForPeers,
// they ignore the configuration in the request. They use the one that current returns.
func AgentMethods(version string, current func() cluster.Config) transport.Methods {
	all, allowed := Methods(version), transport.Methods{}
	for _, name := range []string{methodObserve, methodChanges, methodProbe, methodCertificates, methodValidity,
		methodMembers, methodDisks, methodHash, methodBundle, methodData, methodTrace, methodBuilds, methodDescribe, methodOpenQuarantine, methodStorage} {
		allowed[name] = func(ctx context.Context, raw json.RawMessage, progress func(transport.Progress)) (any, error) {
			raw, err := agentRequest(raw, current())
			if err != nil {
				return nil, err
			}
			return all[name](ctx, raw, progress)
		}
	}
	allowed[methodAgentService] = func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
		return agentsetup.Service{Running: true, Version: version}, nil
	}
	return allowed
}

// AgentSources returns the streams that an agent serves to the other agents.
func AgentSources(cfg cluster.Config) transport.Sources {
	all, allowed := Sources(), transport.Sources{}
	for _, name := range []string{snapshotSource, salvageSource} {
		allowed[name] = func(ctx context.Context, raw json.RawMessage, w io.Writer) (any, error) {
			raw, err := agentRequest(raw, cfg)
			if err != nil {
				return nil, err
			}
			return all[name](ctx, raw, w)
		}
	}
	return allowed
}

// agentRequest returns another agent's request with the local configuration. It rejects a WAL dir, and a
// directory that is no vault target. These are the only paths among the parameters of AgentMethods and AgentSources.
func agentRequest(raw json.RawMessage, cfg cluster.Config) (json.RawMessage, error) {
	var p struct{ WAL, Dir string }
	raw, err := withOwnConfig(raw, cfg, cfg.LocalHost().Name)
	if err == nil {
		err = json.Unmarshal(raw, &p)
	}
	isTarget := cfg.Vault != nil && slices.ContainsFunc(cfg.Vault.Targets, func(t cluster.VaultTarget) bool { return t.Dir == p.Dir })
	foreignPath := p.WAL != "" || p.Dir != "" && !isTarget
	if err == nil && foreignPath {
		err = i18n.Errorf("this operation needs SSH")
	}
	if err != nil {
		return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: err}
	}
	return raw, nil
}

// withOwnConfig replaces the configuration and host name in a request with the local ones.
func withOwnConfig(raw json.RawMessage, cfg cluster.Config, me string) (json.RawMessage, error) {
	var given map[string]json.RawMessage
	if err := json.Unmarshal(raw, &given); err != nil {
		return nil, err
	}
	own := map[string]any{"config": cfg, "host": me}
	for key, value := range given { // encoding/json matches field names case-insensitively
		if !strings.EqualFold(key, "config") && !strings.EqualFold(key, "host") {
			own[key] = value
		}
	}
	return json.Marshal(own)
}

// checkPeerAction returns an error unless a peer may request the action. acts is true if the action
// is to be run, and false if only its state is queried.
func checkPeerAction(raw json.RawMessage, acts bool) error {
	p, err := transport.Params[ActionParams](raw)
	if err != nil {
		return err
	}
	env, a, err := p.Env()
	if err != nil {
		return err
	}
	save, saves := a.(action.SaveSnapshot)
	// A peer must not be able to write outside the case directory.
	badPath := !filepath.IsLocal(p.Case) || saves && save.Out != filepath.Join(env.CaseDir, "before.db")
	// A peer may check whether a component is enabled, but may not enable it.
	onlyQueries := !acts && a.Kind() == action.KindEnableComponent
	if badPath || !action.AllowedForPeers(a, p.Config.Heal.May) && !onlyQueries {
		return i18n.Errorf("%s does not accept this %s action from a healer", p.Host, a.Kind())
	}
	return nil
}
