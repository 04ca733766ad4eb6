package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// ErrNoWayBack is returned when a plan has changed a living cluster: its
// members have agreed on that, and putting files back would not undo it.
var ErrNoWayBack = i18n.Errorf("cannot be rolled back")

// Effect is what a step of a case has brought about.
type Effect string

// The effects; a step that a map of effects does not name had none.
const (
	// EffectNone: the step has changed nothing.
	EffectNone Effect = ""
	// EffectHad: the step has happened.
	EffectHad Effect = "had"
	// EffectNothingThere: the step was to set a folder aside that did not
	// exist, so that there is nothing to put back; or to stop what did not run.
	EffectNothingThere Effect = "nothing-there"
	// EffectEmpty: the step has set a folder aside in which there is no file.
	EffectEmpty Effect = "empty"
)

// Rollback returns a plan that restores the directories that p moved aside and the files whose
// addresses it changed, and restarts what it stopped. effects says which steps of p took effect,
// as checked on the hosts and not only in the journal. The plan stops members and API servers
// only on reachable hosts where p stopped, moved or started something.
func Rollback(p Plan, f cluster.Facts, effects map[StepID]Effect, c Choices) (Plan, error) {
	for _, s := range p.Steps {
		if effects[s.ID] != EffectNone && s.Action.Risk() == action.RiskHigh {
			return Plan{}, i18n.Errorf("case %s %w: step %s has changed the living cluster", p.Case, ErrNoWayBack, s.ID)
		}
	}
	if p.Task != "" {
		return reversed(p, effects, c)
	}
	b := &builder{facts: f, choices: c, plan: Plan{Case: c.Case, Undoes: p.Case, Scenario: p.Scenario, Config: p.Config, Basis: p.ID,
		Loss: diagnose.Loss{Revisions: cluster.Unknown[int64]("writes since the recovery, if there were any, are set aside with the data dirs that hold them")}}}
	if !anyStarted(p, effects) {
		b.plan.Loss = diagnose.Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: true}
	}
	if b.only = p.disturbed(); len(b.only) == 0 && !p.readdresses() {
		return Plan{}, i18n.Errorf("case %s %w: it stops, moves and holds back nothing", p.Case, ErrNoWayBack)
	}
	members := b.undoable(p)
	if len(members) == 0 && len(b.only) > 0 {
		return Plan{}, i18n.Errorf("roll %s back: none of the machines that it has worked on can be reached", p.Case)
	}
	stops := b.stopAll(members, b.fence(b.undoInCluster(p, effects)...)...)
	back := slices.Concat(stops, b.undoFiles(p, effects, stops))
	for i := len(p.Steps) - 1; i >= 0; i-- {
		s := p.Steps[i]
		if a, ok := s.Action.(action.SetAside); ok && effects[s.ID] != EffectNone && b.reached(s.Host) {
			back = append(back, b.putBack(s, a, effects[s.ID], stops))
		}
	}
	returning := b.returning(p, members, effects)
	tried := slices.Concat(back, b.disabledRest, b.startInTurn(returning, back, ""))
	b.restoreManifests(p, effects)
	b.startAtOldAddresses(p)
	b.enableOthers(members, returning, tried)
	// What the old files can do is not known: nobody waits for an API that they
	// may be unable to serve, and none stays held back for a member that does
	// not start.
	for _, n := range b.nodes() {
		for _, r := range cluster.Roles() {
			if n.Component(r) != (cluster.Component{}) {
				b.addSpare(n.Host, string(r)+"."+n.Host, action.EnableComponent{Role: r}, tried...)
			}
		}
	}
	b.enableRestoredManifests(tried)
	sealed, err := b.plan.seal()
	if err != nil {
		return Plan{}, err
	}
	return sealed, sealed.Check()
}

// disturbed are the hosts where a plan stops, moves or starts anything of etcd,
// or holds anything back.
func (p Plan) disturbed() map[string]bool {
	out := map[string]bool{}
	for _, s := range p.Steps {
		switch s.Action.Kind() {
		case action.KindDisableComponent, action.KindStopMember, action.KindSetAside, action.KindPutInPlace, action.KindStartMember:
			out[s.Host] = true
		default:
		}
	}
	return out
}

