package command

import (
	"io"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// previewSection is a part of a preview, with its most important items first.
type previewSection struct {
	head  string
	items []previewItem
}

type previewItem struct {
	mark report.Mark
	text string
}

func (s *previewSection) add(mark report.Mark, texts ...string) {
	for _, text := range texts {
		s.items = append(s.items, previewItem{mark, text})
	}
}

// write prints up to limit items, or all if that is 0. It prints nothing for an empty section.
// With dense, it takes as few lines as possible.
func (s previewSection) write(ui *console.UI, w io.Writer, limit int, dense bool) error {
	head, items := s.head, s.items
	if limit > 0 && len(items) > limit && !ui.Style().Verbose {
		head, items = ui.Sprintf("%s (--verbose shows %d more)", head, len(items)-limit), items[:limit]
	}
	if dense && len(items) > 0 {
		if err := report.DenseItem(w, head, items[0].mark, items[0].text, len(items) == 1, ui.Style()); err != nil {
			return err
		}
		head, items = "", items[1:]
	}
	for _, i := range items {
		if err := report.Items(w, head, i.mark, []string{i.text}, ui.Style()); err != nil {
			return err
		}
		head = ""
	}
	return nil
}
