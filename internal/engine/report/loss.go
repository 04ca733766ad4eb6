package report

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func lossMark(l selection.Loss) Mark {
	switch {
	case !l.Revisions.OK:
		return MarkOpen
	case l.Revisions.Value > 0:
		return MarkBad
	case !l.Proven:
		return MarkWarn
	}
	return MarkGood
}

// planLoss describes what a plan loses, in etcd or in volumes.
func (o Options) planLoss(p plan.Plan) (Mark, string) {
	if p.OverwritesFiles() {
		return MarkBad, o.text(i18n.Textf("Files in existing PVCs are overwritten. Changes to them since the backup are lost."))
	}
	own := o.lossText(p.Loss)
	if p.Undoes != "" && p.Loss.None() { // it has compared no data, and so knows nothing of what was lost before
		own = o.sayf("This plan discards none of the data that the members have now.")
	}
	return o.withCarriedLoss(p, lossMark(p.Loss), own)
}

// lossText describes a loss in full sentences, including any uncertainty about it.
func (o Options) lossText(l selection.Loss) string {
	var parts []string
	switch {
	case !l.Revisions.OK:
		parts = append(parts, o.sayf("The amount of data lost is unknown (%s).", l.Revisions.Explain()))
	case l.None() && (l.SeparateWrites > 0 || l.SeparateSQLite):
		parts = append(parts, o.sayf("No writes to this cluster are lost."))
	case l.None():
		return o.sayf("Nothing is lost: all acknowledged writes are kept.")
	case l.NoneKnown():
		parts = append(parts, o.sayf("No data loss was detected, but it cannot be ruled out."))
	case l.Objects.OK:
		parts = append(parts, o.sayf("LOSS: at least %d {revision|revisions}, affecting at least %d {object|objects}.",
			l.Revisions.Value, l.Objects.Value))
	default:
		parts = append(parts, o.sayf("LOSS: at least %d {revision|revisions}.", l.Revisions.Value))
	}
	if l.PossibleRevisions > 0 {
		parts = append(parts, o.sayf("With the WAL entries whose effect is unknown, the count is %d.", l.PossibleRevisions))
	}
	if !l.NoneKnown() && !l.Since.IsZero() {
		since := o.sayf("You lose everything written since about %s.", timestamp(l.Since))
		if l.SinceIsFileTime {
			since = o.sayf("You lose everything written since %s, the file's modification time. If the file is a copy, its data is older.",
				timestamp(l.Since))
		}
		parts = append(parts, since)
		if l.Forked {
			parts = append(parts, o.sayf("Earlier writes that exist only in another history are also lost."))
		}
	}
	if l.SeparateWrites > 0 {
		parts = append(parts, o.sayf("Up to %d {write|writes} that a member accepted as a separate cluster {is|are} moved aside with its data.",
			l.SeparateWrites))
	}
	if l.SeparateSQLite {
		parts = append(parts, o.sayf("Any writes to the separate cluster on SQLite are moved aside with its file."))
	}
	if l.Doubt != nil && !l.Proven {
		parts = append(parts, o.text(*l.Doubt))
	}
	return o.joinSentences(parts...)
}

// lossShort describes a loss in a few words, for a table.
func (o Options) lossShort(l selection.Loss) string {
	switch {
	case !l.Revisions.OK:
		return o.sayf("loss unknown")
	case l.NoneKnown() && l.Proven:
		return o.sayf("loses nothing")
	case l.NoneKnown():
		return o.sayf("no known loss")
	case l.Objects.OK:
		return o.joinWithCommas([]string{o.sayf("loses at least %d {revision|revisions}", l.Revisions.Value),
			o.sayf("%d {object|objects}", l.Objects.Value)})
	}
	return o.sayf("loses at least %d {revision|revisions}", l.Revisions.Value)
}

// lossSample returns a heading and one line per lost object, or nothing if no objects are known.
func (o Options) lossSample(l selection.Loss) (heading string, lines []string) {
	for _, x := range l.Sample {
		line := x.Key
		switch x.Change {
		case "created":
			line = o.sayf("created: %s", x.Key)
		case "changed":
			line = o.sayf("changed: %s", x.Key)
		case "deleted":
			line = o.sayf("deleted: %s", x.Key)
		}
		lines = append(lines, line+o.lossDetail(x))
	}
	if len(lines) == 0 {
		return "", nil
	}
	return o.sayf("Objects whose changes are lost (%d of %d):", len(lines), l.Objects.Value), lines
}

// lossDetail returns details that help to recreate a lost object: when it was written, and its
// images.
func (o Options) lossDetail(x cluster.ChangedObject) string {
	var parts []string
	if !x.Written.IsZero() {
		parts = append(parts, o.sayf("written %s", timestamp(x.Written)))
	}
	if len(x.Images) > 0 {
		parts = append(parts, o.sayf("images %s", strings.Join(x.Images, " ")))
	}
	if len(parts) == 0 {
		return ""
	}
	return o.bracketSuffix(o.joinWithCommas(parts))
}

// podsOnScreen is the maximum number of running pods listed with a plan. The report lists all.
const podsOnScreen = 10

// lossRunning returns a heading and lines for up to limit running pods that the source lacks, or
// nothing if there are none.
func (o Options) lossRunning(l selection.Loss, limit int) (heading string, lines []string) {
	for _, p := range l.UnknownPods[:min(limit, len(l.UnknownPods))] {
		parts := []string{o.sayf("started %s", timestamp(p.Created))}
		if len(p.Images) > 0 {
			parts = append(parts, o.sayf("images %s", strings.Join(p.Images, " ")))
		}
		lines = append(lines, o.sayf("%s on %s", p.Namespace+"/"+p.Name, p.Host)+o.bracketSuffix(o.joinWithCommas(parts)))
	}
	if len(lines) == 0 {
		return "", nil
	}
	return o.sayf("Running pods that are not in this data (%d of %d):", len(lines), len(l.UnknownPods)), lines
}

// otherHistories writes what only the discarded histories have, with up to limit names for each.
func (s *screen) otherHistories(l selection.Loss, limit int) {
	for _, other := range l.OtherHistories {
		if other.Created.Count > 0 {
			s.item(MarkBad, s.o.onlyElsewhere(other, limit))
			s.detail(s.o.sayf("To add them after the recovery, and before any cleanup:"))
			s.line("    " + oneLine(other.Undelete)) // not wrapped, so that it can be copied
		}
		if n := other.Changed + other.Deleted; n > 0 {
			s.item(MarkBad, s.o.sayf("Changes to %[2]d {object|objects} that {was|were} edited or deleted only in %[1]s are lost.",
				other.Source, n))
		}
	}
}

// onlyElsewhere names up to limit of the objects that only another history has.
func (o Options) onlyElsewhere(other selection.OtherHistory, limit int) string {
	var names []string
	for _, key := range other.Created.First[:min(limit, len(other.Created.First))] {
		names = append(names, strings.TrimPrefix(key, "/registry/"))
	}
	list := o.joinWithCommas(names)
	if more := other.Created.Count - int64(len(names)); more > 0 {
		list = o.sayf("%s and %d more", list, more)
	}
	return o.sayf("Only %s has %d {object|objects}: %s", other.Source, other.Created.Count, list)
}
