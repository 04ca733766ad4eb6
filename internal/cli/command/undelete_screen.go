package command

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

// A dry run has the whole screen. Otherwise the preview leaves room for the plan and its question.
const screenLines, previewLines = 30, 20

// previewScreen draws a preview at one level of detail.
type previewScreen struct {
	ui *console.UI
	undelete.Preview
	// limit is the number of items in a section. If it is 0, nothing is summarized.
	limit int
	dense bool
}

// showUndeletePreview prints what would happen to the volumes, and then to the other objects. Without --verbose,
// it summarizes until that fits the given number of lines.
func showUndeletePreview(ui *console.UI, w io.Writer, from undelete.Pool, p undelete.Preview, lines int) error {
	source := ui.Sprintf("From %s", from.What)
	if !from.At.IsZero() {
		source = ui.Sprintf("From %s, as it was at %s", from.What, from.At.Local().Format(time.DateTime))
	}
	var text strings.Builder
	for attempt, limit := range []int{0, 0, 6, 3, 2, 1} {
		text.Reset()
		if err := (previewScreen{ui, p, limit, attempt > 0}).draw(&text, source); err != nil {
			return err
		}
		if ui.Style().Verbose || strings.Count(text.String(), "\n") < lines {
			break
		}
	}
	_, err := fmt.Fprintln(w, text.String())
	return err
}

func (s previewScreen) draw(w io.Writer, source string) error {
	ui := s.ui
	errs := []error{report.Items(w, source, report.MarkNone, s.purpose(), ui.Style()),
		s.volumes().write(ui, w, 4*s.limit, s.dense), s.held().write(ui, w, 0, s.dense)}
	var created []worklist.Ref
	var changed []recreate.Tried
	for _, t := range s.Changes {
		if t.Change == worklist.Created {
			created = append(created, t.Ref)
		} else {
			changed = append(changed, t)
		}
	}
	toCreate := previewSection{head: ui.Sprintf("TO CREATE: %d", len(created))}
	toCreate.add(report.MarkGood, s.names(created)...)
	toChange := previewSection{head: ui.Sprintf("TO CHANGE: %d", len(changed))}
	toChange.add(report.MarkWarn, describeDifferences(ui, changed)...)
	notes := previewSection{head: ui.Sprintf("NOTES")}
	notes.add(report.MarkWarn, describeNotes(ui, s.Preview)...)
	for _, part := range []previewSection{toCreate, toChange, effectsSection(ui, s.Effects), s.skipped(), notes} {
		errs = append(errs, part.write(ui, w, s.limit, s.dense))
	}
	for _, advice := range s.Advice() {
		fmt.Fprintf(w, "\n%s\n", advice.In(ui.Language())) // not wrapped, so that its command can be copied
	}
	return errors.Join(errs...)
}

// purpose says what kind of restore this is, unless it is an undelete.
func (s previewScreen) purpose() []string {
	var text i18n.Text
	switch {
	case !s.Mode.Relocates():
		return nil
	case s.Mode == worklist.Copy:
		text = i18n.Textf("A copy: what could act on the source is held back.")
	case s.Mode == worklist.Replacement:
		text = i18n.Textf("A replacement: it takes over the source's volumes, addresses and cloud resources.")
	case s.Relation == undelete.SameCluster:
		text = i18n.Textf("Into another namespace, so what could act on the original is held back. For new volumes, add --mode copy.")
	case s.Relation == undelete.OtherCluster:
		text = i18n.Textf("Into another cluster, so what could act on the source is held back. Add --mode copy for new volumes, or --mode replacement if the source is gone.")
	default:
		text = i18n.Textf("It is unknown whether this is the source cluster, so what could act on the source is held back. Choose with --mode undelete, copy or replacement.")
	}
	return []string{text.In(s.ui.Language())}
}

// objectGroup is the objects that share a line.
type objectGroup struct {
	previewItem
	objects []worklist.Ref
}

// groupObjects groups objects by their description, and omits those that have none. Problems come first.
func groupObjects(describe func(recreate.Tried) previewItem, lists ...[]recreate.Tried) (groups []objectGroup, count int) {
	index := map[previewItem]int{}
	for _, list := range lists {
		for _, t := range list {
			key := describe(t)
			if key.text == "" {
				continue
			}
			if _, known := index[key]; !known {
				index[key], groups = len(groups), append(groups, objectGroup{previewItem: key})
			}
			groups[index[key]].objects = append(groups[index[key]].objects, t.Ref)
			count++
		}
	}
	urgency := map[report.Mark]int{report.MarkBad: 2, report.MarkWarn: 1}
	slices.SortStableFunc(groups, func(a, b objectGroup) int { return urgency[b.mark] - urgency[a.mark] })
	return groups, count
}