// restoreManifests has the members start with the manifests that they had before
// the undone case. Where that has taken --force-new-cluster out of a member's files it
// does not return: the member's next start would throw all others out.
func (b *builder) restoreManifests(p Plan, effects map[StepID]Effect) {
	mended := map[string]bool{}
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.CorrectStartup); ok && effects[s.ID] != EffectNone {
			mended[a.Member] = true
			b.warn("undo-forced", a.Member, strings.Join(a.Files, ", "))
		}
	}
	for i, s := range b.plan.Steps {
		a, ok := s.Action.(action.StartMember)
		if m, known := b.facts.Config.Member(a.Member); ok && known && m.Run.StaticPod != "" && !mended[m.Name] && !p.readdressesFile(m.Host, m.Run.StaticPod) {
			a.Original = p.Case
			b.plan.Steps[i].Action = a
		}
	}
}

// enableOthers holds units back no longer whose members are not started again: who
// looks after the machine decides. A static pod stays out of the kubelet's
// folder: the kubelet would start it at once.
func (b *builder) enableOthers(members, returning []cluster.Member, needs []StepID) {
	for _, m := range members {
		if m.Run.Systemd != "" && !slices.ContainsFunc(returning, func(r cluster.Member) bool { return r.Name == m.Name }) {
			b.addSpare(m.Host, m.Name+"-loose", action.StopMember{Member: m.Name, Enabled: true}, needs...)
		}
	}
}

func (b *builder) reached(host string) bool {
	h, ok := b.facts.Host(host)
	return ok && h.Reached.OK
}

// undoable gives the members whose machine the undone plan touches and that can
// be reached; those of its machines that cannot stay as they are.
func (b *builder) undoable(p Plan) []cluster.Member {
	var out []cluster.Member
	for _, m := range p.Config.Members {
		switch {
		case !b.only[m.Host]:
		case b.reached(m.Host):
			out = append(out, m)
		default:
			b.warn("undo-left-out", m.Name, m.Host)
		}
	}
	return out
}

// returning gives the members that are started again: that ran, or that
// something would have started again had the undone plan not stopped it, as the
// kubelet does a static pod between two crashes. One whose data was gone stays
// stopped: it would make itself an empty cluster.
func (b *builder) returning(p Plan, members []cluster.Member, effects map[StepID]Effect) []cluster.Member {
	var out []cluster.Member
	for _, m := range members {
		process := b.memberFacts(m.Name).Process.Value
		had := effects[StepID(string(action.KindStopMember)+"@"+m.Name)]
		ran := process.Running
		switch {
		case m.Run.StaticPod != "":
			// Without an effect the rollback itself is what stops it.
			ran = ran || had != EffectNothingThere
		case m.Run.Systemd != "":
			ran = ran || had == EffectHad || process.Unit == "activating"
		}
		switch {
		case lostData(p, m, effects):
			if ran {
				b.warn("undo-no-data", m.Name, m.DataDir, m.Host)
			}
		case ran:
			out = append(out, m)
		}
	}
	return out
}

// lostData tells whether the undone plan has found no data dir of a member, or
// an empty one; or no log in a WAL dir that stays, which etcd would empty of all that
// is set aside there.
func lostData(p Plan, m cluster.Member, effects map[StepID]Effect) bool {
	for _, s := range p.Steps {
		a, ok := s.Action.(action.SetAside)
		its := a.From == m.DataDir || a.From == filepath.Join(m.DataDir, "member") || a.LogFiles && a.From == m.WALDir
		if ok && s.Host == m.Host && its && (effects[s.ID] == EffectNothingThere || effects[s.ID] == EffectEmpty) {
			return true
		}
	}
	return false
}

func anyStarted(p Plan, effects map[StepID]Effect) bool {
	for _, s := range p.Steps {
		if s.Action.Kind() == action.KindPutInPlace && effects[s.ID] != EffectNone {
			return true
		}
	}
	return false
}

// putBack moves what stands in a folder's place aside and the folder, if there
// was one, back.
func (b *builder) putBack(s Step, a action.SetAside, e Effect, stops []StepID) StepID {
	subject := string(s.ID)[len(action.KindSetAside)+1:]
	away := b.add(s.Host, subject, action.SetAside{From: a.From, To: a.To + ".undone", LogFiles: a.LogFiles}, stops...)
	if e == EffectNothingThere || a.LogFiles && e == EffectEmpty {
		return away
	}
	return b.add(s.Host, subject, action.PutInPlace{From: a.To, To: a.From, LogFiles: a.LogFiles}, away)
}
