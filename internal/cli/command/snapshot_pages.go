package command

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// RecoveredPagesDocument describes a snapshot that was rebuilt from the pages of a damaged db,
// and says which of its data is certain.
type RecoveredPagesDocument struct {
	datadir.RecoveredPages
	ImageBytes []byte `json:"imageBytes,omitempty"` // the exact path of the image, if it is not valid UTF-8
	// DB and WAL are the files that were read.
	DB  string `json:"db"`
	WAL string `json:"walDir"`
	// Rejected lists the data dirs and db/WAL pairs that could not be used, with the reason.
	Rejected []string `json:"rejected,omitempty"`
}

// recoverPages recovers records page by page from the first usable db. pairs is sorted best first.
func recoverPages(ctx context.Context, ui *console.UI, pairs []pairing, out string, rejected []string) error {
	var errs []error
	for _, p := range pairs {
		r, err := datadir.RecoverPages(ctx, p.source, out, ui.BytesProgress(i18n.Textf("scanning pages")))
		if err == nil {
			r.Damage = p.db.RenameDamage(r.Damage)
			return showRecoveredPages(ui, RecoveredPagesDocument{r, cluster.BytesIfInvalidUTF8(r.Image), p.dbName(), p.walName(), rejected}, p.unproven())
		}
		if ctx.Err() != nil || isOutputError(err, out) {
			return err
		}
		errs = append(errs, p.explain(err))
	}
	return errors.Join(errs...)
}

func showRecoveredPages(ui *console.UI, s RecoveredPagesDocument, unproven i18n.Text) error {
	ui.JSON("SnapshotScavenge", s)
	sheet := console.Sheet{Lang: ui.OutputLanguage()}
	sheet.Row(i18n.Textf("snapshot"), "%s", s.Image)
	sheet.Row(i18n.Verbatim("sha256"), "%s", s.SHA256)
	sheet.Row(i18n.Textf("size"), "%s", i18n.Size(s.Bytes))
	sheet.Row(i18n.Verbatim("revision"), "%d, %d {key|keys}; earlier revisions are compacted", s.Revision, s.Keys)
	sheet.Row(i18n.Textf("from"), "%s and %s", s.DB, console.NameOrNone(s.WAL))
	sheet.Row(i18n.Textf("tree"), "root: %s; %d leaf {page|pages} in the tree, %d outside it, %d damaged {page|pages}", s.Tree, s.Leaves, s.Strays, s.Broken)
	sheet.Row(i18n.Textf("records"), "%d, of which %d {was|were} found only outside the tree; %d {has|have} conflicting copies", s.Records, s.StrayRecords, s.Conflicts)
	if !unproven.IsZero() {
		sheet.Row(i18n.Textf("UNPROVEN"), "%s", unproven)
	}
	sheet.Row(i18n.Textf("proven"), "%d {object|objects}", s.Proven)
	sheet.Row(i18n.Textf("probable"), "%d {object|objects}, which may be outdated, deleted or damaged", s.Probable)
	sheet.Row(i18n.Textf("missing"), "%d {revision|revisions} after the compacted revision %d; earlier ones cannot be counted", s.Missing, s.CompactRevision)
	listRows(&sheet, i18n.Textf("missing"), s.MissingRanges, describeRange)
	listRows(&sheet, i18n.Textf("damaged"), s.LostRanges, func(r datadir.RevisionRange) i18n.Text { return i18n.Textf("pages that held %s", describeRange(r)) })
	if s.Unbound > 0 {
		sheet.Row(i18n.Textf("leases"), "%d {object|objects} lost {its|their} lease and will not expire", s.Unbound)
	}
	for _, b := range s.LostBuckets {
		sheet.Row(i18n.Textf("lost"), "db metadata: %s", b)
	}
	sheet.Row(i18n.Textf("entries"), "%s", s.describeEntries())
	listRows(&sheet, i18n.Textf("DAMAGE"), s.Damage, func(d cluster.Damage) i18n.Text {
		return i18n.Textf("%s: %s at byte %d: %s", d.Kind, d.File, d.Offset, d.Explain())
	})
	listRows(&sheet, i18n.Textf("probable"), s.ProbableKeys, i18n.Verbatim)
	sheet.Row(i18n.Textf("report"), "%s", filepath.Clean(s.Image)+".json")
	ui.Printf("%s", sheet.String())
	return s.exitError()
}

// maxListRows is the number of list items that are printed. The report file has more.
const maxListRows = 10

// listRows adds a row with the label name for each of the first maxListRows items.
func listRows[T any](t *console.Sheet, name i18n.Text, list []T, text func(T) i18n.Text) {
	for i, x := range list {
		if i == maxListRows {
			t.Row(i18n.Text{}, "see the report for more")
			return
		}
		t.Row(name, "%s", text(x))
	}
}

// exitError returns exit.ErrFindings unless all data is proven.
func (s RecoveredPagesDocument) exitError() error {
	return exit.IfFindings(s.Missing > 0 || s.Probable > 0 || s.Broken > 0 || len(s.LostBuckets) > 0 || s.LogProblem != "", nil)
}

// describeEntries describes which raft entries the snapshot includes.
func (s RecoveredPagesDocument) describeEntries() i18n.Text {
	switch {
	case s.LogProblem != "":
		return i18n.Textf("the WAL was not applied: %s", i18n.Recorded(s.LogProblem, s.LogProblemText))
	case !s.IndexProven:
		return i18n.Textf("the last applied entry is unknown")
	case s.Applied > 0:
		text := i18n.Textf("the db had applied %d; %d more replayed from the WAL, up to %d", s.Index, s.Applied, s.LastIndex)
		if s.Missing > 0 || s.Probable > 0 {
			text = i18n.Textf("%s; earlier data is incomplete, so their revisions may differ from those that clients saw", text)
		}
		return text
	}
	return i18n.Textf("the db had applied %d", s.Index)
}

// describeRange describes a range of revisions.
func describeRange(r datadir.RevisionRange) i18n.Text {
	if r.Last == 0 {
		return i18n.Textf("revision %d and later", r.First)
	}
	return i18n.Textf("revisions %d to %d", r.First, r.Last)
}
