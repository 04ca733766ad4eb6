package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Actions that advice allows or forbids; their names are stable.
const (
	ActRestore       = "restore-snapshot"
	ActStart         = "start-members"
	ActReplace       = "replace-member"
	ActJoinAnew      = "join-anew"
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
	ActUnpack        = "unpack-snapshot" // or "unpack-snapshot-somehow", where no single command does it
	ActRestartOthers = "restart-healthy-members"
	ActSetClock      = "set-clock"
	ActMount         = "mount-volume"
	ActRaiseQuota    = "raise-quota"
	ActReaddress     = "change-addresses" // or "change-addresses-unreached"
	// ActWait gives an API server time to reconnect to an etcd that has just started.
	ActWait = "wait-for-reconnect"
	// ActChoose picks one of several copies of the data that conflict.
	ActChoose = "choose-source"
	// ActExtract takes single objects out of a backup, without a restore.
	ActExtract = "extract-objects"
	// ActRepair is the repair on the page of the root cause.
	ActRepair = "repair-cause"
	// ActWrong is the repair that makes it worse, by the same page.
	ActWrong = "wrong-repair"
)

// advice says what may be done and what must not, each with its reason.
func (v view) advice(d Diagnosis) (allowed, forbidden []Advice) {
	allow := func(a string, args ...any) {
		allowed = append(allowed, Advice{a, i18n.New("allow."+a, args...)})
	}
	forbid := func(a, why string, args ...any) {
		forbidden = append(forbidden, Advice{a, i18n.New("forbid."+a+"."+why, args...)})
	}
	allowed = v.waysForward(d)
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
		allow(outOfAlarm(d))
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
	v.allowSight(d, allow)
	v.allowReaddress(d, allow)
	if has(d.Findings, ClockSkew) {
		allow(ActSetClock)
		forbid(ActRenewCerts, "clock")
	}
	if names, from, ok := v.extractable(d.Findings); ok {
		allow(ActExtract, some(names), from.id())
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

// waysForward returns the advice on which data to continue with.
func (v view) waysForward(d Diagnosis) (out []Advice) {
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
		out = append(out, v.withNewerPages(d, d.waysBack())...)
	}
	return out
}

// waysBack says what a cluster without a quorum of sound disks is rebuilt from.
func (d Diagnosis) waysBack() (out []Advice) {
	switch c, ok := d.Chosen(); {
	case !ok:
	case c.Kind == FromPages:
		out = append(out, Advice{ActRebuild, i18n.New("allow."+ActRebuild+".db", c.Member, c.Revision.Value)})
	case c.stored():
		out = append(out, Advice{ActRestore, i18n.New("allow."+ActRestore, c.place())})
	default:
		out = append(out, Advice{ActRebuild, i18n.New("allow."+ActRebuild, c.Log, c.LastTerm, c.LastIndex)})
	}
	if c, ok := d.further(); ok {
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

// further finds the stored candidate that has more revisions than the chosen survivor.
func (d Diagnosis) further() (Candidate, bool) {
	chosen, _ := d.Chosen()
	for _, c := range d.Candidates {
		if chosen.Kind == FromSurvivor && chosen.Revision.OK && c.stored() && c.Integrity != Unusable && c.Revision.Value > chosen.Revision.Value {
			return c, true
		}
	}
	return Candidate{}, false
}

// outOfAlarm is the way out of a quota alarm.
func outOfAlarm(d Diagnosis) string {
	switch {
	case has(d.Findings, DiskFull): // a defragmentation writes a second db
		return ActFreeSpace
	case has(d.Findings, QuotaFullOfData):
		return ActRaiseQuota
	}
	return ActCompact
}

// allowSearch says where backups may lie that nobody could look at.
func (v view) allowSearch(d Diagnosis, allow func(a string, args ...any)) {
	if _, ok := v.silence(); ok || d.Level.Data == DUnknown && v.vaultHides() {
		allow(ActReachVault)
	}
	if b, packed := v.packed(); packed {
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
		allow(ActReadRest, some(places))
	}
	if len(links) > 0 {
		allow(ActFollowLinks, some(links))
	}
}

// allowSight says how to see what could not be seen.
func (v view) allowSight(d Diagnosis, allow func(a string, args ...any)) {
	away, opaque := slices.Concat(v.awayNames(), called(v.strangers...)), v.opaqueNames()
	if hidden := v.hidden(); v.alive && len(hidden) > 0 && d.Scenario == Unreachable {
		opaque = hidden // all serve
	}
	if len(away) > 0 && d.Scenario == Unreachable { // else the host's finding says it
		allow(ActReachHosts, strings.Join(away, ", "))
		if hosts := v.awayHosts(); len(hosts) > 0 && !v.alive && len(v.usable()) > 0 {
			allow(ActGiveUp, strings.Join(hosts, ", "), "--gone "+strings.Join(hosts, " --gone "))
		}
	}
	if len(opaque) > 0 && (d.Scenario == Unreachable || d.Scenario == Degraded) {
		allow(ActReadRest, strings.Join(opaque, ", "))
	}
}

func (v view) forbidRestore(d Diagnosis, forbid func(a, why string, args ...any)) {
	switch {
	case d.Scenario == CertsExpired:
		forbid(ActRestore, "certs")
	case d.Replaced() && d.Scenario == Rewound: // a restore is one of the two ways forward
	case split(d.Findings), d.Scenario == Rewound:
		forbid(ActRestore, "split")
	case d.Level.Data == D0:
		forbid(ActRestore, "intact")
	case d.Level.Data == D1:
		_, waits := d.Waiting()
		if _, further := d.further(); !further && !waits {
			forbid(ActRestore, "survivor")
		}
	case d.Level.Data == DUnknown:
		forbid(ActRestore, "unseen")
	}
}

// allowReplace names who is replaced, and what to do about those that cannot be: their
// machines were reset.
func (v view) allowReplace(allow func(string, ...any), forbid func(a, why string, args ...any)) {
	if v.joinIsUnsafe() {
		return // only a rebuild is safe
	}
	forbid(ActRestartOthers, "quorum")
	var here, reset []memberView
	for _, m := range v.with(StateLost, StateDamaged, StateRemoved, StateReverted, StateOtherCluster) {
		if v.wasReset(m) {
			reset = append(reset, m)
		} else {
			here = append(here, m)
		}
	}
	if len(here) > 0 {
		allow(ActReplace, names(here))
	}
	if len(reset) > 0 {
		allow(ActJoinAnew, names(reset))
	}
}
