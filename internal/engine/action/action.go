package action

import (
	"encoding/json"
	"reflect"

	"github.com/salvor-project/salvor/internal/base/i18n"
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
}

// Each returns the zero value of every action type. Package run/execute refuses any other.
func Each() []Action {
	return []Action{
		StopMember{}, StartMember{}, CorrectStartup{}, SetAside{}, PutInPlace{}, Discard{},
		Salvage{}, CheckImage{}, SaveSnapshot{}, CopyFiles{}, BuildMember{}, CheckHash{}, RestartWorkers{}, RewriteDB{}, SaveOpenFiles{},
		RemoveMember{}, AddLearner{}, PromoteLearner{}, Compact{}, Defragment{}, DisarmAlarm{}, AwaitQuorum{}, Canary{},
		ExportToken{}, CheckToken{}, PrepareServer{}, RestoreServerFiles{}, ResetRegistration{}, KeepNode{},
		PutFiles{}, TakeFilesBack{}, StopKubelet{}, StartKubelet{},
		RenewCertificates{}, IssueCertificates{}, ReturnCertificates{}, AwaitCertificates{}, RestartComponent{},
		SetCertificatesAside{}, PutCertificatesBack{}, RenewServingSecret{},
		DisableComponent{}, EnableComponent{}, RestartKubelet{}, AwaitAPI{}, ReleaseLeases{}, AwaitNodes{}, AwaitBalancer{},
		MakeObjects{}, TakeObjectsBack{}, MakeListedObjects{}, RemoveListedObjects{}, EditObjects{}, AwaitField{}, CreateVolume{},
		RebindClaims{}, AwaitWorkloads{},
		AwaitQuarantine{}, RecordPods{}, StartCanary{}, WalkCanary{}, EndCanary{}, AwaitNotReady{}, RunHook{}, ProveIdle{}, ReleaseNode{},
		EditFiles{}, RunCommand{}, RestartUnit{}, AwaitProgram{}, AwaitLink{},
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
	// No means that the action must be performed.
	No State = "no"
	// Yes means that there is nothing left to do.
	Yes State = "yes"
	// Unsure means that the host's state matches neither, so the operator has to inspect it. The
	// error, or the note in the result, has the details.
	Unsure State = "unsure"
)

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
