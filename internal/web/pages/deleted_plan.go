package pages

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

// undeletePlan is a dry run, sorted for display.
type undeletePlan struct {
	Changes limited[planItem]
	// Conflicts exist with different content. Blocked cannot be restored. Skipped need not be.
	Conflicts, Blocked, Skipped limited[planItem]
	Warnings                    limited[planItem]
}

// planItem is an object of a dry run.
type planItem struct {
	recreate.Tried
	Backup string
	// Remark is a warning, or the reason why the object is not restored.
	Remark i18n.Text
}

// InSource reports whether the object has a page. A kept volume was found in the cluster.
func (i planItem) InSource() bool {
	return i.Why != recreate.WhyMissing && i.Why != recreate.WhyEphemeral && i.Change != worklist.Kept
}

func newUndeletePlan(preview undelete.Preview, backup string) (p undeletePlan) {
	for _, t := range slices.Concat(preview.Changes, preview.Skipped) {
		for _, note := range t.Notes {
			p.Warnings.add(planItem{recreate.Tried{Ref: t.Ref}, backup, note})
		}
		item := planItem{Tried: t, Backup: backup}
		switch t.Why {
		case "":
			p.Changes.add(item)
		case recreate.WhyExists:
			p.Conflicts.add(item)
		default:
			item.Remark = t.ExplainWhy()
			if undelete.IsBlocked(t.Why) {
				p.Blocked.add(item)
			} else {
				p.Skipped.add(item)
			}
		}
	}
	return p
}
