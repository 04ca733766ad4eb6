package execute

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

type issueCertificates struct{ action.IssueCertificates }

func (a issueCertificates) path(r certs.Renewal) string {
	return filepath.Join(a.To, certs.IssuedName(r.Path))
}

func (a issueCertificates) done(context.Context, Env) (action.State, any, error) {
	for _, r := range a.Files {
		b, err := os.ReadFile(a.path(r))
		if errors.Is(err, fs.ErrNotExist) {
			return action.No, nil, nil
		}
		if err == nil {
			_, err = certs.SplitPair(b)
		}
		if err != nil {
			return action.Unsure, nil, err
		}
	}
	return action.Yes, note{"the certificates are issued"}, nil
}

func (a issueCertificates) do(_ context.Context, _ Env, progress Progress) (any, error) {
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
