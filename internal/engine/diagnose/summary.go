package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// summary describes the incident. A history that was left behind may be old news, so it follows an outage.
func summary(v view.Cluster, d Diagnosis) i18n.Text {
	if i := slices.IndexFunc(d.Findings, func(f rules.Finding) bool { return f.Code == rules.ClusterReplaced }); i >= 0 {
		return d.Findings[i].Text
	}
	switch left := selection.LeftBehind(v); {
	case len(left) == 0 || d.Scenario == AllLost: // the operator then chooses among the vault's histories
		return summaryOfOutage(v, d)
	case d.Scenario == Rewound || v.QuorumServing:
		return left[0].Text()
	default:
		return i18n.Join([]i18n.Text{summaryOfOutage(v, d), left[0].Text()}, " ")
	}
}

// summaryOfOutage is one sentence. Special cases come before the text of the scenario.
func summaryOfOutage(v view.Cluster, d Diagnosis) i18n.Text {
	scenario := d.Scenario
	if f, ok := d.deletedFiles(); ok {
		return f.Text
	}
	if f, ok := serverCause(d); ok {
		return f.Text
	}
	if scenario == AllLost && d.Level.Data == D3 {
		return summaryWithoutData(v, d)
	}
	if scenario == AllLost && d.Level.Data == DUnknown {
		return summaryOfUnreadBackups(v, d)
	}
	if c, isAhead := selection.PagesAhead(d.Candidates); isAhead && scenario == AllLost {
		return i18n.New("scenario.pages-newer",
			"No member has intact data. The db of %s is damaged but newer than the backup: you can keep its readable pages, or restore the backup and lose everything after it.", c.Member)
	}
	if c, mustName := d.sourceToName(v); mustName && !copiesMayDiffer(v, d) && len(d.Rivals()) > 0 {
		return i18n.New("scenario.rivals",
			"No copy of the data is known to contain all the others: %s and %s differ. Salvor does not choose between them, so name the one to keep.", c.ID, d.Rivals()[0].ID)
	}
	if c, _ := d.Chosen(); scenario == AllLost && c.NeedsName && c.Kind == selection.FromSnapshot && c.Integrity == selection.Partial {
		return i18n.New("scenario.unverified",
			"No member has the newest data. It is in %s, a copied db without a checksum, which Salvor uses only if you name it.", c.ID)
	}
	if c, _ := d.Chosen(); scenario == AllLost && d.choseDBWithoutWAL() {
		return i18n.New("scenario.logs-gone",
			"No member can start, but the db of %s is intact and newer than every backup found. Its WAL is missing, so writes that had not reached the db are lost.", c.Member)
	}
	if c, _ := d.Chosen(); scenario == AllLost && d.hasOvertakenSurvivor() && (c.LastIndex > 0 && c.Kind == selection.FromVault || v.OriginOf(c.Host, c.Path).Replayed) {
		return i18n.New("scenario.log-ahead",
			"etcd has permanently lost quorum, and the shipped log in the vault is newer than every surviving disk.")
	}
	if scenario == AllLost && d.hasOvertakenSurvivor() {
		return i18n.New("scenario.backup-ahead", "etcd has permanently lost quorum, and a backup is newer than every surviving disk.")
	}
	if reverted := v.InState(cluster.StateReverted); len(reverted) > 0 && (scenario == DataDamaged || scenario == MajorityLost) {
		return i18n.New("scenario.reverted",
			"The disks of %s were reverted to an earlier state, and fewer than a quorum of WALs have every committed entry. Starting the members would lose acknowledged writes. Rebuild them from the disk with the most complete data.",
			view.Names(reverted))
	}
	if i := slices.IndexFunc(d.Findings, func(f rules.Finding) bool { return f.Code == rules.DataLeftBehind }); i >= 0 && !rules.Has(d.Findings, rules.HistoryRewound) {
		return i18n.New("scenario.left-behind",
			"%s has data from another history, which this cluster may lack. To keep that data, run `salvor restore SOURCE`. To discard it, move a copy elsewhere, supersede a backup with `salvor backup --new-cluster`, or replace a member with `salvor recover --source quorum` (`disks` if no member is serving).",
			d.Findings[i].Subject)
	}
	return summaryOfScenario(v, d)
}

