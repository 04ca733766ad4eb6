package execute

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// balancerCheckTimeout limits a check of the load balancer that does not wait for a change.
const balancerCheckTimeout = 5 * time.Second

// CheckService checks the nodes, endpoints and load balancer once, through this host's own API server.
// It changes nothing, and does not wait for them to recover.
func CheckService(ctx context.Context, env Env, w action.ServiceWanted) (action.Service, error) {
	c, err := env.api()
	if err != nil {
		return action.Service{}, err
	}
	defer c.Close()
	var s action.Service
	list, now, err := c.Nodes(ctx)
	s.Nodes = cluster.From(classifyNodes(list, w.Nodes, func(string) time.Time { return now.Add(-leaseDuration) }, w.Before), err)
	s.DeletedServers = deletedServers(env.Config, list, w.Nodes)
	s.Endpoints = cluster.From(checkEndpoints(ctx, c, w.APIServers))
	if w.Rebuilt {
		s.NotRestarted = env.notRestarted(ctx, s.Endpoints.Value.Others, w.Before)
	}
	if w.Balancer == "" {
		s.Balancer = cluster.Unknown[action.BalancerStatus]("no load balancer is configured")
		return s, nil
	}
	s.Balancer = cluster.From(env.checkBalancer(ctx, action.AwaitBalancer{URL: w.Balancer, APIServers: w.APIServers}, balancerCheckTimeout))
	return s, nil
}

// notRestarted returns those of the endpoints whose process is older than since. If its age is unknown,
// one that has the certificate of an expected API server is taken to be that server.
func (env Env) notRestarted(ctx context.Context, others []action.OtherEndpoint, since time.Time) (urls []string) {
	for _, e := range others {
		started, err := env.apiServerStartAt(ctx, e.URL)
		isOld, isStranger := err == nil && started.Before(since), err != nil && !e.HasKnownCertificate
		if isOld || isStranger {
			urls = append(urls, e.URL)
		}
	}
	return urls
}

func (env Env) apiServerStartAt(ctx context.Context, url string) (time.Time, error) {
	n, _ := env.Config.Node(env.Host)
	c, err := client.FromNode(n, url)
	if err != nil {
		return time.Time{}, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	metrics, err := c.GetText(ctx, "/metrics")
	_, value, _ := strings.Cut(metrics, "\nprocess_start_time_seconds ")
	value, _, _ = strings.Cut(value, "\n")
	seconds, parseErr := strconv.ParseFloat(value, 64)
	return time.Unix(int64(seconds), 0), cmp.Or(err, parseErr)
}
