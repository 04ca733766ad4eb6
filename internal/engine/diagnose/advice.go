package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The actions that advice allows or forbids. Their names are stable.
const (
	ActRestore       = "restore-snapshot"
	ActStart         = "start-members"
	ActReplace       = "replace-member"
	ActRejoin        = "join-anew"
	ActRebuild       = "rebuild-from-survivor"
	ActForceNew      = "force-new-cluster"
	ActWipe          = "wipe-data-dir"
	ActRenewCerts    = "renew-certificates"
	ActCompact       = "compact-defragment-disarm"
	ActDisarmFirst   = "disarm-alarm-first"
	ActFreeSpace     = "free-disk-space"
	ActReachHosts    = "reach-missing-hosts"
	ActGiveUp        = "give-up-hosts"
	ActReachVault    = "reach-vault"
	ActReadRest      = "read-the-rest"
	ActFollowLinks   = "follow-links"
	ActJoinPieces    = "join-pieces"
	ActUnpack        = "unpack-snapshot" // or "unpack-snapshot-somehow" if no single command unpacks it
	ActRestartOthers = "restart-healthy-members"
	ActSetClock      = "set-clock"
	ActMount         = "mount-volume"
	ActRaiseQuota    = "raise-quota"
	ActReaddress     = "change-addresses" // or "change-addresses-unreached"
	// ActWait waits for an API server to reconnect to an etcd that has just started.
	ActWait = "wait-for-reconnect"
	// ActChoose picks one of several copies of the data that conflict.
	ActChoose = "choose-source"
	// ActExtract takes single objects out of a backup, without a restore.
	ActExtract = "extract-objects"
	// ActRepair is the repair that the root cause's rule describes.
	ActRepair = "repair-cause"
	// ActWrong is the mistake that the root cause's rule warns against.
	ActWrong = "wrong-repair"
)

// advice returns the actions to take and to avoid, each with its reason.
func (v view) advice(d Diagnosis) (allowed, forbidden []Advice) {
	allow := func(a string, args ...any) {
		allowed = append(allowed, Advice{a, i18n.New("allow."+a, args...)})
	}
	forbid := func(a, why string, args ...any) {
		forbidden = append(forbidden, Advice{a, i18n.New("forbid."+a+"."+why, args...)})
	}
	allowed = v.sourceAdvice(d)
	switch d.Scenario {
	case Stopped:
		if _, cannotStart := v.tieBreaker(); !cannotStart && !v.operatorMustChoose(d) {
			allow(ActStart)
		}
	case MemberLost, OtherCluster:
		v.allowReplace(allow, forbid)
	case MajorityLost, DataDamaged:
		if _, waits := d.Waiting(); waits {
			v.allowSearch(d, allow)
		}
	case AllLost:
		v.allowSearch(d, allow)
	case NoSpace:
		allow(quotaAlarmAction(d))
		forbid(ActDisarmFirst, "rearms")
	case CertsExpired:
		if !has(d.Findings, ClockSkew) {
			allow(ActRenewCerts)
		}
	case Blocked:
		if has(d.Findings, DiskFull, DiskReadOnly, NoQuorumThoughLive) {
			allow(ActFreeSpace)
		}
	case Degraded:
		if has(d.Findings, DiskFull) {
			allow(ActFreeSpace)
		}
		if v.mayBeReconnecting(d) {
			allow(ActWait, d.Cause.Subject)
		}
	}
	v.allowObserving(d, allow)
	v.allowReaddress(d, allow)
	if has(d.Findings, ClockSkew) {
		allow(ActSetClock)
		forbid(ActRenewCerts, "clock")
	}
	if names, from, ok := v.extractable(d.Findings); ok {
		allow(ActExtract, firstFew(names), from.id())
	}
	if has(d.Findings, DataDirUnmounted) {
		allow(ActMount)
		forbid(ActReplace, "unmounted")
		forbid(ActRebuild, "unmounted")
	}
	if c := d.Cause; c != nil && (d.Scenario == Blocked || d.Scenario == Degraded) {
		allowed = append(allowed, Advice{ActRepair, i18n.New("repair." + string(c.Code))})
		forbidden = append(forbidden, Advice{ActWrong, i18n.New("wrong." + string(c.Code))})
	}
	v.forbidRestore(d, forbid)
	_, remains := d.PageRecovery()
	if d.Scenario != Healthy && d.Level.Data != D2 && (d.Level.Data != D3 || remains) {
		forbid(ActForceNew, "tail")
		forbid(ActWipe, "evidence")
	}
	return allowed, forbidden
}

