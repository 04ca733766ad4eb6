package standby

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// Gate keeps a host of the primary from starting its control plane after a standby has taken over. It
// changes nothing itself: the systemd units that are ordered after it just wait.
type Gate struct {
	// APIs are the standby's API servers, which accept the primary's Kubeconfig.
	APIs       []string
	Kubeconfig string
	// KubeSystemUID identifies the primary's data.
	KubeSystemUID string
	// Timeout is how long an unresponsive standby delays the start. It is limited so that the primary
	// can start while the standby is down.
	Timeout time.Duration
}

// Wait returns when the control plane may start, and passes the reason to report. Once the standby has
// been seen serving the primary's data, the gate opens only when the standby says it no longer does.
// If the kubeconfig is unusable or rejected, Wait fails. systemd then shows the failure and starts the
// other units anyway.
func (g Gate) Wait(ctx context.Context, report func(i18n.Text)) error {
	c, err := client.Open(g.Kubeconfig, "")
	if err != nil {
		return gateFailed(err)
	}
	c.Close()
	closed, end := false, time.Now().Add(g.Timeout)
	for range wait.Every(ctx, time.Second) {
		at, serves, err := g.ask(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && !serves:
			report(i18n.New("standby.gate-open", "The standby has not taken over, so the control plane on this host may start."))
			return nil
		case err == nil && !closed:
			closed = true
			report(i18n.New("standby.gate-shut",
				"The standby at %s is serving this cluster's data, so the control plane on this host is blocked from starting. To join this host to the standby, run `systemctl disable --now salvor-gate`.", at))
		case closed || time.Now().Before(end): // an API server that is still starting rejects all clients
		case isAuthError(err):
			return gateFailed(err)
		default:
			report(i18n.New("standby.gate-unsure", "The standby did not respond, so the control plane on this host is starting: %s", err))
			return nil
		}
	}
	return ctx.Err()
}

func gateFailed(err error) error {
	return i18n.WithHint(i18n.Errorf("the gate cannot query the standby, so this host's control plane is starting unprotected: %w", err),
		"if the standby has taken over, power off this host now; run `salvor cluster standby` at the standby's site to find out\n"+
			"otherwise set --kubeconfig to a file that the standby accepts, and run `systemctl restart salvor-gate`")
}

// isAuthError reports whether a server was reached but authentication failed in either direction.
func isAuthError(err error) bool {
	var untrusted *tls.CertificateVerificationError
	return client.HasStatus(err, http.StatusUnauthorized) || client.HasStatus(err, http.StatusForbidden) || errors.As(err, &untrusted)
}

// ask returns the first API server that responds, and whether it serves the primary's data.
func (g Gate) ask(ctx context.Context) (at string, serves bool, err error) {
	for _, at := range g.APIs {
		uid, failed := g.kubeSystemUID(ctx, at)
		if failed == nil {
			return at, uid == g.KubeSystemUID, nil
		}
		err = errors.Join(err, failed)
	}
	return "", false, err
}

func (g Gate) kubeSystemUID(ctx context.Context, api string) (uid string, err error) {
	c, err := client.Open(g.Kubeconfig, api)
	if err != nil {
		return "", err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if uid, err = c.WithoutRetries().SystemUID(ctx); err == nil && uid == "" {
		err = i18n.Errorf("%s is not a Kubernetes API server", api)
	}
	return uid, err
}

// Unit returns a systemd unit that delays the units in before until the gate opens.
func (g Gate) Unit(before []string) string {
	words := []string{"salvor", "standby", "gate", "--kubeconfig", g.Kubeconfig, "--kube-system-uid", g.KubeSystemUID}
	for _, at := range g.APIs {
		words = append(words, "--api", at)
	}
	for i, w := range words {
		words[i] = cmdline.Quote(w)
	}
	return `# Install as /etc/systemd/system/salvor-gate.service on each host of the primary that runs an
# API server, then run: systemctl enable salvor-gate
[Unit]
Description=Salvor: block the control plane after a standby has taken over
Wants=network-online.target
After=network-online.target
Before=` + strings.Join(before, " ") + `

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=` + strings.Join(words, " ") + `

[Install]
WantedBy=multi-user.target
`
}
