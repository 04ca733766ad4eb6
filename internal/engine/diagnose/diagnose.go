package diagnose

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Diagnose answers the facts.
func Diagnose(f cluster.Facts) Diagnosis {
	v := newView(f)
	d := Diagnosis{At: f.At, ClusterID: v.lineage, HighestRevision: v.seen()}
	d.Findings = v.findings()
	v.markForgetful(d.Findings)
	for _, m := range v.members {
		state := m.state
		if v.cannotStart(m, d.Findings) {
			state = StateHeld
		}
		d.Members = append(d.Members, MemberState{Name: m.cfg.Name, Host: m.cfg.Host, State: state, Outvoted: v.outvoted(m, d.Findings), OldPeerURLs: v.oldPeerURLs(m)})
	}
	d.Unknown = v.unknown(d.Findings)
	d.Unjudged = v.unjudged()
	d.Candidates = v.candidates()
	v.doubtOtherLog(d.Candidates)
	if _, two := v.twoHistories(); two || split(d.Findings) || v.dbsDisagree() {
		doubtAll(d.Candidates)
	}
	v.loseReplacement(d.Candidates)
	v.loseOtherLives(d.Candidates, d.Findings)
	if twoWays(d.Findings) {
		doubtBothWays(d.Candidates, d.Findings)
	}
	if v.conflicting(d.Findings) {
		d.Candidates = v.offerMembers(d.Candidates)
	}
	v.countSeparateWrites(d.Candidates)
	for i, c := range d.Candidates {
		d.Candidates[i].Hazards, d.Candidates[i].HazardsUnknown = v.hazardTexts(c)
		if c.Kind == FromSnapshot { // a survivor's log has more than its db, which was read
			d.Candidates[i].dateByData(v.ageOf(c).renewed)
			d.Candidates[i].Loss.Running = v.witnesses(v.hazardsOf(c).Value)
		}
	}
	v.markForked(d)
	if f, ok := root(d.Findings); ok {
		d.Cause = &Cause{Code: f.Code, Subject: f.Subject, Confidence: f.Confidence, Against: f.Against}
	}
	d.Scenario, d.Moves = v.withMoves(v.scenario(d.Findings), d.Findings), v.suggestedMoves()
	d.Level = v.level(d)
	d.Summary = v.summary(d)
	d.Allowed, d.Forbidden = v.advice(d)
	d.Next = v.nextWithMoves(d, v.nextWithLostFiles(d, v.next(d, v.rightsMissing())))
	return d
}

// unknown lists what could not be observed and matters.
func (v view) unknown(fs []Finding) []i18n.Text {
	var out []i18n.Text
	for _, h := range v.facts.Hosts {
		if !h.Reached.OK {
			out = append(out, i18n.New("unknown.host", h.Name, h.Reached.Explain()))
		}
	}
	for _, h := range v.facts.Hosts {
		if h.Reached.OK && h.ClientProblem != "" && len(h.Reset()) == 0 && !v.lostFiles(h.Name, fs) {
			out = append(out, i18n.New("unknown.client"+forWantOf(h.ClientReason), h.Name, h.ClientProblem))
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
			if h.Reached.OK && !v.alive && !p.Files.OK {
				out = append(out, i18n.New("unknown.place", h.Name, p.Path, p.Files.Explain()))
			}
		}
	}
	for _, e := range v.strangers {
		out = append(out, i18n.New("unknown.stranger", called(e)[0], strings.Join(e.PeerURLs, ",")))
	}
	if v.alive {
		strange := v.strangeTo()
		for _, h := range v.hidden() {
			m, _ := v.facts.Config.Member(h)
			switch why, as := strange[h], v.facts.Config.On(m.Host).Client; {
			case why != "" && as.User != "":
				out = append(out, i18n.New("unknown.login", h, why, as.User, as.PasswordFile))
			case why != "":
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
			out = append(out, i18n.New("unknown.process"+forWantOf(m.facts.Process.Reason), m.cfg.Name, m.facts.Process.Explain()))
		}
		if !m.facts.Disk.OK && !m.facts.Live.OK {
			out = append(out, i18n.New("unknown.disk"+forWantOf(m.facts.Disk.Reason), m.cfg.Name, m.facts.Disk.Explain()))
		}
	}
	return out
}
