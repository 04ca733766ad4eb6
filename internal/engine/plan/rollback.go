package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// ErrIrreversible is returned for a case that cannot be rolled back, usually because it changed a live
// cluster. The members have committed that change, so restoring files would not undo it.
var ErrIrreversible = i18n.Errorf("cannot be rolled back")

// Effect is what a step of a case changed.
type Effect string

// A step that is missing from a map of effects has EffectNone.
const (
	// EffectNone means that the step changed nothing.
	EffectNone Effect = ""
	// EffectApplied means that the step took effect.
	EffectApplied Effect = "had"
	// EffectNothingThere means that the directory to move aside did not exist, or that the process
	// to stop was not running. There is nothing to restore.
	EffectNothingThere Effect = "nothing-there"
	// EffectEmpty means that the step moved aside a directory without files.
	EffectEmpty Effect = "empty"
)

// Rollback returns a plan that restores the directories that p moved aside and the files whose
// addresses it changed, and restarts what it stopped. effects says which steps of p took effect,
// as checked on the hosts and not only in the journal. The plan stops members and API servers
// only on reachable hosts where p stopped, moved or started something, and no member that runs on
// files that p has not changed.
func Rollback(p Plan, f cluster.Facts, effects map[StepID]Effect, c Choices) (Plan, error) {
	for _, s := range p.Steps {
		if effects[s.ID] != EffectNone && s.Action.Risk() == action.RiskHigh {
			return Plan{}, i18n.Errorf("case %s %w: step %s changed the live cluster", p.Case, ErrIrreversible, s.ID)
		}
	}
	if p.Task != "" {
		return rollbackTask(p, effects, c)
	}
	b := undoer{&builder{inputs: inputs{facts: f, choices: c}, plan: Plan{Case: c.Case, Undoes: p.Case, Scenario: p.Scenario, Config: p.Config, Basis: p.ID}}}
	if err := b.checkOldFilesExist(p, effects); err != nil {
		return Plan{}, err
	}
	loss, err := b.rollbackLoss(p, effects)
	if err != nil {
		return Plan{}, err
	}
	b.plan.Loss = loss
	b.onlyHosts = p.affectedHosts()
	if len(b.onlyHosts) == 0 && !p.readdresses() {
		return Plan{}, i18n.Errorf("case %s %w: it did not stop, move or disable anything", p.Case, ErrIrreversible)
	}
	members := b.undoableMembers(p)
	if len(members) == 0 && len(b.onlyHosts) > 0 {
		return Plan{}, i18n.Errorf("roll back %s: none of the hosts that it changed is reachable", p.Case)
	}
	untouched := len(p.Config.Members) - len(members)
	members = slices.DeleteFunc(members, func(m cluster.Member) bool { return b.stillRunsOnDeletedFiles(p, m, effects) })
	running := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return !b.keepsRunning(p, m, effects) })
	members = slices.DeleteFunc(members, func(m cluster.Member) bool { return containsMember(running, m.Name) })
	stops := b.undoInCluster(p, effects)
	if anyMoved := slices.ContainsFunc(members, func(m cluster.Member) bool { return p.movesBack(m, effects) }); anyMoved || len(running) == 0 {
		stops = b.disableControlPlane(stops...)
	}
	if len(members) > 0 {
		stops = b.stopAll(members, stops...)
	}
	stops = b.restoreServerFiles(p, effects, stops)
	restored := slices.Concat(stops, b.undoFiles(p, effects, stops))
	for i := len(p.Steps) - 1; i >= 0; i-- {
		s := p.Steps[i]
		if a, ok := s.Action.(action.SetAside); ok && effects[s.ID] != EffectNone && b.reached(s.Host) {
			restored = append(restored, b.restoreDir(s, a, effects[s.ID], stops))
		}
	}
	members = b.withoutNewClusters(p, members, effects)
	returning := b.membersToRestart(p, members, effects)
	b.warnOfLostQuorum(untouched + len(running) + len(returning))
	for _, m := range running { // p may have disabled it without stopping it
		restored = append(restored, b.addOptional(m.Host, m.Name, b.startAction(m, ""), stops...))
	}
	startsTried := slices.Concat(restored, b.beforeAPIServers, b.startSequentially(returning, restored, ""))
	b.restoreManifests(p, effects)
	b.startAtOldAddresses(p)
	b.enableOthers(members, returning, startsTried)
	// The old files may be unable to serve, so the rollback does not wait for the API. It enables
	// every component even if a member fails to start.
	for _, n := range b.separateNodes() {
		for _, r := range cluster.Roles() {
			if hasComponent(n, r) {
				b.addOptional(n.Host, string(r)+"."+n.Host, action.EnableComponent{Role: r}, startsTried...)
			}
		}
	}
	b.enableRestoredManifests(startsTried)
	b.restartReaddressedAgents(action.KindRestoreAddresses, startsTried)
	b.endBypasses(p, effects)
	return b.plan.sealed()
}

// affectedHosts returns the hosts where the plan stops or starts a member, moves its files, or
// disables a component.
func (p Plan) affectedHosts() map[string]bool {
	out := map[string]bool{}
	for _, s := range p.Steps {
		if affectsMember(s.Action) || s.Action.Kind() == action.KindDisableComponent {
			out[s.Host] = true
		}
	}
	return out
}

