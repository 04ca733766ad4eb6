package action

import (
	"context"
	"encoding/json"
	"path/filepath"
	"reflect"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
)

// Action is what one step does. It knows how that is done; its fields are plain data,
// which a plan holds as JSON.
type Action interface {
	// Kind is the action's stable name, also in JSON.
	Kind() Kind
	// Risk grades what it takes to undo the action.
	Risk() Risk
	// Traits are what its order, a resume and a run without some machines go by.
	Traits() Traits
	// Text describes the action for people.
	Text() i18n.Text

	// done looks whether the action has happened, and changes nothing.
	done(context.Context, Env) (State, any, error)
	// do makes it happen; repeating it is harmless.
	do(context.Context, Env, Progress) (any, error)
}

// all has one of every action.
func all() []Action {
	return []Action{
		StopMember{}, StartMember{}, CorrectStartup{}, SetAside{}, PutInPlace{}, Discard{},
		Salvage{}, CheckImage{}, SaveSnapshot{}, CopyFiles{}, BuildMember{},
		RemoveMember{}, AddLearner{}, PromoteLearner{}, Compact{}, Defragment{}, DisarmAlarm{}, AwaitQuorum{}, Canary{},
		PutFiles{}, TakeFilesBack{}, StopKubelet{}, StartKubelet{},
		RenewCertificates{}, IssueCertificates{}, ReturnCertificates{}, AwaitCertificates{}, RestartComponent{},
		DisableComponent{}, EnableComponent{}, RestartKubelet{}, AwaitAPI{}, AwaitNodes{}, AwaitBalancer{},
		MakeObjects{}, TakeObjectsBack{}, EditObjects{}, AwaitField{},
		AwaitQuarantine{}, RecordPods{}, StartCanary{}, WalkCanary{}, EndCanary{}, AwaitNotReady{}, RunHook{}, ProveIdle{}, ReleaseNode{},
		ReplaceFiles{}, RestartPods{},
		UpdateMember{}, ReaddressFiles{}, RestoreAddresses{}, ReaddressObjects{},
		Cordon{}, Halt{}, HaltPods{}, SwitchOff{}, SwitchOn{}, AwaitBoot{}, Wake{}, AwaitPods{}, SetPool{}, SwitchServer{},
	}
}

// Each gives one of every action, without its data: for who describes them all.
func Each() []Action { return all() }

// Kind names an action.
type Kind string

// Risk grades an action by what it takes to undo it.
type Risk string

// The risks, in rising order.
const (
	// RiskNone changes nothing that a cluster uses.
	RiskNone Risk = "none"
	// RiskLow is undone by its opposite: start, stop, rename back.
	RiskLow Risk = "low"
	// RiskHigh changes a living cluster's membership or data and cannot be
	// undone by Salvor.
	RiskHigh Risk = "high"
)

// State tells whether an action has been carried out.
type State string

// The states.
const (
	// No: Do has to be called.
	No State = "no"
	// Yes: there is nothing left to do.
	Yes State = "yes"
	// Unsure: what was found fits neither; a person has to look. The error or
	// the note in the result says at what.
	Unsure State = "unsure"
)

// Env is what an action needs to know of its surroundings.
type Env struct {
	Config cluster.Config
	// Host is the name of this machine in Config.
	Host string
	// CaseDir is the case's folder on this machine.
	CaseDir string
}

// Progress is told how far a long action is; unit is "bytes" or "entries".
type Progress func(done, total int64, unit string)

func (p Progress) bytes(done, total int64) { p(done, total, "bytes") }

// Decode reads an action's data by its kind.
func Decode(kind Kind, data []byte) (Action, error) {
	for _, a := range all() {
		if a.Kind() != kind {
			continue
		}
		v := reflect.New(reflect.TypeOf(a))
		if err := json.Unmarshal(data, v.Interface()); err != nil {
			return nil, i18n.Errorf("read action %s: %w", kind, err)
		}
		a, ok := v.Elem().Interface().(Action)
		if !ok {
			break
		}
		return a, nil
	}
	return nil, i18n.Errorf("action %q is not known to this version of salvor", kind)
}

// Done looks whether an action has happened, without changing anything. With
// Yes comes the result that Do would have given, as far as it can still be
// known; with Unsure a note, or the error that stood in the way.
func Done(ctx context.Context, env Env, a Action) (State, json.RawMessage, error) {
	state, result, err := a.done(ctx, env)
	if err != nil {
		return Unsure, nil, i18n.Errorf("look whether %s is done: %w", a.Kind(), err)
	}
	raw, err := encode(result)
	return state, raw, err
}

// Do carries an action out and gives its result as JSON. Repeating it is
// harmless. progress may be nil. DANGER: it changes the machine; the step has to be
// journaled before.
func Do(ctx context.Context, by permit.Permit, env Env, a Action, progress Progress) (json.RawMessage, error) {
	if !by.Given() {
		return nil, i18n.Errorf("only a run carries actions out")
	}
	if progress == nil {
		progress = func(int64, int64, string) {}
	}
	result, err := a.do(ctx, env, progress)
	if err != nil {
		return nil, err
	}
	return encode(result)
}

// errTwoHosts is the answer of a host that is asked to do what takes two.
var errTwoHosts = i18n.Errorf("copy files: two machines take part in it, so that the coordinator does it, not one of them")

// note is the result of an action that had nothing, or nothing more, to do.
type note struct {
	Note string `json:"note"`
}

func encode(result any) (json.RawMessage, error) {
	if result == nil {
		return nil, nil
	}
	b, err := json.Marshal(result)
	if err != nil {
		return nil, i18n.Errorf("write result: %w", err)
	}
	return b, nil
}

// member finds a configured member. One that Salvor starts and that names no
// log gets one below the host's state folder.
func (env Env) member(name string) (cluster.Member, error) {
	m, ok := env.Config.Member(name)
	if !ok {
		return m, i18n.Errorf("member %s is not in the configuration", name)
	}
	if p := m.Run.Process; p != nil && p.Log == "" {
		h, _ := env.Config.Host(m.Host)
		own := *p
		own.Log = filepath.Join(h.State(), "log", m.Name+".log")
		m.Run.Process = &own
	}
	return m, nil
}

// here finds a configured member of this host.
func (env Env) here(name string) (cluster.Member, error) {
	m, err := env.member(name)
	if err == nil && m.Host != env.Host {
		return m, i18n.Errorf("member %s lives on host %s, this is %s", name, m.Host, env.Host)
	}
	return m, err
}
