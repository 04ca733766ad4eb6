package execute

import (
	"context"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// ServedCertificates is the result of AwaitCertificates: the certificate that each port serves.
type ServedCertificates struct {
	Ports []certs.Port `json:"ports"`
}

type awaitCertificates struct{ action.AwaitCertificates }

func (a awaitCertificates) done(ctx context.Context, env Env) (action.State, any, error) {
	shown, err := env.servedCertificates(ctx, a.Replaced)
	if err != nil {
		return action.No, nil, nil //nolint:nilerr // do waits and reports the error
	}
	return action.Yes, shown, nil
}

// reloadTimeout is how long components may take to load new certificates. Kubernetes components check
// for new files once a minute.
const reloadTimeout = 100 * time.Second

func (a awaitCertificates) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
