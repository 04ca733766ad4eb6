package action

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// KindAwaitCertificates names AwaitCertificates.
const KindAwaitCertificates Kind = "await-certificates"

// AwaitCertificates waits until every port of the step's host shows a valid certificate,
// the one that lies on disk, and no program works with a former one.
type AwaitCertificates struct{}

// Kind implements Action.
func (AwaitCertificates) Kind() Kind { return KindAwaitCertificates }

// Risk implements Action.
func (AwaitCertificates) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitCertificates) Traits() Traits { return Traits{Spare: Dispensable, Lasts: true} }

// Text implements Action.
func (AwaitCertificates) Text() i18n.Text { return i18n.New("action.await-certificates") }

// Shown is the result of AwaitCertificates: what each port shows.
type Shown struct {
	Ports []certs.Port `json:"ports"`
}

func (AwaitCertificates) done(ctx context.Context, env Env) (State, any, error) {
	shown, err := env.shown(ctx)
	if err != nil {
		return No, nil, nil //nolint:nilerr // waiting is what do is for
	}
	return Yes, shown, nil
}

// shownLimit is how long programs may take: those of Kubernetes look once a minute for
// new files.
const shownLimit = 100 * time.Second

func (AwaitCertificates) do(ctx context.Context, env Env, _ Progress) (any, error) {
	var out Shown
	err := until(ctx, shownLimit, func(ctx context.Context) (err error) {
		out, err = env.shown(ctx)
		return err
	})
	if err != nil {
		return nil, i18n.Errorf("await certificates: %w", err)
	}
	return out, nil
}

func (env Env) shown(ctx context.Context) (Shown, error) {
	list := certs.Read(ctx, env.Config, env.Host, "")
	for _, p := range list.Ports {
		if s := list.State(p.Certificate, 0); s == pki.Expired || s == pki.NotYetValid {
			return Shown{}, i18n.Errorf("%s shows a certificate that is not valid at %s", p.Program, p.URL)
		}
	}
	if former := list.Restart(); len(former) > 0 {
		return Shown{}, errors.New(strings.Join(former, ", ") + " still works with a former certificate")
	}
	return Shown{list.Ports}, nil
}