// summaryOfScenario describes a scenario to which no special case applies.
func summaryOfScenario(v view.Cluster, d Diagnosis) i18n.Text {
	switch d.Scenario {
	case Healthy:
		return i18n.New("scenario.healthy", "{1:|All }%d {member is|members are} serving. There is nothing to recover.", len(v.Members))
	case AllLost:
		return i18n.New("scenario.all-lost",
			"No member has usable data left (%d configured). The cluster can only be restored from a snapshot, and everything written after it is lost.", len(v.Members))
	case Rewound:
		return i18n.New("scenario.rewound",
			"Newer data exists than this cluster has. Salvor does not choose between two histories, so select one with `salvor restore SOURCE`. To keep the data being served, move the other files elsewhere, supersede a backup with `salvor backup --new-cluster`, or replace members with `--source quorum`.")
	case NoSpace:
		return summaryOfNoSpace(v)
	case CertsExpired:
		return i18n.New("scenario.certs-expired",
			"The members cannot connect to each other because their certificates are not currently valid. No data is lost: renew the certificates or correct the clock; do not restore.")
	case Stopped:
		return summaryOfStopped(v)
	case MajorityLost, MemberLost:
		return summaryOfLost(v, d.Scenario)
	case DataDamaged:
		if broken := damagedMembers(v); len(broken) > 0 {
			return i18n.New("scenario.data-damaged",
				"etcd has lost quorum because files{ of %[1]s} are damaged. Salvor recovers as much as the members' WALs and dbs still contain.",
				view.Names(broken))
		}
		return i18n.New("scenario.no-quorum-left",
			"etcd has lost quorum: %s can no longer take part in one. Salvor recovers as much as the members' WALs and dbs still contain.",
			view.Names(slices.DeleteFunc(slices.Clone(v.Members), v.IsIntactVoter)))
	case Readdressed:
		return i18n.New("scenario.readdressed",
			"The address or name of %s has changed, and the cluster still uses the old one. The data is intact.",
			strings.Join(movedNames(v, d.Findings), ", "))
	case OtherCluster:
		return i18n.New("scenario.impostor",
			"%s is a member of another cluster. Stop and replace it before any client writes to it.",
			view.Names(v.InState(cluster.StateOtherCluster)))
	case Unreachable:
		return summaryOfUnreachable(v)
	}
	return summaryOfOtherFault(v, d)
}

// summaryOfNoSpace states the size of the db, because the alarm outlives its cause.
func summaryOfNoSpace(v view.Cluster) i18n.Text {
	const nearlyFull = 80
	percent, known := rules.QuotaPercent(v)
	switch {
	case !known:
		return i18n.New("scenario.no-space-alarm", "etcd rejects writes because of a NOSPACE alarm. No data is lost.")
	case percent < nearlyFull:
		return i18n.New("scenario.no-space-left-over", "etcd rejects writes because a NOSPACE alarm is still active, although the db takes only %d%% of its quota. No data is lost.", percent)
	}
	return i18n.New("scenario.no-space",
		"etcd rejects writes because its db has reached the quota. No data is lost: it needs free space, not a restore.")
}

// summaryOfUnreachable says what could not be observed, and what that may hide.
func summaryOfUnreachable(v view.Cluster) i18n.Text {
	if v.QuorumServing && len(rules.PartlyObserved(v)) > 0 {
		return i18n.New("scenario.hidden",
			"All members are serving, but important information on %s could not be read, so a fault may be undetected.",
			strings.Join(rules.PartlyObserved(v), ", "))
	}
	tooFewForQuorum := v.UnobservedVoters() < v.Quorum && len(unreadableMembers(v)) == 0 && !v.QuorumServing
	if len(v.Unconfigured) > 0 && tooFewForQuorum && len(v.ServesAPIServer) == 0 {
		return i18n.New("scenario.quorum-needs-unlisted",
			"etcd has no quorum without %s, which is not in salvor.yaml. Its data may be intact, so Salvor rebuilds nothing until it knows that member.",
			strings.Join(view.EntryNames(v.Unconfigured...), ", "))
	}
	if away := unreachableMembers(v); len(away) > 0 && tooFewForQuorum {
		return i18n.New("scenario.quorum-needs",
			"etcd has no quorum without %s, which is unreachable. Its data may be intact, so Salvor rebuilds nothing unless you declare it permanently gone.",
			strings.Join(away, ", "))
	}
	return i18n.New("scenario.unreachable",
		"There is not enough information: %s may still have quorum. Do not rebuild anything until it is known whether data is lost.",
		strings.Join(possibleQuorum(v), ", "))
}

