package pages

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// outdatedAfter is the age from which a comparison comes with a warning.
const outdatedAfter = 2 * time.Minute

// preview is the result of a comparison, which may have failed.
type preview struct {
	backups.Loss
	Err error
}

// Outdated reports whether the cluster is likely to have changed since the comparison.
func (v *pointsView) Outdated() bool { return v.request.Now.Sub(v.Preview.At) > outdatedAfter }

// PickedNotes returns the warnings about the picked backup.
func (v *pointsView) PickedNotes() (all []i18n.Text) {
	for _, b := range v.Backups {
		if row := (backupRow{b}); b.ID == v.Picked.Backup {
			if all = row.Notes(); row.State() == page.Problem {
				all = append(all, i18n.Textf("Backup %s failed a test restore", b.ID))
			}
		}
	}
	return all
}

// previewGroup is the objects with one kind of change.
type previewGroup struct {
	ID             string
	State          page.State
	Title, Effect  i18n.Text
	Count, Omitted int
	Shown, Folded  []kube.ObjectKey
}

// Groups returns the created, changed and deleted objects.
func (p preview) Groups() []previewGroup {
	of := func(id string, state page.State, names backups.Names, title, effect i18n.Text) previewGroup {
		n := min(fewRows, len(names.First))
		return previewGroup{id, state, title, effect, names.Count, names.Count - len(names.First), names.First[:n], names.First[n:]}
	}
	return []previewGroup{
		of("created", page.Problem, p.Created, i18n.Textf("Created since"), i18n.Textf("A restore removes them")),
		of("changed", page.Warning, p.Changed, i18n.Textf("Changed since"), i18n.Textf("A restore reverts them")),
		of("deleted", page.OK, p.Deleted, i18n.Textf("Deleted since"), i18n.Textf("A restore brings them back")),
	}
}

// RoutineCount returns the number of changes that are in no group.
func (p preview) RoutineCount() (total int) {
	for _, n := range p.Routine {
		total += n
	}
	return total
}
