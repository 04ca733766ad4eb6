package action

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/distro"
)

// StartupCorrected is the result of CorrectStartup.
type StartupCorrected struct {
	// Files are the files that were changed. The originals are kept next to them.
	Files []string `json:"files"`
}

// KindCorrectStartup is the Kind of CorrectStartup.
const KindCorrectStartup Kind = "mend-start"

// CorrectStartup removes --force-new-cluster from a member's startup files, because the flag would
// remove all other members at the next start. The original files are kept.
type CorrectStartup struct {
	Member string `json:"member"`
	// Files are the files in which the flag was found.
	Files []string `json:"files"`
	// Original, if set, is a case whose original files are restored instead.
	Original string `json:"original,omitempty"`
	// Reset is true for an embedded member, whose server has the flag --cluster-reset instead.
	Reset bool `json:"reset,omitempty"`
}

// Kind implements Action.
func (CorrectStartup) Kind() Kind { return KindCorrectStartup }

// Risk implements Action.
func (CorrectStartup) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a CorrectStartup) Traits() Traits {
	return Traits{Optional: OptionalWithQuorum, OnceStopped: memberProcess(a.Member), NonAtomic: true, WritesSetup: true}
}

// Text implements Action.
func (a CorrectStartup) Text() i18n.Text {
	if a.Original != "" {
		return i18n.New("action.mend-start-undone",
			"Restore %[2]s, which starts %[1]s, including --force-new-cluster", a.Member, strings.Join(a.Files, ", "))
	}
	if a.Reset {
		return i18n.New("action.mend-reset", "Remove cluster-reset from the settings of %s (%s)", a.Member, strings.Join(a.Files, ", "))
	}
	return i18n.New("action.mend-start",
		"Remove --force-new-cluster from %[2]s; otherwise %[1]s would remove all other members the next time it starts",
		a.Member, strings.Join(a.Files, ", "))
}

// done checks that no startup file has --force-new-cluster. Restoring the original files is cheap, so
// that is always repeated.
func (a CorrectStartup) done(ctx context.Context, env Env) (State, any, error) {
	m, err := env.localMember(a.Member)
	if err != nil || a.Original != "" {
		return No, nil, err
	}
	forced, err := distro.Forced(ctx, m)
	switch {
	case err != nil:
		return Unsure, nil, err
	case len(forced) > 0:
		return No, nil, nil
	}
	return Yes, StartupCorrected{Files: []string{}}, nil
}

func (a CorrectStartup) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
