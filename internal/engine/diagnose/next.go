package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// etcdStep returns the step that the state of etcd calls for: a plan, or a missing fact. It is zero if
// there is neither, so that the cause decides.
func etcdStep(v view.Cluster, d Diagnosis) Step {
	if s := caseStep(v, d); s.Kind != "" {
		return s
	}
	if s := serverStep(v, d); s.Kind != "" {
		return s
	}
	if s := sourceStep(v, d); s.Kind != "" {
		return s
	}
	_, waits := d.Waiting()
	onlyForceFlag := d.Scenario == Degraded && v.QuorumServing && onlyForceFlagLeft(d.Findings)
	switch {
	case d.Scenario == Healthy && d.FailedJoin():
		return planStep(VerbRecover)
	case needsRoot(v) && (d.Scenario == Unreachable || d.Scenario == Degraded):
		s := supplyStep(i18n.Textf("Run Salvor as root, so that it can read the members' files and processes."))
		s.Salvor.Sudo = true
		return s
	case d.Scenario == NoSpace && rules.Has(d.Findings, rules.DiskFull):
		return findingStep(v, d, rules.DiskFull) // a plan would be refused
	case d.Scenario == Stopped && rules.MayOnlyBeSlow(v), mayBeReconnecting(v, d):
		return supplyStep(d.adviceFor(i18n.Textf("Wait a minute: a member that does not respond may only be slow."), ActWait))
	case onlyForceFlag, needsPromotion(v, d), d.OnlyRegistrationBroken(), d.ServesFromDeletedDB():
		return planStep(VerbRecover)
	case d.Scenario == MemberLost && onlyResetHostsMissing(v):
		return findingStep(v, d, rules.NodeReset)
	case waits && (d.Scenario == MajorityLost || d.Scenario == DataDamaged):
		return d.retryStep()
	}
	return scenarioStep(v, d)
}

// sourceStep returns the step that names the data to keep, if Salvor does not choose that by itself.
func sourceStep(v view.Cluster, d Diagnosis) Step {
	if membersToChooseFrom(v, d) != nil {
		if observe := d.adviceFor(i18n.Text{}, ActReachHosts, ActMount); !observe.IsZero() {
			return supplyStep(observe) // the missing member may break the tie
		}
		return Step{Kind: StepSupply, Supply: d.adviceFor(rules.Diverged.Repair(), ActChoose), Salvor: explain(rules.Diverged)}
	}
	if c, ok := d.sourceToName(v); ok {
		return namingStep(v, d, c)
	}
	return Step{}
}

// namingStep returns the command that uses a source.
func namingStep(v view.Cluster, d Diagnosis, c selection.Candidate) Step {
	switch {
	case c.Kind == selection.FromQuorum && d.HasOutvotedMember():
		return planStep(VerbRecover, "--hash", "--source", c.ID)
	case c.Kind == selection.FromQuorum, c.Kind == selection.FromDisks, d.rebuilds() && len(v.Replaced()) == 0:
		return planStep(VerbRecover, "--source", c.ID)
	}
	return restoreStep(c.ID)
}

func scenarioStep(v view.Cluster, d Diagnosis) Step {
	switch d.Scenario {
	case Stopped, MemberLost, MajorityLost, DataDamaged, NoSpace, OtherCluster, Readdressed:
		return planStep(VerbRecover)
	case AllLost:
		return stepAfterTotalLoss(v, d)
	case CertsExpired:
		return planStep(VerbRenew)
	case Unreachable:
		if v.QuorumServing && chain.AnyUntried(v.Chain) {
			return Step{Kind: StepSupply, Supply: i18n.Textf("Start a pod on that node, or test its network with the canary, which needs a salvor.yaml."),
				Salvor: Command{Verb: VerbVerify, Args: []string{"--canary"}}}
		}
		return d.observeStep()
	}
	return Step{}
}

// stepAfterTotalLoss returns the next step when no member has usable data.
func stepAfterTotalLoss(v view.Cluster, d Diagnosis) Step {
	_, waits := d.Waiting()
	if _, packed := v.NewestPacked(); waits || packed && d.Level.Data == DUnknown {
		return d.retryStep()
	}
	if d.Level.Data == DUnknown && selection.VaultMayHideBackups(v) {
		return Step{Kind: StepSupply, Supply: d.adviceFor(d.Summary, ActReachVault), Salvor: Command{Verb: VerbListVault}}
	}
	if d.Level.Data == DUnknown {
		return d.observeStep()
	}
	if c, ok := d.PageRecovery(); ok && d.Level.Data == D3 {
		return planStep(VerbRecover, "--source", c.ID)
	}
	if c, ok := d.sourceOnlyByName(); ok && d.Level.Data == D3 {
		return restoreStep(c.ID)
	}
	s := planStep(VerbPlan)
	if d.Level.Data == D3 {
		s.Kind, s.Supply = StepSupply, i18n.Textf("Find a backup or an etcd snapshot, and name it with --target or --source.")
	}
	return s
}

// needsPromotion reports whether the cluster's only problem is a learner that was never promoted.
func needsPromotion(v view.Cluster, d Diagnosis) bool {
	return d.Scenario == Degraded && v.QuorumServing && onlyLearners(v) && !hasCritical(d.Findings)
}

