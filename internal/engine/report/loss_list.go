package report

import (
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// lossDiffCommand returns the command that lists everything written after the source of a rebuild,
// and the host to run it on. That is the host with the most advanced old data dir, which was moved
// aside next to the image that its replacement was built from. Both are empty if no data dir is
// newer than the source.
func lossDiffCommand(c casefile.Case) (host, command string) {
	if c.Plan == nil || c.Facts == nil || !c.Plan.Source.Revision.OK {
		return "", ""
	}
	m, ok := c.Plan.Config.Member(plan.MostAdvancedMember(*c.Facts, c.Plan.Source.Revision.Value))
	if !ok {
		return "", ""
	}
	image, aside := "", map[string]string{}
	for _, s := range c.Plan.Steps {
		switch a := s.Action.(type) {
		case action.BuildMember:
			if kept := a.Seed == nil || *a.Seed == (action.Seed{}); a.Member == m.Name && kept {
				image = a.Image
			}
		case action.SetAside:
			if s.Host == m.Host {
				aside[a.From] = a.To
			}
		default:
		}
	}
	if image == "" || aside[m.DataDir] == "" {
		return "", ""
	}
	if below, inside := m.WALBelow(m.DataDir); inside {
		aside[m.WALDir] = filepath.Join(aside[m.DataDir], below)
	}
	return m.Host, diffCommand(image, aside[m.DataDir], aside[m.WALDir])
}

// lossDiffCommandBeforeRun is like lossDiffCommand for a plan that has not moved anything yet. It
// applies only if the source is a snapshot on the same host as the most advanced data dir.
func lossDiffCommandBeforeRun(c casefile.Case) (host, command string) {
	if c.Plan == nil || c.Facts == nil || c.Plan.Source.Kind != selection.FromSnapshot {
		return "", ""
	}
	m, ok := c.Plan.Config.Member(plan.MostAdvancedMember(*c.Facts, c.Plan.Source.Revision.Value))
	if !ok || m.Host != c.Plan.Source.Host {
		return "", ""
	}
	return m.Host, diffCommand(c.Plan.Source.Path, m.DataDir, m.WALDir)
}

func diffCommand(a, b, walB string) string {
	command := "salvor snapshot diff -o csv "
	if walB != "" {
		command += "--wal-dir-b " + cmdline.QuoteShell(walB) + " "
	}
	return command + cmdline.QuoteShell(a) + " " + cmdline.QuoteShell(b)
}

// addLossEvidence adds what running containers and newer backups reveal about writes after a
// snapshot.
func (t builder) addLossEvidence(s *Section) {
	p := t.c.Plan
	if p.Source.Kind != selection.FromSnapshot || t.c.Diagnosis == nil {
		return
	}
	all := t.c.Diagnosis.Candidates
	source := sourceName(p.Source, all)
	if heading, lines := t.o.lossRunning(p.Loss, len(p.Loss.UnknownPods)); heading != "" {
		s.addText(MarkNone, heading)
		s.addItems(lines)
		s.addText(MarkNone, t.o.sayf("To list all pods that differ, run this on a host that can read the source: `%s`",
			diffCommand(source, "containers:"+t.c.Name, "")))
	}
	for _, c := range all { // the newest comes first
		isBackup := c.Kind == selection.FromSnapshot || c.Kind == selection.FromVault
		if isBackup && c.Integrity != selection.Unusable && c.Reached() > p.Source.Reached() {
			s.addText(MarkNone, t.o.sayf("%s is newer than the source. To list what only it contains, run this on a host that can read both: `%s`",
				codeSpan(c.ID), diffCommand(source, sourceName(c, all), "")))
			return
		}
	}
}

// sourceName returns a candidate's name for use in a command. It prefers the name of the same
// backup in the vault, which every host can read, over a file path.
func sourceName(c selection.Candidate, all []selection.Candidate) string {
	for _, b := range all {
		if b.Kind == selection.FromVault && (b.ID == c.ID || c.SHA256 != "" && b.SHA256 == c.SHA256) {
			return b.ID
		}
	}
	return c.Path
}