// sourceAdvice returns the advice on which data to continue with.
func (v view) sourceAdvice(d Diagnosis) (out []Advice) {
	if command, source, ok := v.resolution(d); ok {
		out = append(out, Advice{ActChoose, i18n.New("allow."+ActChoose, source.ID, source.Revision.Value, command)})
	}
	if v.operatorMustChoose(d) {
		tied := v.tiedMembers()
		a, b := cmdline.QuoteShell("survivor:"+tied[0]), cmdline.QuoteShell("survivor:"+tied[1])
		out = append(out, Advice{ActChoose, i18n.New("allow."+ActChoose+".tie", RebuildChoices(tied), a, b)})
	}
	if member, ok := v.rebuildSource(d); ok {
		out = append(out, Advice{ActRebuild, i18n.New("allow."+ActRebuild+".incomplete-wal", member)})
	}
	if d.Scenario == MajorityLost || d.Scenario == DataDamaged || d.Scenario == AllLost {
		out = append(out, v.withNewerPages(d, d.rebuildAdvice())...)
	}
	return out
}

// rebuildAdvice says what to rebuild from when there is no quorum of intact disks.
func (d Diagnosis) rebuildAdvice() (out []Advice) {
	switch c, ok := d.Chosen(); {
	case !ok:
	case c.Kind == FromPages:
		out = append(out, Advice{ActRebuild, i18n.New("allow."+ActRebuild+".db", c.Member, c.Revision.Value)})
	case c.stored():
		out = append(out, Advice{ActRestore, i18n.New("allow."+ActRestore, c.location())})
	default:
		out = append(out, Advice{ActRebuild, i18n.New("allow."+ActRebuild, c.Log, c.LastTerm, c.LastIndex)})
	}
	if c, ok := storedAheadOfSurvivor(d.Candidates); ok {
		out = append(out, Advice{ActRestore, i18n.New("allow.restore-snapshot.further", c.ID, c.Revision.Value)})
	}
	return out
}

// withNewerPages adds the readable pages of a damaged db to the advice, first if they keep more.
func (v view) withNewerPages(d Diagnosis, advice []Advice) []Advice {
	c, better := v.newerPages(d)
	if c.ID == "" {
		return advice
	}
	pages := Advice{ActRebuild, i18n.New("allow."+ActRebuild+".pages", c.Member, c.ID)}
	if better {
		return slices.Insert(advice, 0, pages)
	}
	return append(advice, pages)
}

// storedAheadOfSurvivor returns a stored candidate with a higher revision than the chosen survivor.
func storedAheadOfSurvivor(cs []Candidate) (Candidate, bool) {
	chosen, _ := firstCandidate(cs, isChosen)
	if chosen.Kind != FromSurvivor || !chosen.Revision.OK {
		return Candidate{}, false
	}
	return firstCandidate(cs, func(c Candidate) bool {
		return c.stored() && c.Integrity != Unusable && c.Revision.Value > chosen.Revision.Value
	})
}

// abandoned reports whether the stored candidate c belongs to another cluster than the chosen one,
// or to a history that has been given up.
func (v view) abandoned(c, chosen Candidate) bool {
	own, its := v.leaseTimeOf(chosen), v.leaseTimeOf(c)
	return own.otherCluster(its) || own.after(its) || v.superseded()[c.ID]
}

