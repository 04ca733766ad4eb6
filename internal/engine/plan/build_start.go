package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// onlyForceFlagLeft reports whether a quorum is serving and the only critical problem is a
// --force-new-cluster flag left in a file.
func onlyForceFlagLeft(d diagnose.Diagnosis) bool {
	if !d.HasQuorum() {
		return false
	}
	found := false
	for _, f := range d.Findings {
		if f.Severity == rules.Critical && len(f.CausedBy) == 0 {
			if f.Code != rules.ForceLeft {
				return false
			}
			found = true
		}
	}
	return found
}

// The values of removeForceFlag's parameter pods. Editing a manifest restarts its pod, so static pods
// are handled separately.
const staticPods, otherThanStaticPods = true, false

// removeForceFlag removes --force-new-cluster from the startup files of one kind of members.
func (b *builder) removeForceFlag(members []cluster.Member, pods bool, needs ...StepID) []StepID {
	var out []StepID
	for _, m := range members {
		files, isPod := b.memberFacts(m.Name).Start.Value.Forced, m.Run.StaticPod != ""
		if len(files) > 0 && isPod == pods {
			out = append(out, b.add(m.Host, m.Name, action.CorrectStartup{Member: m.Name, Files: files, Reset: m.Embedded()}, needs...))
		}
	}
	return out
}

// correctStartups removes --force-new-cluster in a cluster that keeps its identity. It comes first,
// because a member that happened to restart with the flag would remove all the others.
//
// A running static pod is restarted, since the kubelet does that after any change to a manifest. A
// static pod that will be replaced is skipped, and gets a manifest without the flag when it joins.
func (b *liveRepair) correctStartups(after ...StepID) []StepID {
	members := slices.DeleteFunc(slices.Clone(b.facts.Config.Members), func(m cluster.Member) bool {
		return m.Run.StaticPod != "" && b.isReplaced(m)
	})
	running := b.membersIn(cluster.StateServing, cluster.StateNoQuorum, cluster.StateLearner)
	isRunningPod := func(m cluster.Member) bool { return m.Run.StaticPod != "" && containsMember(running, m.Name) }
	needNoRestart := slices.DeleteFunc(slices.Clone(members), isRunningPod)
	needs := append(b.removeForceFlag(members, otherThanStaticPods, after...), b.removeForceFlag(needNoRestart, staticPods)...)
	for _, m := range members {
		files := b.memberFacts(m.Name).Start.Value.Forced
		if len(files) == 0 || !isRunningPod(m) || b.err != nil {
			continue
		}
		if b.voters > 1 && b.votersUp-1 < quorumOf(b.voters) {
			b.err = i18n.Errorf("%w: removing --force-new-cluster from %s restarts %s, which would leave only %d of %d {voter|voters} running; bring another member back first",
				ErrRefused, files[0], m.Name, b.votersUp-1, b.voters)
			return nil
		}
		stop := b.add(m.Host, m.Name, action.StopMember{Member: m.Name}, b.disableLocalAPIServer(m, needs)...)
		correct := b.add(m.Host, m.Name, action.CorrectStartup{Member: m.Name, Files: files}, stop)
		needs = []StepID{b.add(m.Host, m.Name, b.startAction(m, cluster.InitialCluster(b.facts.Config.Members)), correct)}
	}
	return needs
}

// startAction returns the action that starts a member on its existing data. initialCluster is
// written to a static pod's manifest, if the manifest can be edited.
func (in *inputs) startAction(m cluster.Member, initialCluster string) action.StartMember {
	if m.Run.StaticPod == "" || in.memberFacts(m.Name).Start.Value.Refuses != "" {
		initialCluster = ""
	}
	return action.StartMember{Member: m.Name, InitialCluster: initialCluster}
}

// checkStartup refuses a plan if a member's startup configuration would defeat it, for example
// because etcd would never read the data dir that the plan installs.
func (p Plan) checkStartup(f cluster.Facts) error {
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.CorrectStartup); ok && slices.Contains(a.Files, cluster.OwnCommand) {
			return i18n.Errorf("%w: the command of %s in salvor.yaml sets --force-new-cluster, which would remove all other members; delete the flag from salvor.yaml", ErrRefused, a.Member)
		}
		a, ok := s.Action.(action.StartMember)
		if !ok {
			continue
		}
		m, _ := f.Member(a.Member)
		start, rejoins := m.Start.Value, len(a.Clients) > 0
		configured, _ := p.Config.Member(a.Member)
		switch {
		case m.Live.Reason == cluster.ReasonOtherEtcd:
			return i18n.Errorf("%w: %s; see `salvor explain %s`", ErrRefused, m.Live.Explain(), rules.PortInUse)
		case configured.Embedded() && !m.Start.OK:
			return i18n.Errorf("%w: %s: %s", ErrInsufficientFacts, a.Member, m.Start.Explain())
		case configured.Embedded() && len(start.MissingFiles) > 0:
			return i18n.Errorf("%w: %s cannot start without %s; install its server again, or restore that file with `salvor vault put-back`", ErrRefused, a.Member, start.MissingFiles[0])
		case len(start.MissingFiles) > 0 && rejoins:
			return i18n.Errorf("%w: %s must rejoin the cluster, but cannot start without %s; restore that file from a backup (`salvor vault put-back`), or copy it from another host and change the names and addresses in it",
				ErrRefused, a.Member, start.MissingFiles[0])
		case start.Refuses != "" && rejoins:
			return i18n.Errorf("%w: %s must rejoin the cluster, but Salvor cannot configure it to join: %s", ErrRefused, a.Member, start.ExplainRefuses())
		}
	}
	return p.CheckStarts(observedStarts(f))
}
