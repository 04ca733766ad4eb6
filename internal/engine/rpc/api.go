package rpc

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/appcheck"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/repair/volumes"
)

const (
	methodGet             = "api.get"
	methodToken           = "api.token"
	methodApplication     = "api.application"
	methodQuarantine      = "quarantine"
	methodOpenQuarantine  = "quarantine.open"
	methodLocalNodeStatus = "outage.own"
	methodReachable       = "outage.listen"
)

// subjectRequest is a request with a single parameter.
type subjectRequest[T any] struct {
	request
	Subject T `json:"subject"`
}

// callWith calls a method that takes a subjectRequest, and returns its result.
func callWith[A, T any](ctx context.Context, h *Host, cfg cluster.Config, method string, subject T) (A, error) {
	return ask[A](ctx, h, method, subjectRequest[T]{h.request(cfg), subject})
}

// api returns a client for the API server on the requested host.
func (q request) api() (*client.Client, error) {
	n, ok := q.Config.Node(q.Host)
	if !ok || !n.HasAPIAccess() {
		return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("host %s has no API server with a kubeconfig in the configuration", q.Host)}
	}
	return client.ForNode(n)
}

// WithHost prefixes an error with the name of its host, unless the transport has already done so.
func WithHost(name string, err error) error {
	if strings.HasPrefix(err.Error(), name+": ") {
		return err
	}
	return i18n.Errorf("%s: %w", name, err)
}

// API returns the first host whose API server responds, skipping the nodes named in except.
func (f *Fleet) API(ctx context.Context, except ...string) (*Host, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	servers := slices.DeleteFunc(f.Config.APIServers(), func(n cluster.Node) bool { return slices.Contains(except, n.NodeName()) })
	found, failed := make(chan *Host, len(servers)), make(chan error, len(servers))
	for _, n := range servers {
		go func() {
			h, err := f.Host(n.Host)
			if err == nil {
				_, err = h.Get(ctx, f.Config, "/api/v1/namespaces/kube-system")
			}
			if err != nil {
				failed <- WithHost(n.Host, err)
				return
			}
			found <- h
		}()
	}
	if len(servers) == 0 {
		return nil, i18n.WithHint(i18n.Errorf("salvor.yaml lists no API server"), "this command works through one: run `salvor setup init` on a cluster with Kubernetes")
	}
	err := i18n.Errorf("none of the %d API {server|servers} in salvor.yaml responds; run `salvor diagnose` to find out why", len(servers))
	for range servers {
		select {
		case h := <-found:
			return h, nil
		case why := <-failed:
			if m := f.Config.Managed; m != nil {
				return nil, i18n.WithHint(i18n.Errorf("cannot use the API at %s: %w", m.Server, why), "run `salvor diagnose` to find out what is wrong")
			}
			err = errors.Join(err, why)
		}
	}
	return nil, err
}

// Get reads an object or a list through the host's API server. It returns nil if it does not exist.
func (h *Host) Get(ctx context.Context, cfg cluster.Config, path string) (map[string]any, error) {
	return callWith[map[string]any](ctx, h, cfg, methodGet, path)
}

func serveGet(ctx context.Context, p subjectRequest[string], _ func(transport.Progress)) (any, error) {
	c, err := p.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	o, _, err := c.Object(ctx, p.Subject)
	return o, err
}

// Velero returns the newest Velero backups, or none if Velero is not installed.
func (f *Fleet) Velero(ctx context.Context) ([]volumes.VeleroBackup, error) {
	h, err := f.API(ctx)
	if err != nil {
		return nil, err
	}
	list, err := callWith[struct{ Items []map[string]any }](ctx, h, f.Config, methodGet, volumes.BackupsPath)
	return volumes.Newest(list.Items), err
}

// Applications runs the checks of the given applications, in order.
func (f *Fleet) Applications(ctx context.Context, all []cluster.Application) (out []appcheck.Result, err error) {
	h, err := f.API(ctx)
	for i := 0; i < len(all) && err == nil; i++ {
		var r appcheck.Result
		r, err = callWith[appcheck.Result](ctx, h, f.Config, methodApplication, all[i])
		out = append(out, r)
	}
	return out, err
}

func serveApplication(ctx context.Context, p subjectRequest[cluster.Application], _ func(transport.Progress)) (any, error) {
	c, err := p.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return appcheck.Check(ctx, c, p.Subject), nil
}

// OpenQuarantine asks the host's API server which quarantine waves have not been lifted.
func (h *Host) OpenQuarantine(ctx context.Context, cfg cluster.Config) ([]string, error) {
	return ask[[]string](ctx, h, methodOpenQuarantine, h.request(cfg))
}

func serveOpenQuarantine(ctx context.Context, q request, _ func(transport.Progress)) (any, error) {
	c, err := q.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.OpenQuarantine(ctx)
}

// LocalNodeStatus asks a node's host what is running on it.
func (h *Host) LocalNodeStatus(ctx context.Context, cfg cluster.Config, n cluster.Node) (nodehealth.HostFacts, error) {
	return callWith[nodehealth.HostFacts](ctx, h, cfg, methodLocalNodeStatus, n)
}

func serveLocalNodeStatus(ctx context.Context, p subjectRequest[cluster.Node], _ func(transport.Progress)) (any, error) {
	return nodehealth.Observe(ctx, p.Config, p.Subject), nil
}

// Reachable reports which of the addresses the host can connect to.
func (h *Host) Reachable(ctx context.Context, cfg cluster.Config, addresses map[string]string) (map[string]bool, error) {
	return callWith[map[string]bool](ctx, h, cfg, methodReachable, addresses)
}

func serveReachable(ctx context.Context, p subjectRequest[map[string]string], _ func(transport.Progress)) (any, error) {
	return nodehealth.Probe(ctx, p.Subject), nil
}

// Token requests a service account token that is valid for one hour and only for audience. Nothing
// is stored in the cluster.
func (f *Fleet) Token(ctx context.Context, audience string) (string, error) {
	h, err := f.API(ctx)
	if err != nil {
		return "", err
	}
	return callWith[string](ctx, h, f.Config, methodToken, audience)
}

func serveToken(ctx context.Context, p subjectRequest[string], _ func(transport.Progress)) (any, error) {
	c, err := p.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var answer struct{ Status struct{ Token string } }
	_, err = c.Do(ctx, http.MethodPost, "/api/v1/namespaces/kube-system/serviceaccounts/default/token",
		map[string]any{"spec": map[string]any{"audiences": []string{p.Subject}, "expirationSeconds": 3600}}, &answer)
	return answer.Status.Token, err
}