// summaryOfOtherFault describes a fault that is not in etcd's data, by its root cause if that is serious.
func summaryOfOtherFault(v view.Cluster, d Diagnosis) i18n.Text {
	scenario := d.Scenario
	if f, ok := rules.RootCause(d.Findings); ok && (scenario == Degraded || scenario == Blocked) && (f.Severity == rules.Critical || rules.ExplainsCritical(d.Findings, f) || onlyLearners(v)) {
		return f.Text
	}
	if unseen := slices.Concat(unreachableMembers(v), unreadableMembers(v)); scenario == Degraded && v.QuorumServing && len(unseen) > 0 {
		return i18n.New("scenario.unseen",
			"etcd has quorum, but %s could not be checked completely and may have a problem.", strings.Join(unseen, ", "))
	}
	if l, nodes := chain.BrokenForPods(v.Chain); scenario == Degraded && len(nodes) > 0 {
		return Outage{Host: nodes[0].Host, Link: l}.summary()
	}
	if scenario == Blocked {
		return i18n.New("scenario.blocked",
			"etcd cannot serve, and the cause is unknown. No damage was found in its data, so a restore would not help.")
	}
	return i18n.New("scenario.degraded",
		"etcd has quorum, but there is a problem that Salvor cannot repair automatically. See the findings.")
}

// summaryOfLost names the members that no longer have the cluster's data.
func summaryOfLost(v view.Cluster, scenario Scenario) i18n.Text {
	states := append(v.Facts.Config.Profile().EmptiedStates, cluster.StateDamaged, cluster.StateRemoved, cluster.StateReverted)
	lost := view.Names(v.InState(states...))
	if scenario == MajorityLost && len(v.Unstarted) > 0 {
		return i18n.New("scenario.never-started",
			"etcd has lost quorum: %[1]s was added as a voting member and never started{, and the data of %[2]s is lost or damaged}. The acknowledged writes are on the remaining disks.",
			strings.Join(view.EntryNames(v.Unstarted...), ", "), lost)
	}
	if scenario == MajorityLost {
		return i18n.New("scenario.majority-lost",
			"etcd has permanently lost quorum: the data of %s is lost or damaged. Acknowledged writes must be recovered from the surviving disks.", lost)
	}
	return i18n.New("scenario.member-lost",
		"The data of %s is lost or damaged. The cluster still has quorum and is serving, but with reduced or no fault tolerance.", lost)
}

// possibleQuorum names the members that may have a quorum which Salvor cannot see. If none is
// unreachable or unreadable, the evidence is indirect, such as a ready API server, and it names them all.
func possibleQuorum(v view.Cluster) []string {
	names := slices.Concat(unreachableMembers(v), view.EntryNames(v.Unconfigured...), unreadableMembers(v))
	if len(names) == 0 {
		for _, m := range v.Members {
			names = append(names, m.Config.Name)
		}
	}
	return names
}

// summaryOfUnreadBackups says which backups could not be read, when no member has data.
func summaryOfUnreadBackups(v view.Cluster, d Diagnosis) i18n.Text {
	if id, ok := d.snapshotNeedingTime(); ok {
		return i18n.New("scenario.newest-unread",
			"No member has usable data left (%d configured), and reading the newest snapshot, %s, timed out. Salvor recommends nothing older until it has been read. Diagnose again with a longer timeout (--budget 5m), or choose with --source.",
			len(v.Members), id)
	}
	if b, ok := v.NewestPacked(); ok && b.InPieces() {
		return i18n.New("scenario.in-pieces",
			"No member has usable data left (%[1]d configured), and the newest snapshot is split into parts, starting with %[3]s on %[2]s. Concatenate them, then diagnose again.",
			len(v.Members), b.Host, b.Path)
	} else if ok {
		return i18n.New("scenario.packed",
			"No member has usable data left (%[1]d configured), and the newest snapshot is in an archive (%[4]s): %[3]s on %[2]s. Extract it, then diagnose again.",
			len(v.Members), b.Host, b.Path, b.Packed)
	}
	if places := v.UnreadLocations(); len(places) > 0 && !selection.VaultMayHideBackups(v) {
		return i18n.New("scenario.places-unread",
			"No member has usable data left (%d configured), and there may be snapshots in locations that could not be read: %s. Check them before you accept any data loss.",
			len(v.Members), view.FirstFewTexts(places))
	}
	return i18n.New("scenario.vault-silent",
		"No member has usable data left (%d configured), and all or part of the vault does not respond. It may have a newer backup, so check it before you accept any data loss.", len(v.Members))
}

