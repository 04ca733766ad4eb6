package action

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/host/startup"
)

// Mended is the result of CorrectStartup.
type Mended struct {
	// Files were changed; those from before are kept beside them.
	Files []string `json:"files"`
}

// KindCorrectStartup names CorrectStartup.
const KindCorrectStartup Kind = "mend-start"

// CorrectStartup takes out of the files from which a member is started what does harm
// at its next start: --force-new-cluster. The files from before are kept.
type CorrectStartup struct {
	Member string `json:"member"`
	// Files are those that were found to say so.
	Files []string `json:"files"`
	// Original is a case of which the files return, instead.
	Original string `json:"original,omitempty"`
}

// Kind implements Action.
func (CorrectStartup) Kind() Kind { return KindCorrectStartup }

// Risk implements Action.
func (CorrectStartup) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a CorrectStartup) Traits() Traits {
	return Traits{Spare: NeededForQuorum, Once: member(a.Member), Partly: true}
}

// Text implements Action.
func (a CorrectStartup) Text() i18n.Text {
	if a.Original != "" {
		return i18n.New("action.mend-start-undone", a.Member, strings.Join(a.Files, ", "))
	}
	return i18n.New("action.mend-start", a.Member, strings.Join(a.Files, ", "))
}

// done: nothing that starts the member has --force-new-cluster any more. What
// returns to an earlier case is cheap to repeat.
func (a CorrectStartup) done(ctx context.Context, env Env) (State, any, error) {
	m, err := env.here(a.Member)
	if err != nil || a.Original != "" {
		return No, nil, err
	}
	s, err := startup.Next(ctx, m)
	switch {
	case err != nil:
		return Unsure, nil, err
	case len(s.Forced) > 0:
		return No, nil, nil
	}
	return Yes, Mended{Files: []string{}}, nil
}

func (a CorrectStartup) do(ctx context.Context, env Env, _ Progress) (any, error) {
	m, err := env.here(a.Member)
	if err != nil {
		return nil, err
	}
	var files []string
	if a.Original != "" {
		files, err = operate.ReturnFiles(ctx, m, a.Original)
	} else {
		files, err = operate.RemoveForce(ctx, m, filepath.Base(env.CaseDir))
	}
	if err != nil {
		return nil, err
	}
	return Mended{Files: files}, nil
}
