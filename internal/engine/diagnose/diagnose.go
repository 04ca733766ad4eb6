package diagnose

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Diagnose returns the diagnosis for the observed facts.
func Diagnose(f cluster.Facts) Diagnosis {
	v := newView(f)
	d := Diagnosis{At: f.At, ClusterID: v.lineage, HighestRevision: v.confirmedRevision()}
	d.Findings = v.findings()
	v.markRevertedFromFindings(d.Findings)
	conflicts := conflictsIn(d.Findings)
	for _, m := range v.members {
		state := m.state
		if v.cannotStart(m, d.Findings) {
			state = StateHeld
		}
		d.Members = append(d.Members, MemberState{Name: m.cfg.Name, Host: m.cfg.Host, State: state, Outvoted: v.outvoted(m, conflicts), OldPeerURLs: v.oldPeerURLs(m)})
	}
	d.Unknown = v.unknown(d.Findings)
	d.Unjudged = v.unjudged()
	d.Candidates = v.selectSource(conflicts)
	for i, c := range d.Candidates {
		d.Candidates[i].Hazards, d.Candidates[i].HazardsUnknown = v.hazardTexts(c)
	}
	if f, ok := rootCause(d.Findings); ok {
		d.Cause = &Cause{Code: f.Code, Subject: f.Subject, Confidence: f.Confidence, Against: f.Against}
	}
	d.Scenario, d.Moves = v.withMoves(v.scenario(d.Findings), d.Findings), v.suggestedMoves()
	d.Level = v.level(d)
	d.Summary = v.summary(d)
	d.Allowed, d.Forbidden = v.advice(d)
	d.Next = v.nextWithMoves(d, v.nextWithLostFiles(d, v.next(d, v.needsRoot())))
	return d
}

// unknown lists the failed observations that affect the diagnosis.
func (v view) unknown(fs []Finding) []i18n.Text {
	var out []i18n.Text
	for _, h := range v.facts.Hosts {
		if !h.Reached.OK {
			out = append(out, i18n.New("unknown.host", h.Name, h.Reached.Explain()))
		}
	}
	for _, h := range v.facts.Hosts {
		if h.Reached.OK && h.ClientProblem != "" && len(h.ResetFiles()) == 0 && !v.lostFiles(h.Name, fs) {
			out = append(out, i18n.New("unknown.client"+remedySuffix(h.ClientReason), h.Name, h.ExplainClientProblem()))
		}
	}
	if v.vaultSilent() {
		out = append(out, i18n.New("unknown.vault", v.facts.Backups.Explain()))
	}
	for _, t := range v.facts.BackupsDown {
		out = append(out, i18n.New("unknown.target", t))
	}
	for _, h := range v.facts.Hosts {
		for _, p := range h.Node.Places {
			if h.Reached.OK && !v.quorumServing && !p.Files.OK {
				out = append(out, i18n.New("unknown.place", h.Name, p.Path, p.Files.Explain()))
			}
		}
	}
	for _, e := range v.unconfigured {
		out = append(out, i18n.New("unknown.stranger", entryNames(e)[0], strings.Join(e.PeerURLs, ",")))
	}
	if v.quorumServing {
		authErrors := v.authErrors()
		for _, h := range v.partlyObserved() {
			m, _ := v.facts.Config.Member(h)
			switch why, as := authErrors[h], v.facts.Config.ForHost(m.Host).Client; {
			case !why.IsZero() && as.User != "":
				out = append(out, i18n.New("unknown.login", h, why, as.User, as.PasswordFile))
			case !why.IsZero():
				out = append(out, i18n.New("unknown.user", h, why))
			default:
				out = append(out, i18n.New("unknown.hidden", h))
			}
		}
	}
	for _, m := range v.members {
		if !m.reached {
			continue
		}
		if !m.facts.Process.OK {
			out = append(out, i18n.New("unknown.process"+remedySuffix(m.facts.Process.Reason), m.cfg.Name, m.facts.Process.Explain()))
		}
		if !m.facts.Disk.OK && !m.facts.Live.OK {
			out = append(out, i18n.New("unknown.disk"+remedySuffix(m.facts.Disk.Reason), m.cfg.Name, m.facts.Disk.Explain()))
		}
	}
	return out
}
