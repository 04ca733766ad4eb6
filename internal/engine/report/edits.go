package report

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// editsOnScreen is the maximum number of objects listed per reason.
const editsOnScreen = 12

// edits writes a plan's object edits with their diffs, up to limit for each reason.
func (s *screen) edits(p plan.Plan, limit int) {
	var reasons []string
	byReason := map[string][]edit.Edit{}
	for _, e := range p.Edits() {
		why := s.o.text(e.Why)
		if len(byReason[why]) == 0 {
			reasons = append(reasons, why)
		}
		byReason[why] = append(byReason[why], e)
	}
	if len(reasons) > 0 {
		s.heading(i18n.Textf("OBJECTS TO BE EDITED"))
	}
	for _, why := range reasons {
		s.item(MarkNone, why)
		for _, e := range byReason[why][:min(len(byReason[why]), limit)] {
			s.detail(diffOf(e))
		}
		if more := len(byReason[why]) - limit; more > 0 {
			s.detail(s.o.sayf("… and %d more; see -o json or the report for the full list", more))
		}
	}
}

// diffOf summarizes an edit on one line, omitting status and the quarantine's own markers.
func diffOf(e edit.Edit) string {
	parts := []string{map[edit.Op]string{edit.Add: "+ ", edit.Park: "- ", edit.Change: "~ "}[e.Op] + e.Object.String()}
	if e.Op != edit.Change { // it changes no fields, so show its conditions
		e.Fields = e.If
	}
	for _, f := range e.Fields {
		if f.Path[0] != "status" && !strings.HasPrefix(f.Path[len(f.Path)-1], "salvor-quarantine") {
			parts = append(parts, f.String())
		}
	}
	return strings.Join(parts, "; ")
}

// editsSection lists all object edits.
func (t builder) editsSection() Section {
	s := Section{ID: "edited", Title: t.o.sayf("Object edits in the plan")}
	if t.c.Plan == nil {
		return s
	}
	tab := Table{Head: []string{t.o.sayf("edit"), t.o.sayf("reason")}}
	for _, e := range t.c.Plan.Edits() {
		tab.Rows = append(tab.Rows, Row{Cells: []string{diffOf(e), t.o.text(e.Why)}})
	}
	s.addLongTable(tab)
	return s
}
