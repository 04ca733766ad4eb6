package execute

import (
	"context"
	"encoding/json"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// Env is the environment that an action runs in.
type Env struct {
	Config cluster.Config
	// Host is the name of this host in Config.
	Host string
	// CaseDir is the case directory on this host.
	CaseDir string
}

// Progress receives the progress of a long action.
type Progress func(transport.Progress)

func (p Progress) count(done, total int64, unit transport.Unit) {
	p(transport.Progress{Done: done, Total: total, Unit: unit})
}

func (p Progress) bytes(done, total int64) { p.count(done, total, transport.Bytes) }

// Done checks whether an action has taken effect, without changing anything. With Yes, it returns as
// much of Do's result as can still be determined. With Unsure, it returns a note or an error.
func Done(ctx context.Context, env Env, a action.Action) (action.State, json.RawMessage, error) {
	e, err := executorOf(a)
	if err != nil {
		return action.Unsure, nil, err
	}
	state, result, err := e.done(ctx, env)
	if err != nil {
		return action.Unsure, nil, i18n.Errorf("check whether %s is done: %w", a.Kind(), err)
	}
	raw, err := encode(result)
	return state, raw, err
}

// Do performs an action and returns its result as JSON. It is idempotent, and progress may be nil.
// Do changes the host, so the caller must journal the step first.
func Do(ctx context.Context, by permit.Permit, env Env, a action.Action, progress Progress) (json.RawMessage, error) {
	if !by.Granted() {
		return nil, i18n.Errorf("actions can only be performed by a plan runner")
	}
	e, err := executorOf(a)
	if err != nil {
		return nil, err
	}
	if progress == nil {
		progress = func(transport.Progress) {}
	}
	if err := env.checkStart(ctx, a); err != nil {
		return nil, err
	}
	adopt := func() error { return nil }
	if a.Traits().WritesSetup {
		if err := env.checkNoUpgrade(); err != nil {
			return nil, err
		}
		adopt = setup.Host{Config: env.Config, Name: env.Host}.WatchOwnChanges()
	}
	result, err := e.do(ctx, env, progress)
	if err != nil {
		return nil, err
	}
	_ = adopt() // the record then only takes longer to follow, as it does for anyone else's change
	return encode(result)
}

// errTwoHosts is returned when a single host is asked to run CopyFiles or RestartWorkers.
var errTwoHosts = i18n.Errorf("this action involves two hosts, so the coordinator must run it")

// note is the result of an action that has nothing else to report. It appears only in the journal.
type note struct {
	Note string `json:"note"`
}

// unsureNote is the result that explains an Unsure state to the operator.
type unsureNote struct {
	Note     string    `json:"note"`
	NoteText i18n.Text `json:"noteText,omitzero"`
}

func unsuref(format string, args ...any) unsureNote {
	t := i18n.Textf(format, args...)
	return unsureNote{Note: t.String(), NoteText: t}
}

func encode(result any) (json.RawMessage, error) {
	if result == nil {
		return nil, nil
	}
	b, err := json.Marshal(result)
	if err != nil {
		return nil, i18n.Errorf("encode result: %w", err)
	}
	return b, nil
}

// member returns a configured member. If Salvor starts its process and no log file is configured, it
// gets one in the host's state directory.
func (env Env) member(name string) (cluster.Member, error) {
	m, ok := env.Config.Member(name)
	if !ok {
		return m, i18n.Errorf("member %s is not in the configuration", name)
	}
	if p := m.Run.Process; p != nil && p.Log == "" {
		h, _ := env.Config.Host(m.Host)
		own := *p
		own.Log = filepath.Join(h.StatePath(), "log", m.Name+".log")
		m.Run.Process = &own
	}
	return m, nil
}

// localMember returns a configured member, or an error if it is on another host.
func (env Env) localMember(name string) (cluster.Member, error) {
	m, err := env.member(name)
	if err == nil && m.Host != env.Host {
		return m, i18n.Errorf("member %s is on host %s, not on %s", name, m.Host, env.Host)
	}
	return m, err
}
