package fleet

import (
	"cmp"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/vault/heartbeat"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// Cell is the short form of a check, for a table.
type Cell struct {
	State status.State
	Text  i18n.Text
	// Value is what Text abbreviates: a time.Time, time.Duration, diagnose.Scenario or Code, or else nil.
	Value any
}

// Columns returns the headings of a row's cells.
func Columns() []i18n.Text {
	return []i18n.Text{i18n.Textf("Health"), i18n.Textf("Backup"), i18n.Textf("Log lag"), i18n.Textf("Cert expiry"), i18n.Textf("Drill")}
}

// Cells returns one cell for each of Columns. Of an outdated status, it shows only the dates.
func (r Row) Cells(now time.Time) []Cell {
	blank := dateCell(time.Time{}, now)
	health, proven, log, expiry, drill := blank, blank, blank, blank, blank
	if s := cmp.Or(r.Status, r.Outdated); s != nil {
		proven, expiry, drill = dateCell(s.Backup.Created, now), dateCell(s.Certificates.Expires, now), dateCell(s.Drill.At, now)
	}
	if s := r.Status; s != nil {
		health = healthCell(s.Health)
		proven.State, log.State, expiry.State, drill.State = s.Backup.State, s.Log.State, s.Certificates.State, s.Drill.State
		if s.Drill.At.IsZero() && drill.State == status.Remark {
			drill.Text, drill.Value = i18n.Textf("none"), nil
		}
		if s.Backup.ID == "" && proven.State == status.Problem {
			proven.Text, proven.Value = i18n.Textf("none"), nil
		}
		if lag, known := s.Log.Lag(); known {
			log.Text, log.Value = i18n.Verbatim(i18n.Ago(lag)), lag
		}
	} else if len(r.Findings) > 0 {
		health = Cell{r.State, i18n.Verbatim(string(r.Findings[0].Code)), r.Findings[0].Code}
	}
	return []Cell{health, proven, log, expiry, drill}
}

func dateCell(t, now time.Time) Cell { return Cell{status.Unknown, Relative(t, now), t} }

func healthCell(h status.Health) Cell {
	switch {
	case status.IsSafe(h.State):
		return Cell{State: h.State, Text: i18n.Textf("healthy")}
	case h.State == status.Unknown:
		return Cell{State: h.State, Text: i18n.Textf("unknown")}
	case h.Scenario == diagnose.Healthy: // etcd is healthy, but something else is not
		return Cell{State: h.State, Text: i18n.Textf("degraded")}
	}
	return Cell{h.State, i18n.Verbatim(fmt.Sprintf("%.24s", h.Scenario)), h.Scenario}
}

// Relative says briefly how long before or after now t is. The zero time is a dash.
func Relative(t, now time.Time) i18n.Text {
	switch {
	case t.IsZero():
		return i18n.Verbatim("-")
	case t.Sub(now) > heartbeat.MaxSkew:
		return i18n.Textf("%s left", i18n.Ago(t.Sub(now)))
	}
	return i18n.Textf("%s ago", i18n.Ago(max(0, now.Sub(t))))
}
