package diagnose

import (
	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// next returns the command to run next, or "" if there is nothing to do.
func (v view) next(d Diagnosis, asRoot bool) string {
	if has(d.Findings, LeftDisabled) {
		return "salvor resume" // a case is open, and a new one would start from its half-finished state
	}
	if c, ok := d.Chosen(); ok && v.replacementMayBeWanted() && !v.quorumReliesOnOtherData() {
		return RestoreCommand(c.ID)
	}
	if command, _, ok := v.resolution(d); ok {
		return command
	}
	if v.operatorMustChoose(d) {
		return "salvor explain " + string(Diverged)
	}
	if member, ok := v.rebuildSource(d); ok {
		return RestoreCommand("survivor:" + member)
	}
	if c, ok := v.keepsMore(d); ok {
		return "salvor recover --source " + cmdline.QuoteShell(c.ID)
	}
	if d.Scenario == Healthy && d.FailedJoin() {
		return "salvor recover"
	}
	if asRoot && (d.Scenario == Unreachable || d.Scenario == Degraded) {
		return "sudo salvor diagnose"
	}
	if d.Scenario == NoSpace && has(d.Findings, DiskFull) {
		return "salvor explain " + string(DiskFull) // a plan would be refused
	}
	if d.Scenario == Stopped && v.mayOnlyBeSlow() || v.mayBeReconnecting(d) {
		return "salvor diagnose" // observe again before anything is restarted
	}
	if onlyForceFlag := d.Scenario == Degraded && v.quorumServing && onlyForceFlagLeft(d.Findings); onlyForceFlag || v.needsPromotion(d) {
		return "salvor recover"
	}
	if d.Scenario == MemberLost && v.onlyResetHostsMissing() {
		return "salvor explain " + string(NodeReset)
	}
	if _, waits := d.Waiting(); waits && (d.Scenario == MajorityLost || d.Scenario == DataDamaged) {
		return d.retryCommand()
	}
	switch d.Scenario {
	case Healthy:
		if d.Cause == nil {
			return ""
		}
	case Stopped, MemberLost, MajorityLost, DataDamaged, NoSpace, OtherCluster, Readdressed:
		return "salvor recover"
	case AllLost:
		return v.nextAfterTotalLoss(d)
	case CertsExpired:
		return "salvor certs renew"
	case Unreachable:
		return "salvor diagnose --verbose"
	}
	if d.Cause == nil {
		return "salvor diagnose --verbose"
	}
	return "salvor explain " + string(d.Cause.Code)
}

// nextAfterTotalLoss returns the next command when no member has usable data.
func (v view) nextAfterTotalLoss(d Diagnosis) string {
	_, waits := d.Waiting()
	if _, packed := v.newestPacked(); waits || packed && d.Level.Data == DUnknown {
		return d.retryCommand()
	}
	if d.Level.Data == DUnknown && v.vaultHides() {
		return "salvor vault ls"
	}
	if d.Level.Data == DUnknown {
		return "salvor diagnose --verbose"
	}
	if c, ok := d.PageRecovery(); ok && d.Level.Data == D3 {
		return "salvor recover --source " + c.ID
	}
	if c, ok := d.onlyByName(); ok && d.Level.Data == D3 {
		return RestoreCommand(c.ID)
	}
	return "salvor plan"
}

// needsPromotion reports whether the cluster's only problem is a learner that was never promoted.
func (v view) needsPromotion(d Diagnosis) bool {
	return d.Scenario == Degraded && v.quorumServing && v.onlyLearners() && !hasCritical(d.Findings)
}

// retryCommand returns the command that reads a snapshot which could not be read this time.
func (d Diagnosis) retryCommand() string {
	if _, ok := d.waitsFor(); ok {
		return "salvor diagnose --budget 5m"
	}
	return "salvor diagnose" // after unpacking the snapshot, as the advice describes
}

// keepsMore returns a source that has more of this cluster's data than the chosen one, but
// is not certain enough to be used without being named.
func (v view) keepsMore(d Diagnosis) (Candidate, bool) {
	if c, better := v.newerPages(d); better {
		return c, true
	}
	chosen, _ := d.Chosen()
	c, ok := storedAheadOfSurvivor(d.Candidates)
	rebuilds := d.Scenario == MajorityLost || d.Scenario == DataDamaged
	return c, ok && rebuilds && !v.abandoned(c, chosen)
}
