package pages

import (
	"path"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/timeline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// A table has fewRows rows, or manyRows if the reader asks for more.
const (
	fewRows  = 8
	manyRows = 300
)

// Expanded reports whether the reader has asked for more rows of a table.
func (v *pointsView) Expanded(table string) bool { return v.request.URL.Query().Get("more") == table }

func (v *pointsView) rowLimit(table string) int {
	if v.Expanded(table) {
		return manyRows
	}
	return fewRows
}

// isListed reports whether the tables include a time. They start at the end of the window, and go back.
func (v *pointsView) isListed(t time.Time) bool { return !v.Window.past || !t.After(v.Window.To) }

type backupRow struct{ backup.Candidate }

// BackupRows returns the table of backups.
func (v *pointsView) BackupRows() firstRows[backupRow] {
	var rows []backupRow
	for _, b := range v.Backups {
		if v.isListed(b.Created) {
			rows = append(rows, backupRow{b})
		}
	}
	return firstRowsOf(rows, v.rowLimit("backups"))
}

// Point returns the backup as a recovery point.
func (b backupRow) Point() backups.Point { return backups.Point{At: b.Created, Backup: b.ID} }

// State is the result of the backup's test restores.
func (b backupRow) State() page.State {
	switch {
	case b.Proven != nil:
		return page.OK
	case b.Failed:
		return page.Problem
	}
	return page.Unknown
}

// Notes returns what the reader must know before choosing the backup.
func (b backupRow) Notes() (all []i18n.Text) {
	if b.Origin() == retention.Foreign {
		all = append(all, i18n.Textf("of another cluster"))
	} else if b.Superseded() {
		all = append(all, i18n.Textf("earlier history"))
	}
	if b.Salvaged {
		all = append(all, i18n.Textf("salvaged"))
	}
	if len(b.Missing) > 0 {
		all = append(all, i18n.Textf("incomplete"))
	}
	return all
}

type copyBadge struct {
	Name    string
	State   page.State
	Trouble i18n.Text
}

// Copies describes the backup on each target.
func (b backupRow) Copies() (all []copyBadge) {
	for _, c := range b.Entry().Copies {
		badge := copyBadge{Name: path.Join(c.Target, c.Medium), State: page.OK}
		if c.State != catalog.Complete {
			badge.State, badge.Trouble = page.Problem, backups.CopyStateText(c.State)
		}
		if c.State == catalog.Unavailable {
			badge.State = page.Unknown
		}
		all = append(all, badge)
	}
	return all
}

type deletionRow struct{ timeline.Event }

// DeletionRows returns the table of deletions.
func (v *pointsView) DeletionRows() firstRows[deletionRow] {
	var rows []deletionRow
	for _, e := range v.Deletions.Value.Events {
		rows = append(rows, deletionRow{e})
	}
	return firstRowsOf(rows, v.rowLimit("deletions"))
}

// Point returns the recovery point just before the deletion.
func (d deletionRow) Point() backups.Point { return backups.Before(d.Event) }

// State sets the deletion of a namespace or a key range apart from that of single objects.
func (d deletionRow) State() page.State {
	if d.Kind == timeline.Deleted {
		return page.Warning
	}
	return page.Problem
}

// Extent says what was deleted besides the subject.
func (d deletionRow) Extent() i18n.Text {
	switch {
	case d.Kind == timeline.RangeDeleted:
		return i18n.Textf("and the keys after it, directly in etcd")
	case d.Kind == timeline.NamespaceDeleted:
		return i18n.Textf("with %d {object|objects}, counting any that controllers recreate", d.Count)
	case d.Count > 1:
		return i18n.Textf("and %d more", d.Count-1)
	}
	return i18n.Text{}
}
