package rpc

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/appcheck"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/volumes"
)

const (
	methodGet         = "api.get"
	methodToken       = "api.token"
	methodApplication = "api.application"
	methodQuarantine  = "quarantine"
	methodOwn         = "outage.own"
	methodListen      = "outage.listen"
)

// about is a question with one subject.
type about[T any] struct {
	question
	Subject T `json:"subject"`
}

func ask[A, T any](ctx context.Context, h *Host, cfg cluster.Config, method string, subject T) (answer A, err error) {
	err = h.call(ctx, method, about[T]{h.question(cfg), subject}, &answer, nil)
	return answer, err
}

func (q question) api() (*kube.Client, error) {
	n, ok := q.Config.Node(q.Host)
	if !ok || n.API == "" || n.Kubeconfig == "" {
		return nil, &transport.Failure{Code: transport.CodeBadRequest, Err: i18n.Errorf("host %s has no API server with a kubeconfig in the configuration", q.Host)}
	}
	return kube.Open(n.Kubeconfig, n.API)
}

// API finds the host whose API server answers first.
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
				failed <- i18n.Errorf("%s: %w", n.Host, err)
				return
			}
			found <- h
		}()
	}
	err := i18n.Errorf("none of the %d API servers of salvor.yaml answers; `salvor diagnose` says why", len(servers))
	for range servers {
		select {
		case h := <-found:
			return h, nil
		case why := <-failed:
			err = errors.Join(err, why)
		}
	}
	return nil, err
}

// Get reads an object or a list through the host's API server; nil where there is none.
func (h *Host) Get(ctx context.Context, cfg cluster.Config, path string) (map[string]any, error) {
	return ask[map[string]any](ctx, h, cfg, methodGet, path)
}

func get(ctx context.Context, p about[string], _ func(transport.Progress)) (any, error) {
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

// Velero gives its newest backups; none where it is not installed.
func (f *Fleet) Velero(ctx context.Context) ([]volumes.VeleroBackup, error) {
	h, err := f.API(ctx)
	if err != nil {
		return nil, err
	}
	list, err := ask[struct{ Items []map[string]any }](ctx, h, f.Config, methodGet, volumes.BackupsPath)
	return volumes.Newest(list.Items), err
}

// Applications checks some, in their order.
func (f *Fleet) Applications(ctx context.Context, all []cluster.Application) (out []appcheck.Result, err error) {
	h, err := f.API(ctx)
	for i := 0; i < len(all) && err == nil; i++ {
		var r appcheck.Result
		r, err = ask[appcheck.Result](ctx, h, f.Config, methodApplication, all[i])
		out = append(out, r)
	}
	return out, err
}

func application(ctx context.Context, p about[cluster.Application], _ func(transport.Progress)) (any, error) {
	c, err := p.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return appcheck.Check(ctx, c, p.Subject), nil
}

// Quarantine has the host propose one for data that lies there.
func (h *Host) Quarantine(ctx context.Context, cfg cluster.Config, q quarantine.Question) (quarantine.Proposal, error) {
	return ask[quarantine.Proposal](ctx, h, cfg, methodQuarantine, q)
}

func propose(ctx context.Context, p about[quarantine.Question], _ func(transport.Progress)) (any, error) {
	n, _ := p.Config.Node(p.Host)
	return quarantine.Survey(ctx, p.Subject, n.API != "")
}

// Own asks a node's machine what runs there.
func (h *Host) Own(ctx context.Context, cfg cluster.Config, n cluster.Node) (nodehealth.Own, error) {
	return ask[nodehealth.Own](ctx, h, cfg, methodOwn, n)
}

func own(ctx context.Context, p about[cluster.Node], _ func(transport.Progress)) (any, error) {
	return nodehealth.Look(ctx, p.Config, p.Subject), nil
}

// Listen tells which addresses the host can connect to.
func (h *Host) Listen(ctx context.Context, cfg cluster.Config, addresses map[string]string) (map[string]bool, error) {
	return ask[map[string]bool](ctx, h, cfg, methodListen, addresses)
}

func listen(ctx context.Context, p about[map[string]string], _ func(transport.Progress)) (any, error) {
	return nodehealth.Listen(ctx, p.Subject), nil
}

// Token has an API server sign one that is good for an hour, and only for an audience.
// Nothing is stored by it.
func (f *Fleet) Token(ctx context.Context, audience string) (string, error) {
	h, err := f.API(ctx)
	if err != nil {
		return "", err
	}
	return ask[string](ctx, h, f.Config, methodToken, audience)
}

func token(ctx context.Context, p about[string], _ func(transport.Progress)) (any, error) {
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
