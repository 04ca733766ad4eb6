package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Diagnose returns the diagnosis for the observed facts.
func Diagnose(f cluster.Facts) Diagnosis {
	if f.Config.Managed != nil {
		return diagnoseManaged(f)
	}
	v := newView(f)
	d := Diagnosis{At: f.At, ClusterID: v.Lineage, HighestRevision: history.ConfirmedRevision(v)}
	d.Chain, d.UnreachedNodes = chain.WithUnreached(f, v.Chain)
	d.Findings = rules.Run(v)
	markUnusableFromFindings(&v, d.Findings)
	conflicts := rules.ConflictsIn(d.Findings)
	for _, m := range v.Members {
		state := m.State
		if cannotStart(v, m, d.Findings) {
			state = cluster.StateHeld
		}
		d.Members = append(d.Members, MemberState{Name: m.Config.Name, Host: m.Config.Host, State: state, Embedded: m.Config.Embedded(),
			Outvoted: selection.Outvoted(v, m, conflicts), UnknownButSilent: v.IsUnknownButSilent(m), OldPeerURLs: v.OldPeerURLs(m)})
	}
	d.Unknown = append(failedObservations(v, d.Findings), uncomparedSnapshots(v)...)
	d.Unknown = append(d.Unknown, f.Compared.Failed...)
	d.Unjudged = rules.ListUnjudged(v)
	d.Candidates = selection.Select(v, conflictsOf(v, d))
	for i, c := range d.Candidates {
		d.Candidates[i].Hazards, d.Candidates[i].HazardsUnknown = rules.HazardTexts(v, c)
	}
	if f, ok := rules.RootCause(d.Findings); ok {
		d.Cause = &Cause{Code: f.Code, Subject: f.Subject, Confidence: f.Confidence, Against: f.Against}
	}
	d.Scenario, d.Moves = scenarioWithMoves(v, scenarioOfData(v, d), d.Findings), rules.SuggestedMoves(v)
	d.Level = Level{Availability: availability(v, d), Data: dataLevel(v, d)}
	d.Upgrade = upgradeOf(f, d)
	return conclude(v, d)
}

// conclude derives the summary, the advice and the next step from the first of these that applies: a
// running upgrade, an interrupted case, a broken link that Salvor repairs, the state of etcd, a broken link that only symptoms
// describe, the root cause.
func conclude(v view.Cluster, d Diagnosis) Diagnosis {
	d.Allowed, d.Forbidden = advice(v, d)
	if v.Facts.Config.Embedded() {
		d.Allowed, d.Forbidden = forServers(d.Allowed), forServers(d.Forbidden)
	}
	if d.AwaitsUpgrade() {
		return awaitUpgrade(v, d)
	}
	if c := v.Facts.Unfinished; c.Continues() {
		return continueCase(c, d)
	}
	step := withFilesAndAddresses(v, d, etcdStep(v, d))
	d.Outages = outages(v, d, step)
	if repairs := d.Repairs(); len(repairs) > 0 {
		d.Summary, d.Allowed = repairs[0].summary(), []Advice{{ActRepair, i18n.Textf("Repair: %s.", i18n.Join(repairs[0].Repair, "; "))}}
		return d.WithStep(planStep(VerbRecover))
	}
	if o, ok := d.outageForPerson(); ok {
		d.Summary, d.Allowed = o.summary(), o.advice(d.Allowed)
		return d.WithStep(d.outageStep(v, o))
	}
	d.Summary = summary(v, d)
	switch {
	case step.Kind != "":
	case len(d.Outages) > 0 && d.Outages[0].Command != "":
		step = d.outageStep(v, d.Outages[0])
	case d.Cause != nil:
		step = findingStep(v, d, d.Cause.Code)
	case d.Scenario != Healthy:
		step = d.observeStep()
	}
	return d.WithStep(step)
}

