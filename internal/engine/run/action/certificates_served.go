package action

import (
	"context"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// KindAwaitCertificates is the Kind of AwaitCertificates.
const KindAwaitCertificates Kind = "await-certificates"

// AwaitCertificates waits until every port on the step's host serves the valid certificate that is on
// disk, and no component still uses an old one.
type AwaitCertificates struct {
	// Replaced are the SHA-256 digests of certificates that a restart must have replaced, in the files
	// that a distribution issues and on the ports.
	Replaced []string `json:"replaced,omitempty"`
}

// Kind implements Action.
func (AwaitCertificates) Kind() Kind { return KindAwaitCertificates }

// Risk implements Action.
func (AwaitCertificates) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitCertificates) Traits() Traits { return Traits{Optional: AlwaysOptional, Persists: true} }

// Text implements Action.
func (AwaitCertificates) Text() i18n.Text {
	return i18n.New("action.await-certificates", "Wait until every port serves its new certificate")
}

// ServedCertificates is the result of AwaitCertificates: the certificate that each port serves.
type ServedCertificates struct {
	Ports []certs.Port `json:"ports"`
}

func (a AwaitCertificates) done(ctx context.Context, env Env) (State, any, error) {
	shown, err := env.servedCertificates(ctx, a.Replaced)
	if err != nil {
		return No, nil, nil //nolint:nilerr // do waits and reports the error
	}
	return Yes, shown, nil
}

// reloadTimeout is how long components may take to load new certificates. Kubernetes components check
// for new files once a minute.
const reloadTimeout = 100 * time.Second

func (a AwaitCertificates) do(ctx context.Context, env Env, _ Progress) (any, error) {
	var out ServedCertificates
	err := retry(ctx, reloadTimeout, func(ctx context.Context) (err error) {
		out, err = env.servedCertificates(ctx, a.Replaced)
		return err
	})
	if err != nil {
		return nil, i18n.Errorf("wait for certificates: %w", err)
	}
	return out, nil
}

// servedCertificates returns what this host's ports serve, or an error if any of it is invalid or old.
func (env Env) servedCertificates(ctx context.Context, replaced []string) (ServedCertificates, error) {
	list := certs.Read(ctx, env.Config, env.Host, "")
	for _, p := range list.Ports {
		if s := list.State(p.Certificate, 0); s == pki.Expired || s == pki.NotYetValid {
			return ServedCertificates{}, i18n.Errorf("%s serves an expired or not yet valid certificate at %s", p.Program, p.URL)
		}
	}
	if outdated := append(list.ProgramsToRestart(), list.StillUsing(replaced)...); len(outdated) > 0 {
		return ServedCertificates{}, i18n.Errorf("still using an old certificate: %s", strings.Join(outdated, ", "))
	}
	return ServedCertificates{list.Ports}, nil
}
