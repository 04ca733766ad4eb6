package diagnose

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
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
func advice(v view.Cluster, d Diagnosis) (allowed, forbidden []Advice) {
	allow := func(a string, args ...any) {
		allowed = append(allowed, Advice{a, i18n.New("allow."+a, args...)})
	}
	forbid := func(a, why string, args ...any) {
		forbidden = append(forbidden, Advice{a, i18n.New("forbid."+a+"."+why, args...)})
	}
	allowed = sourceAdvice(v, d)
	switch d.Scenario {
	case Stopped:
		if _, cannotStart := selection.TieBreaker(v); !cannotStart && !operatorMustChoose(v, d) {
			allowed = append(allowed, startAdvice(v))
		}
	case MemberLost, OtherCluster:
		allowReplace(v, allow, forbid)
	case MajorityLost, DataDamaged:
		if _, waits := d.Waiting(); waits {
			allowSearch(v, d, allow)
		}
	case AllLost:
		allowSearch(v, d, allow)
	case NoSpace:
		allow(quotaAlarmAction(d))
		forbid(ActDisarmFirst, "rearms")
	case CertsExpired:
		if !rules.Has(d.Findings, rules.ClockSkew) {
			allow(ActRenewCerts)
		}
	case Blocked:
		if rules.Has(d.Findings, rules.DiskFull, rules.DiskReadOnly, rules.NoQuorumThoughLive) {
			allow(ActFreeSpace)
		}
	case Degraded:
		if rules.Has(d.Findings, rules.DiskFull) {
			allow(ActFreeSpace)
		}
		if mayBeReconnecting(v, d) {
			allow(ActWait, d.Cause.Subject)
		}
	}
	allowObserving(v, d, allow)
	allowReaddress(v, d, allow)
	if rules.Has(d.Findings, rules.ClockSkew) {
		allow(ActSetClock)
		forbid(ActRenewCerts, "clock")
	}
	if names, from, ok := rules.Extractable(v, d.Findings); ok {
		allow(ActExtract, view.FirstFew(names), from.Place())
	}
	if rules.Has(d.Findings, rules.DataDirUnmounted) {
		allow(ActMount)
		forbid(ActReplace, "unmounted")
		forbid(ActRebuild, "unmounted")
	}
	if c := d.Cause; c != nil && (d.Scenario == Blocked || d.Scenario == Degraded) {
		allowed = append(allowed, Advice{ActRepair, i18n.New("repair." + string(c.Code))})
		forbidden = append(forbidden, Advice{ActWrong, i18n.New("wrong." + string(c.Code))})
	}
	forbidRestore(v, d, forbid)
	if d.Scenario != Healthy && disksMatter(d) {
		forbid(ActForceNew, "tail")
		forbid(ActWipe, "evidence")
	}
	return allowed, forbidden
}

func startAdvice(v view.Cluster) Advice {
	if onlyStuck(v) {
		return Advice{ActStart, i18n.New("allow.start-members.unresponsive")}
	}
	return Advice{ActStart, i18n.New("allow." + ActStart)}
}

// disksMatter reports whether the members' disks may hold data that no backup has.
func disksMatter(d Diagnosis) bool {
	_, pagesRemain := d.PageRecovery()
	return d.Level.Data != D2 && (d.Level.Data != D3 || pagesRemain)
}

// sourceAdvice returns the advice on which data to continue with.
func sourceAdvice(v view.Cluster, d Diagnosis) (out []Advice) {
	if command, source, ok := resolution(v, d); ok {
		text := i18n.New("allow."+ActChoose, source.ID, source.Revision.Value, command)
		if selection.LeadsInUserChanges(v, source) {
			text = i18n.New("allow."+ActChoose+".compared", source.ID, command)
		}
		out = append(out, Advice{ActChoose, text})
	}
	if operatorMustChoose(v, d) {
		tied := selection.TiedMembers(v)
		a, b := cmdline.QuoteShell("survivor:"+tied[0]), cmdline.QuoteShell("survivor:"+tied[1])
		out = append(out, Advice{ActChoose, i18n.New("allow."+ActChoose+".tie", selection.RebuildChoices(tied), a, b)})
	}
	if member, ok := rebuildSource(v, d); ok {
		out = append(out, Advice{ActRebuild, i18n.New("allow."+ActRebuild+".incomplete-wal", member)})
	}
	if d.rebuilds() {
		out = append(out, withNewerPages(v, d, d.rebuildAdvice())...)
	}
	return out
}

// rebuildAdvice says what to rebuild from when there is no quorum of intact disks.
func (d Diagnosis) rebuildAdvice() (out []Advice) {
	c, ok := d.Chosen()
	switch {
	case !ok:
	case c.Kind == selection.FromPages:
		out = append(out, Advice{ActRebuild, i18n.New("allow."+ActRebuild+".db", c.Member, c.Revision.Value)})
	case c.Stored():
		out = append(out, Advice{ActRestore, i18n.New("allow."+ActRestore, c.Location())})
	default:
		out = append(out, Advice{ActRebuild, i18n.New("allow."+ActRebuild, c.Log, c.LastTerm, c.LastIndex)})
	}
	if c, ok := selection.StoredAheadOfSurvivor(d.Candidates); ok {
		out = append(out, Advice{ActRestore, i18n.New("allow.restore-snapshot.further", c.ID, c.Revision.Value)})
	}
	return out
}

