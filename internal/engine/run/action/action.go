package action

import (
	"context"
	"encoding/json"
	"path/filepath"
	"reflect"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// Action is the operation that one step performs. Its fields are plain data, which a plan stores as
// JSON. They are part of the plan's ID, so their JSON form must not change.
type Action interface {
	// Kind is the action's stable name, also in JSON.
	Kind() Kind
	// Risk classifies how hard the action is to undo.
	Risk() Risk
	// Traits describes the action for the code that orders, resumes and skips steps.
	Traits() Traits
	// Text describes the action for people.
	Text() i18n.Text

	// done checks whether the action has taken effect. It changes nothing. It always returns No for
	// most waits and tests, because an earlier result says nothing about the present.
	done(context.Context, Env) (State, any, error)
	// do performs the action. It is idempotent.
	do(context.Context, Env, Progress) (any, error)
}

// Each returns the zero value of every action type.
func Each() []Action {
	return []Action{
		StopMember{}, StartMember{}, CorrectStartup{}, SetAside{}, PutInPlace{}, Discard{},
		Salvage{}, CheckImage{}, SaveSnapshot{}, CopyFiles{}, BuildMember{}, CheckHash{}, RestartWorkers{}, RewriteDB{}, SaveOpenFiles{},
		RemoveMember{}, AddLearner{}, PromoteLearner{}, Compact{}, Defragment{}, DisarmAlarm{}, AwaitQuorum{}, Canary{},
		ExportToken{}, CheckToken{}, PrepareServer{}, RestoreServerFiles{}, ResetRegistration{}, KeepNode{},
		PutFiles{}, TakeFilesBack{}, StopKubelet{}, StartKubelet{},
		RenewCertificates{}, IssueCertificates{}, ReturnCertificates{}, AwaitCertificates{}, RestartComponent{},
		SetCertificatesAside{}, PutCertificatesBack{}, RenewServingSecret{},
		DisableComponent{}, EnableComponent{}, RestartKubelet{}, AwaitAPI{}, AwaitNodes{}, AwaitBalancer{},
		MakeObjects{}, TakeObjectsBack{}, MakeListedObjects{}, RemoveListedObjects{}, EditObjects{}, AwaitField{}, CreateVolume{},
		RebindClaims{}, AwaitWorkloads{},
		AwaitQuarantine{}, RecordPods{}, StartCanary{}, WalkCanary{}, EndCanary{}, AwaitNotReady{}, RunHook{}, ProveIdle{}, ReleaseNode{},
		EditFiles{}, RunCommand{}, RestartUnit{}, AwaitProgram{},
		DowngradeFiles{}, UndoDowngrade{}, PullImage{},
		ReplaceFiles{}, RestartPods{},
		UpdateMember{}, ReaddressFiles{}, RestoreAddresses{}, ReaddressObjects{},
		Cordon{}, Halt{}, HaltPods{}, SwitchOff{}, SwitchOn{}, AwaitBoot{}, Wake{}, AwaitPods{}, SetPool{}, SwitchServer{},
		InstallAgent{}, RemoveAgent{}, EraseKeys{}, StartAgent{}, StopAgent{}, CheckAgent{}, DeployAgent{}, UndeployAgent{},
	}
}

// Kind is the stable name of an action type.
type Kind string

// Risk classifies an action by how hard it is to undo.
type Risk string

// The risks, in increasing order.
const (
	// RiskNone changes nothing that a cluster uses.
	RiskNone Risk = "none"
	// RiskLow can be undone by the opposite action, such as a start, a stop or a rename.
	RiskLow Risk = "low"
	// RiskHigh cannot be undone by Salvor, such as a change to a live cluster's membership or data.
	RiskHigh Risk = "high"
)

// Text returns the display name of the risk.
func (r Risk) Text() i18n.Text {
	switch r {
	case RiskNone:
		return i18n.Textf("no risk")
	case RiskLow:
		return i18n.Textf("can be undone")
	case RiskHigh:
		return i18n.Textf("cannot be undone")
	}
	return i18n.Verbatim(string(r))
}

// State says whether an action has taken effect.
type State string

// The states.
const (
	// No means that Do must be called.
	No State = "no"
	// Yes means that there is nothing left to do.
	Yes State = "yes"
	// Unsure means that the host's state matches neither, so the operator has to inspect it. The
	// error, or the note in the result, has the details.
	Unsure State = "unsure"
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

// Decode decodes the JSON of an action of the given kind.
func Decode(kind Kind, data []byte) (Action, error) {
	for _, a := range Each() {
		if a.Kind() != kind {
			continue
		}
		v := reflect.New(reflect.TypeOf(a))
		if err := json.Unmarshal(data, v.Interface()); err != nil {
			return nil, i18n.Errorf("decode action %s: %w", kind, err)
		}
		return v.Elem().Interface().(Action), nil
	}
	return nil, i18n.Errorf("this version of Salvor does not support action %q", kind)
}

// Done checks whether an action has taken effect, without changing anything. With Yes, it returns as
// much of Do's result as can still be determined. With Unsure, it returns a note or an error.
func Done(ctx context.Context, env Env, a Action) (State, json.RawMessage, error) {
	state, result, err := a.done(ctx, env)
	if err != nil {
		return Unsure, nil, i18n.Errorf("check whether %s is done: %w", a.Kind(), err)
	}
	raw, err := encode(result)
	return state, raw, err
}

// Do performs an action and returns its result as JSON. It is idempotent, and progress may be nil.
// Do changes the host, so the caller must journal the step first.
func Do(ctx context.Context, by permit.Permit, env Env, a Action, progress Progress) (json.RawMessage, error) {
	if !by.Granted() {
		return nil, i18n.Errorf("actions can only be performed by a plan runner")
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
	result, err := a.do(ctx, env, progress)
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
