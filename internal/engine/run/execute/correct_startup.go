package execute

import (
	"context"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/distro"
)

// StartupCorrected is the result of CorrectStartup.
type StartupCorrected struct {
	// Files are the files that were changed. The originals are kept next to them.
	Files []string `json:"files"`
}

type correctStartup struct{ action.CorrectStartup }

// done checks that no startup file has --force-new-cluster. Restoring the original files is cheap, so
// that is always repeated.
func (a correctStartup) done(ctx context.Context, env Env) (action.State, any, error) {
	m, err := env.localMember(a.Member)
	if err != nil || a.Original != "" {
		return action.No, nil, err
	}
	forced, err := distro.Forced(ctx, m)
	switch {
	case err != nil:
		return action.Unsure, nil, err
	case len(forced) > 0:
		return action.No, nil, nil
	}
	return action.Yes, StartupCorrected{Files: []string{}}, nil
}

func (a correctStartup) do(ctx context.Context, env Env, _ Progress) (any, error) {
	m, err := env.localMember(a.Member)
	if err != nil {
		return nil, err
	}
	var files []string
	if a.Original != "" {
		files, err = operate.RestoreFiles(ctx, m, a.Original)
	} else {
		files, err = operate.RemoveForce(ctx, m, filepath.Base(env.CaseDir))
	}
	if err != nil {
		return nil, err
	}
	return StartupCorrected{Files: files}, nil
}
