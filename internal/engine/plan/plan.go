package plan

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
)

// Plan is an ordered set of steps that repairs a diagnosed failure or carries out a task.
type Plan struct {
	// ID is a hash of all other fields, so the plan that runs is the one that was reviewed.
	ID string `json:"id"`
	// Basis is the fingerprint of the diagnosis that the plan was built from or, for a rollback or
	// cleanup, the ID of the original plan.
	Basis string `json:"basis"`
	// Case is the name of the plan's case.
	Case     string            `json:"case"`
	Scenario diagnose.Scenario `json:"scenario"`
	// Task identifies a plan that does not recover etcd. It is absent for a recovery.
	Task Task `json:"task,omitempty"`
	// Undoes names the case that this plan rolls back or cleans up.
	Undoes string `json:"undoes,omitempty"`
	// Source is the candidate that provides the data.
	Source selection.Candidate `json:"source"`
	// Loss is the data that running the plan will lose.
	Loss selection.Loss `json:"loss"`
	// Earlier lists the unfinished cases that this plan supersedes, oldest first.
	Earlier []Attempt `json:"earlier,omitempty"`
	// UncheckedPods explains why the plan may terminate running pods that Loss does not list.
	UncheckedPods i18n.Text `json:"uncheckedPods,omitzero"`
	// Downgrade is present if the plan returns the control plane to the version of a backup.
	Downgrade *Downgrade `json:"downgrade,omitempty"`
	// Config is the configuration of the control plane when the plan was built.
	Config cluster.Config `json:"config"`
	Steps  []Step         `json:"steps"`
	// Reverts has the differences in the objects whose changes a repair undoes.
	Reverts []cluster.SetupChange `json:"reverts,omitempty"`
	// Expect describes the state that verification requires afterwards.
	Expect Expect `json:"expect"`
	// Warnings are what the operator must know before approving the plan.
	Warnings []i18n.Text `json:"warnings,omitempty"`
}

// Step is one action on one host.
type Step struct {
	ID StepID `json:"id"`
	// Host is where the action runs.
	Host   string        `json:"host"`
	Action action.Action `json:"-"`
	Needs  []StepID      `json:"needs,omitempty"`
	// Optional is true if the run continues when the step fails. Verification then reports what is
	// missing. Steps that start members may fail only as long as a quorum remains.
	Optional bool         `json:"spare,omitempty"`
	Why      []rules.Code `json:"why,omitempty"`
}

// StepID identifies a step within a plan, for example "set-aside@cp-2".
type StepID string

func stepID(kind action.Kind, subject string) StepID { return StepID(string(kind) + "@" + subject) }

// Kind returns the kind of the step's action, for readers of a journal, which stores only the ID.
func (id StepID) Kind() action.Kind {
	kind, _, _ := strings.Cut(string(id), "@")
	return action.Kind(kind)
}

// Expect is the state that verification compares the result with.
type Expect struct {
	// Members are the names of the voters that the cluster must have.
	Members []string `json:"members"`
	// Serving are the members that served before a repair, and so must also serve after its rollback.
	Serving []string `json:"serving,omitempty"`
	// ClusterID is the expected etcd cluster ID. It is 0 for a rebuild; see BuiltBy.
	ClusterID cluster.ID `json:"clusterID"`
	// BuiltBy is the step whose result has the ID of the rebuilt cluster. It is absent if the
	// cluster keeps its ID.
	BuiltBy StepID `json:"builtBy,omitempty"`
	// MinRevision is the lowest acceptable revision, usually the highest one that was ever observed.
	MinRevision int64 `json:"minRevision"`
	// ContentFrom is the step whose result has the content fingerprint or the hash of the source. It is absent
	// if the source is the live quorum.
	ContentFrom StepID `json:"contentFrom,omitempty"`
	// WatchRefusedFrom is a revision from which a watch must fail as compacted. It is absent if
	// existing watches may continue.
	WatchRefusedFrom int64 `json:"watchRefusedFrom,omitempty"`
	// APIServers are the URLs of the API servers that must be ready, and Nodes are the nodes that
	// must be Ready. Both are absent for etcd without Kubernetes.
	APIServers []string `json:"apiServers,omitempty"`
	Nodes      []string `json:"nodes,omitempty"`
	// Excused are the pods that need not be ready, because a quarantine suspends them.
	Excused []string `json:"excused,omitempty"`
	// Checks are the checks that make up the verdict, in order.
	Checks []Check `json:"checks,omitempty"`
}

