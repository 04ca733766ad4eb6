package local

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// checkClient reads and writes through the cluster's endpoint, as an administrator on this host would.
// The write is a dry run. The result is unknown if the failure says nothing about other clients.
func (h localHost) checkClient(ctx context.Context) cluster.Known[cluster.ClientCheck] {
	n, _ := h.cfg.Node(h.host)
	if !n.HasAPIAccess() {
		return cluster.Unknown[cluster.ClientCheck]("the host has no credential for the API")
	}
	ownAPI := n.API
	n.API = cmp.Or(h.cfg.Kubernetes.LoadBalancer, n.API)
	admin, _ := h.read(setup.AdminKubeconfig)
	access, err := kubeconfig.Read(setup.AdminKubeconfig, admin)
	isAdmin := err == nil && slices.Contains([]string{"admin.conf", "super-admin.conf"}, filepath.Base(n.Kubeconfig))
	if isAdmin {
		n.Kubeconfig, n.API = h.underRoot(setup.AdminKubeconfig), access.Server
	}
	var admins []*x509.Certificate
	if isAdmin {
		admins, _ = pki.ParsePEM(access.Client)
	}
	user := ""
	if len(admins) > 0 && slices.Contains(admins[0].Subject.Organization, cluster.KubeadmAdmins) {
		user = admins[0].Subject.CommonName
	}
	// The host's own API server shows whether the endpoint is at fault. kube-vip, for example, drops the
	// endpoint's address when admin.conf loses its permissions. It is asked meanwhile, because the endpoint may hang.
	own := n
	own.API = ownAPI
	direct := make(chan cluster.ClientCheck, 1)
	go func() { direct <- readAs(ctx, own, user) }()
	check := checkAs(ctx, n, isAdmin, user)
	if check.OK && (check.Value.Error == "" || check.Value.Unbound || len(check.Value.Webhooks) > 0) {
		return check
	}
	local := <-direct
	if local.Unbound {
		return cluster.Is(local)
	}
	check.Value.WorksLocally = check.OK && local.WorksLocally
	return check
}

// readAs only reads from n.API. boundUser is as in checkAs.
func readAs(ctx context.Context, n cluster.Node, boundUser string) cluster.ClientCheck {
	check := cluster.ClientCheck{URL: n.API, Kubeconfig: n.Kubeconfig}
	c, err := client.ForNode(n)
	if err != nil {
		return check
	}
	defer c.Close()
	var status *client.StatusError
	if err = c.WithoutRetries().TryRead(ctx); errors.As(err, &status) {
		check.Error, check.Unbound = status.Message, isUnbound(err, boundUser)
	}
	check.WorksLocally = err == nil
	return check
}

// isUnbound reports whether err is RBAC's rejection of boundUser.
func isUnbound(err error, boundUser string) bool {
	return boundUser != "" && client.HasStatus(err, http.StatusForbidden) && strings.Contains(err.Error(), boundUser)
}

// checkAs reads and writes through n.API. boundUser is the user in n's kubeconfig if it depends on kubeadm's
// binding for administrators, and otherwise empty.
func checkAs(ctx context.Context, n cluster.Node, isAdmin bool, boundUser string) cluster.Known[cluster.ClientCheck] {
	c, err := client.ForNode(n)
	if err != nil {
		return cluster.Unknown[cluster.ClientCheck]("%v", err)
	}
	defer c.Close()
	check, err := tryRequests(ctx, c.WithoutRetries())
	check.URL, check.Kubeconfig = n.API, n.Kubeconfig
	forbidden := client.HasStatus(err, http.StatusForbidden)
	timedOut := ctx.Err() != nil || client.HasStatus(err, http.StatusGatewayTimeout) || client.HasStatus(err, http.StatusTooManyRequests)
	if err != nil && len(check.Webhooks) == 0 && (timedOut || forbidden && !isAdmin) {
		return cluster.Unknown[cluster.ClientCheck]("%v", err)
	}
	check.Unbound = isUnbound(err, boundUser)
	return cluster.Is(check)
}

// tryRequests tries a ConfigMap, and a pod too if a webhook has no backend.
func tryRequests(ctx context.Context, c *client.Client) (check cluster.ClientCheck, err error) {
	var hooks []cluster.Webhook
	if err = c.TryRead(ctx); err == nil {
		hooks, _ = closedHooks(ctx, c) // the object facts report a failure
		err = c.TryWrite(ctx, slices.ContainsFunc(hooks, func(w cluster.Webhook) bool { return !w.BackendReady }))
	}
	if err == nil {
		return check, nil
	}
	var status *client.StatusError
	var request *url.Error
	switch check.Error = err.Error(); {
	case errors.As(err, &status):
		check.Error = strings.TrimPrefix(status.Message, "Internal error occurred: ")
	case errors.As(err, &request):
		check.Error = request.Err.Error()
	}
	named := cluster.NamesInLogLine(cluster.CauseWebhook, check.Error)
	if hangs := ctx.Err() != nil || client.HasStatus(err, http.StatusGatewayTimeout); hangs || len(named) > 0 {
		// A webhook with a backend that was merely too slow for this check still works for other clients.
		hangs = hangs || strings.Contains(check.Error, "deadline exceeded")
		check.Webhooks = slices.DeleteFunc(hooks, func(w cluster.Webhook) bool {
			if w.BackendReady {
				return hangs || !slices.Contains(named, w.Name)
			}
			return !slices.Contains(named, w.Name) && !slices.Contains(w.Intercepts, "everything") && !slices.Contains(w.Intercepts, "pods")
		})
	}
	check.Error = string(redact.Secrets([]byte(check.Error)))
	return check, err
}
