package diagnose

import (
	"net/netip"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// The actions that advice allows or forbids. Their names are stable.
const (
	ActRestore       = "restore-snapshot"
	ActResume        = "resume-case"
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

// adviseFunc adds an action to the allowed or the forbidden ones.
type adviseFunc func(action string, why i18n.Text)

// advice returns the actions to take and to avoid, each with its reason.
func advice(v view.Cluster, d Diagnosis) (allowed, forbidden []Advice) {
	allow := func(action string, why i18n.Text) { allowed = append(allowed, Advice{action, why}) }
	forbid := func(action string, why i18n.Text) { forbidden = append(forbidden, Advice{action, why}) }
	allowed = sourceAdvice(v, d)
	switch d.Scenario {
	case Stopped:
		if len(allowed) == 0 {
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
		allowed = append(allowed, quotaAlarmAdvice(v, d))
		forbid(ActDisarmFirst, i18n.New("forbid.disarm-alarm-first.rearms",
			"Do not disarm the alarm first: while the db is above its quota, the next put raises it again."))
	case CertsExpired:
		if !rules.Has(d.Findings, rules.ClockSkew) {
			allow(ActRenewCerts, i18n.New("allow.renew-certificates",
				"Check the clock, then renew the listed certificates with the same CA. etcd reads new files without a restart."))
		}
	case Blocked:
		if rules.Has(d.Findings, rules.DiskFull, rules.DiskReadOnly) {
			allowed = append(allowed, freeSpaceAdvice(v, d))
		}
	case Degraded:
		if rules.Has(d.Findings, rules.DiskFull) {
			allowed = append(allowed, freeSpaceAdvice(v, d))
		}
		if mayBeReconnecting(v, d) {
			allow(ActWait, i18n.New("allow.wait-for-reconnect",
				"Wait, then diagnose again: etcd has just started, and the API server on %s can take about two minutes to reconnect.",
				d.Cause.Subject))
		}
	}
	allowObserving(v, d, allow)
	allowReaddress(v, d, allow)
	if rules.Has(d.Findings, rules.ClockSkew) {
		allow(ActSetClock, i18n.New("allow.set-clock",
			"Correct the clock first, because certificate validity depends on it. Then diagnose again."))
		forbid(ActRenewCerts, i18n.New("forbid.renew-certificates.clock",
			"Do not renew certificates while a clock is wrong: the new ones become invalid when the clock is corrected."))
	}
	if names, from, ok := rules.Extractable(v, d.Findings); ok {
		allow(ActExtract, i18n.New("allow.extract-objects",
			"If %s were deleted by mistake, `salvor undelete --source FILE` restores them while the cluster runs. Copy the file first (%s), because later backups will not contain them. See `salvor explain namespace-deleted` and `crd-deleted`.",
			view.FirstFew(names), from.Place()))
	}
	if rules.Has(d.Findings, rules.DataDirUnmounted) {
		allow(ActMount, i18n.New("allow.mount-volume", "Mount the missing volume, then diagnose again."))
		forbid(ActReplace, i18n.New("forbid.replace-member.unmounted",
			"Do not replace a member whose volume is not mounted: its data is most likely still there."))
		forbid(ActRebuild, i18n.New("forbid.rebuild-from-survivor.unmounted",
			"Do not rebuild while a volume is not mounted: it may have newer data than the mounted disks."))
	}
	if c := d.Cause; c != nil && (d.Scenario == Blocked || d.Scenario == Degraded) {
		allowed = append(allowed, causeAdvice(v, d)...)
		forbidden = append(forbidden, Advice{ActWrong, c.Code.WrongRepair()})
	}
	forbidRestore(v, d, forbid)
	if d.Scenario != Healthy && disksMatter(d) {
		forbid(ActForceNew, i18n.New("forbid.force-new-cluster.tail",
			"Do not start etcd with --force-new-cluster: it may drop the last acknowledged writes in the WAL. Used on two members, it creates two clusters with the same ID."))
		forbid(ActWipe, i18n.New("forbid.wipe-data-dir.evidence",
			"Do not delete or empty any data dir or its WAL: it may be the only copy of acknowledged writes. Salvor renames it and keeps it."))
	}
	return allowed, forbidden
}

func startAdvice(v view.Cluster) Advice {
	if onlyStuck(v) {
		return Advice{ActStart, i18n.New("allow.start-members.unresponsive",
			"Restart the members that do not respond. This does not change any data.")}
	}
	return Advice{ActStart, i18n.New("allow.start-members", "Start the stopped members. This does not change any data.")}
}

// disksMatter reports whether the members' disks may hold data that no backup has.
func disksMatter(d Diagnosis) bool {
	_, pagesRemain := d.PageRecovery()
	return d.Level.Data != D2 && (d.Level.Data != D3 || pagesRemain)
}

// quotaAlarmAdvice says how to resolve a NOSPACE alarm. The bytes in use include old revisions, so only a
// compaction shows whether live data fills the quota.
func quotaAlarmAdvice(v view.Cluster, d Diagnosis) Advice {
	if rules.Has(d.Findings, rules.DiskFull) { // a defragmentation writes a second db
		return freeSpaceAdvice(v, d)
	}
	return Advice{ActCompact, i18n.New("allow.compact-defragment-disarm",
		"Save a snapshot, compact, defragment the members one at a time (the leader last), and disarm the alarm, in that order. Then raise the quota or delete the objects that fill the db.")}
}

// freeSpaceAdvice names what fills a member's disk, if that is known.
func freeSpaceAdvice(v view.Cluster, d Diagnosis) Advice {
	if f, full := d.finding(rules.DiskFull); full {
		if observed := rules.ManualStep(v, f).Advice; !observed.IsZero() {
			return Advice{ActFreeSpace, observed}
		}
	}
	return Advice{ActFreeSpace, i18n.New("allow.free-disk-space", "Free space or inodes, or make the disk writable. Then start the members again.")}
}

// causeAdvice returns the advice of the root cause's rule, or what was observed about that cause instead.
func causeAdvice(v view.Cluster, d Diagnosis) []Advice {
	f, _ := d.finding(d.Cause.Code)
	rebuilds := rejectsData(v, d)
	observed := rules.ManualStep(v, f).Advice
	switch {
	case rebuilds && f.Code == rules.StartFailed, f.Code == rules.DiskFull && !observed.IsZero(): // other advice has said it
		return nil
	case !observed.IsZero():
		return []Advice{{ActRepair, observed}}
	}
	return []Advice{{ActRepair, f.Code.Repair()}}
}

// allowSearch advises how to read the backups that could not be inspected.
func allowSearch(v view.Cluster, d Diagnosis, allow adviseFunc) {
	if _, ok := selection.VaultOutage(v); ok || d.Level.Data == DUnknown && selection.VaultMayHideBackups(v) {
		allow(ActReachVault, i18n.New("allow.reach-vault",
			"First restore access to the whole vault: check the network, credentials and media. `salvor vault ls` shows which targets do not respond."))
	}
	if b, packed := v.NewestPacked(); packed {
		switch {
		case b.InPieces():
			allow(ActJoinPieces, i18n.New("allow.join-pieces",
				"On %s, concatenate the parts that start with %s (the parts are kept), then diagnose again: `%s`", b.Host, b.Path, b.Unpack))
		case b.Unpack != "":
			allow(ActUnpack, i18n.New("allow.unpack-snapshot",
				"Extract %[2]s on %[1]s (the archive is kept; move it away if it is unusable), then diagnose again: `%[3]s`",
				b.Host, b.Path, b.Unpack))
		default:
			allow(ActUnpack+"-somehow", i18n.New("allow.unpack-snapshot-somehow",
				"Extract %[2]s on %[1]s (format: %[3]s) into a new directory next to it, then diagnose again. If it is unusable, move it away.",
				b.Host, b.Path, b.Packed))
		}
	}
	places, links := v.UnreadByKind()
	if len(places) > 0 {
		allow(ActReadRest, readRestText(view.FirstFewTexts(places)))
	}
	if len(links) > 0 {
		allow(ActFollowLinks, i18n.New("allow.follow-links",
			"A symlink that may lead to snapshots cannot be followed (%s). Fix it, then diagnose again.", view.FirstFewTexts(links)))
	}
}

// allowObserving advises how to observe the hosts and members that could not be observed.
func allowObserving(v view.Cluster, d Diagnosis, allow adviseFunc) {
	unreachable, unreadable := unreachableMembers(v), unreadableMembers(v)
	if hidden := rules.PartlyObserved(v); v.QuorumServing && len(hidden) > 0 && d.Scenario == Unreachable {
		unreadable = hidden // all members are serving
	}
	if len(unreachable) > 0 && (d.Scenario == Unreachable || blockedTie(v) != nil) { // otherwise the host's finding gives this advice
		allow(ActReachHosts, i18n.New("allow.reach-missing-hosts",
			"First restore access to %s: check power, network and SSH. Then diagnose again.", strings.Join(unreachable, ", ")))
		if hosts := unreachableHosts(v); len(hosts) > 0 && d.hasCurrentSurvivor() {
			allow(ActGiveUp, giveUpText(v, hosts))
		}
	}
	if len(v.Unconfigured) > 0 && d.Scenario == Unreachable {
		allow(ActReachHosts, i18n.New("allow.reach-missing-hosts.unlisted",
			"Add the member %s and its host to salvor.yaml, so that Salvor can check it. If that host will never come back, add it anyway, and pass it to `salvor recover --gone`.",
			strings.Join(view.EntryNames(v.Unconfigured...), ", ")))
	}
	if len(unreadable) > 0 && (d.Scenario == Unreachable || d.Scenario == Degraded) {
		allow(ActReadRest, readRestText(strings.Join(unreadable, ", ")))
	}
}

func giveUpText(v view.Cluster, hosts []string) i18n.Text {
	names, flags := strings.Join(hosts, ", "), "--gone "+strings.Join(hosts, " --gone ")
	if blockedTie(v) != nil {
		return i18n.New("allow.give-up-hosts.tie",
			"If %s will never come back, make sure that it stays off, and add `%s` to the `salvor restore` command.", names, flags)
	}
	return i18n.New("allow.give-up-hosts",
		"If %s will never come back, make sure that it stays off, and recover without it: `salvor recover %s`.", names, flags)
}

// forbidRestore forbids a restore from a backup, with the reason, wherever it would lose data or not help.
func forbidRestore(v view.Cluster, d Diagnosis, forbid adviseFunc) {
	switch {
	case d.Scenario == CertsExpired:
		forbid(ActRestore, i18n.New("forbid.restore-snapshot.certs",
			"Do not restore a snapshot: the data is intact, and restored members would fail on the same certificates. Every write since the snapshot would be lost for nothing."))
	case d.Replaced() && d.Scenario == Rewound: // a restore is one of the two valid choices
	case copiesMayDiffer(v, d):
		forbid(ActRestore, i18n.New("forbid.restore-snapshot.split",
			"Do not restore a snapshot by hand: the members may hold different data, and each copy may have writes that the others lack."))
	case d.Level.Data == D0:
		forbid(ActRestore, i18n.New("forbid.restore-snapshot.intact",
			"Do not restore a snapshot: the data is intact (D0), and a restore would throw away acknowledged writes."))
	case d.Level.Data == D1:
		_, waits := d.Waiting()
		if c, _ := d.Chosen(); !c.NeedsName && !waits {
			forbid(ActRestore, i18n.New("forbid.restore-snapshot.survivor",
				"Do not restore a snapshot: the surviving disks have newer writes (D1), which a restore would throw away."))
		}
	case d.Level.Data == DUnknown:
		forbid(ActRestore, i18n.New("forbid.restore-snapshot.unseen",
			"Do not restore a snapshot yet: members that could not be checked may have all the data. If they come back after a restore, you will have two clusters."))
	}
}

// allowReplace names the members to replace. A member on a host that was reset cannot be replaced,
// and must join again instead.
func allowReplace(v view.Cluster, allow, forbid adviseFunc) {
	if selection.JoinIsUnsafe(v) {
		return // only a rebuild is safe
	}
	forbid(ActRestartOthers, i18n.New("forbid.restart-healthy-members.quorum",
		"Do not restart the healthy members: if one more goes down, etcd loses quorum."))
	var replaceable, reset []view.Member
	for _, m := range v.InState(cluster.StateLost, cluster.StateDamaged, cluster.StateRemoved, cluster.StateReverted, cluster.StateOtherCluster) {
		if v.WasReset(m) {
			reset = append(reset, m)
		} else {
			replaceable = append(replaceable, m)
		}
	}
	if len(replaceable) > 0 {
		allow(ActReplace, i18n.New("allow.replace-member",
			"Replace %s: remove it from the member list, then add it back as a learner. The other members keep serving.",
			view.Names(replaceable)))
	}
	if len(reset) > 0 {
		allow(ActRejoin, i18n.New("allow.join-anew",
			"Continue without %s: the files that start it are missing from its host. `salvor recover` removes it from the member list. To rejoin it, restore its files from another host (`salvor workloads nodes repair HOST`) or from a backup (`salvor vault put-back`), then run `salvor recover` again.",
			view.Names(reset)))
	}
}

// allowReaddress advises how to repair changed addresses.
func allowReaddress(v view.Cluster, d Diagnosis, allow adviseFunc) {
	if d.Scenario == Readdressed && findRebuild(v, d).members == nil {
		allow(ActReaddress, i18n.New("allow.change-addresses",
			"Update the addresses. If etcd cannot form a quorum without them, it is rebuilt from the most advanced member."))
	}
	if away := unreachableIPs(v); len(away) > 0 {
		allow(ActReaddress+"-unreached", i18n.New("allow.change-addresses-unreached",
			"If the unreachable hosts have new IP addresses, specify them: `salvor recover --readdress %s`.",
			strings.Join(away, "=NEW,")+"=NEW"))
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

func readRestText(unread any) i18n.Text {
	return i18n.New("allow.read-the-rest",
		"Find out why %s could not be read completely. Then diagnose again as root, with a longer timeout (--budget), or with a client certificate that etcd accepts.", unread)
}
