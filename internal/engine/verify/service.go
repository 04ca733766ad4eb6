package verify

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// service checks the nodes, endpoints and load balancer, through the first API server that is ready.
// Problems that existed before the recovery began do not count.
func (v verifier) service(ctx context.Context, all []apiResult) []casefile.Check {
	if len(all) == 0 {
		return nil
	}
	balancer := v.Plan.Config.Kubernetes.LoadBalancer
	s, err := v.observeService(ctx, all, balancer)
	if err != nil {
		out := []casefile.Check{unknown("nodes", err), unknown("endpoints", err)}
		if balancer != "" {
			out = append(out, unknown("load-balancer", err))
		}
		return out
	}
	out := []casefile.Check{nodesCheck(s), endpointsCheck(s)}
	if balancer != "" {
		out = append(out, balancerCheck(s, balancer))
	}
	return out
}

func (v verifier) observeService(ctx context.Context, all []apiResult, balancer string) (s action.Service, err error) {
	i := slices.IndexFunc(all, func(j apiResult) bool { return j.isReady() })
	if i < 0 {
		return s, i18n.Errorf("no API server is ready")
	}
	host := all[i].node.Host
	h, err := v.Fleet.Host(host)
	if err == nil {
		s, err = h.Service(ctx, v.Plan.Config, action.ServiceWanted{Nodes: v.Plan.Expect.Nodes, APIServers: v.Plan.Expect.APIServers,
			Balancer: balancer, Before: v.began(), Rebuilt: v.Plan.Expect.BuiltBy != ""})
	}
	if err != nil {
		return s, about(host, err).Err()
	}
	return s, nil
}

// began returns when the first run began.
func (v verifier) began() time.Time {
	var first time.Time
	for _, e := range v.Journal {
		if e.Event == casefile.EventBegan && (first.IsZero() || e.At.Before(first)) {
			first = e.At
		}
	}
	return first
}

// nodesCheck checks that all nodes are Ready and renew their leases, except those that did not
// before.
func nodesCheck(s action.Service) casefile.Check {
	nodes, known := s.Nodes.Get()
	switch {
	case !known:
		return unknown("nodes", s.Nodes.Explain())
	case len(s.DeletedServers) > 0:
		return failed("nodes", "verify.nodes-deleted",
			"These servers' Nodes are being deleted, which will remove their etcd members: %s. Run `salvor recover` again.",
			strings.Join(s.DeletedServers, ", "))
	case len(nodes.Missing) > 0:
		return failed("nodes", "verify.nodes-missing",
			"Some nodes have not come back: %s. Check `journalctl -u kubelet` on them.",
			i18n.Join(i18n.RecordedAll(nodes.Missing, nodes.MissingText), "; "))
	case len(nodes.Before) > 0:
		return passed("nodes", verdict.Lookup("API", &s, "nodes"), "verify.nodes-before",
			"Ready and renewing their leases: %s. These problems existed before the recovery: %s.",
			strings.Join(nodes.Ready, ", "), i18n.Join(i18n.RecordedAll(nodes.Before, nodes.BeforeText), "; "))
	}
	return passed("nodes", verdict.Lookup("API", &s, "nodes"), "verify.nodes", "All nodes are Ready and renew their leases: %s.", strings.Join(nodes.Ready, ", "))
}

