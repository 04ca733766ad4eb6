package execute

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
)

const (
	// nodesTimeout is how long nodes may take to become Ready. A kubelet renews its lease every 10s,
	// and reports its status a few seconds after a restart.
	nodesTimeout = 120 * time.Second
	// A node that has been NotReady for longDownAge was already down before the recovery. It is still
	// waited for, but only for longDownTimeout.
	longDownAge     = 2 * time.Minute
	longDownTimeout = 30 * time.Second
	// leaseDuration is the maximum age of a node lease (KubeletConfiguration,
	// nodeLeaseDurationSeconds).
	leaseDuration = 40 * time.Second
)

// NodesReady is the result of AwaitNodes.
type NodesReady struct {
	Nodes     []string `json:"nodes"`
	Endpoints []string `json:"endpoints"`
	// Unready lists the nodes that were already not Ready before the recovery, each with the reason.
	Unready []string `json:"unready,omitempty"`
}

type awaitNodes struct{ action.AwaitNodes }

func (awaitNodes) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a awaitNodes) do(ctx context.Context, env Env, progress Progress) (any, error) {
	c, err := env.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var out NodesReady
	var begin time.Time // on the API server's clock
	local, apiStart := time.Now(), env.apiServerStart()
	err = retry(ctx, nodesTimeout, func(ctx context.Context) error {
		list, now, err := c.Nodes(ctx)
		if err != nil {
			return err
		}
		if begin.IsZero() {
			begin = now
		}
		readiness := classifyNodes(list, a.Nodes, a.renewedSince(begin, apiStart), begin.Add(-longDownAge))
		out.Nodes, out.Unready = readiness.Ready, readiness.Before
		// Nodes that were down before get a short time to come back, unless all are required.
		waitForOld := len(readiness.Before) > 0 && (a.All || time.Since(local) < longDownTimeout)
		if len(readiness.Missing) > 0 || waitForOld {
			progress.count(int64(len(readiness.Ready)), int64(len(a.Nodes)), "nodes")
			return i18n.Join(slices.Concat(readiness.MissingText, readiness.BeforeText), "; ").Err()
		}
		e, err := checkEndpoints(ctx, c, a.URLs)
		if err != nil {
			return err
		}
		out.Endpoints = e.Addresses
		if len(a.URLs) == 0 && len(e.Addresses) != a.APIServers {
			return i18n.Errorf("the service \"kubernetes\" has the endpoints %s, but there are %d API {server|servers}", strings.Join(e.Addresses, ", "), a.APIServers)
		}
		return endpointsError(e)
	})
	if err != nil {
		return nil, i18n.Errorf("wait for nodes: %w", err)
	}
	return out, nil
}

// renewedSince returns a function that says how recent a node's lease must be.
func (a awaitNodes) renewedSince(begin, apiStart time.Time) func(node string) time.Time {
	return func(node string) time.Time {
		if slices.Contains(a.RestartedEarly, node) && begin.Sub(apiStart) < leaseDuration {
			return apiStart
		}
		now := begin.Add(-time.Second) // the API server's time has a resolution of one second
		if started := a.KubeletStarts[node]; started.After(apiStart) && started.Before(now) && now.Sub(started) < leaseDuration {
			return started
		}
		return now
	}
}

// apiServerStart returns when this host's API server was started, or the zero time if that is unknown.
func (env Env) apiServerStart() time.Time {
	c, err := env.component(cluster.RoleAPIServer)
	if err != nil {
		return time.Time{}
	}
	p, _ := c.Process() // p is empty after an error
	return p.Since
}

// classifyNodes sorts the wanted nodes by status. A node is ready if it is Ready and has renewed
// its lease after renewedSince. One that is unknown to the cluster, or became NotReady earlier than
// downBefore, is not blamed on the recovery, unless no node is ready at all.
func classifyNodes(list []client.Node, want []string, renewedSince func(node string) time.Time, downBefore time.Time) action.NodeReadiness {
	byName := map[string]client.Node{}
	for _, n := range list {
		byName[n.Name] = n
	}
	var readiness action.NodeReadiness
	for _, name := range want {
		n, ok := byName[name]
		switch {
		case !ok:
			readiness.BeforeText = append(readiness.BeforeText, i18n.Textf("%s is not a node of this cluster", name))
		case !n.Ready && !n.Changed.IsZero() && n.Changed.Before(downBefore):
			readiness.BeforeText = append(readiness.BeforeText, i18n.Textf("%s has not been Ready since %s (%s)", name, n.Changed.UTC().Format(time.RFC3339), n.Why))
		case !n.Ready:
			readiness.MissingText = append(readiness.MissingText, i18n.Textf("%s is not Ready (%s)", name, n.Why))
		case n.Renewed.Before(renewedSince(name)):
			readiness.MissingText = append(readiness.MissingText, i18n.Textf("%s has not renewed its lease since %s", name, n.Renewed.UTC().Format(time.RFC3339)))
		default:
			readiness.Ready = append(readiness.Ready, name)
		}
	}
	if len(readiness.Ready) == 0 {
		readiness.MissingText, readiness.BeforeText = append(readiness.MissingText, readiness.BeforeText...), nil
	}
	readiness.Before, readiness.Missing = i18n.Strings(readiness.BeforeText), i18n.Strings(readiness.MissingText)
	return readiness
}

func endpointsError(e action.EndpointStatus) error {
	switch {
	case len(e.Missing) > 0:
		return i18n.Errorf("the service \"kubernetes\" has the endpoints %s, but none for %s", strings.Join(e.Addresses, ", "), strings.Join(e.Missing, ", "))
	case len(e.Stale) > 0:
		return i18n.Errorf("the service \"kubernetes\" has endpoints that do not respond: %s", strings.Join(e.Stale, ", "))
	}
	return nil
}

// checkEndpoints compares the endpoints of the "kubernetes" Service with the API servers at urls. An
// API server that advertises a different address is recognized by its certificate. An additional
// endpoint is not an error as long as it responds.
func checkEndpoints(ctx context.Context, c *client.Client, urls []string) (action.EndpointStatus, error) {
	found, err := c.Endpoints(ctx)
	if err != nil {
		return action.EndpointStatus{}, err
	}
	var e action.EndpointStatus
	targets := slices.Clone(urls) // followed by the endpoints
	for _, f := range found {
		host, _, err := net.SplitHostPort(f)
		if err != nil {
			host = f
		}
		e.Addresses = append(e.Addresses, host)
		targets = append(targets, "https://"+f)
	}
	digests := wait.Parallel(targets, func(target string) string { // "" for one that does not respond
		digest, _ := certificateDigest(ctx, target)
		return digest
	})
	if err := ctx.Err(); err != nil {
		return e, err
	}
	endpointDigests := digests[len(urls):]
	for i, raw := range urls {
		u, err := url.Parse(raw)
		sameAddress := err == nil && slices.Contains(e.Addresses, u.Hostname())
		sameCertificate := digests[i] != "" && slices.Contains(endpointDigests, digests[i])
		if !sameAddress && !sameCertificate {
			e.Missing = append(e.Missing, raw)
		}
	}
	for i, digest := range endpointDigests {
		if digest == "" {
			e.Stale = append(e.Stale, found[i])
		} else if target := targets[len(urls)+i]; !slices.Contains(urls, target) {
			e.Others = append(e.Others, action.OtherEndpoint{URL: target, HasKnownCertificate: slices.Contains(digests[:len(urls)], digest)})
		}
	}
	return e, nil
}
