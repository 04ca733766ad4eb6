package diagnose

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// etcdStep returns the step that the state of etcd calls for: a plan, or a missing fact. It is zero if
// there is neither, so that the cause decides.
func etcdStep(v view.Cluster, d Diagnosis) Step {
	if rules.Has(d.Findings, rules.LeftDisabled) {
		return planStep(VerbResume) // a case is open, and a new one would start from its half-finished state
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

// sourceStep returns the step that names the data to keep, if the default source would be wrong.
func sourceStep(v view.Cluster, d Diagnosis) Step {
	if c, ok := d.Chosen(); ok && selection.ReplacementMayBeWanted(v) && !selection.QuorumReliesOnOtherData(v) {
		return restoreStep(c.ID)
	}
	if r, ok := resolution(v, d); ok {
		return resolvingStep(r)
	}
	if membersToChooseFrom(v, d) != nil {
		if observe := d.adviceFor(i18n.Text{}, ActReachHosts, ActMount); !observe.IsZero() {
			return supplyStep(observe) // the missing member may break the tie
		}
		return Step{Kind: StepSupply, Supply: d.adviceFor(rules.Diverged.Repair(), ActChoose), Salvor: explain(rules.Diverged)}
	}
	if member, ok := rebuildSource(v, d); ok {
		return restoreStep("survivor:" + member)
	}
	if c, ok := sourceOfRejectedData(v, d); ok {
		return restoreStep(c.ID)
	}
	if b, ok := findBlockedMajority(v); ok && d.Scenario == Stopped {
		return restoreStep(b.source.ID)
	}
	if c, ok := sourceWithMoreData(v, d); ok {
		return planStep(VerbRecover, "--source", c.ID)
	}
	return Step{}
}

func resolvingStep(r selection.Resolution) Step {
	switch {
	case r.ByHash:
		return planStep(VerbRecover, "--hash", "--source", "quorum")
	case r.Replaces:
		return planStep(VerbRecover, "--source", "quorum")
	}
	return restoreStep(r.Source.ID)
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

// sourceOfRejectedData returns the most advanced data dir, if etcd has no quorum only because it rejects
// files that Salvor can read.
func sourceOfRejectedData(v view.Cluster, d Diagnosis) (best selection.Candidate, ok bool) {
	cause, found := rules.RootCause(d.Findings)
	if !found || d.Scenario != Blocked || v.UnobservedVoters() > 0 || !rules.RejectsData(v, cause) {
		return best, false
	}
	return longestLog(selection.MemberSources(v))
}

// longestLog returns the usable source that raft would elect.
func longestLog(sources []selection.Candidate) (best selection.Candidate, ok bool) {
	for _, c := range sources {
		ahead := cmp.Or(cmp.Compare(c.LastTerm, best.LastTerm), cmp.Compare(c.LastIndex, best.LastIndex)) > 0
		if c.Integrity != selection.Unusable && (!ok || ahead) {
			best, ok = c, true
		}
	}
	return best, ok
}

// sourceWithMoreData returns a source that has more of this cluster's data than the chosen one, but
// is not certain enough to be used without being named.
func sourceWithMoreData(v view.Cluster, d Diagnosis) (selection.Candidate, bool) {
	if c, better := newerPages(v, d); better {
		return c, true
	}
	chosen, _ := d.Chosen()
	c, ok := selection.StoredAheadOfSurvivor(d.Candidates)
	rebuilds := d.Scenario == MajorityLost || d.Scenario == DataDamaged
	return c, ok && rebuilds && !selection.Abandoned(v, c, chosen)
}

// withFilesAndAddresses makes a step repair lost files and changed addresses, unless another decision comes first.
func withFilesAndAddresses(v view.Cluster, d Diagnosis, s Step) Step {
	caseOpen := rules.Has(d.Findings, rules.LeftDisabled)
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

// resolution returns what ends the diagnosis's conflict, if it has one.
func resolution(v view.Cluster, d Diagnosis) (selection.Resolution, bool) {
	return selection.Resolve(v, d.Candidates, rules.ConflictsIn(d.Findings), onlyReplacements(d))
}

// onlyReplacements reports whether some members have to be replaced, and all others serve.
func onlyReplacements(d Diagnosis) bool {
	replaceable := []cluster.State{cluster.StateLost, cluster.StateDamaged, cluster.StateOtherCluster, cluster.StateRemoved, cluster.StateReverted, cluster.StateHeld}
	others := slices.DeleteFunc(slices.Clone(d.Members), func(m MemberState) bool { return m.State == cluster.StateServing })
	return len(others) > 0 && !slices.ContainsFunc(others, func(m MemberState) bool { return !slices.Contains(replaceable, m.State) })
}

// membersToChooseFrom returns one member for each side of a tie that blocks the repair, and that no evidence breaks.
func membersToChooseFrom(v view.Cluster, d Diagnosis) []string {
	if _, resolved := resolution(v, d); resolved {
		return nil
	}
	if selection.TieBlocksRepair(v) {
		return selection.TiedMembers(v)
	}
	return blockedTie(v)
}

// rebuildSource returns the member to rebuild from, if another must join but cannot do so safely.
// In a conflict, resolution chooses the source.
func rebuildSource(v view.Cluster, d Diagnosis) (member string, ok bool) {
	needsVoter := d.Scenario == MemberLost || d.Scenario == OtherCluster || needsPromotion(v, d)
	if !needsVoter || !selection.JoinIsUnsafe(v) || selection.Conflicting(v, rules.ConflictsIn(d.Findings)) {
		return "", false
	}
	return selection.UpToDateMember(v)
}

// newerPages is PagesAhead for a cluster that has no usable data dir.
func newerPages(v view.Cluster, d Diagnosis) (pages selection.Candidate, better bool) {
	if d.Scenario != AllLost {
		return selection.Candidate{}, false
	}
	return selection.PagesAhead(v, d.Candidates)
}
