package console

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// Sheet builds a two-column list of labels and values in the given language.
type Sheet struct {
	strings.Builder
	Lang i18n.Language
}

// SheetNameWidth is the width of the label column.
const SheetNameWidth = 18

// Row adds a line. The zero label continues the previous row.
func (s *Sheet) Row(label i18n.Text, format string, args ...any) {
	fmt.Fprintf(s, "%s %s\n", report.Pad(label.In(s.Lang), SheetNameWidth), cluster.PrintableLine(sprintfIn(s.Lang, format, args...)))
}
