package action

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// KindIssueCertificates is the Kind of IssueCertificates.
const KindIssueCertificates Kind = "issue-certificates"

// IssueCertificates issues certificates and keys for another host that lacks the CA key. It writes
// them to a directory that only root can read, and a later step copies them from there.
type IssueCertificates struct {
	// For is the host that the certificates are for.
	For   string          `json:"for"`
	Files []certs.Renewal `json:"files"`
	// To is the directory that they are written to.
	To string `json:"to"`
}

// Kind implements Action.
func (IssueCertificates) Kind() Kind { return KindIssueCertificates }

// Risk implements Action.
func (IssueCertificates) Risk() Risk { return RiskNone }

// Traits implements Action.
func (IssueCertificates) Traits() Traits { return Traits{Optional: OptionalWithQuorum} }

// Text implements Action.
func (a IssueCertificates) Text() i18n.Text {
	return i18n.New("action.issue-certificates",
		"Sign %d new {certificate|certificates} for %s, which has no CA key", len(a.Files), a.For)
}

func (a IssueCertificates) path(r certs.Renewal) string {
	return filepath.Join(a.To, certs.IssuedName(r.Path))
}

func (a IssueCertificates) done(context.Context, Env) (State, any, error) {
	for _, r := range a.Files {
		b, err := os.ReadFile(a.path(r))
		if errors.Is(err, fs.ErrNotExist) {
			return No, nil, nil
		}
		if err == nil {
			_, err = certs.SplitPair(b)
		}
		if err != nil {
			return Unsure, nil, err
		}
	}
	return Yes, note{"the certificates are issued"}, nil
}

func (a IssueCertificates) do(_ context.Context, _ Env, progress Progress) (any, error) {
	if err := durable.MakeDir(a.To); err != nil {
		return nil, err
	}
	for i, r := range a.Files {
		issued, err := exists(a.path(r))
		if err != nil {
			return nil, err
		}
		if issued {
			continue
		}
		p, err := r.Issue(time.Now())
		if err != nil {
			return nil, err
		}
		if err := durable.WriteFile(a.path(r), append(p.Cert, p.Key...), 0o600); err != nil {
			return nil, err
		}
		progress.count(int64(i+1), int64(len(a.Files)), "files")
	}
	return note{"the certificates are issued"}, nil
}