// retryStep returns the step that reads a snapshot which could not be read this time.
func (d Diagnosis) retryStep() Step {
	if id, ok := d.snapshotNeedingTime(); ok {
		return supplyStep(i18n.Textf("Give Salvor the time to read %s.", id), "--budget", "5m")
	}
	return supplyStep(d.adviceFor(d.Summary, ActJoinPieces, ActUnpack, ActUnpack+"-somehow"))
}

// withFilesAndAddresses makes a step repair lost files and changed addresses, unless another decision comes first.
func withFilesAndAddresses(v view.Cluster, d Diagnosis, s Step) Step {
	caseOpen := s.Salvor.Verb == VerbResume
	// No plan can start a member without its node's files, but a lost quorum can be recovered without
	// a node that was reset.
	host, repairable := repairableNode(v, d.Findings)
	h, _ := v.Facts.Host(host)
	recoverFirst := !v.QuorumServing && len(h.ResetFiles()) > 0
	if repairable && !recoverFirst && !caseOpen {
		s = planStep(VerbRepairNode, host)
	}
	moves := d.Moves
	if len(moves) == 0 {
		moves = v.Facts.Config.Moves
	}
	recovers := slices.Contains([]Verb{VerbRecover, VerbRestore, VerbPlan}, s.Salvor.Verb)
	switch {
	case recovers && len(moves) > 0:
		s.Salvor.Args = append(s.Salvor.Args, "--readdress", moves.String())
		return s
	case len(d.Moves) == 0, caseOpen, d.Scenario == Rewound, d.Scenario == CertsExpired:
		return s
	}
	return planStep(VerbRecover, "--readdress", moves.String())
}

// hasLostFiles reports whether a host lacks a manifest, or a file that a manifest names.
func hasLostFiles(v view.Cluster, host string, findings []rules.Finding) bool {
	return slices.ContainsFunc(findings, func(f rules.Finding) bool {
		missing := slices.Contains([]rules.Code{rules.NodeReset, rules.ManifestMissing, rules.ManifestFiles}, f.Code)
		return missing && rules.HostOf(v, f.Subject) == host && !slices.Contains(f.CausedBy, rules.ManifestBroken)
	})
}

// repairableNode returns a kubeadm control plane node that has lost keys or manifests. ok is
// true only if another node has lost none, and so can serve as the source.
func repairableNode(v view.Cluster, findings []rules.Finding) (host string, ok bool) {
	hasSource := false
	for _, m := range v.Members {
		if n, _ := v.Facts.Config.Node(m.Config.Host); !m.Reached || m.Config.Run.StaticPod == "" || n.APIServer.StaticPod == "" {
			continue
		}
		lost := hasLostFiles(v, m.Config.Host, findings)
		hasSource = hasSource || !lost
		if lost && host == "" {
			host = m.Config.Host
		}
	}
	return host, host != "" && hasSource
}

// onlyResetHostsMissing reports whether every missing member is on a host that was reset and is no
// longer in the member list. A recovery plan has nothing left to do for them.
func onlyResetHostsMissing(v view.Cluster) bool {
	var list []cluster.MemberEntry
	for _, m := range v.Members {
		if v.SameLineage(m) && m.Linearizable() {
			list = m.MemberList()
		}
	}
	missing := v.InState(cluster.StateLost, cluster.StateDamaged, cluster.StateRemoved, cluster.StateReverted, cluster.StateStopped, cluster.StateStuck, cluster.StateLearner)
	return v.QuorumServing && len(missing) > 0 && !slices.ContainsFunc(missing, func(m view.Member) bool {
		_, listed := cluster.FindEntry(list, m.Config, cluster.Unknown[cluster.ID]("the data dir is missing"), v.Facts.Config.Members)
		return listed || !v.WasReset(m)
	})
}

// onlyForceFlagLeft reports whether a leftover --force-new-cluster is the only critical root cause.
func onlyForceFlagLeft(findings []rules.Finding) bool {
	n := 0
	for _, f := range findings {
		if f.Severity == rules.Critical && len(f.CausedBy) == 0 {
			if f.Code != rules.ForceLeft {
				return false
			}
			n++
		}
	}
	return n > 0
}

// mayBeReconnecting reports whether the root cause is an API server that may only be waiting
// for its next attempt to connect to an etcd that has just started.
func mayBeReconnecting(v view.Cluster, d Diagnosis) bool {
	if d.Scenario != Degraded || !v.QuorumServing || d.Cause == nil || d.Cause.Code != rules.APIEtcdUnreachable {
		return false
	}
	// An API server uses the member on its own host, or else any member of an external etcd.
	used := slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool { return m.Config.Host != d.Cause.Subject })
	if len(used) == 0 {
		used = v.Members
	}
	return !slices.ContainsFunc(used, func(m view.Member) bool {
		return m.State != cluster.StateServing || m.Now.Sub(m.Facts.Process.Value.Since) >= maxReconnectDelay
	})
}

// maxReconnectDelay is gRPC's longest pause between two connection attempts: two minutes
// and 20 % of jitter.
const maxReconnectDelay = 144 * time.Second
