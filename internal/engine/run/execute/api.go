package execute

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
)

const (
	// apiTimeout is how long an API server may take to fill its caches from etcd and become ready.
	apiTimeout    = 120 * time.Second
	retryInterval = 200 * time.Millisecond
)

// api returns a client for this host's own API server.
func (env Env) api() (*client.Client, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	if !n.HasAPIAccess() {
		return nil, i18n.Errorf("salvor.yaml has no API server or no kubeconfig for host %s", env.Host)
	}
	return client.ForNode(n)
}

// retryAPI retries a call to this host's API server until it succeeds. If limit is 0, it tries once.
func (env Env) retryAPI(ctx context.Context, limit time.Duration, try func(context.Context, *client.Client) error) error {
	c, err := env.api()
	if err != nil {
		return err
	}
	defer c.Close()
	return retry(ctx, limit, func(ctx context.Context) error { return try(ctx, c) })
}

// APIReady is the result of AwaitAPI.
type APIReady struct {
	URL string `json:"url"`
	// Written is when the API server accepted the test write. It is absent if there was none.
	Written time.Time `json:"written,omitzero"`
	// Note explains why a ready API server rejected the test write.
	Note string `json:"note,omitempty"`
}

type awaitAPI struct{ action.AwaitAPI }

func (awaitAPI) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a awaitAPI) do(ctx context.Context, env Env, _ Progress) (result any, err error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	err = env.startWatch(string(cluster.RoleAPIServer), n.APIServer).During(ctx, func(ctx context.Context) (err error) {
		result, err = a.await(ctx, env, n)
		return err
	})
	return result, err
}

func (a awaitAPI) await(ctx context.Context, env Env, n cluster.Node) (any, error) {
	if n.API != "" && !n.HasAPIAccess() {
		return awaitAPIPort(ctx, n.API)
	}
	c, err := env.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	out := APIReady{URL: n.API}
	err = retry(ctx, apiTimeout+env.localLoadTime(), func(ctx context.Context) error {
		if err := c.Ready(ctx); err != nil {
			return err
		}
		if a.Canary == "" {
			return nil
		}
		err := c.Canary(ctx, "salvor-canary-"+strings.ToLower(a.Canary), time.Now().UTC().Format(time.RFC3339Nano))
		switch {
		case refusedByPolicy(err):
			out.Note = err.Error()
		case err != nil:
			return err
		default:
			out.Written, out.Note = time.Now().UTC(), ""
		}
		return nil
	})
	if err != nil {
		return nil, i18n.Errorf("wait for API server %s: %w", n.API, err)
	}
	return out, nil
}

// awaitAPIPort waits for a TLS handshake, which an API server completes only once it has reached etcd.
func awaitAPIPort(ctx context.Context, url string) (any, error) {
	err := retry(ctx, apiTimeout, func(ctx context.Context) error {
		_, err := certificateDigest(ctx, url)
		return err
	})
	if err != nil {
		return nil, i18n.Errorf("wait for API server %s: %w", url, err)
	}
	return APIReady{URL: url, Note: "only its port was checked, because the host has no credential"}, nil
}

// refusedByPolicy reports whether err comes from a working API server that rejects the write
// through authentication, authorization or admission. That is not a failure of the recovery: etcd
// has already accepted a write, and a webhook's pods may be waiting for the controller manager,
// which starts later.
func refusedByPolicy(err error) bool {
	var status *client.StatusError
	if !errors.As(err, &status) {
		return false
	}
	switch status.Code {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusBadRequest, http.StatusUnprocessableEntity:
		return true
	case http.StatusInternalServerError:
		return strings.Contains(status.Message, "webhook")
	}
	return false
}

// attemptTimeout limits a single attempt. It exceeds the 10s that a hanging webhook takes by default
// (admissionregistration.k8s.io/v1, timeoutSeconds).
const attemptTimeout = 15 * time.Second

// retry calls try until it succeeds or limit has passed, and then returns the last error.
func retry(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	err := wait.Retry(ctx, limit, retryInterval, func() error {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		return try(attempt)
	})
	if err != nil && ctx.Err() == nil {
		return i18n.Errorf("timed out after %s: %w", limit, err)
	}
	return err
}
