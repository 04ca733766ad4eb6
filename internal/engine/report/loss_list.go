package report

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// lostList gives the command that lists all that was written after the source of a
// rebuild, and the machine to run it on: where the old data dir that reaches furthest was
// set aside, beside the image that the new one was built from. Both are empty when no
// data dir reaches further than the source.
func lostList(c casefile.Case) (host, command string) {
	if c.Plan == nil || c.Facts == nil || !c.Plan.Source.Revision.OK {
		return "", ""
	}
	m, ok := c.Plan.Config.Member(furthest(*c.Facts, c.Plan.Source.Revision.Value))
	if !ok {
		return "", ""
	}
	image, aside := "", map[string]string{}
	for _, s := range c.Plan.Steps {
		switch a := s.Action.(type) {
		case action.BuildMember:
			if a.Member == m.Name {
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
	return m.Host, diffCommand(image, aside[m.DataDir], aside[m.WALDir])
}

// listBefore is lostList while nothing has been moved: of a snapshot and the data dir on
// its own machine, if that reaches furthest.
func listBefore(c casefile.Case) (host, command string) {
	if c.Plan == nil || c.Facts == nil || c.Plan.Source.Kind != diagnose.FromSnapshot {
		return "", ""
	}
	m, ok := c.Plan.Config.Member(furthest(*c.Facts, c.Plan.Source.Revision.Value))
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

// otherWitnesses tells what containers and newer backups know of the time since a
// snapshot.
func (t teller) otherWitnesses(s *Section) {
	p := t.c.Plan
	if p.Source.Kind != diagnose.FromSnapshot || t.c.Diagnosis == nil {
		return
	}
	all := t.c.Diagnosis.Candidates
	source := sourceName(p.Source, all)
	if heading, lines := t.o.lossRunning(p.Loss, len(p.Loss.Running)); heading != "" {
		s.text(MarkNone, heading)
		s.items(lines)
		s.text(MarkNone, t.o.say("lost.pods", diffCommand(source, "containers:"+t.c.Name, "")))
	}
	for _, c := range all { // the newest comes first
		kept := c.Kind == diagnose.FromSnapshot || c.Kind == diagnose.FromVault
		if kept && c.Integrity != diagnose.Unusable && c.Revision.Value > p.Source.Revision.Value {
			s.text(MarkNone, t.o.say("lost.newer", code(c.ID), diffCommand(source, sourceName(c, all), "")))
			return
		}
	}
}

// sourceName names a candidate as commands take it: by its backup, which every machine can
// read, or else by its file.
func sourceName(c diagnose.Candidate, all []diagnose.Candidate) string {
	for _, b := range all {
		if b.Kind == diagnose.FromVault && (b.ID == c.ID || c.SHA256 != "" && b.SHA256 == c.SHA256) {
			return b.ID
		}
	}
	return c.Path
}

// furthest names the member whose files reach furthest beyond a revision; empty when
// none does.
func furthest(f cluster.Facts, revision int64) string {
	name := ""
	for _, h := range f.Hosts {
		for _, m := range h.Members {
			d := m.Disk.Value
			if reached := d.DB.Value.Revision + d.Log.Value.RevisionsBeyondDB; m.Disk.OK && d.DB.OK && reached > revision {
				name, revision = m.Name, reached
			}
		}
	}
	return name
}
