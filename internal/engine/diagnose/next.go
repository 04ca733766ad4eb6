package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// baseCommand returns the command to run next, or "" if there is nothing to do. plans is true if the command
// makes a recovery plan.
func baseCommand(v view.Cluster, d Diagnosis) (command string, plans bool) {
	if rules.Has(d.Findings, rules.LeftDisabled) {
		return "salvor case resume", false // a case is open, and a new one would start from its half-finished state
	}
	if command := serverCommand(v, d); command != "" {
		return command, false
	}
	if c, ok := d.Chosen(); ok && selection.ReplacementMayBeWanted(v) && !selection.QuorumReliesOnOtherData(v) {
		return selection.RestoreCommand(c.ID), true
	}
	if command, _, ok := resolution(v, d); ok {
		return command, true
	}
	if operatorMustChoose(v, d) {
		return "salvor explain " + string(rules.Diverged), false
	}
	if member, ok := rebuildSource(v, d); ok {
		return selection.RestoreCommand("survivor:" + member), true
	}
	if c, ok := sourceWithMoreData(v, d); ok {
		return "salvor recover --source " + cmdline.QuoteShell(c.ID), true
	}
	if d.Scenario == Healthy && d.FailedJoin() {
		return "salvor recover", true
	}
	if needsRoot(v) && (d.Scenario == Unreachable || d.Scenario == Degraded) {
		return "sudo salvor diagnose", false
	}
	if d.Scenario == NoSpace && rules.Has(d.Findings, rules.DiskFull) {
		return "salvor explain " + string(rules.DiskFull), false // a plan would be refused
	}
	if d.Scenario == Stopped && rules.MayOnlyBeSlow(v) || mayBeReconnecting(v, d) {
		return "salvor diagnose", false // observe again before anything is restarted
	}
	onlyForceFlag := d.Scenario == Degraded && v.QuorumServing && onlyForceFlagLeft(d.Findings)
	if onlyForceFlag || needsPromotion(v, d) || d.OnlyRegistrationBroken() || d.ServesFromDeletedDB() {
		return "salvor recover", true
	}
	if d.Scenario == MemberLost && onlyResetHostsMissing(v) {
		return "salvor explain " + string(rules.NodeReset), false
	}
	if _, waits := d.Waiting(); waits && (d.Scenario == MajorityLost || d.Scenario == DataDamaged) {
		return d.retryCommand(), false
	}
	switch d.Scenario {
	case Healthy:
		if d.Cause == nil {
			return "", false
		}
	case Stopped, MemberLost, MajorityLost, DataDamaged, NoSpace, OtherCluster, Readdressed:
		return "salvor recover", true
	case AllLost:
		return nextAfterTotalLoss(v, d)
	case CertsExpired:
		return "salvor cluster certs renew", false
	case Unreachable:
		return "salvor diagnose --verbose", false
	}
	if d.Cause == nil {
		return "salvor diagnose --verbose", false
	}
	return "salvor explain " + string(d.Cause.Code), false
}

// nextAfterTotalLoss returns the next command when no member has usable data.
func nextAfterTotalLoss(v view.Cluster, d Diagnosis) (command string, plans bool) {
	_, waits := d.Waiting()
	if _, packed := v.NewestPacked(); waits || packed && d.Level.Data == DUnknown {
		return d.retryCommand(), false
	}
	if d.Level.Data == DUnknown && selection.VaultMayHideBackups(v) {
		return "salvor vault ls", false
	}
	if d.Level.Data == DUnknown {
		return "salvor diagnose --verbose", false
	}
	if c, ok := d.PageRecovery(); ok && d.Level.Data == D3 {
		return "salvor recover --source " + c.ID, true
	}
	if c, ok := d.sourceOnlyByName(); ok && d.Level.Data == D3 {
		return selection.RestoreCommand(c.ID), true
	}
	return "salvor case plan", true
}

// needsPromotion reports whether the cluster's only problem is a learner that was never promoted.
func needsPromotion(v view.Cluster, d Diagnosis) bool {
	return d.Scenario == Degraded && v.QuorumServing && onlyLearners(v) && !hasCritical(d.Findings)
}

// retryCommand returns the command that reads a snapshot which could not be read this time.
func (d Diagnosis) retryCommand() string {
	if _, ok := d.snapshotNeedingTime(); ok {
		return "salvor diagnose --budget 5m"
	}
	return "salvor diagnose" // after unpacking the snapshot, as the advice describes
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

// nextCommand returns the command to run next, and makes it repair lost files and changed addresses,
// unless another decision comes first.
func nextCommand(v view.Cluster, d Diagnosis) string {
	command, plans := baseCommand(v, d)
	caseOpen := rules.Has(d.Findings, rules.LeftDisabled)
	// No plan can start a member without its node's files, but a lost quorum can be recovered without
	// a node that was reset.
	host, repairable := repairableNode(v, d.Findings)
	h, _ := v.Facts.Host(host)
	recoverFirst := !v.QuorumServing && len(h.ResetFiles()) > 0
	if repairable && !recoverFirst && !caseOpen {
		command, plans = "salvor workloads nodes repair "+host, false
	}
	moves := d.Moves
	if len(moves) == 0 {
		moves = v.Facts.Config.Moves
	}
	switch {
	case plans && len(moves) > 0:
		return command + " --readdress " + moves.String()
	case len(d.Moves) == 0, caseOpen, d.Scenario == Rewound, d.Scenario == CertsExpired:
		return command
	}
	return "salvor recover --readdress " + moves.String()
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

// resolution returns the command that ends the diagnosis's conflict, if it has one, and its source.
func resolution(v view.Cluster, d Diagnosis) (command string, source selection.Candidate, ok bool) {
	return selection.Resolve(v, d.Candidates, rules.ConflictsIn(d.Findings), onlyReplacements(d))
}

// onlyReplacements reports whether some members have to be replaced, and all others serve.
func onlyReplacements(d Diagnosis) bool {
	replaceable := []cluster.State{cluster.StateLost, cluster.StateDamaged, cluster.StateOtherCluster, cluster.StateRemoved, cluster.StateReverted, cluster.StateHeld}
	others := slices.DeleteFunc(slices.Clone(d.Members), func(m MemberState) bool { return m.State == cluster.StateServing })
	return len(others) > 0 && !slices.ContainsFunc(others, func(m MemberState) bool { return !slices.Contains(replaceable, m.State) })
}

// operatorMustChoose reports whether a member has to be replaced during a tie that no evidence breaks.
func operatorMustChoose(v view.Cluster, d Diagnosis) bool {
	_, _, resolved := resolution(v, d)
	return !resolved && selection.TieBlocksRepair(v)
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

// NextKind classifies the next command of a diagnosis.
type NextKind int

const (
	// NextNone means that there is nothing to do.
	NextNone NextKind = iota
	// NextPlain is diagnose, plan or recover without arguments.
	NextPlain
	// NextSpecific is restore, or one of the plain commands with arguments or sudo.
	NextSpecific
	// NextOther is any other command. Unlike those above, it takes no flags for an observation.
	NextOther
)

// NextKind parses Next, which cases store as a command line.
func (d Diagnosis) NextKind() NextKind {
	command, sudo := strings.CutPrefix(d.Next, "sudo ")
	words := strings.Fields(strings.Replace(command, " case plan", " plan", 1)) // older cases have the short form
	switch {
	case len(words) == 0:
		return NextNone
	case len(words) == 1 || !slices.Contains([]string{"diagnose", "plan", "recover", "restore"}, words[1]):
		return NextOther
	case len(words) == 2 && !sudo:
		return NextPlain
	}
	return NextSpecific
}