// withNewerPages adds the readable pages of a damaged db to the advice, first if they keep more.
func withNewerPages(v view.Cluster, d Diagnosis, advice []Advice) []Advice {
	c, better := newerPages(v, d)
	if c.ID == "" {
		return advice
	}
	pages := Advice{ActRebuild, i18n.New("allow."+ActRebuild+".pages", c.Member, c.ID)}
	if better {
		return slices.Insert(advice, 0, pages)
	}
	return append(advice, pages)
}

// quotaAlarmAction returns the action that resolves a NOSPACE alarm.
func quotaAlarmAction(d Diagnosis) string {
	switch {
	case rules.Has(d.Findings, rules.DiskFull): // a defragmentation writes a second db
		return ActFreeSpace
	case rules.Has(d.Findings, rules.QuotaFullOfData):
		return ActRaiseQuota
	}
	return ActCompact
}

// allowSearch advises how to read the backups that could not be inspected.
func allowSearch(v view.Cluster, d Diagnosis, allow func(a string, args ...any)) {
	if _, ok := selection.VaultOutage(v); ok || d.Level.Data == DUnknown && selection.VaultMayHideBackups(v) {
		allow(ActReachVault)
	}
	if b, packed := v.NewestPacked(); packed {
		switch {
		case b.InPieces():
			allow(ActJoinPieces, b.Host, b.Path, b.Unpack)
		case b.Unpack != "":
			allow(ActUnpack, b.Host, b.Path, b.Unpack)
		default:
			allow(ActUnpack+"-somehow", b.Host, b.Path, b.Packed)
		}
	}
	places, links := v.UnreadByKind()
	if len(places) > 0 {
		allow(ActReadRest, view.FirstFewTexts(places))
	}
	if len(links) > 0 {
		allow(ActFollowLinks, view.FirstFewTexts(links))
	}
}

// allowObserving advises how to observe the hosts and members that could not be observed.
func allowObserving(v view.Cluster, d Diagnosis, allow func(a string, args ...any)) {
	unreachable, unreadable := slices.Concat(unreachableMembers(v), view.EntryNames(v.Unconfigured...)), unreadableMembers(v)
	if hidden := rules.PartlyObserved(v); v.QuorumServing && len(hidden) > 0 && d.Scenario == Unreachable {
		unreadable = hidden // all members are serving
	}
	if len(unreachable) > 0 && d.Scenario == Unreachable { // otherwise the host's finding gives this advice
		allow(ActReachHosts, strings.Join(unreachable, ", "))
		if hosts := unreachableHosts(v); len(hosts) > 0 && !v.QuorumServing && len(selection.UsableSurvivors(v)) > 0 {
			allow(ActGiveUp, strings.Join(hosts, ", "), "--gone "+strings.Join(hosts, " --gone "))
		}
	}
	if len(unreadable) > 0 && (d.Scenario == Unreachable || d.Scenario == Degraded) {
		allow(ActReadRest, strings.Join(unreadable, ", "))
	}
}

// forbidRestore forbids a restore from a backup, with the reason, wherever it would lose data or not help.
func forbidRestore(v view.Cluster, d Diagnosis, forbid func(a, why string, args ...any)) {
	switch {
	case d.Scenario == CertsExpired:
		forbid(ActRestore, "certs")
	case d.Replaced() && d.Scenario == Rewound: // a restore is one of the two valid choices
	case copiesMayDiffer(v, d):
		forbid(ActRestore, "split")
	case d.Level.Data == D0:
		forbid(ActRestore, "intact")
	case d.Level.Data == D1:
		_, waits := d.Waiting()
		if _, further := selection.StoredAheadOfSurvivor(d.Candidates); !further && !waits {
			forbid(ActRestore, "survivor")
		}
	case d.Level.Data == DUnknown:
		forbid(ActRestore, "unseen")
	}
}

// allowReplace names the members to replace. A member on a host that was reset cannot be replaced,
// and must join again instead.
func allowReplace(v view.Cluster, allow func(string, ...any), forbid func(a, why string, args ...any)) {
	if selection.JoinIsUnsafe(v) {
		return // only a rebuild is safe
	}
	forbid(ActRestartOthers, "quorum")
	var replaceable, reset []view.Member
	for _, m := range v.InState(cluster.StateLost, cluster.StateDamaged, cluster.StateRemoved, cluster.StateReverted, cluster.StateOtherCluster) {
		if v.WasReset(m) {
			reset = append(reset, m)
		} else {
			replaceable = append(replaceable, m)
		}
	}
	if len(replaceable) > 0 {
		allow(ActReplace, view.Names(replaceable))
	}
	if len(reset) > 0 {
		allow(ActRejoin, view.Names(reset))
	}
}

// allowReaddress advises how to repair changed addresses.
func allowReaddress(v view.Cluster, d Diagnosis, allow func(a string, args ...any)) {
	if d.Scenario == Readdressed {
		allow(ActReaddress)
	}
	if away := unreachableIPs(v); len(away) > 0 {
		allow(ActReaddress+"-unreached", strings.Join(away, "=NEW,")+"=NEW")
	}
}

// unreachableIPs returns the SSH addresses of unreachable hosts, if they are IP addresses.
func unreachableIPs(v view.Cluster) (out []string) {
	for _, h := range v.Facts.Config.Hosts {
		facts, _ := v.Facts.Host(h.Name)
		if ssh, err := cluster.ParseSSHAddress(h.Address); err == nil && isIP(ssh.Host) && !facts.Reached.OK && !h.Gone {
			out = append(out, v.Facts.Config.Moves.Reverse().Host(ssh.Host))
		}
	}
	return out
}

func isIP(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil
}