// Choices holds the operator's decisions, and the inputs that a pure function cannot generate.
type Choices struct {
	// Case is the name of the case directory.
	Case string
	// Token is a new random cluster token, used if the cluster is rebuilt.
	Token string
	// Source is the ID of the candidate that the operator chose. If it is empty, the one that the
	// diagnosis recommends is used.
	Source string
	// SourceTime is when the data was saved, if Source is a copy that Salvor has just made.
	SourceTime time.Time
	// Rewind requests a restore to the earlier state in Source, even though the data is intact.
	Rewind bool
	// Downgrade requests the version of a backup, and Setups has what that changes on each host.
	Downgrade *Downgrade
	Setups    []hostfiles.Downgrade
	// Takeover is set if this is a standby and Source is the primary's data.
	Takeover *Takeover
	// Bump is added to the source's revision when a cluster is rebuilt. 0 means DefaultBump.
	Bump int64
	// Rebuild selects how the members get their data.
	Rebuild Rebuild
	// Quarantine describes what to suspend if the cluster is rebuilt.
	Quarantine quarantine.Proposal
	// LateWorkers has the workers that are first contacted once the API is back.
	LateWorkers action.RestartWorkers
	// UnlistedAPIServers prevent a rebuild.
	UnlistedAPIServers []UnlistedAPIServer
	// Repair allows a TaskRepair. Unattended plans never change a node's setup.
	Repair bool
	// Earlier has the last known versions of the objects that DeletedObjects names.
	Earlier []EarlierObject
	// Undo is needed if the diagnosis blames changes to objects.
	Undo ObjectUndo
	// NoCanary omits the canary pods after a restore.
	NoCanary bool
	// Attempts are the unfinished cases that a recovery supersedes.
	Attempts []Attempt
	// Rollback is the rollback that has brought the outage back, if any.
	Rollback Attempt
	// Overtaken is true for the cleanup of a case if the cluster has gone on without its data.
	Overtaken bool
	// FoundNoData is true for the cleanup of a case if every data dir that it replaced was absent or empty.
	FoundNoData bool
	// Current is the state in which a rollback finds the cluster.
	Current Current
	// Warnings are added to the plan's own.
	Warnings []i18n.Text
}

// DefaultBump is added to the revision of a rebuilt cluster, so that no client has seen a higher one.
// etcd's documentation recommends one billion.
const DefaultBump = 1_000_000_000

func (p Plan) withID() (Plan, error) {
	p.ID = ""
	b, err := json.Marshal(p)
	if err != nil {
		return Plan{}, i18n.Errorf("compute plan ID: %w", err)
	}
	if b, err = withoutRenderedText(b); err != nil {
		return Plan{}, i18n.Errorf("compute plan ID: %w", err)
	}
	sum := sha256.Sum256(b)
	p.ID = hex.EncodeToString(sum[:8])
	return p, nil
}

// withoutRenderedText removes the English rendering of each message from a JSON document, and keeps
// its key and arguments. A plan therefore keeps its ID when a message is reworded.
func withoutRenderedText(b []byte) ([]byte, error) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	var doc any
	if err := d.Decode(&doc); err != nil {
		return nil, err
	}
	stripRenderedText(doc)
	return json.Marshal(doc)
}

func stripRenderedText(v any) {
	switch v := v.(type) {
	case map[string]any:
		if _, ok := v["key"]; ok {
			delete(v, "en")
		}
		for _, x := range v {
			stripRenderedText(x)
		}
	case []any:
		for _, x := range v {
			stripRenderedText(x)
		}
	}
}

// Step returns the step with the given ID.
func (p Plan) Step(id StepID) (Step, bool) {
	for _, s := range p.Steps {
		if s.ID == id {
			return s, true
		}
	}
	return Step{}, false
}

// Hosts lists the hosts that the plan touches, each once, in step order.
func (p Plan) Hosts() []string {
	var all []string
	for _, s := range p.Steps {
		all = append(all, s.Host, s.Action.Traits().SourceHost)
	}
	return slices.DeleteFunc(unique(all), func(h string) bool { return h == "" })
}

// OnlyStarts reports whether the plan starts members on their data, and replaces none of it.
func (p Plan) OnlyStarts() bool {
	movesData := slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Action.Traits().Empties+s.Action.Traits().Fills != "" })
	return p.Scenario == diagnose.Stopped && p.Task == "" && p.Undoes == "" && !movesData
}

// DependsOnDiagnosis reports whether the plan is a recovery, a repair or the rollback of a recovery, and
// so is right only for the state that it was made for. The steps of any other plan check the hosts themselves.
func (p Plan) DependsOnDiagnosis() bool {
	if p.Undoes != "" {
		return p.Task == "" && cluster.IsRollbackOf(p.Case, p.Undoes)
	}
	return p.Task.IsIncident()
}

// HasStep reports whether any step is of one of the given kinds.
func (p Plan) HasStep(kinds ...action.Kind) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return slices.Contains(kinds, s.Action.Kind()) })
}

// sealed returns the plan with its ID, once it has passed Check.
func (p Plan) sealed() (Plan, error) {
	p.Config = redact.Config(p.Config)
	p, err := p.withID()
	if err != nil {
		return Plan{}, err
	}
	return p, p.Check()
}

// VerifyID returns an error if the plan's content no longer matches its ID.
func (p Plan) VerifyID() error {
	rehashed, err := p.withID()
	if err != nil {
		return err
	}
	if rehashed.ID != p.ID {
		return i18n.Errorf("plan %s was modified after it was created (its hash is now %s), so it is not the plan that was reviewed", p.ID, rehashed.ID)
	}
	return nil
}