// endpointsCheck checks that the endpoints of the service "kubernetes" are exactly the API servers.
func endpointsCheck(s action.Service) casefile.Check {
	e, known := s.Endpoints.Get()
	switch {
	case !known:
		return unknown("endpoints", s.Endpoints.Explain())
	case len(s.NotRestarted) > 0:
		return casefile.Check{Name: "endpoints", Result: casefile.Failed,
			Text: i18n.Textf("the API server at %s was not restarted, so it may serve the old data: restart it, with its controller manager and scheduler", strings.Join(s.NotRestarted, ", "))}
	case len(e.Missing) > 0:
		return failed("endpoints", "verify.endpoints-missing",
			"The Service \"kubernetes\" is missing the endpoint %s (it has %s), so pods cannot use that API server.",
			strings.Join(e.Missing, ", "), strings.Join(e.Addresses, ", "))
	case len(e.Stale) > 0:
		return failed("endpoints", "verify.endpoints-stale",
			"The Service \"kubernetes\" has endpoints that do not respond: %s. Connections to them fail. API servers remove stale endpoints within seconds, unless --endpoint-reconciler-type disables that.",
			strings.Join(e.Stale, ", "))
	}
	return passed("endpoints", verdict.Lookup("API", &s, "endpoints"), "verify.endpoints",
		"The endpoints of the Service \"kubernetes\" are exactly the API servers: %s.", strings.Join(e.Addresses, ", "))
}

// balancerCheck checks that the API is ready behind the load balancer.
func balancerCheck(s action.Service, url string) casefile.Check {
	b, known := s.Balancer.Get()
	switch {
	case !known:
		return failed("load-balancer", "verify.balancer-not-ready",
			"The API is not ready behind the load balancer %s: %s.", url, s.Balancer.Explain())
	case b.SharedCertificate:
		return passed("load-balancer", verdict.Lookup("API", &s, "balancer"), "verify.balancer-shared",
			"The API is ready behind the load balancer %s. The servers share one certificate, so Salvor cannot tell which of them it reaches.", url)
	case b.EndsTLS && b.Seen < b.Of:
		return passed("load-balancer", verdict.Lookup("API", &s, "balancer"), "verify.balancer-ends-tls",
			"The API is ready behind the load balancer %s. It terminates TLS, so Salvor cannot tell which API servers it reaches.", url)
	case b.Floating && b.Seen < b.Of:
		return passed("load-balancer", verdict.Lookup("API", &s, "balancer"), "verify.balancer-floating",
			"The API is ready at %s. That is a virtual IP, which leads to one API server at a time.", url)
	case b.Seen < b.Of:
		return passed("load-balancer", verdict.Lookup("API", &s, "balancer"), "verify.balancer-some",
			"The API is ready behind the load balancer %s, but requests from this host reached only %d of %d API {server|servers}. The load balancer may pin each client to one server, or consider the others down.",
			url, b.Seen, b.Of)
	}
	return passed("load-balancer", verdict.Lookup("API", &s, "balancer"), "verify.balancer", "The load balancer %s reaches {2:|all }%d API {server|servers}.", url, b.Of)
}

// coveredByChecks reports whether the other checks show that a step's goal was reached although the
// step did not complete. That applies only to steps that wait for something, or that help it along.
func (v verifier) coveredByChecks(s plan.Step, last map[plan.StepID]casefile.Event, checks []casefile.Check) bool {
	allPassed := func(names ...string) bool {
		for _, name := range names {
			if !slices.ContainsFunc(checks, func(c casefile.Check) bool { return c.Name == name && c.Result.Passed() }) {
				return false
			}
		}
		return true
	}
	switch s.Action.Kind() {
	case action.KindAwaitAPI:
		// Another API server has accepted the test write, even if this one did not.
		return allPassed("api-ready") && slices.ContainsFunc(v.Plan.Steps, func(x plan.Step) bool {
			return x.Action.Kind() == action.KindAwaitAPI && last[x.ID] == casefile.EventDone
		})
	case action.KindAwaitNodes:
		return allPassed("nodes", "endpoints")
	case action.KindReleaseLeases:
		return true // they expire by themselves
	case action.KindAwaitBalancer:
		return allPassed("load-balancer")
	case action.KindRestartKubelet:
		a, _ := s.Action.(action.RestartKubelet)
		if a.OnlyIfPodsStuck {
			return allPassed("pods")
		}
		return allPassed("nodes") && !a.EndsBypass // a node is also Ready without the load balancer
	default:
		return false
	}
}