// quotaAlarmAction returns the action that resolves a NOSPACE alarm.
func quotaAlarmAction(d Diagnosis) string {
	switch {
	case has(d.Findings, DiskFull): // a defragmentation writes a second db
		return ActFreeSpace
	case has(d.Findings, QuotaFullOfData):
		return ActRaiseQuota
	}
	return ActCompact
}

// allowSearch advises how to read the backups that could not be inspected.
func (v view) allowSearch(d Diagnosis, allow func(a string, args ...any)) {
	if _, ok := v.vaultOutage(); ok || d.Level.Data == DUnknown && v.vaultHides() {
		allow(ActReachVault)
	}
	if b, packed := v.newestPacked(); packed {
		switch {
		case b.inPieces():
			allow(ActJoinPieces, b.host, b.Path, b.Unpack)
		case b.Unpack != "":
			allow(ActUnpack, b.host, b.Path, b.Unpack)
		default:
			allow(ActUnpack+"-somehow", b.host, b.Path, b.Packed)
		}
	}
	places, links := v.unreadByKind()
	if len(places) > 0 {
		allow(ActReadRest, firstFewTexts(places))
	}
	if len(links) > 0 {
		allow(ActFollowLinks, firstFewTexts(links))
	}
}

// allowObserving advises how to observe the hosts and members that could not be observed.
func (v view) allowObserving(d Diagnosis, allow func(a string, args ...any)) {
	unreachable, unreadable := slices.Concat(v.unreachableMembers(), entryNames(v.unconfigured...)), v.unreadableMembers()
	if hidden := v.partlyObserved(); v.quorumServing && len(hidden) > 0 && d.Scenario == Unreachable {
		unreadable = hidden // all members are serving
	}
	if len(unreachable) > 0 && d.Scenario == Unreachable { // otherwise the host's finding gives this advice
		allow(ActReachHosts, strings.Join(unreachable, ", "))
		if hosts := v.unreachableHosts(); len(hosts) > 0 && !v.quorumServing && len(v.usableSurvivors()) > 0 {
			allow(ActGiveUp, strings.Join(hosts, ", "), "--gone "+strings.Join(hosts, " --gone "))
		}
	}
	if len(unreadable) > 0 && (d.Scenario == Unreachable || d.Scenario == Degraded) {
		allow(ActReadRest, strings.Join(unreadable, ", "))
	}
}

func (v view) forbidRestore(d Diagnosis, forbid func(a, why string, args ...any)) {
	switch {
	case d.Scenario == CertsExpired:
		forbid(ActRestore, "certs")
	case d.Replaced() && d.Scenario == Rewound: // a restore is one of the two valid choices
	case conflictsIn(d.Findings).DataMayDiffer(), d.Scenario == Rewound:
		forbid(ActRestore, "split")
	case d.Level.Data == D0:
		forbid(ActRestore, "intact")
	case d.Level.Data == D1:
		_, waits := d.Waiting()
		if _, further := storedAheadOfSurvivor(d.Candidates); !further && !waits {
			forbid(ActRestore, "survivor")
		}
	case d.Level.Data == DUnknown:
		forbid(ActRestore, "unseen")
	}
}

// allowReplace names the members to replace. A member on a host that was reset cannot be replaced,
// and must join again instead.
func (v view) allowReplace(allow func(string, ...any), forbid func(a, why string, args ...any)) {
	if v.joinIsUnsafe() {
		return // only a rebuild is safe
	}
	forbid(ActRestartOthers, "quorum")
	var replaceable, reset []memberView
	for _, m := range v.inState(StateLost, StateDamaged, StateRemoved, StateReverted, StateOtherCluster) {
		if v.wasReset(m) {
			reset = append(reset, m)
		} else {
			replaceable = append(replaceable, m)
		}
	}
	if len(replaceable) > 0 {
		allow(ActReplace, names(replaceable))
	}
	if len(reset) > 0 {
		allow(ActRejoin, names(reset))
	}
}