// restoreManifests makes the members start with the manifests that they had before the undone case.
// A manifest from which that case removed --force-new-cluster is not restored, because the member
// would remove all the others on its next start.
func (b undoer) restoreManifests(p Plan, effects map[StepID]Effect) {
	corrected := map[string]bool{}
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.CorrectStartup); ok && effects[s.ID] != EffectNone {
			corrected[a.Member] = true
			if files := strings.Join(a.Files, ", "); a.Reset {
				b.warn("warning.undo-reset",
					"%s had cluster-reset in %s. It will not be restored, because the next start would remove all other members. The old file is kept next to the current one.",
					a.Member, files)
			} else {
				b.warn("warning.undo-forced",
					"%s was started with --force-new-cluster (%s). The flag will not be restored, because the next start would remove all other members. The old file is kept next to the current one.",
					a.Member, files)
			}
		}
	}
	for i, s := range b.plan.Steps {
		a, ok := s.Action.(action.StartMember)
		if m, known := b.facts.Config.Member(a.Member); ok && known && m.Run.StaticPod != "" && !corrected[m.Name] && !p.rewritesFile(m.Host, m.Run.StaticPod) {
			a.Original = p.Case
			b.plan.Steps[i].Action = a
		}
	}
}

// enableOthers enables the systemd units of the members that are not restarted, and leaves it to the
// operator to start them. Static pod manifests stay disabled, because the kubelet would start them
// immediately.
func (b undoer) enableOthers(members, returning []cluster.Member, needs []StepID) {
	for _, m := range members {
		if m.Run.IsService() && !containsMember(returning, m.Name) {
			b.addOptional(m.Host, m.Name+"-loose", action.StopMember{Member: m.Name, Enabled: true}, needs...)
		}
	}
}

func (in *inputs) reached(host string) bool {
	h, ok := in.facts.Host(host)
	return ok && h.Reached.OK
}

// undoer plans the rollback of a recovery.
type undoer struct{ *builder }

// undoableMembers returns the members on reachable hosts that the undone plan affected. Those on
// unreachable hosts are left as they are, with a warning.
func (b undoer) undoableMembers(p Plan) []cluster.Member {
	var out []cluster.Member
	for _, m := range p.Config.Members {
		switch {
		case !b.onlyHosts[m.Host]:
		case b.reached(m.Host):
			out = append(out, m)
		default:
			b.warn("warning.undo-left-out",
				"%s is excluded because its host %s is unreachable. The changes there are not rolled back, so keep it stopped until it has rejoined.", m.Name, m.Host)
		}
	}
	return out
}

// membersToRestart returns the members that a rollback starts: those that were running, or that would
// have been restarted had the undone plan not stopped them, such as a static pod in crash backoff. A
// member that had no data stays stopped, because it would bootstrap an empty cluster.
func (b undoer) membersToRestart(p Plan, members []cluster.Member, effects map[StepID]Effect) []cluster.Member {
	var out []cluster.Member
	for _, m := range members {
		process := b.memberFacts(m.Name).Process.Value
		stopEffect := effects[stepID(action.KindStopMember, m.Name)]
		wasRunning := process.Running
		switch {
		case m.Run.StaticPod != "":
			// If the undone plan did not stop it, the rollback does, and so has to start it again.
			wasRunning = wasRunning || stopEffect != EffectNothingThere
		case m.Run.IsService():
			wasRunning = wasRunning || stopEffect == EffectApplied || process.Unit == "activating"
		}
		switch {
		case lostData(p, m, effects), b.serverHadNoData(m), b.ranOnDeletedFiles(p, m, effects):
			if wasRunning {
				b.warn("warning.undo-no-data",
					"%s stays stopped because its data dir %s on %s was missing or empty before the recovery. If started, it would bootstrap an empty cluster or vote without its data. Run `salvor diagnose` for the next step.",
					m.Name, m.DataDir, m.Host)
			}
		case b.fatalObstacle(m) != "":
			b.warn("warning.undo-obstacle", "%s stays stopped, because it cannot start with the restored file %s.", m.Name, b.fatalObstacle(m))
		case wasRunning:
			out = append(out, m)
		}
	}
	return out
}

// lostData reports whether the undone plan found a member's data dir missing or empty. It is also true
// if a WAL dir that cannot be renamed had no WAL: etcd would then clear that directory, including the
// files that were moved aside inside it.
func lostData(p Plan, m cluster.Member, effects map[StepID]Effect) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		a, ok := s.Action.(action.SetAside)
		walInPlace := a.LogFiles && a.From == m.WALDir
		holdsData := a.From == m.DataDir || a.From == filepath.Join(m.DataDir, "member") || walInPlace
		return ok && s.Host == m.Host && holdsData && (effects[s.ID] == EffectNothingThere || effects[s.ID] == EffectEmpty)
	})
}

func installedData(p Plan, effects map[StepID]Effect) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Action.Kind() == action.KindPutInPlace && effects[s.ID] != EffectNone })
}

// restoreDir undoes a SetAside. It moves the current directory aside, and then moves the original
// back if there was one.
func (b undoer) restoreDir(s Step, a action.SetAside, e Effect, stops []StepID) StepID {
	_, subject, _ := strings.Cut(string(s.ID), "@")
	away := b.add(s.Host, subject, action.SetAside{From: a.From, To: a.To + ".undone", LogFiles: a.LogFiles}, stops...)
	nothingToRestore := e == EffectNothingThere || a.LogFiles && e == EffectEmpty
	if nothingToRestore {
		return away
	}
	return b.add(s.Host, subject, action.PutInPlace{From: a.To, To: a.From, LogFiles: a.LogFiles}, away)
}