// summaryWithoutData says what the operator can still try when nothing is recommended.
func summaryWithoutData(v view.Cluster, d Diagnosis) i18n.Text {
	if c, ok := d.PageRecovery(); ok {
		return i18n.New("scenario.remains",
			"No member has fully recoverable data (%[1]d configured), and no usable snapshot was found. Look for backups first. If there are none, `--source %[3]s` recovers what is left of the db of %[2]s.",
			len(v.Members), c.Member, cmdline.QuoteShell(c.ID))
	}
	if c, ok := d.newestContestedBackup(); ok {
		return i18n.New("scenario.contested",
			"No member has usable data left (%d configured). Several clusters have written backups under this name, and one may be a rehearsal. `salvor diagnose --verbose` shows where each was taken; `%s` restores the newest.",
			len(v.Members), selection.RestoreCommand(c.ID))
	}
	if c, ok := d.sourceOnlyByName(); ok {
		return i18n.New("scenario.other-members",
			"No member has usable data left (%d configured). The snapshot %s is intact, but lists different member names and addresses. If it belongs to this cluster, run `%s`.",
			len(v.Members), c.Path, selection.RestoreCommand(c.ID))
	}
	return i18n.New("scenario.nothing-left",
		"No member has usable data left (%d configured), and no usable snapshot was found. Look for backups elsewhere: add files to `snapshots` in salvor.yaml or specify a vault with `--target`, then diagnose again.", len(v.Members))
}

// damagedMembers returns the members whose files prevent a quorum from forming, including members
// that hang on such files.
func damagedMembers(v view.Cluster) []view.Member {
	return slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool {
		return m.State != cluster.StateDamaged && m.State != cluster.StateRemoved && !m.HasFatalDamage()
	})
}

// onlyLearners reports whether all members are serving, except for one or more learners.
func onlyLearners(v view.Cluster) bool {
	learners := len(v.InState(cluster.StateLearner))
	return learners > 0 && learners+len(v.InState(cluster.StateServing)) == len(v.Members)
}

func summaryOfStopped(v view.Cluster) i18n.Text {
	if m, ok := selection.TieBreaker(v); ok {
		c := m.Facts.HashComparison
		return i18n.New("scenario.damaged-peer",
			"%s fails etcd's corruption check and cannot start. Its data matches that of %s and differs from that of %s.",
			m.Config.Name, strings.Join(c.Same, ", "), strings.Join(c.Different, ", "))
	}
	if b, ok := findBlockedMajority(v); ok {
		return b.summary()
	}
	if tied := blockedTie(v); tied != nil {
		return i18n.New("scenario.blocked-tie",
			"%s fails etcd's corruption check and cannot start, because %s runs with different data. Neither has a majority.", tied[1], tied[0])
	}
	text := i18n.New("scenario.stopped",
		"%d of %d etcd {member|members} {1:2:responds|respond}, but enough disks are intact for a quorum. Start the members with intact disks; no restore is needed.",
		len(v.InState(cluster.StateServing, cluster.StateNoQuorum)), v.Voters)
	if onlyStuck(v) {
		text = i18n.New("scenario.unresponsive",
			"etcd is running on %s, but does not respond. Enough disks are intact for a quorum, so no restore is needed.",
			view.Names(v.InState(cluster.StateStuck)))
	}
	for _, m := range v.InState(cluster.StateStopped, cluster.StateStuck) {
		if quote := rules.QuoteLastError(v, m); len(quote) > 0 {
			return i18n.Join(append([]i18n.Text{text}, quote...), " ")
		}
	}
	return text
}

// onlyStuck reports whether some members do not respond, and none is stopped.
func onlyStuck(v view.Cluster) bool {
	return len(v.InState(cluster.StateStuck)) > 0 && len(v.InState(cluster.StateStopped)) == 0
}

// movedNames returns the members that have moved, or else the hosts with outdated files.
func movedNames(v view.Cluster, findings []rules.Finding) (out []string) {
	for _, m := range v.Members {
		if v.HasMoved(m) {
			out = append(out, m.Config.Name)
		}
	}
	if len(out) > 0 {
		return out
	}
	for _, f := range findings {
		if f.Code == rules.AddressOutdated {
			out = append(out, f.Subject)
		}
	}
	return out
}
