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
	"github.com/salvor-project/salvor/internal/kube"
)

// Gate keeps a machine of the first control plane from starting beside a standby that has taken over.
// It changes nothing: what is ordered after it waits.
type Gate struct {
	// APIs are the standby's API servers, which accept the first one's Kubeconfig.
	APIs       []string
	Kubeconfig string
	// KubeSystemUID tells the first one's data.
	KubeSystemUID string
	// Patience is how long a standby that does not answer holds the start up. Longer, and the
	// first one could not start without it.
	Patience time.Duration
}

// Wait returns when the control plane may start, and says why. Once the standby was seen to serve,
// only its own word opens the gate. A gate that cannot ask, or whose credentials are refused,
// fails: systemd shows that, and starts the rest.
func (g Gate) Wait(ctx context.Context, tell func(i18n.Text)) error {
	c, err := kube.Open(g.Kubeconfig, "")
	if err != nil {
		return blind(err)
	}
	c.Close()
	for shut, end := false, time.Now().Add(g.Patience); ; {
		at, serves, err := g.ask(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && !serves:
			tell(i18n.New("standby.gate-open"))
			return nil
		case err == nil && !shut:
			shut = true
			tell(i18n.New("standby.gate-shut", at))
		case shut || time.Now().Before(end): // an API server that begins refuses everybody
		case refuses(err):
			return blind(err)
		default:
			tell(i18n.New("standby.gate-unsure", err))
			return nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

func blind(err error) error {
	return i18n.WithHint(i18n.Errorf("the gate protects nothing, and this machine's control plane starts: %w", err),
		"if the standby has taken over, switch this machine off now: `salvor standby` tells, at the standby's site\n"+
			"else give --kubeconfig a file that the standby accepts, and `systemctl restart salvor-gate`")
}

// refuses tells that a server was reached, and that it and this machine do not trust each other.
func refuses(err error) bool {
	var untrusted *tls.CertificateVerificationError
	return kube.Answered(err, http.StatusUnauthorized) || kube.Answered(err, http.StatusForbidden) || errors.As(err, &untrusted)
}

// ask gives the word of the first API server that has one.
func (g Gate) ask(ctx context.Context) (at string, serves bool, err error) {
	for _, at := range g.APIs {
		uid, failed := g.whose(ctx, at)
		if failed == nil {
			return at, uid == g.KubeSystemUID, nil
		}
		err = errors.Join(err, failed)
	}
	return "", false, err
}

func (g Gate) whose(ctx context.Context, api string) (uid string, err error) {
	c, err := kube.Open(g.Kubeconfig, api)
	if err != nil {
		return "", err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var namespace struct{ Metadata struct{ UID string } }
	if _, err = c.Do(ctx, http.MethodGet, "/api/v1/namespaces/kube-system", nil, &namespace); err == nil && namespace.Metadata.UID == "" {
		err = i18n.Errorf("%s is no API server", api)
	}
	return namespace.Metadata.UID, err
}

// Unit is the text of the systemd unit that holds some others back until the gate is open.
func (g Gate) Unit(before []string) string {
	words := []string{"salvor", "standby", "gate", "--kubeconfig", g.Kubeconfig, "--kube-system-uid", g.KubeSystemUID}
	for _, at := range g.APIs {
		words = append(words, "--api", at)
	}
	for i, w := range words {
		words[i] = cmdline.Quote(w)
	}
	return `# /etc/systemd/system/salvor-gate.service, on each machine of the first control plane that has an
# API server. Then: systemctl enable salvor-gate
[Unit]
Description=Salvor: no start beside a standby that has taken over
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