// failedObservations lists the failed observations that affect the diagnosis.
func failedObservations(v view.Cluster, findings []rules.Finding) []i18n.Text {
	var out []i18n.Text
	for _, h := range v.Facts.Hosts {
		if !h.Reached.OK {
			out = append(out, i18n.New("unknown.host",
				"host %s (%s): whether its members and snapshots still exist", h.Name, h.Reached.Explain()))
		}
	}
	for _, h := range v.Facts.Hosts {
		isDistrusted := slices.ContainsFunc(v.Members, func(m view.Member) bool { return m.Distrusted && m.Config.Host == h.Name })
		isExplained := len(h.ResetFiles()) > 0 || hasLostFiles(v, h.Name, findings) || isDistrusted
		if h.Reached.OK && h.ClientProblem != "" && !isExplained {
			out = append(out, unknownClient(h.ClientReason, h.Name, h.ExplainClientProblem()))
		}
	}
	if v.VaultUnreadable() {
		out = append(out, i18n.New("unknown.vault", "the contents of the vault (%s)", v.Facts.Backups.Explain()))
	}
	if left := v.Facts.LeftBehind; left.Why != "" {
		out = append(out, i18n.New("unknown.history", "whether the cluster has all the writes that are in the vault (%s)", left.Explain()))
	}
	for _, t := range v.Facts.BackupsDown {
		out = append(out, i18n.New("unknown.target", "the contents of the vault target %s (it did not respond)", t))
	}
	for _, h := range v.Facts.Hosts {
		for _, p := range h.Node.Places {
			if h.Reached.OK && !v.QuorumServing && !p.Files.OK {
				out = append(out, i18n.New("unknown.place", "%s: which snapshots are in %s (%s)", h.Name, p.Path, p.Files.Explain()))
			}
		}
	}
	for _, e := range v.Unconfigured {
		out = append(out, i18n.New("unknown.stranger",
			"%s (%s): is a voting member of this cluster, but is not in salvor.yaml", view.EntryNames(e)[0], strings.Join(e.PeerURLs, ",")))
	}
	if v.QuorumServing {
		unchecked, reasons := rules.Unchecked(v)
		out = append(out, reasons...)
		authErrors := authErrors(v)
		for _, name := range rules.PartlyObserved(v) {
			m, _ := v.Facts.Config.Member(name)
			why, login := authErrors[name], v.Facts.Config.ForHost(m.Host).Client
			switch {
			case !why.IsZero() && login.User != "":
				out = append(out, i18n.New("unknown.login",
					"%[1]s: it is serving, but etcd denies the user %[3]s full access (%[2]s); the password is wrong or the user lacks the root role",
					name, why, login.User, login.PasswordFile))
			case !why.IsZero():
				out = append(out, i18n.New("unknown.user",
					"%s: it is serving, but etcd authentication hides some information from Salvor (%s)", name, why))
			case !slices.Contains(unchecked, name):
				out = append(out, i18n.New("unknown.hidden", "%s: important information could not be read (--verbose lists it)", name))
			}
		}
	}
	for _, m := range v.Members {
		if !m.Reached {
			continue
		}
		if !m.Facts.Process.OK {
			out = append(out, unknownProcess(m.Facts.Process.Reason, m.Config.Name, m.Facts.Process.Explain()))
		}
		if !m.Facts.Disk.OK && !m.Facts.Live.OK {
			out = append(out, unknownDisk(m.Facts.Disk.Reason, m.Config.Name, m.Facts.Disk.Explain()))
		}
	}
	return out
}

// uncomparedSnapshots lists the snapshots that could not be compared with a WAL, if a source is needed.
func uncomparedSnapshots(v view.Cluster) (out []i18n.Text) {
	for _, h := range v.Facts.Hosts {
		for _, s := range h.Snapshots {
			if !s.Uncompared.IsZero() && !v.QuorumServing {
				out = append(out, i18n.Textf("%s on %s could not be compared with the WAL, so a source with less loss may exist: %s", s.Path, h.Name, s.Uncompared))
			}
		}
	}
	return out
}

// newView returns the view of the facts, including the states that only a comparison of the members'
// histories shows.
func newView(f cluster.Facts) view.Cluster {
	v := view.New(f)
	history.MarkReverted(&v)
	history.MarkStartBlockers(&v)
	return v
}

// markUnusableFromFindings marks the members whose logs show that they must be replaced while a quorum
// serves: etcd rejects their files, or the leader expects entries that they had acknowledged.
func markUnusableFromFindings(v *view.Cluster, findings []rules.Finding) {
	if !v.QuorumServing {
		return
	}
	for _, f := range findings {
		state := cluster.StateReverted
		switch {
		case f.Confidence == rules.Possible:
			continue
		case f.Code == rules.StartFailed && rules.RejectsData(*v, f):
			state = cluster.StateDamaged
		case f.Code != rules.LogLostEntries && f.Code != rules.WipedRejoin:
			continue
		}
		for i, m := range v.Members {
			if m.Config.Name == f.Subject && v.SameLineage(m) && (m.State == cluster.StateStopped || m.State == cluster.StateStuck) {
				v.Members[i].State = state
			}
		}
	}
}