func (s previewScreen) sectionOf(head string, groups []objectGroup) previewSection {
	out := previewSection{head: head}
	for _, g := range groups {
		out.add(g.mark, strings.Join(s.names(g.objects), "; ")+": "+g.text)
	}
	return out
}

func (s previewScreen) names(all []worklist.Ref) []string {
	if s.limit > 0 && len(all) > max(2, s.limit) {
		return []string{countsByKind(s.ui, all, 2+2*s.limit)}
	}
	return namesByKind(s.ui, all)
}

func (s previewScreen) reason(t recreate.Tried) string {
	return t.ExplainWhy().In(s.ui.Language())
}

func lacksData(t recreate.Tried) bool { return t.IsClaim() && undelete.IsBlocked(t.Why) }

func (s previewScreen) volumes() previewSection {
	groups, count := groupObjects(func(t recreate.Tried) previewItem {
		switch {
		case lacksData(t):
			return previewItem{report.MarkBad, s.reason(t)}
		case t.Data == recreate.DataEmpty:
			return previewItem{report.MarkWarn, s.ui.Sprintf("a new, EMPTY volume")}
		case t.Data == recreate.DataSnapshot:
			return previewItem{report.MarkGood, s.ui.Sprintf("a new volume from the snapshot %s", t.Detail)}
		case t.Rebinding != nil:
			volume, _ := worklist.VolumeOf(t.Ref, t.Rebinding.To)
			return previewItem{report.MarkWarn, s.ui.Sprintf("rebound to its former volume %s", volume.Name)}
		case t.Data == recreate.DataKept:
			return previewItem{report.MarkGood, s.ui.Sprintf("reattached to the former volume")}
		}
		return previewItem{}
	}, s.Skipped, s.Changes)
	out := s.sectionOf(s.ui.Sprintf("VOLUMES: %d", count), groups)
	isHeldClaim := func(t recreate.Tried) bool { return t.IsClaim() && t.Why == recreate.WhyHeld }
	if i := slices.IndexFunc(s.Skipped, isHeldClaim); i >= 0 {
		r := s.Skipped[i]
		out.add(report.MarkNone, s.ui.Sprintf("If the source does not use the volume, add --release %s", path.Join("pvc", r.Namespace, r.Name)))
	}
	return out
}

// heldGroups is the number of reasons for holding objects back that even the shortest preview lists.
const heldGroups = 4

func (s previewScreen) held() previewSection {
	groups, count := groupObjects(func(t recreate.Tried) previewItem {
		switch {
		case t.Held == "", t.IsClaim():
			return previewItem{}
		case t.Why == recreate.WhyHeld:
			return previewItem{report.MarkWarn, s.ui.Sprintf("left out; %s", t.Held.Text())}
		}
		return previewItem{report.MarkWarn, s.ui.Sprintf("paused; %s", t.Held.Text())}
	}, s.Changes, s.Skipped)
	if s.limit == 1 && len(groups) > heldGroups {
		merged := objectGroup{previewItem: previewItem{report.MarkWarn, s.ui.Sprintf("paused or left out")}}
		for _, g := range groups {
			merged.objects = append(merged.objects, g.objects...)
		}
		groups = []objectGroup{merged}
	}
	out := s.sectionOf(s.ui.Sprintf("HELD BACK: %d", count), groups)
	if count > 0 {
		r := groups[0].objects[0]
		out.add(report.MarkNone, s.ui.Sprintf("To release one, repeat the command with, for example: --release %s", path.Join(r.Resource, r.Namespace, r.Name)))
	}
	return out
}

// skipped lists the skipped objects that no other section has.
func (s previewScreen) skipped() previewSection {
	detailed, routine := 0, 0
	groups, count := groupObjects(func(t recreate.Tried) previewItem {
		hasRoom := s.ui.Style().Verbose || s.limit == 0 && detailed < namesShown
		switch {
		case lacksData(t), t.Why == recreate.WhyHeld:
			return previewItem{}
		case undelete.IsBlocked(t.Why):
			return previewItem{report.MarkBad, s.reason(t)}
		case len(t.Differences) > 0 && hasRoom:
			detailed++
			return previewItem{report.MarkWarn, s.reason(t) + ": " + strings.Join(describeFields(s.ui, t.Differences), "; ")}
		case t.Why == recreate.WhyExists:
			return previewItem{report.MarkWarn, s.reason(t)}
		case s.limit > 0 && t.Why != recreate.WhyExcluded:
			routine++
			return previewItem{}
		}
		return previewItem{report.MarkNone, s.reason(t)}
	}, s.Skipped)
	out := s.sectionOf(s.ui.Sprintf("SKIPPED: %d", count+routine), groups)
	if routine > 0 {
		out.add(report.MarkNone, s.ui.Sprintf("Present, generated or obsolete: %d (--verbose lists them)", routine))
	}
	return out
}
