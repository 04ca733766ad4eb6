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
}

// Columns returns the headings of a row's cells.
func Columns() []i18n.Text {
	return []i18n.Text{i18n.Textf("Health"), i18n.Textf("Backup"), i18n.Textf("Log lag"), i18n.Textf("Cert expiry"), i18n.Textf("Drill")}
}

// Cells returns one cell for each of Columns. Of an outdated status, it shows only the dates.
func (r Row) Cells(now time.Time) []Cell {
	blank := Cell{status.Unknown, i18n.Verbatim("-")}
	health, proven, log, expiry, drill := blank, blank, blank, blank, blank
	if s := cmp.Or(r.Status, r.Outdated); s != nil {
		proven.Text, expiry.Text, drill.Text = Relative(s.Backup.Created, now), Relative(s.Certificates.Expires, now), Relative(s.Drill.At, now)
	}
	if s := r.Status; s != nil {
		health = Cell{s.Health.State, healthText(s.Health)}
		proven.State, log.State, expiry.State, drill.State = s.Backup.State, s.Log.State, s.Certificates.State, s.Drill.State
		if s.Drill.At.IsZero() && drill.State == status.Remark {
			drill.Text = i18n.Textf("none")
		}
		if s.Backup.ID == "" && proven.State == status.Problem {
			proven.Text = i18n.Textf("none")
		}
		if lag, known := s.Log.Lag(); known {
			log.Text = i18n.Verbatim(i18n.Ago(lag))
		}
	} else if len(r.Findings) > 0 {
		health = Cell{r.State, i18n.Verbatim(string(r.Findings[0].Code))}
	}
	return []Cell{health, proven, log, expiry, drill}
}

func healthText(h status.Health) i18n.Text {
	switch {
	case h.State.Safe():
		return i18n.Textf("healthy")
	case h.State == status.Unknown:
		return i18n.Textf("unknown")
	case h.Scenario == diagnose.Healthy: // etcd is healthy, but something else is not
		return i18n.Textf("degraded")
	}
	return i18n.Verbatim(fmt.Sprintf("%.24s", h.Scenario))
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
