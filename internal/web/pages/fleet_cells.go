package pages

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// fleetCell is a table cell. It shows its text, or else the age of At.
type fleetCell struct {
	State status.State
	Text  i18n.Text
	At    time.Time
}

// Blank reports whether the cell shows only a dash.
func (c fleetCell) Blank() bool { return c.State == status.Unknown && c.Text.IsZero() && c.At.IsZero() }

// cellsOf returns a row's cells, with words in place of the terminal's codes and abbreviations.
func cellsOf(r fleet.Row, now time.Time) (cells []fleetCell) {
	for _, short := range r.Cells(now) {
		c := fleetCell{State: short.State, Text: short.Text}
		switch value := short.Value.(type) {
		case time.Time:
			c.Text, c.At = i18n.Text{}, value
		case time.Duration:
			c.Text = page.Duration(value)
		case fleet.Code:
			c.Text = findingName(value)
		case diagnose.Scenario:
			if name := value.Text(); name.IsTranslatable() { // a newer agent may know more scenarios
				c.Text = name
			}
		}
		cells = append(cells, c)
	}
	return cells
}

func findingName(code fleet.Code) i18n.Text {
	return map[fleet.Code]i18n.Text{
		fleet.InvalidConfig:  i18n.Textf("invalid configuration"),
		fleet.Duplicate:      i18n.Textf("duplicate file"),
		fleet.Unreachable:    i18n.Textf("vault unreachable"),
		fleet.NeverPublished: i18n.Textf("no status yet"),
		fleet.Silent:         i18n.Textf("agents silent"),
		fleet.Replayed:       i18n.Textf("replayed status"),
		fleet.FutureTime:     i18n.Textf("clock mismatch"),
		fleet.Untrusted:      i18n.Textf("untrusted status"),
		fleet.OtherCluster:   i18n.Textf("status of another cluster"),
		fleet.Oversized:      i18n.Textf("status too large"),
		fleet.Unreadable:     i18n.Textf("unreadable status"),
	}[code]
}
